//! Independent parts of a history of a set, its normal form, and the reductions of a conflict.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::BuildHasher;

use foldhash::fast::FixedState;

use super::{Set, SetInput, SetOutput, saw};
use crate::linearizability::normal::{Applied, drop_pure};
use crate::models::Data;
use crate::models::text::last_end;
use crate::{Interval, Model, Reductions};

type Operation<V> = Interval<Set<V>>;

/// Positions of the operations on each element. Each element is an object by itself: a flag. A read
/// of all elements concerns the whole set, which is then a single part. O(n).
pub(super) fn parts<V: Data>(operations: &[Operation<V>]) -> Vec<Vec<usize>> {
    let mut parts: Vec<Vec<usize>> = Vec::new();
    let mut known: HashMap<&V, usize, FixedState> =
        HashMap::with_hasher(FixedState::with_seed(0x7061_7274));
    for (position, operation) in operations.iter().enumerate() {
        let Some(element) = operation.input.element() else {
            return vec![(0..operations.len()).collect::<Vec<_>>()];
        };
        let part = *known.entry(element).or_insert_with(|| {
            parts.push(Vec::new());
            parts.len() - 1
        });
        parts[part].push(position);
    }
    parts
}

/// **N2**, and **N3** for sets: drops a crashed add of x if no completed operation that ended after
/// it began found x, and a crashed remove of x if none found x missing.
///
/// *Exact.* Remove the add from a legal order: x is missing in more states. Operations that found x
/// missing (a read, a contains, an add of a new element, a remove without effect) still do so. No
/// operation after the crashed add found x. The argument for the remove is the same. O(n log n).
pub(super) fn normalise<V: Data>(model: &Set<V>, operations: &mut Vec<Operation<V>>) -> Applied {
    let mut applied = drop_pure(model, operations);
    if applied.kept == 0 {
        return applied;
    }
    let seen = last_seen(operations);
    let before = operations.len();
    operations.retain(|operation| {
        if !operation.is_pending() {
            return true;
        }
        let (element, there) = match &operation.input {
            SetInput::Add(element) => (element, true),
            SetInput::Remove(element) => (element, false),
            SetInput::Contains(_) | SetInput::Read => return true,
        };
        seen.last_end(element, there) > operation.begin
    });
    applied.unobserved = before - operations.len();
    applied.kept -= applied.unobserved;
    applied
}

/// Last moments at which completed operations found elements present or missing.
struct LastSeen<V> {
    /// For each element, the last end of an operation that found it, and of one that found it
    /// missing.
    last: BTreeMap<V, (u64, u64)>,
    /// Last end of a read, which may have found any element missing.
    read: u64,
}

impl<V: Data> LastSeen<V> {
    /// Last end of an operation that found the element present or, if `there` is false, missing; 0
    /// if there is no such operation.
    fn last_end(&self, element: &V, there: bool) -> u64 {
        match (self.last.get(element), there) {
            (found, true) => found.map_or(0, |(found, _)| *found),
            (found, false) => found.map_or(0, |(_, missing)| *missing).max(self.read),
        }
    }
}

fn last_seen<V: Data>(operations: &[Operation<V>]) -> LastSeen<V> {
    // Only elements that a crashed operation changes are needed.
    let mut last: BTreeMap<V, (u64, u64)> = BTreeMap::new();
    for operation in operations.iter().filter(|operation| operation.is_pending()) {
        if let Some(element) = operation.input.element() {
            last.insert(element.clone(), (0, 0));
        }
    }
    let mut read = 0;
    for operation in operations.iter().filter(|operation| !operation.is_pending()) {
        if let Some((element, there)) = saw(&operation.input, operation.output.as_ref()) {
            if let Some((found, missing)) = last.get_mut(element) {
                let latest = if there { found } else { missing };
                *latest = operation.end.max(*latest);
            }
        } else if let Some(SetOutput::Elements(elements)) = &operation.output {
            read = operation.end.max(read);
            for element in elements {
                if let Some((found, _)) = last.get_mut(element) {
                    *found = operation.end.max(*found);
                }
            }
        }
    }
    LastSeen { last, read }
}

/// Whether `all` has no legal order if `conflict` has none. For each of its elements, the conflict
/// must contain every operation that may have added or removed the element before the conflict's
/// last end, and its reads must show these elements only.
///
/// *Proof.* Take a legal order of `all`, and let S be the elements in the conflict. Leave out the
/// operations on other elements, and remove the other elements from all reads. The order stays
/// legal, because the elements of S change at the same places. Cut it at the conflict's last end,
/// and leave out operations that change nothing. It stays legal, and has the same operations as the
/// conflict, some of which may have an unknown end there. ∎ O(n log conflict).
pub(super) fn is_reduction<V: Data>(
    model: &Set<V>,
    conflict: &[Operation<V>],
    all: &[Operation<V>],
) -> bool {
    let mut elements: BTreeSet<&V> = BTreeSet::new();
    for operation in conflict {
        elements.extend(operation.input.element());
        if let Some(SetOutput::Elements(seen)) = &operation.output {
            elements.extend(seen);
        }
    }
    let until = last_end(conflict);
    let mut kept: BTreeMap<usize, &Operation<V>> =
        conflict.iter().map(|operation| (operation.call, operation)).collect();
    if kept.len() != conflict.len() {
        return false;
    }
    let holds = all.iter().all(|original| match kept.remove(&original.call) {
        Some(form) => is_form_of(form, original, &elements),
        None => {
            let within = original.input.element().is_some_and(|e| elements.contains(&e));
            !within
                || original.begin > until
                || model.is_pure(&original.input, original.output.as_ref())
        }
    });
    holds && kept.is_empty()
}

/// Whether `form` is `original`, unchanged or weakened, or a read of `elements` only.
fn is_form_of<V: Data>(
    form: &Operation<V>,
    original: &Operation<V>,
    elements: &BTreeSet<&V>,
) -> bool {
    let (Some(SetOutput::Elements(some)), Some(SetOutput::Elements(seen))) =
        (&form.output, &original.output)
    else {
        return form.is_weaker_form_of(original);
    };
    let same = form.begin == original.begin && form.end == original.end;
    let there = |element: &&&V| seen.contains(**element);
    same && form.input == original.input && some.iter().eq(elements.iter().filter(there).copied())
}

/// Returns the operation; a read shows only the elements for which `keep` is true.
pub(crate) fn projected<V: Data>(
    operation: &Operation<V>,
    keep: impl Fn(&V) -> bool,
) -> Operation<V> {
    let mut operation = operation.clone();
    if let Some(SetOutput::Elements(seen)) = &mut operation.output {
        seen.retain(|element| keep(element));
    }
    operation
}

/// Reductions that remove elements, each with all operations on it; see [`is_reduction`].
pub(super) fn reductions<V: Data>() -> Reductions<Set<V>> {
    Reductions {
        units: |_, operations| {
            let mut units: Vec<u64> = operations
                .iter()
                .flat_map(|operation| {
                    let seen = match &operation.output {
                        Some(SetOutput::Elements(seen)) => Some(seen),
                        _ => None,
                    };
                    operation.input.element().into_iter().chain(seen.into_iter().flatten())
                })
                .map(unit)
                .collect();
            units.sort_unstable();
            units.dedup();
            units
        },
        without: |_, operations, units| {
            let stays = |element: &V| units.binary_search(&unit(element)).is_err();
            operations
                .iter()
                .filter(|operation| operation.input.element().is_none_or(stays))
                .map(|operation| projected(operation, stays))
                .collect::<Vec<_>>()
        },
        drop_needless: |model, operations| drop(model.normalise(operations)),
        is_silent: |_, operation| {
            matches!(operation.input, SetInput::Add(_) | SetInput::Remove(_))
                && matches!(operation.output, Some(SetOutput::Done) | None)
        },
        ..Reductions::default()
    }
}

/// Number that identifies an element in [`Reductions::units`]. Elements with the same number are
/// removed together, which is monotone too.
fn unit<V: Data>(element: &V) -> u64 {
    FixedState::with_seed(0x756e_6974).hash_one(element)
}
