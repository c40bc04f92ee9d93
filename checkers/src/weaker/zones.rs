//! Zones of blocks: decide whether one key with unique values is atomic if its reads may be late.

use super::blocks::Blocks;
use super::read_sources::ReadSources;

/// Stands for the initial value where an access is expected.
pub(crate) const INITIAL: usize = usize::MAX;

/// Accesses of one key, sorted for checks in which reads may be late by any time.
pub(crate) struct Zones<'a> {
    read_sources: &'a ReadSources<'a>,
    blocks: &'a Blocks,
    /// Accesses sorted by block, then by rank.
    order: Vec<u32>,
}

/// Two accesses, the first of which ended before the second began.
pub(crate) type Before = (usize, usize);

/// Conflict that shows that a key is not atomic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ZoneConflict {
    /// Both accesses belong to one block, and the second must come first.
    Inside(Before),
    /// The accesses belong to two blocks, each of which would have to precede the other.
    Between(Before, Before),
}

/// Interval in which an access takes effect. Times begin at 1, because 0 is reserved for the
/// initial value.
type Interval = (u64, u64);

/// Two moments that represent a block.
struct Zone {
    /// Earliest end of a member, with the member.
    first_end: (u64, usize),
    /// Latest beginning of a member, with the member.
    last_begin: (u64, usize),
}

impl<'a> Zones<'a> {
    /// Sorts the accesses. O(n log n).
    pub(crate) fn of(read_sources: &'a ReadSources<'a>, blocks: &'a Blocks) -> Zones<'a> {
        let mut order: Vec<u32> = (0..read_sources.trace.len() as u32).collect();
        order.sort_by_key(|access| (blocks.block[*access as usize], blocks.rank[*access as usize]));
        Zones { read_sources, blocks, order }
    }

    /// Conflict by the order of events; `None` if the key is linearizable.
    pub(crate) fn conflict_by_order(&self) -> Option<ZoneConflict> {
        self.conflict(|access| {
            let call = self.read_sources.trace.call(access);
            let end = if call.completed == u32::MAX { u64::MAX } else { u64::from(call.completed) };
            (u64::from(call.invoked) + 1, end.saturating_add(1))
        })
    }

    /// Conflict by the times of events, if each read may have begun `lateness` nanoseconds earlier.
    pub(crate) fn conflict_by_time(&self, lateness: u64) -> Option<ZoneConflict> {
        self.conflict(|access| {
            let call = self.read_sources.trace.call(access);
            let pure = self.read_sources.trace.accesses[access].writes.is_none();
            let late = if pure { lateness } else { 0 };
            let end = call.completed_at.filter(|_| call.completed != u32::MAX);
            let end = end.map_or(u64::MAX, |end| end.0.saturating_add(1));
            (call.invoked_at.0.saturating_sub(late).saturating_add(1), end)
        })
    }

    /// Conflict for these intervals of the accesses. O(n + blocks · log blocks).
    ///
    /// A legal order is a sequence of blocks, so the key is atomic if and only if two conditions
    /// hold. First, no member of a block ended before the beginning of another member that must
    /// precede it. Second, no two blocks each have a member that ended before a member of the other
    /// began. Longer cycles need no check, because any longer cycle of blocks contains such a pair.
    ///
    /// *Proof.* Let f be the first end and s the last beginning in a block, so that B must precede
    /// C if and only if f(B) < s(C). In a cycle, let B have the least f, let P be its predecessor,
    /// and let Q be that of P. Then f(B) ≤ f(Q) < s(P), so B must also precede P. ∎
    fn conflict(&self, interval: impl Fn(usize) -> Interval) -> Option<ZoneConflict> {
        let mut zones: Vec<Zone> = Vec::new();
        let block = |access: &u32| self.blocks.block[*access as usize];
        for members in self.order.chunk_by(|one, other| block(one) == block(other)) {
            let mut zone = Zone { first_end: (u64::MAX, INITIAL), last_begin: (0, INITIAL) };
            if block(&members[0]) == 0 {
                zone.first_end = (0, INITIAL);
            }
            let mut earlier = (0, INITIAL);
            let rank = |access: &u32| self.blocks.rank[*access as usize];
            for group in members.chunk_by(|one, other| rank(one) == rank(other)) {
                for access in group.iter().map(|access| *access as usize) {
                    let (begin, end) = interval(access);
                    if end < earlier.0 {
                        return Some(ZoneConflict::Inside((access, earlier.1)));
                    }
                    zone.first_end = zone.first_end.min((end, access));
                    zone.last_begin = zone.last_begin.max((begin, access));
                }
                earlier = zone.last_begin;
            }
            zones.push(zone);
        }
        overlap(&zones)
    }
}

/// Conflict of two zones, each of which must precede the other (Gibbons and Korach 1997, §4.1).
fn overlap(zones: &[Zone]) -> Option<ZoneConflict> {
    let is_forward = |zone: &&Zone| zone.first_end.0 < zone.last_begin.0;
    let conflict = |one: &Zone, other: &Zone| {
        Some(ZoneConflict::Between(
            (one.first_end.1, other.last_begin.1),
            (other.first_end.1, one.last_begin.1),
        ))
    };
    let mut forward: Vec<&Zone> = zones.iter().filter(is_forward).collect();
    forward.sort_by_key(|zone| zone.first_end);
    for pair in forward.windows(2) {
        if pair[1].first_end.0 < pair[0].last_begin.0 {
            return conflict(pair[0], pair[1]);
        }
    }
    zones.iter().filter(|zone| !is_forward(zone)).find_map(|backward| {
        let before = forward.partition_point(|zone| zone.first_end.0 < backward.last_begin.0);
        let zone = forward[before.checked_sub(1)?];
        (backward.first_end.0 < zone.last_begin.0).then(|| conflict(zone, backward)).flatten()
    })
}
