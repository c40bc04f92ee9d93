//! Model of one key: a cell with read, write, compare-and-set and append.

use std::sync::Arc;

use tribunal_history::anomalies::{DUPLICATE_APPEND, LOST_WRITE, STALE_READ, VALUE_FROM_NOWHERE};
use tribunal_history::{Call, Completion, Function, ValueId, Values};

pub(crate) mod anomaly;
mod closure;
pub(crate) mod normal;
mod projection;
pub(crate) mod reductions;
mod remarks;
pub(crate) mod tokens;

use crate::linearizability::algorithm::{Algorithm, Attempt};
use crate::linearizability::near_linear::{register, text};
use crate::linearizability::normal::Applied;
use crate::linearizability::notation::Decoded;
use crate::linearizability::online::blocks::Blocks;
use crate::models::text::{function_name, shorten};
use crate::{Interval, Kind, Malformed, Model, Notation, Reductions, Stream, WhyNot};

/// One key of a store, nil at first.
///
/// [`Cell::register`] supports read, write and cas. [`Cell::kv`] also supports get (a read), put (a
/// write), delete (a write of nil) and append. An append to nil creates text, an append to text
/// extends it, and an append to any other value is impossible. A cas that ended `ok` returns
/// `[seen, new]`: it took effect if `seen` is the expected value, otherwise it was a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cell {
    name: &'static str,
    appends: bool,
}

/// Value of a cell. Text is stored itself, not by its id, because appends create texts that are not
/// in the history.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Datum {
    /// Nil, a number or a list, by its id in the history.
    Value(ValueId),
    /// Text.
    Text(Arc<str>),
}

/// Input of a cell operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum CellInput {
    /// Reads the value.
    Read,
    /// Writes this value; nil deletes the old one.
    Write(Datum),
    /// Writes the second value if the cell contains the first.
    Cas(Datum, Datum),
    /// Appends this text.
    Append(Arc<str>),
}

/// Output of a cell operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum CellOutput {
    /// Result of a write or an append.
    Done,
    /// Value that the operation found.
    Saw(Datum),
    /// Text that a counterexample shows for a read which returned a longer text.
    Kept(Datum),
}

impl Datum {
    /// Value of a missing key.
    pub const NIL: Datum = Datum::Value(ValueId::NIL);

    /// Value with this id. Empty text becomes nil, because stores differ in which of the two they
    /// return for a missing key, and no consistency model distinguishes them.
    pub fn of(id: ValueId, values: &Values) -> Datum {
        match values.shared_text(id) {
            Some(text) if text.is_empty() => Datum::NIL,
            Some(text) => Datum::Text(text.clone()),
            None => Datum::Value(id),
        }
    }

    /// Text as a value. Empty text becomes nil.
    pub(crate) fn text(text: &str) -> Datum {
        if text.is_empty() { Datum::NIL } else { Datum::Text(Arc::from(text)) }
    }

    /// Text for reports. A long value is cut in the middle, and its length is added.
    pub fn show(&self, values: &Values) -> String {
        match self {
            Datum::Value(id) => shorten(&values.show(*id)),
            Datum::Text(text) => shorten(&format!("\"{}\"", text.escape_debug())),
        }
    }
}

impl Cell {
    /// A register with read, write and cas.
    pub const fn register() -> Cell {
        Cell { name: "register", appends: false }
    }

    /// A key of a map with get, put, delete, append and cas, and with the operations of a register.
    pub const fn kv() -> Cell {
        Cell { name: "key-value map", appends: true }
    }

    fn input(&self, call: &Call, values: &Values) -> Result<CellInput, Malformed> {
        let argument = Datum::of(call.argument, values);
        let map = self.appends;
        match call.function {
            Function::Read => Ok(CellInput::Read),
            Function::Get if map => Ok(CellInput::Read),
            Function::Write => Ok(CellInput::Write(argument)),
            Function::Put if map => Ok(CellInput::Write(argument)),
            Function::Delete if map => Ok(CellInput::Write(Datum::NIL)),
            Function::Cas => match values.pair(call.argument) {
                Some((expected, new)) => {
                    Ok(CellInput::Cas(Datum::of(expected, values), Datum::of(new, values)))
                }
                None => Err(Malformed::Argument {
                    function: function_name(call, values),
                    wanted: "a pair [expected new]",
                    found: argument.show(values),
                    event: call.invoked,
                }),
            },
            Function::Append if map => match values.shared_text(call.argument) {
                Some(text) => Ok(CellInput::Append(text.clone())),
                None => Err(Malformed::Argument {
                    function: function_name(call, values),
                    wanted: "text",
                    found: argument.show(values),
                    event: call.invoked,
                }),
            },
            _ => {
                let (function, event) = (function_name(call, values), call.invoked);
                Err(Malformed::Function { function, model: self.name, event })
            }
        }
    }
}

impl Model for Cell {
    type State = Datum;
    type Input = CellInput;
    type Output = CellOutput;

    fn init(&self) -> Datum {
        Datum::NIL
    }

    fn step(
        &self,
        state: &Datum,
        input: &CellInput,
        output: Option<&CellOutput>,
    ) -> Result<Datum, WhyNot> {
        if let Some(CellOutput::Saw(seen) | CellOutput::Kept(seen)) = output
            && seen != state
        {
            return Err(WhyNot::OBSERVED);
        }
        match input {
            CellInput::Read => Ok(state.clone()),
            CellInput::Write(value) => Ok(value.clone()),
            CellInput::Cas(expected, new) => {
                Ok(if state == expected { new.clone() } else { state.clone() })
            }
            CellInput::Append(tail) => match state {
                Datum::Text(text) => Ok(Datum::Text(Arc::from([&**text, tail].concat()))),
                Datum::Value(id) if id.is_nil() && tail.is_empty() => Ok(Datum::NIL),
                Datum::Value(id) if id.is_nil() => Ok(Datum::Text(tail.clone())),
                Datum::Value(_) => Err(WhyNot::NOT_TEXT),
            },
        }
    }

    fn is_pure(&self, input: &CellInput, output: Option<&CellOutput>) -> bool {
        match (input, output) {
            (CellInput::Read, _) => true,
            (CellInput::Cas(expected, new), Some(CellOutput::Saw(seen))) => {
                seen != expected || expected == new
            }
            (CellInput::Cas(expected, new), _) => expected == new,
            (CellInput::Write(_) | CellInput::Append(_), _) => false,
        }
    }

    fn state_bytes(&self, state: &Datum) -> usize {
        let heap = match state {
            Datum::Value(_) => 0,
            Datum::Text(text) => text.len() + 2 * size_of::<usize>(),
        };
        size_of::<Datum>() + heap
    }

    fn is_blind(&self, input: &CellInput) -> bool {
        matches!(input, CellInput::Write(_))
    }

    /// Only repeated appends can reach infinitely many states: the other operations write values
    /// from their inputs.
    fn is_finite(&self, input: &CellInput) -> bool {
        !matches!(input, CellInput::Append(_))
    }

    /// An operation that saw a value becomes legal only after a write of this value, or after an
    /// append of text that the value ends with.
    fn may_enable(
        &self,
        (input, output): (&CellInput, Option<&CellOutput>),
        (_, wanted): (&CellInput, Option<&CellOutput>),
    ) -> bool {
        let Some(CellOutput::Saw(wanted)) = wanted else { return true };
        match (input, wanted) {
            (CellInput::Read, _) => false,
            (CellInput::Write(new), _) => new == wanted,
            (CellInput::Cas(..), _) if self.is_pure(input, output) => false,
            (CellInput::Cas(_, new), _) => new == wanted,
            (CellInput::Append(tail), Datum::Text(text)) => text.ends_with(&**tail),
            (CellInput::Append(_), Datum::Value(_)) => false,
        }
    }

    /// Appends only extend text. An operation that saw text which does not begin with the cell's
    /// text is therefore illegal until another value is written.
    fn is_lost(&self, state: &Datum, (_, wanted): (&CellInput, Option<&CellOutput>)) -> bool {
        let Some(CellOutput::Saw(wanted)) = wanted else { return false };
        match (state, wanted) {
            (Datum::Text(held), Datum::Text(seen)) => !seen.starts_with(&**held),
            (Datum::Value(id), Datum::Text(_)) => !id.is_nil(),
            (_, Datum::Value(_)) => state != wanted,
        }
    }

    fn may_recover(
        &self,
        (input, output): (&CellInput, Option<&CellOutput>),
        wanted: (&CellInput, Option<&CellOutput>),
    ) -> bool {
        match input {
            CellInput::Read | CellInput::Append(_) => false,
            CellInput::Write(new) => !self.is_lost(new, wanted),
            CellInput::Cas(_, new) => !self.is_pure(input, output) && !self.is_lost(new, wanted),
        }
    }

    fn normalise(&self, operations: &mut Vec<Interval<Cell>>) -> Applied {
        normal::normalise(operations)
    }

    fn algorithms(&self) -> Vec<Algorithm<Cell>> {
        vec![
            Algorithm { name: "blocks of written values", attempt: register::attempt },
            Algorithm { name: "blocks of appended text", attempt: text::attempt },
            Algorithm { name: "values from nowhere", attempt: from_nowhere },
        ]
    }

    fn is_reduction(&self, conflict: &[Interval<Cell>], all: &[Interval<Cell>]) -> bool {
        closure::is_reduction(self, conflict, all)
    }

    fn reductions(&self) -> Reductions<Cell> {
        reductions::reductions()
    }
}

impl Notation for Cell {
    fn noun(&self) -> &'static str {
        self.name
    }

    fn decode(&self, call: &Call, values: &Values) -> Result<Decoded<Cell>, Malformed> {
        let input = self.input(call, values)?;
        let Completion::Ok(result) = call.completion else {
            return Ok((input, None));
        };
        let output = match &input {
            CellInput::Read => CellOutput::Saw(Datum::of(result, values)),
            CellInput::Write(_) | CellInput::Append(_) => CellOutput::Done,
            CellInput::Cas(..) => match values.pair(result) {
                Some((seen, _)) => CellOutput::Saw(Datum::of(seen, values)),
                None => {
                    return Err(Malformed::Result {
                        function: function_name(call, values),
                        wanted: "a pair [seen new]",
                        found: shorten(&values.show(result)),
                        event: call.invoked,
                    });
                }
            },
        };
        Ok((input, Some(output)))
    }

    fn describe_op(&self, call: &Call, values: &Values) -> String {
        let name = function_name(call, values);
        let key = if call.key.is_nil() {
            String::new()
        } else {
            format!(" {}", shorten(&values.show(call.key)))
        };
        let Ok((input, output)) = self.decode(call, values) else {
            return format!("{name}{key} {}", shorten(&values.show(call.argument)));
        };
        match (&input, &output) {
            (CellInput::Read, Some(CellOutput::Saw(seen))) => {
                format!("{name}{key} → {}", seen.show(values))
            }
            (CellInput::Read, _) => format!("{name}{key}"),
            (CellInput::Write(_), _) if call.function == Function::Delete => format!("{name}{key}"),
            (CellInput::Write(value), _) => format!("{name}{key} ← {}", value.show(values)),
            (CellInput::Append(tail), _) => {
                format!("{name}{key} ← {}", Datum::Text(tail.clone()).show(values))
            }
            (CellInput::Cas(expected, new), output) => {
                let change = format!("{} ⇒ {}", expected.show(values), new.show(values));
                match output {
                    Some(CellOutput::Saw(seen)) if seen != expected => {
                        format!("{name}{key} {change}, refused, saw {}", seen.show(values))
                    }
                    _ => format!("{name}{key} {change}"),
                }
            }
        }
    }

    fn describe_state(&self, state: &Datum, values: &Values) -> String {
        state.show(values)
    }

    fn explain(
        &self,
        why: WhyNot,
        state: &Datum,
        (input, output): (&CellInput, Option<&CellOutput>),
        values: &Values,
    ) -> String {
        let holds = state.show(values);
        match (why, input, output) {
            (WhyNot::NOT_TEXT, CellInput::Append(_), _) => {
                format!("appends text, but the state is {holds}")
            }
            (WhyNot::OBSERVED, _, Some(CellOutput::Kept(seen))) => {
                let seen = if *seen == Datum::NIL { "none".into() } else { seen.show(values) };
                format!(
                    "saw {seen} of the texts that these operations write, but the state is {holds}"
                )
            }
            (WhyNot::OBSERVED, _, Some(CellOutput::Saw(seen))) => {
                format!("saw {}, but the state is {holds}", seen.show(values))
            }
            _ => format!("cannot happen when the state is {holds}"),
        }
    }

    fn remark(&self, call: &Call, operation: &Interval<Cell>) -> &'static str {
        remarks::remark(call, operation)
    }

    fn stream(&self) -> Option<Box<dyn Stream<Cell>>> {
        Some(Box::new(Blocks::new()))
    }

    fn classes(&self) -> &'static [&'static str] {
        &[VALUE_FROM_NOWHERE, "lost update", DUPLICATE_APPEND, LOST_WRITE, STALE_READ]
    }

    fn classify(&self, conflict: &[Interval<Cell>], all: &[Interval<Cell>]) -> Box<dyn Kind<Cell>> {
        Box::new(anomaly::classify(conflict, all))
    }
}

/// Checks a necessary condition: every value that an operation saw was written by an operation that
/// began before the reader ended. O(n log n).
fn from_nowhere(_: &Cell, operations: &[Interval<Cell>]) -> Attempt<Cell> {
    let Some(reader) = anomaly::first_from_nowhere(operations) else { return Attempt::Undecided };
    let seen = operations[reader].observes();
    let late = operations
        .iter()
        .filter(|operation| operation.value_written() == seen)
        .min_by_key(|operation| operation.begin)
        .map(as_write);
    Attempt::Impossible(std::iter::once(operations[reader].clone()).chain(late).collect::<Vec<_>>())
}

/// Turns a cas into a write, so that the conflict need not explain the value that the cas found.
fn as_write(operation: &Interval<Cell>) -> Interval<Cell> {
    let mut operation = operation.clone();
    if let CellInput::Cas(_, new) = &operation.input {
        operation.input = CellInput::Write(new.clone());
        operation.output = (!operation.is_pending()).then_some(CellOutput::Done);
    }
    operation
}
