//! First candidates: guesses from the time and the place of the failure, the smallest first.

use tribunal_history::{At, FaultId, Nanos, Place, RunPlan};

use super::edits::{self, GAP, end_of};
use super::suspects::nearest_first;
use crate::many_runs::shrink::oracle::FailedRun;
use crate::one_run::plan::fix_faults;

/// Times without a fault that a guess shortens.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Shortened {
    None,
    First,
    All,
}

/// Candidates of round 0 or 1. One on which several guesses agree gets several runs.
pub(super) fn of_round(original: &RunPlan, failed: &FailedRun, round: u64) -> Vec<RunPlan> {
    let mut aimed = original.clone();
    fix_faults(&mut aimed);
    edits::aim_at_roles(&mut aimed, failed);
    edits::round_times(&mut aimed);
    let all = failed.faults.len();
    let begun = failed.faults.partition_point(|(start, _)| failed.at.is_none_or(|at| *start <= at));
    let part = |kept: &[FaultId], shortened: Shortened| {
        let mut part = aimed.clone();
        edits::keep_faults(&mut part, &|id| kept.contains(&id), failed);
        // The final reads can show the damage of an early fault at once.
        let healed = (shortened == Shortened::All && !kept.is_empty())
            .then(|| edits::last_heal(&part, failed));
        if let Some(end) = failed.at.into_iter().chain(healed).min() {
            edits::end_soon_after(&mut part, end, failed);
        }
        edits::shorten_gaps(&mut part, failed, &|gap, is_first| match (shortened, is_first) {
            (Shortened::All, _) | (Shortened::First, true) => GAP,
            _ => gap,
        });
        part
    };
    let between = |from: usize, to: usize| {
        let ids: Vec<_> =
            failed.faults[from..to.min(all)].iter().map(|(_, it)| it.planned.id).collect();
        with_their_causes(original, failed, &ids)
    };
    let suspects = nearest_first(failed, original.settings.nodes);
    let nearest = |count: usize| &suspects[..count.min(all)];
    // The time of a lost write is before the fault that loses it, so later faults get a turn too.
    match round {
        0 => vec![
            part(&with_their_causes(original, failed, nearest(1)), Shortened::First),
            part(nearest(2), Shortened::All),
            part(&between(begun.saturating_sub(3), begun), Shortened::First),
            part(&between(0, begun), Shortened::None),
            part(&between(0, all), Shortened::None),
        ],
        _ => vec![
            part(&with_their_causes(original, failed, nearest(4)), Shortened::All),
            part(&between(begun.saturating_sub(1), begun), Shortened::First),
            part(&between(begun.saturating_sub(2), begun + 1), Shortened::First),
            part(&between(0, begun), Shortened::None),
            original.clone(),
        ],
    }
}

/// These installed faults, with those that were in force when one of them began, and those that any
/// of them refers to.
fn with_their_causes(original: &RunPlan, failed: &FailedRun, ids: &[FaultId]) -> Vec<FaultId> {
    let starts: Vec<Nanos> = ids.iter().filter_map(|id| Some(failed.fault(*id)?.0)).collect();
    let in_force =
        failed.faults.iter().filter(|it| starts.iter().any(|at| (it.0..=end_of(it)).contains(at)));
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
