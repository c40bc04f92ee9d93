//! Judges objects that number their changes: the numbers determine the order of the changes.
//!
//! A log numbers its messages (offsets), a versioned register its writes (revisions). Each read
//! comes after the changes that it shows and before the next change. The forced-order lemma then
//! decides.
//!
//! If crashed operations explain some missing numbers but not all, a small conflict may not exist.
//! The algorithm then leaves the history to the search.

mod conflict;
mod model;

use std::collections::HashMap;

use foldhash::fast::FixedState;
use tribunal_history::ValueId;

use super::forced_order::{Ranked, forced_order};
use super::gaps::{Crashed, Gap, fill};
use crate::Interval;
use crate::linearizability::algorithm::{Attempt, Obstacle};

pub(crate) use model::{Effect, Numbered};

type Map<K, V> = HashMap<K, V, FixedState>;

/// Judges an object that numbers its changes. Takes O(n log n + m) time, where m is the sum of the
/// numbers of changes that the reads show.
///
/// *Exact.* In a legal order the changes are sorted by number, and each read comes after as many
/// changes as its answer allows. No order is legal if two operations made the same change, if two
/// answers show different values for it, or if an answer is impossible by itself. Otherwise every
/// such order is legal.
///
/// Changes that no completed operation made were made by crashed operations; [`fill`] finds out
/// whether there are enough of them. Other crashed operations are left out, because they can take
/// effect after the last known change. [`forced_order`] decides whether real time allows the order;
/// it also handles reads whose answers allow several places.
pub(crate) fn attempt<M: Numbered>(model: &M, operations: &[Interval<M>]) -> Attempt<M> {
    match Changes::of(model, operations).and_then(|changes| changes.judge()) {
        Ok(order) => Attempt::Legal(order),
        Err(Failure::Conflict(conflict)) => Attempt::Impossible(conflict),
        Err(Failure::Doubt(obstacle)) => Attempt::Inapplicable(obstacle),
    }
}

/// Reason why no legal order was found.
pub(crate) enum Failure<M: Numbered> {
    /// These operations have no legal order by themselves.
    Conflict(Vec<Interval<M>>),
    /// The algorithm does not apply.
    Doubt(Obstacle),
}

/// The changes of a history, by number and by value.
pub(crate) struct Changes<'a, M: Numbered> {
    model: &'a M,
    pub(super) operations: &'a [Interval<M>],
    /// Completed operation that made each change.
    makers: Map<u64, usize>,
    /// For each change without a completed operation: the value that a read showed, and the read
    /// that ended first.
    shown: Map<u64, (ValueId, usize)>,
    /// Crashed operations that write each value.
    crashed: Map<ValueId, Vec<usize>>,
    /// Positions of all crashed operations that write.
    crashed_writes: Vec<usize>,
    /// First beginning of a crashed operation that writes.
    first_crashed: u64,
    /// Number of changes that the answers prove.
    length: u64,
}

impl<'a, M: Numbered> Changes<'a, M> {
    pub(super) fn of(
        model: &'a M,
        operations: &'a [Interval<M>],
    ) -> Result<Changes<'a, M>, Failure<M>> {
        let map = || FixedState::with_seed(0x6e75_6d62);
        let mut changes = Changes {
            model,
            operations,
            makers: HashMap::with_capacity_and_hasher(operations.len() / 2, map()),
            shown: HashMap::with_hasher(map()),
            crashed: HashMap::with_hasher(map()),
            crashed_writes: Vec::new(),
            first_crashed: u64::MAX,
            length: 0,
        };
        let mut twice = None;
        for (position, operation) in operations.iter().enumerate() {
            if M::is_absurd(operation) {
                return Err(Failure::Conflict(vec![operation.clone()]));
            }
            let effect = M::effect(operation);
            changes.length = effect.length().max(changes.length);
            match effect {
                Effect::Change(_, Some(number)) => {
                    let other = changes.makers.insert(number, position);
                    twice = twice.or(other.map(|other| [other, position]));
                }
                Effect::Change(value, None) => {
                    changes.crashed.entry(value).or_default().push(position);
                    changes.crashed_writes.push(position);
                    changes.first_crashed = operation.begin.min(changes.first_crashed);
                }
                Effect::Read(..) | Effect::Nothing => {}
            }
        }
        if let Some(twice) = twice {
            return Err(changes.conflict(&twice, &[]));
        }
        for position in 0..operations.len() {
            changes.check_answer(position)?;
        }
        Ok(changes)
    }

    /// Checks that the changes that an operation needs and shows can have happened by its end.
    fn check_answer(&mut self, position: usize) -> Result<(), Failure<M>> {
        let operations: &'a [Interval<M>] = self.operations;
        let operation = &operations[position];
        if let Some(needed) = M::required_change(operation)
            && !self.makers.contains_key(&needed)
            && self.first_crashed > operation.end
        {
            return Err(Failure::Conflict(vec![operation.clone()]));
        }
        for (number, value) in M::shown_changes(operation) {
            if let Some(maker) = self.makers.get(&number) {
                if M::effect(&operations[*maker]).written() != Some(value) {
                    return Err(self.conflict(&[position, *maker], &[number]));
                }
                continue;
            }
            let (known, first) = *self.shown.entry(number).or_insert((value, position));
            let is_written = self.crashed_writers(value, operation.end).next().is_some();
            if known != value && (is_written || M::REPORTS_TWO_VALUES) {
                return Err(self.conflict(&[position, first], &[number]));
            }
            if !is_written {
                return Err(self.conflict(&[position], &[number]));
            }
            if operation.end < operations[first].end {
                self.shown.insert(number, (value, position));
            }
        }
        Ok(())
    }

    /// Crashed operations that write the value and began before `end`.
    fn crashed_writers(&self, value: ValueId, end: u64) -> impl Iterator<Item = usize> {
        let crashed = self.crashed.get(&value).map_or(&[][..], |crashed| &crashed[..]);
        crashed.iter().copied().filter(move |at| self.operations[*at].begin < end)
    }

    fn judge(&self) -> Result<Vec<usize>, Failure<M>> {
        let count = self.makers.len() + self.crashed_writes.len();
        if self.length > count as u64 {
            let why = M::too_few_changes(count, self.length);
            return Err(Failure::Doubt(Obstacle::new(why, None)));
        }
        let mut ranked: Vec<Ranked> = Vec::with_capacity(self.operations.len());
        for (position, operation) in self.operations.iter().enumerate() {
            let groups = self.groups(operation);
            ranked.extend(groups.map(|groups| Ranked::between(operation, position, groups)));
        }
        let order = forced_order(&mut ranked).map_err(|inversion| M::inversion(self, inversion))?;
        if self.makers.len() as u64 == self.length {
            return Ok(order);
        }
        let gaps = self.gaps(&ranked);
        let crashed: Vec<Crashed> =
            self.crashed_writes.iter().filter_map(|position| self.candidate(*position)).collect();
        let made = fill(&gaps, &crashed).map_err(|gap| self.unfilled(&gaps[..=gap]))?;
        for (number, position) in made {
            ranked.push(Ranked::new(&self.operations[position], position, 2 * number + 1));
        }
        forced_order(&mut ranked)
            .map_err(|_| Failure::Doubt(Obstacle::new("crashed operations began too late", None)))
    }

    /// Groups to which an operation may belong. Change k is group 2k + 1; a read after n changes is
    /// group 2n. `None` for crashed operations.
    fn groups(&self, operation: &Interval<M>) -> Option<(u32, u32)> {
        match M::effect(operation) {
            Effect::Change(_, number) => {
                let group = 2 * number? as u32 + 1;
                Some((group, group))
            }
            Effect::Read(least, most) => Some((2 * least as u32, 2 * most.min(self.length) as u32)),
            Effect::Nothing => None,
        }
    }

    /// The crashed operation as a candidate for a gap.
    fn candidate(&self, position: usize) -> Option<Crashed> {
        let operation = &self.operations[position];
        let (value, begin) = (M::effect(operation).written()?, operation.begin);
        Some(Crashed { position, value, begin, only: M::only_change(operation) })
    }

    /// Changes that no completed operation made, each with the first end of the operations that
    /// must come after the change. `ranked` must be sorted by group.
    fn gaps(&self, ranked: &[Ranked]) -> Vec<Gap> {
        let mut gaps = Vec::new();
        let mut end = u64::MAX;
        let mut behind = ranked.iter().rev().peekable();
        for version in (0..self.length as u32).rev() {
            while let Some(next) = behind.next_if(|next| next.low > 2 * version + 1) {
                end = next.end.min(end);
            }
            let number = u64::from(version);
            if !self.makers.contains_key(&number) {
                let value = self.shown.get(&number).map(|(value, _)| *value);
                gaps.push(Gap { version, value, end });
            }
        }
        gaps.reverse();
        gaps
    }
}
