//! First candidates: guesses from the time of the failure, the smallest first.

use tribunal_history::{At, FaultId, Nanos, Place, RunPlan};

use super::edits::{self, GAP, end_of};
use crate::plan::fix_faults;
use crate::shrink::oracle::FailedRun;

/// Candidates of a round, counted from 0. One on which several guesses agree gets several runs.
pub(super) fn of_round(original: &RunPlan, failed: &FailedRun, round: u64) -> Vec<RunPlan> {
    let mut aimed = original.clone();
    fix_faults(&mut aimed);
    edits::aim_at_roles(&mut aimed, failed);
    edits::round_times(&mut aimed);
    let all = failed.faults.len();
    let begun = failed.faults.partition_point(|(start, _)| failed.at.is_none_or(|at| *start <= at));
    let part = |from: usize, to: usize, is_moved: bool| {
        let mut part = aimed.clone();
        let kept = with_their_causes(original, failed, from, to.min(all));
        edits::keep_faults(&mut part, &|id| kept.contains(&id), failed);
        if let Some(at) = failed.at {
            let end = at.max(edits::last_heal(&part, failed));
            edits::end_after(&mut part, end);
        }
        if is_moved {
            edits::shorten_gaps(&mut part, failed, &|gap, is_first| {
                if is_first { GAP } else { gap }
            });
        }
        part
    };
    // The time of a lost write is before the fault that loses it, so later faults get a turn too.
    match round % 2 {
        0 => vec![
            part(begun.saturating_sub(1), begun, true),
            part(begun.saturating_sub(3), begun, true),
            part(0, begun, false),
            part(0, all, false),
        ],
        _ => vec![
            part(begun.saturating_sub(1), begun, true),
            part(begun.saturating_sub(2), begun + 1, true),
            part(0, begun, false),
            original.clone(),
        ],
    }
}

/// Installed faults at these positions, with those that were in force when the first began, and
/// those that any of them refers to.
fn with_their_causes(
    original: &RunPlan,
    failed: &FailedRun,
    from: usize,
    to: usize,
) -> Vec<FaultId> {
    let first = failed.faults.get(from).map_or(Nanos::MAX, |(start, _)| *start);
    let in_force = failed.faults[..to].iter().filter(|it| end_of(it) >= first);
    let mut kept: Vec<FaultId> = in_force.map(|(_, fault)| fault.planned.id).collect();
    for fault in original.faults.iter().rev() {
        if kept.contains(&fault.id) {
            kept.extend(fault.place.and_then(Place::earlier));
            if let At::After { fault: earlier, .. } = fault.at {
                kept.push(earlier);
            }
        }
    }
    kept
}
