//! Steps that make a schedule or its load smaller.

use tribunal_history::{Action, FaultId, Nanos, RunPlan};

use super::edits::{self, GAP, rounded_up};
use super::suspects::nearest_first;
use crate::many_runs::shrink::oracle::FailedRun;
use crate::one_run::plan::{CRASH_MODEL, fix_faults};

/// Faults of this duration or less are not halved.
const SHORT_FAULT: Nanos = Nanos::from_millis(500);
/// Number of clients for each key that remains. More would overtax the checkers.
const CLIENTS_PER_KEY: u32 = 5;
/// Numbers of the faults nearest to the violation that are tried alone.
const NEAREST: [usize; 3] = [2, 4, 8];

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ScheduleStep {
    Without(Vec<FaultId>),
    /// End the load soon after the failure or the last heal, whichever is earlier.
    EarlierEnd,
    /// Shorten all times before and between the faults to [`GAP`].
    ClosedGaps,
    /// Halve all times without a fault.
    HalvedGaps,
    /// Start a fault at a time instead of an event.
    WithoutOn(FaultId),
    /// Heal a fault after a time instead of an event.
    WithoutUntil(FaultId),
    HalvedFault(FaultId),
    FewerClients,
    FewerKeys,
    /// Let power cuts lose only what the usual crash model loses.
    UsualCrashModel,
    /// Several steps, of which only the last may move faults.
    Together(Vec<ScheduleStep>),
}

/// Steps in order of their expected gain. Some may change nothing.
pub(super) fn by_gain(candidate: &RunPlan, failed: &FailedRun) -> Vec<ScheduleStep> {
    let ids: Vec<FaultId> = candidate.faults.iter().map(|it| it.id).collect();
    let is_idle = |id: &FaultId| {
        failed.fault(*id).is_none_or(|(start, _)| failed.at.is_some_and(|at| at < *start))
    };
    let mut steps = vec![without(ids.iter().copied().filter(is_idle))];
    // A much shorter load makes all later runs cheaper.
    steps.extend([ScheduleStep::EarlierEnd, ScheduleStep::ClosedGaps].into_iter().filter(|step| {
        step.of(candidate, failed).settings.time_limit.times(2) <= candidate.settings.time_limit
    }));
    steps.push(ScheduleStep::UsualCrashModel);
    let (suspects, mut ranked) = (nearest_first(failed, candidate.settings.nodes), ids.clone());
    ranked.sort_by_cached_key(|id| suspects.iter().position(|it| it == id).unwrap_or(usize::MAX));
    let kept = NEAREST.into_iter().filter(|count| 2 * count < ids.len());
    steps.extend(kept.map(|count| without(ranked[count..].iter().copied())));
    // Halves reach "no fault" in few runs; trying that first would mostly waste several.
    let mut size = ids.len().max(2);
    while size > 1 {
        size = size.div_ceil(2);
        steps.extend(ranked.rchunks(size).map(|some| without(some.iter().copied())));
    }
    steps.extend([ScheduleStep::ClosedGaps, ScheduleStep::EarlierEnd]);
    for step in [ScheduleStep::WithoutOn, ScheduleStep::WithoutUntil, ScheduleStep::HalvedFault] {
        steps.extend(ids.iter().copied().map(step));
    }
    if candidate.settings.script.is_none() {
        steps.extend([
            ScheduleStep::FewerClients,
            ScheduleStep::FewerKeys,
            ScheduleStep::HalvedGaps,
        ]);
    }
    steps
}

/// The `promising` steps as one: first their removals, then those of the others that are among the
/// candidate's `steps`.
pub(super) fn joined(
    candidate: &RunPlan,
    steps: &[ScheduleStep],
    promising: &[&ScheduleStep],
) -> impl Iterator<Item = ScheduleStep> + use<> {
    let is_promising = |step: &ScheduleStep| promising.iter().any(|it| it.includes(step));
    let ids = candidate.faults.iter().map(|it| it.id);
    let gone: Vec<_> = ids.filter(|id| is_promising(&without([*id]))).collect();
    let others = steps.iter().filter(|it| !it.is_removal() && is_promising(it)).cloned();
    let (moving, mut others): (Vec<_>, Vec<_>) =
        others.partition(|it| matches!(it, ScheduleStep::ClosedGaps | ScheduleStep::HalvedGaps));
    others.extend(moving.into_iter().next());
    let removal = (!gone.is_empty()).then(|| without(gone));
    removal.into_iter().chain((others.len() > 1).then_some(ScheduleStep::Together(others)))
}

/// The order is fixed, so that equal removals are equal steps.
pub(super) fn without(ids: impl IntoIterator<Item = FaultId>) -> ScheduleStep {
    let mut ids = Vec::from_iter(ids);
    ids.sort_unstable();
    ScheduleStep::Without(ids)
}

impl ScheduleStep {
    pub(super) const fn is_removal(&self) -> bool {
        matches!(self, ScheduleStep::Without(_))
    }

    /// Whether the step deserves another try after a removal, which leaves new idle time.
    pub(super) const fn removes_idle_time(&self) -> bool {
        matches!(self, ScheduleStep::EarlierEnd | ScheduleStep::ClosedGaps)
    }

    /// Whether the step ends the wait for an event that another fault may have caused. Earlier runs
    /// then no longer show that the other fault is needed.
    pub(super) fn drops_a_caused_event(&self, before: &RunPlan) -> bool {
        let fault = |id: &FaultId| before.faults.iter().find(|it| it.id == *id);
        let event = match self {
            ScheduleStep::WithoutOn(id) => fault(id).and_then(|it| it.on.as_ref()),
            ScheduleStep::WithoutUntil(id) => fault(id).and_then(|it| it.until.as_ref()),
            ScheduleStep::Together(steps) => {
                return steps.iter().any(|it| it.drops_a_caused_event(before));
            }
            _ => None,
        };
        event.is_some_and(|it| it.event != Action::Answers)
    }

    /// Whether the step removes this fault of a plan, and no other.
    pub(super) fn removes_only(&self, id: FaultId, plan: &RunPlan) -> bool {
        let ScheduleStep::Without(ids) = self else { return false };
        plan.faults.iter().map(|it| it.id).filter(|it| ids.contains(it)).eq([id])
    }

    /// Whether [`ScheduleStep::of`] gives another plan.
    pub(super) fn changes(&self, before: &RunPlan, failed: &FailedRun) -> bool {
        match self {
            ScheduleStep::Without(ids) => before.faults.iter().any(|it| ids.contains(&it.id)),
            _ => self.of(before, failed) != *before,
        }
    }

    /// Whether this step removes at least as much as the other.
    pub(super) fn includes(&self, other: &ScheduleStep) -> bool {
        match (self, other) {
            (ScheduleStep::Without(ids), ScheduleStep::Without(others)) => {
                !others.is_empty() && others.iter().all(|id| ids.contains(id))
            }
            (_, ScheduleStep::Together(others)) => others.iter().all(|it| self.includes(it)),
            (ScheduleStep::Together(steps), _) => steps.contains(other),
            _ => self == other,
        }
    }

    /// The candidate after this step. `failed` is a run of it.
    pub(super) fn of(&self, before: &RunPlan, failed: &FailedRun) -> RunPlan {
        let mut next = before.clone();
        let half = |time: Nanos| rounded_up(Nanos(time.0 / 2));
        let (clients, nodes) = (before.settings.concurrency, u32::from(before.settings.nodes));
        match self {
            ScheduleStep::Without(ids) => {
                edits::keep_faults(&mut next, &|id| !ids.contains(&id), failed)
            }
            ScheduleStep::Together(steps) => {
                next = steps.iter().fold(next, |plan, step| step.of(&plan, failed));
            }
            ScheduleStep::EarlierEnd => {
                let healed = Some(edits::last_heal(before, failed)).filter(|at| *at > Nanos::ZERO);
                edits::end_after(
                    &mut next,
                    failed.at.into_iter().chain(healed).min().unwrap_or(Nanos::MAX),
                );
            }
            ScheduleStep::ClosedGaps => edits::shorten_gaps(&mut next, failed, &|_, _| GAP),
            ScheduleStep::HalvedGaps => {
                let healed = edits::last_heal(before, failed);
                edits::end_after(
                    &mut next,
                    healed + half(before.settings.time_limit.since(healed)).since(GAP),
                );
                edits::shorten_gaps(&mut next, failed, &|gap, _| half(gap).max(GAP));
            }
            ScheduleStep::WithoutOn(id) => edits::start_by_time(&mut next, *id, failed),
            ScheduleStep::WithoutUntil(id) => edits::heal_by_time(&mut next, *id, failed),
            ScheduleStep::HalvedFault(id) => {
                if let Some(lasts) = next.fault_mut(*id).and_then(|it| it.lasts.as_mut())
                    && *lasts > SHORT_FAULT
                {
                    *lasts = half(*lasts);
                }
            }
            // With fewer clients than nodes, a fault may hit a node that has none.
            ScheduleStep::FewerClients if clients > nodes => {
                next.settings.concurrency = nodes.max(clients / 4)
            }
            ScheduleStep::FewerClients => next.settings.concurrency = clients.div_ceil(2),
            ScheduleStep::UsualCrashModel => {
                next.settings.options.remove(CRASH_MODEL);
            }
            ScheduleStep::FewerKeys => {
                let keys = (clients / CLIENTS_PER_KEY).clamp(1, 16);
                let given =
                    before.settings.options.get("keys").and_then(|it| it.parse::<u32>().ok());
                next.settings
                    .options
                    .insert("keys".into(), given.unwrap_or(keys).min(keys).to_string());
            }
        }
        if next != *before {
            fix_faults(&mut next);
        }
        next
    }
}
