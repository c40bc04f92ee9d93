//! History of one page of a file, from its content on the device to that in the cache.

use std::ops::Range;

use super::Stamp;

/// Memory that a step or a log is taken to need, without its data.
pub(super) const RECORD_BYTES: u64 = 256;

/// Progress of the kernel and the device. Each field includes its stamp.
#[derive(Clone, Copy, Default)]
pub(super) struct Progress {
    /// Last commit of the journal. A commit also empties the device's cache.
    pub(super) committed: Stamp,
    /// Last time at which the device emptied its cache.
    pub(super) flushed: Stamp,
    /// Time up to which the kernel stored each version of the page of its own accord.
    pub(super) written_back: Stamp,
}

/// Reason for new bytes in a page.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum WriteKind {
    Append,
    Overwrite,
    /// The page is at the edge of a hole or a truncation.
    Zeroing,
}

/// New bytes in one page.
pub(super) struct Write {
    pub(super) kind: WriteKind,
    /// Offset in the page.
    pub(super) at: usize,
    pub(super) bytes: Vec<u8>,
    /// Size that the file has at least once this version of the page has a block.
    pub(super) file_size: u64,
}

impl Write {
    pub(super) fn range(&self) -> Range<usize> {
        self.at..self.at + self.bytes.len()
    }
}

/// Event in the history of a page.
pub(super) enum Step {
    Write(Write),
    /// The kernel sends the page to the device, and gives it a block if it has none.
    Send,
    /// The next commit must store the page first, if it has a block.
    Order,
    /// A truncation or a hole takes the page's block.
    Free,
    /// The block becomes preallocated space, to which later versions go.
    Zero,
}

/// Version of a page on the device.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Version {
    /// Number of steps whose effect it has.
    pub(super) steps: usize,
    /// False for a hole or preallocated space. Only a commit changes that.
    pub(super) has_block: bool,
}

/// History of a page. Contents may lack their last zeros.
pub(super) struct PageLog {
    /// Content of the cache before the steps.
    cached: Vec<u8>,
    /// Content of the device before the steps, if a failed sync made it differ.
    stale: Option<Vec<u8>>,
    had_block: bool,
    /// Whether the page has a block after the steps.
    pub(super) has_block: bool,
    steps: Vec<(Stamp, Step)>,
}

impl PageLog {
    pub(super) fn new(cached: Vec<u8>, has_block: bool) -> PageLog {
        PageLog { cached, stale: None, had_block: has_block, has_block, steps: Vec::new() }
    }

    pub(super) fn push(&mut self, stamp: Stamp, step: Step) {
        match step {
            Step::Send => self.has_block = true,
            Step::Free | Step::Zero => self.has_block = false,
            Step::Write(_) | Step::Order => {}
        }
        self.steps.push((stamp, step));
    }

    /// Lists the writes, each with its index among the steps.
    pub(super) fn writes(&self) -> impl Iterator<Item = (usize, Stamp, &Write)> {
        self.steps.iter().enumerate().filter_map(|(index, (stamp, step))| match step {
            Step::Write(write) => Some((index, *stamp, write)),
            _ => None,
        })
    }

    /// Offset in the page up to which the node has written since it was last sent.
    pub(super) fn written_end(&self) -> Option<u64> {
        let unsent = self.steps.iter().rev().take_while(|(_, step)| !matches!(step, Step::Send));
        let ends = unsent.filter_map(|(_, step)| match step {
            Step::Write(write) if write.kind != WriteKind::Zeroing => {
                Some(write.range().end as u64)
            }
            _ => None,
        });
        ends.max()
    }

    /// Whether a sync would send the page.
    pub(super) fn is_dirty(&self) -> bool {
        matches!(self.steps.last(), Some((_, Step::Write(_) | Step::Order)))
    }

    pub(super) fn is_durable(&self) -> bool {
        self.steps.is_empty() && self.stale.is_none()
    }

    /// Whether only a failed sync keeps the page from being durable.
    pub(super) fn is_only_stale(&self) -> bool {
        self.steps.is_empty() && self.stale.is_some()
    }

    pub(super) fn awaits_commit(&self, committed: Stamp) -> bool {
        self.steps.iter().any(|(stamp, step)| *stamp > committed && !matches!(step, Step::Write(_)))
    }

    pub(super) fn memory(&self) -> u64 {
        let written: usize = self.writes().map(|(.., write)| write.bytes.len()).sum();
        let data = self.cached.len() + self.stale.as_ref().map_or(0, Vec::len) + written;
        data as u64 + (1 + self.steps.len() as u64) * RECORD_BYTES
    }

    /// Finds the version that a program would read after a power cut.
    pub(super) fn version(&self, progress: Progress) -> Version {
        let Progress { committed, flushed, written_back } = progress;
        let mut version = Version { steps: 0, has_block: self.had_block };
        for (index, (stamp, step)) in self.steps.iter().enumerate() {
            let stored_until = match step {
                Step::Write(_) => written_back,
                Step::Send => written_back.max(flushed).max(committed),
                // Later versions go to another block.
                Step::Free if *stamp > committed => break,
                Step::Order if !version.has_block => continue,
                Step::Order | Step::Free | Step::Zero => committed,
            };
            if *stamp <= stored_until && (version.has_block || *stamp <= committed) {
                version = Version {
                    steps: index + 1,
                    has_block: !matches!(step, Step::Free | Step::Zero),
                };
            }
        }
        version
    }

    /// Size that writing the page back has given the file since `truncated`.
    pub(super) fn file_size(&self, progress: Progress, truncated: Stamp) -> u64 {
        let (mut size, mut has_block) = (0, self.had_block);
        for (stamp, step) in self.steps.iter().take_while(|it| it.0 <= progress.committed) {
            match step {
                Step::Write(write) => {
                    let is_stored = *stamp <= progress.written_back;
                    let grows = if has_block { write.kind == WriteKind::Append } else { is_stored };
                    if grows && *stamp > truncated {
                        size = size.max(write.file_size);
                    }
                    has_block |= is_stored;
                }
                Step::Send => has_block = true,
                Step::Free | Step::Zero => has_block = false,
                Step::Order => {}
            }
        }
        size
    }

    pub(super) fn content(&self, version: Version) -> Vec<u8> {
        match &self.stale {
            Some(stale) if version.steps == 0 => stale.clone(),
            _ => replay(self.cached.clone(), &self.steps[..version.steps]),
        }
    }

    /// Counts the bytes of failed syncs that this version lacks.
    pub(super) fn stale_bytes(&self, version: Version) -> u64 {
        let Some(stale) = self.stale.as_ref().filter(|_| version.steps == 0) else { return 0 };
        let stale = stale.iter().chain(std::iter::repeat(&0));
        self.cached.iter().zip(stale).filter(|(new, old)| new != old).count() as u64
    }

    /// Forgets the steps that are durable.
    pub(super) fn settle(&mut self, progress: Progress) {
        let version = self.version(progress);
        if version.steps > 0 {
            let later = self.steps.split_off(version.steps);
            let content = replay(std::mem::take(&mut self.cached), &self.steps);
            *self = PageLog::new(content, version.has_block);
            later.into_iter().for_each(|(stamp, step)| self.push(stamp, step));
        }
    }

    /// Marks the page clean although the device lacks its writes.
    pub(super) fn fail(&mut self) {
        self.stale.get_or_insert_with(|| self.cached.clone());
        self.cached = replay(std::mem::take(&mut self.cached), &std::mem::take(&mut self.steps));
    }
}

fn replay(mut content: Vec<u8>, steps: &[(Stamp, Step)]) -> Vec<u8> {
    for (_, step) in steps {
        match step {
            Step::Write(write) => {
                content.resize(content.len().max(write.range().end), 0);
                content[write.range()].copy_from_slice(&write.bytes);
            }
            Step::Free | Step::Zero => content.clear(),
            Step::Send | Step::Order => {}
        }
    }
    content
}
