//! Replay of monotonic atomic view, read atomic and causal: no read misses a write of a
//! transaction that its own sees.

use std::collections::BTreeMap;

use super::Replay;
use crate::isolation::decide::Obstacle;
use crate::isolation::groups::{Groups, NONE};
use crate::isolation::transactions::Datatype;

/// Number of processes that one pass follows.
const WIDTH: usize = 8;

/// For each process of a pass, one more than the place of a commit.
type Clock = [u32; WIDTH];

pub(super) const FLAW: &str = "misses a write of a transaction that it sees";

fn joined(one: Clock, other: Clock) -> Clock {
    std::array::from_fn(|column| one[column].max(other[column]))
}

impl Replay<'_> {
    /// Key of each read of a transaction, and the number of writes of others that it saw.
    pub(super) fn reads_of(&self, txn: u32) -> impl Iterator<Item = (u32, usize)> {
        let all = self.all;
        all.steps_of(txn).filter_map(move |step| Some((all.step(step).key, self.seen(step)?)))
    }

    /// Place of the first commit that a read of the transaction missed; [`NONE`] if there is none.
    pub(super) fn first_missed(&self, txn: u32) -> u32 {
        let missed = self.reads_of(txn).filter_map(|(key, seen)| self.log.get(key).get(seen));
        missed.map(|write| self.committed_at(*write)).min().unwrap_or(NONE)
    }

    /// Transactions whose values a read returned, the last first, back to the place `since`.
    fn writers(&self, (key, seen): (u32, usize), since: u32) -> impl Iterator<Item = u32> {
        let first = if self.all.datatype == Datatype::List { 0 } else { seen.max(1) - 1 };
        let writers = self.log.get(key)[first..seen].iter().map(|write| self.all.txn(*write));
        writers.rev().take_while(move |writer| self.place(*writer) >= since)
    }

    /// A read sees the transactions whose values the earlier reads of its own returned.
    pub(super) fn check_monotonic(&self) -> Result<(), Obstacle> {
        let all = self.all;
        // For each key, a transaction and the number of writes that its further reads must see.
        let mut least = vec![(NONE, 0); all.keys.len()];
        let mut seen_by = vec![NONE; all.calls.len()];
        for &txn in &self.execution.commits {
            let since = self.first_missed(txn);
            for (key, seen) in self.reads_of(txn) {
                self.require(
                    least[key as usize].0 != txn || least[key as usize].1 <= seen,
                    txn,
                    FLAW,
                )?;
                for writer in self.writers((key, seen), since) {
                    if std::mem::replace(&mut seen_by[writer as usize], txn) == txn {
                        continue;
                    }
                    self.meter.pass(all.steps_of(writer).len() as u64)?;
                    for step in all.steps_of(writer) {
                        let (known, length) = (
                            &mut least[all.step(step).key as usize],
                            self.length[step as usize] as usize,
                        );
                        *known = (txn, if known.0 == txn { known.1.max(length) } else { length });
                    }
                }
            }
        }
        Ok(())
    }

    /// A transaction sees the writes of the earlier ones of its process.
    pub(super) fn check_own_writes(&self) -> Result<(), Obstacle> {
        let all = self.all;
        for key in 0..all.keys.len() as u32 {
            let mut written = BTreeMap::new();
            for own in self.transactions_on(key) {
                let txn = all.txn(own[0]);
                let least = written.entry(all.call(txn).process).or_insert(0);
                let mut seen = own.iter().filter_map(|step| self.seen(*step));
                self.require(seen.all(|seen| seen >= *least as usize), txn, FLAW)?;
                *least = own.iter().map(|step| self.length[*step as usize]).fold(*least, u32::max);
            }
        }
        Ok(())
    }

    /// A transaction sees those whose values its reads returned.
    pub(super) fn check_atomic(&self) -> Result<(), Obstacle> {
        let all = self.all;
        // For each key, the least number of writes that the current transaction saw.
        let mut least = vec![usize::MAX; all.keys.len()];
        let (mut seen_by, mut reads) = (vec![NONE; all.calls.len()], Vec::new());
        for &txn in &self.execution.commits {
            reads.clear();
            reads.extend(self.reads_of(txn));
            reads
                .iter()
                .for_each(|&(key, seen)| least[key as usize] = seen.min(least[key as usize]));
            let misses = |key: u32, write: u32| {
                write != NONE && least[key as usize] < self.length[write as usize] as usize
            };
            let since = self.first_missed(txn);
            // A single read ends at a commit, so it has all writes to its key of those before.
            for &read in reads.iter().filter(|_| reads.len() > 1) {
                for writer in self.writers(read, since) {
                    self.meter.pass(1)?;
                    if std::mem::replace(&mut seen_by[writer as usize], txn) == txn {
                        continue;
                    }
                    let is_missed = match all.steps_of(writer) {
                        steps if steps.len() > 4 * reads.len() => {
                            reads.iter().any(|(key, _)| misses(*key, all.last_write(writer, *key)))
                        }
                        mut steps => steps.any(|step| misses(all.step(step).key, step)),
                    };
                    self.require(!is_missed, txn, FLAW)?;
                }
            }
            reads.iter().for_each(|(key, _)| least[*key as usize] = usize::MAX);
        }
        Ok(())
    }

    /// A transaction also sees the earlier ones of its process, and all that those which it sees
    /// saw. So it sees the transactions of each process up to some place.
    pub(super) fn check_causal(&self, has_process_order: bool) -> Result<(), Obstacle> {
        let all = self.all;
        let (mut numbers, mut process_of) = (BTreeMap::new(), vec![0; all.calls.len()]);
        for &txn in &self.execution.commits {
            let next = numbers.len();
            // Without that order, each transaction is a process of its own.
            let process = if has_process_order { all.call(txn).process.0 } else { txn };
            process_of[txn as usize] = *numbers.entry(process).or_insert(next);
        }
        // The logs of all keys in one array: the start of each, and the readers that end before
        // each write.
        let mut starts = vec![0; all.keys.len() + 1];
        for key in 0..all.keys.len() {
            starts[key + 1] = starts[key] + self.log.get(key as u32).len();
        }
        let mut missed = Vec::new();
        for txn in 0..all.len() {
            // A transaction sees only earlier commits.
            let is_earlier = |write: &u32| self.committed_at(*write) < self.place(txn);
            let is_stale = |it: &(u32, usize)| self.log.get(it.0).get(it.1).is_some_and(is_earlier);
            let stale = self.reads_of(txn).filter(is_stale);
            missed.extend(stale.map(|(key, seen)| ((starts[key as usize] + seen) as u32, txn)));
        }
        let missed_by = Groups::of(self.log.items().len(), &missed);
        self.meter.reserve(((all.calls.len() + missed_by.len()) * size_of::<Clock>()) as u64)?;
        for first in (0..numbers.len()).step_by(WIDTH) {
            self.meter.poll()?;
            let column = |txn: u32| process_of[txn as usize].wrapping_sub(first);
            let past = self.pasts(&starts, (&process_of, numbers.len()), first);
            for key in 0..all.keys.len() {
                // For each process, the place of its first commit in the rest of the log.
                let mut next = [NONE; WIDTH];
                for entry in (starts[key]..starts[key + 1]).rev() {
                    let writer = all.txn(self.log.items()[entry]);
                    if let Some(next) = next.get_mut(column(writer)) {
                        *next = self.place(writer);
                    }
                    for &txn in missed_by.get(entry as u32) {
                        let mut columns = past[txn as usize].iter().zip(next);
                        self.require(columns.all(|(past, next)| *past <= next), txn, FLAW)?;
                    }
                }
            }
        }
        Ok(())
    }

    /// Last commits that each transaction sees, of the processes from number `first` on.
    fn pasts(
        &self,
        starts: &[usize],
        (process_of, processes): (&[usize], usize),
        first: usize,
    ) -> Vec<Clock> {
        let all = self.all;
        let mut past = vec![[0; WIDTH]; all.calls.len()];
        let mut of_process = vec![[0; WIDTH]; processes];
        // For each write in the logs, the commits that a read sees if it ends with the write.
        let mut shown = vec![[0; WIDTH]; self.log.items().len()];
        for (place, &txn) in (0..).zip(&self.execution.commits) {
            let process = process_of[txn as usize];
            let seen = self.reads_of(txn).filter(|(_, seen)| *seen > 0);
            let seen = seen.map(|(key, seen)| shown[starts[key as usize] + seen - 1]);
            let mut clock = seen.fold(of_process[process], joined);
            past[txn as usize] = clock;
            if let Some(own) = clock.get_mut(process.wrapping_sub(first)) {
                *own = place + 1;
            }
            of_process[process] = clock;
            for write in all.steps_of(txn).filter(|step| all.step(*step).is_write) {
                let length = self.length[write as usize] as usize;
                let entry = starts[all.step(write).key as usize] + length - 1;
                let extends = all.datatype == Datatype::List && length > 1;
                shown[entry] = if extends { joined(clock, shown[entry - 1]) } else { clock };
            }
        }
        past
    }
}
