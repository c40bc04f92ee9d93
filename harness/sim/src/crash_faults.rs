//! Planned crashes: a node loses power at a chosen write, sync or message.

use tribunal_cluster::{Cause, NodeOutage};
use tribunal_history::{CrashPoint, Fault, FaultId, NodeState};

use crate::disk;
use crate::world::World;

/// Planned crash of a node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PlannedCrash {
    point: CrashPoint,
    /// Number of messages left until a crash at a message. For a crash at a write or sync, the
    /// planned number of operations: the disk counts them itself.
    sends_left: u32,
    /// True if the disk's operation counter belongs to this fault. A disk has one counter for
    /// writes and one for syncs; each belongs to the fault that was installed last.
    is_counted: bool,
    /// True after the crash; the node then stays down until the heal.
    pub(crate) has_crashed: bool,
}

impl World<'_> {
    /// Plans a crash at the `count`-th operation from now. If several faults plan a crash at the
    /// same kind of disk operation, only the fault that was installed last is in force.
    pub(crate) fn plan_crash(&mut self, id: FaultId, slot: usize, point: CrashPoint, count: u32) {
        let sim_node = &mut self.nodes[slot];
        if let Some(on_disk) = on_disk(point) {
            let others = sim_node.crashes.values_mut().filter(|crash| crash.point == point);
            others.for_each(|crash| crash.is_counted = false);
            sim_node.disk_mut().crash_at(on_disk, count.into());
        }
        sim_node.crashes.insert(
            id,
            PlannedCrash { point, sends_left: count, is_counted: true, has_crashed: false },
        );
    }

    /// Plans the crashes of a node again on the disk that the node received in a swap. This disk
    /// counts operations from the swap on.
    pub(crate) fn replan_disk_crashes(&mut self, slot: usize) {
        let sim_node = &mut self.nodes[slot];
        for point in [disk::CrashPoint::Write, disk::CrashPoint::Sync] {
            sim_node.disk_mut().crash_at(point, 0);
        }
        let pending = sim_node
            .crashes
            .values()
            .copied()
            .filter(|crash| crash.is_counted && !crash.has_crashed);
        for PlannedCrash { point, sends_left, .. } in pending.collect::<Vec<_>>() {
            if let Some(point) = on_disk(point) {
                sim_node.disk_mut().crash_at(point, sends_left.into());
            }
        }
    }

    /// Counts a sent message. Returns true if the node crashes after this message.
    pub(crate) fn dies_at_send(&mut self, slot: usize) -> bool {
        let mut dies = false;
        let crashes = self.nodes[slot].crashes.values_mut();
        for crash in crashes.filter(|crash| crash.point == CrashPoint::Send && crash.sends_left > 0)
        {
            crash.sends_left -= 1;
            dies |= crash.sends_left == 0;
        }
        dies
    }

    /// Cuts the power of a node that reached a planned operation, and marks the faults that planned
    /// this crash.
    pub(crate) fn handle_crash(&mut self, slot: usize) {
        let at = self.nodes[slot].disk_mut().crash_point();
        self.power_off(slot);
        let mut text = String::from("lost power");
        for crash in self.nodes[slot].crashes.values_mut() {
            let is_cause = match on_disk(crash.point) {
                None => at.is_none() && crash.sends_left == 0,
                point => at == point && crash.is_counted,
            };
            if is_cause && !crash.has_crashed {
                crash.has_crashed = true;
                text = format!("lost power at a {}", crash.point);
            }
        }
        self.report_state(slot, NodeState::Down, Cause::Asked, text);
        let node = self.nodes[slot].node;
        self.healed_node(node, "died again");
    }

    /// Cancels the planned crashes of a fault and restarts the crashed nodes. Returns a description
    /// and whether a node crashed.
    pub(crate) fn cancel_crash(&mut self, fault: &Fault) -> (String, bool) {
        let mut dead = Vec::new();
        for node in &fault.nodes {
            let sim_node = &mut self.nodes[node.slot()];
            let Some(crash) = sim_node.crashes.remove(&fault.id) else { continue };
            if crash.has_crashed {
                dead.push(node.to_string());
            } else if let Some(point) = on_disk(crash.point)
                && crash.is_counted
            {
                // From now on, the disk counts for another fault that plans a crash at the same
                // kind of operation, if there is one.
                let next = sim_node
                    .crashes
                    .values_mut()
                    .rfind(|it| it.point == crash.point && !it.has_crashed);
                let count = next.map_or(0, |next| {
                    next.is_counted = true;
                    next.sends_left
                });
                sim_node.disk_mut().crash_at(point, count.into());
            }
            if sim_node.outage == NodeOutage::Free {
                self.start(node.slot());
            }
        }
        match dead.len() {
            0 => ("no node reached the planned operation".into(), false),
            _ => (format!("crashed at the planned operation: {}", dead.join(", ")), true),
        }
    }
}

/// Matching crash point of the disk; `None` for messages, which the disk does not count.
const fn on_disk(point: CrashPoint) -> Option<disk::CrashPoint> {
    match point {
        CrashPoint::Write => Some(disk::CrashPoint::Write),
        CrashPoint::Sync => Some(disk::CrashPoint::Sync),
        CrashPoint::Send => None,
    }
}
