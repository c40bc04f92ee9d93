//! Rules by which changes become durable, as on ext4 with its default options.
//!
//! A page goes from the kernel's cache to the device's cache, which a flush empties. Names, sizes
//! and the blocks of files go to one journal, and become durable together with its commit.

use std::collections::BTreeSet;
use std::ops::Range;

use super::file_log::{Edit, FileLog};
use super::page_log::{Progress, RECORD_BYTES, Step};
use super::pages::{self, PAGE};
use super::{Change, Entry, FILE_BYTES_MAX, Ino, ROOT, Stamp, Volume};
use crate::failure::Result;

/// Largest memory of the logs of a volume's files.
pub(super) const LOG_BYTES_MAX: u64 = 128 << 20;
/// Largest number of changes of names that are not durable.
pub(super) const JOURNAL_RECORDS_MAX: usize = 4096;

/// Age at which ext4 commits its journal by default.
const COMMIT_AGE: Stamp = 5_000_000_000;
/// Age at which Linux writes dirty pages by default.
const WRITE_BACK_AGE: Stamp = 30_000_000_000;

/// Part of a file that a sync makes durable.
pub(crate) struct SyncScope {
    pub(crate) range: Range<u64>,
    /// True if times and links need not be durable, as for `fdatasync`.
    pub(crate) is_data_only: bool,
}

impl SyncScope {
    /// Scope of `fsync`.
    pub(crate) const ALL: SyncScope = SyncScope { range: 0..FILE_BYTES_MAX, is_data_only: false };
}

impl Volume {
    /// Carries out a sync of a file or directory.
    pub(crate) fn sync(&mut self, ino: Ino, scope: &SyncScope) -> Result<()> {
        let now = self.now;
        self.send(ino, &scope.range)?;
        let inode = self.inode(ino)?;
        inode.last_sync = Some(now);
        inode.metadata.was_synced = true;
        inode.log.awaited.remove_within(scope.range.clone());
        let (is_directory, log) = (inode.is_directory(), &inode.log);
        let needed = if scope.is_data_only { log.reshaped } else { log.reshaped.max(log.changed) };
        let is_journaled = self.options.model.is_journaled();
        if is_directory && !is_journaled {
            self.commit_entries(|entry| entry.directory == ino);
        } else if is_directory || !is_journaled {
            self.commit_for(ino)?;
        } else if needed > self.progress.committed {
            let by_timer = now.saturating_sub(COMMIT_AGE);
            self.commit(if needed <= by_timer { by_timer } else { self.now });
        }
        if !self.options.model.commits_names() {
            self.commit_own_names(ino);
        }
        if is_journaled {
            self.flush();
        }
        Ok(())
    }

    /// Carries out `sync` or `syncfs`.
    pub(crate) fn sync_all(&mut self) {
        for inode in self.inodes.values_mut() {
            inode.last_sync = Some(self.now);
        }
        for ino in Vec::from_iter(self.logs().map(|(ino, _)| ino)) {
            self.send(ino, &SyncScope::ALL.range).expect("invariant: a log has an inode");
        }
        self.commit(self.now);
        self.commit_names(self.now);
        self.flush();
        // `syncfs` would report an earlier failed sync. Here it cannot, so it stores those pages.
        for inode in self.inodes.values_mut().filter(|inode| !inode.log.is_empty()) {
            inode.log = FileLog::new(inode.size, std::mem::take(&mut inode.log.allocated));
        }
    }

    /// Sends the dirty pages of a range to the device, as `sync_file_range` does.
    pub(crate) fn send(&mut self, ino: Ino, range: &Range<u64>) -> Result<()> {
        let stamp = self.stamp();
        let inode = self.inode(ino)?;
        let (file, mut sent, mut size) = (&mut inode.log, Vec::new(), 0);
        for (&page, log) in file.pages.range_mut(pages::touched(range)) {
            if log.is_dirty() {
                let end = if log.has_block { log.written_end() } else { Some(PAGE) };
                size = end.map_or(size, |end| inode.size.min(page * PAGE + end));
                if !log.has_block {
                    file.reshaped = stamp;
                    file.allocated.insert(page..page + 1);
                }
                log.push(stamp, Step::Send);
                sent.push((ino, page));
            }
        }
        if size > file.journal_size {
            self.edit(ino, stamp, Edit::Grow(size))?;
        }
        self.uncommitted_pages.extend(&sent);
        self.unflushed_pages.extend(sent);
        Ok(())
    }

    /// Sends a file that replaces other content, as ext4's `auto_da_alloc` does.
    pub(super) fn send_replacement(&mut self, ino: Ino) -> Result<()> {
        if self.options.model.is_journaled() && self.inode(ino)?.log.has_delayed_page() {
            self.send(ino, &SyncScope::ALL.range)?;
        }
        Ok(())
    }

    /// Notes that the kernel reads a range into its cache.
    pub(crate) fn note_cached(&mut self, ino: Ino, range: &Range<u64>) -> Result<()> {
        let (file, pages) = (&mut self.inode(ino)?.log, pages::touched(range));
        if file.allocated.missing(pages.clone()) > 0 {
            file.read_holes.insert(pages);
        }
        Ok(())
    }

    /// Notes that an open file has replaced another. ext4 then also sends the pages of its
    /// mappings, which the kernel hands to this file system only later.
    pub(crate) fn expect_mapped_pages(&mut self, ino: Ino) -> Result<()> {
        if self.options.model.is_journaled() {
            let file = &mut self.inode(ino)?.log;
            file.awaited = file.read_holes.clone();
        }
        Ok(())
    }

    /// Makes such pages durable when they arrive, because a commit may have come in between.
    pub(crate) fn note_mapped_pages(&mut self, ino: Ino, range: &Range<u64>) -> Result<()> {
        let file = &self.inode(ino)?.log;
        if pages::touched(range).any(|page| file.awaited.has(page) && !file.allocated.has(page)) {
            self.send(ino, range)?;
            self.commit(self.now);
        }
        Ok(())
    }

    pub(super) fn edit(&mut self, ino: Ino, stamp: Stamp, edit: Edit) -> Result<()> {
        self.inode(ino)?.log.edit(stamp, edit);
        self.log_bytes += RECORD_BYTES;
        self.edited_files.insert(ino);
        Ok(())
    }

    pub(super) fn record(&mut self, change: Change) {
        let stamp = self.stamp();
        self.journal.push_back((stamp, change));
        if self.journal.len() > JOURNAL_RECORDS_MAX {
            let until = self.journal[JOURNAL_RECORDS_MAX / 2].0;
            self.commit(until);
            self.commit_names(until);
        }
    }

    /// Empties the device's cache.
    pub(super) fn flush(&mut self) {
        self.progress.flushed = self.now;
        for (ino, page) in std::mem::take(&mut self.unflushed_pages) {
            if let Some(inode) = self.inodes.get_mut(&ino) {
                inode.log.settle_page(page, self.progress);
            }
        }
    }

    /// Makes the journal durable up to and including `until`.
    pub(super) fn commit(&mut self, until: Stamp) {
        self.progress.committed = self.progress.committed.max(until);
        let (inodes, progress) = (&mut self.inodes, self.progress);
        self.uncommitted_pages.retain(|(ino, page)| {
            inodes.get_mut(ino).is_some_and(|inode| inode.log.settle_page(*page, progress))
        });
        self.unflushed_pages.retain(|page| self.uncommitted_pages.contains(page));
        self.edited_files.retain(|ino| {
            inodes.get_mut(ino).is_some_and(|inode| {
                inode.log.commit(until);
                !inode.log.edits.is_empty()
            })
        });
        if self.options.model.commits_names() {
            self.commit_names(until);
        }
    }

    /// Makes all changes of names durable up to and including `until`.
    pub(super) fn commit_names(&mut self, until: Stamp) {
        while self.journal.front().is_some_and(|(stamp, _)| *stamp <= until) {
            if let Some((_, change)) = self.journal.pop_front() {
                self.retire(&change);
            }
        }
    }

    /// Makes the size and the blocks of a file durable, with all that the model ties to them.
    pub(super) fn commit_for(&mut self, ino: Ino) -> Result<()> {
        let now = self.now;
        if self.options.model.is_journaled() {
            self.commit(now);
            return Ok(());
        }
        let file = &mut self.inode(ino)?.log;
        file.commit(now);
        for page in Vec::from_iter(file.pages.keys().copied()) {
            file.settle_page(page, Progress { committed: now, ..Progress::default() });
        }
        Ok(())
    }

    /// Makes everything durable up to and including `until`.
    fn write_back(&mut self, until: Stamp) {
        self.commit(until);
        self.commit_names(until);
        let progress = Progress { written_back: until, ..self.progress };
        self.inodes.values_mut().for_each(|inode| inode.log.settle(progress));
    }

    /// Makes durable what the kernel's timers have stored by `at`.
    pub(super) fn age(&mut self, at: Stamp) {
        if self.options.model.is_journaled() {
            self.commit(at.saturating_sub(COMMIT_AGE));
            self.write_back(at.saturating_sub(WRITE_BACK_AGE));
        }
    }

    /// Lists the files that are not durable.
    pub(super) fn logs(&self) -> impl Iterator<Item = (Ino, &FileLog)> {
        self.inodes.iter().map(|(ino, inode)| (*ino, &inode.log)).filter(|it| !it.1.is_empty())
    }

    /// Makes the oldest data durable if the logs are too large.
    pub(super) fn limit_logs(&mut self) {
        if self.log_bytes <= LOG_BYTES_MAX {
            return;
        }
        for halvings in 0..Stamp::BITS {
            let age = self.now >> halvings;
            self.write_back(self.now - age);
            if age == 0 {
                // Only the pages of failed syncs are left.
                for inode in self.inodes.values_mut() {
                    inode.log.pages.clear();
                }
            }
            self.log_bytes = self.logs().map(|(_, file)| file.memory()).sum();
            if self.log_bytes <= LOG_BYTES_MAX / 2 {
                break;
            }
        }
    }

    fn retire(&mut self, change: &Change) {
        if let Change::Removed(_, ino) | Change::Moved { replaced: Some(ino), .. } = *change {
            self.forget(ino, 1);
        }
    }

    /// Makes the path of an inode durable, and the names in it.
    fn commit_own_names(&mut self, ino: Ino) {
        let entry = |ino: Ino| self.inodes.get(&ino).filter(|_| ino != ROOT).map(|it| &it.entry);
        let path = std::iter::successors(entry(ino), |it| entry(it.directory));
        // The last names of removed directories may form a cycle.
        let path: Vec<Entry> = path.take(self.inodes.len()).cloned().collect();
        self.commit_entries(|entry| entry.directory == ino || path.contains(entry));
    }

    /// Makes the changes of some names durable, with the earlier ones of each name involved.
    /// One that involves a second directory takes all earlier changes with it, so that the rest can
    /// be undone to a tree.
    fn commit_entries(&mut self, is_wanted: impl Fn(&Entry) -> bool) {
        let (mut takes_all, mut involved) = (false, BTreeSet::new());
        for (stamp, change) in std::mem::take(&mut self.journal).into_iter().rev() {
            let (first, second, removed) = match &change {
                Change::Added(entry) => (entry, entry, None),
                Change::Removed(entry, ino) => (entry, entry, Some(*ino)),
                Change::Moved { from, to, replaced } => (from, to, *replaced),
                Change::Exchanged(first, second) => (first, second, None),
            };
            if takes_all || [first, second].iter().any(|it| is_wanted(it) || involved.contains(*it))
            {
                involved.extend([first.clone(), second.clone()]);
                takes_all |= first.directory != second.directory
                    || removed.is_some_and(|ino| self.inode(ino).is_ok_and(|it| it.is_directory()));
                self.retire(&change);
            } else {
                self.journal.push_front((stamp, change));
            }
        }
    }
}
