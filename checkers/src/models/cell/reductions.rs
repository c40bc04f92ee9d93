//! Reductions of a conflict on a cell: they remove values, and operations before a write.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::BuildHasher;

use foldhash::fast::FixedState;

use super::anomaly::first_from_nowhere;
use super::normal::drop_needless;
use super::{Cell, CellInput, CellOutput, Datum};
use crate::Reductions;
use crate::linearizability::interval::{Interval, NEVER};

type Operation = Interval<Cell>;

pub(super) fn reductions() -> Reductions<Cell> {
    Reductions {
        guesses,
        units,
        without: without_units,
        start_at: from_write,
        drop_needless: |_, operations| drop(drop_needless(operations)),
        is_silent: |_, operation| operation.observes().is_none(),
    }
}

/// Number that identifies a value in [`Reductions::units`]. Values with the same number are removed
/// together, which is monotone too.
pub(crate) fn unit(value: &Datum) -> u64 {
    FixedState::with_seed(0x756e_6974).hash_one(value)
}

/// Units of all values that the operations write, saw or expect; none on a key with appends.
fn units(_: &Cell, operations: &[Operation]) -> Vec<u64> {
    if operations.iter().any(|o| matches!(o.input, CellInput::Append(_))) {
        return Vec::new();
    }
    // The units are in the order of the values, so that the reduced conflict does not depend on
    // hashes.
    let values: BTreeSet<&Datum> = operations.iter().flat_map(touched).collect();
    values.into_iter().map(unit).collect()
}

/// Returns the operations on two contradictory values, which usually are a conflict by themselves.
fn guesses(cell: &Cell, operations: &[Operation]) -> Vec<Vec<Operation>> {
    let mut units = units(cell, operations);
    let clashing = if units.is_empty() { None } else { clashing_values(operations) };
    let Some((one, other)) = clashing else { return Vec::new() };
    units.retain(|value| *value != unit(&one) && *value != unit(&other));
    vec![without_units(cell, operations, &units)]
}

/// Leaves out the operations that ended before the write with the number `call` began. `None` if
/// leaving them out is not monotone, or if there are none.
///
/// *Monotone* if every completed operation that overlaps the write observes nothing, and if every
/// value written on a key with appends is text or nil, so that appends are always legal. *Proof.*
/// Take a legal order. The operations before the write are those left out; crashed ones, which may
/// be left out too; and completed ones that observe nothing, which are legal in any state. From the
/// write on, no state depends on earlier operations.
pub(crate) fn from_write(
    _: &Cell,
    operations: &[Operation],
    call: usize,
) -> Option<Vec<Operation>> {
    let first = operations.iter().find(|operation| operation.call == call)?;
    let blind = |operation: &Operation| operation.observes().is_none();
    let text = |value: &Datum| matches!(value, Datum::Text(_)) || *value == Datum::NIL;
    let allowed = matches!(first.input, CellInput::Write(_))
        && operations.iter().all(|other| {
            other.precedes(first) || first.precedes(other) || other.is_pending() || blind(other)
        })
        && (!operations.iter().any(|o| matches!(o.input, CellInput::Append(_)))
            || operations.iter().filter_map(Interval::value_written).all(text));
    if !allowed {
        return None;
    }
    let kept: Vec<Operation> =
        operations.iter().filter(|other| !other.precedes(first)).cloned().collect();
    let kept = (kept.len() < operations.len()).then_some(kept);
    // A conflict in which no operation writes a value that was seen would be correct, but
    // misleading.
    kept.filter(|kept| first_from_nowhere(kept).is_none())
}

/// Values that an operation writes, found, or must find to take effect.
pub(crate) fn touched(operation: &Operation) -> impl Iterator<Item = &Datum> {
    let met = operation.observes().or_else(|| operation.must_meet());
    operation.value_written().into_iter().chain(met)
}

/// Removes the values in `units`. An operation no longer writes a removed value or *meets* it (saw
/// it, or expects it as a crashed cas), and is left out if nothing else remains of the operation.
///
/// *Monotone* on a key without appends. *Proof.* Take a legal order, leave out the crashed cas that
/// change nothing, and remove the values from its operations. An operation that still meets a value
/// u met it in that order too, where the last operation m before it that changed the state wrote u
/// (or none had changed the state). m still writes u, and no other write comes between them, so u
/// is met again.
pub(crate) fn without_units(_: &Cell, operations: &[Operation], units: &[u64]) -> Vec<Operation> {
    let units: BTreeSet<u64> = units.iter().copied().collect();
    let gone = |value: Option<&Datum>| value.is_some_and(|value| units.contains(&unit(value)));
    let reduce = |operation: &Operation| {
        let met = operation.observes().or_else(|| operation.must_meet());
        let written = operation.value_written();
        let mut reduced = operation.clone();
        match (gone(met), gone(written)) {
            (false, false) => {}
            (true, false) => {
                reduced.input = CellInput::Write(written?.clone());
                reduced.output = (!operation.is_pending()).then_some(CellOutput::Done);
            }
            (false, true) => {
                reduced.input = CellInput::Read;
                reduced.output = Some(CellOutput::Saw(operation.observes()?.clone()));
            }
            (true, true) => return None,
        }
        Some(reduced)
    };
    operations.iter().filter_map(reduce).collect()
}

/// Two values each of which must come before the other: an operation on the first ended before one
/// on the second began, and vice versa (Gibbons and Korach 1997: their zones overlap). O(n log n).
///
/// This is only a guess: the operations on these values are judged like any other candidate.
fn clashing_values(operations: &[Operation]) -> Option<(Datum, Datum)> {
    // For each value, the first end and the last beginning of the operations on it.
    let mut zones: BTreeMap<&Datum, (u64, u64)> = BTreeMap::new();
    for operation in operations.iter().filter(|operation| !operation.is_pending()) {
        for value in touched(operation) {
            let (end, begin) = zones.entry(value).or_insert((NEVER, 0));
            *end = operation.end.min(*end);
            *begin = operation.begin.max(*begin);
        }
    }
    let mut forward: Vec<(u64, u64, &Datum)> = Vec::new();
    let mut backward: Vec<(u64, u64, &Datum)> = Vec::new();
    for (value, (end, begin)) in zones {
        let zones = if end < begin { &mut forward } else { &mut backward };
        zones.push((end, begin, value));
    }
    forward.sort_unstable();
    for pair in forward.windows(2) {
        if pair[1].0 < pair[0].1 {
            return Some((pair[0].2.clone(), pair[1].2.clone()));
        }
    }
    backward.iter().find_map(|(end, begin, value)| {
        let place = forward.partition_point(|(first, ..)| first < begin);
        let (_, last, other) = forward[..place].last()?;
        (end < last).then(|| ((*value).clone(), (*other).clone()))
    })
}
