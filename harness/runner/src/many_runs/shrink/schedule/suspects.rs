//! Order in which faults are suspected. It only says what to try first; runs decide what stays.
//!
//! A fault is near if it is close in time to the violation or to any operation of the
//! counterexample. So a fault during a lost write is near, even if the loss shows much later. A
//! fault that spared the accused node counts as farther, and those after the violation come last.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use tribunal_engine::hit_nodes;
use tribunal_history::{FaultId, FaultRecord, Nanos, RunPlan};

use super::edits::{BACKGROUND, end_of};
use crate::many_runs::shrink::oracle::FailedRun;

/// Distance of a fault that is in force. It is not zero, so that the accused node still counts.
const DISTANCE_MIN: Nanos = Nanos::from_secs(1);
/// Factor for the distance of a fault that spared the accused nodes.
const SPARED_FACTOR: u64 = 4;

/// Installed faults, the nearest to the violation first. Those that began after it come last.
pub(super) fn nearest_first(failed: &FailedRun, nodes: u16) -> Vec<FaultId> {
    let mut faults: Vec<_> = failed.faults.iter().collect();
    faults.sort_by_cached_key(|fault| {
        let (start, record) = fault;
        let moments = failed.moments.iter().chain(&failed.at);
        let nearest = moments.map(|moment| distance(fault, *moment)).min().unwrap_or_default();
        let factor = if hits_accused(record, failed, nodes) { 1 } else { SPARED_FACTOR };
        let is_late = failed.at.is_some_and(|at| at < *start);
        (is_late, (nearest + DISTANCE_MIN).times(factor), Reverse(*start))
    });
    faults.into_iter().map(|(_, record)| record.planned.id).collect()
}

pub(super) fn on_accused_nodes(failed: &FailedRun, nodes: u16) -> Vec<FaultId> {
    let faults = failed.faults.iter().map(|(_, it)| it);
    faults.filter(|it| hits_accused(it, failed, nodes)).map(|it| it.planned.id).collect()
}

/// Faults with the same family or own name. The kind farthest from the violation comes first.
pub(super) fn by_kind(plan: &RunPlan, failed: &FailedRun) -> Vec<Vec<FaultId>> {
    let mut kinds: BTreeMap<&str, Vec<FaultId>> = BTreeMap::new();
    plan.faults.iter().for_each(|it| kinds.entry(it.name()).or_default().push(it.id));
    let nearest = nearest_first(failed, plan.settings.nodes);
    let mut kinds: Vec<_> = kinds.into_values().collect();
    kinds.sort_by_cached_key(|ids| {
        Reverse(nearest.iter().position(|it| ids.contains(it)).unwrap_or(usize::MAX))
    });
    kinds
}

fn hits_accused(fault: &FaultRecord, failed: &FailedRun, nodes: u16) -> bool {
    let hit = fault.resolved.as_ref().map(|it| hit_nodes(it, nodes)).unwrap_or_default();
    hit.iter().any(|node| failed.accused.contains(node))
}

fn distance(fault: &(Nanos, FaultRecord), moment: Nanos) -> Nanos {
    let (start, end) = (fault.0, end_of(fault));
    // Everything happens during a long fault, so only its start and its heal say something.
    if (start..end).contains(&moment) && end.since(start) >= BACKGROUND {
        return moment.since(start).min(end.since(moment));
    }
    start.since(moment).max(moment.since(end))
}
