//! The workload `broker` on a small broker: valid if it is correct, and each defect is found.

use std::collections::BTreeMap;

use tribunal_checkers::Budget;
use tribunal_history::{
    BrokerFeature, ErrorClass, Finding, Function, History, Nanos, NodeId, Operation, Outcome,
    ProcessId, Promise, Random, Record, Seed, Value, Verdict,
};
use tribunal_workloads::{GeneratorOptions, find};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Defect {
    /// A new leader lacks the last message of each partition.
    Truncates,
    /// A send is appended again after a lost answer.
    Resends,
    /// The messages of an aborted transaction stay.
    KeepsAborted,
    /// A poll commits its offsets at once.
    CommitsOnPoll,
    /// A poll leaves out a message.
    Skips,
    /// The group moves past a message between two polls.
    Jumps,
    /// The group gets no message.
    Starves,
    /// The committed offsets are gone after the load.
    ForgetsCommits,
    /// They are gone in the middle of the load, and later commits work.
    ForgetsCommitsOnce,
    /// Transactions that the client aborts stay in the log, as with `read_uncommitted`.
    IgnoresAborts,
    /// They still commit their offsets.
    CommitsAborted,
    /// Sends in flight change places.
    Reorders,
    /// A consumer outside the group gets a message again.
    Rewinds,
}

struct Broker {
    defect: Option<Defect>,
    random: Random,
    partitions: BTreeMap<i64, Vec<Value>>,
    /// For each partition, the next offset that the group gets, and its last committed one.
    positions: BTreeMap<i64, i64>,
    committed: BTreeMap<i64, i64>,
    /// Positions of the threads that have left the group.
    assigned: BTreeMap<u32, BTreeMap<i64, i64>>,
}

fn list(items: impl IntoIterator<Item = Value>) -> Value {
    Value::List(items.into_iter().collect())
}

fn items(value: &Value) -> &[Value] {
    if let Value::List(items) = value { items } else { &[] }
}

fn number(value: &Value) -> i64 {
    if let Value::Int(number) = value { *number } else { 0 }
}

impl Broker {
    fn has(&mut self, defect: Defect) -> bool {
        self.defect == Some(defect) && self.random.chance(1, 20)
    }

    fn send(&mut self, partition: &Value, message: &Value) -> Value {
        let copies = 1 + usize::from(self.has(Defect::Resends));
        let log = self.partitions.entry(number(partition)).or_default();
        log.extend(std::iter::repeat_n(message.clone(), copies));
        Value::pair(Value::Int(log.len() as i64 - 1), message.clone())
    }

    fn messages(&self, partition: i64, from: i64, most: usize) -> Vec<Value> {
        let log = self.partitions.get(&partition).into_iter().flatten().zip(0..);
        let entry =
            |(message, offset): (&Value, i64)| Value::pair(Value::Int(offset), message.clone());
        log.skip(from as usize).take(most).map(entry).collect()
    }

    fn poll(&mut self) -> Value {
        let partition = self.random.below(self.partitions.len().max(1) as u64) as i64;
        let position = self.positions.get(&partition).copied().unwrap_or(0);
        let position = position + i64::from(self.defect == Some(Defect::Jumps));
        let most = if self.defect == Some(Defect::Starves) { 0 } else { 4 };
        let mut messages = self.messages(partition, position, most);
        let next = position + messages.len() as i64;
        self.positions.insert(partition, next);
        if messages.len() > 2 && self.has(Defect::Skips) {
            messages.remove(1);
        }
        if self.has(Defect::CommitsOnPoll) {
            self.committed.insert(partition, next + 3);
        }
        list([Value::pair(Value::Int(partition), list(messages))])
    }

    fn commit(&mut self, offsets: &Value) {
        let offsets = items(offsets).iter().filter_map(Value::as_pair);
        self.committed.extend(offsets.map(|(key, offset)| (number(key), number(offset))));
    }

    fn step(&mut self, step: &Value) -> Value {
        match items(step) {
            [name, partition, it] => {
                list([name.clone(), partition.clone(), self.send(partition, it)])
            }
            [name] if name.as_text() == Some("poll") => Value::pair(name.clone(), self.poll()),
            parts => {
                parts.iter().for_each(|offsets| self.commit(offsets));
                step.clone()
            }
        }
    }

    /// Performs an operation with the thread's own positions, if it has left the group.
    fn perform_for(&mut self, thread: u32, operation: &Operation) -> Outcome {
        let mut own = self.assigned.remove(&thread);
        match operation.function.as_str() {
            "assign" => {
                let committed = self.committed.iter().map(|(key, at)| (*key, at + 1));
                self.assigned.insert(thread, committed.collect());
                return Outcome::Ok(operation.value.clone());
            }
            "subscribe" => own = None,
            _ => {}
        }
        let Some(mut own) = own else { return self.perform(operation) };
        if self.defect == Some(Defect::Rewinds) {
            own.clear();
        }
        let of_group = std::mem::replace(&mut self.positions, own);
        let outcome = self.perform(operation);
        self.assigned.insert(thread, std::mem::replace(&mut self.positions, of_group));
        outcome
    }

    fn perform(&mut self, Operation { function, key, value }: &Operation) -> Outcome {
        if self.has(Defect::Truncates) {
            self.partitions.values_mut().for_each(|log| drop(log.pop()));
        }
        Outcome::Ok(match function.as_str() {
            "send" => self.send(key, value),
            "poll" if key.is_nil() => self.poll(),
            "poll" => list(self.messages(number(key), items(value).first().map_or(0, number), 50)),
            "send-many" if self.has(Defect::Reorders) => {
                let answers: Vec<_> = items(value).iter().rev().map(|it| self.step(it)).collect();
                list(answers.into_iter().rev())
            }
            "send-many" => list(items(value).iter().map(|it| self.step(it))),
            "txn" => {
                let before = (self.partitions.clone(), self.positions.clone());
                let committed = self.committed.clone();
                // The poll comes first, so that it does not see the transaction's own messages.
                let poll = list([Value::text("poll")]);
                let polled = items(value).contains(&poll).then(|| self.step(&poll));
                let result = |it: &Value| {
                    polled.clone().filter(|_| *it == poll).unwrap_or_else(|| self.step(it))
                };
                let steps = list(items(value).iter().map(result));
                let aborts = items(value).contains(&list([Value::text("abort")]));
                if !aborts && !self.random.chance(1, 4) {
                    return Outcome::Ok(steps);
                }
                if !(self.has(Defect::KeepsAborted) || aborts && self.has(Defect::IgnoresAborts)) {
                    (self.partitions, self.positions) = before;
                }
                if self.defect != Some(Defect::CommitsAborted) {
                    self.committed = committed;
                }
                return Outcome::Fail(ErrorClass::Rejected);
            }
            "commit" => {
                self.commit(value);
                value.clone()
            }
            "committed" => {
                list(self.committed.iter().map(|(key, at)| list([*key, *at].map(Value::Int))))
            }
            // After a rebalance the group goes on behind its committed offsets.
            _ => {
                self.positions = self.committed.iter().map(|(key, at)| (*key, at + 1)).collect();
                value.clone()
            }
        })
    }
}

/// Finding for 3,000 operations of five clients, of which some lose their answers.
fn finding(defect: Option<Defect>, seed: u64) -> Finding {
    finding_with(&[], defect, seed)
}

fn finding_with(features: &[BrokerFeature], defect: Option<Defect>, seed: u64) -> Finding {
    let workload = find("broker").unwrap();
    let mut generator = (workload.generator)(&GeneratorOptions::new(Seed(seed), 5));
    generator.use_features(features, Nanos::from_secs(1));
    let (partitions, positions, committed, assigned) = Default::default();
    let mut broker =
        Broker { defect, random: Seed(seed).random(), partitions, positions, committed, assigned };
    let (mut history, mut processes) = (History::new(), [0, 1, 2, 3, 4]);
    let mut run = |thread: u32, operation: &Operation, may_crash: bool| {
        let forgets_now = history.len() >= 3_000 && operation.function == Function::Send;
        if !may_crash && defect == Some(Defect::ForgetsCommits)
            || forgets_now
                && broker.defect.take_if(|it| *it == Defect::ForgetsCommitsOnce).is_some()
        {
            broker.committed.clear();
        }
        let process = &mut processes[thread as usize];
        history.invoke(Nanos::ZERO, ProcessId(*process), None, operation).unwrap();
        let (outcome, crashes) =
            (broker.perform_for(thread, operation), may_crash && broker.random.chance(1, 40));
        let outcome = if crashes { Outcome::Info(ErrorClass::Timeout) } else { outcome };
        history.complete(Nanos::ZERO, ProcessId(*process), &outcome).unwrap();
        *process += if crashes { 5 } else { 0 };
        outcome
    };
    for thread in (0..3_000).map(|step| step % 5) {
        let operation = generator.next(thread, NodeId(1)).unwrap();
        generator.completed(thread, &operation, &run(thread, &operation, true));
    }
    for first in generator.final_reads() {
        let mut read = Some(first);
        for _ in 0..50 {
            let Some(poll) = read.take() else { break };
            let Outcome::Ok(result) = run(0, &poll, false) else { unreachable!() };
            read = generator.next_part(&poll, &result);
        }
        assert!(defect.is_some() || read.is_none(), "{read:?} never ends");
    }
    let checker = workload.checker(Promise::NothingLost, Nanos::ZERO).unwrap();
    checker.check(&Record { history, ..Record::default() }, &Budget::DEFAULT).remove(0)
}

#[test]
fn a_correct_broker_is_valid_and_each_defect_is_found() {
    for seed in 0..3 {
        let correct = finding(None, seed);
        assert_eq!(correct.verdict, Verdict::Valid, "{correct:#?}");
        for (defect, anomaly) in [
            (Defect::Truncates, "lost write"),
            (Defect::Resends, "duplicate"),
            (Defect::KeepsAborted, "aborted read"),
            (Defect::CommitsOnPoll, "committed offset ahead"),
            (Defect::Skips, "internal poll skip"),
            (Defect::Jumps, "group skip"),
        ] {
            assert_eq!(finding(Some(defect), seed).anomaly, anomaly, "{defect:?}");
        }
    }
}

#[test]
fn each_optional_part_finds_a_defect_that_others_miss() {
    use BrokerFeature::{Abort, Assign, LongTxn, SendMany, TxnCommit};
    let all = BrokerFeature::ALL.map(|(feature, _)| feature);
    for seed in 0..4 {
        let correct = finding_with(&all, None, seed);
        assert_eq!(correct.verdict, Verdict::Valid, "{correct:#?}");
        for (feature, defect, anomaly) in [
            (Abort, Defect::IgnoresAborts, "aborted read"),
            (TxnCommit, Defect::CommitsAborted, "committed offset ahead"),
            (SendMany, Defect::Reorders, "internal nonmonotonic send"),
            (Assign, Defect::Rewinds, "nonmonotonic poll"),
        ] {
            // A load of mostly transactions seldom polls twice after an `assign`.
            let mut all = all.to_vec();
            all.retain(|it| feature != Assign || *it != LongTxn);
            assert_eq!(finding_with(&all, Some(defect), seed).anomaly, anomaly, "{defect:?}");
            let others: Vec<_> = all.into_iter().filter(|it| *it != feature).collect();
            assert_eq!(finding_with(&others, Some(defect), seed).verdict, Verdict::Valid);
        }
    }
}

#[test]
fn a_group_without_messages_or_commits_is_not_valid() {
    for (defect, reason) in [
        (Defect::Starves, "no poll of the consumer group"),
        (Defect::ForgetsCommits, "forgotten"),
        (Defect::ForgetsCommitsOnce, "forgotten"),
    ] {
        let found = finding(Some(defect), 1);
        assert!(found.verdict == Verdict::Unknown && found.summary.contains(reason), "{found:#?}");
    }
}

#[test]
fn the_final_list_waits_for_commits_unless_refused() {
    let mut generator = (find("broker").unwrap().generator)(&GeneratorOptions::new(Seed(1), 1));
    let offsets = |offset| list([list([0, offset].map(Value::Int))]);
    let commit = Operation::new(Function::named("commit"), Value::Nil, offsets(4));
    generator.completed(0, &commit, &Outcome::Ok(offsets(4)));
    let read = generator.final_reads().pop().unwrap();
    let waits = |listed| generator.next_part(&read, &listed).is_some();
    assert_eq!([list([]), offsets(3), offsets(4)].map(waits), [true, true, false]);
    for _ in 0..10 {
        assert_eq!(generator.after_failure(&read), read);
        generator.completed(0, &read, &Outcome::Fail(ErrorClass::Rejected));
    }
    assert_eq!(generator.after_failure(&read), generator.probe());
}

#[test]
fn the_final_polls_wait_for_an_open_transaction() {
    let options = GeneratorOptions { keys: Some(1), ..GeneratorOptions::new(Seed(1), 1) };
    let mut generator = (find("broker").unwrap().generator)(&options);
    let transaction = loop {
        let operation = generator.next(0, NodeId(1)).unwrap();
        match operation.function {
            Function::Txn => break operation,
            Function::Send => {
                generator.completed(0, &operation, &Outcome::Fail(ErrorClass::Rejected))
            }
            _ => generator.completed(0, &operation, &Outcome::Ok(list([]))),
        }
    };
    let poll = generator.final_reads().remove(0);
    assert_eq!(generator.next_part(&poll, &list([])), Some(poll.clone()));
    generator.completed(0, &transaction, &Outcome::Fail(ErrorClass::Rejected));
    assert_eq!(generator.next_part(&poll, &list([])), None);
}
