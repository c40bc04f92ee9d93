//! Wait for a write after the last heal, for a system that answers only reads.
//!
//! The recovery and the final reads change nothing, so such a system would pass them.

use tribunal_cluster::Command;
use tribunal_history::{Function, Nanos, Outcome};

use super::Run;

/// Number of writes in a row that must have failed.
const FAILURES_MIN: u64 = 10;
/// Longest wait for a system that answers no reads either. The recovery then waits for it.
const SILENCE_MAX: Nanos = Nanos::from_secs(2);

/// Writes since the last one that succeeded.
#[derive(Default)]
pub(super) struct RefusedWrites {
    /// Their number; `None` until a write has succeeded.
    failures: Option<u64>,
    /// Whether another operation succeeded after [`FAILURES_MIN`] of them.
    serves_reads: bool,
    /// Beginning of the wait; `None` unless it has begun.
    pub(super) since: Option<Nanos>,
    /// Whether the wait has lasted for the whole recovery limit.
    has_given_up: bool,
}

impl RefusedWrites {
    pub(super) fn note(&mut self, function: Function, outcome: &Outcome) {
        use Function::{Add, Append, Enqueue, Put, Send, Write};
        // Other changes, such as a cas or a transfer, may fail in a healthy system.
        let is_write = matches!(function, Write | Put | Append | Add | Enqueue | Send);
        match (is_write, matches!(outcome, Outcome::Ok(_))) {
            (true, true) => (self.failures, self.serves_reads) = (Some(0), false),
            (true, false) => self.failures = self.failures.map(|count| count + 1),
            (false, true) => self.serves_reads = self.failures >= Some(FAILURES_MIN),
            (false, false) => {}
        }
    }

    /// Number of failed writes, if the wait ended without a success.
    pub(super) fn in_vain(&self) -> Option<u64> {
        self.failures.filter(|_| self.has_given_up && self.serves_reads)
    }
}

impl Run {
    /// Continues the load until a write succeeds, for the recovery limit at most. Returns whether
    /// the run still waits.
    pub(super) fn await_write(&mut self, now: Nanos, out: &mut Vec<Command>) -> bool {
        let is_needed = self.has_foreign_nodes()
            && self.phases.writes.failures >= Some(FAILURES_MIN)
            && !self.have_all_ended();
        let (writes, limit) = (&mut self.phases.writes, self.plan.recovery_limit);
        if !is_needed || self.interrupted || self.enough {
            writes.since = None;
            return false;
        }
        let time = if writes.serves_reads { limit } else { limit.min(SILENCE_MAX) };
        self.phases.deadline = *writes.since.get_or_insert(now) + time;
        writes.has_given_up = writes.serves_reads && now >= self.phases.deadline;
        let waits = now < self.phases.deadline;
        if waits {
            self.invoke_due(now, out);
        }
        waits
    }
}
