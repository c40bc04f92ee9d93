//! Rules by which changes become durable. A durable change has no record that could undo it.

use super::{Change, Ino, Stamp, Volume};
use crate::failure::Result;

/// Largest memory of the undo logs of a volume.
pub(super) const UNDO_BYTES_MAX: u64 = 64 << 20;
/// Largest number of records in the journal.
pub(super) const JOURNAL_RECORDS_MAX: usize = 4096;

impl Volume {
    /// Carries out `fsync` or `fdatasync` of a file or directory.
    pub(crate) fn sync(&mut self, ino: Ino) -> Result<()> {
        let now = self.now;
        let inode = self.inode(ino)?;
        inode.last_sync = Some(now);
        inode.metadata.was_synced = true;
        let is_directory = inode.is_directory();
        self.flush(ino, now);
        if self.options.model.is_journaled() {
            self.commit(now);
        } else if is_directory {
            self.commit_directory(ino);
        }
        Ok(())
    }

    /// Carries out `sync` or `syncfs`.
    pub(crate) fn sync_all(&mut self) {
        for inode in self.inodes.values_mut() {
            inode.last_sync = Some(self.now);
        }
        self.write_back(self.now);
    }

    /// Makes the content of a file durable with the next commit, if the model has a journal.
    pub(crate) fn order(&mut self, ino: Ino) {
        if self.options.model.is_journaled() {
            self.record(Change::Ordered(ino));
        }
    }

    pub(super) fn record(&mut self, change: Change) {
        let stamp = self.stamp();
        self.journal.push_back((stamp, change));
        if self.journal.len() > JOURNAL_RECORDS_MAX {
            self.commit(self.journal[JOURNAL_RECORDS_MAX / 2].0);
        }
    }

    /// Makes the content of a file durable up to and including `until`.
    pub(super) fn flush(&mut self, ino: Ino, until: Stamp) {
        let Some(inode) = self.inodes.get_mut(&ino) else { return };
        let count = inode.undo.partition_point(|undo| undo.stamp <= until);
        for undo in inode.undo.drain(..count) {
            self.undo_bytes -= undo.memory();
            inode.unwritten.rewrite(&undo.range);
        }
        inode.undo.shrink_to(2 * inode.undo.len() + 4);
    }

    /// Makes the journal durable up to and including `until`.
    pub(super) fn commit(&mut self, until: Stamp) {
        while self.journal.front().is_some_and(|(stamp, _)| *stamp <= until) {
            if let Some((_, change)) = self.journal.pop_front() {
                self.retire(&change, until);
            }
        }
    }

    /// Makes everything durable up to and including `until`.
    pub(super) fn write_back(&mut self, until: Stamp) {
        self.commit(until);
        for ino in self.dirty() {
            self.flush(ino, until);
        }
    }

    /// Lists the files whose content is not durable.
    pub(super) fn dirty(&self) -> Vec<Ino> {
        let all = self.inodes.iter();
        let dirty = all.filter(|(_, it)| !it.undo.is_empty() || !it.unwritten.is_empty());
        dirty.map(|(ino, _)| *ino).collect()
    }

    /// Makes the oldest data durable if the undo logs are too large.
    pub(super) fn limit_undo(&mut self) {
        if self.undo_bytes <= UNDO_BYTES_MAX {
            return;
        }
        let mut age = self.now;
        while self.undo_bytes > UNDO_BYTES_MAX / 2 && age > 0 {
            age /= 2;
            self.write_back(self.now - age);
        }
    }

    fn retire(&mut self, change: &Change, until: Stamp) {
        match *change {
            Change::Ordered(ino) => self.flush(ino, until),
            Change::Removed(_, ino) | Change::Moved { replaced: Some(ino), .. } => {
                self.forget(ino, 1);
            }
            _ => {}
        }
    }

    /// Makes the changes of one directory durable. One that involves a second directory takes all
    /// earlier changes with it, so that the rest can be undone to a tree.
    fn commit_directory(&mut self, directory: Ino) {
        let mut takes_all = false;
        for (stamp, change) in std::mem::take(&mut self.journal).into_iter().rev() {
            let (first, second, removed) = match &change {
                Change::Added(entry) => (entry, entry, None),
                Change::Removed(entry, ino) => (entry, entry, Some(*ino)),
                Change::Moved { from, to, replaced } => (from, to, *replaced),
                Change::Exchanged(first, second) => (first, second, None),
                Change::Ordered(_) => continue,
            };
            if takes_all || first.directory == directory || second.directory == directory {
                takes_all |= first.directory != second.directory
                    || removed.is_some_and(|ino| self.inode(ino).is_ok_and(|it| it.is_directory()));
                self.retire(&change, stamp);
            } else {
                self.journal.push_front((stamp, change));
            }
        }
    }
}
