//! Evidence of a run in which a known crash has left a node down.

use std::collections::BTreeSet;

use tribunal_history::FaultFamily::{Kill, Power};
use tribunal_history::{
    FaultRecord, GateKind, Injection, NodeEvent, NodeId, NodeState, Record, Trial,
};

/// Lifts the gate of the heals if only restarts of crashed nodes are missing. The other nodes must
/// still pass the gates of the recovery.
pub(super) fn judge_by_survivors(trial: &mut Trial, record: &Record) {
    let dead = crashed_for_good(record);
    if dead.is_empty() {
        return;
    }
    let is_settled = |fault: &FaultRecord| {
        let mut targets = fault.resolved.iter().flat_map(|it| &it.nodes);
        fault.installed.is_none()
            || !matches!(fault.healing, None | Some(Injection::Indeterminate(_)))
            || matches!(fault.planned.family, Kill | Power) && targets.any(|it| dead.contains(it))
    };
    if record.faults.iter().all(is_settled) {
        for gate in
            trial.gates.iter_mut().filter(|it| it.has_failed() && it.kind() == GateKind::Healed)
        {
            gate.passed = None;
            gate.figure.push_str("; a known crash ended the restart");
        }
    }
}

fn crashed_for_good(record: &Record) -> BTreeSet<NodeId> {
    let mut dead = BTreeSet::new();
    for event in &record.node_events {
        match event {
            NodeEvent::State { node, state: NodeState::Down, asked: false, .. } => {
                dead.insert(*node)
            }
            NodeEvent::State { node, state: NodeState::Starting | NodeState::Running, .. } => {
                dead.remove(node)
            }
            _ => continue,
        };
    }
    dead
}
