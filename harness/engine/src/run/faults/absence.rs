//! Nodes that join after the start of the load, and nodes that leave permanently.

use std::collections::BTreeSet;

use tribunal_history::{NodeId, NodeState, Roles};
use tribunal_nemesis::{Resolved, resolve_in};

use super::{FaultEntry, FaultTracker, Stage};

impl FaultEntry {
    /// Returns true if the fault's targets do not start in the set-up.
    pub(in crate::run) fn is_absent(&self) -> bool {
        self.record.planned.is_absence_from_start() && self.record.resolved.is_some()
    }

    /// Returns true if the fault's targets left permanently and the load has ended.
    pub(in crate::run) fn has_left(&self) -> bool {
        let record = &self.record;
        record.planned.is_departure() && record.installed.is_some() && self.stage == Stage::Done
    }
}

impl FaultTracker {
    /// Chooses the nodes that join later, before the first node starts. No leader exists at that
    /// time, so the choice does not depend on roles. If no node can be chosen, the fault is skipped
    /// after the start of the load.
    pub(in crate::run) fn choose_absent(&mut self) {
        let (roles, mut absent) = (Roles::unknown(self.nodes), BTreeSet::new());
        for entry in self.entries.iter_mut().filter(|it| it.record.planned.is_absence_from_start())
        {
            let chosen =
                resolve_in(&entry.record.planned, &roles, &self.topology, None, &absent, self.seed);
            let Ok(Resolved { fault, survivable }) = chosen else { continue };
            absent.extend(fault.nodes.iter().copied());
            entry.record.resolved = Some(fault);
            entry.record.survivable = survivable;
        }
    }

    /// Nodes that do not start in the set-up.
    pub(in crate::run) fn absent_from_start(&self) -> BTreeSet<NodeId> {
        nodes(self.entries().iter().filter(|entry| entry.is_absent()))
    }

    /// Takes the new state of a node.
    pub(in crate::run) fn node_changed(&mut self, node: NodeId, state: NodeState) {
        let lasting = || self.entries.iter().filter(|entry| !self.has_overcome(node, entry));
        let is_harmed = || lasting().any(|entry| entry.record.harms_disk_of(node));
        let is_damaged = || lasting().any(|entry| entry.record.damages_files_of(node));
        if state == NodeState::Running || state == NodeState::Starting && !is_damaged() {
            self.disk_victims.remove(&node);
        } else if state == NodeState::Down && self.has_programs && is_harmed() {
            self.disk_victims.insert(node);
        }
    }

    /// Nodes that have left for good or are spared, and a minority that refuses its disks.
    pub(in crate::run) fn departed(&self) -> BTreeSet<NodeId> {
        let mut all = nodes(self.entries().iter().filter(|entry| entry.has_left()));
        all.extend(&self.crashed);
        let others = NodeId::all(self.nodes).filter(|it| !self.disk_victims.contains(it));
        if !self.disk_victims.is_empty() && self.topology.has_quorum_in(&others.collect::<Vec<_>>())
        {
            all.extend(&self.disk_victims);
        }
        all
    }
}

fn nodes<'a>(entries: impl Iterator<Item = &'a FaultEntry>) -> BTreeSet<NodeId> {
    entries
        .filter_map(|entry| entry.record.resolved.as_ref())
        .flat_map(|it| it.nodes.clone())
        .collect()
}
