//! Judges numbers with fetch-and-add: the numbers returned determine the order.
//!
//! The number only grows, so operations are ordered by the value they returned. The forced-order
//! lemma then decides.
//!
//! If crashed operations add different amounts and must explain a difference, that is a subset-sum
//! problem, and the algorithm does not apply.

use super::forced_order::{Inversion, Ranked, forced_order};
use crate::Interval;
use crate::linearizability::algorithm::{Attempt, Obstacle};
use crate::models::fetch_and_add::{FetchAndAdd, FetchAndAddInput, FetchAndAddOutput};

type Operation = Interval<FetchAndAdd>;

/// Judges a number to which only positive amounts are added. If the answers show that crashed
/// operations took effect, applies only if all crashed operations add the same amount. Takes O(n
/// log n) time.
///
/// *Exact.* In a legal order each completed fetch-and-add raises the number. So operations are
/// ordered by the value they returned, and reads of a value come before the fetch-and-add that
/// returned it. No order is legal if two fetch-and-adds returned the same value, or if one returned
/// a value that another one had skipped.
///
/// If an operation leaves the value u and the next known value is w > u, crashed operations added
/// the difference. If each of them adds d, exactly (w − u) / d are needed, and they must have begun
/// before the first end of the operations that follow. A crashed operation that fits one gap fits
/// every later one too, so they are used in the order in which they began. The others are left out.
/// [`forced_order`] decides whether real time allows the order.
pub(crate) fn attempt(_: &FetchAndAdd, operations: &[Operation]) -> Attempt<FetchAndAdd> {
    let is_unsupported = |operation: &Operation| {
        let adds = operation.input != FetchAndAddInput::Read;
        adds && operation.adds() <= 0
    };
    if let Some(unsupported) = operations.iter().position(is_unsupported) {
        let why = "an operation adds zero or a negative number";
        return Attempt::Inapplicable(Obstacle::new(why, Some(unsupported)));
    }
    let sums = Sums::of(operations);
    if let Err(conflict) = sums.check_completed() {
        return Attempt::Impossible(conflict);
    }
    match sums.order() {
        Ok(order) => Attempt::Legal(order),
        Err(UnfilledGap::Alone(position)) => {
            Attempt::Impossible(vec![operations[position].clone()])
        }
        Err(UnfilledGap::Doubt(obstacle)) => Attempt::Inapplicable(obstacle),
    }
}

/// Reason why a gap between two values cannot be filled.
enum UnfilledGap {
    /// No operation that began in time can have led to the value that this operation returned.
    Alone(usize),
    /// The effect of the crashed operations is unclear.
    Doubt(Obstacle),
}

struct Sums<'a> {
    operations: &'a [Operation],
    /// Completed operations, sorted by the value they returned; for equal values, reads come first.
    /// Each entry is the value, whether the operation adds, and the operation's position.
    answers: Vec<(i64, bool, u32)>,
    /// Crashed fetch-and-adds, in the order in which they began.
    crashed: Vec<usize>,
}

impl<'a> Sums<'a> {
    fn of(operations: &'a [Operation]) -> Sums<'a> {
        let mut answers = Vec::with_capacity(operations.len());
        let mut crashed = Vec::new();
        for (position, operation) in operations.iter().enumerate() {
            let adds = operation.adds() > 0;
            match operation.was() {
                Some(was) => answers.push((was, adds, position as u32)),
                None if adds && operation.is_pending() => crashed.push(position),
                None => {}
            }
        }
        answers.sort_unstable();
        crashed.sort_by_key(|position| operations[*position].begin);
        Sums { operations, answers, crashed }
    }

    /// Conflict of these operations. Each answer becomes a value that the number had reached, so
    /// the conflict may leave out the additions before it.
    fn conflict(&self, positions: &[usize]) -> Vec<Operation> {
        let reduced = |position: &usize| {
            let mut operation = self.operations[*position].clone();
            operation.output = operation.was().map(FetchAndAddOutput::Reached);
            operation
        };
        let mut conflict: Vec<Operation> = positions.iter().map(reduced).collect();
        conflict.sort_by_key(|operation| (operation.begin, operation.call));
        conflict
    }

    /// Checks the completed operations alone. Fails with a conflict if they contradict each other
    /// whatever the crashed ones did.
    fn check_completed(&self) -> Result<(), Vec<Operation>> {
        if let Some((was, _, position)) = self.answers.first()
            && *was < 0
        {
            return Err(self.conflict(&[*position as usize]));
        }
        // Greatest value that an operation has left so far, and that operation.
        let mut most: Option<(i128, u32)> = None;
        for (was, adds, position) in &self.answers {
            if let Some((left, other)) = most
                && i128::from(*was) < left
            {
                return Err(self.conflict(&[other as usize, *position as usize]));
            }
            if *adds {
                let more = self.operations[*position as usize].adds();
                most = Some((i128::from(*was) + i128::from(more), *position));
            }
        }
        let mut group = 0;
        let ranked = self.answers.chunk_by(|one, other| (one.0, one.1) == (other.0, other.1));
        let mut ranked: Vec<Ranked> = ranked
            .flat_map(|same| {
                group += 1;
                same.iter().map(move |(.., position)| (*position as usize, group))
            })
            .map(|(position, group)| Ranked::new(&self.operations[position], position, group))
            .collect();
        forced_order(&mut ranked)
            .map(drop)
            .map_err(|Inversion { earlier, later }| self.conflict(&[earlier, later]))
    }

    /// A legal order, if the crashed operations can fill the gaps between the values.
    fn order(&self) -> Result<Vec<usize>, UnfilledGap> {
        let ends: Vec<u64> = self.first_ends();
        let mut groups: Vec<(usize, u32)> = Vec::with_capacity(self.operations.len());
        let (mut sum, mut used, mut group) = (0_i128, 0, 0);
        let mut at = 0;
        for same in self.answers.chunk_by(|one, other| (one.0, one.1) == (other.0, other.1)) {
            let was = i128::from(same[0].0);
            while sum < was {
                let next = self.next(same, was - sum, (used, ends[at]))?;
                group += 1;
                groups.push((next, group));
                sum += i128::from(self.operations[next].adds());
                used += 1;
            }
            group += 1;
            groups.extend(same.iter().map(|(.., position)| (*position as usize, group)));
            let (_, _, last) = same[same.len() - 1];
            sum += i128::from(self.operations[last as usize].adds());
            at += same.len();
        }
        let ranked = groups
            .into_iter()
            .map(|(position, group)| Ranked::new(&self.operations[position], position, group));
        forced_order(&mut ranked.collect::<Vec<_>>()).map_err(|_| {
            UnfilledGap::Doubt(Obstacle::new("crashed operations began too late", None))
        })
    }

    /// For each index in `answers`, the first end of the operations at this and later indices.
    fn first_ends(&self) -> Vec<u64> {
        let mut first = u64::MAX;
        let mut ends: Vec<u64> = self
            .answers
            .iter()
            .rev()
            .map(|(.., position)| {
                first = self.operations[*position as usize].end.min(first);
                first
            })
            .collect();
        ends.reverse();
        ends
    }

    /// The crashed operation to apply next. `missing` is the amount still to be added before the
    /// operations `same`, `used` the number of crashed operations applied so far, and `end` the
    /// first end of the operations that follow.
    fn next(
        &self,
        same: &[(i64, bool, u32)],
        missing: i128,
        (used, end): (usize, u64),
    ) -> Result<usize, UnfilledGap> {
        let doubt = |why: &str, position| UnfilledGap::Doubt(Obstacle::new(why, Some(position)));
        let first = same.iter().map(|(.., position)| *position as usize);
        let first = first.min_by_key(|position| self.operations[*position].end);
        let alone = first.expect("invariant: an operation returned the next value");
        let limit = self.operations[alone].end;
        match self.crashed.first() {
            Some(crashed) if self.operations[*crashed].begin <= limit => {}
            _ => return Err(UnfilledGap::Alone(alone)),
        }
        let amount = self.operations[self.crashed[0]].adds();
        let other = |position: &&usize| self.operations[**position].adds() != amount;
        if let Some(other) = self.crashed.iter().find(other) {
            return Err(doubt("crashed operations add different amounts", *other));
        }
        let next = self.crashed.get(used).filter(|next| self.operations[**next].begin <= end);
        match next {
            Some(next) if missing >= i128::from(amount) => Ok(*next),
            _ => Err(doubt("crashed operations do not explain a value that was returned", alone)),
        }
    }
}

#[cfg(test)]
mod tests;
