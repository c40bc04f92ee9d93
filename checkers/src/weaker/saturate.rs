//! Inference of the order of accesses until nothing new follows.

use std::collections::HashSet;

use foldhash::fast::FixedState;

use super::clocks::Clocks;
use super::meter::Meter;
use super::proof::Contradiction;
use super::read_sources::{ReadSources, Source};
use super::relation::{Pair, Relation, Why};
use super::writes::Writes;
use crate::linearizability::engine::Exhausted;

/// Rules by which the inference derives new pairs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rules {
    /// Rules for one session that sees all writes in one order. Only this session's reads count.
    ///
    /// The reads of one session are ordered already. So one rule suffices: a write that precedes a
    /// read of another write to the same key also precedes that other write. Afterwards, in *any*
    /// order that respects the relation, a read returned the value of the last write to its key
    /// among its predecessors. The reads can therefore be placed one after another (proof for the
    /// pattern CyclicHB in Bouajjani et al. 2017, §4).
    OneSession(u32),
    /// Rules for all sessions with one order of all accesses. They add a rule: a read of a value
    /// precedes the write that replaces this value.
    AllSessions,
}

/// Result of the inference.
pub(crate) enum Saturated<'a> {
    /// The inferred pairs contradict each other.
    Contradiction(Relation<'a>, Contradiction),
    /// Nothing new follows, and the relation has no contradiction.
    Closed(Closed<'a>),
    /// The budget ended before the check did.
    Exhausted(Exhausted),
}

/// Relation from which nothing new follows.
pub(crate) struct Closed<'a> {
    pub relation: Relation<'a>,
    /// Order of all accesses that respects the relation.
    pub order: Vec<u32>,
    /// Number of rounds of the inference.
    pub rounds: u32,
}

/// Infers pairs until nothing new follows.
///
/// Each round costs O(n · k + pairs) for k sessions, and with [`Rules::AllSessions`] O(writes · k²)
/// in the worst case. Each round except the last finds a pair that was not implied, so there are at
/// most n · k rounds. One access in one round counts as one state.
pub(crate) fn saturate<'a>(
    read_sources: &'a ReadSources<'a>,
    rules: Rules,
    meter: &mut Meter<'_>,
) -> Saturated<'a> {
    match Saturation::of(read_sources, rules).run(meter) {
        Ok(saturated) => saturated,
        Err(what) => Saturated::Exhausted(what),
    }
}

struct Saturation<'a> {
    read_sources: &'a ReadSources<'a>,
    rules: Rules,
    relation: Relation<'a>,
    writes: Writes,
    /// For each write, its last reader in each session. Empty with [`Rules::OneSession`].
    readers: Vec<Vec<u32>>,
    /// For each access, the session's previous read of the same key.
    earlier_reads: Vec<Option<u32>>,
    /// For each access, the session's previous write to the same key.
    earlier_writes: Vec<Option<u32>>,
    found: NewPairs,
}

/// Pairs found in one round, without duplicates.
#[derive(Default)]
pub(crate) struct NewPairs {
    pub pairs: Vec<Pair>,
    seen: HashSet<(u32, u32), FixedState>,
}

impl NewPairs {
    /// Adds the pair unless this round has already found it.
    pub(crate) fn add(&mut self, from: usize, to: usize, why: Why) {
        let (from, to) = (from as u32, to as u32);
        if self.seen.insert((from, to)) {
            self.pairs.push(Pair { from, to, why });
        }
    }

    fn take(&mut self) -> Vec<Pair> {
        self.seen.clear();
        std::mem::take(&mut self.pairs)
    }

    /// Approximate number of bytes in use.
    pub(crate) fn bytes(&self) -> usize {
        self.pairs.len() * (size_of::<Pair>() + 16)
    }
}

impl<'a> Saturation<'a> {
    fn of(read_sources: &'a ReadSources<'a>, rules: Rules) -> Saturation<'a> {
        let counts = |reader: usize| match rules {
            Rules::OneSession(session) => read_sources.trace.accesses[reader].session == session,
            Rules::AllSessions => true,
        };
        let mut saturation = Saturation {
            read_sources,
            rules,
            relation: Relation::causal(read_sources, counts),
            writes: Writes::of(&read_sources.trace),
            readers: Vec::new(),
            earlier_reads: read_sources.previous_reads(),
            earlier_writes: read_sources.previous_writes(),
            found: NewPairs::default(),
        };
        if rules == Rules::AllSessions {
            saturation.readers = last_readers(read_sources);
            saturation.add_unwritten();
        }
        saturation
    }

    /// Orders every read of a key's initial value before all writes to the key. For each session,
    /// its last such read and its first write suffice.
    fn add_unwritten(&mut self) {
        let trace = &self.read_sources.trace;
        let mut last: Vec<Vec<u32>> = vec![Vec::new(); trace.keys.len()];
        for (index, access) in trace.accesses.iter().enumerate() {
            if self.read_sources.sources[index] != Source::Initial {
                continue;
            }
            let last = &mut last[access.key as usize];
            match last.last_mut() {
                Some(one) if trace.is_earlier(*one as usize, index) => *one = index as u32,
                _ => last.push(index as u32),
            }
        }
        for (key, readers) in last.iter().enumerate() {
            for from in readers {
                let writes = self.writes.first(key as u32).filter(|to| *to != *from as usize);
                self.relation.pairs.extend(writes.map(|to| Pair {
                    from: *from,
                    to: to as u32,
                    why: Why::Unwritten,
                }));
            }
        }
    }

    fn run(mut self, meter: &mut Meter<'_>) -> Result<Saturated<'a>, Exhausted> {
        let trace = &self.read_sources.trace;
        let mut clocks = Clocks::new(trace);
        let mut rounds = 0;
        loop {
            rounds += 1;
            let order = match self.relation.order() {
                Ok(order) => order,
                Err(cycle) => {
                    let contradiction = Contradiction::Cycle(cycle);
                    return Ok(Saturated::Contradiction(self.relation, contradiction));
                }
            };
            let incoming = self.relation.incoming();
            clocks.clear();
            for access in order.iter().map(|access| *access as usize) {
                meter.spend(1)?;
                clocks.compute(access, &self.relation, &incoming);
                if let Some(write) = self.infer(access, &clocks) {
                    let contradiction = Contradiction::Unwritten(write as u32, access as u32);
                    return Ok(Saturated::Contradiction(self.relation, contradiction));
                }
            }
            let pairs = self.found.bytes() + self.relation.bytes();
            meter.record_bytes(clocks.bytes() + pairs + self.writes.bytes())?;
            let mut found = self.found.take();
            if found.is_empty() {
                let relation = self.relation;
                return Ok(Saturated::Closed(Closed { relation, order, rounds }));
            }
            self.relation.pairs.append(&mut found);
        }
    }

    /// Adds the pairs that follow from the predecessors of `access`. Returns a write that precedes
    /// `access` if `access` nevertheless read the initial value.
    fn infer(&mut self, access: usize, clocks: &Clocks<'_>) -> Option<usize> {
        let trace = &self.read_sources.trace;
        let member = trace.accesses[access];
        let reads = match self.rules {
            Rules::OneSession(session) => member.session == session,
            Rules::AllSessions => true,
        };
        // Writes that precede the session's previous access of the key already precede the value
        // which that access read or wrote. So it suffices to consider this value, and the writes
        // that have joined the predecessors since.
        let before = |since: Option<u32>| {
            let since = since.map(|since| since as usize);
            self.writes.last_before(trace, clocks, member.key, access, since)
        };
        match self.read_sources.sources[access] {
            Source::Initial if reads => {
                if let Some(write) = before(None).next() {
                    return Some(write);
                }
            }
            Source::Write(source) if reads => {
                let source = source as usize;
                let since = self.earlier_reads[access];
                let seen = since.and_then(|since| self.read_sources.source(since as usize));
                for write in before(since).chain(seen) {
                    if write != source && !clocks.precedes(write, source) {
                        self.found.add(write, source, Why::Overwritten(access as u32));
                    }
                }
            }
            Source::Initial | Source::Write(_) | Source::Nothing => {}
        }
        if self.rules == Rules::AllSessions && member.writes.is_some() {
            for written in before(self.earlier_writes[access]) {
                for reader in self.readers[written].iter().map(|reader| *reader as usize) {
                    if reader != access && !clocks.precedes(reader, access) {
                        self.found.add(reader, access, Why::Replaced(written as u32));
                    }
                }
            }
        }
        None
    }
}

/// For each write, its last reader in each session.
fn last_readers(read_sources: &ReadSources<'_>) -> Vec<Vec<u32>> {
    let mut readers: Vec<Vec<u32>> = vec![Vec::new(); read_sources.trace.len()];
    for reader in 0..read_sources.trace.len() {
        let Some(writer) = read_sources.source(reader) else { continue };
        let readers = &mut readers[writer];
        match readers.last_mut() {
            Some(last) if read_sources.trace.is_earlier(*last as usize, reader) => {
                *last = reader as u32
            }
            _ => readers.push(reader as u32),
        }
    }
    readers
}
