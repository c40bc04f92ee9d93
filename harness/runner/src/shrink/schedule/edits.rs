//! Changes of a candidate that keep its sequences of faults intact. A failed run of the candidate
//! gives the times and targets that its plan leaves open.

use tribunal_history::{At, FaultAim, FaultId, FaultRecord, Nanos, Place, PlannedFault, Targets};

use crate::plan::nemesis_of_given;
use crate::shrink::oracle::{Candidate, FailedRun};
use crate::shrink::roles::Hit;

/// Time of ordinary load that remains before, between and after faults.
pub(super) const GAP: Nanos = Nanos::from_secs(2);
/// Smallest saving of time that is worth a run.
const SAVING_MIN: Nanos = Nanos::from_secs(1);

/// Faults of this duration are the background of others, and are shortened with their gaps.
const BACKGROUND: Nanos = Nanos::from_secs(30);

/// The next whole tenth of a second.
pub(super) const fn rounded_up(time: Nanos) -> Nanos {
    Nanos::from_millis(100).times(time.0.div_ceil(100_000_000))
}

/// Planned end of an installed fault.
pub(super) fn end_of((start, fault): &(Nanos, FaultRecord)) -> Nanos {
    *start + fault.planned.lasts.unwrap_or(Nanos::MAX)
}

impl Candidate {
    /// The candidate with faults that another seed or time limit does not draw again.
    pub(super) fn with_fixed_faults(&self) -> Candidate {
        let mut fixed = self.clone();
        fixed.plan.nemesis = nemesis_of_given(&self.plan.schedule).into();
        fixed
    }

    pub(super) fn fault_mut(&mut self, id: FaultId) -> Option<&mut PlannedFault> {
        self.plan.schedule.faults.iter_mut().find(|fault| fault.id == id)
    }

    fn change_aim(&mut self, id: FaultId, change: &dyn Fn(&mut FaultAim)) {
        let mut aim = self.test.faults.remove(&id).unwrap_or_default();
        change(&mut aim);
        if aim != *FaultAim::NONE {
            self.test.faults.insert(id, aim);
        }
    }

    /// Makes the drawn times whole milliseconds, for those who read the result.
    pub(super) fn round_times(&mut self) {
        let whole = |time: Nanos| Nanos::from_millis(time.0.div_ceil(1_000_000));
        for fault in &mut self.plan.schedule.faults {
            fault.lasts = fault.lasts.map(whole);
            if let At::Time(at) = &mut fault.at {
                *at = whole(*at);
            }
        }
    }

    /// Aims each fault at the role of its nodes, because another run may have another leader.
    pub(super) fn aim_at_roles(&mut self, failed: &FailedRun) {
        for (_, record) in &failed.faults {
            let PlannedFault { id, targets, .. } = &record.planned;
            let hit = Hit::of(record, &self.test, self.plan.nodes);
            // Several faults may name one follower, or take turns.
            let is_meant = matches!(targets, Targets::Turn(_) | Targets::Links(_))
                || targets.are_named() && hit.role != Some(Targets::Leader);
            if hit.role.is_some() && !is_meant && self.test.aim(*id).place.is_none() {
                self.aim_as_recorded(*id, failed);
            }
        }
    }

    /// Replaces the place and the targets of a fault by the role or the nodes that it hit.
    fn aim_as_recorded(&mut self, id: FaultId, failed: &FailedRun) {
        let was_placed = self.test.aim(id).place.is_some();
        self.change_aim(id, &|aim| aim.place = None);
        let Some((_, record)) = failed.fault(id) else { return };
        let hit = Hit::of(record, &self.test, self.plan.nodes);
        if hit.role.is_some() {
            let group =
                hit.nodes.first().and_then(|it| self.test.group_name(*it)).map(str::to_owned);
            // Unlike a named node, a role is spared if no majority would remain.
            let overlaps = !record.survivable && (was_placed || record.planned.targets.are_named());
            self.change_aim(id, &|aim| {
                aim.group = aim.group.take().or_else(|| group.clone());
                aim.overlaps |= overlaps;
            });
        }
        if let (Some(fault), Some(resolved)) = (self.fault_mut(id), &record.resolved) {
            fault.targets = hit.role.unwrap_or_else(|| resolved.targets());
        }
    }

    pub(super) fn keep_faults(&mut self, is_kept: &dyn Fn(FaultId) -> bool, failed: &FailedRun) {
        while let Some(position) = self.plan.schedule.faults.iter().rposition(|it| !is_kept(it.id))
        {
            let gone = self.plan.schedule.faults.remove(position);
            let start = actual_start(&gone, failed);
            for fault in &mut self.plan.schedule.faults {
                if let At::After { fault: earlier, delay } = fault.at
                    && earlier == gone.id
                {
                    fault.at = match start {
                        At::Time(at) => At::Time(at + delay),
                        At::After { fault, delay: first } => {
                            At::After { fault, delay: first + delay }
                        }
                        At::Mark { .. } => start,
                    };
                }
            }
            self.mend_places(gone.id, failed);
        }
    }

    /// Lets places that refer to a removed fault refer to another one of the same nodes.
    fn mend_places(&mut self, gone: FaultId, failed: &FailedRun) {
        let mut heir = match self.test.faults.remove(&gone).and_then(|aim| aim.place) {
            Some(Place::SameAs(id)) => Some(id),
            _ => None,
        };
        let ids: Vec<FaultId> = self.plan.schedule.faults.iter().map(|fault| fault.id).collect();
        for id in ids {
            let place = self.test.aim(id).place;
            if place.and_then(Place::earlier) != Some(gone) {
                continue;
            }
            let is_same = place == Some(Place::SameAs(gone));
            if let Some(heir) = heir {
                let place = if is_same { Place::SameAs(heir) } else { Place::OtherThan(heir) };
                self.change_aim(id, &|aim| aim.place = Some(place));
            } else {
                self.aim_as_recorded(id, failed);
                heir = is_same.then_some(id);
            }
        }
    }

    pub(super) fn start_by_time(&mut self, id: FaultId, failed: &FailedRun) {
        let FaultAim { on: Some(_), place, .. } = *self.test.aim(id) else { return };
        self.change_aim(id, &|aim| aim.on = None);
        if let Some(fault) = self.fault_mut(id) {
            fault.at = actual_start(fault, failed);
        }
        if place.is_some_and(|place| place.earlier().is_none()) {
            self.aim_as_recorded(id, failed);
        }
    }

    pub(super) fn heal_by_time(&mut self, id: FaultId, failed: &FailedRun) {
        if self.test.aim(id).until.is_some() {
            self.change_aim(id, &|aim| aim.until = None);
            if let (Some(fault), Some((_, record))) = (self.fault_mut(id), failed.fault(id)) {
                fault.lasts = record.planned.lasts;
            }
        }
    }

    /// Time of the last heal, or start of a fault without one; zero without faults.
    pub(super) fn last_heal(&self, failed: &FailedRun) -> Nanos {
        let ends =
            self.plan.schedule.faults.iter().filter_map(|fault| {
                Some(start_time(fault, failed)? + fault.lasts.unwrap_or_default())
            });
        ends.max().unwrap_or_default()
    }

    /// Ends the load, and the faults that are then in force, a [`GAP`] after this time.
    pub(super) fn end_after(&mut self, time: Nanos) {
        let end = rounded_up(time + GAP);
        if end + SAVING_MIN > self.plan.time_limit || self.plan.script.is_some() {
            return;
        }
        self.plan.time_limit = end;
        for fault in &mut self.plan.schedule.faults {
            if let At::Time(at) = fault.at
                && at < end
            {
                fault.lasts = fault.lasts.map(|lasts| lasts.min(end - at));
            }
        }
    }

    /// Gives each time without a fault that precedes one its `shorter` length, which also learns
    /// whether the gap is the first.
    pub(super) fn shorten_gaps(
        &mut self,
        failed: &FailedRun,
        shorter: &dyn Fn(Nanos, bool) -> Nanos,
    ) {
        if self.plan.script.is_some() {
            return;
        }
        let before = self.plan.schedule.faults.clone();
        let (mut done, limit) = (Vec::new(), self.plan.time_limit);
        for fault in &before {
            let At::Time(at) = fault.at else { continue };
            let (mut quiet_from, mut is_first) = (Nanos::ZERO, true);
            for other in &before {
                let Some(start) = start_time(other, failed) else { continue };
                let planned = if let At::Time(planned) = other.at { planned } else { start };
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
            self.plan.time_limit = self.plan.time_limit - saved;
            for (moved, old) in self.plan.schedule.faults.iter_mut().zip(&before) {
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
            self.plan.time_limit = rounded_up(self.plan.time_limit);
        }
    }
}

fn is_background_at(fault: &PlannedFault, time: Nanos) -> bool {
    let lasts = fault.lasts.unwrap_or(Nanos::MAX);
    matches!(fault.at, At::Time(at) if lasts >= BACKGROUND && at < time && time < at + lasts)
}

/// Start of a fault in the run, or else in the plan.
fn start_time(fault: &PlannedFault, failed: &FailedRun) -> Option<Nanos> {
    let planned = if let At::Time(at) = fault.at { Some(at) } else { None };
    failed.fault(fault.id).map(|(start, _)| *start).or(planned)
}

/// Start that a fault had, after the same fault as in the plan. The planned one if it had none.
fn actual_start(fault: &PlannedFault, failed: &FailedRun) -> At {
    let start = |id| failed.fault(id).map(|(start, _)| *start);
    match (fault.at, start(fault.id)) {
        (planned, None) => planned,
        (At::After { fault, .. }, Some(at)) => {
            At::After { fault, delay: at.since(start(fault).unwrap_or(at)) }
        }
        (_, Some(at)) => At::Time(at),
    }
}
