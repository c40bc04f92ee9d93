//! Load on registers, maps, sets or counters that tells lost writes from stale reads.
//!
//! The next write of a key erases the evidence of a loss, a read may mend its copies, and a few
//! keys may leave some nodes without data. So some writes go to keys of their own, which only the
//! final reads ask for. These wait for the last write of every key.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::{Function, Nanos, NodeId, Operation, Outcome, Value};

use crate::Generator;

/// Number of the first key that is written once. No other load gets this far.
const FIRST_SINGLE_KEY: i64 = 1_000_000_000;
/// Shortest time between two such keys.
const INTERVAL_MIN: Nanos = Nanos::from_millis(100);
/// Largest number of them in a load of the planned length.
const PLANNED_KEYS_MAX: u64 = 500;
/// Largest number of them that the load takes in a row, until one has an acknowledged write.
const FIRST_KEYS_MAX: usize = 20;

/// Another generator, whose final reads wait for its last writes.
pub struct LastWrites {
    inner: Box<dyn Generator>,
    keys: BTreeMap<Value, KeyState>,
    /// Number of invocations so far, which serves as a clock.
    invocations: u64,
    /// That number for the operation of each thread.
    invoked: BTreeMap<u32, u64>,
    singles: Option<SingleKeys>,
}

/// Keys that are written once.
#[derive(Default)]
struct SingleKeys {
    keys: Vec<Value>,
    interval: Nanos,
    now: Nanos,
    due: Nanos,
    /// At least every second write stays with the other keys, apart from the first ones.
    may_take_next: bool,
    /// Whether one of them has an acknowledged write.
    has_evidence: bool,
}

#[derive(Default)]
struct KeyState {
    /// Values that the key may have, each with the time of its acknowledgement.
    values: Vec<(Value, Option<u64>)>,
    /// Acknowledged appends that began after all these acknowledgements.
    appended: Vec<Value>,
    /// Arguments of the acknowledged adds.
    added: Vec<Value>,
    removed: BTreeSet<Value>,
    /// Arguments of the adds of unknown outcome.
    perhaps_added: Vec<Value>,
    was_outdated: bool,
}

impl LastWrites {
    /// A generator with the operations of `inner`.
    pub fn new(inner: Box<dyn Generator>) -> LastWrites {
        LastWrites {
            inner,
            keys: BTreeMap::new(),
            invocations: 0,
            invoked: BTreeMap::new(),
            singles: None,
        }
    }

    /// Gives some writes keys of their own, evenly over a load of this length.
    #[must_use]
    pub fn with_single_keys(self, load: Nanos) -> LastWrites {
        let interval = INTERVAL_MIN.max(Nanos(load.0 / PLANNED_KEYS_MAX));
        LastWrites { singles: Some(SingleKeys { interval, ..SingleKeys::default() }), ..self }
    }

    fn note_invocation(&mut self, thread: u32) {
        self.invocations += 1;
        self.invoked.insert(thread, self.invocations);
    }
}

impl SingleKeys {
    fn offer(&mut self, write: &mut Operation) {
        // The first writes all get such keys. On other keys, a later write would hide their loss.
        let is_first = !self.has_evidence && self.keys.len() < FIRST_KEYS_MAX;
        if std::mem::replace(&mut self.may_take_next, true) && self.now >= self.due || is_first {
            let number = FIRST_SINGLE_KEY + self.keys.len() as i64;
            write.key = match write.key {
                Value::Text(_) => Value::text(format!("k{number}")),
                _ => Value::Int(number),
            };
            self.keys.push(write.key.clone());
            (self.due, self.may_take_next) = (self.now + self.interval, false);
        }
    }
}

impl KeyState {
    /// Notes a write that did not fail. `ended` is `None` if its outcome is unknown.
    fn written(&mut self, value: Value, invoked: u64, ended: Option<u64>) {
        if ended.is_some() {
            self.values.retain(|(_, at)| at.is_none_or(|at| at >= invoked));
            self.appended.clear();
        }
        self.values.push((value, ended));
    }

    fn last_acknowledgement(&self) -> Option<u64> {
        self.values.iter().filter_map(|(_, at)| *at).max()
    }

    /// Whether a set or a counter lacks an acknowledged add.
    fn lacks_adds(&self, answer: &Value) -> bool {
        let sum = |amounts: &[Value], counts: fn(i64) -> bool| -> i128 {
            let amount = |it: &Value| if let Value::Int(it) = it { *it } else { 0 };
            amounts.iter().map(amount).filter(|it| counts(*it)).map(i128::from).sum()
        };
        match answer {
            Value::Int(count) => {
                let unsure = &self.perhaps_added;
                let rest = i128::from(*count) - sum(&self.added, |_| true);
                !(sum(unsure, i64::is_negative)..=sum(unsure, i64::is_positive)).contains(&rest)
            }
            Value::List(elements) => {
                let shown: BTreeSet<&Value> = elements.iter().chain(&self.removed).collect();
                !self.added.iter().all(|it| shown.contains(it))
            }
            _ => true,
        }
    }

    fn is_outdated(&self, answer: &Value) -> bool {
        if !self.added.is_empty() {
            return self.lacks_adds(answer);
        }
        let shows = |value: &Value| match (answer, value) {
            (Value::Text(whole), Value::Text(part)) => whole.contains(&**part),
            // Appends after a delete make a new text.
            (Value::Text(whole), Value::Nil) => whole.is_empty() || !self.appended.is_empty(),
            _ => answer == value,
        };
        self.last_acknowledgement().is_some() && !self.values.iter().any(|it| shows(&it.0))
            || !self.appended.iter().all(shows)
    }
}

fn pair(value: &Value) -> Option<(&Value, &Value)> {
    match value {
        Value::List(items) if items.len() == 2 => Some((&items[0], &items[1])),
        _ => None,
    }
}

impl Generator for LastWrites {
    fn advance(&mut self, now: Nanos) {
        self.inner.advance(now);
        self.singles.iter_mut().for_each(|singles| singles.now = now);
    }

    fn next(&mut self, thread: u32, node: NodeId) -> Option<Operation> {
        use Function::{Add, Append, Put, Write};
        let mut operation = self.inner.next(thread, node)?;
        if let Some(singles) = &mut self.singles
            && matches!(operation.function, Write | Put | Append | Add)
        {
            singles.offer(&mut operation);
        }
        self.note_invocation(thread);
        Some(operation)
    }

    fn read_again(&self, earlier: &Operation) -> Option<Operation> {
        self.inner.read_again(earlier)
    }

    fn change_again(&mut self, thread: u32, earlier: &Operation) -> Option<Operation> {
        self.inner.change_again(thread, earlier).inspect(|_| self.note_invocation(thread))
    }

    fn completed(&mut self, thread: u32, operation: &Operation, outcome: &Outcome) {
        self.inner.completed(thread, operation, outcome);
        let of_load = self.invoked.remove(&thread);
        let invoked = of_load.unwrap_or(self.invocations);
        let answer = match outcome {
            Outcome::Ok(answer) => Some(answer),
            Outcome::Info(_) => None,
            Outcome::Fail(_) => return,
        };
        if let Some(singles) = self.singles.as_mut().filter(|it| !it.has_evidence) {
            singles.has_evidence = answer.is_some() && singles.keys.contains(&operation.key);
        }
        let key = self.keys.entry(operation.key.clone()).or_default();
        let (value, ended) = (&operation.value, answer.map(|_| self.invocations));
        match (operation.function, answer) {
            (Function::Read | Function::Get, Some(answer)) if of_load.is_none() => {
                key.was_outdated = key.is_outdated(answer)
            }
            (Function::Write | Function::Put, _) => key.written(value.clone(), invoked, ended),
            (Function::Add, Some(_)) => key.added.push(value.clone()),
            (Function::Add, None) => key.perhaps_added.push(value.clone()),
            (Function::Remove, _) => _ = key.removed.insert(value.clone()),
            (Function::Delete, _) => key.written(Value::Nil, invoked, ended),
            (Function::Append, Some(_)) if key.last_acknowledgement() < Some(invoked) => {
                key.appended.push(value.clone());
            }
            (Function::Cas, _) => {
                if let Some((expected, new)) = pair(value)
                    && answer.and_then(pair).is_none_or(|(found, _)| found == expected)
                {
                    key.written(new.clone(), invoked, ended);
                }
            }
            _ => {}
        }
    }

    fn final_reads(&self) -> Vec<Operation> {
        let read = |key: &Value| Operation { key: key.clone(), ..self.inner.probe() };
        let singles = self.singles.iter().flat_map(|it| &it.keys).map(read);
        self.inner.final_reads().into_iter().chain(singles).collect()
    }

    fn awaits_write(&self, read: &Operation) -> Option<bool> {
        Some(self.keys.get(&read.key).is_some_and(|key| key.was_outdated))
    }

    fn is_on_single_key(&self, operation: &Operation) -> bool {
        self.singles.as_ref().is_some_and(|it| it.keys.contains(&operation.key))
    }

    fn next_part(&self, read: &Operation, result: &Value) -> Option<Operation> {
        self.inner.next_part(read, result)
    }

    fn lacks_changes(&self, result: &Value) -> bool {
        self.inner.lacks_changes(result)
    }

    fn limits_final_reads(&self) -> bool {
        self.inner.limits_final_reads()
    }

    fn after_failure(&self, read: &Operation) -> Operation {
        self.inner.after_failure(read)
    }

    fn expect_waiting(&mut self) {
        self.inner.expect_waiting();
    }

    fn probe(&self) -> Operation {
        self.inner.probe()
    }

    fn required(&self) -> Vec<Function> {
        self.inner.required()
    }

    fn failure(&self) -> Option<String> {
        self.inner.failure()
    }
}

#[cfg(test)]
mod tests {
    use tribunal_history::{ErrorClass, Seed};

    use super::*;
    use crate::{GeneratorOptions, find};

    /// Runs ten seconds of a workload on a correct store. Returns all values that each key had.
    fn loaded(workload: &str) -> (LastWrites, BTreeMap<Value, Vec<Value>>) {
        let options = GeneratorOptions::read(Seed(1), 1, &Default::default()).unwrap();
        let inner = (find(workload).unwrap().generator)(&options);
        let mut load = LastWrites::new(inner).with_single_keys(Nanos::from_secs(10));
        let mut store: BTreeMap<Value, Vec<Value>> = BTreeMap::new();
        for step in 0..1_000 {
            load.advance(Nanos::from_millis(10 * step));
            let operation = load.next(0, NodeId(1)).unwrap();
            let values = store.entry(operation.key.clone()).or_insert(vec![Value::Nil]);
            let mut answer = values.last().unwrap().clone();
            match (operation.function, &answer, &operation.value) {
                (Function::Read | Function::Get, ..) => {}
                (Function::Append, Value::Text(old), Value::Text(new)) => {
                    values.push(Value::text(format!("{old}{new}")));
                }
                (Function::Cas, _, argument) => {
                    let (expected, new) = pair(argument).unwrap();
                    values.extend((*expected == answer).then(|| new.clone()));
                    answer = Value::pair(answer, new.clone());
                }
                (.., value) => values.push(value.clone()),
            }
            load.completed(0, &operation, &Outcome::Ok(answer));
        }
        (load, store)
    }

    #[test]
    fn some_keys_are_written_once_and_read_in_the_end() {
        for workload in ["register", "kv-append"] {
            let (load, store) = loaded(workload);
            let is_single =
                |read: &&Operation| store.get(&read.key).is_some_and(|it| it.len() == 2);
            let singles = load.final_reads().iter().filter(is_single).count();
            assert!((50..=101).contains(&singles), "{workload}: {singles}");
        }
    }

    /// Whether each write of a load has a key of its own, if the first `refused` ones fail.
    fn first_writes(seed: u64, refused: usize) -> Vec<bool> {
        let options = GeneratorOptions::read(Seed(seed), 1, &Default::default()).unwrap();
        let inner = (find("register").unwrap().generator)(&options);
        let mut load = LastWrites::new(inner).with_single_keys(Nanos::from_secs(10));
        let mut writes = Vec::new();
        while writes.len() < refused + 2 {
            let operation = load.next(0, NodeId(1)).unwrap();
            let mut outcome = Outcome::Ok(Value::Nil);
            if operation.function == Function::Write {
                writes.push(load.is_on_single_key(&operation));
                if writes.len() <= refused {
                    outcome = Outcome::Fail(ErrorClass::Rejected);
                }
            }
            load.completed(0, &operation, &outcome);
        }
        writes
    }

    #[test]
    fn the_first_acknowledged_write_is_never_overwritten() {
        for seed in 0..50 {
            assert_eq!(first_writes(seed, 0), [true, false], "{seed}");
            assert_eq!(first_writes(seed, 2), [true, true, true, false], "{seed}");
        }
    }

    #[test]
    fn refused_writes_take_only_a_few_keys_in_a_row() {
        assert_eq!(first_writes(1, 100).iter().filter(|it| **it).count(), FIRST_KEYS_MAX);
    }

    #[test]
    fn some_adds_go_to_keys_that_the_load_never_reads() {
        for workload in ["set", "counter"] {
            let (load, store) = loaded(workload);
            let is_single = |read: &&Operation| read.key >= Value::Int(FIRST_SINGLE_KEY);
            let reads = load.final_reads();
            let singles: Vec<_> = reads.iter().filter(is_single).collect();
            assert!((50..=101).contains(&singles.len()), "{workload}: {}", singles.len());
            assert!(singles.iter().all(|read| store[&read.key].len() == 2));
        }
    }

    #[test]
    fn sets_and_counters_await_only_acknowledged_adds() {
        let (added, perhaps_added) = (vec![Value::Int(1), Value::Int(2)], vec![Value::Int(4)]);
        let key = KeyState { added, perhaps_added, ..KeyState::default() };
        assert_eq!([2, 3, 7].map(|sum| key.is_outdated(&Value::Int(sum))), [true, false, false]);
        let set = |other| Value::pair(Value::Int(other), Value::Int(1));
        assert_eq!([4, 2].map(|other| key.is_outdated(&set(other))), [true, false]);
    }

    #[test]
    fn a_final_read_awaits_exactly_the_last_write() {
        for workload in ["register", "kv-append"] {
            let (mut load, store) = loaded(workload);
            for (key, values) in store {
                let read = Operation { key, ..load.probe() };
                for value in &values {
                    load.completed(0, &read, &Outcome::Ok(value.clone()));
                    assert_eq!(
                        load.awaits_write(&read),
                        Some(Some(value) != values.last()),
                        "{read:?}"
                    );
                }
            }
        }
    }
}
