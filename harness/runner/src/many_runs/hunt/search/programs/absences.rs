//! *Absences*: one node stays away while the others go on, until it must catch up in another way
//! than usual. Its return passes sites that no short fault reaches.

use tribunal_history::{FaultSpec, Nanos, Targets};

use super::plain_faults::{absence, only};
use super::times::Times;
use crate::many_runs::hunt::search::Candidate;
use crate::many_runs::hunt::search::sequences::Sequences;

/// Name under which the flags and the yields have the number of operations of such a run.
pub(super) const OPERATIONS: &str = "absence";
/// These numbers with their weights, which give each the same time until yields tell them apart.
pub(super) const SIZES: [(u64, u64); 4] = [(200, 64), (800, 16), (3_200, 4), (12_800, 1)];

/// Adds an absence that ends some failovers before the load.
pub(super) fn fill(candidate: &mut Candidate, times: Times, source: &mut Sequences<'_>) {
    let mut nodes = source.harmed_nodes();
    if nodes.len() < 2 {
        return;
    }
    let absent = nodes.swap_remove(source.random.below(nodes.len() as u64) as usize);
    let left = source.around(Nanos::from_secs(1));
    let tail = (times.failover.times(3) + times.restart).min(Nanos(candidate.load.0 / 2));
    let back = candidate.load.since(tail);
    // A node that has lost its data is as far behind as one can be.
    if source.random.chance(1, 2)
        && let Some(own) = source.fault_among(&|it| it.is_own && !it.is_command)
    {
        let lasts = Some(Nanos(times.failover.0 / 2));
        candidate.steps.follow(None, Nanos(back.0 / 2), FaultSpec { lasts, ..own });
        return;
    }
    let Some(away) = absence(only(absent), back.since(left), source) else { return };
    candidate.steps.follow(None, left, away);
    let (targets, before, lasts) = match source.random.below(3) {
        0 => return,
        // It returns under another leader.
        1 => (Targets::Leader, source.time(1, 2), source.time(0, 1) + times.failover),
        // Another node leaves first, so the one that is behind is needed at once.
        _ => {
            let before = source.time(0, 2);
            let other = source.random.pick(&nodes).copied().unwrap_or(absent);
            (only(other), before, before + Nanos(tail.0 / 3 * 2))
        }
    };
    if let Some(second) = absence(targets, lasts, source) {
        candidate.steps.follow(None, back.since(before).max(left), second);
    }
}
