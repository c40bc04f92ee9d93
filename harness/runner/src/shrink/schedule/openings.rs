//! First candidates: guesses from the time of the failure, the smallest first.

use tribunal_history::{At, FaultId, Nanos, Place};

use super::edits::{GAP, end_of};
use crate::shrink::oracle::{Candidate, FailedRun};

/// Candidates of a round, counted from 0. One on which several guesses agree gets several runs.
pub(super) fn of_round(original: &Candidate, failed: &FailedRun, round: u64) -> Vec<Candidate> {
    let mut aimed = original.with_fixed_faults();
    aimed.aim_at_roles(failed);
    aimed.round_times();
    let all = failed.faults.len();
    let begun = failed.faults.partition_point(|(start, _)| failed.at.is_none_or(|at| *start <= at));
    let part = |from: usize, to: usize, is_moved: bool| {
        let mut part = aimed.clone();
        let kept = with_their_causes(original, failed, from, to.min(all));
        part.keep_faults(&|id| kept.contains(&id), failed);
        if let Some(at) = failed.at {
            part.end_after(at.max(part.last_heal(failed)));
        }
        if is_moved {
            part.shorten_gaps(failed, &|gap, is_first| if is_first { GAP } else { gap });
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
    original: &Candidate,
    failed: &FailedRun,
    from: usize,
    to: usize,
) -> Vec<FaultId> {
    let first = failed.faults.get(from).map_or(Nanos::MAX, |(start, _)| *start);
    let in_force = failed.faults[..to].iter().filter(|it| end_of(it) >= first);
    let mut kept: Vec<FaultId> = in_force.map(|(_, fault)| fault.planned.id).collect();
    for fault in original.plan.schedule.faults.iter().rev() {
        if kept.contains(&fault.id) {
            kept.extend(original.test.aim(fault.id).place.and_then(Place::earlier));
            if let At::After { fault: earlier, .. } = fault.at {
                kept.push(earlier);
            }
        }
    }
    kept
}
