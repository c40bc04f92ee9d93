//! Replaces moments by distinct odd numbers in the same order, so that there is a free moment
//! between any two.

use crate::linearizability::interval::{NEVER, moment};
use crate::{Interval, Model};

use super::{Decision, Ground, Ruling};

/// Copies of operations, with distinct odd numbers as moments. The algorithms and the normal form
/// need a free moment before each event. The copies precede and overlap each other as the original
/// operations do.
pub(crate) struct SpacedMoments<M: Model> {
    pub(crate) operations: Vec<Interval<M>>,
    /// The original moments, in ascending order.
    moments: Vec<u64>,
}

/// Beginning or end of an operation. At one moment, beginnings come first, because operations that
/// touch overlap.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Edge {
    Begin(usize),
    End(usize),
}

impl<M: Model> SpacedMoments<M> {
    /// Copies the operations with new moments; `None` if their moments are distinct odd numbers
    /// already. Takes O(n log n) time.
    ///
    /// # Panics
    /// If an operation ends before it begins, if its beginning is [`NEVER`], or if calls do not
    /// ascend.
    pub(crate) fn of(operations: &[Interval<M>]) -> Option<SpacedMoments<M>> {
        let edges =
            edges(operations.iter().map(|it| (it.begin, it.end, it.call)).collect::<Vec<_>>())?;
        let mut operations = operations.to_vec();
        for (rank, (_, edge)) in (0..).zip(&edges) {
            match edge {
                Edge::Begin(position) => operations[*position].begin = moment(rank),
                Edge::End(position) => operations[*position].end = moment(rank),
            }
        }
        let moments: Vec<_> = edges.into_iter().map(|(at, _)| at).collect();
        Some(SpacedMoments { operations, moments })
    }

    /// Translates a decision back to the original moments. A [`Ground::Core`] keeps the new
    /// moments: it may also contain moments between them, which have no original.
    pub(super) fn restore(&self, mut decision: Decision<M>) -> Decision<M> {
        if let Ruling::Impossible(Ground::Until(until) | Ground::Part(_, until)) =
            &mut decision.ruling
        {
            *until = self.original(*until);
        }
        decision
    }

    /// Original value of a moment.
    fn original(&self, moment: u64) -> u64 {
        let rank = usize::try_from(moment / 2).unwrap_or(usize::MAX);
        self.moments.get(rank).copied().unwrap_or(NEVER)
    }
}

/// Beginnings and ends in order; `None` if all moments are distinct odd numbers. Each operation is
/// given as its beginning, end and call.
fn edges(operations: Vec<(u64, u64, usize)>) -> Option<Vec<(u64, Edge)>> {
    let mut edges = Vec::with_capacity(2 * operations.len());
    for (position, (begin, end, call)) in operations.iter().copied().enumerate() {
        assert!(begin < NEVER, "operation {position} has no beginning");
        let before = position.checked_sub(1).map(|before| operations[before].2);
        assert!(before.is_none_or(|before| before < call), "calls ascend; {call} does not");
        assert!(begin <= end, "operation {position} ends at {end} before it begins at {begin}");
        edges.push((begin, Edge::Begin(position)));
        if end != NEVER {
            edges.push((end, Edge::End(position)));
        }
    }
    edges.sort_unstable();
    let has_room = |pair: &[(u64, Edge)]| pair[0].0 < pair[1].0;
    let is_odd = |(at, _): &(u64, Edge)| at % 2 == 1;
    let are_apart = edges.windows(2).all(has_room) && edges.iter().all(is_odd);
    (!are_apart).then_some(edges)
}
