//! Faults of the [`Machine`] of a node that are in force.

use std::sync::Arc;

use tokio::time::Instant;
use tribunal_history::{ClockKind, FaultId, FaultKind};

use super::NodeSupervisor;
use crate::live::machine::{Answer, Machine, Order};
use crate::live::node_request::NodeOutcome;
use crate::live::{clocks, quantity};

/// Fault of the clocks or the disk that is in force.
pub(super) struct MachineFault {
    pub(super) id: FaultId,
    pub(super) kind: FaultKind,
    /// Number of readings of its clock before the fault.
    readings: u64,
}

impl NodeSupervisor {
    pub(super) fn machine(&self) -> Arc<Machine> {
        self.options.machine.clone().expect("invariant: only nodes with a machine get its faults")
    }

    fn kinds_in_force(&self) -> Vec<FaultKind> {
        self.machine_faults.iter().map(|fault| fault.kind).collect()
    }

    pub(super) async fn install_on_machine(
        &mut self,
        (id, kind): (FaultId, FaultKind),
        by: Instant,
    ) -> NodeOutcome {
        self.machine_faults.push(MachineFault { id, kind, readings: 0 });
        let part = match kind {
            FaultKind::CrashAt { point, count } => self.aim_cut(id, point, count).await,
            FaultKind::Disk(fault) => self.install_disk_fault(fault, by).await,
            _ => {
                let answer = self.machine().ask(Order::Skew(kind, self.kinds_in_force())).await;
                let Answer { count, reading: Some(reading), .. } = answer else {
                    return NodeOutcome::unsure("its machine did not answer");
                };
                self.machine_faults.last_mut().into_iter().for_each(|it| it.readings = count);
                let text = clocks::describe(kind.clock().unwrap_or(ClockKind::Wall), reading, "");
                NodeOutcome { readings: vec![reading], ..NodeOutcome::done(text) }
            }
        };
        if part.has_no_effect() {
            self.machine_faults.pop();
        }
        part
    }

    pub(super) async fn heal_on_machine(&mut self, id: FaultId, by: Instant) -> NodeOutcome {
        let (node, machine) = (self.options.node, self.machine());
        let Some(index) = self.machine_faults.iter().position(|fault| fault.id == id) else {
            return NodeOutcome::unchanged(format!("{node} did not have the fault"));
        };
        let MachineFault { kind, readings, .. } = self.machine_faults.remove(index);
        match kind {
            FaultKind::CrashAt { .. } => self.heal_aimed_cut(id, by).await,
            FaultKind::Disk(fault) => self.heal_disk_fault(fault, by).await,
            _ => {
                let total = machine.ask(Order::Correct(kind, self.kinds_in_force())).await.count;
                let served = total.saturating_sub(readings);
                // The offset of a monotonic clock stays, so the next reading shows it too.
                let shows_later = kind.clock() == Some(ClockKind::Monotonic) && total > 0;
                let text = format!("{node}: {} served", quantity(served, "clock reading"));
                NodeOutcome { is_unchanged: served == 0 && !shows_later, ..NodeOutcome::done(text) }
            }
        }
    }

    /// Ends all faults of the machine, and starts no node.
    pub(super) async fn release_machine(&mut self) {
        self.sound_start = None;
        let Some(machine) = &self.options.machine else { return };
        self.machine_faults
            .drain(..)
            .for_each(|fault| machine.tell(Order::Correct(fault.kind, Vec::new())));
        machine.tell(Order::SetFaults(Vec::new()));
        machine.ask(Order::Disarm).await;
        self.power.aim = None;
    }
}
