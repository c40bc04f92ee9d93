//! The work that the kernel had done of its own accord when the power failed.
//!
//! ext4 may commit its journal and write any page back at any moment. So each choice of such
//! moments leads to a state that it can leave.

use std::collections::BTreeMap;

use crate::volume::file_log::FileLog;
use crate::volume::page_log::{PageLog, Progress, Version, Write, WriteKind};
use crate::volume::pages::{PAGE, SECTOR};
use crate::volume::{Ino, Stamp, Volume};

/// Commit and writing of pages before a power cut.
#[derive(Clone, Debug, Default)]
pub(in crate::volume) struct Survival {
    pub(in crate::volume) committed: Stamp,
    /// Time up to which the changes of names that are not durable were stored.
    pub(in crate::volume) named: Stamp,
    pub(in crate::volume) flushed: Stamp,
    /// Time up to which a page was written back, unless `pages` has another.
    pub(in crate::volume) written_back: Stamp,
    pub(in crate::volume) pages: BTreeMap<(Ino, u64), Stamp>,
    /// Pages that were written in part, with a bit for each sector that was not.
    pub(in crate::volume) torn: BTreeMap<(Ino, u64), u8>,
}

/// Page after a power cut.
pub(in crate::volume) struct KeptPage<'a> {
    log: &'a PageLog,
    pub(super) version: Version,
    /// Version without any writing back, which torn sectors have.
    pub(super) oldest: Version,
    torn: u8,
    /// Number of its bytes within the file.
    length: usize,
    committed: Stamp,
}

impl Survival {
    /// The kernel did nothing of its own accord, so all is lost that can be.
    pub(in crate::volume) fn least(volume: &Volume) -> Survival {
        let Progress { committed, flushed, .. } = volume.progress;
        Survival { committed, flushed, ..Survival::default() }
    }

    pub(in crate::volume) fn progress(&self, ino: Ino, page: u64) -> Progress {
        let written_back = self.pages.get(&(ino, page)).copied().unwrap_or(self.written_back);
        Progress { committed: self.committed, flushed: self.flushed, written_back }
    }

    pub(in crate::volume) fn size(&self, ino: Ino, file: &FileLog) -> u64 {
        file.size(self.committed, |page| self.progress(ino, page))
    }

    /// Describes a page of a file that has `size` after the cut.
    pub(in crate::volume) fn page<'a>(
        &self,
        ino: Ino,
        page: u64,
        log: &'a PageLog,
        size: u64,
    ) -> KeptPage<'a> {
        let progress = self.progress(ino, page);
        KeptPage {
            log,
            version: log.version(progress),
            oldest: log.version(Progress { written_back: 0, ..progress }),
            torn: self.torn.get(&(ino, page)).copied().unwrap_or(0),
            length: size.saturating_sub(page * PAGE).min(PAGE) as usize,
            committed: self.committed,
        }
    }

    /// Keeps the appended data by which this choice has made a file longer, so that it has no
    /// zeros instead. ext4 can leave those, but most logs do not claim to survive them.
    pub(super) fn fill_appends(&mut self, volume: &Volume) {
        for (ino, file) in volume.logs() {
            let size = self.size(ino, file);
            for (&page, log) in file.pages.range(..size.div_ceil(PAGE)) {
                let appends = log.writes().filter(|(_, stamp, write)| {
                    let is_new = *stamp > volume.progress.committed || size > file.durable_size;
                    write.kind == WriteKind::Append && *stamp <= self.committed && is_new
                });
                if let Some((_, stamp, _)) = appends.last() {
                    let written_back = self.progress(ino, page).written_back.max(stamp);
                    self.pages.insert((ino, page), written_back);
                    self.torn.remove(&(ino, page));
                }
            }
        }
    }
}

impl KeptPage<'_> {
    fn torn_sectors(&self) -> impl Iterator<Item = std::ops::Range<usize>> {
        let sectors = (0..(PAGE / SECTOR) as usize).filter(|it| self.torn >> it & 1 == 1);
        sectors.map(|it| it * SECTOR as usize..(it + 1) * SECTOR as usize)
    }

    /// Content up to the end of the file.
    pub(in crate::volume) fn content(&self) -> Vec<u8> {
        let [mut content, oldest] = [self.version, self.oldest].map(|version| {
            let content = self.log.content(version);
            [&content, &[0; PAGE as usize][content.len()..]].concat()
        });
        for sector in self.torn_sectors() {
            content[sector.clone()].copy_from_slice(&oldest[sector]);
        }
        content.truncate(self.length);
        content
    }

    /// Counts the bytes that the page lacks of one of [`PageLog::writes`].
    pub(super) fn lost_bytes(&self, index: usize, stamp: Stamp, write: &Write) -> u64 {
        let range = write.range();
        if index >= self.version.steps {
            return range.len() as u64;
        }
        // A write that is committed and beyond the end was truncated, not lost.
        let end = if stamp <= self.committed { range.end } else { range.end.min(self.length) };
        let torn = self.torn_sectors().filter(|_| index >= self.oldest.steps);
        let torn: usize = torn.map(|it| (it.start.max(range.start)..it.end.min(end)).len()).sum();
        (range.len() - (range.start..end).len() + torn) as u64
    }
}
