//! Steps that make a schedule or its load smaller.

use tribunal_history::{FaultId, Nanos};

use super::edits::{GAP, rounded_up};
use crate::shrink::oracle::{Candidate, FailedRun};

/// Faults of this duration or less are not halved.
const SHORT_FAULT: Nanos = Nanos::from_millis(500);
/// Number of clients for each key that remains. More would overtax the checkers.
const CLIENTS_PER_KEY: u32 = 5;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Step {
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
pub(super) fn by_gain(candidate: &Candidate, failed: &FailedRun) -> Vec<Step> {
    let ids: Vec<FaultId> = candidate.plan.schedule.faults.iter().map(|it| it.id).collect();
    let is_idle = |id: &FaultId| {
        failed.fault(*id).is_none_or(|(start, _)| failed.at.is_some_and(|at| at < *start))
    };
    let mut steps = vec![Step::Without(ids.iter().copied().filter(is_idle).collect::<Vec<_>>())];
    // A much shorter load makes all later runs cheaper.
    let shorter = Step::EarlierEnd.of(candidate, failed).plan.time_limit;
    if shorter.times(2) <= candidate.plan.time_limit {
        steps.push(Step::EarlierEnd);
    }
    // Halves reach "no fault" in few runs; trying that first would mostly waste several.
    let mut size = ids.len().max(2);
    while size > 1 {
        size = size.div_ceil(2);
        steps.extend(ids.chunks(size).map(|some| Step::Without(some.to_vec())));
    }
    steps.extend([Step::ClosedGaps, Step::EarlierEnd]);
    for step in [Step::WithoutOn, Step::WithoutUntil, Step::HalvedFault] {
        steps.extend(ids.iter().copied().map(step));
    }
    if candidate.plan.script.is_none() {
        steps.extend([Step::FewerClients, Step::FewerKeys, Step::HalvedGaps]);
    }
    steps
}

impl Step {
    /// Whether this step removes at least as much as the other.
    pub(super) fn includes(&self, other: &Step) -> bool {
        match (self, other) {
            (Step::Without(ids), Step::Without(others)) => {
                !others.is_empty() && others.iter().all(|id| ids.contains(id))
            }
            _ => self == other,
        }
    }

    /// The candidate after this step. `failed` is a run of it.
    pub(super) fn of(&self, before: &Candidate, failed: &FailedRun) -> Candidate {
        let mut next = before.clone();
        let half = |time: Nanos| rounded_up(Nanos(time.0 / 2));
        let (clients, nodes) = (before.plan.concurrency, u32::from(before.plan.nodes));
        match self {
            Step::Without(ids) => next.keep_faults(&|id| !ids.contains(&id), failed),
            Step::EarlierEnd => {
                let healed = Some(before.last_heal(failed)).filter(|at| *at > Nanos::ZERO);
                next.end_after(failed.at.into_iter().chain(healed).min().unwrap_or(Nanos::MAX));
            }
            Step::ClosedGaps => next.shorten_gaps(failed, &|_, _| GAP),
            Step::HalvedGaps => {
                let healed = before.last_heal(failed);
                next.end_after(healed + half(before.plan.time_limit.since(healed)).since(GAP));
                next.shorten_gaps(failed, &|gap, _| half(gap).max(GAP));
            }
            Step::WithoutOn(id) => next.start_by_time(*id, failed),
            Step::WithoutUntil(id) => next.heal_by_time(*id, failed),
            Step::HalvedFault(id) => {
                if let Some(lasts) = next.fault_mut(*id).and_then(|it| it.lasts.as_mut())
                    && *lasts > SHORT_FAULT
                {
                    *lasts = half(*lasts);
                }
            }
            // With fewer clients than nodes, a fault may hit a node that has none.
            Step::FewerClients if clients > nodes => next.plan.concurrency = nodes.max(clients / 4),
            Step::FewerClients => next.plan.concurrency = clients.div_ceil(2),
            Step::FewerKeys => {
                let keys = (clients / CLIENTS_PER_KEY).clamp(1, 16);
                let given = before.plan.options.get("keys").and_then(|it| it.parse::<u32>().ok());
                next.plan
                    .options
                    .insert("keys".into(), given.unwrap_or(keys).min(keys).to_string());
            }
        }
        if next == *before { next } else { next.with_fixed_faults() }
    }
}
