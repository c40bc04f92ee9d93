//! Judges lists that are read as a whole: the longest read determines the order of the appends.
//!
//! Every other read must be a prefix of the longest one. The forced-order lemma then decides.

use std::collections::{BTreeSet, HashMap};

use foldhash::fast::FixedState;
use tribunal_history::ValueId;

use super::forced_order::{Inversion, Ranked, forced_order};
use crate::Interval;
use crate::linearizability::algorithm::{Attempt, Obstacle};
use crate::models::append_list::{AppendList, ListOutput};

type Operation = Interval<AppendList>;

/// Judges a list whose elements are unique. Takes O(n log n + m) time, where m is the total length
/// of all reads.
///
/// *Exact.* In a legal order every read returns a prefix of the final list, and so a prefix of the
/// longest read L. This determines groups of operations: reads of the empty list, the append of the
/// first element of L, reads that return only this element, and so on. The last group contains the
/// completed appends that no read shows, in any order. Every order that keeps the groups is legal,
/// and every legal order keeps them, apart from crashed appends that no read shows; these can be
/// left out. [`forced_order`] decides whether real time allows the groups.
pub(crate) fn attempt(_: &AppendList, operations: &[Operation]) -> Attempt<AppendList> {
    let mut owners: Owners =
        HashMap::with_capacity_and_hasher(operations.len(), FixedState::with_seed(0x6c69_7374));
    for (position, operation) in operations.iter().enumerate() {
        if let Some(element) = operation.appended()
            && owners.insert(element, position).is_some()
        {
            let why = "elements are not unique: 2 operations append the same";
            return Attempt::Inapplicable(Obstacle::new(why, Some(position)));
        }
    }
    let longest = operations
        .iter()
        .enumerate()
        .filter_map(|(position, operation)| Some((operation.listed()?.len(), position)))
        .max_by_key(|(len, position)| (*len, std::cmp::Reverse(*position)))
        .map(|(_, position)| position);
    match (Lists { operations, owners, longest }).judge() {
        Ok(order) => Attempt::Legal(order),
        Err(conflict) => Attempt::Impossible(conflict),
    }
}

type Owners = HashMap<ValueId, usize, FixedState>;

struct Lists<'a> {
    operations: &'a [Operation],
    /// Operation that appends each element.
    owners: Owners,
    /// Position of one of the longest reads.
    longest: Option<usize>,
}

impl Lists<'_> {
    fn judge(&self) -> Result<Vec<usize>, Vec<Operation>> {
        let longest = self.longest();
        let mut ranked: Vec<Ranked> = Vec::with_capacity(self.operations.len());
        let mut shown = vec![false; self.operations.len()];
        for (place, element) in longest.iter().enumerate() {
            let owner = self.owners.get(element).copied();
            match owner.filter(|owner| !shown[*owner]) {
                None => return Err(self.conflict(self.longest.as_slice(), &[*element])),
                Some(owner) => {
                    shown[owner] = true;
                    let group = 2 * place as u32 + 1;
                    ranked.push(Ranked::new(&self.operations[owner], owner, group));
                }
            }
        }
        let last = 2 * longest.len() as u32 + 1;
        for (position, operation) in self.operations.iter().enumerate() {
            if let Some(seen) = operation.listed() {
                if !longest.starts_with(seen) {
                    return Err(self.fork(position, seen, longest));
                }
                ranked.push(Ranked::new(operation, position, 2 * seen.len() as u32));
            } else if operation.appended().is_some() && !operation.is_pending() && !shown[position]
            {
                ranked.push(Ranked::new(operation, position, last));
            }
        }
        forced_order(&mut ranked).map_err(|inversion| self.inversion(inversion))
    }

    /// Elements of the longest read.
    fn longest(&self) -> &[ValueId] {
        let elements = self.longest.and_then(|position| self.operations[position].listed());
        elements.map_or(&[], |elements| &**elements)
    }

    /// Conflict of two reads that agree up to some position and then show different elements.
    fn fork(&self, position: usize, seen: &[ValueId], longest: &[ValueId]) -> Vec<Operation> {
        let pair = seen.iter().zip(longest).find(|(one, other)| one != other);
        let (one, other) = pair.expect("invariant: the shorter is not a beginning of the longer");
        if !self.owners.contains_key(one) {
            return self.conflict(&[position], &[*one]);
        }
        self.conflict(&[&[position], self.longest.as_slice()].concat(), &[*one, *other])
    }

    /// Conflict of an operation `later` that ended before `earlier` began, although `later` must
    /// come after `earlier`.
    fn inversion(&self, Inversion { earlier, later }: Inversion) -> Vec<Operation> {
        let (first, second) = (&self.operations[earlier], &self.operations[later]);
        match (first.appended(), second.appended()) {
            // The longest read shows both elements in this order, or only the first one.
            (Some(one), Some(other)) => {
                self.conflict(&[&[earlier, later], self.longest.as_slice()].concat(), &[one, other])
            }
            (Some(element), None) | (None, Some(element)) => {
                self.conflict(&[earlier, later], &[element])
            }
            (None, None) => {
                let seen = first.listed().map_or(0, |seen| seen.len());
                self.conflict(&[earlier, later], self.longest().get(seen).copied().as_slice())
            }
        }
    }

    /// Conflict of these operations and the appends of the elements in `kept`; its reads show no
    /// other elements.
    fn conflict(&self, operations: &[usize], kept: &[ValueId]) -> Vec<Operation> {
        let owners = kept.iter().filter_map(|element| self.owners.get(element).copied());
        let positions: BTreeSet<usize> = operations.iter().copied().chain(owners).collect();
        let form = |position: usize| {
            let mut operation = self.operations[position].clone();
            if let Some(seen) = operation.listed() {
                let left: Vec<ValueId> =
                    seen.iter().copied().filter(|element| kept.contains(element)).collect();
                if left.len() < seen.len() {
                    operation.output = Some(ListOutput::Kept(left.into()));
                }
            }
            operation
        };
        let mut conflict: Vec<Operation> = positions.into_iter().map(form).collect();
        conflict.sort_by_key(|operation| (operation.begin, operation.call));
        conflict
    }
}

#[cfg(test)]
mod tests;
