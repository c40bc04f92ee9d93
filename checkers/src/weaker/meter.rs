//! Cost of a check of a whole history, compared with its budget.

use tribunal_history::Cost;

use super::phrase::plural;
use super::trace::Trace;
use crate::Budget;
use crate::linearizability::engine::Exhausted;

/// Number of states between two calls of `Budget::stop`.
const STOP_INTERVAL: u64 = 4_096;

/// Counter of states and bytes that reports when the budget is exhausted.
///
/// The budget's number of states applies to each key, so a check of several keys together may use
/// the sum for all of them. The limit in bytes is the same for any number of keys.
pub(crate) struct Meter<'a> {
    budget: &'a Budget<'a>,
    states_max: u64,
    next_stop_check: u64,
    cost: Cost,
}

impl<'a> Meter<'a> {
    /// Meter for a check of `trace`, at zero.
    pub(crate) fn new(budget: &'a Budget<'a>, trace: &Trace<'_>) -> Meter<'a> {
        let keys = trace.keys.len() as u64;
        let cost = Cost { operations: trace.len() as u64, keys, states: 0, bytes: 0 };
        let states_max = budget.states.saturating_mul(keys.max(1));
        Meter { budget, states_max, next_stop_check: 0, cost }
    }

    /// Adds states to the cost.
    ///
    /// # Errors
    ///
    /// If the check has used more states than the budget allows, or if the caller stops the check.
    pub(crate) fn spend(&mut self, states: u64) -> Result<(), Exhausted> {
        self.cost.states += states;
        if self.cost.states > self.states_max {
            return Err(Exhausted::States);
        }
        if self.cost.states >= self.next_stop_check {
            self.next_stop_check = self.cost.states + STOP_INTERVAL;
            if (self.budget.stop)() {
                return Err(Exhausted::Stopped);
            }
        }
        Ok(())
    }

    /// Records the number of bytes that the check uses now.
    ///
    /// # Errors
    ///
    /// If the check has used more bytes than the budget allows.
    pub(crate) fn record_bytes(&mut self, bytes: usize) -> Result<(), Exhausted> {
        self.cost.bytes = self.cost.bytes.max(bytes as u64);
        if self.cost.bytes > self.budget.bytes { Err(Exhausted::Bytes) } else { Ok(()) }
    }

    pub(crate) const fn cost(&self) -> Cost {
        self.cost
    }

    /// Text for an exhausted limit.
    pub(crate) fn describe(&self, what: Exhausted) -> String {
        match what {
            Exhausted::States => format!("{} were not enough", plural(self.states_max, "state")),
            Exhausted::Bytes => format!("{} were not enough", plural(self.budget.bytes, "byte")),
            Exhausted::Stopped => "the check was stopped".to_owned(),
        }
    }
}
