//! Directory: current names, and names that survive a crash.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub(super) type FileId = u64;

/// Name of a file, shared by the journal and both lists of names.
pub(super) type Name = Arc<str>;

/// Names with a journal. A crash keeps the synced names and a prefix of the later changes.
#[derive(Clone, Debug, Default)]
pub(super) struct Names {
    /// Names as the process sees them, with all changes.
    shown: BTreeMap<Name, FileId>,
    durable: BTreeMap<Name, FileId>,
    /// Unsynced changes, in order.
    journal: Vec<Change>,
    /// Number of journal entries that a lying sync reported as durable.
    claimed: usize,
}

#[derive(Clone, Debug)]
enum Change {
    Create { name: Name, file: FileId },
    Rename { from: Name, to: Name, file: FileId },
    Remove { name: Name },
}

impl Change {
    /// Applies the change. Returns the file that has lost its name by it.
    fn apply(self, names: &mut BTreeMap<Name, FileId>) -> Option<FileId> {
        match self {
            Change::Create { name, file } => names.insert(name, file),
            Change::Rename { from, to, file } => {
                names.remove(&from);
                names.insert(to, file)
            }
            Change::Remove { name } => names.remove(&name),
        }
    }
}

impl Names {
    pub(super) fn durable_only(durable: BTreeMap<Name, FileId>) -> Names {
        Names { shown: durable.clone(), durable, ..Names::default() }
    }

    pub(super) const fn shown(&self) -> &BTreeMap<Name, FileId> {
        &self.shown
    }

    pub(super) const fn durable(&self) -> &BTreeMap<Name, FileId> {
        &self.durable
    }

    pub(super) fn find(&self, name: &str) -> Option<FileId> {
        // The store appends to its newest segment, whose name sorts last.
        match self.shown.last_key_value() {
            Some((last, file)) if **last == *name => Some(*file),
            _ => self.shown.get(name).copied(),
        }
    }

    pub(super) fn create(&mut self, name: &str, file: FileId) {
        self.apply_unsynced(Change::Create { name: name.into(), file });
    }

    pub(super) fn rename(&mut self, from: &str, to: &str) -> Option<FileId> {
        let file = self.find(from)?;
        self.apply_unsynced(Change::Rename { from: from.into(), to: to.into(), file });
        Some(file)
    }

    pub(super) fn remove(&mut self, name: &str) -> Option<FileId> {
        let file = self.find(name)?;
        self.apply_unsynced(Change::Remove { name: name.into() });
        Some(file)
    }

    /// Number of changes that a crash can lose.
    pub(super) fn unsynced(&self) -> usize {
        self.journal.len()
    }

    /// Makes all changes durable, and calls `forget` for each file that then has no name.
    pub(super) fn sync(&mut self, forget: impl FnMut(FileId)) {
        self.make_durable(self.journal.len(), forget);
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
        self.make_durable(kept, |_| {});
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

    fn make_durable(&mut self, changes: usize, forget: impl FnMut(FileId)) {
        let changes = self.journal.drain(..changes);
        changes.filter_map(|change| change.apply(&mut self.durable)).for_each(forget);
        self.claimed = 0;
    }
}
