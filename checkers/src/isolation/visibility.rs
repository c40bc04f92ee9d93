//! Levels at which a transaction must see certain others: monotonic atomic view, read atomic and
//! causal.
//!
//! If a transaction reads a key from one write and must see another write of this key, the other
//! write comes first. The level holds if these orders and the dependencies have no cycle (Biswas
//! and Enea, *On the Complexity of Checking Transactional Consistency*, OOPSLA 2019).
//!
//! A transaction that reads a list sees the transactions of all its elements.

mod causes;
mod direct;

use std::collections::{BTreeMap, VecDeque};

use super::decide;
use super::decide::{Analysis, Meter, Obstacle, Sorted, graph_of};
use super::dependencies::{Dependencies, Hop, process_predecessors};
use super::groups::NONE;
use super::level::Base;
use super::proof::{Basis, Choice, Edge, Proof, Reason};
use super::reads::{INITIAL, Reads};
use super::transactions::{Datatype, Transactions};
use super::versions::Versions;

/// Memory for each forced order in bytes, including its edge in the graph.
const ORDER_BYTES: u64 = 32;

/// Read, and a write of its key that its transaction must see but that the read did not return.
#[derive(Clone, Copy, Debug)]
struct Hidden {
    read: u32,
    write: u32,
}

/// Parts of an [`Analysis`] that threads share.
#[derive(Clone, Copy)]
struct View<'a> {
    all: &'a Transactions<'a>,
    reads: &'a Reads,
    /// `None` for registers.
    lists: Option<&'a Versions>,
}

/// Hidden writes that a search has found.
#[derive(Default)]
struct Found {
    /// Writes that must come before the source of their read.
    forced: Vec<Hidden>,
    /// Write that is known to come after the source of its read; that of the first such read.
    missed: Option<Hidden>,
}

/// Reasons why reads must see writes.
struct Visibility<'a> {
    analysis: &'a Analysis<'a>,
    view: View<'a>,
    base: Base,
    /// Transaction before each one in its process. Empty unless the level is causal.
    before: Vec<u32>,
    forced: Vec<Hidden>,
}

/// Whether [`sort`] is for these rules, and needs an order of the dependencies.
pub(super) fn needs_order(analysis: &Analysis<'_>, base: Base) -> bool {
    base == Base::Causal || base.has_visibility() && analysis.all.datatype == Datatype::List
}

/// Order of the vertices that includes the forced orders, or the proof that there is none. `order`
/// is a topological order of the dependencies, if [`needs_order`]. Causal judges only the
/// transactions in it.
pub(super) fn sort(
    dependencies: &Dependencies<'_>,
    order: &[u32],
    meter: &Meter<'_>,
) -> Result<Sorted, Obstacle> {
    let (analysis, level, base) =
        (dependencies.analysis, dependencies.level, dependencies.level.base);
    let Analysis { all, reads, .. } = analysis;
    let lists = (all.datatype == Datatype::List).then(|| analysis.versions(base));
    let view = View { all, reads, lists };
    let before = match base == Base::Causal && level.needs_process_order() {
        true => process_predecessors(analysis),
        false => Vec::new(),
    };
    let Found { forced, missed } = match base {
        Base::Causal => causes::follow(view, (order, &before), meter)?,
        _ => direct::follow(view, level, order, meter)?,
    };
    let search = Visibility { analysis, view, base, before, forced };
    if let Some(hidden) = missed {
        return Ok(Err(Proof { choices: Vec::new(), cycle: search.cycle(hidden, Basis::Known) }));
    }
    if search.forced.is_empty() && needs_order(analysis, base) {
        return Ok(Ok(order.to_vec()));
    }
    let edges = |take: &mut dyn FnMut(Hop)| {
        dependencies.each(take);
        for (number, hidden) in (0..).zip(&search.forced) {
            let (earlier, later) = (hidden.write, analysis.reads.source[hidden.read as usize]);
            dependencies.direct(Reason::Ww { earlier, later, basis: Basis::Choice(number) }, take);
        }
    };
    let sorted = decide::sort(dependencies, &graph_of(dependencies, &edges), &edges);
    Ok(sorted.map_err(|cycle| search.proof(cycle)))
}

impl Found {
    #[inline]
    fn add(&mut self, view: View<'_>, hidden: Hidden, meter: &Meter<'_>) -> Result<(), Obstacle> {
        let source = view.reads.source[hidden.read as usize];
        let position = |write: u32| view.reads.position[write as usize];
        if source == hidden.write {
            return Ok(());
        }
        if source == INITIAL || view.lists.is_some() && position(source) < position(hidden.write) {
            self.miss(Some(hidden));
        } else if view.lists.is_none() {
            meter.reserve(ORDER_BYTES)?;
            self.forced.push(hidden);
        }
        Ok(())
    }

    fn miss(&mut self, hidden: Option<Hidden>) {
        self.missed = self.missed.into_iter().chain(hidden).min_by_key(|it| it.read);
    }

    /// Adds the results of a share.
    fn append(&mut self, other: Found, meter: &Meter<'_>) -> Result<(), Obstacle> {
        meter.reserve(other.forced.len() as u64 * ORDER_BYTES)?;
        self.forced.extend(other.forced);
        self.miss(other.missed);
        Ok(())
    }
}

impl<'a> View<'a> {
    /// External reads of a transaction.
    #[inline]
    fn reads_of(self, txn: u32) -> impl Iterator<Item = u32> + use<'a> {
        self.all.steps_of(txn).filter(move |step| self.reads.source[*step as usize] != NONE)
    }

    /// Committed writes that an external read saw, the oldest first.
    #[inline]
    fn seen_by(self, read: u32) -> &'a [u32] {
        match (&self.reads.source[read as usize], self.lists) {
            (&INITIAL, _) => &[],
            (source, None) => std::slice::from_ref(source),
            (source, Some(lists)) => {
                let listed = lists.listed(self.all.step(read).key);
                let position = |write: &u32| self.reads.position[*write as usize];
                &listed[..listed.partition_point(|write| position(write) <= position(source))]
            }
        }
    }
}

impl Visibility<'_> {
    /// Cycle that exists if the hidden write comes after the source of the read.
    fn cycle(&self, hidden: Hidden, basis: Basis) -> Vec<Edge> {
        let all = &self.analysis.all;
        let (reader, writer) = (all.txn(hidden.read), all.txn(hidden.write));
        // For each transaction in the reader's past, the next edge towards the reader.
        let mut onward: BTreeMap<u32, Edge> = BTreeMap::new();
        let mut waiting = VecDeque::from([reader]);
        while let Some(to) = waiting.pop_front().filter(|_| !onward.contains_key(&writer)) {
            if to != reader && self.base != Base::Causal {
                break;
            }
            let wr = |read: u32| {
                let writes =
                    self.view.seen_by(read).iter().rev().filter(move |it| all.txn(**it) != to);
                writes.map(move |&write| (all.txn(write), Reason::Wr { write, read }))
            };
            let before = self.before.get(to as usize).map(|from| (*from, Reason::Process));
            for (from, reason) in self.view.reads_of(to).flat_map(wr).chain(before) {
                if from != NONE && !onward.contains_key(&from) {
                    onward.insert(from, Edge { from, to, reason });
                    waiting.push_back(from);
                }
            }
        }
        // No read leads from the writer to the reader, so their process does.
        onward.entry(writer).or_insert(Edge { from: writer, to: reader, reason: Reason::Process });
        let reason = Reason::Rw { read: hidden.read, later: hidden.write, basis };
        let first = Edge { from: reader, to: writer, reason };
        let mut cycle: Vec<_> =
            std::iter::successors(Some(first), |it| onward.get(&it.to).copied()).collect();
        self.analysis.simplify(&mut cycle);
        cycle
    }

    /// Adds to a cycle the reasons for its forced orders.
    fn proof(&self, mut cycle: Vec<Edge>) -> Proof {
        let mut choices = Vec::new();
        for edge in &mut cycle {
            if let Reason::Ww { earlier, later, basis: Basis::Choice(number) } = &mut edge.reason {
                let assumption = choices.len() as u32;
                let otherwise =
                    self.cycle(self.forced[*number as usize], Basis::Choice(assumption));
                choices.push(Choice { first: *later, second: *earlier, refutes: None });
                let refutes = Some((assumption, otherwise));
                choices.push(Choice { first: *earlier, second: *later, refutes });
                *number = assumption + 1;
            }
        }
        Proof { choices, cycle }
    }
}
