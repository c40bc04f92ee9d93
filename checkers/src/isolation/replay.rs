//! Replay of an execution against every step of the history.
//!
//! The replay applies the writes in the order of the commits, and compares each read with the state
//! that it is said to have seen. It uses no graph and no result of the search besides the
//! execution, so a *valid* verdict trusts only this module and the reading of the steps.

mod dependent;
mod dirty_reads;
mod key_promises;
#[cfg(test)]
mod tests;
mod visible;

use std::cell::Cell;

use tribunal_history::sorted::SortedMap;
use tribunal_history::{Completion, ValueId};

use super::decide::{Meter, Obstacle};
use super::execution::Execution;
use super::groups::{Groups, NONE};
use super::inference::Inference;
use super::level::{Base, IsolationLevel, Order};
use super::reads::INITIAL;
use super::transactions::{Datatype, Ending, Transactions};

/// State after all commits.
struct Replay<'a> {
    all: &'a Transactions<'a>,
    base: Base,
    execution: &'a Execution<'a>,
    meter: &'a Meter<'a>,
    /// For each transaction, the number of commits before its own; [`NONE`] if it has none.
    place: Vec<u32>,
    /// Committed writes of each key, in order.
    log: Groups,
    /// For each committed write, the length of its key's log up to and including it. Otherwise 0.
    length: Vec<u32>,
    /// Whether a read so far has missed a write that committed before its transaction.
    has_stale_reads: Cell<bool>,
}

/// Checks that the execution has the level, keeps the promises, and gives every result.
///
/// # Errors
/// [`Obstacle::Defect`] with the rule that the execution breaks, or an exhausted budget.
pub(super) fn replay(
    all: &Transactions<'_>,
    (level, promises): (IsolationLevel, Inference),
    execution: &Execution<'_>,
    meter: &Meter<'_>,
) -> Result<(), Obstacle> {
    let replay = Replay::of(all, level.base, execution, meter)?;
    replay.check_order(level.order)?;
    let mut values = Vec::new();
    for key in 0..all.keys.len() as u32 {
        meter.pass(all.by_key.get(key).len() as u64)?;
        if level.base.implies(Base::ReadCommitted) {
            values.clear();
            values.extend(replay.log.get(key).iter().map(|write| all.step(*write).value));
            replay.transactions_on(key).try_for_each(|own| replay.check_steps(own, &values))?;
        } else {
            replay.check_dirty_reads(key)?;
        }
    }
    match level.base {
        Base::NothingInvented => return Ok(()),
        // The remaining rules only say which writes a read must not miss.
        _ if !replay.has_stale_reads.get() => {}
        Base::CursorStability => replay.check_cursors()?,
        Base::MonotonicAtomicView => replay.check_monotonic()?,
        Base::ReadAtomic => {
            replay.check_atomic()?;
            if level.needs_process_order() {
                replay.check_own_writes()?;
            }
        }
        Base::UpdateAtomic => {
            replay.check_atomic()?;
            replay.check_dependencies(false, false)?;
        }
        Base::ConsistentView | Base::ParallelSnapshot => {
            replay.check_dependencies(true, level.needs_process_order())?;
        }
        Base::Causal => replay.check_causal(level.needs_process_order())?,
        _ => {}
    }
    replay.check_promises(promises)
}

impl<'a> Replay<'a> {
    fn of(
        all: &'a Transactions<'a>,
        base: Base,
        execution: &'a Execution<'a>,
        meter: &'a Meter<'a>,
    ) -> Result<Replay<'a>, Obstacle> {
        let (mut place, mut length) = (vec![NONE; all.calls.len()], vec![0; all.steps.len()]);
        let (mut lengths, mut writes) = (vec![0; all.keys.len()], Vec::new());
        for (number, &txn) in (0..).zip(&execution.commits) {
            place[txn as usize] = number;
            for write in all.steps_of(txn).filter(|step| all.step(*step).is_write) {
                let key = all.step(write).key;
                lengths[key as usize] += 1;
                length[write as usize] = lengths[key as usize];
                writes.push((key, write));
            }
        }
        let log = Groups::of(all.keys.len(), &writes);
        let has_stale_reads = Cell::new(false);
        let replay = Replay { all, base, execution, meter, place, log, length, has_stale_reads };
        for (number, &txn) in (0..).zip(&execution.commits) {
            replay.require(replay.place(txn) == number, txn, "commits twice")?;
            let snapshot = replay.snapshot(txn);
            let fits = snapshot == number || base.has_snapshots() && snapshot < number;
            replay.require(fits, txn, "begins at a wrong place")?;
        }
        for (txn, call) in (0..).zip(&all.calls) {
            let commits = replay.place(txn) != NONE;
            let fits = call.completion == Completion::Info || commits == call.result().is_some();
            replay.require(fits, txn, "has another outcome")?;
        }
        Ok(replay)
    }

    #[inline]
    fn require(&self, holds: bool, txn: u32, flaw: &str) -> Result<(), Obstacle> {
        if holds {
            return Ok(());
        }
        let event = self.all.call(txn).invoked;
        Err(Obstacle::Defect(format!("in the order that was found, transaction #{event} {flaw}")))
    }

    fn place(&self, txn: u32) -> u32 {
        self.place[txn as usize]
    }

    fn snapshot(&self, txn: u32) -> u32 {
        self.execution.snapshots[txn as usize]
    }

    /// Place of the commit of a write.
    #[inline]
    fn committed_at(&self, write: u32) -> u32 {
        self.place(self.all.txn(write))
    }

    /// Number of the writes in the log of its key that a step saw of other transactions. `None` for
    /// a write, and for a read that says nothing about them.
    fn seen(&self, step: u32) -> Option<usize> {
        match self.execution.seen[step as usize] {
            NONE => None,
            INITIAL => Some(0),
            write => Some(self.length[write as usize] as usize),
        }
    }

    /// Steps of each committed transaction on a key, in the order of their invocations.
    fn transactions_on(&self, key: u32) -> impl Iterator<Item = &[u32]> {
        let all = self.all;
        let own = all.by_key.get(key).chunk_by(|one, other| all.txn(*one) == all.txn(*other));
        own.filter(|own| self.committed_at(own[0]) != NONE)
    }

    /// Each transaction begins after the commits of those that must precede it.
    fn check_order(&self, order: Order) -> Result<(), Obstacle> {
        let (all, commits) = (self.all, &self.execution.commits);
        if order == Order::Process {
            let mut last = SortedMap::new();
            for txn in (0..all.len()).filter(|txn| self.place(*txn) != NONE) {
                let before = last.insert(all.call(txn).process, self.place(txn));
                let follows = before.is_none_or(|before| before < self.snapshot(txn));
                self.require(follows, txn, "overtakes an earlier one of its process")?;
            }
        } else if order == Order::Realtime {
            // For each place, the first completion of the transactions that commit there or later.
            let mut first_end = vec![u32::MAX; commits.len() + 1];
            for (place, &txn) in commits.iter().enumerate().rev() {
                first_end[place] = first_end[place + 1].min(all.call(txn).completed);
            }
            for &txn in commits {
                let follows = all.call(txn).invoked < first_end[self.snapshot(txn) as usize];
                self.require(follows, txn, "overtakes one that ended before it began")?;
            }
        }
        Ok(())
    }

    /// Replays the steps of a transaction on a key whose log has these `values`, at read committed
    /// or a stronger level.
    fn check_steps(&self, own: &[u32], values: &[ValueId]) -> Result<(), Obstacle> {
        let (all, first) = (self.all, self.all.step(own[0]));
        let (txn, log, snapshot) = (first.txn, self.log.get(first.key), self.snapshot(first.txn));
        let is_in_snapshot = |write: &u32| self.committed_at(*write) < snapshot;
        let sees_itself = self.base.implies(Base::ReadAtomic);
        // Part of the log that the transaction has written so far.
        let mut written = 0..0;
        for &number in own {
            let step = all.step(number);
            if step.is_write {
                let end = self.length[number as usize] as usize;
                written = end - written.len() - 1..end;
                let is_first = log[..written.start].last().is_none_or(is_in_snapshot);
                let may_write = is_first || self.base == Base::Prefix;
                self.require(may_write, txn, "writes a key that a concurrent one wrote")?;
                continue;
            }
            if step.ending != Ending::Ok {
                continue;
            }
            let Some(seen) = self.seen(number) else {
                let mut own = values[written.clone()].iter().rev();
                let age = own.position(|value| *value == step.value);
                let fits = age.is_some_and(|age| age == 0 || !sees_itself);
                self.require(fits && all.datatype == Datatype::Register, txn, "misreads itself")?;
                continue;
            };
            let (before, after) = log.split_at(seen.min(log.len()));
            let is_result = match all.datatype {
                Datatype::Register => {
                    step.value == values[..before.len()].last().copied().unwrap_or(all.initial)
                        && (written.is_empty() || !sees_itself)
                }
                Datatype::List => {
                    let list = all.list(number);
                    // Elements after those of other transactions are the reader's own.
                    let fits = |own: usize| {
                        let are_written = before.len() == written.start && own <= written.len();
                        (own == 0 || are_written) && (own == written.len() || !sees_itself)
                    };
                    values.starts_with(list) && list.len().checked_sub(seen).is_some_and(fits)
                }
            };
            self.require(is_result, txn, "reads another value")?;
            let writer = |write: Option<&u32>| write.map(|write| all.txn(*write));
            let is_final = before.is_empty() || writer(before.last()) != writer(after.first());
            let is_committed = is_final && before.last().is_none_or(is_in_snapshot);
            self.require(is_committed, txn, "reads a write that is not committed")?;
            let is_newest = !after.first().is_some_and(is_in_snapshot);
            self.has_stale_reads.update(|has| has || !is_newest);
            self.require(is_newest || !self.base.has_rw_edges(), txn, "misses a write")?;
        }
        Ok(())
    }
}
