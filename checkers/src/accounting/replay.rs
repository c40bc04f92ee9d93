//! Replays of the evidence for a *valid* verdict.
//!
//! A checker that finds no violation gives what explains the history: the add behind each element,
//! the uncertain adds behind a sum, the accounts of a bank. The code here compares that with the
//! arguments and results of the calls. It searches for nothing and shares no logic with the
//! checkers, so a fact that a checker drops makes the replay fail. Calls are named by their
//! positions in the slice of calls.

pub(super) mod bank;
pub(super) mod causal_reverse;
pub(super) mod counter;
pub(super) mod queue;
pub(super) mod set;
#[cfg(test)]
mod tests;
pub(super) mod watch;

use tribunal_history::{Call, Completion, Function, Value, ValueId, Values};

/// Statement of the evidence that the history contradicts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Refuted(pub &'static str);

fn require(holds: bool, otherwise: &'static str) -> Result<(), Refuted> {
    if holds { Ok(()) } else { Err(Refuted(otherwise)) }
}

fn is_done(call: &Call, function: Function) -> bool {
    call.function == function && call.result().is_some()
}

/// Whether `change` may have taken effect before `reader` ended.
fn may_precede(change: &Call, reader: &Call) -> bool {
    change.completion != Completion::Fail && change.invoked < reader.completed
}

/// Checks that the call at `source` is a `function` of `element` that `reader` can have seen.
fn require_source(
    (calls, source): (&[Call], u32),
    (function, element): (Function, ValueId),
    reader: &Call,
) -> Result<(), Refuted> {
    let fits = calls.get(source as usize).is_some_and(|change| {
        change.function == function && change.argument == element && may_precede(change, reader)
    });
    require(fits, "an element has no source")
}

/// The list that a call returned; nil is the empty list.
fn list_of<'a>(call: &Call, values: &'a Values) -> Result<&'a [ValueId], Refuted> {
    let list = |result: ValueId| if result.is_nil() { Some(&[][..]) } else { values.list(result) };
    call.result().and_then(list).ok_or(Refuted("a result is no list"))
}

/// The integer with this id; nil is 0.
fn number(id: ValueId, values: &Values) -> Result<i128, Refuted> {
    match values.get(id) {
        Value::Int(number) => Ok(number.into()),
        Value::Nil => Ok(0),
        _ => Err(Refuted("a value is no integer")),
    }
}
