//! Replay of causal: a transaction sees the earlier ones of its process, those that it read from,
//! and all that these saw. No read misses a write of them.

use super::visible::FLAW;
use super::{Flaw, Replay, defect, require};
use crate::isolation::decide::{Meter, Obstacle};
use crate::isolation::groups::{Groups, NONE};
use crate::isolation::pasts::{COUNT_MAX, Clocks, Pasts, Tick, WIDTH};
use crate::isolation::transactions::Datatype;

/// Read that missed an earlier commit.
#[derive(Clone, Copy, Default)]
struct Stale {
    txn: u32,
    row: u32,
    /// Place among all logs of the first write that it missed.
    entry: u32,
}

#[derive(Clone, Copy, Default)]
struct Write {
    key: u32,
    /// Place among all logs.
    entry: u32,
    row: u32,
}

impl Replay<'_> {
    /// `stale` are the transactions with a read that missed an earlier commit.
    pub(super) fn check_causal(
        &self,
        stale: &[u32],
        has_process_order: bool,
        meter: &Meter<'_>,
    ) -> Result<(), Obstacle> {
        let (all, (pasts, rows)) = (self.all, self.pasts(has_process_order));
        let mut reads = Vec::new();
        for &txn in stale {
            let is_earlier = |write: &u32| self.committed_at(*write) < self.place(txn);
            for (key, seen) in self.reads_of(txn) {
                if self.log.get(key).get(seen).is_some_and(is_earlier) {
                    let entry = (self.log.range(key).start + seen) as u32;
                    reads.push((entry, Stale { txn, row: rows[txn as usize], entry }));
                }
            }
        }
        let reads = Groups::of(self.log.items().len(), &reads);
        let write = |(entry, step): (u32, &u32)| {
            let (key, row) = (all.step(*step).key, rows[all.txn(*step) as usize]);
            (pasts.tick(row).pass, Write { key, entry, row })
        };
        let writes: Vec<_> = (0..).zip(self.log.items()).map(write).collect();
        let writes = Groups::of(pasts.passes(), &writes);
        let work = |mut clocks: Clocks<'_>| {
            for writes in writes.get(clocks.pass).chunk_by(|one, other| one.key == other.key) {
                let first = reads.range(self.log.range(writes[0].key).start as u32).start;
                let end = reads.range(writes[writes.len() - 1].entry).end;
                check_key(&pasts, &mut clocks, &reads.items()[first..end], writes)?;
            }
            Ok(())
        };
        pasts.each_pass(meter, &work, &mut |result| result.map_err(|flaw| defect(all, flaw)))
    }

    /// Causes of all commits, and the row of each transaction.
    fn pasts(&self, has_process_order: bool) -> (Pasts, Vec<u32>) {
        let (all, mut pasts) = (self.all, Pasts::new());
        let mut rows = vec![NONE; all.calls.len()];
        let before = has_process_order.then(|| all.predecessors(|txn| self.place(txn) != NONE));
        // For each write in the logs, the row that a read sees if it ends with the write.
        let mut shown = vec![NONE; self.log.items().len()];
        let entry = |key: u32, length: usize| self.log.range(key).start + length - 1;
        for &txn in &self.execution.commits {
            let before = before.as_ref().and_then(|all| rows.get(all[txn as usize] as usize));
            let seen = self.reads_of(txn).filter(|(_, seen)| *seen > 0);
            let seen = seen.map(|(key, seen)| shown[entry(key, seen)]);
            let writes = all.steps_of(txn).filter(|step| all.step(*step).is_write);
            let row = pasts.add(before.copied().unwrap_or(NONE), seen, writes.clone().count() > 0);
            rows[txn as usize] = row;
            for write in writes {
                let length = self.length[write as usize] as usize;
                let entry = entry(all.step(write).key, length);
                shown[entry] = match all.datatype == Datatype::List && length > 1 {
                    true => pasts.add(NONE, [row, shown[entry - 1]].into_iter(), false),
                    false => row,
                };
            }
        }
        (pasts, rows)
    }
}

/// Checks the reads of a key against the writes of one pass. Both are in the order of the log.
fn check_key(
    pasts: &Pasts,
    clocks: &mut Clocks<'_>,
    reads: &[Stale],
    writes: &[Write],
) -> Result<(), Flaw> {
    // For each column, its first write in the rest of the log; and the first row of all these.
    let (mut next, mut next_row) = ([COUNT_MAX + 1; WIDTH], NONE);
    let mut writes = writes.iter().rev().peekable();
    for read in reads.iter().rev() {
        while let Some(write) = writes.next_if(|write| write.entry >= read.entry) {
            let Tick { column, count, .. } = pasts.tick(write.row);
            (next[usize::from(column)], next_row) = (count, write.row);
        }
        if next_row < read.row {
            clocks.reach(read.row);
            let past = clocks.before(read.row).0;
            let misses = past.iter().zip(&next).fold(false, |any, (past, it)| any | (past >= it));
            require(!misses, read.txn, FLAW)?;
        }
    }
    Ok(())
}
