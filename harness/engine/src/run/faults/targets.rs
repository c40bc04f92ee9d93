//! Choice of a fault's target nodes when it is due, from the roles that the nodes report.

use std::collections::BTreeSet;

use tribunal_cluster::Command;
use tribunal_history::{Fault, Link, Nanos, NodeId};
use tribunal_nemesis::{Resolved, resolve, survivable};

use super::{FaultTracker, RoleContext, Stage};
use crate::run::Run;

/// Time limit for installing a fault.
const INSTALL_TIMEOUT: Nanos = Nanos::from_secs(5);

impl FaultTracker {
    /// Resolves the targets of all faults that waited for the nodes' roles.
    fn resolve_all(&mut self, now: Nanos, known: RoleContext<'_>, out: &mut Vec<Command>) {
        (self.observing_until, self.idle_until) = (None, None);
        for index in 0..self.entries.len() {
            if self.entries[index].stage == Stage::Observing {
                self.resolve_one(index, now, known, out);
            }
        }
    }

    pub(super) fn resolve_one(
        &mut self,
        index: usize,
        now: Nanos,
        known: RoleContext<'_>,
        out: &mut Vec<Command>,
    ) {
        let (roles, node_mapping) = known;
        let down = self.stopped_nodes();
        let entry = &mut self.entries[index];
        if let Some(fault) = entry.record.resolved.clone() {
            entry.change(Stage::Installing, out);
            out.push(Command::Install { fault, by: now + INSTALL_TIMEOUT });
            return self.update_survivable();
        }
        entry.record.observed = Some(roles.clone());
        let mapped = node_mapping.map(|node_mapping| node_mapping.of_fault(&entry.record.planned));
        let planned = mapped.as_ref().unwrap_or(&entry.record.planned);
        match resolve(planned, roles, self.nodes, &down, self.seed) {
            Ok(Resolved { fault, survivable }) => {
                entry.record.resolved = Some(fault.clone());
                entry.record.survivable = survivable;
                entry.change(Stage::Installing, out);
                out.push(Command::Install { fault, by: now + INSTALL_TIMEOUT });
                self.update_survivable();
            }
            Err(skip) => entry.skip(skip.to_string(), out),
        }
    }

    /// Marks the faults in force as not survivable if they leave no majority together, even if each
    /// fault alone leaves one. The gates then require no successful operation under these faults.
    fn update_survivable(&mut self) {
        let cut: BTreeSet<Link> = self
            .entries
            .iter()
            .filter(|entry| entry.is_in_force())
            .filter_map(|entry| entry.record.resolved.as_ref())
            .flat_map(|fault| fault.severed().iter().copied())
            .collect();
        if !survivable(self.nodes, &self.stopped_nodes(), &cut) {
            for entry in self.entries.iter_mut().filter(|entry| entry.is_in_force()) {
                entry.record.survivable = false;
            }
        }
    }

    /// Nodes that a fault in force stops or pauses.
    fn stopped_nodes(&self) -> BTreeSet<NodeId> {
        let held = self.entries.iter().filter(|entry| {
            let stops = |fault: &Fault| fault.kind.stops_nodes();
            entry.is_in_force() && entry.record.resolved.as_ref().is_some_and(stops)
        });
        held.flat_map(|entry| entry.record.resolved.iter().flat_map(|fault| fault.nodes.clone()))
            .collect()
    }

    /// Returns true if the nodes did not report their roles in time.
    fn observation_overdue(&self, now: Nanos) -> bool {
        self.observing_until.is_some_and(|until| until <= now)
    }
}

impl Run {
    /// Resolves the targets of the faults that wait for the nodes' roles, with the roles known now.
    pub(in crate::run) fn resolve(&mut self, now: Nanos, out: &mut Vec<Command>) {
        let known = (self.roles.roles(), self.node_mapping.as_ref());
        self.faults.resolve_all(now, known, out);
    }

    /// As [`Run::resolve`], but only if the nodes did not report their roles in time.
    pub(in crate::run) fn observe_without_answer(&mut self, now: Nanos, out: &mut Vec<Command>) {
        if self.faults.observation_overdue(now) {
            self.resolve(now, out);
        }
    }
}
