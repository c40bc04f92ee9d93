//! Bounded search for one order of all sessions in which every read returns the last write.

use std::collections::HashSet;

use foldhash::fast::FixedState;
use tribunal_history::ValueId;

use super::meter::Meter;
use super::relation::Relation;
use super::trace::{Trace, by_number};
use crate::linearizability::engine::Exhausted;
use crate::structures::adjacent::Adjacent;

/// Result of the search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Interleaving {
    /// Legal order. Pending accesses that are missing from it did not happen.
    Order(Vec<u32>),
    /// No legal order exists.
    Impossible,
    /// The budget ended before the search did. The number is that of the accesses in the longest
    /// order that the search reached.
    Exhausted(Exhausted, usize),
}

/// Searches for an order that respects session order and `relation`, and in which each read returns
/// the last write to its key, or nil before any write.
///
/// The search is depth-first over the next access of each session. It never continues twice from
/// the same places in the sessions with the same values of the keys that are still read. Two rules
/// reduce the choices without losing an order. First, a read that fits is placed at once, because
/// moving it to the front of the remaining order disturbs no other access. Second, a value is not
/// replaced while a read still needs it and no remaining write can restore it. The cost is
/// exponential in the worst case (the problem is NP-complete: Gibbons and Korach 1997, §3). The
/// search does not recurse, so a long history cannot overflow the call stack. Each visited point
/// counts as one state of the budget.
///
/// `relation` must contain only consequences of legality, so that it excludes no legal order.
pub(crate) fn interleave(relation: &Relation<'_>, meter: &mut Meter<'_>) -> Interleaving {
    let mut search = Search::of(relation);
    match search.run(meter) {
        Ok(true) => {
            Interleaving::Order(search.trail.iter().map(|step| step.access).collect::<Vec<_>>())
        }
        Ok(false) => Interleaving::Impossible,
        Err(what) => Interleaving::Exhausted(what, search.longest),
    }
}

/// Whether `order` is a legal order. This follows the definition and shares no code with the
/// search.
pub(crate) fn is_legal(trace: &Trace<'_>, order: &[u32]) -> bool {
    let mut next: Vec<usize> = (0..trace.sessions.len()).map(|s| trace.session(s).start).collect();
    let mut state = vec![ValueId::NIL; trace.keys.len()];
    for access in order.iter().map(|access| *access as usize) {
        let Some(member) = trace.accesses.get(access) else { return false };
        let (session, key) = (member.session as usize, member.key as usize);
        if next[session] != access || member.reads.is_some_and(|seen| seen != state[key]) {
            return false;
        }
        next[session] += 1;
        state[key] = member.writes.unwrap_or(state[key]);
    }
    (0..trace.sessions.len()).all(|session| {
        trace
            .session(session)
            .skip_while(|access| *access < next[session])
            .all(|access| trace.accesses[access].pending)
    })
}

/// Number that identifies a value of a key.
type Version = u32;

/// No value, or a value that no longer matters.
const NONE: Version = Version::MAX;

/// Data of an access that the search needs.
#[derive(Clone, Copy)]
struct Member {
    session: u32,
    key: u32,
    reads: Version,
    writes: Version,
    pending: bool,
}

/// Placed access, with the value that its key had before.
struct Step {
    access: u32,
    before: Version,
}

/// Choice of the search: the number of accesses placed before it, and the accesses that may come
/// next.
struct Frame {
    mark: usize,
    candidates: Vec<u32>,
    tried: usize,
}

struct Search<'a> {
    relation: &'a Relation<'a>,
    outgoing: Adjacent,
    members: Vec<Member>,
    /// Next access of each session.
    next: Vec<u32>,
    /// Current value of each key.
    state: Vec<Version>,
    /// For each access, the number of pairs in `relation` whose earlier access is not placed yet.
    waiting: Vec<u32>,
    /// For each version, the number of its completed reads that are not placed yet.
    readers: Vec<u32>,
    /// For each version, the number of its writes that are not placed yet.
    writers: Vec<u32>,
    /// For each key, the number of reads that are not placed yet.
    reads: Vec<u32>,
    /// Number of completed accesses that are not placed yet.
    left: usize,
    trail: Vec<Step>,
    /// Greatest length of `trail` so far.
    longest: usize,
    /// Points, as [`Search::point`] identifies them, from which no legal order can be completed.
    failed: HashSet<Box<[u32]>, FixedState>,
}

impl<'a> Search<'a> {
    fn of(relation: &'a Relation<'a>) -> Search<'a> {
        let trace = relation.trace;
        let mut numbers = by_number::<(u32, ValueId), Version>();
        let mut number = |key: u32, value: ValueId| {
            let fresh = numbers.len() as Version;
            *numbers.entry((key, value)).or_insert(fresh)
        };
        let keys = 0..trace.keys.len() as u32;
        let state: Vec<Version> = keys.map(|key| number(key, ValueId::NIL)).collect();
        let member = |access: &super::trace::Access| Member {
            session: access.session,
            key: access.key,
            reads: access.reads.map_or(NONE, |value| number(access.key, value)),
            writes: access.writes.map_or(NONE, |value| number(access.key, value)),
            pending: access.pending,
        };
        let members: Vec<Member> = trace.accesses.iter().map(member).collect();
        let (mut readers, mut writers) = (vec![0; numbers.len()], vec![0; numbers.len()]);
        let mut reads = vec![0; trace.keys.len()];
        for member in &members {
            if member.reads != NONE {
                readers[member.reads as usize] += u32::from(!member.pending);
                reads[member.key as usize] += 1;
            }
            if member.writes != NONE {
                writers[member.writes as usize] += 1;
            }
        }
        let mut waiting = vec![0; members.len()];
        for pair in &relation.pairs {
            waiting[pair.to as usize] += 1;
        }
        Search {
            relation,
            outgoing: relation.outgoing(),
            next: trace.starts[..trace.sessions.len()].to_vec(),
            left: members.iter().filter(|member| !member.pending).count(),
            members,
            state,
            waiting,
            readers,
            writers,
            reads,
            trail: Vec::new(),
            longest: 0,
            failed: HashSet::with_hasher(FixedState::with_seed(0x7365_7175)),
        }
    }

    fn run(&mut self, meter: &mut Meter<'_>) -> Result<bool, Exhausted> {
        let mut frames: Vec<Frame> = Vec::new();
        loop {
            self.place_reads();
            self.longest = self.longest.max(self.trail.len());
            if self.left == 0 {
                return Ok(true);
            }
            meter.spend(1)?;
            if self.failed.is_empty() || !self.failed.contains(&self.point()) {
                let (mark, candidates) = (self.trail.len(), self.candidates());
                frames.push(Frame { mark, candidates, tried: 0 });
            }
            loop {
                let Some(frame) = frames.last_mut() else { return Ok(false) };
                while self.trail.len() > frame.mark {
                    self.take_back();
                }
                if let Some(candidate) = frame.candidates.get(frame.tried) {
                    frame.tried += 1;
                    self.place(*candidate);
                    break;
                }
                let point = self.point();
                let each = (point.len() * 4 + 48) as u64;
                self.failed.insert(point);
                meter.record_bytes((self.failed.len() as u64 * each) as usize)?;
                frames.pop();
            }
        }
    }

    /// Next access of a session.
    fn head(&self, session: usize) -> Option<usize> {
        let next = self.next[session];
        (next < self.relation.trace.starts[session + 1]).then_some(next as usize)
    }

    /// Places completed reads of current values, until no such read can come next.
    fn place_reads(&mut self) {
        let mut changed = true;
        while changed {
            changed = false;
            for session in 0..self.next.len() {
                while let Some(head) = self.head(session) {
                    let member = self.members[head];
                    let pure = member.writes == NONE && !member.pending;
                    let fits =
                        member.reads == NONE || member.reads == self.state[member.key as usize];
                    if !pure || !fits || self.waiting[head] > 0 {
                        break;
                    }
                    self.place(head as u32);
                    changed = true;
                }
            }
        }
    }

    /// Writes that may come next, sorted by invocation.
    fn candidates(&self) -> Vec<u32> {
        let mut candidates = Vec::new();
        for session in 0..self.next.len() {
            let Some(head) = self.head(session) else { continue };
            let member = self.members[head];
            let held = self.state[member.key as usize];
            let fits = member.reads == NONE || member.reads == held;
            if member.writes == NONE || !fits || self.waiting[head] > 0 {
                continue;
            }
            let own = u32::from(member.reads == held && !member.pending);
            let wanted = self.readers[held as usize] > own && self.writers[held as usize] == 0;
            if !wanted || member.writes == held {
                candidates.push(head as u32);
            }
        }
        candidates.sort_by_key(|access| self.relation.trace.call(*access as usize).invoked);
        candidates
    }

    fn place(&mut self, access: u32) {
        let member = self.members[access as usize];
        let before = self.state[member.key as usize];
        if member.reads != NONE {
            self.readers[member.reads as usize] -= u32::from(!member.pending);
            self.reads[member.key as usize] -= 1;
        }
        if member.writes != NONE {
            self.writers[member.writes as usize] -= 1;
            self.state[member.key as usize] = member.writes;
        }
        for number in self.outgoing.of(access as usize) {
            self.waiting[self.relation.pairs[*number as usize].to as usize] -= 1;
        }
        self.next[member.session as usize] += 1;
        self.left -= usize::from(!member.pending);
        self.trail.push(Step { access, before });
    }

    fn take_back(&mut self) {
        let Some(Step { access, before }) = self.trail.pop() else { return };
        let member = self.members[access as usize];
        if member.reads != NONE {
            self.readers[member.reads as usize] += u32::from(!member.pending);
            self.reads[member.key as usize] += 1;
        }
        if member.writes != NONE {
            self.writers[member.writes as usize] += 1;
            self.state[member.key as usize] = before;
        }
        for number in self.outgoing.of(access as usize) {
            self.waiting[self.relation.pairs[*number as usize].to as usize] += 1;
        }
        self.next[member.session as usize] -= 1;
        self.left += usize::from(!member.pending);
    }

    /// Identity of the current point: the place in each session, and the value of each key that has
    /// reads left.
    fn point(&self) -> Box<[u32]> {
        let values = self.state.iter().zip(&self.reads);
        let values = values.map(|(version, reads)| if *reads > 0 { *version } else { NONE });
        self.next.iter().copied().chain(values).collect()
    }
}
