//! Text about a program that stopped after a wipe. That is no violation, but may be a bug.

use tribunal_history::{
    DiskFault, FaultFamily, FaultRecord, Nanos, NodeEvent, NodeId, NodeState, PlannedKind, Record,
    Trial,
};

use crate::run::rows::SENTENCE_MAX;
use crate::text::clean;

/// Sentence about the first such stop.
pub(super) fn sentence(trial: &Trial, record: &Record) -> Option<String> {
    if trial.plan.cluster == "sim" || !record.faults.iter().any(is_wipe) {
        return None;
    }
    record.node_events.iter().find_map(|event| match event {
        NodeEvent::State { time, node, state: NodeState::Down, asked: true, detail }
            if follows_wipe(record, *node, *time) =>
        {
            let how = clean(&detail.replace('\n', " "), SENTENCE_MAX);
            Some(format!("After its wipe, {node} stopped at {time}, which is allowed: {how}."))
        }
        _ => None,
    })
}

fn is_wipe(fault: &FaultRecord) -> bool {
    fault.planned.kind == PlannedKind::Disk(DiskFault::Wipe)
}

/// Whether the node was wiped before this time, and no fault may have killed it then.
fn follows_wipe(record: &Record, node: NodeId, time: Nanos) -> bool {
    use FaultFamily::{Client, Clock, Packet, Partition, Pause};
    let mut earlier = record.faults.iter().filter(|it| {
        it.is_installed()
            && it.begun <= Some(time)
            && it.resolved.as_ref().is_some_and(|fault| fault.nodes.contains(&node))
    });
    let may_kill = |fault: &FaultRecord| {
        let until = if is_wipe(fault) { fault.installed } else { fault.healed };
        !matches!(fault.planned.family, Client | Clock | Packet | Partition | Pause)
            && until.is_none_or(|until| time <= until)
    };
    earlier.clone().any(is_wipe) && !earlier.any(may_kill)
}
