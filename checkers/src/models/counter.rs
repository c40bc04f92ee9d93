//! Model of a counter: add, read.

mod bounds;
mod text;

use tribunal_history::anomalies::{COUNT_TOO_HIGH, COUNT_TOO_LOW};
use tribunal_history::{Call, Function, Values};

use super::text::{answer, bad_argument, bad_result, no_function, number, show, title};
use crate::linearizability::algorithm::Algorithm;
use crate::linearizability::near_linear::{counter_bounds, unit_counter};
use crate::linearizability::notation::Decoded;
use crate::{Interval, Kind, Malformed, Model, Notation, WhyNot};

/// A counter, 0 at first, to which any integer can be added. It never overflows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counter;

/// Input of a counter operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum CounterInput {
    /// Adds this number.
    Add(i64),
    /// Reads the value.
    Read,
    /// Sets the counter to this value. A counterexample contains this in place of a read if it
    /// leaves out the operations before the read.
    Reach(i64),
}

/// Output of a counter operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum CounterOutput {
    /// Result of an add.
    Done,
    /// Value that a read returned.
    Value(i64),
    /// The value was at most this number. A counterexample shows this bound in place of the value
    /// that a read returned.
    AtMost(i64),
    /// The value was at least this number. A counterexample shows this bound in place of the value
    /// that a read returned.
    AtLeast(i64),
}

impl WhyNot {
    /// A read returned less than the value of the counter.
    const TOO_LOW: WhyNot = WhyNot("saw less");
    /// A read returned more than the value of the counter.
    const TOO_HIGH: WhyNot = WhyNot("saw more");
}

impl Model for Counter {
    type State = i128;
    type Input = CounterInput;
    type Output = CounterOutput;

    fn init(&self) -> i128 {
        0
    }

    fn step(
        &self,
        state: &i128,
        input: &CounterInput,
        output: Option<&CounterOutput>,
    ) -> Result<i128, WhyNot> {
        match (input, output) {
            // An overflow would take 2⁶⁴ operations.
            (CounterInput::Add(more), _) => Ok(state.saturating_add(i128::from(*more))),
            (CounterInput::Reach(value), _) => Ok(i128::from(*value)),
            (CounterInput::Read, Some(output)) => {
                let (least, most) = match *output {
                    CounterOutput::Done => return Err(WhyNot::WRONG_KIND),
                    CounterOutput::Value(value) => (i128::from(value), i128::from(value)),
                    CounterOutput::AtMost(most) => (i128::MIN, i128::from(most)),
                    CounterOutput::AtLeast(least) => (i128::from(least), i128::MAX),
                };
                if *state > most {
                    Err(WhyNot::TOO_LOW)
                } else if *state < least {
                    Err(WhyNot::TOO_HIGH)
                } else {
                    Ok(*state)
                }
            }
            (CounterInput::Read, None) => Ok(*state),
        }
    }

    fn is_pure(&self, input: &CounterInput, _output: Option<&CounterOutput>) -> bool {
        matches!(input, CounterInput::Read | CounterInput::Add(0))
    }

    fn is_blind(&self, input: &CounterInput) -> bool {
        matches!(input, CounterInput::Reach(_))
    }

    fn algorithms(&self) -> Vec<Algorithm<Counter>> {
        vec![
            Algorithm { name: "equal steps, earliest end first", attempt: unit_counter::attempt },
            Algorithm { name: "bounds of sums", attempt: counter_bounds::attempt },
        ]
    }

    fn is_reduction(&self, conflict: &[Interval<Counter>], all: &[Interval<Counter>]) -> bool {
        crate::linearizability::certificate::is_plain_reduction(self, conflict, all)
            || bounds::is_reduction(conflict, all, 1)
            || bounds::is_reduction(conflict, all, -1)
    }
}

impl Notation for Counter {
    fn noun(&self) -> &'static str {
        "counter"
    }

    fn decode(&self, call: &Call, values: &Values) -> Result<Decoded<Counter>, Malformed> {
        let input = match call.function {
            Function::Add => {
                let more = number(call.argument, values)
                    .ok_or_else(|| bad_argument(call, values, "a whole number"))?;
                CounterInput::Add(more)
            }
            Function::Read => CounterInput::Read,
            _ => return Err(no_function(call, values, "counter")),
        };
        let Some(result) = answer(call) else { return Ok((input, None)) };
        let output = match input {
            CounterInput::Read => CounterOutput::Value(
                number(result, values)
                    .ok_or_else(|| bad_result(call, values, "a whole number", result))?,
            ),
            CounterInput::Add(_) | CounterInput::Reach(_) => CounterOutput::Done,
        };
        Ok((input, Some(output)))
    }

    fn describe_op(&self, call: &Call, values: &Values) -> String {
        let title = title(call, values);
        match call.function {
            Function::Read => match answer(call) {
                Some(result) => format!("{title} → {}", show(result, values)),
                None => title,
            },
            _ => format!("{title} {}", show(call.argument, values)),
        }
    }

    fn describe_state(&self, state: &i128, _values: &Values) -> String {
        state.to_string()
    }

    fn explain(
        &self,
        why: WhyNot,
        state: &i128,
        (_, output): (&CounterInput, Option<&CounterOutput>),
        _values: &Values,
    ) -> String {
        match output {
            Some(
                CounterOutput::Value(seen)
                | CounterOutput::AtMost(seen)
                | CounterOutput::AtLeast(seen),
            ) => format!("saw {seen}, but the state is {state}"),
            _ => why.0.to_owned(),
        }
    }

    fn remark(&self, call: &Call, operation: &Interval<Counter>) -> &'static str {
        text::remark(call, operation)
    }

    fn classes(&self) -> &'static [&'static str] {
        &[COUNT_TOO_LOW, COUNT_TOO_HIGH]
    }

    fn classify(
        &self,
        conflict: &[Interval<Counter>],
        _all: &[Interval<Counter>],
    ) -> Box<dyn Kind<Counter>> {
        Box::new(text::Anomaly::of(conflict))
    }
}
