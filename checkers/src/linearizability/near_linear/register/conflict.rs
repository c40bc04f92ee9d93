//! Turns contradictions between clusters into conflicts: a few operations that have no legal order
//! by themselves.
//!
//! If several operations show the same contradiction, those that give the smallest conflict are
//! chosen.

use std::collections::BTreeSet;

use super::Operation;
use super::clusters::{Chains, Clusters, NONE};
use super::conflict_builder::ConflictBuilder;
use crate::linearizability::near_linear::blocks::{BlockConflict, Placed, Zone};

/// Largest number of clusters of a cycle that are searched for a short contradiction.
const CYCLE_MAX: usize = 64;

/// One half of an operation: the write of a cluster, or the observation of a cluster. A cas has
/// both.
#[derive(Clone, Copy, Debug)]
struct Half {
    position: u32,
    cluster: u32,
    wrote: bool,
}

/// Halves of two operations of one block. The first comes before an operation of the other block,
/// the second after one.
type Pair = (Half, Half);

/// Best conflict so far, with its cost: number of operations, number of effects, and last
/// beginning. The lowest cost wins.
type Best = Option<((usize, usize, u64), Vec<Operation>)>;

/// Builds conflicts from contradictions between clusters.
pub(super) struct Contradictions<'a> {
    pub clusters: &'a Clusters<'a>,
}

impl<'a> Contradictions<'a> {
    fn builder(&self) -> ConflictBuilder<'a> {
        ConflictBuilder::new(self.clusters)
    }

    /// Conflict of an operation that found a value no operation had begun to write.
    pub(super) fn nowhere(&self, position: usize) -> Option<Vec<Operation>> {
        let mut builder = self.builder();
        builder.add_found(position as u32);
        builder.conflict()
    }

    /// Conflict of a crashed cas that took effect, although no operation writes the value it
    /// expects.
    pub(super) fn found_nothing(&self, cluster: u32) -> Option<Vec<Operation>> {
        let mut builder = self.builder();
        builder.add_cas(cluster);
        builder.conflict()
    }

    /// Conflict of two cas that replaced the same value.
    pub(super) fn lost_update(&self, one: u32, other: u32) -> Option<Vec<Operation>> {
        let mut builder = self.builder();
        builder.add_cas(one);
        builder.add_cas(other);
        builder.conflict()
    }

    /// Conflict of a cycle in which each cas replaced the value that the previous one wrote. If one
    /// of them ended before another began that must come earlier, the cas between these two are
    /// enough.
    pub(super) fn in_cycle(&self, start: u32) -> Option<Vec<Operation>> {
        let source = |cluster: u32| self.clusters.source[cluster as usize];
        let mut around = vec![start];
        let mut cluster = source(start);
        while cluster != start && around.len() <= CYCLE_MAX {
            around.push(cluster);
            cluster = source(cluster);
        }
        if cluster != start {
            return None;
        }
        // `around` goes backwards: a cluster `steps` further on was written `steps` cas earlier.
        let inverted = |later: &usize, steps: usize| {
            let earlier = around[(later + steps) % around.len()];
            let later = self.clusters.writer(around[*later]);
            later
                .zip(self.clusters.writer(earlier))
                .is_some_and(|(later, earlier)| later.precedes(earlier))
        };
        for steps in 1..around.len() {
            if let Some(later) = (0..around.len()).find(|later| inverted(later, steps)) {
                let mut builder = self.builder();
                builder.add_chain(around[(later + steps) % around.len()], around[later]);
                return builder.conflict();
            }
        }
        let mut builder = self.builder();
        around.iter().for_each(|cluster| builder.add_cas(*cluster));
        builder.conflict()
    }

    /// Conflict of blocks that have no order.
    pub(super) fn in_blocks(
        &self,
        placed: &[Placed],
        chains: &Chains,
        conflict: BlockConflict,
    ) -> Option<Vec<Operation>> {
        let block_conflicts = BlockConflicts { clusters: self.clusters, placed, chains };
        match conflict {
            BlockConflict::Within { block, earlier, later } => {
                block_conflicts.within(block, earlier, later)
            }
            BlockConflict::Between(one, other) => block_conflicts.between(&one, &other),
        }
    }
}

/// Builds conflicts from operations that were placed in blocks.
struct BlockConflicts<'a> {
    clusters: &'a Clusters<'a>,
    /// Operations placed, sorted by block, group and beginning.
    placed: &'a [Placed],
    chains: &'a Chains,
}

impl<'a> BlockConflicts<'a> {
    fn operation(&self, half: Half) -> &'a Operation {
        &self.clusters.operations[half.position as usize]
    }

    fn members(&self, block: u32) -> &'a [Placed] {
        let from = self.placed.partition_point(|placed| placed.block < block);
        let to = self.placed.partition_point(|placed| placed.block <= block);
        &self.placed[from..to]
    }

    fn depth(&self, half: Half) -> u32 {
        self.chains.place(half.cluster).1
    }

    /// Group of a half within its block.
    fn group(&self, half: Half) -> u32 {
        2 * self.depth(half) + u32::from(!half.wrote)
    }

    fn halves(&self, position: u32) -> Vec<Half> {
        let written = self.clusters.written[position as usize];
        let found = match written {
            NONE => self.clusters.found[position as usize],
            written => self.clusters.source[written as usize],
        };
        let wrote = (written != NONE).then_some(Half { position, cluster: written, wrote: true });
        let found = (found != NONE).then_some(Half { position, cluster: found, wrote: false });
        wrote.into_iter().chain(found).collect()
    }

    /// Conflict of an operation `later` that ended before `earlier` began, although the values that
    /// the operations of the block wrote and found require `earlier` to come first.
    fn within(&self, block: u32, earlier: usize, later: usize) -> Option<Vec<Operation>> {
        let begin = self.clusters.operations[earlier].begin;
        let at = |position: usize| {
            self.members(block).iter().find(|placed| placed.position as usize == position)
        };
        let group = at(earlier)?.group;
        // Prefer the nearest operation after `earlier` in the block that also ended too early,
        // because it gives a shorter chain.
        let later = self
            .members(block)
            .iter()
            .find(|placed| placed.group > group && placed.end < begin)
            .map_or(later as u32, |placed| placed.position);
        let mut best: Best = None;
        for one in self.halves(earlier as u32) {
            for other in self.halves(later) {
                if self.group(one) < self.group(other) {
                    self.keep_if_better(&mut best, &[(one.cluster, other.cluster)], &[one, other]);
                }
            }
        }
        best.map(|(_, conflict)| conflict)
    }

    /// Conflict of two blocks, each with an operation that must come before one of the other block.
    fn between(&self, one: &Zone, other: &Zone) -> Option<Vec<Operation>> {
        let mut best: Best = None;
        self.try_mutual_order(one, other, &mut best);
        if one.first_end.is_none() {
            self.try_first_block(one, other, &mut best);
        }
        best.map(|(_, conflict)| conflict)
    }

    /// Looks for the best conflict that shows that each of the two blocks must come before the
    /// other.
    fn try_mutual_order(&self, one: &Zone, other: &Zone, best: &mut Best) -> Option<()> {
        let f = other.first_end?.0;
        let (early, late) = self.nearest(one.block, other.last_begin.0, f)?;
        let begin = self.clusters.operations[late as usize].begin;
        let end = self.clusters.operations[early as usize].end;
        let others = self.nearest(other.block, begin, end)?;
        let mut ours = self.candidates(one, (early, late));
        ours.retain(|(early, late)| {
            self.operation(*early).end < other.last_begin.0 && self.operation(*late).begin > f
        });
        let theirs = self.candidates(other, others);
        for (first, last) in &ours {
            for (early, late) in &theirs {
                if self.precedes(*first, *late) && self.precedes(*early, *last) {
                    let chains = [self.chain(*first, *last), self.chain(*early, *late)];
                    self.keep_if_better(best, &chains, &[*first, *last, *early, *late]);
                }
            }
        }
        Some(())
    }

    /// The clusters of two halves in one block, in the order of the block.
    fn chain(&self, one: Half, other: Half) -> (u32, u32) {
        let forward = self.depth(one) <= self.depth(other);
        if forward { (one.cluster, other.cluster) } else { (other.cluster, one.cluster) }
    }

    fn precedes(&self, earlier: Half, later: Half) -> bool {
        self.operation(earlier).precedes(self.operation(later))
    }

    /// Looks for the best conflict of an operation of `other` and a later one of the block that
    /// begins with nil, which must come first.
    fn try_first_block(&self, head: &Zone, other: &Zone, best: &mut Best) -> Option<()> {
        let (f, first) = other.first_end?;
        let late = |placed: &&Placed| placed.begin > f;
        let nearest = self.members(head.block).iter().find(late)?.position;
        let late = BTreeSet::from_iter([nearest, head.last_begin.1 as u32]);
        let early: BTreeSet<u32> = self.with_writers(&[first as u32]);
        for late in late.iter().flat_map(|position| self.halves(*position)) {
            for early in early.iter().flat_map(|position| self.halves(*position)) {
                let here = self.chains.place(early.cluster).0 == other.block;
                if here && self.precedes(early, late) {
                    self.keep_if_better(best, &[(0, late.cluster)], &[early, late]);
                }
            }
        }
        Some(())
    }

    /// The two nearest operations of a block of which one ended before `before` and the other began
    /// after `after`.
    fn nearest(&self, block: u32, before: u64, after: u64) -> Option<(u32, u32)> {
        let (mut early, mut late): (Option<&Placed>, Option<&Placed>) = (None, None);
        let mut best: Option<(u32, (u32, u32))> = None;
        for placed in self.members(block) {
            early = if placed.end < before { Some(placed) } else { early };
            late = if placed.begin > after { Some(placed) } else { late };
            if let (Some(early), Some(late)) = (early, late) {
                let distance = early.group.abs_diff(late.group);
                if best.is_none_or(|(least, _)| distance < least) {
                    best = Some((distance, (early.position, late.position)));
                }
            }
        }
        best.map(|(_, pair)| pair)
    }

    /// The operations at `positions`, and the writers of the values that these operations found.
    fn with_writers(&self, positions: &[u32]) -> BTreeSet<u32> {
        let halves = positions.iter().flat_map(|position| self.halves(*position));
        let writers = halves.filter_map(|half| self.clusters.writer.get(half.cluster as usize));
        writers.chain(positions).copied().filter(|position| *position != NONE).collect()
    }

    /// Pairs of halves in a block from which a conflict may be built: those of the nearest two
    /// operations, of the operations with the first end and the last beginning, and of the writers
    /// of their values.
    fn candidates(&self, zone: &Zone, (early, late): (u32, u32)) -> Vec<Pair> {
        let mut positions = vec![early, late, zone.last_begin.1 as u32];
        positions.extend(zone.first_end.map(|(_, position)| position as u32));
        let positions = self.with_writers(&positions);
        let halves: Vec<Half> = positions
            .iter()
            .flat_map(|position| self.halves(*position))
            .filter(|half| self.chains.place(half.cluster).0 == zone.block)
            .collect();
        halves.iter().flat_map(|one| halves.iter().map(move |other| (*one, *other))).collect()
    }

    /// Builds the conflict of these halves and stores it in `best` if it is better. `chains`
    /// contains the first and last clusters of the chains that the conflict must show.
    fn keep_if_better(&self, best: &mut Best, chains: &[(u32, u32)], halves: &[Half]) {
        let mut builder = ConflictBuilder::new(self.clusters);
        if !chains.iter().all(|(first, last)| builder.add_chain(*first, *last)) {
            return;
        }
        for half in halves {
            match half.wrote {
                true => builder.add_write(half.cluster),
                false => builder.add_found(half.position),
            }
        }
        let Some((effects, conflict)) = builder.finish() else { return };
        let last = conflict.iter().map(|operation| operation.begin).max().unwrap_or(0);
        let cost = (conflict.len(), effects, last);
        if best.as_ref().is_none_or(|(least, _)| cost < *least) {
            *best = Some((cost, conflict));
        }
    }
}
