//! Changes of one file that are not durable.

use std::collections::BTreeMap;

use super::Stamp;
use super::page_log::{PageLog, Progress, RECORD_BYTES};
use super::pages::Pages;

/// Change of a file that the journal records.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Edit {
    /// `truncate` sets the size.
    Truncate(u64),
    /// `fallocate` raises the size.
    Allocate(u64),
    /// Pages get their blocks, which raises the size.
    Grow(u64),
    /// An append within the last block raises the size, before the data is stored.
    Append(u64),
    Hole,
}

impl Edit {
    fn apply(self, size: u64) -> u64 {
        match self {
            Edit::Truncate(new) => new,
            Edit::Allocate(new) | Edit::Grow(new) | Edit::Append(new) => size.max(new),
            Edit::Hole => size,
        }
    }
}

/// Changes of one file that are not durable.
#[derive(Default)]
pub(super) struct FileLog {
    /// Pages that may differ between cache and device, by their number.
    pub(super) pages: BTreeMap<u64, PageLog>,
    /// Edits that are not committed, oldest first.
    pub(super) edits: Vec<(Stamp, Edit)>,
    /// Size before the edits.
    pub(super) durable_size: u64,
    /// Size after the edits: ext4's `i_disksize`. It lacks appended pages that have no block.
    pub(super) journal_size: u64,
    /// Last truncation before the edits.
    truncated: Stamp,
    /// Pages that have a block or preallocated space.
    pub(super) allocated: Pages,
    /// Last change of the inode, for which `fsync` commits the journal.
    pub(super) changed: Stamp,
    /// Last change of size or blocks, for which `fdatasync` does so too.
    pub(super) reshaped: Stamp,
    /// True from a truncation to zero until a writer closes the file.
    pub(super) is_rewritten: bool,
    /// Holes that the kernel has read, as it does before a store through a mapping.
    pub(super) read_holes: Pages,
    /// Those at the last rename over another file, until the next sync.
    pub(super) awaited: Pages,
}

impl FileLog {
    pub(super) fn new(size: u64, allocated: Pages) -> FileLog {
        FileLog { durable_size: size, journal_size: size, allocated, ..FileLog::default() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.pages.is_empty() && self.edits.is_empty()
    }

    pub(super) fn memory(&self) -> u64 {
        let pages: u64 = self.pages.values().map(PageLog::memory).sum();
        pages + self.edits.len() as u64 * RECORD_BYTES
    }

    pub(super) fn edit(&mut self, stamp: Stamp, edit: Edit) {
        let size = edit.apply(self.journal_size);
        if size != self.journal_size || edit == Edit::Hole {
            self.reshaped = stamp;
        }
        self.journal_size = size;
        self.edits.push((stamp, edit));
    }

    /// Size and last truncation after the edits up to `until`.
    fn edited(&self, until: Stamp) -> (u64, Stamp) {
        let edits = self.edits.iter().take_while(|(stamp, _)| *stamp <= until);
        edits.fold((self.durable_size, self.truncated), |(size, truncated), (stamp, edit)| {
            (edit.apply(size), if matches!(edit, Edit::Truncate(_)) { *stamp } else { truncated })
        })
    }

    /// Size after a power cut, from the progress of each page.
    pub(super) fn size(&self, committed: Stamp, progress: impl Fn(u64) -> Progress) -> u64 {
        let (size, truncated) = self.edited(committed);
        let pages = self.pages.iter().map(|(page, log)| log.file_size(progress(*page), truncated));
        pages.fold(size, u64::max)
    }

    /// Forgets the edits up to `until`, which are durable.
    pub(super) fn commit(&mut self, until: Stamp) {
        (self.durable_size, self.truncated) = self.edited(until);
        self.edits.retain(|(stamp, _)| *stamp > until);
        self.journal_size = self.edited(Stamp::MAX).0;
    }

    /// Forgets the durable steps of a page. Returns true if a commit would make more durable.
    pub(super) fn settle_page(&mut self, page: u64, progress: Progress) -> bool {
        let Some(log) = self.pages.get_mut(&page) else { return false };
        log.settle(progress);
        let awaits_commit = log.awaits_commit(progress.committed);
        if log.is_durable() {
            self.pages.remove(&page);
        }
        awaits_commit
    }

    /// Forgets all that is durable.
    pub(super) fn settle(&mut self, progress: Progress) {
        self.commit(progress.committed);
        self.durable_size = self.size(progress.committed, |_| progress);
        self.journal_size = self.edited(Stamp::MAX).0;
        self.pages.retain(|_, log| {
            log.settle(progress);
            !log.is_durable()
        });
    }

    /// Whether ext4 has delayed the allocation of a written page.
    pub(super) fn has_delayed_page(&self) -> bool {
        let mut pages = self.pages.iter();
        pages.any(|(page, log)| log.is_dirty() && !log.has_block && !self.allocated.has(*page))
    }
}
