//! Dependency graph of the transactions at one isolation level.

use super::decide::Analysis;
use super::groups::NONE;
use super::level::{Base, IsolationLevel, Order};
use super::proof::{Basis, Edge, Reason};
use super::reads::INITIAL;
use super::transactions::Datatype;
use super::versions::Versions;

/// Edge between two vertices, with its meaning.
#[derive(Clone, Copy, Debug)]
pub(super) struct Hop {
    pub from: u32,
    pub to: u32,
    pub link: Link,
}

/// Meaning of an edge between two vertices.
#[derive(Clone, Copy, Debug)]
pub(super) enum Link {
    /// Dependency between two transactions.
    Direct(Reason),
    /// From the begin of a transaction to its commit.
    Inside,
    /// From a read of the last known version to the vertex of its key.
    ToKey { read: u32 },
    /// From the vertex of a key to a write that follows the last known version.
    FromKey { write: u32 },
    /// From a commit to a moment, or from one moment to the next.
    ToMoment,
    /// From a moment to a transaction that began after it.
    FromMoment,
}

/// Vertices and edges for one level.
///
/// Under snapshot isolation a transaction has two vertices, its begin and its commit.
/// Anti-dependencies lead from a begin to a commit, and all other edges from a commit to a begin.
/// So no cycle has two anti-dependencies in a row, which this level allows (Cerone and Gotsman,
/// *Analysing Snapshot Isolation*, 2016). Under *prefix* an overwrite leads to a commit too,
/// because the writer need not see the other one. At other levels both are one vertex.
///
/// Further vertices keep the number of edges linear: one for each key, and one for each *moment*,
/// which is a group of completions without an invocation between them.
pub(super) struct Dependencies<'a> {
    pub analysis: &'a Analysis<'a>,
    pub level: IsolationLevel,
    /// 1 if transactions have two vertices, otherwise 0.
    split: u32,
    /// For each transaction, the last moment before it began and the one at which it ended, or
    /// [`NONE`]. Empty unless the level respects real time.
    moments_of: Vec<(u32, u32)>,
    moments: u32,
}

impl<'a> Dependencies<'a> {
    pub(super) fn new(analysis: &'a Analysis<'a>, level: IsolationLevel) -> Dependencies<'a> {
        let split = u32::from(level.base.has_snapshots());
        let (moments_of, moments) =
            if level.order == Order::Realtime { moments(analysis) } else { (Vec::new(), 0) };
        Dependencies { analysis, level, split, moments_of, moments }
    }

    #[inline(always)]
    pub(super) const fn begin(&self, txn: u32) -> u32 {
        txn << self.split
    }

    #[inline(always)]
    pub(super) const fn commit(&self, txn: u32) -> u32 {
        txn << self.split | self.split
    }

    /// Vertex of a transaction that comes after the commits which it overwrites.
    #[inline(always)]
    pub(super) const fn overwrite(&self, txn: u32) -> u32 {
        if matches!(self.level.base, Base::Prefix) { self.commit(txn) } else { self.begin(txn) }
    }

    pub(super) fn versions(&self) -> &'a Versions {
        self.analysis.versions(self.level.base)
    }

    /// Transaction of a vertex; `None` for keys and moments.
    pub(super) fn txn_of(&self, vertex: u32) -> Option<u32> {
        Some(vertex >> self.split).filter(|txn| *txn < self.analysis.all.len())
    }

    const fn key_vertex(&self, key: u32) -> u32 {
        self.begin(self.analysis.all.len()) + key
    }

    const fn moment_vertex(&self, moment: u32) -> u32 {
        self.key_vertex(self.analysis.all.keys.len() as u32) + moment
    }

    /// Number of vertices.
    pub(super) const fn vertices(&self) -> usize {
        self.moment_vertex(self.moments) as usize
    }

    /// Passes every edge to `take`. O(steps).
    pub(super) fn each(&self, take: &mut dyn FnMut(Hop)) {
        let Analysis { all, reads, facts, .. } = self.analysis;
        let base = self.level.base;
        if base.has_snapshots() {
            for txn in 0..all.len() {
                take(Hop { from: self.begin(txn), to: self.commit(txn), link: Link::Inside });
            }
        }
        if base != Base::ReadUncommitted {
            self.of_sources(take);
            for &(write, read) in &reads.also_seen {
                self.direct(Reason::Wr { write, read }, take);
            }
        }
        if all.datatype == Datatype::List && base == Base::ReadUncommitted {
            (0..all.keys.len() as u32).for_each(|key| self.of_certain_appends(key, take));
        } else if all.datatype == Datatype::List
            || base.forbids_lost_updates()
            || base.has_rw_edges()
        {
            let mut successor = vec![NONE; all.steps.len()];
            for key in 0..all.keys.len() as u32 {
                self.of_versions(key, &mut successor, take);
            }
        }
        for (number, fact) in (0..).zip(facts) {
            let (earlier, later, basis) = (fact.earlier, fact.later, Basis::Fact(number));
            self.direct(Reason::Ww { earlier, later, basis }, take);
        }
        match self.level.order {
            Order::None => {}
            Order::Process => self.of_processes(take),
            Order::Realtime => self.of_real_time(take),
        }
    }

    /// Edges from writes to the reads that saw them.
    fn of_sources(&self, take: &mut dyn FnMut(Hop)) {
        const BATCH: usize = 256;
        let (sources, mut reads) = (&self.analysis.reads.source, [0; BATCH]);
        for (first, batch) in (0..).step_by(BATCH).zip(sources.chunks(BATCH)) {
            // Reads and writes alternate at random, so branches would often be mispredicted.
            let mut count = 0;
            for (place, source) in batch.iter().enumerate() {
                reads[count % BATCH] = first + place as u32;
                count += usize::from(*source < INITIAL);
            }
            for &read in &reads[..count] {
                self.direct(Reason::Wr { write: sources[read as usize], read }, take);
            }
        }
    }

    /// Edge for a dependency between two steps.
    #[inline(always)]
    pub(super) fn hop(&self, reason: Reason) -> Hop {
        let all = &self.analysis.all;
        let (from, to) = reason.steps().expect("invariant: only steps depend on each other here");
        let (from, to) = match reason {
            Reason::Rw { .. } => (self.begin(all.txn(from)), self.commit(all.txn(to))),
            Reason::Ww { .. } => (self.commit(all.txn(from)), self.overwrite(all.txn(to))),
            _ => (self.commit(all.txn(from)), self.begin(all.txn(to))),
        };
        Hop { from, to, link: Link::Direct(reason) }
    }

    /// Passes a dependency to `take`, unless both of its steps belong to one transaction.
    #[inline(always)]
    pub(super) fn direct(&self, reason: Reason, take: &mut dyn FnMut(Hop)) {
        let hop = self.hop(reason);
        if hop.from >> self.split != hop.to >> self.split {
            take(hop);
        }
    }

    /// Edges of a list at read uncommitted, where lists may disagree and may show transactions that
    /// did not commit. The order is known up to the first fork, and all other appends come later.
    /// `forks` orders the rest.
    fn of_certain_appends(&self, key: u32, take: &mut dyn FnMut(Hop)) {
        let (Analysis { all, reads, .. }, versions) = (self.analysis, self.versions());
        let is_committed = |write: &&u32| self.analysis.commits(all.txn(**write), self.level);
        let lengths = all.results_of(key).map(|read| all.list_of_others(read).len() as u32);
        let shown = lengths.max().unwrap_or(0).min(reads.keys[key as usize].fork);
        let is_ordered = |write: &&u32| reads.position[**write as usize] < shown;
        let listed = versions.listed(key).iter().filter(is_ordered).filter(is_committed);
        let appends = all.by_key.get(key).iter().filter(|step| all.step(**step).is_write);
        let others = appends.filter(|write| !is_ordered(write)).filter(is_committed);
        self.of_dirty_list(listed, others, Basis::Known, take);
    }

    /// Edges that a list shows at read uncommitted: its committed appends are in order, and the
    /// `others` follow. The element of a retry may be that of the failed attempt, so it shows no
    /// append to be later.
    pub(super) fn of_dirty_list<'s>(
        &self,
        listed: impl Iterator<Item = &'s u32>,
        others: impl Iterator<Item = &'s u32>,
        basis: Basis,
        take: &mut dyn FnMut(Hop),
    ) {
        let mut last = None;
        for &later in listed {
            if let Some(earlier) = last {
                self.direct(Reason::Ww { earlier, later, basis }, take);
            }
            if !self.analysis.reads.is_retry(later) {
                last = Some(later);
            }
        }
        let Some(earlier) = last else { return };
        others.for_each(|&later| self.direct(Reason::Ww { earlier, later, basis }, take));
    }

    /// Edges from the known order of a key's versions. `successor` gets the next version of each.
    fn of_versions(&self, key: u32, successor: &mut [u32], take: &mut dyn FnMut(Hop)) {
        let (Analysis { all, reads, .. }, versions) = (self.analysis, self.versions());
        let (chains, basis) = (versions.chains(key), Basis::Known);
        for pair in chains.clone().flat_map(|chain| versions.writes(chain).windows(2)) {
            let (earlier, later) = (pair[0], pair[1]);
            if earlier != INITIAL {
                successor[earlier as usize] = later;
                self.direct(Reason::Ww { earlier, later, basis }, take);
            }
        }
        let earlier = versions.last(chains.start);
        let others = chains.clone().skip(1).map(|chain| versions.first(chain));
        if earlier != INITIAL {
            others
                .clone()
                .for_each(|later| self.direct(Reason::Ww { earlier, later, basis }, take));
        }
        if !self.level.base.has_rw_edges() {
            return;
        }
        let first = versions.writes(chains.start).get(1).copied().unwrap_or(NONE);
        for &read in all.by_key.get(key) {
            let later = match reads.source[read as usize] {
                NONE => NONE,
                INITIAL => first,
                source => successor[source as usize],
            };
            if later != NONE && !versions.leaves_out(all, reads, read) {
                self.direct(Reason::Rw { read, later, basis }, take);
            }
        }
        let mut has_updater = false;
        for &read in versions.last_reads(chains.start) {
            let (txn, link) = (all.txn(read), Link::ToKey { read });
            if self.level.base == Base::Prefix || all.last_write(txn, key) == NONE {
                take(Hop { from: self.begin(txn), to: self.key_vertex(key), link });
            } else if !std::mem::replace(&mut has_updater, true) {
                // A path through the key's vertex would lead this reader back to itself. A second
                // such reader has lost an update or read two versions, which shows without them.
                let rw = |later| self.direct(Reason::Rw { read, later, basis }, take);
                others.clone().for_each(rw);
            }
        }
        for write in others {
            let to = self.commit(all.txn(write));
            take(Hop { from: self.key_vertex(key), to, link: Link::FromKey { write } });
        }
    }

    /// Edges between the transactions of each process.
    pub(super) fn of_processes(&self, take: &mut dyn FnMut(Hop)) {
        for (txn, before) in (0..).zip(process_predecessors(self.analysis)) {
            if before != NONE {
                let link = Link::Direct(Reason::Process);
                take(Hop { from: self.commit(before), to: self.begin(txn), link });
            }
        }
    }

    fn of_real_time(&self, take: &mut dyn FnMut(Hop)) {
        for moment in 1..self.moments {
            let to = self.moment_vertex(moment);
            take(Hop { from: to - 1, to, link: Link::ToMoment });
        }
        for (txn, &(began, ended)) in (0..).zip(&self.moments_of) {
            if began != NONE && self.analysis.reads.committed[txn as usize] {
                let from = self.moment_vertex(began);
                take(Hop { from, to: self.begin(txn), link: Link::FromMoment });
            }
            if ended != NONE {
                let to = self.moment_vertex(ended);
                take(Hop { from: self.commit(txn), to, link: Link::ToMoment });
            }
        }
    }

    /// Dependencies between the transactions on a cycle of vertices.
    pub(super) fn edges(&self, cycle: &[Hop]) -> Vec<Edge> {
        let start = cycle.iter().position(|hop| self.txn_of(hop.from).is_some()).unwrap_or(0);
        let (mut from, mut last_read) = (NONE, NONE);
        let mut edges = Vec::new();
        for hop in cycle[start..].iter().chain(&cycle[..start]) {
            from = self.txn_of(hop.from).unwrap_or(from);
            let reason = match hop.link {
                Link::Direct(reason) => reason,
                Link::FromKey { write } => {
                    Reason::Rw { read: last_read, later: write, basis: Basis::Known }
                }
                Link::FromMoment => Reason::Realtime,
                Link::ToKey { read } => {
                    last_read = read;
                    continue;
                }
                Link::Inside | Link::ToMoment => continue,
            };
            edges.push(Edge { from, to: hop.to >> self.split, reason });
        }
        edges
    }
}

impl Link {
    /// Cost of the edge in a cycle. Cycles with few transactions are easiest to read; among them,
    /// those without anti-dependencies and without order of processes or time are the most severe.
    pub(super) const fn weight(self) -> u32 {
        match self {
            Link::Direct(Reason::Ww { .. }) => 8,
            Link::Direct(Reason::Wr { .. }) => 9,
            Link::Direct(Reason::Process | Reason::Realtime) | Link::FromMoment => 11,
            Link::Direct(Reason::Rw { .. }) | Link::FromKey { .. } => 20,
            Link::Inside | Link::ToKey { .. } | Link::ToMoment => 0,
        }
    }
}

/// For each committed transaction, the committed one before it in its process, or [`NONE`].
pub(super) fn process_predecessors(analysis: &Analysis<'_>) -> Vec<u32> {
    analysis.all.predecessors(|txn| analysis.reads.committed[txn as usize])
}

/// [`Dependencies::moments_of`], and the number of moments.
fn moments(analysis: &Analysis<'_>) -> (Vec<(u32, u32)>, u32) {
    let all = &analysis.all;
    let ok = all.calls.iter().zip(0_u32..).filter(|(call, _)| call.result().is_some());
    let mut ends: Vec<(u32, u32)> = ok.map(|(call, txn)| (call.completed, txn)).collect();
    ends.sort_unstable();
    let mut ends = ends.into_iter().peekable();
    let mut moments_of = vec![(NONE, NONE); all.calls.len()];
    let mut count = 0_u32;
    for (txn, call) in all.calls.iter().enumerate() {
        let mut has_ended = false;
        while let Some((_, other)) = ends.next_if(|(completed, _)| *completed < call.invoked) {
            moments_of[other as usize].1 = count;
            has_ended = true;
        }
        count += u32::from(has_ended);
        moments_of[txn].0 = count.checked_sub(1).unwrap_or(NONE);
    }
    (moments_of, count)
}
