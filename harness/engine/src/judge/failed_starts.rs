//! Violation of a node that got only reported errors, and no longer starts on its sound disk.

use std::time::Instant;

use tribunal_cluster::{DiskUse, FailedStart};
use tribunal_history::FaultFamily::{Disk, Kill, Power};
use tribunal_history::anomalies::PROGRESS;
use tribunal_history::properties::RECOVERY;
use tribunal_history::{
    Cost, FaultRecord, Finding, Nanos, NodeEvent, NodeId, NodeState, Record, Verdict,
};

use super::excuse::{Excuse, ExcuseCause, Incident, ViolationClass};

const REFUSED: &str =
    "does not run on its own files, although its disk only reported errors and is sound again";
const UNDECIDED: &str = "stayed down after disk errors, but another fault or a missing peer may \
                         be the cause (run the disk fault alone to decide)";

/// The first failed start on undamaged files. It is *unknown* if the run has another possible
/// cause. `disks` has the nodes in order, and the run began at `origin`.
pub(crate) fn failed_start(record: &Record, disks: &[DiskUse], origin: Instant) -> Option<Finding> {
    let time = |at: Instant| Nanos::from(at.saturating_duration_since(origin));
    let starts = NodeId::all(disks.len() as u16).map(|it| (it, &disks[it.slot()].failed_start));
    let starts: Vec<_> = starts.collect();
    let incident = |node: NodeId, start: &FailedStart| {
        Incident::failed_start(node, time(start.began)..=time(start.ended))
    };
    let is_unexplained = |&(node, start): &(NodeId, &FailedStart)| {
        let mut excuses = record.faults.iter().filter_map(|fault| while_in_force(fault, node));
        let mut peers = starts.iter().filter(|(_, failed)| failed.is_none());
        !excuses.any(|excuse| excuse.explains(&incident(node, start)))
            && !peers.any(|(peer, _)| is_down(record, *peer, time(start.began)))
    };
    let failed = starts.iter().filter_map(|(node, start)| Some((*node, start.as_ref()?)));
    let failed =
        failed.filter(|(node, start)| !incident(*node, start).follows_from_disk(&record.faults));
    let (node, start) = failed.min_by_key(|it| (!is_unexplained(it), it.1.ended))?;
    let (verdict, anomaly, text) = match is_unexplained(&(node, start)) {
        true => (Verdict::Invalid, PROGRESS, REFUSED),
        false => (Verdict::Unknown, "", UNDECIDED),
    };
    Some(Finding {
        checker: RECOVERY.to_owned(),
        verdict,
        anomaly: anomaly.to_owned(),
        subject: node.to_string(),
        summary: format!("{node} {text}: {}", start.status),
        details: start.last_lines.lines().map(str::to_owned).collect(),
        at: Some(time(start.ended)),
        misfit: None,
        witness: None,
        cost: Cost::default(),
    })
}

/// Excuse that any fault is for a start of this node, while the fault is in force.
fn while_in_force(fault: &FaultRecord, node: NodeId) -> Option<Excuse> {
    // The heal of such a fault includes the start, and the cluster knows that no call failed.
    let starts_node = matches!(fault.planned.family, Kill | Power | Disk)
        && fault.resolved.as_ref().is_some_and(|it| it.nodes.contains(&node));
    let from = fault.begun.filter(|_| fault.installed.is_some() && !starts_node)?;
    let lasting = Excuse::lasting(ExcuseCause::Fault, from, &[ViolationClass::FailedStart]);
    Some(Excuse { until: fault.healed, ..lasting })
}

/// Whether a node was down at this time. Some servers give up if they reach no peer.
fn is_down(record: &Record, wanted: NodeId, at: Nanos) -> bool {
    let last = record.node_events.iter().rev().find_map(|event| match event {
        NodeEvent::State { node, state, time, .. } if *node == wanted && *time <= at => {
            Some(*state)
        }
        _ => None,
    });
    last == Some(NodeState::Down)
}
