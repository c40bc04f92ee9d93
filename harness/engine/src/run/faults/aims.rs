//! Faults with names of the system: own faults, and those of one group or process.

use std::collections::BTreeMap;

use tribunal_history::{FaultAim, FaultFamily, FaultId, PlannedKind};

use super::{FaultEntry, FaultTracker, Stage};
use crate::run::Run;

impl FaultEntry {
    /// Name of the own fault, or else of the family. Each name has its own gates.
    pub(in crate::run) fn name(&self) -> &str {
        self.aim.name(&self.record.planned)
    }

    /// Whether this is an own fault under which its targets may not serve.
    pub(super) fn takes_nodes_out(&self) -> bool {
        self.aim.own.is_some() && self.record.planned.kind == PlannedKind::Leave
    }
}

impl FaultTracker {
    /// Each [name](FaultEntry::name) once, with its family, in the order of reports.
    pub(in crate::run) fn names(&self) -> Vec<(FaultFamily, &str)> {
        let mut names = Vec::new();
        for entry in &self.entries {
            let name = (entry.record.planned.family, entry.name());
            if let Err(at) = names.binary_search(&name) {
                names.insert(at, name);
            }
        }
        names
    }

    /// Whether an own fault must wait until the targets of another are back. Commands take no fixed
    /// time, so a repeated schedule could otherwise upgrade two nodes at once.
    pub(super) fn must_wait(&self, entry: &FaultEntry) -> bool {
        let is_busy = |other: &FaultEntry| {
            other.takes_nodes_out()
                && !matches!(other.stage, Stage::Waiting | Stage::Active(None) | Stage::Done)
        };
        entry.takes_nodes_out() && self.entries.iter().any(is_busy)
    }
}

impl Run {
    /// Aim of a fault.
    pub(crate) fn aim(&self, id: FaultId) -> &FaultAim {
        let entry = self.faults.entries.iter().find(|entry| entry.record.planned.id == id);
        entry.map_or(FaultAim::NONE, |entry| &entry.aim)
    }

    /// Aims of the faults that have one, including the faults that the run has added.
    pub(crate) fn aims(&self) -> BTreeMap<FaultId, FaultAim> {
        let aimed = self.faults.entries.iter().filter(|entry| entry.aim != *FaultAim::NONE);
        let mut aims = BTreeMap::new();
        aims.extend(aimed.map(|entry| (entry.record.planned.id, entry.aim.clone())));
        aims
    }
}
