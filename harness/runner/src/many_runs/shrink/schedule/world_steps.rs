//! Steps for a run in a virtual world, and the several tries of each.
//!
//! The first try of a step changes nothing else. Most further tries branch at the first change, and
//! so keep the run before it. The others have a new seed, and aim their faults at roles.

use tribunal_history::{FaultId, FaultSpec, Hold, MachinePart, Nanos, RunPlan, Seed};

use super::edits::{self, rounded_up};
use super::steps::{self, ScheduleStep};
use super::{first_candidates, suspects};
use crate::many_runs::shrink::oracle::FailedRun;
use crate::one_run::plan::fix_faults;

/// Number of first candidates that keep only few faults.
const GUESSES: usize = 3;
/// Numbers of the faults nearest to the violation that are tried alone.
const NEAREST: [usize; 3] = [2, 3, 6];
/// Load that a tight end leaves after the failure.
const TAIL: Nanos = Nanos::from_millis(100);
/// Rate from which higher ones are lowered, because few systems reach them.
const RATE_REACHED_MAX: u64 = 2_000;
/// Number of seeds, which then have at most eight digits like drawn ones.
const SEEDS: u64 = 100_000_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum WorldStep {
    /// Remove what begins after the failure, and end the load soon after it.
    Cut,
    /// As [`WorldStep::Cut`], without time for a failure that comes a little later.
    TightEnd,
    /// Take the first candidate with this number.
    Guess(usize),
    /// Keep only these faults, without the idle time before and between them.
    Only(Vec<FaultId>),
    Schedule(ScheduleStep),
    WithoutHolds(Vec<Hold>),
    HalvedHold(Hold),
    /// Remove the branches with these times.
    WithoutBranches(Vec<Nanos>),
    /// Divide the operations per second by this number.
    LowerRate(u64),
}

/// Steps that remove faults, holds and idle time, the largest first.
pub(super) fn removals(plan: &RunPlan, failed: &FailedRun) -> Vec<WorldStep> {
    let mut all = vec![WorldStep::Cut];
    let ids: Vec<FaultId> = failed.faults.iter().map(|(_, it)| it.planned.id).collect();
    let without = |ids: &[FaultId]| WorldStep::Schedule(steps::without(ids.iter().copied()));
    let (nearest, end) =
        (suspects::nearest_first(failed, plan.settings.nodes), &ids[ids.len() / 2..]);
    let mut few = vec![suspects::on_accused_nodes(failed, plan.settings.nodes), end.to_vec()];
    few.extend(NEAREST.iter().filter_map(|count| nearest.get(..*count).map(<[_]>::to_vec)));
    few.retain(|kept| (1..plan.faults.len()).contains(&kept.len()));
    few.iter_mut().for_each(|kept| kept.sort_unstable());
    all.extend(few.into_iter().map(WorldStep::Only));
    all.extend(suspects::by_kind(plan, failed).iter().map(|ids| without(ids)));
    // These leave the run before them as it was.
    all.extend([without(end), without(&ids[ids.len().saturating_sub(1)..])]);
    all.extend(parts(&plan.timing.holds).map(WorldStep::WithoutHolds));
    all.extend((0..GUESSES).map(WorldStep::Guess));
    let shared = steps::by_gain(plan, failed).into_iter().filter(|it| {
        it.is_removal() || it.removes_idle_time() || *it == ScheduleStep::UsualCrashModel
    });
    all.into_iter().chain(shared.map(WorldStep::Schedule)).collect()
}

/// Steps that make a run easier to read, but often make its failure rarer.
pub(super) fn details(plan: &RunPlan, failed: &FailedRun) -> Vec<WorldStep> {
    let mut all = vec![WorldStep::Cut, WorldStep::Schedule(ScheduleStep::FewerClients)];
    all.extend([4, 2].map(WorldStep::LowerRate));
    all.extend(steps::by_gain(plan, failed).into_iter().map(WorldStep::Schedule));
    all.extend(plan.timing.holds.iter().cloned().map(WorldStep::HalvedHold));
    all
}

/// Steps that come last: other tries add branches, and need some load after the failure.
pub(super) fn last_steps(plan: &RunPlan, _: &FailedRun) -> Vec<WorldStep> {
    let times: Vec<Nanos> = plan.timing.branches.iter().map(|it| it.at).collect();
    parts(&times).map(WorldStep::WithoutBranches).chain([WorldStep::TightEnd]).collect()
}

/// All items together, then halves, quarters and so on, the last first.
fn parts<T: Clone>(items: &[T]) -> impl Iterator<Item = Vec<T>> {
    let halved = |size: &usize| (*size > 1).then(|| size.div_ceil(2));
    let sizes = std::iter::successors(Some(items.len().max(1)), halved);
    sizes.flat_map(|size| items.rchunks(size).map(<[T]>::to_vec))
}

impl WorldStep {
    /// Whether the step removes one fault or hold. Such a step decides what a failure needs.
    pub(super) const fn removes_one(&self) -> bool {
        match self {
            WorldStep::Schedule(ScheduleStep::Without(ids)) => ids.len() == 1,
            WorldStep::WithoutHolds(holds) => holds.len() == 1,
            _ => false,
        }
    }

    /// Whether the step means something new in each accepted run.
    pub(super) const fn follows_the_failure(&self) -> bool {
        matches!(self, WorldStep::Cut | WorldStep::TightEnd)
    }

    /// The candidate after this step. `failed` is the run of `before`.
    pub(super) fn of(&self, before: &RunPlan, failed: &FailedRun) -> RunPlan {
        let mut next = before.clone();
        match self {
            WorldStep::Cut | WorldStep::TightEnd => {
                let Some(at) = failed.at else { return next };
                let has_begun = |id| failed.fault(id).is_some_and(|(start, _)| *start <= at);
                edits::keep_faults(&mut next, &has_begun, failed);
                next.timing.holds.retain(|it| it.time(failed.load) <= failed.load + at);
                next.timing.branches.retain(|it| it.at <= failed.load + at);
                match self {
                    WorldStep::Cut => edits::end_after(&mut next, at),
                    _ => edits::end_at(&mut next, rounded_up(at + TAIL)),
                }
            }
            WorldStep::Guess(number) => {
                let guess = first_candidates::of_round(before, failed, 0).into_iter().nth(*number);
                next = guess.filter(|it| it.faults.len() < before.faults.len()).unwrap_or(next);
            }
            WorldStep::Only(kept) => {
                edits::keep_faults(&mut next, &|id| kept.contains(&id), failed);
                next = ScheduleStep::ClosedGaps.of(&next, failed);
            }
            WorldStep::Schedule(step) => next = step.of(before, failed),
            WorldStep::WithoutHolds(gone) => next.timing.holds.retain(|it| !gone.contains(it)),
            WorldStep::HalvedHold(hold) => {
                let is_meant = |it: &&mut Hold| **it == *hold && it.duration > Hold::BRIEF_MAX;
                if let Some(hold) = next.timing.holds.iter_mut().find(is_meant) {
                    hold.duration = Nanos::from_millis(hold.duration.as_millis() / 2);
                }
            }
            WorldStep::WithoutBranches(gone) => {
                next.timing.branches.retain(|it| !gone.contains(&it.at));
            }
            WorldStep::LowerRate(divisor) => {
                next.settings.rate = before.settings.rate.min(RATE_REACHED_MAX).div_ceil(*divisor);
            }
        }
        move_holds(&mut next, before, failed);
        fix_faults(&mut next);
        next
    }

    /// Plan of the try with this number. The first is the candidate. Two of three others keep the
    /// run up to the first change, where the state that the failure needs may already exist.
    pub(super) fn attempt(
        &self,
        (before, failed): (&RunPlan, &FailedRun),
        number: u64,
        seed: Seed,
    ) -> RunPlan {
        let mut next = self.of(before, failed);
        if number == 0 {
            return next;
        }
        // A new branch would undo the removal of one.
        if number % 3 == 2 || matches!(self, WorldStep::WithoutBranches(_)) {
            return with_seed(for_any_timing(&next, failed), seed);
        }
        let change = first_change(before, &next, failed);
        if number % 3 == 1 {
            // Another node may be the leader after the change.
            let aimed = for_any_timing(&next, failed).faults;
            for (fault, aimed) in next.faults.iter_mut().zip(aimed) {
                if failed.fault(fault.id).is_some_and(|(start, _)| *start > change) {
                    *fault = aimed;
                }
            }
        }
        next.timing.branch(failed.load + change, Seed(seed.0 % SEEDS));
        next
    }
}

/// The plan without what only suits its own seed.
pub(super) fn for_any_timing(plan: &RunPlan, failed: &FailedRun) -> RunPlan {
    let mut plan = plan.clone();
    plan.timing.branches.clear();
    // Faults bring back their own parts.
    plan.timing.equipment.retain(|it| *it == MachinePart::Processors);
    edits::aim_at_roles(&mut plan, failed);
    plan
}

pub(super) const fn with_seed(mut plan: RunPlan, seed: Seed) -> RunPlan {
    plan.settings.seed = Seed(seed.0 % SEEDS);
    plan
}

/// Moves each hold as far as the nearest remaining fault has moved.
fn move_holds(next: &mut RunPlan, before: &RunPlan, failed: &FailedRun) {
    let starts = next.faults.iter().filter_map(|fault| {
        let old = before.faults.iter().find(|it| it.id == fault.id && it.on == fault.on)?;
        Some((failed.load + old.start()?, failed.load + fault.start()?))
    });
    for hold in &mut next.timing.holds {
        let time = hold.time(failed.load);
        if let Some((old, new)) = starts.clone().min_by_key(|(old, _)| old.0.abs_diff(time.0)) {
            hold.at = (hold.at + new).since(old);
        }
    }
}

/// Time since the start of the load up to which both plans give the run `failed`.
fn first_change(before: &RunPlan, next: &RunPlan, failed: &FailedRun) -> Nanos {
    let (old, new) = (&before.settings, &next.settings);
    if (old.concurrency, old.rate, &old.options) != (new.concurrency, new.rate, &new.options) {
        return Nanos::ZERO;
    }
    let faults = before.faults.iter().filter_map(|old| {
        let start = failed.fault(old.id)?.0;
        match next.faults.iter().find(|it| it.id == old.id) {
            None => Some(start),
            Some(new) if new == old => None,
            Some(new) if *new == (FaultSpec { lasts: new.lasts, ..old.clone() }) => {
                Some(start + new.lasts?)
            }
            Some(new) => Some(new.start().map_or(start, |moved| moved.min(start))),
        }
    });
    let [had, has] = [&before.timing.holds, &next.timing.holds];
    let holds = had.iter().chain(has).filter(|it| had.contains(it) != has.contains(it));
    let holds = holds.map(|it| it.time(failed.load).since(failed.load));
    faults.chain(holds).fold(new.time_limit, Nanos::min)
}
