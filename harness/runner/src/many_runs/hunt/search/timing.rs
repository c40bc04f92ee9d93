//! Holds of threads, and other orders of threads, for runs in worlds.

use tribunal_history::{FaultFamily, HeldCall, Hold, HoldSide, Nanos, Seed};

use super::reach::Point;
use super::sequences::Sequences;
use super::{Candidate, one_of};

/// Longest hold. After a second, a run's judge would doubt its crashes.
const LONG_MAX: Nanos = Nanos::from_millis(900);
/// Largest number of holds that a variation inherits.
const INHERITED_MAX: usize = 60;

/// Gives every second run holds of one kind, all over a load that begins at about this time.
pub(super) fn add_holds(candidate: &mut Candidate, began: Nanos, source: &mut Sequences<'_>) {
    let (like, nodes) = (hold(source), source.harmed_nodes());
    let load =
        if candidate.load > Nanos::ZERO { candidate.load } else { source.test.plan.time_limit };
    // Most of the load should run freely.
    let room = load.0 / like.duration.times(3).0;
    let count = one_of(source.random, &[0, 0, 10, 40]).min(room);
    for number in 0..count {
        // Long holds that follow each other closely would excuse a crash.
        let slot = load.0 / count;
        let at = began + Nanos(number * slot + source.random.below(slot - 2 * like.duration.0));
        let (node, nth) = (source.random.pick(&nodes).copied(), source.random.between(1, 3) as u32);
        candidate.timing.holds.extend(node.is_some().then_some(Hold { at, node, nth, ..like }));
    }
}

/// Lets another seed order the threads after the point, and often holds one of its node there.
pub(super) fn branch(candidate: &mut Candidate, point: Point, source: &mut Sequences<'_>) {
    let at = candidate.load_began + point.time + Nanos(1);
    candidate.origin = Some(point);
    candidate.timing.branch(at, Seed(source.random.below(100_000_000)));
    let node = point.peer.filter(|_| source.random.chance(1, 3)).unwrap_or(point.node);
    if source.random.chance(1, 2)
        && source.harmed_nodes().contains(&node)
        && candidate.timing.holds.len() <= INHERITED_MAX
    {
        candidate.timing.holds.push(Hold { at, node: Some(node), ..hold(source) });
    }
}

/// A hold without its time and its node.
fn hold(source: &mut Sequences<'_>) -> Hold {
    // A long hold is a pause, which must neither weaken the claim nor go beyond `--nemesis`.
    let may_pause = source.has_item("pause")
        && source.may_lag()
        && source.test.claim().rungs.iter().all(|it| it.faults.contains(&FaultFamily::Pause));
    let random = &mut *source.random;
    let most = if may_pause && random.chance(2, 3) { LONG_MAX } else { Hold::BRIEF_MAX };
    Hold {
        at: Nanos::ZERO,
        node: None,
        call: one_of(random, &[HeldCall::Write, HeldCall::Sync, HeldCall::Send]),
        nth: one_of(random, &[1, 1, 2, 3]),
        side: one_of(random, &[HoldSide::Before, HoldSide::After]),
        duration: Nanos(most.0 >> random.below(4)),
    }
}
