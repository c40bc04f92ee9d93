//! Judges registers whose values are each written once.
//!
//! A *cluster* is a value with its write and its reads. A cas that took effect links the cluster of
//! the value it found to the cluster of the value it wrote. Linked clusters form a *block*: in
//! every legal order their operations are adjacent. The block that begins with the initial nil
//! comes first. The lemma in [`super::blocks`] decides whether the blocks have an order. Crashed
//! operations whose value was never seen are dropped; the others belong to their block.
//!
//! Besides the lemma, three cases exclude every order: a value was seen before any operation began
//! to write it, two cas replaced the same value, or several cas replaced each other's values in a
//! cycle. A refused cas counts as a read.
//!
//! A conflict has the two or four operations of the lemma and the writes of the values that they
//! saw. If two operations of one block contradict each other, it also has the cas between them. All
//! of these cas are open at one moment, so the numbers of clients and of crashed cas limit its
//! size.

mod clusters;
mod conflict;
mod conflict_builder;

use clusters::{Clusters, NONE};

use self::conflict::Contradictions;
use super::blocks::{Placed, block_order};
use crate::linearizability::algorithm::{Attempt, Obstacle};
use crate::linearizability::interval::Interval;
use crate::models::cell::{Cell, CellInput, Datum};

type Operation = Interval<Cell>;

/// Judges a register whose written values are unique and not nil (Gibbons and Korach 1997, §4.2,
/// extended to compare-and-set and to crashed operations). Takes O(n log n) time.
pub(crate) fn attempt(_: &Cell, operations: &[Operation]) -> Attempt<Cell> {
    if operations.iter().any(|operation| matches!(operation.input, CellInput::Append(_))) {
        return Attempt::Undecided;
    }
    if operations.iter().all(Interval::is_pending) {
        return Attempt::Legal(Vec::new());
    }
    let clusters = match Clusters::of(operations) {
        Ok(clusters) => clusters,
        Err(obstacle) => return Attempt::Inapplicable(obstacle),
    };
    let conflict = match judge(&clusters) {
        Ok(order) => return Attempt::Legal(order),
        Err(conflict) => conflict,
    };
    conflict.map_or_else(
        || {
            let why = "every contradiction has too many operations to try every order";
            Attempt::Inapplicable(Obstacle::new(why, None))
        },
        Attempt::Impossible,
    )
}

/// A legal order, or else a conflict. The error is `None` if every conflict is too large.
fn judge(clusters: &Clusters<'_>) -> Result<Vec<usize>, Option<Vec<Operation>>> {
    let contradictions = Contradictions { clusters };
    if let Some(reader) = clusters.first_from_nowhere() {
        return Err(contradictions.nowhere(reader));
    }
    if let Some(cluster) = clusters.kept_without_source() {
        return Err(contradictions.found_nothing(cluster));
    }
    let chains = match clusters.chains() {
        Ok(chains) => chains,
        Err((one, other)) => return Err(contradictions.lost_update(one, other)),
    };
    if let Some(cluster) = chains.on_a_cycle(clusters) {
        return Err(contradictions.in_cycle(cluster));
    }
    let mut placed = Vec::with_capacity(clusters.operations.len());
    for (position, operation) in clusters.operations.iter().enumerate() {
        let (cluster, group) = match clusters.written[position] {
            NONE => (clusters.found[position], 1),
            cluster if clusters.took_effect(cluster) => (cluster, 0),
            _ => continue,
        };
        if cluster == NONE {
            continue;
        }
        let (block, depth) = chains.place(cluster);
        placed.push(Placed::new(operation, position, (block, 2 * depth + group)));
    }
    block_order(&mut placed, Some(0))
        .map_err(|conflict| contradictions.in_blocks(&placed, &chains, conflict))
}

/// Obstacle for a value that is not unique.
fn obstacle(value: &Datum, position: usize) -> Obstacle {
    let why = if *value == Datum::NIL {
        "nil is written, which is also the initial value"
    } else {
        "values are not unique: 2 operations write the same value"
    };
    Obstacle::new(why, Some(position))
}

#[cfg(test)]
mod tests;
