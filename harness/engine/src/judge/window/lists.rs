//! Transactions of `list-append` that a long run can drop.
//!
//! The final reads use every key again, and show the order of its last appends. So the parts prove
//! a run valid only if they are judged with these reads. The proof is in
//! `checkers/src/isolation/cut.rs`.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_checkers::Cut;
use tribunal_history::{
    Call, EventKind, Function, History, Nanos, Operation, Outcome, ProcessId, Record, Value,
    ValueId, Values,
};

use super::steps::{Step, is_commit, remove_keys, steps};

/// State of the keys of a run on lists.
pub(crate) struct Lists {
    /// Element after whose append the load does not use a key again.
    last_element: u32,
    /// Keys that only final reads may still use, and whether each is *closed*: some of its
    /// transactions were dropped, so the checker must see none of its steps.
    past: BTreeMap<u32, bool>,
    /// Number of events that remained after the last cut.
    remained: usize,
    /// Whether the history contradicts what is assumed of the workload.
    is_irregular: bool,
    finals: FinalReads,
}

/// Results of the transactions after the load that only read.
pub(crate) struct FinalReads {
    since: Nanos,
    values: Values,
    /// Keys with their lists, sorted.
    lists: Vec<(u32, ValueId)>,
}

impl FinalReads {
    /// Reads of this history that began at `since` or later.
    pub(crate) fn of(mut history: History, since: Nanos) -> FinalReads {
        let values = std::mem::take(history.values_mut());
        let calls = history.calls();
        let results =
            calls.iter().filter(|it| is_final(it, &values, since)).filter_map(Call::result);
        let reads = results.flat_map(|result| steps(result, &values));
        let mut lists: Vec<_> = reads.map(|(key, read)| (key, read.value)).collect();
        lists.sort_unstable();
        lists.dedup();
        FinalReads { since, values, lists }
    }

    fn of_key(&self, key: u32) -> impl Iterator<Item = ValueId> {
        let later = &self.lists[self.lists.partition_point(|it| it.0 < key)..];
        later.iter().take_while(move |it| it.0 == key).map(|it| it.1)
    }

    /// Whether each final read of the key has this element.
    fn have(&self, key: u32, element: u32) -> bool {
        self.of_key(key).all(|list| elements(list, &self.values).any(|it| it == element))
    }
}

impl Lists {
    pub(super) fn new(last_element: u32) -> Lists {
        let finals = FinalReads::of(History::new(), Nanos::MAX);
        Lists { last_element, past: BTreeMap::new(), remained: 0, is_irregular: false, finals }
    }

    /// Sets the reads with which each part is judged.
    pub(crate) fn set_finals(&mut self, finals: FinalReads) {
        self.finals = finals;
    }

    pub(crate) fn is_closed(&self, key: u32) -> bool {
        self.past.get(&key) == Some(&true)
    }

    /// Whether all transactions so far have the steps of the workload, and leave the keys of the
    /// past to the final reads. Otherwise only the whole history can prove the run valid.
    pub(crate) fn is_regular(&mut self, history: &History) -> bool {
        let values = history.values();
        let asked = |txn: ValueId| -> Option<Vec<_>> {
            let all = values.list(txn)?.iter().filter(|step| !is_commit(**step, values));
            let all = all.map(|step| Step::of(*step, values));
            all.map(|step| step.map(|it| (it.key, it.is_append.then_some(it.value)))).collect()
        };
        let is_regular = |call: &Call| {
            let argument = asked(call.argument);
            argument.is_some()
                && call.result().is_none_or(|result| asked(result) == argument)
                && ((call.invoked as usize) < self.remained
                    || is_final(call, values, self.finals.since)
                    || steps(call.argument, values).all(|(key, _)| !self.past.contains_key(&key)))
        };
        self.is_irregular = self.is_irregular || !history.calls().iter().all(is_regular);
        !self.is_irregular
    }

    /// Returns the record that the checkers must find valid, and the cut that then applies.
    /// Transactions from position `recent` on stay.
    pub(super) fn prepare(&mut self, record: &Record, recent: u32) -> (Record, Cut) {
        let mut part = record.clone();
        remove_keys(&mut part, &|key| self.is_closed(key));
        if !self.is_regular(&record.history) {
            return (part, Cut::default());
        }
        let (history, calls) = (&mut part.history, record.history.calls());
        // A checker needs a success to call the rest valid.
        let success = calls.iter().rfind(|call| call.result().is_some());
        let recent = recent.min(success.map_or(0, |call| call.invoked));
        let mut unused = (0..u32::MAX).rev().map(ProcessId);
        let time = history.events().last().map_or(Nanos::ZERO, |event| event.time);
        let mut begin = |history: &mut History, reads: Vec<Value>| {
            let operation = Operation::new(Function::Txn, Value::Nil, Value::List(reads.into()));
            let process = unused.next().expect("invariant: there are fewer keys than numbers");
            history.invoke(time, process, None, &operation).expect("invariant: a new process");
            process
        };
        // A read that stays open keeps its keys out of the past.
        let held = self.held_keys(history).into_iter().map(|key| read(key, Value::Nil)).collect();
        begin(history, held);
        let cut = Cut::of(history, recent).unwrap_or_default();
        for key in cut.keys.iter().filter_map(|key| key.to_small()) {
            for list in self.finals.of_key(key) {
                let process = begin(history, vec![read(key, Value::Nil)]);
                let result = Value::List([read(key, self.finals.values.get(list))].into());
                history.complete(time, process, &Outcome::Ok(result)).expect("invariant: it began");
            }
        }
        (part, cut)
    }

    /// Keys that the load may use again, and those whose final reads may come before an append.
    fn held_keys(&self, history: &History) -> BTreeSet<u32> {
        let (values, calls, finals) = (history.values(), history.calls(), &self.finals);
        let asked = || calls.iter().flat_map(|call| steps(call.argument, values));
        let mut held: BTreeSet<u32> = asked().map(|(key, _)| key).collect();
        for (key, step) in asked() {
            if step.is_append && step.value.to_small() == Some(self.last_element) {
                held.remove(&key);
            }
        }
        let results = calls.iter().filter_map(Call::result).flat_map(|it| steps(it, values));
        let mut lists: BTreeMap<u32, Vec<ValueId>> = BTreeMap::new();
        for (key, read) in results.filter(|(_, step)| !step.is_append) {
            lists.entry(key).or_default().push(read.value);
        }
        for call in &calls {
            let appends = || {
                let all = steps(call.argument, values).filter(|(_, step)| step.is_append);
                all.filter_map(|(key, step)| Some((key, step.value.to_small()?)))
            };
            let is_seen = |(key, element): (u32, u32)| {
                let mut of_load = lists.get(&key).into_iter().flatten();
                let has = |list, values| elements(list, values).any(|it| it == element);
                of_load.any(|list| has(*list, values))
                    || finals.of_key(key).any(|list| has(list, &finals.values))
            };
            let mut missed = appends().filter(|(key, it)| !finals.have(*key, *it)).peekable();
            if missed.peek().is_some() && (call.result().is_some() || appends().any(is_seen)) {
                held.extend(missed.map(|(key, _)| key));
            }
        }
        held
    }

    /// Marks the transactions that share no key with the rest of the cut, and closes their keys.
    pub(super) fn close(&mut self, history: &History, cut: &Cut) -> Vec<bool> {
        let invocations =
            (0..).zip(history.events()).filter(|(_, event)| event.kind == EventKind::Invoke);
        let (past, rest): (Vec<_>, Vec<_>) = invocations.partition(|(position, _)| {
            cut.is_dropped.get(*position as usize) == Some(&true)
                || cut.opened.binary_search(position).is_ok()
        });
        let keys = |txn| steps(txn, history.values()).map(|(key, _)| key);
        let of_rest = rest.iter().flat_map(|(_, event)| keys(event.value));
        let needed: BTreeSet<u32> = of_rest.filter(|key| !self.is_closed(*key)).collect();
        let mut is_dropped = vec![false; history.len()];
        self.remained = history.len();
        for (position, event) in past {
            let goes = !keys(event.value).any(|key| needed.contains(&key));
            keys(event.value).for_each(|key| *self.past.entry(key).or_default() |= goes);
            is_dropped[position as usize] = goes;
            self.remained -= 2 * usize::from(goes);
        }
        is_dropped
    }
}

fn is_final(call: &Call, values: &Values, since: Nanos) -> bool {
    call.invoked_at >= since && steps(call.argument, values).all(|(_, step)| !step.is_append)
}

fn elements(list: ValueId, values: &Values) -> impl Iterator<Item = u32> {
    values.list(list).unwrap_or_default().iter().filter_map(|element| element.to_small())
}

fn read(key: u32, list: Value) -> Value {
    Value::List([Value::text("r"), Value::Int(key.into()), list].into())
}
