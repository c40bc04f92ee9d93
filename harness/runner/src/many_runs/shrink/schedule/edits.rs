//! Changes of a candidate that keep its sequences of faults intact. A failed run of the candidate
//! gives the times and targets that its plan leaves open.

use tribunal_history::{
    At, FaultId, FaultRecord, FaultSpec, Nanos, Place, RunPlan, Targets, Topology,
};

use crate::many_runs::shrink::oracle::FailedRun;
use crate::many_runs::shrink::roles::Hit;

/// Time of ordinary load that remains before, between and after faults.
pub(super) const GAP: Nanos = Nanos::from_secs(2);
/// Smallest saving of time that is worth a run.
const SAVING_MIN: Nanos = Nanos::from_secs(1);
/// Longest time for which a guess waits for a heal.
const HEAL_WAIT: Nanos = Nanos::from_secs(10);

/// Faults of this duration are the background of others, and are shortened with their gaps.
pub(super) const BACKGROUND: Nanos = Nanos::from_secs(30);

/// The next whole tenth of a second.
pub(super) const fn rounded_up(time: Nanos) -> Nanos {
    Nanos::from_millis(100).times(time.0.div_ceil(100_000_000))
}

/// Planned end of an installed fault.
pub(super) fn end_of((start, fault): &(Nanos, FaultRecord)) -> Nanos {
    *start + fault.planned.lasts.unwrap_or(Nanos::MAX)
}

/// Makes the drawn times whole milliseconds, for those who read the result.
pub(super) fn round_times(plan: &mut RunPlan) {
    let whole = |time: Nanos| Nanos::from_millis(time.0.div_ceil(1_000_000));
    for fault in &mut plan.faults {
        fault.lasts = fault.lasts.map(whole);
        if let At::Time(at) = &mut fault.at {
            *at = whole(*at);
        }
    }
}

/// Aims each fault at the role of its nodes, because another run may have another leader.
pub(super) fn aim_at_roles(plan: &mut RunPlan, failed: &FailedRun) {
    let topology = plan.topology();
    for fault in plan.faults.iter_mut().filter(|fault| fault.place.is_none()) {
        let Some((_, record)) = failed.fault(fault.id) else { continue };
        let (targets, hit) = (&record.planned.targets, Hit::of(record, &topology));
        // Several faults may name one follower, or take turns.
        let is_meant = matches!(targets, Targets::Turn(_) | Targets::Links(_))
            || targets.are_named() && hit.role != Some(Targets::Leader);
        // Asking for roles takes longer than the moment between two calls.
        let is_urgent =
            fault.on.as_ref().is_some_and(|it| it.event.is_of_files() || *targets == Targets::All);
        if hit.role.is_some() && !is_meant && !is_urgent {
            aim_as_recorded(fault, &topology, failed);
        }
    }
}

/// Replaces the place and the targets of a fault by the role or the nodes that it hit.
fn aim_as_recorded(fault: &mut FaultSpec, topology: &Topology, failed: &FailedRun) {
    let was_placed = fault.place.take().is_some();
    let Some((_, record)) = failed.fault(fault.id) else { return };
    let hit = Hit::of(record, topology);
    if hit.role.is_some() {
        let group = hit.nodes.first().and_then(|node| topology.group_of(*node));
        let name = group.map(|it| it.name.clone()).filter(|name| !name.is_empty());
        fault.group = fault.group.take().or(name);
        // Unlike a named node, a role is spared if no majority would remain.
        fault.overlaps |= !record.survivable && (was_placed || record.planned.targets.are_named());
    }
    if let Some(resolved) = &record.resolved {
        fault.targets = hit.role.unwrap_or_else(|| resolved.targets());
    }
}

pub(super) fn keep_faults(
    plan: &mut RunPlan,
    is_kept: &dyn Fn(FaultId) -> bool,
    failed: &FailedRun,
) {
    while let Some(position) = plan.faults.iter().rposition(|it| !is_kept(it.id)) {
        let gone = plan.faults.remove(position);
        let start = actual_start(&gone, failed);
        let took = failed.installed(gone.id).zip(failed.fault(gone.id));
        let took = took.map(|(installed, (start, _))| installed.since(*start)).unwrap_or_default();
        for fault in &mut plan.faults {
            if let At::After { fault: earlier, delay } = fault.at
                && earlier == gone.id
            {
                let delay = took + delay;
                fault.at = match start {
                    At::Time(at) => At::Time(at + delay),
                    At::After { fault, delay: first } => At::After { fault, delay: first + delay },
                    At::Mark { .. } => start,
                };
            }
        }
        mend_places(plan, &gone, failed);
    }
}

/// Lets places that refer to a removed fault refer to another one of the same nodes.
fn mend_places(plan: &mut RunPlan, gone: &FaultSpec, failed: &FailedRun) {
    let mut heir = if let Some(Place::SameAs(id)) = gone.place { Some(id) } else { None };
    let topology = plan.topology();
    for fault in
        plan.faults.iter_mut().filter(|it| it.place.and_then(Place::earlier) == Some(gone.id))
    {
        let is_same = fault.place == Some(Place::SameAs(gone.id));
        if let Some(heir) = heir {
            fault.place = Some(if is_same { Place::SameAs(heir) } else { Place::OtherThan(heir) });
        } else {
            aim_as_recorded(fault, &topology, failed);
            heir = is_same.then_some(fault.id);
        }
    }
}

pub(super) fn start_by_time(plan: &mut RunPlan, id: FaultId, failed: &FailedRun) {
    let topology = plan.topology();
    let Some(fault) = plan.fault_mut(id).filter(|it| it.on.is_some()) else { return };
    (fault.on, fault.at) = (None, actual_start(fault, failed));
    if fault.place.is_some_and(|place| place.earlier().is_none()) {
        aim_as_recorded(fault, &topology, failed);
    }
}

pub(super) fn heal_by_time(plan: &mut RunPlan, id: FaultId, failed: &FailedRun) {
    let Some(fault) = plan.fault_mut(id).filter(|it| it.until.is_some()) else { return };
    fault.until = None;
    fault.lasts = failed.fault(id).map_or(fault.lasts, |(_, record)| record.planned.lasts);
}

/// Time of the last heal, or start of a fault without one; zero without faults.
pub(super) fn last_heal(plan: &RunPlan, failed: &FailedRun) -> Nanos {
    let ends = plan
        .faults
        .iter()
        .filter_map(|fault| Some(start_time(fault, failed)? + fault.lasts.unwrap_or_default()));
    ends.max().unwrap_or_default()
}

/// Ends the load after this time, after the start of the last fault, and after the heals that
/// follow soon. A fault that lasts for the whole run must not keep the load going.
pub(super) fn end_soon_after(plan: &mut RunPlan, time: Nanos, failed: &FailedRun) {
    let faults = || plan.faults.iter().filter_map(|it| failed.fault(it.id));
    let time = faults().map(|(start, _)| *start).fold(time, Nanos::max);
    let end = faults().map(end_of).filter(|end| *end <= time + HEAL_WAIT).fold(time, Nanos::max);
    end_after(plan, end);
}

/// Ends the load, and the faults that are then in force, a [`GAP`] after this time.
pub(super) fn end_after(plan: &mut RunPlan, time: Nanos) {
    let end = rounded_up(time + GAP);
    if end + SAVING_MIN <= plan.settings.time_limit {
        end_at(plan, end);
    }
}

/// Ends the load, and the faults that are then in force, at this time at the latest.
pub(super) fn end_at(plan: &mut RunPlan, end: Nanos) {
    if end >= plan.settings.time_limit || plan.settings.script.is_some() {
        return;
    }
    plan.settings.time_limit = end;
    let begun = plan.faults.iter_mut().filter(|fault| fault.start() < Some(end));
    begun.for_each(|fault| fault.heal_by(end));
}

/// Gives each time without a fault that precedes one its `shorter` length, which also learns
/// whether the gap is the first.
pub(super) fn shorten_gaps(
    plan: &mut RunPlan,
    failed: &FailedRun,
    shorter: &dyn Fn(Nanos, bool) -> Nanos,
) {
    if plan.settings.script.is_some() {
        return;
    }
    let before = plan.faults.clone();
    let (mut done, limit) = (Vec::new(), plan.settings.time_limit);
    for fault in &before {
        let At::Time(at) = fault.at else { continue };
        let (mut quiet_from, mut is_first) = (Nanos::ZERO, true);
        for other in &before {
            let Some(start) = start_time(other, failed) else { continue };
            let planned = other.start().unwrap_or(start);
            if is_background_at(other, at) {
                quiet_from = quiet_from.max(start);
            } else if planned < at {
                quiet_from = quiet_from.max(start + other.lasts.unwrap_or_default());
                is_first = false;
            }
        }
        let gap = at.since(rounded_up(quiet_from));
        let saved = gap.since(shorter(gap, is_first));
        if saved < SAVING_MIN || at >= limit || done.contains(&at) {
            continue;
        }
        done.push(at);
        plan.settings.time_limit = plan.settings.time_limit - saved;
        for (moved, old) in plan.faults.iter_mut().zip(&before) {
            if let (At::Time(time), At::Time(old)) = (&mut moved.at, old.at)
                && old >= at
            {
                *time = *time - saved;
            } else if is_background_at(old, at) {
                moved.lasts = moved.lasts.map(|lasts| lasts - saved);
            }
        }
    }
    if !done.is_empty() {
        plan.settings.time_limit = rounded_up(plan.settings.time_limit);
    }
}

fn is_background_at(fault: &FaultSpec, time: Nanos) -> bool {
    let lasts = fault.lasts.unwrap_or(Nanos::MAX);
    matches!(fault.at, At::Time(at) if lasts >= BACKGROUND && at < time && time < at + lasts)
}

/// Start of a fault in the run, or else in the plan.
fn start_time(fault: &FaultSpec, failed: &FailedRun) -> Option<Nanos> {
    failed.fault(fault.id).map(|(start, _)| *start).or(fault.start())
}

/// Start that a fault had, after the same fault as in the plan. The planned one if it had none.
fn actual_start(fault: &FaultSpec, failed: &FailedRun) -> At {
    match (fault.at, failed.fault(fault.id).map(|(start, _)| *start)) {
        (planned, None) => planned,
        (At::After { fault, .. }, Some(at)) => {
            At::After { fault, delay: at.since(failed.installed(fault).unwrap_or(at)) }
        }
        (_, Some(at)) => At::Time(at),
    }
}
