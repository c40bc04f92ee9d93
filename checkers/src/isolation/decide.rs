//! Decides whether transactions have an isolation level.
//!
//! Transactions on registers are judged as a whole, because a read may return any old value, and
//! the order of old writes may depend on the last read.

use std::cell::{Cell, OnceCell};

use tribunal_history::{Call, History, ValueId};

use super::cycle::shortest_cycle;
use super::dependencies::{Dependencies, Hop};
use super::execution::Execution;
use super::graph::Graph;
use super::groups::NONE;
use super::inference::{self, Fact, Inference};
use super::level::{Base, IsolationLevel};
use super::proof::{Basis, Edge, Proof, Reason, with_next};
use super::reads::Reads;
use super::transactions::Transactions;
use super::versions::Versions;
use super::{Isolation, forks, order_search, visibility};
use crate::count::plural;
use crate::{Budget, Malformed};

/// Upper bounds of the memory for each transaction and each step in bytes, without the parts that
/// [`Meter::reserve`] counts as they grow.
pub(super) const TRANSACTION_BYTES: u64 = 160;
pub(super) const STEP_BYTES: u64 = 80;

/// Largest number of steps and transactions together, so that numbers of edges fit into 32 bits.
const ITEMS_MAX: u64 = 400_000_000;

/// Results that are the same for all levels.
pub(super) struct Analysis<'a> {
    pub all: Transactions<'a>,
    pub reads: Reads,
    /// Versions with chains of updates, and without them.
    versions: [OnceCell<Versions>; 2],
    /// Result at read committed with each [`Order`](super::level::Order).
    orders: [OnceCell<Sorted>; 3],
    pub inference: Inference,
    pub facts: Vec<Fact>,
}

/// Reason why a level is not decided.
#[derive(Debug)]
pub(super) enum Obstacle {
    Malformed(Malformed),
    Bytes(u64),
    States(u64),
    Stopped,
    /// A result was wrong when it was verified. The text says how.
    Defect(String),
}

/// Order of all vertices that satisfies a level, or the proof that none does.
pub(super) type Sorted = Result<Vec<u32>, Proof>;

/// Memory and states that a check has used, and their limits.
pub(super) struct Meter<'a> {
    budget: &'a Budget<'a>,
    pub states: Cell<u64>,
    pub states_max: Cell<u64>,
    pub bytes: Cell<u64>,
    /// Work that [`Meter::pass`] has counted.
    passed: Cell<u64>,
}

/// State of a [`Meter`] that threads can share.
#[derive(Clone, Copy)]
pub(super) struct Limits<'a> {
    budget: &'a Budget<'a>,
    bytes: u64,
}

impl<'a> Limits<'a> {
    /// Meter for one share of the work. The meter of the check must count what the share keeps.
    pub(super) fn meter(self) -> Meter<'a> {
        Meter { bytes: Cell::new(self.bytes), ..Meter::new(self.budget) }
    }
}

impl<'a> Meter<'a> {
    pub(super) const fn new(budget: &'a Budget<'a>) -> Meter<'a> {
        let states_max = Cell::new(budget.states);
        Meter {
            budget,
            states: Cell::new(0),
            states_max,
            bytes: Cell::new(0),
            passed: Cell::new(0),
        }
    }

    pub(super) const fn limits(&self) -> Limits<'a> {
        Limits { budget: self.budget, bytes: self.bytes.get() }
    }

    pub(super) const fn free_bytes(&self) -> u64 {
        self.budget.bytes.saturating_sub(self.bytes.get())
    }

    /// Counts memory that the check is about to use.
    pub(super) fn reserve(&self, bytes: u64) -> Result<(), Obstacle> {
        if self.bytes.get() + bytes > self.budget.bytes {
            return Err(Obstacle::Bytes(self.budget.bytes));
        }
        self.bytes.set(self.bytes.get() + bytes);
        Ok(())
    }

    /// Counts visited states, and asks at intervals whether to stop.
    #[inline]
    pub(super) fn visit(&self, count: u64) -> Result<(), Obstacle> {
        let before = self.states.replace(self.states.get() + count);
        if self.states.get() > self.states_max.get() {
            return Err(Obstacle::States(self.states_max.get()));
        }
        if before >> 16 != self.states.get() >> 16 { self.poll() } else { Ok(()) }
    }

    /// Counts work that is no search and needs no limit, and asks at intervals whether to stop.
    #[inline]
    pub(super) fn pass(&self, count: u64) -> Result<(), Obstacle> {
        let before = self.passed.replace(self.passed.get() + count);
        if before >> 18 != self.passed.get() >> 18 { self.poll() } else { Ok(()) }
    }

    pub(super) fn poll(&self) -> Result<(), Obstacle> {
        if (self.budget.stop)() { Err(Obstacle::Stopped) } else { Ok(()) }
    }
}

impl std::fmt::Display for Obstacle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Obstacle::Malformed(malformed) => malformed.fmt(f),
            Obstacle::Bytes(bytes) => write!(f, "{} were not enough", plural(*bytes, "byte")),
            Obstacle::States(states) => {
                write!(f, "{} were not enough to order the writes", plural(*states, "state"))
            }
            Obstacle::Stopped => f.write_str("the check was stopped"),
            Obstacle::Defect(flaw) => f.write_str(flaw),
        }
    }
}

impl<'a> Analysis<'a> {
    pub(super) fn of(
        checker: &Isolation,
        (history, calls): (&'a History, Vec<Call>),
        initial: ValueId,
        meter: &Meter<'_>,
    ) -> Result<Analysis<'a>, Obstacle> {
        meter.poll()?;
        meter.reserve(calls.len() as u64 * TRANSACTION_BYTES)?;
        let lists = calls.iter().filter_map(|call| history.values().list(call.argument));
        let steps: u64 = lists.map(|steps| steps.len() as u64).sum();
        let is_too_long = steps + calls.len() as u64 > ITEMS_MAX;
        meter.reserve(if is_too_long { u64::MAX / 2 } else { steps * STEP_BYTES })?;
        let all = Transactions::read(history, calls, checker.datatype, initial);
        Analysis::of_transactions(checker, all.map_err(Obstacle::Malformed)?, meter)
    }

    pub(super) fn of_transactions(
        checker: &Isolation,
        all: Transactions<'a>,
        meter: &Meter<'_>,
    ) -> Result<Analysis<'a>, Obstacle> {
        meter.poll()?;
        let mut reads = Reads::of(&all).map_err(Obstacle::Malformed)?;
        let facts = inference::facts(&all, &mut reads, checker.inference, meter)?;
        let (versions, orders) = Default::default();
        meter.states_max.set(meter.states_max.get().saturating_mul(all.keys.len().max(1) as u64));
        Ok(Analysis { all, reads, versions, orders, inference: checker.inference, facts })
    }

    /// Versions of all keys, in the order that reads reveal under these rules.
    pub(super) fn versions(&self, base: Base) -> &Versions {
        let follows_updates = base != Base::Prefix;
        self.versions[usize::from(follows_updates)]
            .get_or_init(|| Versions::of(&self.all, &self.reads, follows_updates))
    }

    /// Whether a transaction counts as committed. Levels that allow dirty reads prove nothing by
    /// a read, unless the system promises that reads return versions of a key.
    #[inline]
    pub(super) fn commits(&self, txn: u32, level: IsolationLevel) -> bool {
        match level.base.implies(Base::ReadCommitted) || self.inference != Inference::NONE {
            true => self.reads.committed[txn as usize],
            false => self.all.call(txn).result().is_some(),
        }
    }

    /// Execution without a cycle that the level forbids, or the proof that there is none. The
    /// execution has the level unless the level forbids one of [`Reads::anomalies`].
    pub(super) fn execution(
        &self,
        level: IsolationLevel,
        meter: &Meter<'_>,
    ) -> Result<Result<Execution<'_>, Proof>, Obstacle> {
        meter.poll()?;
        let dependencies = Dependencies::new(self, level);
        let sorted = match level.base {
            Base::NothingInvented => Ok((0..self.all.len()).collect::<Vec<_>>()),
            _ => sort_level(&dependencies, meter)?,
        };
        Ok(sorted.map(|order| Execution::of(&dependencies, &order)).map_err(|mut proof| {
            self.simplify(&mut proof.cycle);
            proof
        }))
    }

    /// Joins edges of one process, and of one list, that follow each other. Lets the cycle begin
    /// with its oldest transaction.
    pub(super) fn simplify(&self, cycle: &mut Vec<Edge>) {
        let is_list = !self.reads.position.is_empty();
        let key = |step: u32| self.all.step(step).key;
        let joined = |first: Reason, second: Reason| match (first, second) {
            (Reason::Process, Reason::Process) => Some(Reason::Process),
            (Reason::Ww { earlier, .. }, Reason::Ww { later, basis: Basis::List(read), .. }) => {
                let basis = Basis::List(read);
                self.all.lists_first(read, earlier, later).then_some(Reason::Ww {
                    earlier,
                    later,
                    basis,
                })
            }
            (first, Reason::Ww { earlier, later, basis: basis @ Basis::Known }) if is_list => {
                let leads_to = |write: u32| {
                    let position = |write: u32| self.reads.position[write as usize];
                    key(write) == key(earlier) && position(write) <= position(earlier)
                };
                match first {
                    Reason::Ww { earlier, later: to, basis: Basis::Known } if leads_to(to) => {
                        Some(Reason::Ww { earlier, later, basis })
                    }
                    Reason::Rw { read, later: to, basis: Basis::Known } if leads_to(to) => {
                        Some(Reason::Rw { read, later, basis })
                    }
                    _ => None,
                }
            }
            _ => None,
        };
        // No edge is joined to an rw or wr edge before it, so such an edge is a good start.
        let start = cycle.iter().position(|edge| ["rw", "wr"].contains(&edge.reason.kind()));
        cycle.rotate_left(start.unwrap_or(0));
        let mut shorter: Vec<Edge> = Vec::new();
        for (&edge, next) in with_next(cycle) {
            // Two anti-dependencies in a row would be another anomaly.
            let separates = |last: &Edge| [last, next].iter().all(|it| it.reason.kind() == "rw");
            let last = shorter.last_mut().filter(|last| last.from != edge.to && !separates(last));
            match last.and_then(|last| Some((joined(last.reason, edge.reason)?, last))) {
                Some((reason, last)) => (last.to, last.reason) = (edge.to, reason),
                None => shorter.push(edge),
            }
        }
        let oldest = (0..shorter.len()).min_by_key(|place| shorter[*place].from);
        shorter.rotate_left(oldest.unwrap_or(0));
        *cycle = shorter;
    }
}

/// Function that passes the edges of a graph to its argument.
pub(super) type Edges<'a> = &'a dyn Fn(&mut dyn FnMut(Hop));

pub(super) fn graph_of(dependencies: &Dependencies<'_>, edges: Edges<'_>) -> Graph {
    let mut pairs = Vec::new();
    edges(&mut |hop| pairs.push((hop.from, hop.to)));
    Graph::new(dependencies.vertices(), &pairs)
}

fn sort_level(dependencies: &Dependencies<'_>, meter: &Meter<'_>) -> Result<Sorted, Obstacle> {
    let (Dependencies { analysis, level, .. }, base) = (dependencies, dependencies.level.base);
    let edges: Edges<'_> = &|take| dependencies.each(take);
    let sort = |graph: &Graph| {
        sort(dependencies, graph, edges).map_err(|cycle| Proof { choices: Vec::new(), cycle })
    };
    // Read committed and the levels of `visibility` have the same dependencies.
    let common = || {
        analysis.orders[level.order as usize].get_or_init(|| sort(&graph_of(dependencies, edges)))
    };
    match base {
        Base::NothingInvented | Base::ReadUncommitted => {
            match sort(&graph_of(dependencies, edges)) {
                Ok(order) => forks::sort(dependencies, order, meter),
                cycle => Ok(cycle),
            }
        }
        Base::ReadCommitted => Ok(common().clone()),
        _ if visibility::needs_order(analysis, base) => match common() {
            Ok(order) => visibility::sort(dependencies, order, meter),
            cycle => Ok(cycle.clone()),
        },
        _ if base.has_visibility() => match visibility::sort(dependencies, &[], meter) {
            // A cycle of the dependencies alone is the simpler proof.
            Err(_) | Ok(Err(_)) if common().is_err() => Ok(common().clone()),
            sorted => sorted,
        },
        _ => {
            let graph = graph_of(dependencies, edges);
            match sort(&graph) {
                Ok(order) => order_search::sort(dependencies, (&graph, order), meter),
                cycle => Ok(cycle),
            }
        }
    }
}

/// Topological order of `graph`, which has these `edges`.
///
/// # Errors
/// A short cycle, if the graph has one. The meanings of edges are stored only then.
pub(super) fn sort(
    dependencies: &Dependencies<'_>,
    graph: &Graph,
    edges: Edges<'_>,
) -> Result<Vec<u32>, Vec<Edge>> {
    graph.sorted().map_err(|component| {
        let inside = on_cycles(&component, edges);
        let weighted: Vec<_> = inside.iter().map(|it| (it.from, it.to, it.link.weight())).collect();
        let cycle = shortest_cycle(graph.len(), &weighted);
        let hops: Vec<Hop> = cycle.into_iter().map(|place| inside[place as usize]).collect();
        dependencies.edges(&hops)
    })
}

/// Edges whose two ends are in one strongly connected component.
pub(super) fn on_cycles(component: &[u32], edges: Edges<'_>) -> Vec<Hop> {
    let mut inside = Vec::new();
    edges(&mut |hop| {
        let of_source = component[hop.from as usize];
        if of_source != NONE && of_source == component[hop.to as usize] {
            inside.push(hop);
        }
    });
    inside
}
