//! Checks whether a conflict on a container proves that the whole history has no legal order.

use std::collections::{BTreeMap, BTreeSet};

use super::{Container, ContainerInput, Discipline};
use crate::Interval;
use crate::linearizability::interval::NEVER;

type Operation<D> = Interval<Container<D>>;

/// Whether `all` has no legal order if `conflict` has none.
///
/// For each of its elements, the conflict must contain every operation that put the element in or
/// returned it, unchanged or weakened. It may lack
///
/// - operations that began after the last end in the conflict;
/// - operations that changed nothing: peeks, and operations that found the container empty;
/// - crashed takes and drains, if the conflict takes out each of its elements as often as the
///   element is put in at all.
///
/// *Proof.* Take a legal order of `all`, cut it at that last end, weaken the operations that the
/// conflict weakens, and leave out the operations that changed nothing. The order stays legal. Now
/// remove the elements that do not occur in the conflict, with the operations that put them in and
/// took them out in this order. These are operations that the conflict lacks, and crashed takes,
/// which may be left out. The other operations stay legal: in every discipline, the first, last or
/// highest of all elements is also the first, last or highest of the remaining ones, and an empty
/// container stays empty. Of the operations that the conflict lacks, only crashed takes can remain.
/// In the third case none remains, because the outputs in the conflict took every copy of its
/// elements. ∎ O(n log conflict).
pub(crate) fn is_reduction<D: Discipline>(conflict: &[Operation<D>], all: &[Operation<D>]) -> bool {
    let kept: BTreeMap<usize, &Operation<D>> = conflict.iter().map(|o| (o.call, o)).collect();
    let until = conflict.iter().map(|operation| operation.end).filter(|end| *end != NEVER).max();
    let elements: BTreeSet<D::Element> =
        conflict.iter().flat_map(Interval::elements).copied().collect();
    let settled = are_puts_taken(conflict, all, &elements, until);
    let mut found = 0;
    let covered = all.iter().all(|operation| {
        if let Some(form) = kept.get(&operation.call) {
            found += 1;
            return form.is_weaker_form_of(operation);
        }
        if Some(operation.begin) > until || operation.changes_nothing() {
            return true;
        }
        if operation.takes_unknown() {
            return settled;
        }
        operation.elements().iter().all(|element| !elements.contains(element))
    });
    covered && kept.len() == conflict.len() && found == conflict.len()
}

/// Whether the outputs in `conflict` take out each element as often as it is put in by operations
/// of `all` that began no later than `until`, or that are in the conflict.
pub(crate) fn are_puts_taken<D: Discipline>(
    conflict: &[Operation<D>],
    all: &[Operation<D>],
    elements: &BTreeSet<D::Element>,
    until: Option<u64>,
) -> bool {
    let mut left: BTreeMap<D::Element, i64> = BTreeMap::new();
    let calls: BTreeSet<usize> = conflict.iter().map(|operation| operation.call).collect();
    for operation in all {
        if let ContainerInput::Put(element) = operation.input
            && elements.contains(&element)
            && (Some(operation.begin) <= until || calls.contains(&operation.call))
        {
            *left.entry(element).or_insert(0) += 1;
        }
    }
    for operation in conflict.iter().filter(|operation| !operation.changes_nothing()) {
        if let (ContainerInput::Take | ContainerInput::Drain, Some(output)) =
            (&operation.input, &operation.output)
        {
            for element in output.elements() {
                *left.entry(*element).or_insert(0) -= 1;
            }
        }
    }
    left.values().all(|count| *count <= 0)
}
