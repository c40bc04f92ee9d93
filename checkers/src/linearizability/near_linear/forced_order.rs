//! The forced-order lemma: given the order in which operations must take effect, does real time
//! allow it?
//!
//! In some models the answers determine this order: revisions of a register, offsets of a log,
//! elements of a list, results of a fetch-and-add. Then linearizability is decided in linear time
//! after sorting (Gibbons and Korach 1997, Theorem 4.13). The lemma and its proof are at
//! `forced_order`. The caller must ensure that every order that keeps the groups is legal.
//!
//! A state that counts all earlier changes would not allow the few operations of a conflict alone.
//! So the callers weaken their results, for example to "at revision 7, however many writes came
//! before". `Model::is_reduction` checks that this is sound.

use crate::{Interval, Model};

/// An operation with the groups to which it may belong.
///
/// Groups are numbers, and every legal order keeps them: an operation comes after every operation
/// of a group below `low`, and before every operation of a group above `high`. If `low` and `high`
/// differ, the operation may belong to any group from `low` to `high`. An example is a read that
/// shows only a lower bound of the state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Ranked {
    /// Moment of the invocation.
    pub begin: u64,
    /// Moment by which the operation has taken effect.
    pub end: u64,
    /// Number that the caller uses for the operation.
    pub position: u32,
    /// First possible group.
    pub low: u32,
    /// Last possible group; at least `low`.
    pub high: u32,
}

impl Ranked {
    /// An operation that belongs to one group.
    pub(crate) fn new<M: Model>(operation: &Interval<M>, position: usize, group: u32) -> Ranked {
        Ranked::between(operation, position, (group, group))
    }

    /// An operation that belongs to any group from `low` to `high`.
    pub(crate) fn between<M: Model>(
        operation: &Interval<M>,
        position: usize,
        (low, high): (u32, u32),
    ) -> Ranked {
        let Interval { begin, end, .. } = *operation;
        Ranked { begin, end, position: position as u32, low, high }
    }
}

/// Two operations in contradiction: every legal order places `later` after `earlier`, but `later`
/// ended before `earlier` began.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Inversion {
    /// Position of the operation that must come first.
    pub earlier: usize,
    /// Position of the operation that must come second.
    pub later: usize,
}

/// Finds an order of `operations`, as positions, that keeps groups and real time. If there is none,
/// returns two operations that contradict each other: of the operations that ended too early, the
/// one that ended first, and an operation of the nearest earlier group that must come before it.
/// Sorts `operations`. Takes O(n log n) time.
///
/// **Lemma.** *There is such an order if and only if no two operations a, b have
/// `a.high < b.low` and `b.end < a.begin`.*
///
/// *Proof.* Such a pair rules every order out. If there is none, let E(g) be the last beginning of
/// the operations whose `high` is less than g, and give each operation the point p = max(begin,
/// E(low)). The point is in the operation's interval: if E(low) > end, the operation that began at
/// E(low) and this one were such a pair. Order the operations by p, then by `low`, then by
/// beginning. Real time is kept: if a ended before b began, p(a) ≤ a.end < b.begin ≤ p(b). Groups
/// are kept: if a.high < b.low, then a.begin ≤ E(b.low), and E(a.low) ≤ E(b.low) because E never
/// falls, so p(a) ≤ p(b), and a.low ≤ a.high < b.low decides if they are equal. ∎
///
/// An operation that never ended is part of the order, like all others. The caller must leave out
/// crashed operations that need not have taken effect.
pub(crate) fn forced_order(operations: &mut [Ranked]) -> Result<Vec<usize>, Inversion> {
    operations.sort_by_key(|operation| (operation.low, operation.begin));
    let ranged = operations.iter().any(|operation| operation.low < operation.high);
    let points = if ranged { Some(last_earlier_begins(operations)) } else { None };
    let mut first: Option<Ranked> = None;
    let mut check = |operation: &Ranked, earliest: u64| {
        if operation.end < earliest && first.is_none_or(|first| operation.end < first.end) {
            first = Some(*operation);
        }
    };
    match &points {
        Some(points) => {
            for (operation, point) in operations.iter().zip(points) {
                check(operation, *point);
            }
        }
        None => {
            let mut before = 0;
            for group in operations.chunk_by(|one, other| one.low == other.low) {
                for operation in group {
                    check(operation, before);
                }
                // Within a group, beginnings ascend.
                before = group.last().map_or(before, |last| last.begin.max(before));
            }
        }
    }
    if let Some(later) = first {
        return Err(inversion(operations, &later));
    }
    Ok(match points {
        None => operations.iter().map(|operation| operation.position as usize).collect::<Vec<_>>(),
        Some(points) => by_point(operations, &points),
    })
}

/// E(low) of the lemma for each operation: the last beginning of the operations that must come
/// before it. `operations` are sorted by `low`.
fn last_earlier_begins(operations: &[Ranked]) -> Vec<u64> {
    let mut ending: Vec<(u32, u64)> =
        operations.iter().map(|operation| (operation.high, operation.begin)).collect();
    ending.sort_unstable();
    let (mut at, mut latest) = (0, 0);
    operations
        .iter()
        .map(|operation| {
            while at < ending.len() && ending[at].0 < operation.low {
                latest = ending[at].1.max(latest);
                at += 1;
            }
            latest
        })
        .collect()
}

fn by_point(operations: &[Ranked], points: &[u64]) -> Vec<usize> {
    let mut order: Vec<(u64, u32, u64, u32)> = operations
        .iter()
        .zip(points)
        .map(|(one, point)| (one.begin.max(*point), one.low, one.begin, one.position))
        .collect();
    order.sort_unstable();
    order.into_iter().map(|(.., position)| position as usize).collect()
}

/// The contradiction of `later` with an operation of the nearest earlier group; if several
/// operations fit, with the one that ended first.
fn inversion(operations: &[Ranked], later: &Ranked) -> Inversion {
    let earlier = operations
        .iter()
        .filter(|earlier| earlier.high < later.low && later.end < earlier.begin)
        .max_by_key(|earlier| (earlier.high, std::cmp::Reverse(earlier.end)))
        .expect("invariant: some operation of an earlier group began after its end");
    Inversion { earlier: earlier.position as usize, later: later.position as usize }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::NEVER;
    use tribunal_history::{Random, Seed};

    fn ranked(operations: &[(u64, u64, u32, u32)]) -> Vec<Ranked> {
        operations
            .iter()
            .enumerate()
            .map(|(position, (begin, end, low, high))| Ranked {
                begin: *begin,
                end: *end,
                position: position as u32,
                low: *low,
                high: *high,
            })
            .collect()
    }

    fn precedes(one: &Ranked, other: &Ranked) -> bool {
        one.end < other.begin || one.high < other.low
    }

    fn is_valid_order(operations: &[Ranked], order: &[usize]) -> bool {
        let all = (0..operations.len()).all(|position| order.contains(&position));
        let pairs = |from: usize| order[from + 1..].iter().map(move |later| (order[from], *later));
        all && order.len() == operations.len()
            && (0..order.len())
                .flat_map(pairs)
                .all(|(one, other)| !precedes(&operations[other], &operations[one]))
    }

    /// Whether an order exists: repeatedly removes an operation that no remaining one must precede.
    fn has_order(operations: &[Ranked]) -> bool {
        let mut left: Vec<&Ranked> = operations.iter().collect();
        while !left.is_empty() {
            let free = |one: &&Ranked| left.iter().all(|other| !precedes(other, one));
            let Some(next) = left.iter().position(free) else { return false };
            left.remove(next);
        }
        true
    }

    fn random(random: &mut Random, ranges: bool) -> Vec<Ranked> {
        let count = random.between(1, 7);
        let mut moments: Vec<u64> = (1..=2 * count).collect();
        random.shuffle(&mut moments);
        let operations: Vec<_> = moments
            .chunks(2)
            .map(|pair| {
                let (begin, end) = (pair[0].min(pair[1]), pair[0].max(pair[1]));
                let end = if random.chance(1, 8) { NEVER } else { end };
                let low = random.below(4) as u32;
                let high = low + if ranges { random.below(3) as u32 } else { 0 };
                (begin, end, low, high)
            })
            .collect();
        ranked(&operations)
    }

    #[test]
    fn random_groups_agree_with_the_oracle() {
        let mut draw = Seed(21).random();
        let (mut ordered, rounds) = (0, 20_000);
        for round in 0..rounds {
            let operations = random(&mut draw, round % 2 == 0);
            let result = forced_order(&mut operations.clone());
            assert_eq!(result.is_ok(), has_order(&operations), "{operations:?}");
            match result {
                Ok(order) => {
                    assert!(is_valid_order(&operations, &order), "{order:?} of {operations:?}");
                    ordered += 1;
                }
                Err(Inversion { earlier, later }) => {
                    let (earlier, later) = (&operations[earlier], &operations[later]);
                    assert!(earlier.high < later.low && later.end < earlier.begin);
                }
            }
        }
        assert!(ordered > rounds / 10 && ordered < rounds * 9 / 10, "{ordered} of {rounds}");
    }

    #[test]
    fn an_inversion_names_the_nearest_earlier_group() {
        // The last operation ended before both others began; the group of the second one is nearer.
        let inverted = forced_order(&mut ranked(&[(5, 6, 0, 0), (7, 8, 1, 1), (1, 2, 2, 2)]));
        assert_eq!(inverted, Err(Inversion { earlier: 1, later: 2 }));
    }

    #[test]
    fn an_empty_history_has_an_order() {
        assert_eq!(forced_order(&mut []), Ok(Vec::new()));
    }
}
