//! Directory: current names, and names that survive a crash.

use std::collections::{BTreeMap, BTreeSet};

pub(super) type FileId = u64;

/// Names with a journal. A crash keeps the synced names and a prefix of the later changes.
#[derive(Clone, Debug, Default)]
pub(super) struct Names {
    /// Names as the process sees them, with all changes.
    shown: BTreeMap<String, FileId>,
    durable: BTreeMap<String, FileId>,
    /// Unsynced changes, in order.
    journal: Vec<Change>,
    /// Number of journal entries that a lying sync reported as durable.
    claimed: usize,
}

#[derive(Clone, Debug)]
enum Change {
    Create { name: String, file: FileId },
    Rename { from: String, to: String, file: FileId },
    Remove { name: String },
}

impl Change {
    fn apply(self, names: &mut BTreeMap<String, FileId>) {
        match self {
            Change::Create { name, file } => {
                names.insert(name, file);
            }
            Change::Rename { from, to, file } => {
                names.remove(&from);
                names.insert(to, file);
            }
            Change::Remove { name } => {
                names.remove(&name);
            }
        }
    }
}

impl Names {
    pub(super) fn durable_only(durable: BTreeMap<String, FileId>) -> Names {
        Names { shown: durable.clone(), durable, ..Names::default() }
    }

    pub(super) const fn shown(&self) -> &BTreeMap<String, FileId> {
        &self.shown
    }

    pub(super) const fn durable(&self) -> &BTreeMap<String, FileId> {
        &self.durable
    }

    pub(super) fn find(&self, name: &str) -> Option<FileId> {
        self.shown.get(name).copied()
    }

    pub(super) fn create(&mut self, name: &str, file: FileId) {
        self.apply_unsynced(Change::Create { name: name.to_owned(), file });
    }

    pub(super) fn rename(&mut self, from: &str, to: &str) -> Option<FileId> {
        let file = self.find(from)?;
        self.apply_unsynced(Change::Rename { from: from.to_owned(), to: to.to_owned(), file });
        Some(file)
    }

    pub(super) fn remove(&mut self, name: &str) -> Option<FileId> {
        let file = self.find(name)?;
        self.apply_unsynced(Change::Remove { name: name.to_owned() });
        Some(file)
    }

    /// Number of changes that a crash can lose.
    pub(super) fn unsynced(&self) -> usize {
        self.journal.len()
    }

    pub(super) fn sync(&mut self) {
        self.make_durable(self.journal.len());
    }

    /// Applies a lying sync: records that the changes were reported as durable, but does not make
    /// them durable.
    pub(super) fn claim(&mut self) {
        self.claimed = self.journal.len();
    }

    /// Keeps the first `kept` changes after a crash. Returns the number of lost changes that a sync
    /// had reported as durable.
    pub(super) fn crash(&mut self, kept: usize) -> usize {
        let lied = self.claimed.saturating_sub(kept);
        self.make_durable(kept);
        if !self.journal.is_empty() {
            self.journal.clear();
            self.shown.clone_from(&self.durable);
        }
        lied
    }

    /// Files to which a name refers now, or can refer after a crash.
    pub(super) fn reachable(&self) -> BTreeSet<FileId> {
        let created = self.journal.iter().filter_map(|change| match change {
            Change::Create { file, .. } => Some(file),
            Change::Rename { .. } | Change::Remove { .. } => None,
        });
        self.shown.values().chain(self.durable.values()).chain(created).copied().collect()
    }

    fn apply_unsynced(&mut self, change: Change) {
        change.clone().apply(&mut self.shown);
        self.journal.push(change);
    }

    fn make_durable(&mut self, changes: usize) {
        for change in self.journal.drain(..changes) {
            change.apply(&mut self.durable);
        }
        self.claimed = 0;
    }
}
