//! Variations of a kept run.

use tribunal_history::{At, FaultId, Link, Nanos, Targets};

use super::reach::Point;
use super::sequences::{Sequences, has_centre, is_movable, is_of_links};
use super::{Candidate, one_of, storms, timing};

/// Longest load of a variation, in paces.
const LOAD_PACES_MAX: u64 = 60;
/// Time before its wait from which a fault lets a live driver ask for roles more often.
const WATCH_LEAD: Nanos = Nanos::from_millis(400);

/// Changes a kept run, which reached something rare at `point`.
pub(super) fn vary(candidate: &mut Candidate, point: Point, source: &mut Sequences<'_>) {
    // Only a simulation reaches the point again.
    let can_branch = source.test.cluster.abilities().repeats_exactly
        && point.time + candidate.pace.times(5) < candidate.pace.times(LOAD_PACES_MAX);
    let before = candidate.steps.clone();
    if can_branch && source.random.chance(3, 5) {
        branch(candidate, point, source);
    }
    // A branch may have drawn no fault.
    if candidate.steps == before {
        alter(candidate, source);
    }
}

/// As [`vary`], for a run in a world. It goes on with another order of threads, and mostly with
/// other faults.
pub(super) fn vary_in_world(candidate: &mut Candidate, point: Point, source: &mut Sequences<'_>) {
    // A run that fits its faults has no schedule that could be continued.
    let can_branch = !candidate.steps.is_empty()
        && point.time + candidate.pace.times(5) < candidate.pace.times(LOAD_PACES_MAX)
        && source.may_aim_at(point);
    if can_branch && source.random.chance(3, 4) {
        branch(candidate, point, source);
    }
    timing::branch(candidate, point, source);
}

/// Faults that were due or waited for their events by this time.
fn waiting_by(candidate: &Candidate, time: Nanos) -> Vec<FaultId> {
    let began = |id| candidate.steps.iter().find(|it| it.fault.id == id).map(|it| it.began);
    let waiting = candidate.steps.iter().filter(|step| {
        let latest = if step.fault.on.is_some() { time + WATCH_LEAD } else { time };
        match step.fault.at {
            At::Time(at) => at <= latest,
            At::After { fault, delay } => {
                began(fault).is_some_and(|began| began <= time && began + delay <= latest)
            }
            _ => true,
        }
    });
    waiting.map(|step| step.fault.id).collect()
}

/// Removes the faults that a world does not need to repeat the run up to this time.
pub(super) fn keep_until(candidate: &mut Candidate, time: Nanos) {
    let waiting = waiting_by(candidate, time);
    candidate.steps.retain(|step| step.began <= time || waiting.contains(&step.fault.id));
    let end = candidate.load_began + time;
    candidate.timing.holds.retain(|hold| hold.time(candidate.load_began) <= end);
    candidate.timing.branches.retain(|branch| branch.at <= end);
}

/// Keeps the run up to the point, and goes on with other faults.
fn branch(candidate: &mut Candidate, point: Point, source: &mut Sequences<'_>) {
    let keeps_rest = source.random.chance(1, 3);
    let delay = source.delay();
    // A fault just before the point meets the messages that lead to it.
    let at = match source.random.chance(1, 5) {
        true => point.time.since(delay + Nanos::from_micros(2)),
        false => point.time + delay + Nanos::from_micros(1),
    };
    // Waiting faults ask for roles, so a world would differ without them.
    let is_virtual = source.test.cluster.is_virtual();
    let waiting = if is_virtual { waiting_by(candidate, point.time) } else { Vec::new() };
    candidate.steps.retain(|step| {
        let is_in_force =
            step.began < at && step.fault.lasts.is_some_and(|it| step.began + it > at);
        if is_in_force && is_movable(&step.fault) && source.random.chance(1, 2) {
            let more = if source.random.chance(2, 3) { source.delay() } else { source.time(0, 3) };
            step.fault.lasts = Some(at.since(step.began) + more);
        }
        step.began <= point.time || keeps_rest || waiting.contains(&step.fault.id)
    });
    let more = candidate.pace.times(one_of(source.random, &[5, 8, 12]));
    candidate.load = (at + more).min(candidate.pace.times(LOAD_PACES_MAX));
    let mut last = None;
    if let Some(mut step) = source.fault() {
        if has_centre(&step) {
            step.targets = match (source.random.below(6), point.peer) {
                (0, _) => step.targets,
                (1 | 2, Some(peer)) => Targets::Nodes(vec![peer]),
                (3, Some(peer)) if is_of_links(&step) => {
                    let both = [Link::between(peer, point.node), Link::between(point.node, peer)];
                    Targets::Links(vec![one_of(source.random, &both)])
                }
                _ => Targets::Nodes(vec![point.node]),
            };
        }
        last = candidate.steps.follow(None, at, step);
    }
    for _ in 0..one_of(source.random, &[0, 0, 1, 1, 2, 3]) {
        let Some((step, delay)) = source.tied_fault(true) else { continue };
        last = candidate.steps.follow(last, if last.is_some() { delay } else { at }, step);
    }
    match source.random.below(6) {
        0 => source.add_repeated(candidate, at),
        1..4 if !keeps_rest => storms::fill(candidate, at, source),
        _ => {}
    }
}

/// Runs about the same faults with another seed.
fn alter(candidate: &mut Candidate, source: &mut Sequences<'_>) {
    candidate.reseed(source.random);
    if source.random.chance(1, 2)
        && let Some(kind) = source.random.pick(&candidate.steps).map(|step| step.fault.kind())
    {
        candidate.steps.retain(|step| step.fault.kind() != kind);
    }
    if source.random.chance(2, 3) {
        source.add_repeated(candidate, Nanos::ZERO);
    }
}
