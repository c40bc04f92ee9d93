//! Initial states of objects.
//!
//! The operations that create an initial state are put before the history. They ended before any
//! other operation began, so they come first in every order. A history is therefore legal from the
//! initial state if and only if the extended history is legal from the default state. Findings do
//! not show these operations.

mod remove_start;

use std::borrow::Cow;

use tribunal_history::{
    Call, Completion, Finding, Function, Nanos, ProcessId, Record, Value, ValueId, Verdict,
};

use crate::{Budget, Checker};

/// Process of the operations that create an initial state. A client may have the same number,
/// because all its operations come later.
const START_PROCESS: ProcessId = ProcessId(u32::MAX);

/// Checker of objects that may have an initial state.
pub(crate) trait Begins: Checker {
    /// Returns the findings for objects that are all in the state `start` at first.
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding>;

    /// Worst verdict of [`Begins::check_from`]; see [`Checker::verdict`].
    fn verdict_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Verdict {
        crate::checker::worst(&self.check_from(record, start, budget))
    }
}

/// Operation that is part of creating an initial state: its function, argument and result.
pub(crate) type Step<T> = (Function, T, T);

/// Initial state of every object in a history.
#[derive(Clone, Debug)]
pub(crate) struct Start {
    /// Operations that create the state, in order. Empty for the default state, and for checkers
    /// that use `value` instead.
    pub steps: Vec<Step<ValueId>>,
    /// Initial value, by its id in the history.
    pub value: ValueId,
    /// Text of the initial value; empty for the default state.
    pub shown: String,
}

impl Start {
    /// Default state of each model.
    pub(crate) const NOTHING: Start =
        Start { steps: Vec::new(), value: ValueId::NIL, shown: String::new() };

    /// Returns the record, and the initial state `value`, which `steps` create. The record is
    /// copied only if it lacks one of the values.
    pub(crate) fn of<'a>(
        record: &'a Record,
        value: &Value,
        steps: &[Step<Value>],
    ) -> (Cow<'a, Record>, Start) {
        let find = |value: &Value| record.history.values().find(value);
        let known = std::iter::once(value)
            .chain(steps.iter().flat_map(|(_, argument, result)| [argument, result]))
            .all(|value| find(value).is_some());
        let mut record = Cow::Borrowed(record);
        if !known {
            let values = record.to_mut().history.values_mut();
            values.intern(value);
            for (_, argument, result) in steps {
                values.intern(argument);
                values.intern(result);
            }
        }
        let values = record.history.values();
        let number = |value: &Value| values.find(value).expect("invariant: every value is known");
        let steps = steps
            .iter()
            .map(|(function, argument, result)| (*function, number(argument), number(result)));
        let start = Start {
            steps: steps.collect(),
            value: number(value),
            shown: crate::models::text::shorten(&value.to_string()),
        };
        (record, start)
    }

    /// Number of events that `steps` add before the history.
    fn events(&self) -> u32 {
        u32::try_from(2 * self.steps.len()).unwrap_or(u32::MAX)
    }

    /// Operations that create the state of one object.
    pub(crate) fn calls(&self, key: ValueId) -> impl Iterator<Item = Call> + '_ {
        (0..).step_by(2).zip(&self.steps).map(move |(event, (function, argument, result))| Call {
            invoked: event,
            completed: event + 1,
            process: START_PROCESS,
            node: None,
            function: *function,
            key,
            argument: *argument,
            completion: Completion::Ok(*result),
            // Later than all other times, so that no report measures a time from these operations.
            invoked_at: Nanos::MAX,
            completed_at: Some(Nanos::MAX),
        })
    }

    /// Moves the events of a call in the history, so that they come after the events of `steps`.
    pub(crate) const fn after_steps(&self, mut call: Call) -> Call {
        let events = 2 * self.steps.len() as u32;
        call.invoked = call.invoked.saturating_add(events);
        call.completed = call.completed.saturating_add(events);
        call
    }

    /// Removes the operations in `steps` from a finding, and adds the initial value to its details.
    pub(crate) fn hide_steps(&self, finding: &mut Finding) {
        if self.shown.is_empty() {
            return;
        }
        if let Some(misfit) = &mut finding.misfit {
            misfit.event = misfit.event.saturating_sub(self.events());
        }
        if let Some(witness) = &mut finding.witness {
            remove_start::without_start(witness, self.events(), &self.shown);
        }
        finding.details.push(format!("every object began with {}", self.shown));
    }
}
