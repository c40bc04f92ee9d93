//! Committed versions of each key, in the order that reads reveal.

use super::groups::{Groups, NONE};
use super::reads::{INITIAL, Reads};
use super::transactions::{Datatype, Transactions};

/// Versions of all keys, each named by its write, in chains.
///
/// A *chain* is a sequence of versions with no other version between them. The first chain of a key
/// begins with the initial value. The order of the other chains is not known.
///
/// The first chain of a list has the elements of the longest read; every append that no read saw is
/// a chain of its own. In a chain of a register, each transaction read the version before its own.
/// This puts the two next to each other only at levels that forbid lost updates. Of the
/// transactions that updated one version, only the first is in a chain.
pub(super) struct Versions {
    /// Writes of all chains, one chain after the other.
    writes: Vec<u32>,
    /// Start of each chain in `writes`, and the end of the last one.
    chain_starts: Vec<u32>,
    /// First chain of each key, and the number of all chains.
    key_starts: Vec<u32>,
    /// External reads that saw the last version of each chain.
    last_reads: Groups,
    /// Whether an update directly follows the version that it read.
    follows_updates: bool,
}

impl Versions {
    /// Without `follows_updates`, each write of a register is a chain of its own. O(steps).
    pub(super) fn of(all: &Transactions<'_>, reads: &Reads, follows_updates: bool) -> Versions {
        let mut versions = Versions {
            writes: Vec::new(),
            chain_starts: Vec::new(),
            key_starts: Vec::new(),
            last_reads: Groups::default(),
            follows_updates,
        };
        let mut is_update = vec![false; all.steps.len()];
        reads.lost.iter().for_each(|(_, write)| is_update[*write as usize] = follows_updates);
        let has_chains = follows_updates && all.datatype == Datatype::Register;
        let mut updated_by = vec![NONE; if has_chains { all.steps.len() } else { 0 }];
        for &(write, update) in reads.updates.iter().filter(|_| has_chains) {
            updated_by[write as usize] = update;
        }
        // For each write, the chain that it ends.
        let mut ends = vec![NONE; all.steps.len()];
        let mut last_reads = Vec::new();
        for key in 0..all.keys.len() as u32 {
            let first = versions.chain_starts.len() as u32;
            versions.key_starts.push(first);
            match all.datatype {
                Datatype::List => versions.add_list(all, reads, key),
                Datatype::Register => {
                    versions.add_register(all, reads, key, &updated_by, &mut is_update)
                }
            }
            let mut end = versions.writes.len();
            let mut initial_ends = NONE;
            for chain in (first..versions.chain_starts.len() as u32).rev() {
                match versions.writes[end - 1] {
                    INITIAL => initial_ends = chain,
                    last => ends[last as usize] = chain,
                }
                end = versions.chain_starts[chain as usize] as usize;
            }
            for &read in all.by_key.get(key) {
                let chain = match reads.source[read as usize] {
                    NONE => NONE,
                    INITIAL => initial_ends,
                    write => ends[write as usize],
                };
                if chain != NONE && !versions.leaves_out(all, reads, read) {
                    last_reads.push((chain, read));
                }
            }
        }
        let count = versions.chain_starts.len();
        versions.key_starts.push(count as u32);
        versions.chain_starts.push(versions.writes.len() as u32);
        versions.last_reads = Groups::of(count, &last_reads);
        versions
    }

    fn begin_chain(&mut self, write: u32) {
        self.chain_starts.push(self.writes.len() as u32);
        self.writes.push(write);
    }

    fn add_list(&mut self, all: &Transactions<'_>, reads: &Reads, key: u32) {
        self.begin_chain(INITIAL);
        let is_committed_append = |step: &u32| {
            let step = all.step(*step);
            step.is_write && reads.committed[step.txn as usize]
        };
        let appends = all.by_key.get(key).iter().copied().filter(is_committed_append);
        let position = |write: &u32| reads.position[*write as usize];
        let start = self.writes.len();
        self.writes.extend(appends.clone().filter(|write| position(write) != NONE));
        self.writes[start..].sort_by_key(position);
        // If lists disagree, an append that the longest one lacks need not come after it.
        if reads.keys[key as usize].fork != NONE {
            return;
        }
        let mut last_txn = NONE;
        for write in appends.filter(|write| position(write) == NONE) {
            if std::mem::replace(&mut last_txn, all.txn(write)) != all.txn(write) {
                self.begin_chain(write);
            }
        }
    }

    fn add_register(
        &mut self,
        all: &Transactions<'_>,
        reads: &Reads,
        key: u32,
        updated_by: &[u32],
        is_update: &mut [bool],
    ) {
        let steps = all.by_key.get(key);
        let follows_updates = self.follows_updates;
        let updated_by = |write: u32| match write {
            _ if !follows_updates => NONE,
            INITIAL => reads.keys[key as usize].initial_updated_by,
            _ => updated_by[write as usize],
        };
        for update in steps.iter().copied().chain([INITIAL]).map(updated_by) {
            if update != NONE {
                is_update[update as usize] = true;
            }
        }
        let is_first = |step: &u32| reads.is_final_write(all, *step) && !is_update[*step as usize];
        for first in std::iter::once(INITIAL).chain(steps.iter().copied().filter(is_first)) {
            self.begin_chain(first);
            // No write updates two versions, so a chain with a first version has no cycle.
            let mut next = updated_by(first);
            while next != NONE {
                self.writes.push(next);
                next = updated_by(next);
            }
        }
    }

    /// Whether a read has no anti-dependencies because it is part of a lost update. That cycle has
    /// its own name, under which a claim may allow it.
    pub(super) fn leaves_out(&self, all: &Transactions<'_>, reads: &Reads, read: u32) -> bool {
        self.follows_updates && reads.is_in_lost_update(all, read)
    }

    /// Chains of a key. The first one begins with the initial value.
    pub(super) fn chains(&self, key: u32) -> std::ops::Range<u32> {
        self.key_starts[key as usize]..self.key_starts[key as usize + 1]
    }

    /// Writes of a chain, in order.
    pub(super) fn writes(&self, chain: u32) -> &[u32] {
        let chain = chain as usize;
        &self.writes[self.chain_starts[chain] as usize..self.chain_starts[chain + 1] as usize]
    }

    /// Committed appends to a list that the longest read has, in order.
    pub(super) fn listed(&self, key: u32) -> &[u32] {
        &self.writes(self.chains(key).start)[1..]
    }

    pub(super) fn first(&self, chain: u32) -> u32 {
        self.writes[self.chain_starts[chain as usize] as usize]
    }

    pub(super) fn last(&self, chain: u32) -> u32 {
        self.writes[self.chain_starts[chain as usize + 1] as usize - 1]
    }

    /// External reads that saw the last version of a chain, except those in lost updates.
    pub(super) fn last_reads(&self, chain: u32) -> &[u32] {
        self.last_reads.get(chain)
    }
}
