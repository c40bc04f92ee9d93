//! Holds of threads, and other orders of threads, for runs in worlds.

use tribunal_history::{
    FaultFamily, HeldCall, Hold, HoldOrigin, HoldPlace, HoldSide, MachinePart, Nanos, NodeId, Seed,
};

use super::held_functions::Frequency;
use super::reach::Point;
use super::sequences::Sequences;
use super::{Candidate, one_of};

/// Longest hold. After a second, a run's judge would doubt its crashes.
const LONG_MAX: Nanos = Nanos::from_millis(900);
/// Longest hold in a load that is only a burst of requests.
const BURST_MAX: Nanos = Nanos::from_millis(80);
/// Largest number of holds that a variation inherits.
const INHERITED_MAX: usize = 260;
/// Largest number of holds at functions in a new run.
const FUNCTIONS_MAX: u64 = 200;
/// Number of holds at rare functions for each that is expected to meet a thread.
const RARE_PER_MET: u64 = 4;

/// Gives every second run holds of one kind, all over its load.
pub(super) fn add_holds(candidate: &mut Candidate, source: &mut Sequences<'_>) {
    let (like, nodes) = (hold_at_call(source), source.harmed_nodes());
    let count = one_of(source.random, &[0, 0, 10, 40]);
    if count > 0 && source.functions().has_any() && source.random.chance(1, 3) {
        let kind = one_of(source.random, &[Frequency::Rare, Frequency::Rare, Frequency::Steady]);
        return add_function_holds(candidate, (kind, LONG_MAX), source);
    }
    let load = load_of(candidate, source);
    for at in spread(load, count, like.duration, source) {
        let (node, nth) = (source.random.pick(&nodes).copied(), source.random.between(1, 3) as u32);
        let hold = Hold { at, from: HoldOrigin::Load, node, nth, ..like.clone() };
        candidate.timing.holds.extend(node.is_some().then_some(hold));
    }
}

/// Gives a burst of requests holds at the functions that such loads enter.
pub(super) fn add_burst_holds(candidate: &mut Candidate, source: &mut Sequences<'_>) {
    let kind = one_of(source.random, &[Frequency::Once, Frequency::Steady]);
    add_function_holds(candidate, (kind, BURST_MAX), source);
}

fn add_function_holds(
    candidate: &mut Candidate,
    (kind, longest): (Frequency, Nanos),
    source: &mut Sequences<'_>,
) {
    let kind = source.functions().nearest(kind);
    let (load, duration) = (load_of(candidate, source), duration(longest, source));
    let times = if kind == Frequency::Steady {
        spread(load, FUNCTIONS_MAX, duration, source)
    } else {
        // They wait from the start, and the world drops those that would add up within a second.
        let sum = if duration > Hold::BRIEF_MAX { LONG_MAX } else { Hold::BRIEF_SUM_MAX };
        let sum = sum.times(if kind == Frequency::Rare { RARE_PER_MET } else { 1 });
        vec![Nanos::ZERO; (sum.0 / duration.0).min(FUNCTIONS_MAX) as usize]
    };
    let mut names = source.functions().draw(kind, times.len(), source.random);
    if kind == Frequency::Steady {
        names = names.iter().cycle().take(times.len()).copied().collect();
    }
    for (at, name) in times.into_iter().zip(names) {
        // Each new connection may enter such a function a few times.
        let most = if kind == Frequency::Once { 1 << source.random.below(6) } else { 3 };
        let nth = source.random.between(1, most).min(source.random.between(1, most)) as u32;
        let place = HoldPlace::Function(name.to_owned());
        let node = node_for_function(source);
        candidate.timing.holds.push(Hold {
            at,
            from: HoldOrigin::Load,
            node,
            place,
            nth,
            duration,
        });
    }
    candidate.timing.equipment.insert(MachinePart::Processors);
}

/// Often only one node enters a function, so a hold names none if it may meet all.
fn node_for_function(source: &mut Sequences<'_>) -> Option<NodeId> {
    let nodes = source.harmed_nodes();
    (nodes.len() < source.test.plan.nodes.into()).then(|| source.random.pick(&nodes).copied())?
}

fn load_of(candidate: &Candidate, source: &Sequences<'_>) -> Nanos {
    if candidate.load > Nanos::ZERO { candidate.load } else { source.test.plan.time_limit }
}

/// Times of up to `most` holds, in order.
fn spread(load: Nanos, most: u64, duration: Nanos, source: &mut Sequences<'_>) -> Vec<Nanos> {
    // Most of the load should run freely, and brief holds must not add up to a pause.
    let room = duration.times(if duration > Hold::BRIEF_MAX { 3 } else { 13 });
    let count = (load.max(Nanos::from_secs(1)).0 / room.0).min(most);
    let time = |number| {
        // Long holds that follow each other closely would excuse a crash.
        let slot = load.0 / count;
        Nanos(number * slot + source.random.below(slot.saturating_sub(2 * duration.0).max(1)))
    };
    (0..count).map(time).collect()
}

/// Lets another seed order the threads after the point, and often holds one of its node there.
pub(super) fn branch(candidate: &mut Candidate, point: Point, source: &mut Sequences<'_>) {
    let at = candidate.load_began + point.time + Nanos(1);
    candidate.origin = Some(point);
    candidate.timing.branch(at, Seed(source.random.below(100_000_000)));
    let node = point.peer.filter(|_| source.random.chance(1, 3)).unwrap_or(point.node);
    if candidate.timing.holds.len() > INHERITED_MAX || !source.harmed_nodes().contains(&node) {
        return;
    }
    let new = source.random.pick(&candidate.new_functions).filter(|_| point.is_entry());
    if let Some(name) = new {
        // The kept run entered it no sooner than the point.
        let (place, duration) = (HoldPlace::Function(name.clone()), duration(LONG_MAX, source));
        let node = node_for_function(source);
        let hold = Hold { at: Nanos::ZERO, from: HoldOrigin::Load, node, place, nth: 1, duration };
        candidate.timing.holds.push(hold);
    } else if source.random.chance(1, 2) {
        candidate.timing.holds.push(Hold { at, node: Some(node), ..hold_at_call(source) });
    }
}

/// A long hold is a pause, which must neither weaken the claim nor go beyond `--nemesis`.
fn may_pause(source: &Sequences<'_>) -> bool {
    source.has_item("pause")
        && source.may_lag()
        && source.test.claim().rungs.iter().all(|it| it.faults.contains(&FaultFamily::Pause))
}

fn duration(longest: Nanos, source: &mut Sequences<'_>) -> Nanos {
    let is_long = may_pause(source) && source.random.chance(2, 3);
    Nanos(if is_long { longest } else { Hold::BRIEF_MAX }.0 >> source.random.below(4))
}

/// A hold without its time and its node.
fn hold_at_call(source: &mut Sequences<'_>) -> Hold {
    let duration = duration(LONG_MAX, source);
    let random = &mut *source.random;
    let call = one_of(random, &[HeldCall::Write, HeldCall::Sync, HeldCall::Send]);
    let nth = one_of(random, &[1, 1, 2, 3]);
    let place = HoldPlace::Call(call, one_of(random, &[HoldSide::Before, HoldSide::After]));
    Hold { at: Nanos::ZERO, from: HoldOrigin::History, node: None, place, nth, duration }
}
