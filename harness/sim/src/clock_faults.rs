//! Clock faults of simulated nodes.

use std::collections::BTreeMap;

use tribunal_history::{ClockKind, Fault, FaultId, FaultKind, Nanos, NodeId, NodeReading};
use tribunal_nodes::{ClockFault, DRIFT_PPM_MAX, DRIFT_PPM_MIN};

use crate::event::SimEvent;
use crate::faults::Installation;
use crate::running_node::RunningNode;
use crate::world::World;

/// State of a strobe fault, which shifts the wall clocks of its nodes back and forth.
#[derive(Debug, Default)]
pub(crate) struct Strobe {
    /// Nodes whose wall clock is shifted now, with their incarnation at the time of the shift.
    shifted_nodes: BTreeMap<NodeId, u32>,
    is_shifted: bool,
    /// Number of clock jumps so far.
    jumps: u64,
}

impl World<'_> {
    /// Applies a newly installed clock fault to its nodes.
    pub(crate) fn install_clocks(
        &mut self,
        fault: &Fault,
        clock: ClockKind,
        installation: &mut Installation,
    ) {
        let mut moved = false;
        if let FaultKind::ClockStrobe { .. } = fault.kind {
            self.strobes.insert(fault.id, Strobe::default());
        }
        for node in &fault.nodes {
            let change = match fault.kind {
                FaultKind::ClockJump { by_ns, .. } => ClockFault::Jump { clock, by_ns },
                // The call of `strobe` below shifts the clocks.
                FaultKind::ClockStrobe { .. } => continue,
                _ => self.combined_rate(*node, clock),
            };
            let (now, sim_node) = (self.now, &mut self.nodes[node.slot()]);
            let Some(running) = &mut sim_node.running else {
                installation
                    .texts
                    .push(format!("{node} is down; its next start applies the fault"));
                continue;
            };
            let before_ns = clock_offset_ns(running, clock, now);
            match running.change_clock(now, change) {
                Ok(()) => {
                    let after_ns = clock_offset_ns(running, clock, now);
                    moved = true;
                    installation.texts.push(format!("{node} {clock} clock off by {after_ns:+} ns"));
                    installation.readings.push(NodeReading { node: *node, before_ns, after_ns });
                }
                Err(reason) => installation.texts.push(format!("{node}: {reason}")),
            }
            self.rearm(node.slot());
        }
        if let FaultKind::ClockStrobe { .. } = fault.kind {
            return self.strobe(fault.id);
        }
        installation.effective = Some(moved);
    }

    /// Combined rate of all faults in force on a clock: drifts add up, and a freeze overrides them.
    fn combined_rate(&self, node: NodeId, clock: ClockKind) -> ClockFault {
        if self.active_faults.is_frozen(node, clock) {
            return ClockFault::Freeze { clock };
        }
        let ppm = self.active_faults.clock(node, clock).ppm.clamp(DRIFT_PPM_MIN, DRIFT_PPM_MAX);
        ClockFault::Drift { clock, ppm }
    }

    /// Shifts the wall clocks of a strobe fault, or shifts them back, and schedules the next jump.
    /// Does nothing after the heal.
    pub(crate) fn strobe(&mut self, id: FaultId) {
        let Some(fault) = self.active_faults.get(id).cloned() else { return };
        let FaultKind::ClockStrobe { by_ns, period } = fault.kind else { return };
        let Some(strobe) = self.strobes.get_mut(&id) else { return };
        strobe.is_shifted = !strobe.is_shifted;
        for node in &fault.nodes {
            let sim_node = &mut self.nodes[node.slot()];
            let was_shifted = strobe.shifted_nodes.remove(node) == Some(sim_node.incarnation);
            let Some(running) = &mut sim_node.running else { continue };
            let by_ns = match (strobe.is_shifted, was_shifted) {
                (true, _) => by_ns,
                (false, true) => by_ns.saturating_neg(),
                (false, false) => continue,
            };
            let jump = ClockFault::Jump { clock: ClockKind::Wall, by_ns };
            if running.change_clock(self.now, jump).is_ok() {
                strobe.jumps += 1;
                if strobe.is_shifted {
                    strobe.shifted_nodes.insert(*node, sim_node.incarnation);
                }
            }
        }
        self.schedule_after(period, SimEvent::Strobe { id });
    }

    /// Heals a clock fault and sets the clocks to the sum of the remaining faults. Returns the
    /// number of jumps of a strobe fault; `None` for other faults.
    pub(crate) fn heal_clocks(&mut self, fault: &Fault) -> Option<u64> {
        let jumps = self.strobes.remove(&fault.id).map(|strobe| strobe.jumps);
        for node in &fault.nodes {
            self.set_clocks(*node);
            self.rearm(node.slot());
        }
        jumps
    }

    /// Sets the clocks of a node that has just started. A fault that found the node down takes
    /// effect now.
    pub(crate) fn start_clocks(&mut self, node: NodeId) {
        let hits = |fault: &&Fault| fault.kind.clock().is_some() && fault.nodes.contains(&node);
        self.clock_faults_at_start.extend(self.active_faults.active().filter(hits).map(|it| it.id));
        self.set_clocks(node);
    }

    /// Sets the clocks of a node to the sum of all faults in force, except strobes.
    fn set_clocks(&mut self, node: NodeId) {
        let remaining = self.active_faults.clocks(node);
        let clocks = [ClockKind::Wall, ClockKind::Monotonic];
        let frozen = clocks.into_iter().filter(|clock| self.active_faults.is_frozen(node, *clock));
        let Some(running) = &mut self.nodes[node.slot()].running else { return };
        running.heal_clocks(self.now, &remaining);
        for clock in frozen {
            // A freeze never fails, so ignore the result.
            let _ = running.change_clock(self.now, ClockFault::Freeze { clock });
        }
        // `heal_clocks` also removed the shift of the strobe faults. Their next jump applies the
        // shift again.
        for strobe in self.strobes.values_mut() {
            strobe.shifted_nodes.remove(&node);
        }
    }

    /// Schedules the node's timers again after a change of its clocks.
    fn rearm(&mut self, slot: usize) {
        self.nodes[slot].timer_at = None;
        self.arm(slot);
    }
}

/// Offset of a node's clock from virtual time, in nanoseconds.
fn clock_offset_ns(running: &RunningNode, clock: ClockKind, now: Nanos) -> i64 {
    match clock {
        ClockKind::Wall => running.offsets(now).wall_ns,
        ClockKind::Monotonic => running.offsets(now).monotonic_ns,
    }
}
