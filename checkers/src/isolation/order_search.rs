//! Search for an order of the writes that no read reveals, for *prefix* and the levels that forbid
//! lost updates.
//!
//! For two chains of versions of one key, one comes first: its last writer and the readers of its
//! last version come before the first writer of the other. The search goes through a topological
//! order of the graph, and looks only at neighbouring chains that overlap in it. If one of their
//! two orders would close a cycle, the other is forced, as in Cobra (Tan et al., OSDI 2020).
//! Otherwise the search assumes one. After a contradiction it takes back the latest assumption
//! involved and keeps the others (Ginsberg, *Dynamic Backtracking*, 1993).
//!
//! At levels whose graph has no anti-dependencies, `missed_writes` looks at each transaction on the
//! way. A write that it must not miss is a contradiction like any other.
//!
//! In recorded histories the order of the invocations is nearly right, so each correction is local.

mod missed_writes;
mod ordered_graph;
mod to_proof;

use std::collections::HashMap;

use foldhash::fast::FixedState;

use super::decide::{Meter, Obstacle, Sorted};
use super::dependencies::{Dependencies, Hop};
use super::graph::Graph;
use super::groups::{Groups, NONE};
use super::level::Base;
use missed_writes::{Logs, Tie};
use ordered_graph::{Arrow, OrderedGraph};

/// Memory in bytes for each vertex, and for each decision without its lists.
const VERTEX_BYTES: u64 = 48;
const DECISION_BYTES: u64 = 2 * size_of::<Decision>() as u64;

/// Order of two chains of one key.
#[derive(Clone, Debug)]
struct Decision {
    first: u32,
    second: u32,
    /// `None` for an assumption. Otherwise the opposite assumption and the cycle that it led to.
    refutes: Option<(u32, Box<[Part]>)>,
    /// Assumptions on which the decision depends, in order.
    assumptions: Box<[u32]>,
}

/// Edge of a cycle.
#[derive(Clone, Copy, Debug)]
enum Part {
    Arrow(Arrow),
    /// Dependency that needs no decision, and that the graph may lack.
    Known(Hop),
}

struct Search<'a> {
    dependencies: &'a Dependencies<'a>,
    meter: &'a Meter<'a>,
    graph: OrderedGraph<'a>,
    decisions: Vec<Decision>,
    /// Decisions in force that depend on an assumption, in order.
    revocable: Vec<u32>,
    /// Last decision for each order of two chains, at levels that look for missed writes.
    decided: HashMap<(u32, u32), u32, FixedState>,
}

/// Order of the vertices in which no chains overlap, or the proof that there is none. `order` is a
/// topological order of `graph`.
pub(super) fn sort(
    dependencies: &Dependencies<'_>,
    (graph, order): (&Graph, Vec<u32>),
    meter: &Meter<'_>,
) -> Result<Sorted, Obstacle> {
    let all = &dependencies.analysis.all;
    let (open, follows_writes) =
        (open_chains(dependencies), dependencies.level.base.follows_writes());
    if open.is_empty() && !follows_writes {
        return Ok(Ok(order));
    }
    drop(order);
    meter.reserve(graph.len() as u64 * VERTEX_BYTES)?;
    let rank = |vertex| dependencies.txn_of(vertex).map_or(0, |txn| txn + 1);
    let graph = OrderedGraph::new(graph, graph.order_by(&rank));
    let chains_of = Groups::of(graph.len(), &open);
    let (decisions, revocable) = (Vec::new(), Vec::new());
    let decided = HashMap::with_hasher(FixedState::with_seed(0x6465_6369));
    let mut search = Search { dependencies, meter, graph, decisions, revocable, decided };
    let mut logs = follows_writes.then(|| Logs::new(dependencies, meter)).transpose()?;
    // For each key, the last chain that began before `position`.
    let mut newest = vec![NONE; all.keys.len()];
    // Changes of `newest`: position, key, and the chain before.
    let mut changes: Vec<(u32, u32, u32)> = Vec::new();
    let mut position = 0;
    while let Some(vertex) = search.graph.vertex_at(position) {
        let mut overlap = None;
        for &chain in chains_of.get(vertex) {
            let key = all.step(dependencies.versions().first(chain)).key;
            let before = std::mem::replace(&mut newest[key as usize], chain);
            changes.push((position, key, before));
            if before != NONE && search.lateness(before, chain)? != 0 {
                overlap = Some((before, chain));
                break;
            }
        }
        let contradiction = if let Some((before, chain)) = overlap {
            search.separate(before, chain)?
        } else if let Some(logs) = &mut logs
            && let Some(ties) = logs.add(vertex, position)?
        {
            search.avoid(&ties)?
        } else {
            position += 1;
            continue;
        };
        if let Some(cycle) = contradiction {
            return Ok(Err(to_proof::proof(dependencies, &search.decisions, &cycle)));
        }
        position = position.min(search.graph.take_first_moved());
        while let Some((_, key, before)) = changes.pop_if(|(at, ..)| *at >= position) {
            newest[key as usize] = before;
        }
        logs.iter_mut().for_each(|logs| logs.go_back_to(position));
    }
    Ok(Ok(search.graph.into_order()))
}

/// Chains whose order matters, each after the commit of its first writer.
fn open_chains(dependencies: &Dependencies<'_>) -> Vec<(u32, u32)> {
    let (all, versions) = (&dependencies.analysis.all, dependencies.versions());
    let mut open = Vec::new();
    for key in 0..all.keys.len() as u32 {
        let chains = versions.chains(key).start + 1..versions.chains(key).end;
        // Single writes that nobody read are serializable in any order.
        let is_read = |it| versions.writes(it).len() > 1 || !versions.last_reads(it).is_empty();
        let matters = dependencies.level.base == Base::Snapshot || chains.clone().any(is_read);
        if chains.len() > 1 && matters {
            open.extend(chains.map(|it| (dependencies.commit(all.txn(versions.first(it))), it)));
        }
    }
    open
}

impl Search<'_> {
    /// Edges that put the chain `first` before the chain `second`: one from its last writer, then
    /// those from its last readers. Each of the two lists has one target.
    fn arrows(&self, (first, second): (u32, u32), decision: u32) -> ([Arrow; 1], Vec<Arrow>) {
        let dependencies = self.dependencies;
        let (all, versions) = (&dependencies.analysis.all, dependencies.versions());
        let writer = all.txn(versions.first(second));
        let from = dependencies.commit(all.txn(versions.last(first)));
        let ww = Arrow { from, to: dependencies.overwrite(writer), decision, read: NONE };
        let to = dependencies.commit(writer);
        let has_rw_edges = dependencies.level.base.has_rw_edges();
        let reads = if has_rw_edges { versions.last_reads(first) } else { &[] };
        let reads = reads.iter().filter(|read| all.txn(**read) != writer);
        let rw = reads.map(|&read| Arrow {
            from: dependencies.begin(all.txn(read)),
            to,
            decision,
            read,
        });
        ([ww], rw.collect::<Vec<_>>())
    }

    /// Number of positions by which `second` begins too early to follow `first`.
    fn lateness(&self, first: u32, second: u32) -> Result<u32, Obstacle> {
        let (ww, rw) = self.arrows((first, second), NONE);
        self.meter.visit(1 + rw.len() as u64)?;
        Ok(ww.iter().chain(&rw).map(|arrow| self.graph.backward_by(arrow)).max().unwrap_or(0))
    }

    /// Cycle that the order of two chains would close, with `decision` as the reason of its edge.
    fn cycle(&mut self, chains: (u32, u32), decision: u32) -> Result<Option<Vec<Part>>, Obstacle> {
        // A cycle through both targets contains one through the first: a begin leads to its commit.
        let (ww, rw) = self.arrows(chains, decision);
        let arrows = match self.graph.cycle_with(&ww, self.meter)? {
            Some(cycle) => Some(cycle),
            None => self.graph.cycle_with(&rw, self.meter)?,
        };
        Ok(arrows.map(|arrows| arrows.into_iter().map(Part::Arrow).collect::<Vec<_>>()))
    }

    /// Orders two chains that overlap. Returns a cycle that needs no assumption if that is not
    /// possible.
    fn separate(&mut self, one: u32, other: u32) -> Result<Option<Vec<Part>>, Obstacle> {
        let moves_less = self.lateness(one, other)? <= self.lateness(other, one)?;
        let (first, second) = if moves_less { (one, other) } else { (other, one) };
        let next = self.decisions.len() as u32;
        // A forced order stays true, while an assumption may have to be taken back.
        let decision = match self.cycle((second, first), next)? {
            Some(cycle) => {
                self.assume(second, first)?;
                self.take_back(next, cycle)?
            }
            None => self.assume(first, second)?,
        };
        self.enforce(decision)
    }

    /// Reverses an order of chains on which a cycle with a missed write depends. Returns a cycle
    /// that needs no assumption if that is not possible.
    fn avoid(&mut self, ties: &[Tie]) -> Result<Option<Vec<Part>>, Obstacle> {
        let mut cycle = Vec::new();
        for &Tie { hop, chains, read } in ties {
            let Some(chains) = chains else {
                cycle.push(Part::Known(hop));
                continue;
            };
            let known = self.decided.get(&chains).filter(|it| !self.graph.is_removed(**it));
            let decision = match known {
                Some(decision) => *decision,
                None => {
                    // So far the two chains have this order by chance, so it closes no cycle.
                    let assumption = self.assume(chains.0, chains.1)?;
                    self.add(assumption)?;
                    assumption
                }
            };
            cycle.push(Part::Arrow(Arrow { from: hop.from, to: hop.to, decision, read }));
        }
        let Some(&latest) = self.assumptions(&cycle).last() else { return Ok(Some(cycle)) };
        let opposite = self.take_back(latest, cycle)?;
        self.enforce(opposite)
    }

    /// Puts a decision in force, or else the opposite of an assumption that stands in its way.
    /// Returns a cycle that needs no assumption if there is none.
    fn enforce(&mut self, mut decision: u32) -> Result<Option<Vec<Part>>, Obstacle> {
        loop {
            let Decision { first, second, .. } = self.decisions[decision as usize];
            let Some(cycle) = self.cycle((first, second), decision)? else { break };
            let Some(&latest) = self.assumptions(&cycle).last() else { return Ok(Some(cycle)) };
            decision = self.take_back(latest, cycle)?;
        }
        self.add(decision).map(|()| None)
    }

    /// Adds the edges of a decision that closes no cycle.
    fn add(&mut self, decision: u32) -> Result<(), Obstacle> {
        let Decision { first, second, ref assumptions, .. } = self.decisions[decision as usize];
        if self.dependencies.level.base.follows_writes() {
            self.decided.insert((first, second), decision);
        }
        if !assumptions.is_empty() {
            self.revocable.push(decision);
        }
        let (ww, rw) = self.arrows((first, second), decision);
        self.graph.add(&ww, self.meter)?;
        self.graph.add(&rw, self.meter)
    }

    fn assume(&mut self, first: u32, second: u32) -> Result<u32, Obstacle> {
        let assumptions = Box::new([self.decisions.len() as u32]);
        self.record(Decision { first, second, refutes: None, assumptions })
    }

    /// Removes an assumption that led to a cycle, and all decisions that depend on it. Returns the
    /// opposite decision.
    fn take_back(&mut self, assumption: u32, cycle: Vec<Part>) -> Result<u32, Obstacle> {
        let later = self.revocable.split_off(self.revocable.partition_point(|it| *it < assumption));
        self.meter.visit(later.len() as u64)?;
        for decision in later {
            match self.decisions[decision as usize].assumptions.binary_search(&assumption) {
                Ok(_) => self.graph.remove(decision),
                Err(_) => self.revocable.push(decision),
            }
        }
        let mut assumptions = self.assumptions(&cycle);
        assumptions.retain(|other| *other != assumption);
        let Decision { first: second, second: first, .. } = self.decisions[assumption as usize];
        let refutes = Some((assumption, cycle.into()));
        self.record(Decision { first, second, refutes, assumptions: assumptions.into() })
    }

    fn record(&mut self, decision: Decision) -> Result<u32, Obstacle> {
        let cycle = decision.refutes.as_ref().map_or(0, |(_, cycle)| size_of_val(&**cycle));
        self.meter
            .reserve(DECISION_BYTES + (cycle + size_of_val(&*decision.assumptions)) as u64)?;
        self.decisions.push(decision);
        Ok(self.decisions.len() as u32 - 1)
    }

    /// Assumptions on which a cycle depends, in order.
    fn assumptions(&self, cycle: &[Part]) -> Vec<u32> {
        let decisions = cycle.iter().filter_map(|part| match part {
            Part::Arrow(arrow) => self.decisions.get(arrow.decision as usize),
            Part::Known(_) => None,
        });
        let mut all: Vec<u32> = decisions.flat_map(|it| it.assumptions.iter().copied()).collect();
        all.sort_unstable();
        all.dedup();
        all
    }
}
