//! Monotonic atomic view and read atomic: a transaction sees those that it read from, and at read
//! atomic with the order of processes also the earlier ones of its process.

use std::mem::replace;
use std::ops::Range;

use super::{Found, Hidden, View};
use crate::isolation::decide::{Meter, Obstacle};
use crate::isolation::groups::NONE;
use crate::isolation::level::{Base, IsolationLevel};
use crate::isolation::shares::{in_parallel, ranges};
use crate::isolation::versions::Versions;

/// Number of reads of registers up to which a second look at a writer costs less than remembering
/// the first.
const FEW_READS: usize = 6;

/// Finds the hidden writes. Only lists need the `order` of the dependencies.
pub(super) fn follow(
    view: View<'_>,
    level: IsolationLevel,
    order: &[u32],
    meter: &Meter<'_>,
) -> Result<Found, Obstacle> {
    let (all, limits) = (view.all, meter.limits());
    let places = view.lists.map(|lists| Places::of(view, lists, order));
    let mut shares = in_parallel(ranges(all.calls.len(), all.steps.len()), &|txns| {
        follow_reads(view, (level.base, places.as_ref()), txns, &limits.meter())
    });
    if level.base == Base::ReadAtomic && level.needs_process_order() {
        let processes = ranges(all.by_process().len(), all.steps.len());
        shares.extend(in_parallel(processes, &|it| follow_processes(view, it, &limits.meter())));
    }
    let mut found = Found::default();
    shares.into_iter().try_for_each(|share| found.append(share?, meter))?;
    Ok(found)
}

/// Places of transactions on lists in a topological order; [`NONE`] for those that it lacks.
struct Places<'a> {
    view: View<'a>,
    lists: &'a Versions,
    of_txn: Vec<u32>,
    /// For each list, the first place of an append that its longest read lacks.
    of_unread: Vec<u32>,
}

impl<'a> Places<'a> {
    fn of(view: View<'a>, lists: &'a Versions, order: &[u32]) -> Places<'a> {
        let View { all, reads, .. } = view;
        let mut of_txn = vec![NONE; all.calls.len()];
        for (place, txn) in (0..).zip(order).filter(|(_, vertex)| **vertex < all.len()) {
            of_txn[*txn as usize] = place;
        }
        let mut of_unread = vec![NONE; all.keys.len()];
        for (step, position) in all.each_step().zip(&reads.position) {
            if step.is_write && *position == NONE && reads.committed[step.txn as usize] {
                let first = &mut of_unread[step.key as usize];
                *first = of_txn[step.txn as usize].min(*first);
            }
        }
        Places { view, lists, of_txn, of_unread }
    }

    /// Lower bound of the places of the appends that a read missed.
    fn first_missed(&self, read: u32) -> u32 {
        let (all, key) = (self.view.all, self.view.all.step(read).key);
        let next = self.lists.listed(key).get(self.view.seen_by(read).len());
        let listed = next.map_or(NONE, |write| self.of_txn[all.txn(*write) as usize]);
        listed.min(self.of_unread[key as usize])
    }
}

/// A transaction sees all writes of those that it saw: in all its reads at read atomic, and in its
/// later reads at monotonic atomic view. O(steps^1.5 × log), where each element of a list that was
/// read counts as a step.
fn follow_reads(
    view: View<'_>,
    (base, places): (Base, Option<&Places<'_>>),
    txns: Range<usize>,
    meter: &Meter<'_>,
) -> Result<Found, Obstacle> {
    let (View { all, reads, .. }, mut found) = (view, Found::default());
    let (mut own, mut by_key) = (Vec::new(), Vec::new());
    // For each transaction, one more than the last one that saw it.
    let mut seen_by = vec![0; all.calls.len()];
    // For each key, the number of the current transaction's reads, up to 255.
    let mut counts = vec![0_u8; all.keys.len()];
    let key_of = |step: u32| all.step(step).key;
    for txn in txns.start as u32..txns.end as u32 {
        all.select_steps(txn, |step| reads.source[step as usize] != NONE, &mut own);
        // One read has every write to its key of the transactions that it saw.
        if own.len() < 2 {
            continue;
        }
        for read in &own {
            let count = &mut counts[key_of(*read) as usize];
            *count = count.saturating_add(1);
        }
        by_key.clear();
        // No read misses a transaction before this place, so most elements need no look.
        let since = places.and_then(|it| own.iter().map(|read| it.first_missed(*read)).min());
        let is_recent = |writer: &u32| places.map(|it| it.of_txn[*writer as usize]) >= since;
        for &seeing in &own[..own.len() - usize::from(base == Base::MonotonicAtomicView)] {
            // First step that must see the writers.
            let first = if base == Base::MonotonicAtomicView { seeing + 1 } else { 0 };
            let has_other_read = |key: u32| counts[key as usize] > u8::from(key == key_of(seeing));
            let writers = view.seen_by(seeing).iter().rev().map(|write| all.txn(*write));
            for writer in writers.take_while(is_recent) {
                let mut is_known = || replace(&mut seen_by[writer as usize], txn + 1) == txn + 1;
                if writer == txn || (places.is_some() || own.len() > FEW_READS) && is_known() {
                    continue;
                }
                let steps = all.steps_of(writer);
                meter.pass(steps.len().min(own.len()) as u64)?;
                // Go through the shorter of the two transactions.
                if steps.len() > 16 * own.len() {
                    for &read in own.iter().filter(|read| **read >= first) {
                        let write = all.last_write(writer, key_of(read));
                        if write != NONE {
                            found.add(view, Hidden { read, write }, meter)?;
                        }
                    }
                    continue;
                }
                let shared = steps.filter(|step| has_other_read(key_of(*step)));
                for write in shared.filter(|step| reads.is_final_write(all, *step)) {
                    if by_key.is_empty() {
                        by_key.extend(own.iter().map(|read| (key_of(*read), *read)));
                        by_key.sort_unstable();
                    }
                    let key = key_of(write);
                    let later = &by_key[by_key.partition_point(|it| *it < (key, first))..];
                    // At read atomic, all reads of a key return the same.
                    let count = if base == Base::ReadAtomic { 1 } else { later.len() };
                    for &(_, read) in later.iter().take(count).take_while(|it| it.0 == key) {
                        found.add(view, Hidden { read, write }, meter)?;
                    }
                }
            }
        }
        own.iter().for_each(|read| counts[key_of(*read) as usize] = 0);
    }
    Ok(found)
}

/// A transaction sees the last write of its process to each key. O(steps).
fn follow_processes(
    view: View<'_>,
    processes: Range<usize>,
    meter: &Meter<'_>,
) -> Result<Found, Obstacle> {
    let (View { all, reads, .. }, mut found) = (view, Found::default());
    // For each key, a process and its last write.
    let mut last = vec![(NONE, NONE); all.keys.len()];
    for process in processes.start as u32..processes.end as u32 {
        let txns = all.by_process().get(process);
        meter.pass(txns.len() as u64)?;
        for steps in txns.iter().map(|txn| all.steps_of(*txn)) {
            for step in steps.clone() {
                let last = &mut last[all.step(step).key as usize];
                let is_earlier = (last.0 == process) & (last.1 < steps.start);
                if is_earlier & (reads.source[step as usize] != NONE) {
                    found.add(view, Hidden { read: step, write: last.1 }, meter)?;
                }
                let writes = reads.is_final_write(all, step);
                *last = std::hint::select_unpredictable(writes, (process, step), *last);
            }
        }
    }
    Ok(found)
}
