//! Tests whether candidates fail in the same way, within a time limit.

use std::time::{Duration, Instant};

use tribunal_history::sorted::SortedMap;
use tribunal_history::{Nanos, Plan};

use crate::failure::Failure;
use crate::interrupts::InterruptCounter;
use crate::plan::PreparedTest;
use crate::run::{Examined, FailureKind, examine};

/// Longest time limit: a year. A longer one could overflow the clock.
const BUDGET_MAX: Duration = Duration::from_secs(365 * 86_400);

/// Reason for testing no more candidates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StopReason {
    /// The time limit was reached.
    Time,
    /// The user interrupted the command.
    Interrupted,
}

/// Simulates and checks candidates.
pub(super) struct Oracle {
    prepared: PreparedTest,
    interrupt_counter: InterruptCounter,
    begun: Instant,
    deadline: Instant,
    /// Kind of failure that the candidates must show.
    pub(super) target_failure: FailureKind,
    pub(super) candidates: u64,
    /// Other kinds of failure, with the number of candidates that showed them.
    pub(super) others: SortedMap<FailureKind, u64>,
    /// Time of the failure in the last accepted candidate, since the start of its load.
    pub(super) failed_at: Option<Nanos>,
    /// Number of events in the last accepted candidate.
    pub(super) events: u64,
    /// Number of events in all candidates.
    pub(super) simulated_events: u64,
}

impl Oracle {
    /// Simulates the original run. Its first kind of failure is the one that candidates must show.
    /// Also returns the record of the run. `None` if the run does not fail.
    ///
    /// # Errors
    /// If signals cannot be handled.
    pub(super) fn new(
        mut prepared: PreparedTest,
        budget: Duration,
    ) -> Result<Option<(Oracle, Examined)>, Failure> {
        let interrupt_counter = prepared.context.count_interrupts()?;
        let begun = Instant::now();
        let examined = examine(&prepared, interrupt_counter.interrupts());
        let Some(target_failure) = examined.failing.first().cloned() else { return Ok(None) };
        // The recorded plan already ends where the run ended.
        prepared.stop_on_violation = false;
        let oracle = Oracle {
            prepared,
            interrupt_counter,
            begun,
            deadline: begun + budget.min(BUDGET_MAX),
            target_failure,
            candidates: 0,
            others: SortedMap::new(),
            failed_at: None,
            events: examined.events,
            simulated_events: 0,
        };
        Ok(Some((oracle, examined)))
    }

    /// Whether a candidate fails in the same way. Returns false without a test when the time is up.
    pub(super) fn fails(&mut self, plan: &Plan) -> bool {
        self.stop_reason().is_none() && self.fails_now(plan)
    }

    /// As [`Oracle::fails`], regardless of the time limit.
    pub(super) fn fails_now(&mut self, plan: &Plan) -> bool {
        self.simulate(plan).is_some()
    }

    /// Simulates a candidate, regardless of the time limit. Returns its record if it fails in the
    /// same way. `None` after an interrupt, which may have cut the simulation short.
    pub(super) fn simulate(&mut self, plan: &Plan) -> Option<Examined> {
        self.candidates += 1;
        self.prepared.plan = plan.clone();
        let examined = examine(&self.prepared, self.interrupt_counter.interrupts());
        self.simulated_events += examined.events;
        if self.interrupt_counter.is_interrupted() {
            return None;
        }
        if let Some(at) = examined.fails_as(&self.target_failure) {
            self.failed_at = at;
            self.events = examined.events;
            return Some(examined);
        }
        if let Some(other) = examined.failing.first() {
            *self.others.entry(other.clone()).or_default() += 1;
        }
        None
    }

    /// Whether at least half of the time limit has passed.
    pub(super) fn is_half_over(&self) -> bool {
        let now = Instant::now();
        self.stop_reason().is_some()
            || now.duration_since(self.begun) > (self.deadline - self.begun) / 2
    }

    /// Reason for testing no more candidates; `None` to continue.
    pub(super) fn stop_reason(&self) -> Option<StopReason> {
        if self.interrupt_counter.is_interrupted() {
            return Some(StopReason::Interrupted);
        }
        (Instant::now() >= self.deadline).then_some(StopReason::Time)
    }

    /// Time since shrinking began.
    pub(super) fn took(&self) -> Nanos {
        self.begun.elapsed().into()
    }

    /// Settings for running this plan.
    pub(super) fn into_prepared(self, plan: Plan) -> PreparedTest {
        PreparedTest { plan, ..self.prepared }
    }
}
