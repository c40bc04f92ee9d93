//! Transactions on lists that no later event can make relevant, so that a check may drop them.
//!
//! Registers have no such cut, because reads do not show the order of their writes.
//!
//! The history so far must have the isolation level. The *rest* is the smallest set that contains
//!
//! - every transaction that is open or recent, or that uses a key of such a transaction;
//! - every transaction that began after one of the rest ended `ok`;
//! - every transaction with a step that may follow a step of the rest on the same key.
//!
//! The longest list orders the reads and appends of a key. Appends that no read shows come last, in
//! any order. So do all steps of a key whose lists disagree, or to which a retry appends a failed
//! value again.
//!
//! The other transactions are the *past*. They are dropped, except those whose appends the rest has
//! read. These stay with an unknown outcome, each in a process of its own.
//!
//! **Theorem.** If no later transaction uses a key of the past, the whole history has the level if
//! and only if what remains has it.
//!
//! *Proof.* What remains has fewer results and fewer orders of processes and of time, and every
//! element that it reads has its append. So an execution of the whole history explains it.
//!
//! Conversely, take the execution of the history so far and keep only the past, which has seen
//! nothing of the rest. Then run the rest as in the execution of what remains, and let it see all
//! of the past. Each list that the rest reads begins with all committed appends of the past to that
//! key, in their order, so its results stay the same. No transaction of the rest ended before one
//! of the past began. Every dependency between the two leads from the past to the rest, so there is
//! no new cycle, and no new write that a read misses. ∎
//!
//! # Runs with final reads
//!
//! A long run uses this cut in `harness/engine/src/judge/window/lists.rs`. Its load uses no key
//! after the last append, but its final reads use every key again. They also show the order of the
//! last appends, and which transactions of unknown outcome have committed. So the parts that are
//! judged during the load only raise alarms. After the run, each part is judged again, together
//! with the final reads of the keys of its past.
//!
//! A key counts as used by the rest until its last append has begun. It also does if a final read
//! misses an append whose transaction ended `ok` or was seen by any read. A transaction of the past
//! is dropped only if it shares no key with the rest. Its keys are then *closed*: the checkers see
//! no step on them, in any transaction. So no outcome changes.
//!
//! **Theorem.** If the part with these final reads has the level, the run has it if and only if the
//! run without the closed keys has it.
//!
//! *Proof.* Every other key keeps all its steps, so an execution of the whole run explains what
//! remains. This holds for any set of keys, so a violation among some keys is one of the run.
//!
//! Conversely, take the execution of the part with the final reads, and keep only the past. Then
//! run the rest as above, and the final reads with it. A final read has every committed append of
//! the past to its key, in the order of that execution, so it may see all of the past. The rest has
//! no other step on a closed key. A reported order that contradicts a list is a violation on that
//! key alone, in the part or in what remains. ∎
//!
//! If the load does use a key of the past, or a result has other steps than were requested, the run
//! is judged as a whole.

use tribunal_history::{History, ValueId};

use super::groups::NONE;
use super::reads::Reads;
use super::transactions::{Datatype, Ending, Transactions};

/// Rank of the steps whose order on their key is not known. Each may come before every other.
const UNORDERED: u32 = u32::MAX;

/// Division of a history into a *past* and a *rest*, with no dependency from the rest to the past.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Cut {
    /// For each position, whether the transaction that was invoked there can be dropped.
    pub is_dropped: Vec<bool>,
    /// Positions of the invocations of the past whose appends the rest has read, in order. These
    /// transactions must stay, with an unknown outcome and each in a process of its own.
    pub opened: Vec<u32>,
    /// Keys of the past, which no later transaction may use.
    pub keys: Vec<ValueId>,
}

impl Cut {
    /// Largest past of a history of `list-append`, given that a key is finished if no transaction
    /// uses it that is open or was invoked at position `recent` or later. `None` for other
    /// histories.
    ///
    /// The history so far must have the level. Whichever events follow on the other keys, it then
    /// has the level with the past exactly if it does without. O(steps × log steps).
    pub fn of(history: &History, recent: u32) -> Option<Cut> {
        let all =
            Transactions::read(history, history.calls(), Datatype::List, ValueId::NIL).ok()?;
        let reads = Reads::of(&all).ok()?;
        let is_in_rest = rest(&all, &reads, recent);
        let mut is_read = vec![false; all.calls.len()];
        let mut cut = Cut { is_dropped: vec![false; history.len()], ..Cut::default() };
        for (number, key) in (0..).zip(&all.keys) {
            let steps = all.by_key.get(number).iter().copied();
            let is_of_rest = |step: &u32| is_in_rest[all.txn(*step) as usize];
            let seen = steps.clone().filter(is_of_rest).filter(|step| !all.step(*step).is_write);
            let longest = seen.map(|read| all.list(read).len()).max().unwrap_or(0);
            let mut of_past = steps.filter(|step| !is_of_rest(step)).peekable();
            cut.keys.extend(of_past.peek().map(|_| *key));
            for append in of_past.filter(|it| (reads.position[*it as usize] as usize) < longest) {
                is_read[all.txn(append) as usize] = true;
            }
        }
        for (txn, call) in all.calls.iter().enumerate().filter(|(txn, _)| !is_in_rest[*txn]) {
            match is_read[txn] {
                true => cut.opened.push(call.invoked),
                false => cut.is_dropped[call.invoked as usize] = true,
            }
        }
        Some(cut)
    }
}

/// Place of a step among those on its key, whose lists agree; `None` if it orders nothing.
fn rank(all: &Transactions<'_>, reads: &Reads, number: u32) -> Option<u32> {
    let (step, position) = (all.step(number), reads.position[number as usize]);
    match (step.is_write, step.ending) {
        (true, _) if position != NONE => Some(2 * position + 1),
        (true, Ending::Ok | Ending::Info) => Some(UNORDERED),
        (false, Ending::Ok) => Some(2 * all.list(number).len() as u32),
        _ => None,
    }
}

/// Whether each transaction uses a key that is not finished, or may come after one that does.
fn rest(all: &Transactions<'_>, reads: &Reads, recent: u32) -> Vec<bool> {
    let mut is_in_use = vec![false; all.keys.len()];
    let mut waiting = Vec::new();
    for (txn, call) in (0..).zip(&all.calls) {
        if call.invoked >= recent || call.completed_at.is_none() {
            all.steps_of(txn).for_each(|step| is_in_use[all.step(step).key as usize] = true);
            waiting.push(txn);
        }
    }
    waiting.extend(all.each_step().filter(|it| is_in_use[it.key as usize]).map(|it| it.txn));
    // For each key, rank and transaction of the steps that are not yet known to be of the rest.
    let mut ranked = vec![Vec::new(); all.keys.len()];
    let mut is_unordered: Vec<bool> = reads.keys.iter().map(|key| key.fork != NONE).collect();
    // A retry is judged as one only while its failed attempt stays in the history.
    reads.retries.iter().for_each(|retry| is_unordered[all.step(*retry).key as usize] = true);
    let rank = |step: u32| match is_unordered[all.step(step).key as usize] {
        true => Some(UNORDERED),
        false => rank(all, reads, step),
    };
    for (number, step) in (0..).zip(all.each_step()).filter(|(_, it)| !is_in_use[it.key as usize]) {
        ranked[step.key as usize].extend(rank(number).map(|rank| (rank, step.txn)));
    }
    ranked.iter_mut().for_each(|steps: &mut Vec<(u32, u32)>| steps.sort_unstable());
    let (mut is_in_rest, mut first_later) = (vec![false; all.calls.len()], all.len());
    while let Some(txn) = waiting.pop() {
        if std::mem::replace(&mut is_in_rest[txn as usize], true) {
            continue;
        }
        while first_later > 0 && all.call(first_later - 1).invoked > all.call(txn).completed {
            first_later -= 1;
            waiting.push(first_later);
        }
        for step in all.steps_of(txn) {
            let Some(own) = rank(step) else { continue };
            let of_key = &mut ranked[all.step(step).key as usize];
            let earlier = of_key.partition_point(|(rank, _)| *rank <= own && *rank != UNORDERED);
            waiting.extend(of_key.drain(earlier..).map(|(_, txn)| txn));
        }
    }
    is_in_rest
}
