//! Replay of an execution against every step of the history.
//!
//! The replay applies the writes in the order of the commits, and compares each read with the state
//! that it is said to have seen. It uses no graph and no result of the search besides the
//! execution, so a *valid* verdict trusts only this module, the vector clocks of `pasts`, and the
//! reading of the steps.

mod causal;
mod commits;
mod dependent;
mod dirty_reads;
mod key_promises;
mod logs;
#[cfg(test)]
mod tests;
mod visible;

use super::decide::{Meter, Obstacle};
use super::execution::Execution;
use super::groups::{Groups, NONE};
use super::inference::Inference;
use super::level::{Base, IsolationLevel};
use super::reads::INITIAL;
use super::shares::{both, in_parallel, ranges};
use super::transactions::Transactions;
use logs::Logs;

/// State after all commits.
struct Replay<'a> {
    all: &'a Transactions<'a>,
    base: Base,
    execution: &'a Execution<'a>,
    /// For each transaction, the number of commits before its own; [`NONE`] if it has none.
    place: Vec<u32>,
    /// Committed writes of each key, in order.
    log: Groups,
    /// For each committed write, the length of its key's log up to and including it. Otherwise 0.
    length: Vec<u32>,
}

/// Transaction and the rule that it breaks.
type Flaw = (u32, &'static str);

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
    let replay = Replay::of(all, level, execution)?;
    // Transactions with a read that missed an earlier commit.
    let mut stale = Vec::new();
    if level.base.implies(Base::ReadCommitted) {
        meter.poll()?;
        let logs = Logs::of(&replay);
        let shares = ranges(execution.commits.len(), all.steps.len());
        for share in in_parallel(shares, &|commits| logs.check_commits(commits)) {
            stale.extend(share.map_err(|flaw| defect(all, flaw))?);
        }
    } else {
        for key in 0..all.keys.len() as u32 {
            meter.pass(all.by_key.get(key).len() as u64)?;
            replay.check_dirty_reads(key)?;
        }
    }
    // In this order their steps follow each other in memory.
    stale.sort_unstable();
    match level.base {
        Base::NothingInvented => return Ok(()),
        // The remaining rules only say which writes a read must not miss.
        _ if stale.is_empty() => {}
        Base::CursorStability => replay.check_cursors()?,
        Base::MonotonicAtomicView => replay.in_shares(&stale, meter, Replay::check_monotonic)?,
        Base::ReadAtomic => {
            replay.in_shares(&stale, meter, Replay::check_atomic)?;
            if level.needs_process_order() {
                let processes: Vec<u32> = (0..all.by_process().len() as u32).collect();
                replay.in_shares(&processes, meter, Replay::check_own_writes)?;
            }
        }
        Base::UpdateAtomic => {
            replay.in_shares(&stale, meter, Replay::check_atomic)?;
            replay.check_dependencies(false, false, meter)?;
        }
        Base::ConsistentView | Base::ParallelSnapshot => {
            replay.check_dependencies(true, level.needs_process_order(), meter)?;
        }
        Base::Causal => replay.check_causal(&stale, level.needs_process_order(), meter)?,
        _ => {}
    }
    replay.check_promises(promises)
}

#[cold]
fn defect(all: &Transactions<'_>, (txn, flaw): Flaw) -> Obstacle {
    let event = all.call(txn).invoked;
    Obstacle::Defect(format!("in the order that was found, transaction #{event} {flaw}"))
}

#[inline(always)]
const fn require(holds: bool, txn: u32, flaw: &'static str) -> Result<(), Flaw> {
    if holds { Ok(()) } else { Err((txn, flaw)) }
}

impl<'a> Replay<'a> {
    /// Applies the writes, and checks the order of the commits.
    fn of(
        all: &'a Transactions<'a>,
        level: IsolationLevel,
        execution: &'a Execution<'a>,
    ) -> Result<Replay<'a>, Obstacle> {
        let (mut place, (mut log, mut length)) = (Ok(Vec::new()), Default::default());
        both(
            all.steps.len(),
            &mut || (log, length) = logs::write(all, &execution.commits),
            &mut || place = commits::places(all, level, execution),
        );
        let place = place.map_err(|flaw| defect(all, flaw))?;
        Ok(Replay { all, base: level.base, execution, place, log, length })
    }

    /// Divides a check of these transactions or processes between threads.
    fn in_shares(
        &self,
        items: &[u32],
        meter: &Meter<'_>,
        check: fn(&Self, &[u32], &Meter<'_>) -> Result<(), Obstacle>,
    ) -> Result<(), Obstacle> {
        let (shares, limits) = (ranges(items.len(), self.all.steps.len()), meter.limits());
        in_parallel(shares, &|it| check(self, &items[it], &limits.meter())).into_iter().collect()
    }

    #[inline(always)]
    fn require(&self, holds: bool, txn: u32, flaw: &'static str) -> Result<(), Obstacle> {
        require(holds, txn, flaw).map_err(|flaw| defect(self.all, flaw))
    }

    #[inline(always)]
    fn place(&self, txn: u32) -> u32 {
        self.place[txn as usize]
    }

    /// Place of the commit of a write.
    #[inline(always)]
    fn committed_at(&self, write: u32) -> u32 {
        self.place(self.all.txn(write))
    }

    /// Number of the writes in the log of its key that a step saw of other transactions. `None` for
    /// a write, and for a read that says nothing about them.
    #[inline(always)]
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
}
