//! Turns contradictions between numbered changes into conflicts: a few operations that have no
//! legal order by themselves.

use std::collections::{BTreeMap, BTreeSet};

use super::{Changes, Failure, Numbered};
use crate::linearizability::algorithm::Obstacle;
use crate::linearizability::near_linear::gaps::Gap;
use crate::{Confirmation, Interval, confirm};

/// Largest number of operations in a conflict that contains crashed operations.
const CONFLICT_MAX: usize = 12;

impl<M: Numbered> Changes<'_, M> {
    /// Conflict for the last of `gaps`, which no crashed operation can fill. If a read showed the
    /// value of this gap, the conflict contains the reads that showed this value in any gap: there
    /// are more such gaps than crashed operations that can fill them.
    pub(super) fn unfilled(&self, gaps: &[Gap]) -> Failure<M> {
        let last = gaps.last().expect("invariant: some gap is left over");
        let same = gaps.iter().filter(|gap| gap.value.is_some() && gap.value == last.value);
        let shown = same.filter_map(|gap| {
            let (_, read) = self.shown.get(&u64::from(gap.version))?;
            Some((*read, u64::from(gap.version)))
        });
        let (reads, kept): (Vec<usize>, Vec<u64>) = shown.take(CONFLICT_MAX).unzip();
        match self.conflict(&reads, &kept) {
            Failure::Doubt(Obstacle { why, example }) => {
                let reached = u64::from(last.version) + 1;
                let is_later = |operation| M::effect(operation).length() > reached;
                let later = self.operations.iter().position(is_later);
                Failure::Doubt(Obstacle { why, example: later.or(example) })
            }
            conflict @ Failure::Conflict(_) => conflict,
        }
    }

    /// Conflict of the operations at `positions`. Of the changes that their answers show, only
    /// those in `kept` remain, and the conflict also contains the operations that made these.
    /// Lower bounds replace exact numbers, so the conflict may leave out other changes. The result
    /// is [`Failure::Doubt`] if the conflict contains crashed operations and trying every order
    /// does not confirm it.
    pub(crate) fn conflict(&self, positions: &[usize], kept: &[u64]) -> Failure<M> {
        let (conflict, crashed) = self.forms(positions, kept);
        let is_confirmed = || {
            conflict.len() <= CONFLICT_MAX
                && self.model.is_reduction(&conflict, self.operations)
                && confirm(self.model, &conflict) == Confirmation::Confirmed
        };
        if !conflict.is_empty() && (!crashed || is_confirmed()) {
            return Failure::Conflict(conflict);
        }
        Failure::Doubt(Obstacle::new(M::AMBIGUOUS, positions.first().copied()))
    }

    /// Operations of the conflict that [`Changes::conflict`] returns, and whether it contains
    /// crashed operations that may have made a change.
    pub(crate) fn forms(&self, positions: &[usize], kept: &[u64]) -> (Vec<Interval<M>>, bool) {
        let own = positions.iter().filter_map(|at| M::effect(&self.operations[*at]).number());
        let kept: Vec<u64> = kept.iter().copied().chain(own).collect();
        let mut all: BTreeSet<usize> = positions.iter().copied().collect();
        // Crashed operations, each with a change that it may have made.
        let mut crashed: BTreeMap<usize, u64> = BTreeMap::new();
        for position in positions {
            let operation = &self.operations[*position];
            for (number, value) in
                M::shown_changes(operation).filter(|(number, _)| kept.contains(number))
            {
                match self.makers.get(&number) {
                    Some(maker) => drop(all.insert(*maker)),
                    None => {
                        for maker in self.crashed_writers(value, operation.end) {
                            crashed.entry(maker).or_insert(number);
                        }
                    }
                }
            }
        }
        all.extend(crashed.keys().copied());
        let form = |position: &usize| {
            M::reduced_form(&self.operations[*position], &kept, crashed.get(position).copied())
        };
        let mut conflict: Vec<Interval<M>> = all.iter().map(form).collect();
        conflict.sort_by_key(|operation| (operation.begin, operation.call));
        (conflict, !crashed.is_empty())
    }
}
