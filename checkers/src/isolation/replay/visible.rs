//! Replay of monotonic atomic view and read atomic: no read misses a write of a transaction that
//! its own sees.

use super::Replay;
use crate::isolation::decide::{Meter, Obstacle};
use crate::isolation::groups::NONE;
use crate::isolation::transactions::Datatype;

pub(super) const FLAW: &str = "misses a write of a transaction that it sees";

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

    /// A single read ends at a commit, so it has all writes to its key of those before.
    fn with_several_reads(&self, txns: &[u32]) -> impl Iterator<Item = u32> {
        let is_read = |step: &u32| self.execution.seen[*step as usize] != NONE;
        txns.iter().copied().filter(move |txn| self.all.steps_of(*txn).filter(is_read).count() > 1)
    }

    /// A read sees the transactions whose values the earlier reads of its own returned.
    pub(super) fn check_monotonic(&self, txns: &[u32], meter: &Meter<'_>) -> Result<(), Obstacle> {
        let all = self.all;
        // For each key, a transaction and the number of writes that its further reads must see.
        let mut least = vec![(NONE, 0); all.keys.len()];
        let mut seen_by = vec![0; all.calls.len()];
        for txn in self.with_several_reads(txns) {
            let (since, mut reads) = (self.first_missed(txn), self.reads_of(txn).peekable());
            while let Some((key, seen)) = reads.next() {
                self.require(
                    least[key as usize].0 != txn || least[key as usize].1 <= seen,
                    txn,
                    FLAW,
                )?;
                if reads.peek().is_none() {
                    break;
                }
                for writer in self.writers((key, seen), since) {
                    if std::mem::replace(&mut seen_by[writer as usize], txn + 1) == txn + 1 {
                        continue;
                    }
                    meter.pass(all.steps_of(writer).len() as u64)?;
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
    pub(super) fn check_own_writes(
        &self,
        processes: &[u32],
        meter: &Meter<'_>,
    ) -> Result<(), Obstacle> {
        let all = self.all;
        // For each key, a process and the length of the log with its last write.
        let mut written = vec![(NONE, 0); all.keys.len()];
        for &process in processes {
            let txns = all.by_process().get(process);
            meter.pass(txns.len() as u64)?;
            for &txn in txns.iter().filter(|txn| self.place(**txn) != NONE) {
                for step in all.steps_of(txn) {
                    let last = &mut written[all.step(step).key as usize];
                    if last.0 == process
                        && let Some(seen) = self.seen(step)
                    {
                        self.require(seen >= last.1 as usize, txn, FLAW)?;
                    }
                }
                for step in all.steps_of(txn) {
                    let last = &mut written[all.step(step).key as usize];
                    let length = self.length[step as usize];
                    *last = std::hint::select_unpredictable(length > 0, (process, length), *last);
                }
            }
        }
        Ok(())
    }

    /// A transaction sees those whose values its reads returned.
    pub(super) fn check_atomic(&self, txns: &[u32], meter: &Meter<'_>) -> Result<(), Obstacle> {
        let all = self.all;
        // For each key, the least number of writes that the current transaction saw.
        let mut least = vec![usize::MAX; all.keys.len()];
        let (mut seen_by, mut reads) = (vec![0; all.calls.len()], Vec::new());
        for txn in self.with_several_reads(txns) {
            reads.clear();
            reads.extend(self.reads_of(txn));
            reads
                .iter()
                .for_each(|&(key, seen)| least[key as usize] = seen.min(least[key as usize]));
            let misses = |key: u32, write: u32| {
                write != NONE && least[key as usize] < self.length[write as usize] as usize
            };
            let since = self.first_missed(txn);
            for &read in &reads {
                for writer in self.writers(read, since) {
                    meter.pass(1)?;
                    if std::mem::replace(&mut seen_by[writer as usize], txn + 1) == txn + 1 {
                        continue;
                    }
                    let is_missed = match all.steps_of(writer) {
                        steps if steps.len() > 16 * reads.len() => {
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
}
