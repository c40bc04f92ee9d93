//! Checks whether a conflict on a versioned register proves that the whole history has no legal
//! order.

use std::collections::BTreeMap;

use tribunal_history::ValueId;

use super::{Versioned, VersionedInput, VersionedOutput};
use crate::Interval;

type Operation = Interval<Versioned>;

/// Original of each operation in the conflict, in the same order. `None` if an operation has no
/// original, or if two have the same.
fn originals<'a>(conflict: &[Operation], all: &'a [Operation]) -> Option<Vec<&'a Operation>> {
    let mut places: BTreeMap<usize, usize> =
        conflict.iter().enumerate().map(|(place, operation)| (operation.call, place)).collect();
    let mut found: Vec<(usize, &Operation)> = all
        .iter()
        .filter_map(|operation| Some((places.remove(&operation.call)?, operation)))
        .collect();
    found.sort_by_key(|(place, _)| *place);
    (found.len() == conflict.len())
        .then(|| found.into_iter().map(|(_, original)| original).collect::<Vec<_>>())
}

/// The operation of a conflict that contains only one, unchanged or weakened; `None` for other
/// conflicts.
fn single_operation<'a>(conflict: &'a [Operation], all: &[Operation]) -> Option<&'a Operation> {
    let [alone] = conflict else { return None };
    let original = originals(conflict, all)?;
    alone.is_weaker_form_of(original[0]).then_some(alone)
}

/// Whether the conflict is one operation that no state allows.
pub(super) fn is_impossible_alone(conflict: &[Operation], all: &[Operation]) -> bool {
    single_operation(conflict, all).is_some_and(Interval::<Versioned>::is_never_legal)
}

/// Whether the conflict is one operation that found revision p > 0, and no other operation that
/// began before its end can have made p: completed writes made other revisions, and there are no
/// crashed ones.
///
/// *Claim*: then `all` has no legal order. *Proof.* In a legal order, the last write before the
/// operation made p. If it was completed, it returned p; if it crashed, it began before the
/// operation ended. There is neither, so no write came before, and the revision is 0. ∎ O(n).
pub(super) fn is_unmade(conflict: &[Operation], all: &[Operation]) -> bool {
    let Some(alone) = single_operation(conflict, all) else { return false };
    let Some(met) = alone.revision_before().filter(|met| *met > 0) else { return false };
    !all.iter().any(|operation| {
        operation.begin <= alone.end
            && operation.call != alone.call
            && operation.new_value().is_some()
            && operation.revision().is_none_or(|made| made == met)
    })
}

/// Whether the conflict only leaves out revisions.
///
/// *Conditions.* Every operation of the conflict is an operation of `all` with a weaker output. A
/// write, or a cas that took effect, keeps the version that it made, a read the version that it
/// saw, and a refused cas the revision that it saw, whatever number of writes came before. A
/// crashed write is unchanged, and a crashed cas becomes a write. For each read of a value v at a
/// revision r > 0, the conflict contains every operation that made r or, if no completed one did,
/// every crashed write of v that began before the read ended.
///
/// *Claim*: if `all` has a legal order, so has the conflict. *Proof.* Restrict the order to the
/// conflict, and leave out the crashed cas that changed nothing in it. By induction, the revision
/// is at most the original one. So a write finds a lower revision than it makes, and a refused cas
/// finds at most the one that it saw. Before a read of v at r > 0, the last write made r and wrote
/// v. It is in the conflict, and still the last write, so the read finds v and a revision from 1 to
/// r. A read at revision 0 came before every write. ∎ O(n log conflict).
pub(super) fn omits_revisions(conflict: &[Operation], all: &[Operation]) -> bool {
    let Some(originals) = originals(conflict, all) else { return false };
    if !conflict.iter().zip(originals).all(|(form, original)| is_form_of(form, original)) {
        return false;
    }
    let calls: BTreeMap<usize, &Operation> =
        conflict.iter().map(|operation| (operation.call, operation)).collect();
    let reads = || conflict.iter().filter(|operation| operation.input == VersionedInput::Read);
    // For each revision that was read, whether a completed operation made it.
    let mut read: BTreeMap<u64, bool> =
        reads().filter_map(Interval::revision).filter(|at| *at > 0).map(|at| (at, false)).collect();
    let writes = |operation: &&Operation| operation.new_value().is_some();
    for made in all.iter().filter(writes).filter_map(Interval::revision) {
        if let Some(known) = read.get_mut(&made) {
            *known = true;
        }
    }
    // For each value read that only a crashed operation can have written, the last end of such a
    // read.
    let mut wanted: BTreeMap<ValueId, u64> = BTreeMap::new();
    for operation in reads() {
        let seen = operation.version().filter(|seen| read.get(&seen.revision) == Some(&false));
        if let Some(seen) = seen {
            let until = wanted.entry(seen.value).or_insert(0);
            *until = operation.end.max(*until);
        }
    }
    all.iter().filter(writes).all(|operation| {
        let needed = match operation.revision() {
            Some(made) => read.contains_key(&made),
            None => operation
                .new_value()
                .and_then(|value| wanted.get(&value))
                .is_some_and(|until| operation.begin < *until),
        };
        let kept = calls.get(&operation.call);
        !needed || kept.is_some_and(|form| form.new_value() == operation.new_value())
    })
}

fn is_form_of(form: &Operation, original: &Operation) -> bool {
    if form.begin != original.begin || form.end != original.end || original.is_never_legal() {
        return false;
    }
    let first = form.revision() == Some(0);
    let output = match (&original.output, &form.output) {
        (None, None) => true,
        (Some(VersionedOutput::At(one)), Some(VersionedOutput::Since(other))) => one == other,
        (Some(VersionedOutput::Refused(one)), Some(VersionedOutput::RefusedSince(other))) => {
            one == other
        }
        (one, other) => first && one == other,
    };
    let input = match (&original.input, &form.input) {
        (VersionedInput::Cas(_, one), VersionedInput::Write(other)) => {
            one == other && original.new_value().is_some()
        }
        // A crashed cas must become a write, because the conflict may lack the revision that it
        // expects.
        (VersionedInput::Cas(..), VersionedInput::Cas(..)) => {
            original.input == form.input && form.output.is_some()
        }
        (one, other) => one == other,
    };
    output && input
}
