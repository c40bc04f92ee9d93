//! Replay of each step at read committed and stronger levels: a read returns what the log of its
//! key has at the place that the read is said to have seen.

use std::hint::select_unpredictable;
use std::ops::Range;

use tribunal_history::ValueId;

use super::{Flaw, Replay, require};
use crate::isolation::execution::Execution;
use crate::isolation::groups::{Groups, NONE};
use crate::isolation::level::Base;
use crate::isolation::reads::INITIAL;
use crate::isolation::transactions::{Datatype, Ending, Step, Transactions};

/// Parts of a [`Replay`] for comparing reads with the logs, which threads share.
pub(super) struct Logs<'a> {
    all: &'a Transactions<'a>,
    base: Base,
    execution: &'a Execution<'a>,
    place: &'a [u32],
    log: &'a Groups,
    length: &'a [u32],
    /// For lists, the value of each write in all logs.
    elements: Vec<ValueId>,
}

/// Last transaction so far that wrote a key.
#[derive(Clone, Copy)]
struct Writer {
    txn: u32,
    /// Number of its writes to the key so far.
    count: u32,
    /// The last of them, and its value.
    write: u32,
    value: ValueId,
}

/// Applies the writes of these transactions in order. Returns [`Replay::log`] and
/// [`Replay::length`].
pub(super) fn write(all: &Transactions<'_>, commits: &[u32]) -> (Groups, Vec<u32>) {
    let (mut length, mut starts) = (vec![0; all.steps.len()], vec![0; all.keys.len() + 1]);
    for &txn in commits {
        for number in all.steps_of(txn) {
            let step = all.step(number);
            let count = &mut starts[step.key as usize + 1];
            *count += u32::from(step.is_write);
            length[number as usize] = *count * u32::from(step.is_write);
        }
    }
    (1..starts.len()).for_each(|key| starts[key] += starts[key - 1]);
    // Steps that are no committed writes go to a last place, which saves a branch.
    let count = starts[all.keys.len()];
    let mut writes = vec![0; count as usize + 1];
    for (number, packed) in all.steps.iter().enumerate() {
        let step = packed.step();
        let place = (starts[step.key as usize] + length[number]).wrapping_sub(1);
        writes[select_unpredictable(length[number] > 0, place, count) as usize] = number as u32;
    }
    writes.pop();
    (Groups::of_starts(starts, writes), length)
}

impl<'a> Logs<'a> {
    pub(super) fn of(replay: &'a Replay<'a>) -> Logs<'a> {
        let Replay { all, base, execution, place, log, length, .. } = replay;
        let appends = if all.datatype == Datatype::List { log.items() } else { &[] };
        let elements: Vec<_> = appends.iter().map(|append| all.step(*append).value).collect();
        Logs { all, base: *base, execution, place, log, length, elements }
    }

    /// Replays the transactions at these places of the commits. In this order most steps need only
    /// the last write to their key. Returns those with a read that missed an earlier commit.
    pub(super) fn check_commits(&self, places: Range<usize>) -> Result<Vec<u32>, Flaw> {
        let (all, mut stale) = (self.all, Vec::new());
        let nobody = Writer { txn: NONE, count: 0, write: INITIAL - 1, value: ValueId::NIL };
        let mut writers = vec![nobody; all.keys.len()];
        let sees_all_commits = all.datatype == Datatype::Register && !self.base.has_snapshots();
        for &txn in &self.execution.commits[places] {
            let (snapshot, mut has_stale_reads) = (self.execution.snapshots[txn as usize], false);
            for number in all.steps_of(txn) {
                let step = all.step(number);
                let writer = &mut writers[step.key as usize];
                let own = if writer.txn == txn { writer.count as usize } else { 0 };
                if step.is_write {
                    self.check_write(number, own, snapshot)?;
                    *writer =
                        Writer { txn, count: own as u32 + 1, write: number, value: step.value };
                    continue;
                }
                // A read of the last committed write, as most are, keeps every rule.
                let is_newest = (self.execution.seen[number as usize], step.value)
                    == (writer.write, writer.value);
                if step.ending == Ending::Ok && !(is_newest && own == 0 && sees_all_commits) {
                    let end = if own > 0 { self.length[writer.write as usize] as usize } else { 0 };
                    has_stale_reads |= self.check_read(number, end - own..end, snapshot)?;
                }
            }
            stale.extend(has_stale_reads.then_some(txn));
        }
        Ok(stale)
    }

    #[inline(always)]
    fn is_in_snapshot(&self, txn: u32, snapshot: u32) -> bool {
        self.place[txn as usize] < snapshot
    }

    /// `own` is the number of earlier writes of its transaction to the key.
    #[inline(always)]
    fn check_write(&self, number: u32, own: usize, snapshot: u32) -> Result<(), Flaw> {
        // At other levels, the snapshot has every earlier commit.
        if self.base != Base::Snapshot {
            return Ok(());
        }
        let (write, before) =
            (self.all.step(number), self.length[number as usize] as usize - 1 - own);
        let last = self.log.get(write.key)[..before].last();
        let is_first = last.is_none_or(|last| self.is_in_snapshot(self.all.txn(*last), snapshot));
        require(is_first, write.txn, "writes a key that a concurrent one wrote")
    }

    /// `written` is the part of the log that the reader has written so far. Returns whether the
    /// read is stale.
    #[inline(always)]
    fn check_read(&self, number: u32, written: Range<usize>, snapshot: u32) -> Result<bool, Flaw> {
        let (all, read) = (self.all, self.all.step(number));
        let (txn, log) = (read.txn, self.log.get(read.key));
        let seen = match self.execution.seen[number as usize] {
            NONE => return self.check_own_read(read, &log[written]).map(|()| false),
            INITIAL => 0,
            write => (self.length[write as usize] as usize).min(log.len()),
        };
        let (last, last_writer) = match log[..seen] {
            [.., write] => (all.step(write).value, all.txn(write)),
            [] => (all.initial, NONE),
        };
        let is_result = match all.datatype {
            Datatype::Register => read.value == last && (written.is_empty() || !self.sees_itself()),
            Datatype::List => self.is_list_of(number, seen, written),
        };
        require(is_result, txn, "reads another value")?;
        let next_writer = if seen < log.len() { all.txn(log[seen]) } else { NONE };
        let is_committed =
            seen == 0 || last_writer != next_writer && self.is_in_snapshot(last_writer, snapshot);
        require(is_committed, txn, "reads a write that is not committed")?;
        let is_stale = next_writer != NONE && self.is_in_snapshot(next_writer, snapshot);
        require(!is_stale || !self.base.has_rw_edges(), txn, "misses a write")?;
        Ok(is_stale)
    }

    #[inline(always)]
    const fn sees_itself(&self) -> bool {
        self.base.implies(Base::ReadAtomic)
    }

    /// A read that says nothing about others returns one of its transaction's `writes` so far.
    fn check_own_read(&self, read: Step, writes: &[u32]) -> Result<(), Flaw> {
        let age = writes.iter().rev().position(|write| self.all.step(*write).value == read.value);
        let fits = age.is_some_and(|age| age == 0 || !self.sees_itself());
        require(fits && self.all.datatype == Datatype::Register, read.txn, "misreads itself")
    }

    /// Whether a list has the first `seen` elements of its log, and then those of its reader.
    fn is_list_of(&self, read: u32, seen: usize, written: Range<usize>) -> bool {
        let list = self.all.list(read);
        let fits = |own: usize| {
            let are_written = seen == written.start && own <= written.len();
            (own == 0 || are_written) && (own == written.len() || !self.sees_itself())
        };
        self.elements[self.log.range(self.all.step(read).key)].starts_with(list)
            && list.len().checked_sub(seen).is_some_and(fits)
    }
}
