//! Order of accesses: session order, and pairs with a reason for each.

use std::collections::VecDeque;

use super::read_sources::ReadSources;
use super::trace::Trace;
use crate::structures::adjacent::Adjacent;

/// Reason why one access precedes another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Why {
    /// The later access read the value that the earlier one wrote.
    ReadsFrom,
    /// Both write the key, and the earlier one precedes this access, which read the value of the
    /// later one.
    Overwritten(u32),
    /// The earlier access read the value of this write, and the later one replaces that value.
    Replaced(u32),
    /// The earlier access read the initial value of the key, and the later one writes the key.
    Unwritten,
}

/// Statement that access `from` precedes access `to`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Pair {
    pub from: u32,
    pub to: u32,
    pub why: Why,
}

/// Session order and inferred pairs. Every pair follows from session order and earlier pairs.
pub(crate) struct Relation<'a> {
    pub trace: &'a Trace<'a>,
    /// Pairs in the order in which they were inferred.
    pub pairs: Vec<Pair>,
}

/// Step of a path from one access to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hop {
    /// Session order, over any number of accesses.
    Session(u32, u32),
    /// Pair with this number.
    Pair(u32),
}

impl<'a> Relation<'a> {
    /// Relation of session order and reads-from, without the readers that `counts` excludes.
    pub(crate) fn causal(
        read_sources: &'a ReadSources<'a>,
        counts: impl Fn(usize) -> bool,
    ) -> Relation<'a> {
        let trace = &read_sources.trace;
        let pair = |reader: usize| -> Option<Pair> {
            let writer = read_sources.source(reader).filter(|_| counts(reader))?;
            // Session order implies this pair already.
            let implied = trace.is_earlier(writer, reader);
            let (from, to) = (writer as u32, reader as u32);
            (!implied).then_some(Pair { from, to, why: Why::ReadsFrom })
        };
        Relation { trace, pairs: (0..trace.len()).filter_map(pair).collect() }
    }

    /// Index of the pairs by the access at which they end.
    pub(crate) fn incoming(&self) -> Adjacent {
        Adjacent::by(self.trace.len(), &self.pairs, |pair| pair.to)
    }

    /// Index of the pairs by the access at which they begin.
    pub(crate) fn outgoing(&self) -> Adjacent {
        Adjacent::by(self.trace.len(), &self.pairs, |pair| pair.from)
    }

    /// Approximate number of bytes of the pairs with their two indexes.
    pub(crate) fn bytes(&self) -> usize {
        self.pairs.len() * (size_of::<Pair>() + 8) + self.trace.len() * 20
    }

    /// Order of all accesses that respects session order and every pair.
    ///
    /// Kahn's algorithm; O(n + pairs).
    ///
    /// # Errors
    ///
    /// If there is no such order: the steps of a cycle.
    pub(crate) fn order(&self) -> Result<Vec<u32>, Vec<Hop>> {
        let count = self.trace.len();
        let outgoing = self.outgoing();
        let mut waiting: Vec<u32> =
            (0..count).map(|access| u32::from(self.trace.previous(access).is_some())).collect();
        for pair in &self.pairs {
            waiting[pair.to as usize] += 1;
        }
        let mut order: Vec<u32> =
            (0..count as u32).filter(|access| waiting[*access as usize] == 0).collect();
        let mut done = 0;
        while done < order.len() {
            let access = order[done] as usize;
            done += 1;
            let mut reach = |later: usize| {
                waiting[later] -= 1;
                if waiting[later] == 0 {
                    order.push(later as u32);
                }
            };
            if access + 1 < count && self.trace.is_earlier(access, access + 1) {
                reach(access + 1);
            }
            for number in outgoing.of(access) {
                reach(self.pairs[*number as usize].to as usize);
            }
        }
        if order.len() == count { Ok(order) } else { Err(self.cycle(&waiting)) }
    }

    /// Cycle among the accesses that could not be ordered. The function finds one cycle, then
    /// searches for a short cycle through each of its pairs, and returns the shortest.
    fn cycle(&self, waiting: &[u32]) -> Vec<Hop> {
        // Each remaining access waits for another remaining one: through a pair if possible,
        // otherwise through session order.
        const NONE: u32 = u32::MAX;
        let mut by = vec![NONE; waiting.len()];
        for (number, pair) in self.pairs.iter().enumerate() {
            if waiting[pair.from as usize] > 0 && by[pair.to as usize] == NONE {
                by[pair.to as usize] = number as u32;
            }
        }
        let before = |access: usize| match by[access] {
            NONE => access - 1,
            number => self.pairs[number as usize].from as usize,
        };
        let mut access = waiting.iter().position(|count| *count > 0).unwrap_or_default();
        for _ in 0..waiting.len() {
            access = before(access);
        }
        let mut pairs = Vec::new();
        let start = access;
        loop {
            if by[access] != NONE {
                pairs.push(by[access]);
            }
            access = before(access);
            if access == start {
                break;
            }
        }
        let incoming = self.incoming();
        let mut best: Option<Vec<Hop>> = None;
        for number in pairs.iter().take(SHORTER_CYCLE_SEARCHES_MAX) {
            let Pair { from, to, .. } = self.pairs[*number as usize];
            let path = self.path(&incoming, to as usize, from as usize, u32::MAX);
            if let Some(mut hops) = path {
                hops.insert(0, Hop::Pair(*number));
                if best.as_ref().is_none_or(|best| hops.len() < best.len()) {
                    best = Some(hops);
                }
            }
        }
        best.unwrap_or_default()
    }

    /// Path with the fewest pairs from one access to another. It uses only pairs with numbers below
    /// `limit`.
    ///
    /// Breadth-first search backwards from the end, in which session order costs nothing; O(n +
    /// pairs).
    pub(crate) fn path(
        &self,
        incoming: &Adjacent,
        from: usize,
        to: usize,
        limit: u32,
    ) -> Option<Vec<Hop>> {
        const UNSEEN: u32 = u32::MAX;
        const SESSION: u32 = u32::MAX - 1;
        const END: u32 = u32::MAX - 2;
        let limit = limit.min(END);
        // Next step of each access towards the end.
        let mut onward = vec![UNSEEN; self.trace.len()];
        let mut todo: VecDeque<(usize, u32)> = VecDeque::from([(to, END)]);
        while let Some((access, how)) = todo.pop_front() {
            if onward[access] != UNSEEN {
                continue;
            }
            onward[access] = how;
            if access == from {
                return Some(self.hops(from, to, &onward, SESSION));
            }
            for number in incoming.of(access).iter().filter(|number| **number < limit) {
                todo.push_back((self.pairs[*number as usize].from as usize, *number));
            }
            if let Some(previous) = self.trace.previous(access) {
                todo.push_front((previous, SESSION));
            }
        }
        None
    }

    fn hops(&self, from: usize, to: usize, onward: &[u32], session: u32) -> Vec<Hop> {
        let mut hops = Vec::new();
        let mut access = from;
        while access != to {
            if onward[access] == session {
                let start = access;
                while access != to && onward[access] == session {
                    access += 1;
                }
                hops.push(Hop::Session(start as u32, access as u32));
            } else {
                hops.push(Hop::Pair(onward[access]));
                access = self.pairs[onward[access] as usize].to as usize;
            }
        }
        hops
    }

    /// First and last access of a hop.
    pub(crate) fn ends(&self, hop: Hop) -> (usize, usize) {
        match hop {
            Hop::Session(from, to) => (from as usize, to as usize),
            Hop::Pair(number) => {
                let Pair { from, to, .. } = self.pairs[number as usize];
                (from as usize, to as usize)
            }
        }
    }
}

/// Maximum number of pairs of a cycle for which a shorter cycle is searched.
const SHORTER_CYCLE_SEARCHES_MAX: usize = 64;
