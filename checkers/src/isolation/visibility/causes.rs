//! Causal: a transaction sees all writes that reads and processes connect to it. Of each process
//! only the last such write to a key matters. O(steps × processes × log steps) at worst.

use std::mem::replace;

use super::{Found, Hidden, View};
use crate::isolation::decide::{Meter, Obstacle};
use crate::isolation::groups::{Groups, NONE};
use crate::isolation::pasts::{Clock, Clocks, Pasts, Tick, WIDTH};

/// Number of writes up to which one look at each costs less than a search for each process.
const SCANNED_MAX: usize = 8 * WIDTH;

#[derive(Clone, Copy, Default)]
struct Read {
    step: u32,
    row: u32,
    /// Row of the source; [`NONE`] for the initial value.
    source: u32,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Write {
    key: u32,
    column: u8,
    count: i16,
    step: u32,
}

struct Causes<'a> {
    view: View<'a>,
    pasts: Pasts,
    /// External reads of each key, by their rows.
    reads: Groups<Read>,
    /// Final writes of each pass.
    writes: Groups<Write>,
}

/// Finds the hidden writes of the transactions in `order`. `before` has the transaction before each
/// one in its process, or is empty.
pub(super) fn follow(
    view: View<'_>,
    (order, before): (&[u32], &[u32]),
    meter: &Meter<'_>,
) -> Result<Found, Obstacle> {
    let (causes, mut found) = (Causes::of(view, order, before), Found::default());
    let limits = meter.limits();
    let work = |clocks: Clocks<'_>| causes.pass(clocks, &limits.meter());
    causes.pasts.each_pass(meter, &work, &mut |more| found.append(more?, meter))?;
    Ok(found)
}

impl<'a> Causes<'a> {
    fn of(view: View<'a>, order: &[u32], before: &[u32]) -> Causes<'a> {
        let View { all, reads: resolved, .. } = view;
        let (mut pasts, mut reads, mut writes) = (Pasts::new(), Vec::new(), Vec::new());
        let (mut of_txn, mut of_write) = (vec![NONE; all.calls.len()], vec![NONE; all.steps.len()]);
        // For each list, the row of its last append so far. Appends come in their order.
        let mut newest = vec![NONE; all.keys.len()];
        let at = |table: &[u32], place: u32| table.get(place as usize).copied().unwrap_or(NONE);
        for &txn in order.iter().filter(|it| resolved.committed.get(**it as usize) == Some(&true)) {
            let source = |read: u32| at(&of_write, resolved.source[read as usize]);
            let own = all.steps_of(txn).filter(|step| all.step(*step).is_write);
            let (seen, has_writes) = (all.steps_of(txn).map(source), own.clone().count() > 0);
            let row = pasts.add(at(&of_txn, at(before, txn)), seen, has_writes);
            of_txn[txn as usize] = row;
            let read = |step: u32| (all.step(step).key, Read { step, row, source: source(step) });
            reads.extend(view.reads_of(txn).map(read));
            let Tick { pass, column, count } = pasts.tick(row);
            for step in own {
                let key = all.step(step).key;
                if resolved.is_final_write(all, step) {
                    writes.push((pass, Write { key, column, count, step }));
                }
                of_write[step as usize] = row;
                if at(&resolved.position, step) != NONE {
                    let list = &mut newest[key as usize];
                    *list = pasts.add(NONE, [row, *list].into_iter(), false);
                    of_write[step as usize] = *list;
                }
            }
        }
        let writes = Groups::of(pasts.passes(), &writes);
        Causes { view, pasts, reads: Groups::of(all.keys.len(), &reads), writes }
    }

    fn pass(&self, mut clocks: Clocks<'_>, meter: &Meter<'_>) -> Result<Found, Obstacle> {
        let (mut writes, mut found) = (self.writes.get(clocks.pass).to_vec(), Found::default());
        // Rows order the writes of a column, so this keeps their counts ascending.
        writes.sort_by_key(|it| u64::from(it.key) << 8 | u64::from(it.column));
        let mut newest = Vec::new();
        for writes in writes.chunk_by(|one, other| one.key == other.key) {
            let reads = self.reads.get(writes[0].key);
            let reads = &reads[reads.partition_point(|read| read.row <= clocks.first)..];
            let Some(last) = reads.last() else { continue };
            meter.pass(reads.len() as u64)?;
            clocks.reach(last.row);
            for read in reads {
                let (past, of_source) = (clocks.before(read.row), clocks.up_to(read.source));
                add_newest(writes, (&past, of_source), &mut newest);
                for write in newest.drain(..) {
                    found.add(self.view, Hidden { read: read.step, write }, meter)?;
                }
            }
        }
        Ok(found)
    }
}

/// Adds the newest of `writes` of each column in the past of a read, unless that write is in the
/// past of the read's source already.
#[inline(always)]
fn add_newest(writes: &[Write], (past, of_source): (&Clock, &Clock), to: &mut Vec<u32>) {
    if writes.len() <= SCANNED_MAX {
        let mut done = WIDTH;
        for write in writes.iter().rev() {
            let at = usize::from(write.column) % WIDTH;
            let is_between = (of_source.0[at] < write.count) & (write.count <= past.0[at]);
            if is_between && replace(&mut done, at) != at {
                to.push(write.step);
            }
        }
        return;
    }
    let place = |write: &Write| (write.column, write.count);
    for (at, (&end, &start)) in (0..).zip(past.0.iter().zip(&of_source.0)) {
        if start < end
            && let Some(last) = writes[..writes.partition_point(|it| place(it) <= (at, end))].last()
            && place(last) > (at, start)
        {
            to.push(last.step);
        }
    }
}
