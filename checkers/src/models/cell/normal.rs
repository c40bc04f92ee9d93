//! Normal form of one key's operations: fewer crashed operations, and the same verdict.
//!
//! A crashed operation may take effect at any later time or never, and each one doubles the size of
//! a search. Most of them can be settled beforehand, exactly:
//!
//! - **N1** An operation that ended `fail` had no effect. The caller drops it.
//! - **N2** A crashed operation that changes nothing is dropped: it makes no difference to any
//!   other operation.
//! - **N3** A crashed operation whose effect no operation observed is dropped: [`drop_unobserved`].
//! - **N4** A crashed operation took effect if another operation observed an effect that nothing
//!   else can have caused. It then took effect before the first observer ended: [`bound_observed`].
//! - **N5** Keys are judged one by one, because linearizability is local (Herlihy and Wing 1990,
//!   §3.1).
//!
//! Each function has its proof. On a register with unique values other than nil, N2 to N4 leave no
//! crashed operation without an end.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};

use foldhash::fast::FixedState;

use super::{Cell, CellInput, CellOutput, Datum};
use crate::linearizability::interval::{Interval, NEVER};
use crate::linearizability::normal::Applied;

/// Maximum number of characters compared in the search for appended text in results.
const COMPARED_MAX: u64 = 1 << 28;

type Operation = Interval<Cell>;
type ByDatum<'a, T> = HashMap<&'a Datum, T, FixedState>;

fn by_datum<'a, T>() -> ByDatum<'a, T> {
    HashMap::with_hasher(FixedState::with_seed(0x6461_7475))
}

/// Brings one key's operations into normal form. They are linearizable afterwards if and only if
/// they were before. O(n log n), and O(n · length) for appended text.
pub(crate) fn normalise(operations: &mut Vec<Operation>) -> Applied {
    let mut applied = drop_needless(operations);
    let mut why_kept = None;
    if has_appends(operations) {
        let kept = operations.iter().find(|operation| operation.is_pending());
        why_kept = kept.map(|kept| ("its text was seen".to_owned(), kept.call));
    } else {
        applied.bounded = bound_observed(operations, &mut why_kept);
    }
    applied.kept = operations.iter().filter(|operation| operation.is_pending()).count();
    applied.why_kept = why_kept.filter(|_| applied.kept > 0);
    applied
}

fn has_appends(operations: &[Operation]) -> bool {
    operations.iter().any(|operation| matches!(operation.input, CellInput::Append(_)))
}

/// N2 and N3: drops crashed operations that make no difference to the verdict.
pub(super) fn drop_needless(operations: &mut Vec<Operation>) -> Applied {
    let mut applied = Applied::default();
    let before = operations.len();
    operations.retain(|operation| !operation.is_pending() || operation.writes().is_some());
    applied.pure = before - operations.len();
    let before = operations.len();
    if operations.iter().all(Interval::is_pending) {
        // No operation has to take effect, so the empty order is legal.
        operations.clear();
    } else if !operations.iter().any(Interval::is_pending) {
        return applied;
    } else if has_appends(operations) {
        drop_unobserved_texts(operations);
    } else {
        drop_unobserved(operations);
    }
    applied.unobserved = before - operations.len();
    applied
}

/// Effect of an operation on the cell.
pub(crate) enum Written<'a> {
    /// The cell contains this value afterwards.
    Value(&'a Datum),
    /// The cell's text ends with this text afterwards.
    Tail(&'a str),
}

impl Operation {
    /// Effect of the operation; `None` if it changes nothing. For a crashed cas, this is the effect
    /// that it has if it changes the state.
    pub(crate) fn writes(&self) -> Option<Written<'_>> {
        match (&self.input, &self.output) {
            (CellInput::Read, _) => None,
            (CellInput::Write(value), _) => Some(Written::Value(value)),
            (CellInput::Cas(expected, new), Some(CellOutput::Saw(seen))) => {
                (seen == expected && expected != new).then_some(Written::Value(new))
            }
            (CellInput::Cas(expected, new), _) => (expected != new).then_some(Written::Value(new)),
            (CellInput::Append(tail), _) => Some(Written::Tail(tail)),
        }
    }

    /// Value that the operation writes; `None` if it appends or changes nothing.
    pub(crate) fn value_written(&self) -> Option<&Datum> {
        match self.writes() {
            Some(Written::Value(value)) => Some(value),
            Some(Written::Tail(_)) | None => None,
        }
    }

    /// Value that a completed operation found; `None` if its output does not contain one.
    pub(crate) fn observes(&self) -> Option<&Datum> {
        match &self.output {
            Some(CellOutput::Saw(seen) | CellOutput::Kept(seen)) => Some(seen),
            Some(CellOutput::Done) | None => None,
        }
    }

    /// Value that a crashed cas must have found to take effect.
    pub(crate) fn must_meet(&self) -> Option<&Datum> {
        match &self.input {
            CellInput::Cas(expected, _) if self.is_pending() => Some(expected),
            _ => None,
        }
    }
}

/// **N3** for a key without appends: drops crashed writes and cas of values that no operation
/// observed.
///
/// *Condition*: no operation of the key appends. *Claim*: let p be a crashed operation that writes
/// v. If no completed operation that ended after p began observed v, and no crashed cas that is
/// kept expects v, the history is linearizable if and only if it is so without p. *Proof.* An order
/// without p is also an order of the history with p, because a crashed operation may be left out.
/// Conversely, take a legal order with p, and leave out the crashed cas that change nothing. After
/// p the state is v until the next operation that changes it. Each operation up to and including
/// that one observes v, or is a write that observes nothing. A completed operation that observed v
/// had ended before p began, so it comes before p. A crashed cas that expects v is dropped itself
/// (apply the argument to the dropped operations one by one, the last in the order first). So p is
/// followed directly by a write or by the end of the order, and the order stays legal without p. ∎
/// Values need not be unique.
fn drop_unobserved(operations: &mut Vec<Operation>) {
    let mut last_seen: ByDatum<'_, u64> = by_datum();
    let mut crashed_writers: ByDatum<'_, Vec<usize>> = by_datum();
    for (index, operation) in operations.iter().enumerate() {
        if let Some(seen) = operation.observes() {
            let end = last_seen.entry(seen).or_insert(0);
            *end = (*end).max(operation.end);
        }
        if operation.is_pending()
            && let Some(value) = operation.value_written()
        {
            crashed_writers.entry(value).or_default().push(index);
        }
    }
    let mut keep = vec![false; operations.len()];
    let mut kept: Vec<usize> = Vec::new();
    for (index, operation) in operations.iter().enumerate() {
        let observed = operation
            .value_written()
            .and_then(|value| last_seen.get(value))
            .is_some_and(|end| *end > operation.begin);
        keep[index] = !operation.is_pending() || observed;
        if operation.is_pending() && observed {
            kept.push(index);
        }
    }
    // A crashed operation may have written the value that a kept cas expects, so it is kept too.
    while let Some(index) = kept.pop() {
        let Some(expected) = operations[index].must_meet() else { continue };
        for writer in crashed_writers.remove(expected).unwrap_or_default() {
            if !keep[writer] {
                keep[writer] = true;
                kept.push(writer);
            }
        }
    }
    let mut index = 0;
    operations.retain(|_| {
        index += 1;
        keep[index - 1]
    });
}

/// **N3** for a key with appends: drops crashed operations whose text occurs in no observed value.
///
/// *Condition*: every value written on the key is text or nil. *Claim*: consider the values that
/// completed operations observed which ended after the crashed operation began, and those that
/// crashed cas expect. A crashed append of t may be dropped if none of these values contains t; a
/// crashed write or cas of text v, if none begins with v. *Proof.* As for [`drop_unobserved`]: from
/// the dropped operation p to the next write, the state contains t (or begins with v), because
/// appends only extend it. So no operation in this period observes a state. The appends in this
/// period are also legal without p, because every state is text or nil. So the order stays legal
/// without p. ∎ Deletes are kept, because a later text that is shorter can reveal them.
fn drop_unobserved_texts(operations: &mut Vec<Operation>) {
    let textual = |value: &Datum| matches!(value, Datum::Text(_)) || *value == Datum::NIL;
    if !operations.iter().filter_map(Interval::value_written).all(textual) {
        return;
    }
    let mut observed: Vec<(&str, u64)> = Vec::new();
    for operation in operations.iter() {
        let (seen, end) = match operation.must_meet() {
            Some(expected) => (Some(expected), NEVER),
            None => (operation.observes(), operation.end),
        };
        if let Some(Datum::Text(text)) = seen {
            observed.push((text, end));
        }
    }
    let length: u64 = observed.iter().map(|(text, _)| text.len() as u64 + 1).sum();
    let crashed = operations.iter().filter(|operation| operation.is_pending()).count() as u64;
    if length.saturating_mul(crashed) > COMPARED_MAX {
        return;
    }
    let keep: Vec<bool> = operations
        .iter()
        .map(|operation| {
            let mut later = observed.iter().filter(|(_, end)| *end > operation.begin);
            match operation.writes() {
                _ if !operation.is_pending() => true,
                Some(Written::Tail(tail)) => later.any(|(text, _)| text.contains(tail)),
                Some(Written::Value(Datum::Text(new))) => {
                    later.any(|(text, _)| text.starts_with(&**new))
                }
                Some(Written::Value(Datum::Value(_))) | None => true,
            }
        })
        .collect();
    let mut index = 0;
    operations.retain(|_| {
        index += 1;
        keep[index - 1]
    });
}

/// **N4**: gives crashed operations an end that an observation proves, and returns their number.
///
/// *Conditions*: no operation of the key appends; v is not nil, and exactly one operation of the
/// key, p, can write it. *Claim*: if a completed operation o that ended after p began observed v,
/// then the history is linearizable if and only if it is so with p completed just before o ends.
/// *Proof.* The new end only excludes orders, so one direction is clear. Conversely, o finds v in a
/// legal order. The initial value is not v, and only p writes v, so p took effect before o did, and
/// o took effect before it ended. A crashed cas that took effect found the value that it expects.
/// So it becomes a completed operation with this observation, which in the same way bounds the only
/// writer of the expected value. ∎ The smallest bound applies. Bounds are passed on along chains of
/// crashed cas in ascending order, and each operation is bounded once.
fn bound_observed(operations: &mut [Operation], why_kept: &mut Option<(String, usize)>) -> usize {
    let bounds = bounds(operations, why_kept);
    for (index, bound) in &bounds {
        let operation = &mut operations[*index];
        operation.end = *bound;
        operation.output = Some(match &operation.input {
            CellInput::Cas(expected, _) => CellOutput::Saw(expected.clone()),
            _ => CellOutput::Done,
        });
    }
    bounds.len()
}

/// Crashed operations that can be bounded, with their new ends.
fn bounds(operations: &[Operation], why_kept: &mut Option<(String, usize)>) -> Vec<(usize, u64)> {
    let mut writers: ByDatum<'_, (usize, usize)> = by_datum();
    for (index, operation) in operations.iter().enumerate() {
        if let Some(value) = operation.value_written() {
            let (_, count) = writers.entry(value).or_insert((index, 0));
            *count += 1;
        }
    }
    let only_writer = |value: &Datum| match writers.get(value) {
        Some((index, 1)) if *value != Datum::NIL => Some(*index),
        _ => None,
    };
    *why_kept = operations.iter().filter(|operation| operation.is_pending()).find_map(|crashed| {
        let (_, count) = *writers.get(crashed.value_written()?)?;
        (count > 1).then(|| (format!("its value is written {}", times(count)), crashed.call))
    });
    let mut queue: BinaryHeap<Reverse<(u64, usize)>> = operations
        .iter()
        .filter(|operation| !operation.is_pending())
        .filter_map(|o| Some(Reverse((o.end - 1, only_writer(o.observes()?)?))))
        .collect();
    let mut bounded = vec![false; operations.len()];
    let mut bounds = Vec::new();
    while let Some(Reverse((bound, index))) = queue.pop() {
        let operation = &operations[index];
        if !operation.is_pending() || bounded[index] || bound <= operation.begin {
            continue;
        }
        bounded[index] = true;
        bounds.push((index, bound));
        if let Some(writer) = operation.must_meet().and_then(only_writer) {
            queue.push(Reverse((bound, writer)));
        }
    }
    bounds
}

fn times(count: usize) -> String {
    if count == 2 { "twice".to_owned() } else { format!("{count} times") }
}
