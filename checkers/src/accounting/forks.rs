//! Reads of groups of keys as vectors of versions, and the search for long forks and backward
//! reads.

use std::collections::{BTreeMap, HashMap};

use foldhash::fast::FixedState;
use tribunal_history::ProcessId;

use super::key_calls::KeyCalls;
use super::versions::NONE;

/// Versions that one read saw.
pub(crate) struct Snapshot {
    /// Index into `KeyCalls::calls`.
    pub read: u32,
    /// Numbers of the keys, ascending, each with its version, or [`NONE`] if that is unknown.
    pub key_versions: Vec<(u32, u32)>,
    /// Whether the read contains a value that no write can have stored. No order explains such a
    /// read.
    pub from_nowhere: bool,
}

/// Long fork: `reads[0]` saw the newer version of `keys[0]`, and `reads[1]` that of `keys[1]`.
pub(crate) struct Fork {
    pub reads: [usize; 2],
    pub keys: [usize; 2],
}

/// Two reads of one process: `read` came after `before`, but saw an older version of `key`.
pub(crate) struct Backward {
    pub before: usize,
    pub read: usize,
    pub key: usize,
}

/// All reads in order of invocation, among which long forks and backward reads are searched.
#[derive(Default)]
pub(crate) struct Forks {
    snapshots: Vec<Snapshot>,
}

impl Forks {
    pub(crate) fn enter(&mut self, mut snapshot: Snapshot) {
        snapshot.key_versions.sort_unstable();
        self.snapshots.push(snapshot);
    }

    pub(crate) const fn len(&self) -> usize {
        self.snapshots.len()
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.snapshots
            .iter()
            .map(|one| (size_of::<Snapshot>() + one.key_versions.capacity() * 8) as u64)
            .sum()
    }

    /// Number of reads that saw the first version of every key, and of reads that saw the last
    /// version of every key.
    pub(crate) fn early_and_late(&self, last: impl Fn(usize) -> u32) -> (u64, u64) {
        let early = |one: &&Snapshot| one.key_versions.iter().all(|(_, version)| *version == 0);
        let late = |one: &&Snapshot| {
            one.key_versions.iter().all(|(key, version)| *version == last(*key as usize))
        };
        let all = || self.snapshots.iter();
        (all().filter(early).count() as u64, all().filter(late).count() as u64)
    }

    /// Number of backward reads, and the first. O(n log n).
    pub(crate) fn backwards(&self, key_calls: KeyCalls<'_>) -> (u64, Option<Backward>) {
        let mut latest: BTreeMap<(ProcessId, u32), (u32, u32)> = BTreeMap::new();
        let (mut count, mut first) = (0, None);
        for snapshot in &self.snapshots {
            let process = key_calls.calls[snapshot.read as usize].process;
            let mut back = None;
            for (key, version) in
                snapshot.key_versions.iter().filter(|(_, version)| *version != NONE)
            {
                let seen = latest.entry((process, *key)).or_insert((*version, snapshot.read));
                if *version < seen.0 {
                    back.get_or_insert((seen.1, *key));
                } else {
                    *seen = (*version, snapshot.read);
                }
            }
            if let Some((before, key)) = back {
                count += 1;
                let (before, read) = (before as usize, snapshot.read as usize);
                first.get_or_insert(Backward { before, read, key: key as usize });
            }
        }
        (count, first)
    }

    /// Number of long forks between neighbours when reads are sorted by their versions, and the
    /// fork that completed first. Ignores reads with a value from nowhere, and versions that are
    /// unknown. The number is 0 if and only if the other reads of each group fit into one order, in
    /// which no version ever gets older. O(n log n).
    ///
    /// If read A saw no older version of any key than read B, the sum of A's versions is at least
    /// that of B's, and equal sums mean equal reads. So if the reads fit into one order, sorting
    /// them by sums finds it, and it is enough to compare each read with the next.
    pub(crate) fn find(&self, key_calls: KeyCalls<'_>) -> (u64, Option<Fork>) {
        let sum = |one: &Snapshot| -> u64 {
            let known = one.key_versions.iter().filter(|(_, version)| *version != NONE);
            known.map(|(_, version)| u64::from(*version)).sum()
        };
        let groups = self.groups();
        let mut order: Vec<usize> =
            (0..self.snapshots.len()).filter(|at| !self.snapshots[*at].from_nowhere).collect();
        order.sort_by_cached_key(|at| (groups[*at], sum(&self.snapshots[*at])));
        let (mut count, mut first): (u64, Option<(u32, Fork)>) = (0, None);
        for two in order.windows(2) {
            let [one, other] = [&self.snapshots[two[0]], &self.snapshots[two[1]]];
            if groups[two[0]] != groups[two[1]] {
                continue;
            }
            let Some(keys) = incomparable(one, other) else { continue };
            count += 1;
            let reads = [one.read as usize, other.read as usize];
            let shown = reads.map(|read| key_calls.calls[read].completed).into_iter().max();
            let shown = shown.unwrap_or(u32::MAX);
            if first.as_ref().is_none_or(|(before, _)| shown < *before) {
                first = Some((shown, Fork { reads, keys }));
            }
        }
        (count, first.map(|(_, fork)| fork))
    }

    /// Number of each read's group. Reads of the same keys form a group.
    fn groups(&self) -> Vec<u32> {
        let mut numbers: HashMap<Vec<u32>, u32, FixedState> =
            HashMap::with_hasher(FixedState::with_seed(0x6772_6f75));
        let mut groups = Vec::with_capacity(self.snapshots.len());
        for snapshot in &self.snapshots {
            let next = numbers.len() as u32;
            let keys = snapshot.key_versions.iter().map(|(key, _)| *key);
            groups.push(*numbers.entry(keys.collect::<Vec<_>>()).or_insert(next));
        }
        groups
    }

    /// Number of keys that were read in different groups. Reads of a single key do not count.
    pub(crate) fn overlapping(&self, keys: usize) -> u64 {
        let mut member: Vec<Option<&Snapshot>> = vec![None; keys];
        let mut several = vec![false; keys];
        for snapshot in self.snapshots.iter().filter(|one| one.key_versions.len() > 1) {
            for (key, _) in &snapshot.key_versions {
                let key = *key as usize;
                match member[key] {
                    None => member[key] = Some(snapshot),
                    Some(other) => {
                        let keys = snapshot.key_versions.iter().map(|(key, _)| key);
                        several[key] |= !several[key]
                            && !keys.eq(other.key_versions.iter().map(|(key, _)| key));
                    }
                }
            }
        }
        several.iter().filter(|one| **one).count() as u64
    }
}

/// A key of which `one` saw the newer version, and a key of which `other` saw the newer version.
/// `None` if the two reads are ordered.
fn incomparable(one: &Snapshot, other: &Snapshot) -> Option<[usize; 2]> {
    let (mut newer, mut older) = (None, None);
    for ((key, version), (_, than)) in one.key_versions.iter().zip(&other.key_versions) {
        if version > than {
            newer.get_or_insert(*key as usize);
        } else if version < than {
            older.get_or_insert(*key as usize);
        }
    }
    Some([newer?, older?])
}
