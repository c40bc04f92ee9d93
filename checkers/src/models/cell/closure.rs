//! Checks whether a conflict on a cell proves that the whole history has no legal order.

use std::collections::BTreeMap;

use super::projection::is_projection;
use super::{Cell, CellInput, CellOutput, Datum};
use crate::Interval;
use crate::linearizability::certificate::is_plain_reduction;

type Operation = Interval<Cell>;

/// Whether `all` has no legal order if `conflict` has none.
///
/// Without appends, two conditions are sufficient. Every operation of the conflict is an operation
/// of `all`, unchanged or weakened. And for every value that an operation of the conflict *meets*
/// (saw, or expects as a crashed cas), the conflict contains every operation that may have written
/// this value before the meeting operation ended. *Proof.* Take a legal order of `all`, leave out
/// the crashed cas that change nothing, and restrict the order to the conflict. Consider an
/// operation of the conflict that meets v. In the full order, the last operation m before it that
/// changed the state wrote v (or none had changed the state, and v is nil). m began before the
/// other operation ended, so m is in the conflict and still writes v, and no other write comes
/// between them. ∎
///
/// With appends, [`is_projection`] or [`is_plain_reduction`] decides. O(n log conflict).
pub(super) fn is_reduction(cell: &Cell, conflict: &[Operation], all: &[Operation]) -> bool {
    if all.iter().any(|operation| matches!(operation.input, CellInput::Append(_))) {
        return is_projection(conflict, all) || is_plain_reduction(cell, conflict, all);
    }
    let mut kept: BTreeMap<usize, &Operation> = BTreeMap::new();
    let mut met: BTreeMap<&Datum, u64> = BTreeMap::new();
    for operation in conflict {
        kept.insert(operation.call, operation);
        if let Some(value) = operation.observes().or_else(|| operation.must_meet()) {
            let until = met.entry(value).or_insert(0);
            *until = operation.end.max(*until);
        }
    }
    let mut found = 0;
    let closed = all.iter().all(|original| {
        let kept = kept.get(&original.call);
        found += usize::from(kept.is_some());
        let written = original.value_written();
        let needed = written.and_then(|v| met.get(&v)).is_some_and(|until| original.begin < *until);
        match kept {
            Some(form) => {
                is_form_of(form, original) && (!needed || form.value_written() == written)
            }
            None => !needed,
        }
    });
    closed && kept.len() == conflict.len() && found == conflict.len()
}

/// Whether `form` is `original`, unchanged or weakened: without end and output, or a cas reduced to
/// the write of its new value or to the read of the value that it found.
fn is_form_of(form: &Operation, original: &Operation) -> bool {
    if form.is_weaker_form_of(original) {
        return true;
    }
    let same_end = form.begin == original.begin && form.end == original.end;
    let answered = form.output.is_some() == original.output.is_some();
    same_end
        && answered
        && matches!(original.input, CellInput::Cas(..))
        && match (&form.input, &form.output) {
            (CellInput::Write(value), Some(CellOutput::Done) | None) => {
                original.value_written() == Some(value)
            }
            (CellInput::Read, Some(CellOutput::Saw(seen))) => original.observes() == Some(seen),
            _ => false,
        }
}
