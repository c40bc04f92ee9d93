//! Cycles of overwrites at read uncommitted that need a list beyond its first difference from
//! another one.
//!
//! The level allows lists that disagree, but each list shows an order of its key: its committed
//! elements, and after them all other committed appends. A history is invalid if one list of each
//! key gives a cycle. So a further read can only add violations. The whole rule is in
//! `docs/checkers/transactions.md`, under *Lists at read uncommitted*.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::Rc;

use super::cycle::shortest_cycle;
use super::decide::{self, Edges, Meter, Obstacle, Sorted, graph_of};
use super::dependencies::{Dependencies, Hop};
use super::graph::Graph;
use super::groups::NONE;
use super::proof::{Basis, Proof};

/// Upper bound of the memory for an edge, with its copies in graphs.
const HOP_BYTES: u64 = 96;

/// Committed appends of a key whose lists disagree.
struct Fork {
    /// Sorted.
    appends: Vec<u32>,
    /// The longest comes first. There is at least one.
    branches: Vec<Branch>,
}

/// Committed elements of a list, if no other list continues them.
struct Branch {
    read: u32,
    appends: Vec<u32>,
}

/// Order that agrees with the longest list of each key, if no choice of lists gives a cycle.
/// `order` agrees with the lists up to their first differences.
pub(super) fn sort(
    dependencies: &Dependencies<'_>,
    order: Vec<u32>,
    meter: &Meter<'_>,
) -> Result<Sorted, Obstacle> {
    let keys = (0..).zip(&dependencies.analysis.reads.keys).filter(|(_, it)| it.fork != NONE);
    let forks = keys.map(|(key, _)| Fork::of(dependencies, key, meter));
    let forks = forks.collect::<Result<Vec<_>, _>>()?;
    if forks.is_empty() {
        return Ok(Ok(order));
    }
    // The longest lists alone show most violations, in linear time.
    let edges: Edges<'_> = &|take| {
        dependencies.each(take);
        forks.iter().for_each(|fork| fork.edges(&fork.branches[0], dependencies, take));
    };
    let mut sorted = decide::sort(dependencies, &graph_of(dependencies, edges), edges);
    if sorted.is_ok()
        && forks.iter().any(|fork| fork.branches.len() > 1)
        && let Some(cycle) = Search::of(dependencies, &forks, meter)?.cycle(meter)?
    {
        sorted = Err(dependencies.edges(&cycle));
    }
    Ok(sorted.map_err(|cycle| Proof { choices: Vec::new(), cycle }))
}

impl Fork {
    /// O(lengths of the key's lists × log steps).
    fn of(dependencies: &Dependencies<'_>, key: u32, meter: &Meter<'_>) -> Result<Fork, Obstacle> {
        let (analysis, all) = (dependencies.analysis, &dependencies.analysis.all);
        let steps = all.by_key.get(key).iter().copied();
        let is_committed = |step: &u32| analysis.commits(all.txn(*step), dependencies.level);
        let appends: Vec<u32> =
            steps.filter(|step| all.step(*step).is_write).filter(is_committed).collect();
        // Each append, with the last read whose list had it.
        let mut by_value: BTreeMap<_, _> =
            appends.iter().map(|append| (all.step(*append).value, (*append, NONE))).collect();
        let mut branches = Vec::new();
        for read in all.results_of(key) {
            let list = all.list_of_others(read);
            meter.pass(list.len() as u64)?;
            let listed = list.iter().filter_map(|value| {
                let (append, listed_by) = by_value.get_mut(value)?;
                (std::mem::replace(listed_by, read) != read).then_some(*append)
            });
            let appends: Vec<u32> = listed.collect();
            // Most lists continue the one before, so only few are kept.
            branches.pop_if(|last: &mut Branch| appends.starts_with(&last.appends));
            branches.push(Branch { read, appends });
        }
        branches.sort_by(|one, other| other.appends.cmp(&one.appends));
        branches.dedup_by(|shorter, longer| longer.appends.starts_with(&shorter.appends));
        branches.sort_by_key(|branch| (Reverse(branch.appends.len()), branch.read));
        meter.reserve(branches.iter().map(|it| size_of_val(&it.appends[..]) as u64).sum())?;
        Ok(Fork { appends, branches })
    }

    /// Passes the edges of a branch to `take`: at most one for each append of the key.
    fn edges(&self, branch: &Branch, dependencies: &Dependencies<'_>, take: &mut dyn FnMut(Hop)) {
        let listed: BTreeSet<u32> = branch.appends.iter().copied().collect();
        let others = self.appends.iter().filter(|it| !listed.contains(it));
        dependencies.of_dirty_list(branch.appends.iter(), others, Basis::List(branch.read), take);
    }
}

/// Search for a cycle that needs at most one branch of each fork.
///
/// The problem is NP-complete. But a cycle lies within one strongly connected component, so the
/// search chooses a branch only for a fork of such a component, and then divides it again.
struct Search {
    /// Edges that every choice has, then those of each branch of each fork.
    hops: Vec<Hop>,
    /// For each fork, the first edge of each branch and the end of the last one.
    starts: Vec<Vec<u32>>,
}

/// Strongly connected component, as its sorted places in [`Search::hops`].
type Component = Rc<[u32]>;

impl Search {
    fn of(
        dependencies: &Dependencies<'_>,
        forks: &[Fork],
        meter: &Meter<'_>,
    ) -> Result<Search, Obstacle> {
        let mut search = Search { hops: Vec::new(), starts: Vec::new() };
        dependencies.each(&mut |hop| search.hops.push(hop));
        let of_forks = forks.iter().map(|it| it.branches.len() as u64 * it.appends.len() as u64);
        let count = search.hops.len() as u64 + of_forks.sum::<u64>();
        meter.reserve(if count < NONE.into() { count * HOP_BYTES } else { u64::MAX / 2 })?;
        for fork in forks {
            let mut starts = vec![search.hops.len() as u32];
            for branch in &fork.branches {
                meter.pass(fork.appends.len() as u64)?;
                fork.edges(branch, dependencies, &mut |hop| search.hops.push(hop));
                starts.push(search.hops.len() as u32);
            }
            search.starts.push(starts);
        }
        Ok(search)
    }

    fn cycle(&self, meter: &Meter<'_>) -> Result<Option<Vec<Hop>>, Obstacle> {
        // A component that a chosen branch does not touch comes up again with the next branch.
        let mut seen = BTreeSet::new();
        let mut waiting: Vec<(Component, Range<u32>, Range<u32>)> = Vec::new();
        let mut places: Vec<u32> = (0..self.hops.len() as u32).collect();
        loop {
            meter.visit(places.len() as u64)?;
            for component in self.components(&places) {
                if !seen.insert(Rc::clone(&component)) {
                    continue;
                }
                meter.reserve(size_of_val(&*component) as u64)?;
                let Some(starts) = self.open_fork(&component) else {
                    return Ok(Some(self.cycle_in(&component)));
                };
                let fork = starts[0]..starts[starts.len() - 1];
                let branches = starts.windows(2).map(|it| it[0]..it[1]);
                let present = branches.filter(|branch| !within(&component, branch).is_empty());
                waiting.extend(present.map(|it| (Rc::clone(&component), fork.clone(), it)));
            }
            let Some((component, fork, branch)) = waiting.pop() else { return Ok(None) };
            let kept = [0..fork.start, branch, fork.end..NONE];
            places = kept.map(|range| within(&component, &range)).concat();
        }
    }

    /// [`Search::starts`] of a fork of which the component has several branches.
    fn open_fork(&self, component: &[u32]) -> Option<&[u32]> {
        let mut rest = within(component, &(self.starts.first()?[0]..NONE));
        while let Some(place) = rest.first() {
            let starts = &self.starts[self.starts.partition_point(|it| it[0] <= *place) - 1];
            let next_branch = starts[starts.partition_point(|start| start <= place)];
            let end = starts[starts.len() - 1];
            if !within(rest, &(next_branch..end)).is_empty() {
                return Some(starts);
            }
            rest = within(rest, &(end..NONE));
        }
        None
    }

    /// These edges with new numbers for their vertices, and the number of the vertices. A small
    /// part of a long history then costs little.
    fn renumbered(&self, places: &[u32]) -> (Vec<(u32, u32)>, usize) {
        let hops = places.iter().map(|place| &self.hops[*place as usize]);
        let mut vertices: Vec<u32> = hops.clone().flat_map(|hop| [hop.from, hop.to]).collect();
        vertices.sort_unstable();
        vertices.dedup();
        let number = |vertex: u32| vertices.partition_point(|it| *it < vertex) as u32;
        (hops.map(|hop| (number(hop.from), number(hop.to))).collect(), vertices.len())
    }

    /// Components of these edges that have a cycle.
    fn components(&self, places: &[u32]) -> Vec<Component> {
        let (pairs, vertices) = self.renumbered(places);
        let Err(component) = Graph::new(vertices, &pairs).sorted() else { return Vec::new() };
        let mut inside = BTreeMap::<u32, Vec<u32>>::new();
        for (place, (from, to)) in places.iter().zip(pairs) {
            let number = component[from as usize];
            if number != NONE && number == component[to as usize] {
                inside.entry(number).or_default().push(*place);
            }
        }
        inside.into_values().map(Rc::from).collect()
    }

    fn cycle_in(&self, component: &[u32]) -> Vec<Hop> {
        let (pairs, vertices) = self.renumbered(component);
        let hop = |place: u32| self.hops[component[place as usize] as usize];
        let weight = |place| hop(place).link.weight();
        let weighted: Vec<_> =
            (0..).zip(pairs).map(|(place, (from, to))| (from, to, weight(place))).collect();
        shortest_cycle(vertices, &weighted).into_iter().map(hop).collect()
    }
}

/// The sorted `places` that are in the range.
fn within<'a>(places: &'a [u32], range: &Range<u32>) -> &'a [u32] {
    let [start, end] = [range.start, range.end].map(|at| places.partition_point(|it| *it < at));
    &places[start..end]
}
