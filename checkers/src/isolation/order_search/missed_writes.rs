//! Search for a write that a transaction must see and missed, under one order of the writes.
//!
//! | Level | A transaction must see |
//! |---|---|
//! | cursor stability | in a key that it writes, the earlier writers of that key |
//! | update atomic | those that it read from, and the earlier writers of the keys that it writes |
//! | consistent view, parallel snapshot isolation | all on which it depends, also through others |
//!
//! Only transactions between a missed write and its reader matter, so the work is local.

use std::collections::VecDeque;
use std::ops::Range;

use crate::isolation::decide::{Analysis, Meter, Obstacle};
use crate::isolation::dependencies::{Dependencies, Hop, Link, process_predecessors};
use crate::isolation::groups::{Groups, NONE};
use crate::isolation::level::Base;
use crate::isolation::proof::{Basis, Reason};
use crate::isolation::reads::INITIAL;
use crate::isolation::transactions::Datatype;

/// Memory in bytes for each step and for each transaction.
const STEP_BYTES: u64 = 32;
const TRANSACTION_BYTES: u64 = 48;

/// Dependency under the current order of the writes.
#[derive(Clone, Copy)]
pub(super) struct Tie {
    pub hop: Hop,
    /// Two chains whose order it needs, unless the history shows it.
    pub chains: Option<(u32, u32)>,
    /// Read from which an anti-dependency starts; otherwise [`NONE`].
    pub read: u32,
}

/// Versions of each key that the transactions so far have written. A transaction is its vertex.
pub(super) struct Logs<'a> {
    dependencies: &'a Dependencies<'a>,
    meter: &'a Meter<'a>,
    /// Writes of each transaction that are in chains, in the order of the chains.
    writes: Groups,
    chain_of: Vec<u32>,
    /// Transaction before each one in its process. Empty if the level ignores processes.
    before: Vec<u32>,
    of_key: Vec<Vec<u32>>,
    /// For each write in a log, the number of entries up to and including it. Otherwise [`NONE`].
    length: Vec<u32>,
    /// Transactions so far, and the position of each in the order.
    added: Vec<u32>,
    position: Vec<u32>,
    /// For each transaction that the current search has reached, its dependency towards the reader.
    onward: Vec<Option<Reason>>,
    /// For each transaction that the current search has reached, the next one towards the reader.
    next: Vec<u32>,
}

impl<'a> Logs<'a> {
    pub(super) fn new(
        dependencies: &'a Dependencies<'a>,
        meter: &'a Meter<'a>,
    ) -> Result<Logs<'a>, Obstacle> {
        let (all, versions) = (&dependencies.analysis.all, dependencies.versions());
        let (steps, count) = (all.steps.len(), all.calls.len());
        meter.reserve(steps as u64 * STEP_BYTES + count as u64 * TRANSACTION_BYTES)?;
        let (mut chain_of, mut writes) = (vec![NONE; steps], Vec::new());
        for chain in (0..all.keys.len() as u32).flat_map(|key| versions.chains(key)) {
            for &write in versions.writes(chain).iter().filter(|write| **write != INITIAL) {
                chain_of[write as usize] = chain;
                writes.push((all.txn(write), write));
            }
        }
        Ok(Logs {
            dependencies,
            meter,
            writes: Groups::of(count, &writes),
            chain_of,
            before: match dependencies.level.needs_process_order() {
                true => process_predecessors(dependencies.analysis),
                false => Vec::new(),
            },
            of_key: vec![Vec::new(); all.keys.len()],
            length: vec![NONE; steps],
            added: Vec::new(),
            position: vec![NONE; count],
            onward: vec![None; count],
            next: vec![NONE; count],
        })
    }

    /// Adds the vertex at this position. Returns a cycle if it misses a write that it must see.
    pub(super) fn add(&mut self, vertex: u32, position: u32) -> Result<Option<Vec<Tie>>, Obstacle> {
        let Some(txn) = self.dependencies.txn_of(vertex) else { return Ok(None) };
        let all = &self.dependencies.analysis.all;
        self.added.push(txn);
        self.position[txn as usize] = position;
        for &write in self.writes.get(txn) {
            let log = &mut self.of_key[all.step(write).key as usize];
            log.push(write);
            self.length[write as usize] = log.len() as u32;
        }
        let is_stale =
            |read: &u32| self.missed(*read).first().is_some_and(|it| all.txn(*it) != txn);
        let stale: Vec<u32> = all.steps_of(txn).filter(is_stale).collect();
        match self.dependencies.level.base {
            _ if stale.is_empty() => Ok(None),
            Base::CursorStability | Base::UpdateAtomic => self.direct_cycle(txn, &stale),
            _ => self.cycle(txn, &stale),
        }
    }

    /// Removes the transactions from this position on.
    pub(super) fn go_back_to(&mut self, position: u32) {
        let all = &self.dependencies.analysis.all;
        while let Some(txn) = self.added.pop_if(|txn| self.position[*txn as usize] >= position) {
            for &write in self.writes.get(txn) {
                self.of_key[all.step(write).key as usize].pop();
            }
        }
    }

    fn log(&self, step: u32) -> &[u32] {
        &self.of_key[self.dependencies.analysis.all.step(step).key as usize]
    }

    /// Number of entries of its log that an external read saw; `None` if that is not known.
    fn seen(&self, read: u32) -> Option<usize> {
        match self.dependencies.analysis.reads.source[read as usize] {
            NONE => None,
            INITIAL => Some(0),
            write => Some(self.length[write as usize]).filter(|it| *it != NONE).map(|it| it as _),
        }
    }

    /// Writes that follow the version which a read saw.
    fn missed(&self, read: u32) -> &[u32] {
        let Analysis { all, reads, .. } = self.dependencies.analysis;
        let counts = |_: &usize| !self.dependencies.versions().leaves_out(all, reads, read);
        self.seen(read).filter(counts).map_or(&[], |seen| &self.log(read)[seen..])
    }

    /// Dependency for a reason whose versions are neighbours in their log.
    fn tie(&self, reason: Reason) -> Tie {
        let Analysis { all, reads, .. } = self.dependencies.analysis;
        let hop = self.dependencies.hop(reason);
        let (earlier, later, read) = match reason {
            Reason::Ww { earlier, later, .. } => (earlier, later, NONE),
            Reason::Rw { read, later, .. } => (reads.source[read as usize], later, read),
            _ => return Tie { hop, chains: None, read: NONE },
        };
        let first_chain = self.dependencies.versions().chains(all.step(later).key).start;
        let one = self.chain_of.get(earlier as usize).copied().unwrap_or(first_chain);
        let other = self.chain_of[later as usize];
        Tie { hop, chains: (one != other && one != first_chain).then_some((one, other)), read }
    }

    fn anti_dependency(&self, read: u32) -> Tie {
        self.tie(Reason::Rw { read, later: self.missed(read)[0], basis: Basis::Known })
    }

    /// Dependencies between the transactions of neighbouring entries of a log.
    fn overwrites(&self, entries: &[u32]) -> Vec<Tie> {
        let all = &self.dependencies.analysis.all;
        let pairs = entries.windows(2).filter(|pair| all.txn(pair[0]) != all.txn(pair[1]));
        let reason = |it: &[u32]| Reason::Ww { earlier: it[0], later: it[1], basis: Basis::Known };
        pairs.map(|pair| self.tie(reason(pair))).collect()
    }

    /// Entries of its log whose transactions a step makes visible to its own.
    fn shown_by(&self, step: u32) -> Range<usize> {
        match (self.length[step as usize], self.seen(step)) {
            (NONE, None) => 0..0,
            (NONE, Some(seen)) if self.dependencies.analysis.all.datatype == Datatype::Register => {
                seen.saturating_sub(1)..seen
            }
            (NONE, Some(seen)) => 0..seen,
            (length, _) => 0..length as usize - 1,
        }
    }

    /// Cycle through a missed write whose transaction is directly visible to the reader.
    fn direct_cycle(&self, txn: u32, stale: &[u32]) -> Result<Option<Vec<Tie>>, Obstacle> {
        let all = &self.dependencies.analysis.all;
        let is_cursor = self.dependencies.level.base == Base::CursorStability;
        for &read in stale {
            let missed = self.missed(read);
            // A cursor that misses any write misses the first.
            let count = if is_cursor { 1 } else { missed.len() };
            for (place, &hidden) in missed[..count].iter().enumerate() {
                let writes = match all.txn(hidden) {
                    _ if is_cursor => &missed[..1],
                    writer if writer == txn => break,
                    writer => self.writes.get(writer),
                };
                self.meter.visit(1 + writes.len() as u64 / 8)?;
                for &write in writes {
                    let entry = self.length[write as usize] as usize - 1;
                    let shows = |step: &&u32| {
                        (all.step(**step).is_write || !is_cursor)
                            && self.shown_by(**step).contains(&entry)
                    };
                    let own = all.steps_on(txn, all.step(write).key);
                    let Some(&step) = own.iter().find(shows) else { continue };
                    let mut cycle = vec![self.anti_dependency(read)];
                    cycle.append(&mut self.overwrites(&missed[..=place]));
                    cycle.append(&mut match all.step(step).is_write {
                        true => self.overwrites(&self.log(write)[entry..]),
                        false => vec![self.tie(Reason::Wr { write, read: step })],
                    });
                    return Ok(Some(cycle));
                }
            }
        }
        Ok(None)
    }

    /// Cycle through a missed write on whose transaction the reader depends.
    fn cycle(&mut self, txn: u32, stale: &[u32]) -> Result<Option<Vec<Tie>>, Obstacle> {
        let Analysis { all, reads, .. } = self.dependencies.analysis;
        let writers: Vec<u32> = stale.iter().map(|read| all.txn(self.missed(*read)[0])).collect();
        let since = writers.iter().map(|it| self.position[*it as usize]).min().unwrap_or(NONE);
        let (mut waiting, mut reached, mut causes) = (VecDeque::from([txn]), vec![], vec![]);
        while let Some(to) = waiting.pop_front() {
            for read in all.steps_of(to) {
                let write = reads.source[read as usize];
                if write < INITIAL {
                    causes.push((all.txn(write), Reason::Wr { write, read }));
                }
            }
            for &later in self.writes.get(to) {
                if let [.., earlier, _] = self.log(later)[..self.length[later as usize] as usize] {
                    let basis = Basis::Known;
                    causes.push((all.txn(earlier), Reason::Ww { earlier, later, basis }));
                }
            }
            causes.extend(self.before.get(to as usize).map(|from| (*from, Reason::Process)));
            self.meter.visit(1 + causes.len() as u64 / 8)?;
            for (from, reason) in causes.drain(..).filter(|(from, _)| ![NONE, to].contains(from)) {
                let at = from as usize;
                if self.position[at] >= since && self.onward[at].is_none() {
                    (self.onward[at], self.next[at]) = (Some(reason), to);
                    reached.push(from);
                    waiting.push_back(from);
                }
            }
        }
        let found = stale.iter().zip(writers).find(|(_, it)| self.onward[*it as usize].is_some());
        let cycle = found.map(|(read, mut from)| {
            let mut cycle = vec![self.anti_dependency(*read)];
            while let Some(reason) = self.onward[from as usize] {
                let (to, link) = (self.next[from as usize], Link::Direct(reason));
                cycle.push(match reason {
                    Reason::Process => {
                        Tie { hop: Hop { from, to, link }, chains: None, read: NONE }
                    }
                    _ => self.tie(reason),
                });
                from = to;
            }
            cycle
        });
        reached.into_iter().for_each(|txn| self.onward[txn as usize] = None);
        Ok(cycle)
    }
}
