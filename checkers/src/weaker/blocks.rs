//! Blocks of one key: groups of operations that every legal order keeps together.

use super::read_sources::{ReadSources, Source};

/// Accesses of one key with unique values, grouped into blocks.
///
/// A value is present once: from its write to the next write. So in every legal order a write, the
/// reads of its value, the cas that replaced it, the reads of the new value, and so on, form one
/// contiguous *block*, sorted by rank. Blocks may come in any order, except that the block of the
/// initial value comes first (Gibbons and Korach 1997, §4, for registers).
pub(crate) struct Blocks {
    /// Block of each access. Block 0 begins with the initial value.
    pub block: Vec<u32>,
    /// Rank of each access in its block: 2n for the write of the block's n-th value, and 2n + 1 for
    /// its readers.
    pub rank: Vec<u32>,
    /// Number of blocks.
    pub count: usize,
}

/// Reason why a key has no blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NoBlocks {
    /// Two cas operations replaced the same value.
    LostUpdate(u32, u32),
    /// Each of several cas operations read the value that the previous one wrote, in a cycle. This
    /// access is one of them, or read one of their values.
    Cycle(u32),
}

impl Blocks {
    /// Blocks of the only key of `read_sources`; every read must have a known source. O(n).
    pub(crate) fn of(read_sources: &ReadSources<'_>) -> Result<Blocks, NoBlocks> {
        const NONE: u32 = u32::MAX;
        let accesses = &read_sources.trace.accesses;
        let count = accesses.len();
        // For each write, and at the end for the initial value, the cas that replaced it.
        let mut replaced = vec![NONE; count + 1];
        let from = |access: usize| match read_sources.sources[access] {
            Source::Nothing => None,
            Source::Initial => Some(count),
            Source::Write(write) => Some(write as usize),
        };
        for (cas, access) in accesses.iter().enumerate() {
            let Some(source) = from(cas).filter(|_| access.writes.is_some()) else { continue };
            if replaced[source] != NONE {
                return Err(NoBlocks::LostUpdate(replaced[source], cas as u32));
            }
            replaced[source] = cas as u32;
        }
        let mut blocks = Blocks { block: vec![NONE; count], rank: vec![0; count], count: 0 };
        let blind = |access: &usize| accesses[*access].writes.is_some() && from(*access).is_none();
        for first in std::iter::once(count).chain((0..count).filter(blind)) {
            let block = blocks.count as u32;
            blocks.count += 1;
            if first < count {
                blocks.block[first] = block;
            }
            let (mut write, mut rank) = (first, 0);
            while replaced[write] != NONE {
                write = replaced[write] as usize;
                rank += 2;
                (blocks.block[write], blocks.rank[write]) = (block, rank);
            }
        }
        for (access, member) in accesses.iter().enumerate() {
            if member.writes.is_some() {
                if blocks.block[access] == NONE {
                    return Err(NoBlocks::Cycle(access as u32));
                }
                continue;
            }
            let (block, rank) = match from(access) {
                Some(source) if source < count => (blocks.block[source], blocks.rank[source]),
                Some(_) | None => (0, 0),
            };
            if block == NONE {
                return Err(NoBlocks::Cycle(access as u32));
            }
            (blocks.block[access], blocks.rank[access]) = (block, rank + 1);
        }
        Ok(blocks)
    }

    /// Whether an order of the blocks exists that respects session order. The key is sequentially
    /// consistent if and only if it does: session order must keep the ranks within each block, and
    /// must order no blocks in a cycle. O(n log n).
    pub(crate) fn respect_sessions(&self, read_sources: &ReadSources<'_>) -> bool {
        let mut pairs: Vec<(u32, u32)> = Vec::new();
        for access in 0..self.block.len() {
            let Some(previous) = read_sources.trace.previous(access) else { continue };
            let (from, to) = (self.block[previous], self.block[access]);
            if from == to {
                let (one, other) = (self.rank[previous], self.rank[access]);
                if one > other {
                    return false;
                }
            } else if to == 0 {
                return false;
            } else {
                pairs.push((from, to));
            }
        }
        pairs.sort_unstable();
        pairs.dedup();
        let mut waiting = vec![0_u32; self.count];
        for (_, to) in &pairs {
            waiting[*to as usize] += 1;
        }
        let mut ready: Vec<u32> =
            (0..self.count as u32).filter(|block| waiting[*block as usize] == 0).collect();
        let mut done = 0;
        while let Some(block) = ready.pop() {
            done += 1;
            let start = pairs.partition_point(|(from, _)| *from < block);
            for (_, to) in pairs[start..].iter().take_while(|(from, _)| *from == block) {
                waiting[*to as usize] -= 1;
                if waiting[*to as usize] == 0 {
                    ready.push(*to);
                }
            }
        }
        done == self.count
    }
}
