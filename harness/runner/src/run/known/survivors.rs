//! Evidence of a run in which a known crash has left a node down.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::FaultFamily::{Kill, Power};
use tribunal_history::{
    FaultRecord, GateKind, Injection, NodeEvent, NodeId, NodeState, Phase, Record, Trial,
};

/// Lifts the gates that crashed nodes cannot pass, if all other nodes have answered their last
/// final reads, and have read every key.
pub(super) fn judge_by_survivors(trial: &mut Trial, record: &Record) {
    let dead = crashed_for_good(record);
    if dead.is_empty() || !have_read_everything(trial, record, &dead) {
        return;
    }
    let is_settled = |fault: &FaultRecord| {
        let mut targets = fault.resolved.iter().flat_map(|it| &it.nodes);
        fault.installed.is_none()
            || !matches!(fault.healing, None | Some(Injection::Indeterminate(_)))
            || matches!(fault.planned.family, Kill | Power) && targets.any(|it| dead.contains(it))
    };
    for gate in trial.gates.iter_mut().filter(|gate| gate.has_failed()) {
        let is_lifted = match gate.kind() {
            GateKind::Recovery | GateKind::FinalReads => true,
            GateKind::Healed => record.faults.iter().all(is_settled),
            _ => false,
        };
        if is_lifted {
            gate.passed = None;
            gate.figure.push_str("; the nodes without a known crash have read every key");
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

fn have_read_everything(trial: &Trial, record: &Record, dead: &BTreeSet<NodeId>) -> bool {
    let began = |phase| trial.phases.iter().find(|span| span.phase == phase).map(|span| span.began);
    let (Some(healed), Some(since)) = (began(Phase::Heal), began(Phase::FinalReads)) else {
        return false;
    };
    let (mut used, mut read, mut serves) = (BTreeSet::new(), BTreeSet::new(), BTreeMap::new());
    for call in record.history.calls() {
        let (is_ok, is_final) = (call.result().is_some(), call.invoked_at >= since);
        used.extend((is_ok && call.invoked_at < healed).then_some(call.key));
        read.extend((is_ok && is_final).then_some(call.key));
        serves.extend(call.node.filter(|it| !dead.contains(it)).map(|it| (it, is_ok && is_final)));
    }
    !serves.is_empty() && serves.values().all(|it| *it) && used.is_subset(&read)
}
