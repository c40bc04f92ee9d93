//! Transactions of a history, with their steps in one array.

mod packed;
mod reading;

use std::collections::HashMap;
use std::ops::Range;
use std::sync::OnceLock;

use foldhash::fast::FixedState;
use tribunal_history::{Call, History, ValueId, Values};

use super::groups::{Groups, NONE};
use packed::Packed;

/// Kind of value that each key has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Datatype {
    List,
    Register,
}

/// Outcome of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Ending {
    Ok,
    Info,
    Fail,
}

/// Step of the history for which a read or write stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    /// A read or write of a value.
    Item,
    /// A read that did not find the key. Its value is one that explains this.
    Absence,
    /// A row that a predicate read returned twice, or against its predicate.
    StrayRow,
    /// A delete. It writes a value that no read returns.
    Delete,
}

/// Micro-operation. Steps are numbered through all transactions, in order of invocation.
#[derive(Clone, Copy, Debug)]
pub(super) struct Step {
    pub txn: u32,
    /// Number of the key.
    pub key: u32,
    /// Value that was written or read. Only reads of transactions that ended `ok` have one.
    pub value: ValueId,
    pub is_write: bool,
    /// That of the transaction; but `Ok` for the read of a crashed delete that found no row.
    pub ending: Ending,
    pub origin: Origin,
}

/// All transactions of a history, numbered in order of invocation.
pub(super) struct Transactions<'a> {
    pub history: &'a History,
    pub values: &'a Values,
    pub datatype: Datatype,
    /// Value of a register that nobody has written.
    pub initial: ValueId,
    pub calls: Vec<Call>,
    pub steps: Vec<Packed>,
    /// First step of each transaction, and the number of all steps.
    starts: Vec<u32>,
    /// Key with each number.
    pub keys: Vec<ValueId>,
    /// Steps of each key, in order.
    pub by_key: Groups,
    by_process: OnceLock<Groups>,
    /// Writes with the version or commit time that the system reported for them, in order.
    pub reported: Vec<(u32, i64)>,
    /// Whether the steps were derived from predicate reads, inserts and deletes.
    pub has_predicates: bool,
}

impl Datatype {
    /// Name of the model.
    pub(super) const fn name(self) -> &'static str {
        match self {
            Datatype::List => "list-append",
            Datatype::Register => "rw-register",
        }
    }
}

impl<'a> Transactions<'a> {
    /// Transactions on registers with these derived steps, whose values are in `values`. O(steps).
    pub(super) fn of_steps(
        (history, values): (&'a History, &'a Values),
        calls: Vec<Call>,
        keys: Vec<ValueId>,
        steps: Vec<Step>,
    ) -> Transactions<'a> {
        let pairs: Vec<(u32, u32)> = steps.iter().map(|step| step.key).zip(0..).collect();
        let start = |txn: u32| steps.partition_point(|step| step.txn < txn) as u32;
        Transactions {
            history,
            values,
            datatype: Datatype::Register,
            initial: ValueId::NIL,
            starts: (0..=calls.len() as u32).map(start).collect(),
            by_key: Groups::of(keys.len(), &pairs),
            by_process: OnceLock::new(),
            calls,
            steps: steps.into_iter().map(Packed::of).collect(),
            keys,
            reported: Vec::new(),
            has_predicates: true,
        }
    }

    /// Transactions of each process, in order.
    pub(super) fn by_process(&self) -> &Groups {
        self.by_process.get_or_init(|| {
            let mut numbers = HashMap::with_hasher(FixedState::with_seed(0x7072_6f63));
            let number = |call: &Call| {
                let next = numbers.len() as u32;
                *numbers.entry(call.process).or_insert(next)
            };
            let pairs: Vec<(u32, u32)> = self.calls.iter().map(number).zip(0..).collect();
            Groups::of(numbers.len(), &pairs)
        })
    }

    /// For each committed transaction, the committed one before it in its process, or [`NONE`].
    pub(super) fn predecessors(&self, is_committed: impl Fn(u32) -> bool) -> Vec<u32> {
        let (processes, mut before) = (self.by_process(), vec![NONE; self.calls.len()]);
        for process in 0..processes.len() as u32 {
            let mut last = NONE;
            for &txn in processes.get(process).iter().filter(|txn| is_committed(**txn)) {
                before[txn as usize] = std::mem::replace(&mut last, txn);
            }
        }
        before
    }

    /// Number of transactions.
    pub(super) const fn len(&self) -> u32 {
        self.calls.len() as u32
    }

    #[inline(always)]
    pub(super) fn step(&self, step: u32) -> Step {
        self.steps[step as usize].step()
    }

    /// All steps, in order.
    pub(super) fn each_step(&self) -> impl Iterator<Item = Step> {
        self.steps.iter().map(|packed| packed.step())
    }

    /// Transaction of a step.
    #[inline(always)]
    pub(super) fn txn(&self, step: u32) -> u32 {
        self.step(step).txn
    }

    #[inline(always)]
    pub(super) fn call(&self, txn: u32) -> &Call {
        &self.calls[txn as usize]
    }

    #[inline(always)]
    pub(super) fn steps_of(&self, txn: u32) -> Range<u32> {
        self.starts[txn as usize]..self.starts[txn as usize + 1]
    }

    /// Replaces `selected` by the wanted steps of a transaction. Reads and writes alternate at
    /// random, so no branch tells them apart.
    #[inline(always)]
    pub(super) fn select_steps(
        &self,
        txn: u32,
        is_wanted: impl Fn(u32) -> bool,
        selected: &mut Vec<u32>,
    ) {
        selected.clear();
        for step in self.steps_of(txn) {
            selected.push(step);
            selected.truncate(selected.len() - usize::from(!is_wanted(step)));
        }
    }

    /// Steps of a transaction on one key, in order. O(log steps).
    pub(super) fn steps_on(&self, txn: u32, key: u32) -> &[u32] {
        let (all, range) = (self.by_key.get(key), self.steps_of(txn));
        let later = &all[all.partition_point(|step| *step < range.start)..];
        &later[..later.partition_point(|step| *step < range.end)]
    }

    /// Last write of a transaction to a key; [`NONE`] if there is none.
    pub(super) fn last_write(&self, txn: u32, key: u32) -> u32 {
        let writes = self.steps_on(txn, key).iter().rev().find(|step| self.step(**step).is_write);
        writes.copied().unwrap_or(NONE)
    }

    /// Next write of the same transaction to the same key; [`NONE`] if there is none.
    pub(super) fn next_write(&self, step: u32) -> u32 {
        let own = self.steps_on(self.txn(step), self.step(step).key);
        let mut later = own[own.partition_point(|it| *it <= step)..].iter().copied();
        later.find(|it| self.step(*it).is_write).unwrap_or(NONE)
    }

    /// Elements of the list that a read returned.
    #[inline(always)]
    pub(super) fn list(&self, read: u32) -> &'a [ValueId] {
        self.values.list(self.step(read).value).unwrap_or_default()
    }

    /// List of a read without the earlier appends of its own transaction at the end. A store may
    /// add these to an old snapshot, and order them only when they commit. O(steps of the reader).
    pub(super) fn list_of_others(&self, read: u32) -> &'a [ValueId] {
        let own = self.steps_on(self.txn(read), self.step(read).key).iter().rev();
        let earlier = own.filter(|step| **step < read).map(|step| self.step(*step));
        earlier.filter(|step| step.is_write).fold(self.list(read), |list, append| {
            list.strip_suffix(&[append.value]).unwrap_or(list)
        })
    }

    /// Reads of a key that have a result.
    pub(super) fn results_of(&self, key: u32) -> impl Iterator<Item = u32> {
        let steps = self.by_key.get(key).iter().copied();
        steps.filter(|step| !self.step(*step).is_write && self.step(*step).ending == Ending::Ok)
    }

    /// Whether `read` returned a list with the append `earlier`, and without `later` before it.
    /// O(length of the list).
    pub(super) fn lists_first(&self, read: u32, earlier: u32, later: u32) -> bool {
        let [step, earlier, later] = [read, earlier, later].map(|it| self.step(it));
        let first = || self.list(read).iter().find(|it| [earlier.value, later.value].contains(it));
        let is_result = !step.is_write && step.ending == Ending::Ok;
        is_result && [earlier.key, later.key] == [step.key; 2] && first() == Some(&earlier.value)
    }
}
