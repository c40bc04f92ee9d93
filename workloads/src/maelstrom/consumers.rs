//! Clients that send to logs, poll several of them, and commit what they have polled.

use std::collections::BTreeSet;

use tribunal_history::{Function, NodeId, Operation, Outcome, Random, Value};

use crate::final_polls::{FinalPolls, messages};
use crate::{Generator, GeneratorOptions, TransactionPattern, Transactions};

/// Mean number of operations after which a client chooses other logs.
const ASSIGNMENT_LENGTH: u64 = 16;

/// Largest number of logs that a client polls at once.
const ASSIGNED_MAX: u64 = 4;

/// Generator of the operations of a log with committed offsets.
pub(super) struct Consumers {
    /// Source of keys and messages, which are those of `list-append`.
    keys: Transactions,
    consumers: Vec<Consumer>,
    sent_to: BTreeSet<i64>,
    final_polls: FinalPolls,
}

struct Consumer {
    random: Random,
    /// Assigned keys, each with the offset of its next poll.
    positions: Vec<(i64, i64)>,
    /// Keys and last offsets of the latest poll, until they are committed.
    uncommitted: Vec<(i64, i64)>,
}

impl Consumers {
    pub(super) fn new(options: &GeneratorOptions) -> Consumers {
        let consumer = |thread| Consumer {
            random: options.random_of(thread),
            positions: Vec::new(),
            uncommitted: Vec::new(),
        };
        Consumers {
            keys: Transactions::new(TransactionPattern::ListAppend, options),
            consumers: (0..options.concurrency).map(consumer).collect(),
            sent_to: BTreeSet::new(),
            final_polls: FinalPolls::default(),
        }
    }
}

impl Consumer {
    /// Chooses logs, and asks for their committed offsets. As in Maelstrom, a log that is new to
    /// the client is polled from 0 whatever the answer is.
    fn assign(&mut self, keys: &Transactions) -> Operation {
        let count = self.random.between(1, ASSIGNED_MAX);
        let chosen: BTreeSet<i64> = (0..count).map(|_| keys.any_key(&mut self.random)).collect();
        let kept = |key: &i64| self.positions.iter().copied().find(|it| it.0 == *key);
        self.positions = chosen.iter().map(|key| kept(key).unwrap_or((*key, 0))).collect();
        let keys = Value::List(chosen.into_iter().map(Value::Int).collect());
        Operation::new(Function::named("committed"), Value::Nil, keys)
    }
}

fn with_offsets(function: Function, offsets: &[(i64, i64)]) -> Operation {
    let pairs = offsets.iter().map(|(key, at)| Value::pair(Value::Int(*key), Value::Int(*at)));
    Operation::new(function, Value::Nil, Value::List(pairs.collect()))
}

impl Generator for Consumers {
    fn next(&mut self, thread: u32, _node: NodeId) -> Option<Operation> {
        let consumer = self.consumers.get_mut(thread as usize)?;
        let uncommitted = std::mem::take(&mut consumer.uncommitted);
        Some(if !uncommitted.is_empty() {
            with_offsets(Function::named("commit"), &uncommitted)
        } else if consumer.positions.is_empty() || consumer.random.chance(1, ASSIGNMENT_LENGTH) {
            consumer.assign(&self.keys)
        } else if consumer.random.chance(1, 2) {
            with_offsets(Function::Poll, &consumer.positions)
        } else {
            let (key, message) = self.keys.any_write(&mut consumer.random);
            self.sent_to.insert(key);
            self.final_polls.sending(thread, key);
            Operation::new(Function::Send, key, message)
        })
    }

    fn completed(&mut self, thread: u32, operation: &Operation, outcome: &Outcome) {
        if let Value::Int(key) = operation.key {
            return self.final_polls.completed(thread, key, operation, outcome);
        }
        let (Function::Poll, Outcome::Ok(logs)) = (operation.function, outcome) else { return };
        let Some(consumer) = self.consumers.get_mut(thread as usize) else { return };
        for (key, position) in &mut consumer.positions {
            let log = messages(logs).filter(|(polled, _)| polled == key);
            if let Some(last) = log.flat_map(|(_, log)| messages(log)).map(|it| it.0).max() {
                *position = last.saturating_add(1).max(*position);
                consumer.uncommitted.push((*key, last));
            }
        }
    }

    fn final_reads(&self) -> Vec<Operation> {
        self.sent_to.iter().map(|key| Operation::new(Function::Poll, *key, Value::Nil)).collect()
    }

    fn next_part(&self, read: &Operation, result: &Value) -> Option<Operation> {
        self.final_polls.next_part(read, result)
    }

    fn probe(&self) -> Operation {
        with_offsets(Function::Poll, &[(0, 0)])
    }
}
