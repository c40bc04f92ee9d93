//! Counts of the operations under each fault and after its heal, which the gates need.

use tribunal_history::{FaultId, FaultKind, Nanos, NodeId};

use super::{FaultEntry, FaultTracker};

/// Overlap that is enough even for a long test command and a long fault.
const LONG_OVERLAP: Nanos = Nanos::from_secs(2);

impl FaultEntry {
    /// Whether a run of a test command has met the fault. One that only touches it, and gets its
    /// answer, may not have used the system in that time.
    fn is_met_by(&self, invoked: Nanos, ended: Nanos, is_ok: bool) -> bool {
        let Some(installed) = self.record.installed else { return false };
        let until = self.record.healed.unwrap_or(Nanos::MAX);
        let overlap = ended.min(until).since(invoked.max(installed));
        let length = until.since(installed).min(self.record.planned.lasts.unwrap_or(Nanos::MAX));
        let needed = LONG_OVERLAP.min(Nanos(length.min(ended.since(invoked)).0 / 2));
        invoked < until && (!is_ok || overlap >= needed)
    }

    /// Whether the affected nodes answered at least three of four operations with `ok`. The others
    /// may have been in progress at the heal.
    pub(super) const fn targets_kept_answering(&self) -> bool {
        let (invoked, ok) = self.on_targets;
        ok > 0 && ok * 4 >= invoked * 3
    }

    fn affects(&self, node: NodeId) -> bool {
        self.record.resolved.as_ref().is_some_and(|fault| fault.nodes.contains(&node))
    }

    /// Returns true if operations at this time count for the fault.
    fn counts_at(&self, now: Nanos) -> bool {
        let Some(installed) = self.record.installed else { return false };
        if self.record.planned.is_departure() {
            return now >= installed && !self.has_left();
        }
        let planned_end = self.record.planned.lasts.map(|lasts| installed + lasts);
        let end = self.record.healed.or(planned_end);
        now >= installed && end.map_or(self.is_in_force(), |end| now < end)
    }
}

impl FaultTracker {
    /// Counts an invoked operation for the faults in force.
    pub(in crate::run) fn invoked(&mut self, node: NodeId, now: Nanos) {
        let mut is_under_fault = false;
        for index in &self.counting {
            let entry = &mut self.entries[*index];
            if entry.counts_at(now) {
                entry.invoked += 1;
                entry.on_targets.0 += u64::from(entry.affects(node));
                is_under_fault = true;
            }
        }
        self.invoked += u64::from(is_under_fault);
    }

    /// Counts the operations that a power cut meets, given the nodes of all those in progress.
    /// Their clients wait on silent connections, and so invoke nothing under a short cut.
    /// Test commands may outlast any fault, and may use any node.
    pub(in crate::run) fn count_interrupted(
        &mut self,
        id: FaultId,
        nodes: impl Iterator<Item = NodeId>,
    ) {
        let Some(entry) = self.entries.iter_mut().find(|it| it.record.planned.id == id) else {
            return;
        };
        if self.has_test_commands {
            entry.interrupted = nodes.count() as u64;
        } else if entry.record.resolved.as_ref().is_some_and(|it| it.kind == FaultKind::Power) {
            entry.interrupted = nodes.filter(|node| entry.affects(*node)).count() as u64;
        }
    }

    /// Counts a test command that has ended for the faults that it has overlapped.
    pub(in crate::run) fn count_overlap(&mut self, invoked: Nanos, now: Nanos, is_ok: bool) {
        let mut is_counted = self.entries.iter().any(|entry| entry.counts_at(invoked));
        for entry in self.entries.iter_mut().filter(|it| it.is_met_by(invoked, now, is_ok)) {
            entry.commands += 1;
            if entry.record.installed > Some(invoked) {
                entry.ok += u64::from(is_ok);
                self.invoked += u64::from(!std::mem::replace(&mut is_counted, true));
            }
        }
    }

    /// Counts a successful operation of this node, which was invoked at `invoked`.
    pub(in crate::run) fn succeeded(&mut self, node: NodeId, invoked: Nanos, now: Nanos) {
        self.counting.retain(|index| {
            let entry = &mut self.entries[*index];
            if entry.counts_at(invoked) && entry.counts_at(now) {
                entry.ok += 1;
                entry.on_targets.1 += u64::from(entry.affects(node));
            }
            let record = &mut entry.record;
            let Some(healed) = record.healed else { return true };
            if record.first_ok.is_none() && invoked >= healed {
                let nodes = record.resolved.as_ref().map_or(&[][..], |fault| &fault.nodes);
                if nodes.contains(&node) || !nodes.iter().any(|it| self.topology.serves(*it)) {
                    record.first_ok = Some(now);
                }
            }
            record.first_ok.is_none() || record.planned.is_departure()
        });
    }
}
