//! Independent parts of a history of transactions, its normal form, and the reductions of a
//! conflict.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::BuildHasher;

use foldhash::fast::FixedState;

use super::{MicroOperation, MultiRegister};
use crate::linearizability::normal::{Applied, drop_pure};
use crate::models::Data;
use crate::{Interval, Reductions};

type Operation<K, V> = Interval<MultiRegister<K, V>>;

/// Connected components of transactions that share keys. A transaction without steps is a component
/// by itself. O(n α(n)).
pub(super) fn parts<K: Data, V: Data>(operations: &[Operation<K, V>]) -> Vec<Vec<usize>> {
    let mut parents: Vec<usize> = (0..operations.len()).collect();
    let mut keys: HashMap<&K, usize, FixedState> =
        HashMap::with_hasher(FixedState::with_seed(0x6a6f_696e));
    for (position, operation) in operations.iter().enumerate() {
        for micro in &operation.input {
            let first = *keys.entry(micro.key()).or_insert(position);
            let (one, other) = (root(&mut parents, first), root(&mut parents, position));
            // The earlier position stays the root, so that parts are in the order of their first
            // operations.
            parents[one.max(other)] = one.min(other);
        }
    }
    let mut parts: Vec<Vec<usize>> = Vec::new();
    let mut part_of: Vec<usize> = vec![usize::MAX; operations.len()];
    for position in 0..operations.len() {
        let root = root(&mut parents, position);
        if part_of[root] == usize::MAX {
            part_of[root] = parts.len();
            parts.push(Vec::new());
        }
        parts[part_of[root]].push(position);
    }
    parts
}

fn root(parents: &mut [usize], mut at: usize) -> usize {
    while parents[at] != at {
        parents[at] = parents[parents[at]];
        at = parents[at];
    }
    at
}

/// **N2**, and **N3** for transactions: drops a crashed transaction if no completed operation that
/// ended after it began saw a value that the transaction leaves in a register.
///
/// *Exact.* Remove the transaction from a legal order. The value that it left in a register stays
/// there until the next write of the register. An operation that reads the register in this period
/// ended after the transaction began, so by the condition its outcome is unknown. So no known
/// result of a read changes. O(n log n).
pub(super) fn normalise<K: Data, V: Data>(
    model: &MultiRegister<K, V>,
    operations: &mut Vec<Operation<K, V>>,
) -> Applied {
    let mut applied = drop_pure(model, operations);
    if applied.kept == 0 {
        return applied;
    }
    let mut last_seen: BTreeMap<(&K, Option<&V>), u64> = BTreeMap::new();
    for operation in operations.iter() {
        let Some(seen) = &operation.output else { continue };
        let keys = operation.input.iter().filter(|micro| !micro.is_write());
        for (micro, value) in keys.zip(seen) {
            let last = last_seen.entry((micro.key(), value.as_ref())).or_insert(0);
            *last = operation.end.max(*last);
        }
    }
    let is_kept: Vec<bool> = operations
        .iter()
        .map(|operation| {
            !operation.is_pending()
                || last_writes(operation)
                    .into_iter()
                    .any(|left| last_seen.get(&left).is_some_and(|end| *end > operation.begin))
        })
        .collect();
    let before = operations.len();
    let mut keep = is_kept.iter();
    operations.retain(|_| *keep.next().expect("invariant: one flag for each operation"));
    applied.unobserved = before - operations.len();
    applied.kept -= applied.unobserved;
    applied
}

/// Last value that a transaction writes to each of its registers.
fn last_writes<K: Data, V: Data>(operation: &Operation<K, V>) -> BTreeMap<&K, Option<&V>> {
    let written = operation.input.iter().filter_map(|micro| match micro {
        MicroOperation::Write(key, value) => Some((key, value.as_ref())),
        MicroOperation::Read(_) => None,
    });
    written.collect()
}

/// Reductions that remove keys, each with all steps on it.
///
/// *Monotone*: a legal order without the steps on some registers is legal for the other registers.
pub(super) fn reductions<K: Data, V: Data>() -> Reductions<MultiRegister<K, V>> {
    Reductions {
        units: |_, operations| {
            let keys = operations.iter().flat_map(|operation| operation.input.iter());
            let units: BTreeSet<u64> = keys.map(|micro| unit(micro.key())).collect();
            units.into_iter().collect::<Vec<_>>()
        },
        without: |_, operations, units| {
            let stays = |key: &K| units.binary_search(&unit(key)).is_err();
            operations
                .iter()
                .filter_map(|operation| projected(operation, stays))
                .collect::<Vec<_>>()
        },
        drop_needless: |model, operations| drop(normalise(model, operations)),
        ..Reductions::default()
    }
}

/// Steps of a transaction on the keys for which `stays` is true; `None` if there are none.
fn projected<K: Data, V: Data>(
    operation: &Operation<K, V>,
    stays: impl Fn(&K) -> bool,
) -> Option<Operation<K, V>> {
    let mut projected = operation.clone();
    if let (Some(all), Some(seen)) = (&operation.output, &mut projected.output) {
        let reads = operation.input.iter().filter(|micro| !micro.is_write());
        let kept = reads.zip(all).filter(|(micro, _)| stays(micro.key()));
        *seen = kept.map(|(_, value)| value.clone()).collect::<Vec<_>>();
    }
    projected.input.retain(|micro| stays(micro.key()));
    (!projected.input.is_empty()).then_some(projected)
}

/// Hash that stands for a key in [`Reductions::units`]. Keys with equal hashes are removed
/// together. This is sound, because a legal order stays legal without the steps on any set of keys.
fn unit<K: Data>(key: &K) -> u64 {
    FixedState::with_seed(0x756e_6974).hash_one(key)
}
