//! Order of writes that each session guarantee demands.
//!
//! Each guarantee only makes more writes visible to an operation, and a visible write only adds
//! demands on the order of writes. So it is enough to consider the least visibility that the
//! guarantees allow:
//!
//! - *Read your writes*: the earlier writes of a session to a key precede the write that it then
//!   reads.
//! - *Monotonic reads*: the writes that a session has seen on a key precede the write that it then
//!   reads.
//! - *Monotonic writes*: each write precedes the next write of its session.
//! - *Writes follow reads*: the writes that a session has seen precede those that it then makes.
//!   With *read your writes*, it has also seen its own.
//!
//! For a read of nil, such a write would have to precede the initial state. A set of guarantees is
//! contradictory if and only if its demands have a cycle.

use std::collections::HashMap;

use foldhash::fast::FixedState;

use super::read_sources::{ReadSources, Source};
use super::trace::by_number;

/// Session guarantee (Terry et al. 1994), as Viotti and Vukolić (2016, §3.4) define it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Guarantee {
    /// A read sees the earlier writes of its session.
    ReadYourWrites,
    /// A read sees all writes that earlier reads of its session saw.
    MonotonicReads,
    /// The writes of a session are ordered as the session made them.
    MonotonicWrites,
    /// A write is ordered after all writes that its session saw before.
    WritesFollowReads,
}

impl Guarantee {
    /// All four guarantees, in the order of reports.
    pub(crate) const ALL: [Guarantee; 4] = [
        Guarantee::ReadYourWrites,
        Guarantee::MonotonicReads,
        Guarantee::MonotonicWrites,
        Guarantee::WritesFollowReads,
    ];

    /// Name of the guarantee's checker in findings.
    pub(crate) const fn slug(self) -> &'static str {
        match self {
            Guarantee::ReadYourWrites => "read-your-writes",
            Guarantee::MonotonicReads => "monotonic-reads",
            Guarantee::MonotonicWrites => "monotonic-writes",
            Guarantee::WritesFollowReads => "writes-follow-reads",
        }
    }

    /// Name in a sentence.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Guarantee::ReadYourWrites => "read your writes",
            Guarantee::MonotonicReads => "monotonic reads",
            Guarantee::MonotonicWrites => "monotonic writes",
            Guarantee::WritesFollowReads => "writes follow reads",
        }
    }

    /// Bit in [`Demand::guarantees`].
    pub(crate) const fn bit(self) -> u8 {
        1 << self as u8
    }
}

/// Bits of all four guarantees.
pub(crate) const ALL_BITS: u8 = 0b1111;

/// Reason why one point of [`Demands`] must be ordered before another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ground {
    /// The older point is the state before any write.
    Initial,
    /// One of the points is a knot; see [`Demands`].
    Knot,
    /// The session that wrote the older write then read the newer one, in this access.
    WroteThenRead(u32),
    /// A session read the older write in the first access, and the newer one in the second.
    ReadThenRead(u32, u32),
    /// A session made both writes in this order.
    WroteThenWrote,
    /// A session read the older write in this access, and then made the newer one.
    ReadThenWrote(u32),
    /// A session made the older write, then this read, which had to see it, and then the newer
    /// write.
    WroteReadWrote(u32),
}

/// Demand that one point is ordered before another, if certain guarantees hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Demand {
    /// Older point.
    pub from: u32,
    /// Newer point.
    pub to: u32,
    /// Bits of the guarantees that together make this demand.
    pub guarantees: u8,
    /// Reason for the demand.
    pub ground: Ground,
}

/// Demands of all four guarantees on the order of writes.
///
/// The points are the accesses of the trace, one point for the state before any write, and *knots*.
/// A knot is a point that stands for *all writes so far* of some kind, or for a block of writes,
/// so that O(n log n) demands suffice instead of O(n²).
pub(crate) struct Demands {
    /// Number of points.
    pub points: u32,
    /// Point of the state before any write.
    pub initial: u32,
    pub all: Vec<Demand>,
}

/// State of the scan that collects the demands of one session.
struct Session {
    /// Last write of the session.
    written: Option<u32>,
    /// Writes of the session since its last read.
    unread: Vec<u32>,
    /// Knot of all writes that the session's reads saw.
    seen: Option<u32>,
    keys: HashMap<u32, Key, FixedState>,
}

/// State of the scan for one key of the session.
#[derive(Default)]
struct Key {
    /// Writes of the session to the key.
    writes: Vec<u32>,
    /// For each of the first writes, a knot of this write and all before it; made when needed.
    knots: Vec<u32>,
    /// Last read of the key with a known source other than the initial value, and that source.
    read: Option<(u32, u32)>,
    /// Last demand of *read your writes*: the number of older writes, and the write that must
    /// follow them.
    last: Option<(usize, u32)>,
    /// For each write of the session that it read after making newer ones, the number of `writes`
    /// that need no further demand to precede this write.
    newer: HashMap<u32, usize, FixedState>,
    /// Knots of blocks of `writes`, by the first write and the length, a power of two.
    blocks: HashMap<(usize, usize), u32, FixedState>,
}

impl Demands {
    /// All demands of a trace. O(n); O(n log n) if sessions read old writes of their own.
    pub(crate) fn of(read_sources: &ReadSources<'_>) -> Demands {
        let count = read_sources.trace.len() as u32;
        let mut demands = Demands { points: count + 1, initial: count, all: Vec::new() };
        for number in 0..read_sources.trace.sessions.len() {
            let mut session =
                Session { written: None, unread: Vec::new(), seen: None, keys: by_number() };
            for access in read_sources.trace.session(number) {
                let member = read_sources.trace.accesses[access];
                if member.reads.is_some() {
                    demands.add_read(
                        &mut session,
                        member.key,
                        access as u32,
                        read_sources.sources[access],
                    );
                }
                if member.writes.is_some() {
                    demands.add_write(&mut session, member.key, access as u32);
                }
            }
        }
        demands
    }

    /// Approximate number of bytes in use.
    pub(crate) fn bytes(&self) -> usize {
        self.all.len() * (size_of::<Demand>() + 8) + self.points as usize * 12
    }

    fn demand(&mut self, from: u32, to: u32, guarantees: u8, ground: Ground) {
        self.all.push(Demand { from, to, guarantees, ground });
    }

    fn new_knot(&mut self) -> u32 {
        self.points += 1;
        self.points - 1
    }

    /// Orders `write` after the state before any write.
    fn order_after_initial(&mut self, write: u32) {
        self.demand(self.initial, write, 0, Ground::Initial);
    }

    /// Adds the demands of all guarantees that follow from a read.
    fn add_read(&mut self, session: &mut Session, key: u32, read: u32, source: Source) {
        self.add_seen_writes(session, read, source);
        let key = session.keys.entry(key).or_default();
        match source {
            Source::Nothing => {}
            Source::Initial => {
                if let Some(write) = key.writes.last() {
                    let bit = Guarantee::ReadYourWrites.bit();
                    self.order_after_initial(*write);
                    self.demand(*write, self.initial, bit, Ground::WroteThenRead(read));
                }
                if let Some((earlier, seen)) = key.read {
                    let bit = Guarantee::MonotonicReads.bit();
                    self.order_after_initial(seen);
                    self.demand(seen, self.initial, bit, Ground::ReadThenRead(earlier, read));
                }
            }
            Source::Write(source) => {
                self.read_your_writes(key, read, source);
                if let Some((earlier, seen)) = key.read.filter(|(_, seen)| *seen != source) {
                    let bit = Guarantee::MonotonicReads.bit();
                    self.demand(seen, source, bit, Ground::ReadThenRead(earlier, read));
                }
                key.read = Some((read, source));
            }
        }
    }

    /// Makes a new knot for the writes that the session has seen: those of its previous knot, the
    /// source of this read, and the session's own writes since its last read.
    fn add_seen_writes(&mut self, session: &mut Session, read: u32, source: Source) {
        if session.unread.is_empty() && !matches!(source, Source::Write(_)) {
            return;
        }
        let follow = Guarantee::WritesFollowReads.bit();
        let knot = self.new_knot();
        if let Some(before) = session.seen.replace(knot) {
            self.demand(before, knot, follow, Ground::Knot);
        }
        if let Source::Write(source) = source {
            self.demand(source, knot, follow, Ground::ReadThenWrote(read));
        }
        let own = follow | Guarantee::ReadYourWrites.bit();
        for write in session.unread.drain(..) {
            self.demand(write, knot, own, Ground::WroteReadWrote(read));
        }
    }

    /// Orders all writes of the session to the key before `source`, except `source` itself.
    fn read_your_writes(&mut self, key: &mut Key, read: u32, source: u32) {
        let bit = Guarantee::ReadYourWrites.bit();
        let ground = Ground::WroteThenRead(read);
        let own = key.writes.binary_search(&source).ok();
        let older = own.unwrap_or(key.writes.len());
        if older > 0 && key.last != Some((older, source)) {
            key.last = Some((older, source));
            let knot = self.knot_of(key, older);
            self.demand(knot, source, bit, ground);
        }
        let Some(own) = own else { return };
        let count = key.writes.len();
        let mut next = key.newer.insert(source, count).unwrap_or(own + 1);
        while next < count {
            let length = 1 << next.trailing_zeros().min((count - next).ilog2());
            let block = self.block_of(key, next, length);
            self.demand(block, source, bit, ground);
            next += length;
        }
    }

    /// Point that follows `length` writes of a session to a key, from the write `first` on.
    /// `length` is a power of two and divides `first`.
    fn block_of(&mut self, key: &mut Key, first: usize, length: usize) -> u32 {
        if length == 1 {
            return key.writes[first];
        }
        if let Some(knot) = key.blocks.get(&(first, length)) {
            return *knot;
        }
        let (knot, half) = (self.new_knot(), length / 2);
        for first in [first, first + half] {
            let part = self.block_of(key, first, half);
            self.demand(part, knot, Guarantee::ReadYourWrites.bit(), Ground::Knot);
        }
        key.blocks.insert((first, length), knot);
        knot
    }

    /// Knot of the first `count` writes of a session to a key.
    fn knot_of(&mut self, key: &mut Key, count: usize) -> u32 {
        let bit = Guarantee::ReadYourWrites.bit();
        while key.knots.len() < count {
            let knot = self.new_knot();
            if let Some(before) = key.knots.last() {
                self.demand(*before, knot, bit, Ground::Knot);
            }
            self.demand(key.writes[key.knots.len()], knot, bit, Ground::Knot);
            key.knots.push(knot);
        }
        key.knots[count - 1]
    }

    /// Adds the demands of all guarantees that follow from a write.
    fn add_write(&mut self, session: &mut Session, key: u32, write: u32) {
        if let Some(before) = session.written.replace(write) {
            self.demand(before, write, Guarantee::MonotonicWrites.bit(), Ground::WroteThenWrote);
        }
        if let Some(knot) = session.seen {
            self.demand(knot, write, Guarantee::WritesFollowReads.bit(), Ground::Knot);
        }
        session.unread.push(write);
        session.keys.entry(key).or_default().writes.push(write);
    }
}
