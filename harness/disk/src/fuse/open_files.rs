//! Open file descriptions, and the errors that each has yet to report.

use std::collections::BTreeMap;

use crate::volume::Ino;

/// For each file and handle, whether its next sync reports an error of another handle.
#[derive(Default)]
pub(super) struct OpenFiles(BTreeMap<(Ino, u64), bool>);

impl OpenFiles {
    pub(super) fn open(&mut self, ino: Ino, handle: u64) {
        self.0.insert((ino, handle), false);
    }

    pub(super) fn close(&mut self, ino: Ino, handle: u64) {
        self.0.remove(&(ino, handle));
    }

    pub(super) fn is_open(&self, ino: Ino) -> bool {
        self.0.range((ino, 0)..=(ino, u64::MAX)).next().is_some()
    }

    /// Notes a failed sync. Linux reports it once to each description that is open now.
    pub(super) fn fail(&mut self, ino: Ino) {
        self.0.range_mut((ino, 0)..=(ino, u64::MAX)).for_each(|(_, owes)| *owes = true);
    }

    pub(super) fn take_error(&mut self, ino: Ino, handle: u64) -> bool {
        self.0.get_mut(&(ino, handle)).is_some_and(std::mem::take)
    }
}
