//! The checker `nothing-invented`: every value that clients saw had been written.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use foldhash::fast::FixedState;
use tribunal_history::anomalies::VALUE_FROM_NOWHERE;
use tribunal_history::properties::NOTHING_INVENTED;
use tribunal_history::{Call, Finding, Function, Record, ValueId, Values};

use super::counter_bounds::delta;
use super::key_calls::KeyCalls;
use super::key_result::{KeyResult, KeyViolation};
use super::key_totals::{Account, Failed, check};
use super::money::Money;
use super::proof::Proof;
use super::unknown_reason::UnknownReason;
use crate::count::plural;
use crate::{Budget, Checker};

/// Checks that results contain only values that an earlier operation on the key may have written.
/// Acknowledged changes may be lost.
///
/// A value may have been written if an operation that writes it was invoked before the result
/// arrived, and was neither refused nor failed. If a key has appends, a text may also be a
/// concatenation of written texts. A counter must be a whole number between the sum of all negative
/// adds and the sum of all positive ones.
///
/// O(n log n) in the history's operations and the values that they returned; for texts also times
/// the number of distinct lengths. Every consistency model implies this property.
#[derive(Clone, Copy, Debug)]
pub struct NothingInvented {
    is_counter: bool,
}

impl NothingInvented {
    /// Checker for registers, maps, queues, sets and logs.
    pub const fn values() -> NothingInvented {
        NothingInvented { is_counter: false }
    }

    /// Checker for counters.
    pub const fn sums() -> NothingInvented {
        NothingInvented { is_counter: true }
    }
}

impl Checker for NothingInvented {
    fn name(&self) -> &'static str {
        NothingInvented::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        check(self, record, budget)
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![VALUE_FROM_NOWHERE]
    }
}

/// Everything that operations may have written so far.
#[derive(Default)]
struct Written<'a> {
    values: HashSet<ValueId, FixedState>,
    /// Written texts by their length in bytes; empty unless the key has appends.
    texts: BTreeMap<usize, BTreeSet<&'a str>>,
    has_appends: bool,
    /// Sums of the negative and of the positive adds.
    sums: (Money, Money),
}

impl<'a> Written<'a> {
    fn add(&mut self, key_calls: KeyCalls<'a>, call: &Call) {
        let values = key_calls.values();
        let value = match call.function {
            Function::Write
            | Function::Put
            | Function::Append
            | Function::Add
            | Function::Enqueue
            | Function::Send => call.argument,
            Function::Cas => {
                let Some((expected, new)) = values.pair(call.argument) else { return };
                let answer = call.result().and_then(|result| values.pair(result));
                let same =
                    |seen| seen == expected || is_blank(seen, values) && is_blank(expected, values);
                if expected == new || answer.is_some_and(|(seen, _)| !same(seen)) {
                    return;
                }
                new
            }
            _ => return,
        };
        self.values.insert(value);
        if let Some(text) = values.text(value).filter(|_| self.has_appends) {
            self.texts.entry(text.len()).or_default().insert(text);
        }
    }

    fn add_amount(&mut self, key_calls: KeyCalls<'_>, call: &Call) -> Result<(), UnknownReason> {
        if call.function == Function::Add {
            let amount = Money::whole(delta(key_calls, call)?);
            let sum = if amount.is_negative() { &mut self.sums.0 } else { &mut self.sums.1 };
            *sum = *sum + amount;
        }
        Ok(())
    }

    /// Whether a counter can have had this value. A node may return 3 as `3.0`.
    fn is_sum(&self, values: &Values, value: ValueId) -> bool {
        let sum = Money::of(value, values).filter(|sum| sum.is_whole());
        value.is_nil() || sum.is_some_and(|sum| (self.sums.0..=self.sums.1).contains(&sum))
    }

    /// Whether a register can have had this value.
    fn is_content(&self, values: &Values, value: ValueId) -> bool {
        is_blank(value, values)
            || self.values.contains(&value)
            || self.has_appends && values.text(value).is_some_and(|text| self.is_composed(text))
    }

    /// Whether a text consists of written texts.
    fn is_composed(&self, text: &str) -> bool {
        let bytes = text.as_bytes();
        let mut is_reached = vec![false; bytes.len() + 1];
        is_reached[0] = true;
        for from in 0..bytes.len() {
            if !is_reached[from] {
                continue;
            }
            for (length, texts) in self.texts.range(1..=bytes.len() - from) {
                let part = text.get(from..from + length);
                is_reached[from + length] |= part.is_some_and(|part| texts.contains(&part));
            }
        }
        is_reached[bytes.len()]
    }
}

/// Whether the value is nil or empty text, which stores return for a missing key.
fn is_blank(value: ValueId, values: &Values) -> bool {
    value.is_nil() || values.text(value) == Some("")
}

/// Part of an object that the result of a call shows.
enum Shown<'a> {
    /// The value of a register or counter, or the first element of a queue; nil if there is none.
    Whole(ValueId),
    Elements(&'a [ValueId]),
    /// Pairs of offset and message.
    Messages(&'a [ValueId]),
}

/// Part of the object that a call showed. A read of a `scalar` returns one value, also as a list.
fn shown<'a>(
    key_calls: KeyCalls<'a>,
    call: &'a Call,
    scalar: bool,
) -> Result<Shown<'a>, UnknownReason> {
    let values = key_calls.values();
    let nothing = Shown::Elements(&[]);
    let Some(result) = call.result().filter(|result| !result.is_nil()) else { return Ok(nothing) };
    Ok(match call.function {
        Function::Poll => Shown::Messages(key_calls.result_list(call, MESSAGES)?),
        Function::Contains if values.text(result) == Some("true") => {
            Shown::Elements(std::slice::from_ref(&call.argument))
        }
        Function::Read | Function::Drain => {
            values.list(result).filter(|_| !scalar).map_or(Shown::Whole(result), Shown::Elements)
        }
        Function::Get | Function::Dequeue | Function::Peek => Shown::Whole(result),
        // Also a cas: a client that does not learn the value answers with a stand-in, such as -1.
        _ => nothing,
    })
}

const MESSAGES: &str = "a list of messages";

impl Account for NothingInvented {
    const NAME: &'static str = NOTHING_INVENTED;
    const OBJECT: &'static str = "the object";
    const FAILED: Failed = Failed::Ignored;

    fn claim(&self) -> &'static str {
        "every value that was returned had been written"
    }

    fn not_judged(&self) -> Vec<&'static str> {
        match self.is_counter {
            true => {
                vec!["lost adds, stale reads, and whether a read within the bounds is an exact sum"]
            }
            false => vec!["lost changes, stale reads, and the answers of cas"],
        }
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let values = key_calls.values();
        let has = |function| key_calls.calls.iter().any(|call| call.function == function);
        let mut written = Written { has_appends: has(Function::Append), ..Written::default() };
        let is_register = [Function::Write, Function::Put, Function::Cas].into_iter().any(has);
        let (mut seen, mut invented) = (0_u64, 0_u64);
        let mut first: Option<(usize, ValueId)> = None;
        for point in key_calls.points() {
            let place = point.call as usize;
            let call = &key_calls.calls[place];
            if call.invoked == point.event {
                match self.is_counter {
                    true => written.add_amount(key_calls, call)?,
                    false => written.add(key_calls, call),
                }
                continue;
            }
            if (key_calls.budget.stop)() {
                return Err(UnknownReason::Stopped);
            }
            let mut note = |value: ValueId, is_possible: bool| {
                seen += 1;
                if !is_possible {
                    invented += 1;
                    first.get_or_insert((place, value));
                }
            };
            match shown(key_calls, call, self.is_counter || is_register)? {
                Shown::Whole(value) if self.is_counter => {
                    note(value, written.is_sum(values, value))
                }
                Shown::Whole(value) => note(value, written.is_content(values, value)),
                Shown::Elements(elements) => {
                    elements.iter().for_each(|it| note(*it, written.values.contains(it)));
                }
                Shown::Messages(messages) => {
                    for (place, message) in messages.iter().enumerate() {
                        let malformed = || key_calls.bad_result(call, MESSAGES);
                        let (_offset, value) = values.pair(*message).ok_or_else(malformed)?;
                        // A first entry without a message says where the log begins.
                        if place > 0 || !value.is_nil() {
                            note(value, written.values.contains(&value));
                        }
                    }
                }
            }
        }
        let figures = vec![("values returned", seen), ("values from nowhere", invented)];
        let bytes = written.values.len() as u64 * 64;
        Ok(match first {
            None => KeyResult::valid(figures),
            Some((reader, value)) => {
                KeyResult::invalid(violation(key_calls, reader, value, invented), figures)
            }
        }
        .with(Vec::new(), bytes))
    }
}

fn violation(key_calls: KeyCalls<'_>, reader: usize, value: ValueId, count: u64) -> KeyViolation {
    let proof = Proof::new(key_calls, reader, []).about(value);
    let (name, value) = (proof.name(reader), key_calls.show(value));
    let argument = vec![
        format!("{name} returned {value}"),
        format!("no operation that began before {name} ended can have written it"),
    ];
    KeyViolation {
        anomaly: VALUE_FROM_NOWHERE,
        subject: format!("value {value}"),
        headline: format!(
            "returned {}: no operation wrote {value}",
            plural(count, "value") + " from nowhere"
        ),
        at: key_calls.calls[reader].completed_at,
        witness: proof.witness(format!("no operation had written {value}"), argument),
    }
}
