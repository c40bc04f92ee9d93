//! Time that the system of a run needed to recover from the last heal.
//!
//! After that heal, the load goes on until it has drawn each function. Even a healthy system may
//! spend long in that wait, so only the part of it counts in which something did not work.

use std::collections::BTreeMap;

use tribunal_history::properties::RECOVERY;
use tribunal_history::{Call, Nanos, NodeId, Phase};

use super::FinishedRun;

/// The end of a run, from its last heal on.
pub(super) struct Recovery<'a> {
    done: &'a FinishedRun,
    /// End of the load.
    began: Nanos,
    /// Time from which no fault was in force.
    healed: Nanos,
    /// End of the wait for every function.
    awaited: Nanos,
    /// Calls since the heal.
    calls: Vec<Call>,
    /// For each node that serves, the end of its first call that succeeded.
    first_answers: BTreeMap<Option<NodeId>, Nanos>,
}

impl<'a> Recovery<'a> {
    /// `None` if the run did not reach the heal.
    pub(super) fn of(done: &'a FinishedRun) -> Option<Recovery<'a>> {
        let heal = done.trial.phases.iter().find(|span| span.phase == Phase::Heal)?;
        let heals = done.record.faults.iter().filter_map(|fault| fault.healed);
        let healed = heals.fold(heal.began, Nanos::max);
        let mut calls = done.record.history.calls();
        calls.retain(|call| call.invoked_at >= healed);
        let mut first_answers = BTreeMap::new();
        for call in calls.iter().filter(|call| call.result().is_some()) {
            first_answers.entry(call.node).or_insert(end_of(call));
        }
        let (began, awaited) = (heal.began, heal.ended.unwrap_or(healed));
        Some(Recovery { done, began, healed, awaited, calls, first_answers })
    }

    /// Time until the end of the final reads, which also wait for roles and copies.
    pub(super) fn whole_time(&self) -> Nanos {
        let ended = self.done.trial.phases.last().and_then(|span| span.ended);
        ended.unwrap_or_default().since(self.began).since(self.idle_time())
    }

    /// Time until every function worked, and the nodes that serve had answered and no longer
    /// failed. If none serves, the whole time.
    pub(super) fn time_without_service(&self) -> Nanos {
        // A run in which the claim allows that some node stays silent has waited in full.
        let is_excused = self.done.trial.expected.iter().any(|it| it.finding.checker == RECOVERY);
        if is_excused || self.first_answers.is_empty() {
            return self.whole_time();
        }
        let failures = self.calls.iter().filter(|call| {
            call.invoked_at >= self.awaited
                && call.result().is_none()
                && self.first_answers.contains_key(&call.node)
        });
        let ends = failures.map(end_of).chain(self.first_answers.values().copied());
        ends.fold(self.awaited, Nanos::max).since(self.healed).since(self.idle_time())
    }

    /// Last part of the wait for every function, in which no function was stuck and each serving
    /// node with a client had answered. A healthy system has other failures too.
    fn idle_time(&self) -> Nanos {
        if self.first_answers.is_empty() {
            return Nanos::ZERO;
        }
        let owed = self.calls.iter().filter(|call| call.invoked_at < self.awaited);
        let owed = owed.filter_map(|call| self.first_answers.get(&call.node).copied());
        let last_stuck = self.done.folder.disturbances().and_then(|it| it.last_stuck);
        self.awaited.since(owed.chain(last_stuck).fold(self.healed, Nanos::max))
    }
}

fn end_of(call: &Call) -> Nanos {
    call.completed_at.unwrap_or(call.invoked_at)
}
