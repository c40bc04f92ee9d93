//! Transactions of a history, with their steps in one array.

use std::collections::HashMap;
use std::ops::Range;

use foldhash::fast::FixedState;
use tribunal_history::{Call, Completion, Function, History, ValueId, Values};

use super::groups::{Groups, NONE};
use crate::Malformed;
use crate::micro_operation::{Access, Micro};
use crate::models::text::{bad_argument, bad_result, no_function, number};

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
    pub steps: Vec<Step>,
    /// First step of each transaction, and the number of all steps.
    starts: Vec<u32>,
    /// Key with each number.
    pub keys: Vec<ValueId>,
    /// Steps of each key, in order.
    pub by_key: Groups,
    /// Writes with the version or commit time that the system reported for them, in order.
    pub reported: Vec<(u32, i64)>,
    /// Whether the steps were derived from predicate reads, inserts and deletes.
    pub has_predicates: bool,
    numbers: HashMap<ValueId, u32, FixedState>,
}

impl Datatype {
    /// Name of the model.
    pub(super) const fn name(self) -> &'static str {
        match self {
            Datatype::List => "list-append",
            Datatype::Register => "rw-register",
        }
    }

    const fn form(self) -> &'static str {
        match self {
            Datatype::List => "steps [\"r\" key nil] and [\"append\" key element]",
            Datatype::Register => "steps [\"r\" key nil] and [\"w\" key value]",
        }
    }

    fn accepts(self, micro: Micro) -> bool {
        match (micro.access, self) {
            (Access::Read, _) => true,
            (Access::Append, Datatype::List) | (Access::Write, Datatype::Register) => {
                !micro.value.is_nil()
            }
            (Access::Append, Datatype::Register) | (Access::Write, Datatype::List) => false,
        }
    }
}

impl<'a> Transactions<'a> {
    /// Reads the steps of these calls of `history`. O(steps).
    ///
    /// # Errors
    /// If a call is no transaction on this datatype, or its result has other steps than it asked
    /// for.
    pub(super) fn read(
        history: &'a History,
        calls: Vec<Call>,
        datatype: Datatype,
        initial: ValueId,
    ) -> Result<Transactions<'a>, Malformed> {
        let mut all = Transactions {
            history,
            values: history.values(),
            datatype,
            initial,
            calls: Vec::new(),
            steps: Vec::new(),
            starts: Vec::with_capacity(calls.len() + 1),
            keys: Vec::new(),
            by_key: Groups::default(),
            reported: Vec::new(),
            has_predicates: false,
            numbers: HashMap::with_hasher(FixedState::with_seed(0x6b65_7973)),
        };
        for (txn, call) in (0..).zip(&calls) {
            all.starts.push(all.steps.len() as u32);
            all.add(txn, call)?;
        }
        all.starts.push(all.steps.len() as u32);
        all.calls = calls;
        all.by_key = by_key(&all.steps, all.keys.len());
        Ok(all)
    }

    /// Transactions on registers with these derived steps, whose values are in `values`. O(steps).
    pub(super) fn of_steps(
        (history, values): (&'a History, &'a Values),
        calls: Vec<Call>,
        keys: Vec<ValueId>,
        steps: Vec<Step>,
    ) -> Transactions<'a> {
        let start = |txn: u32| steps.partition_point(|step| step.txn < txn) as u32;
        Transactions {
            history,
            values,
            datatype: Datatype::Register,
            initial: ValueId::NIL,
            starts: (0..=calls.len() as u32).map(start).collect(),
            by_key: by_key(&steps, keys.len()),
            calls,
            steps,
            keys,
            reported: Vec::new(),
            has_predicates: true,
            numbers: HashMap::default(),
        }
    }

    fn add(&mut self, txn: u32, call: &Call) -> Result<(), Malformed> {
        let (values, datatype) = (self.values, self.datatype);
        if !matches!(call.function, Function::Txn | Function::Read | Function::Write) {
            return Err(no_function(call, values, datatype.name()));
        }
        let bad_argument = || bad_argument(call, values, datatype.form());
        let asked = values.list(call.argument).ok_or_else(bad_argument)?;
        let (ending, result) = match call.completion {
            Completion::Ok(result) => (Ending::Ok, result),
            Completion::Info => (Ending::Info, call.argument),
            Completion::Fail => (Ending::Fail, call.argument),
        };
        let wanted = "its steps, with the values that its reads returned";
        let bad_result = || bad_result(call, values, wanted, result);
        let (answered, commit_time) = match values.list(result).ok_or_else(bad_result)? {
            all if all.len() == asked.len() => (all, None),
            [steps @ .., last] if steps.len() == asked.len() => {
                (steps, Some(commit_time(*last, values).ok_or_else(bad_result)?))
            }
            _ => return Err(bad_result()),
        };
        for (asked, answered) in asked.iter().zip(answered) {
            let question = values.list(*asked).and_then(|parts| Micro::of_parts(parts, values));
            let question = question.filter(|it| datatype.accepts(*it)).ok_or_else(bad_argument)?;
            let (micro, version) = match asked == answered {
                true => (question, None),
                false => answer(*answered, question, values).ok_or_else(bad_result)?,
            };
            let is_list = || micro.value.is_nil() || values.list(micro.value).is_some();
            if datatype == Datatype::List && ending == Ending::Ok && !micro.writes() && !is_list() {
                return Err(bad_result());
            }
            if let Some(version) = version.or(commit_time).filter(|_| micro.writes()) {
                self.reported.push((self.steps.len() as u32, version));
            }
            // Most keys are known, and `get` is faster than `entry`.
            let key = self.numbers.get(&micro.key).copied().unwrap_or_else(|| {
                let key = self.keys.len() as u32;
                self.numbers.insert(micro.key, key);
                self.keys.push(micro.key);
                key
            });
            self.steps.push(Step {
                txn,
                key,
                value: micro.value,
                is_write: micro.writes(),
                ending,
                origin: Origin::Item,
            });
        }
        Ok(())
    }

    /// Number of transactions.
    pub(super) const fn len(&self) -> u32 {
        self.calls.len() as u32
    }

    #[inline]
    pub(super) fn step(&self, step: u32) -> Step {
        self.steps[step as usize]
    }

    /// Transaction of a step.
    #[inline]
    pub(super) fn txn(&self, step: u32) -> u32 {
        self.steps[step as usize].txn
    }

    #[inline]
    pub(super) fn call(&self, txn: u32) -> &Call {
        &self.calls[txn as usize]
    }

    #[inline]
    pub(super) fn steps_of(&self, txn: u32) -> Range<u32> {
        self.starts[txn as usize]..self.starts[txn as usize + 1]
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

    /// Elements of the list that a read returned.
    #[inline]
    pub(super) fn list(&self, read: u32) -> &'a [ValueId] {
        self.values.list(self.step(read).value).unwrap_or_default()
    }
}

fn by_key(steps: &[Step], keys: usize) -> Groups {
    let pairs: Vec<(u32, u32)> = steps.iter().map(|step| step.key).zip(0..).collect();
    Groups::of(keys, &pairs)
}

/// Step of a result that repeats `question`, and the version if it is `["w" key value version]`.
fn answer(step: ValueId, question: Micro, values: &Values) -> Option<(Micro, Option<i64>)> {
    let (parts, version) = match values.list(step)? {
        [parts @ .., version] if parts.len() == 3 && question.writes() => {
            (parts, Some(number(*version, values)?))
        }
        parts => (parts, None),
    };
    Micro::of_parts(parts, values).filter(|it| it.answers(question)).map(|it| (it, version))
}

/// Time in the step `["commit" time]`; `None` for any other value.
fn commit_time(step: ValueId, values: &Values) -> Option<i64> {
    let (name, time) = values.pair(step)?;
    number(time, values).filter(|_| values.text(name) == Some("commit"))
}
