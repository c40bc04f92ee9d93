//! Steps that make a schedule or its load smaller.

use tribunal_history::{FaultId, Nanos, RunPlan};

use super::edits::{self, GAP, rounded_up};
use crate::plan::fix_faults;
use crate::shrink::oracle::FailedRun;

/// Faults of this duration or less are not halved.
const SHORT_FAULT: Nanos = Nanos::from_millis(500);
/// Number of clients for each key that remains. More would overtax the checkers.
const CLIENTS_PER_KEY: u32 = 5;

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
}

/// Steps in order of their expected gain. Some may change nothing.
pub(super) fn by_gain(candidate: &RunPlan, failed: &FailedRun) -> Vec<ScheduleStep> {
    let ids: Vec<FaultId> = candidate.faults.iter().map(|it| it.id).collect();
    let is_idle = |id: &FaultId| {
        failed.fault(*id).is_none_or(|(start, _)| failed.at.is_some_and(|at| at < *start))
    };
    let mut steps =
        vec![ScheduleStep::Without(ids.iter().copied().filter(is_idle).collect::<Vec<_>>())];
    // A much shorter load makes all later runs cheaper.
    let shorter = ScheduleStep::EarlierEnd.of(candidate, failed).settings.time_limit;
    if shorter.times(2) <= candidate.settings.time_limit {
        steps.push(ScheduleStep::EarlierEnd);
    }
    // Halves reach "no fault" in few runs; trying that first would mostly waste several.
    let mut size = ids.len().max(2);
    while size > 1 {
        size = size.div_ceil(2);
        steps.extend(ids.chunks(size).map(|some| ScheduleStep::Without(some.to_vec())));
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

impl ScheduleStep {
    /// Whether this step removes at least as much as the other.
    pub(super) fn includes(&self, other: &ScheduleStep) -> bool {
        match (self, other) {
            (ScheduleStep::Without(ids), ScheduleStep::Without(others)) => {
                !others.is_empty() && others.iter().all(|id| ids.contains(id))
            }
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
