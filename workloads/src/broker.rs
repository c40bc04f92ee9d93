//! Workload `broker`: producers, one consumer group with committed offsets, and transactions.

mod commits;

use tribunal_history::{Function, NodeId, Operation, Outcome, Random, Value};

use crate::final_polls::{FinalPolls, messages};
use crate::{Generator, GeneratorOptions};
use commits::Commits;

/// Number of failures after which the final `committed` is given up, because a client may answer
/// it only on a connection that has subscribed. The last one of the load is then judged.
const FAILED_LISTS_MAX: u32 = 10;

/// Generator of the operations of the model `log`, in a group. Every client produces and consumes.
#[derive(Clone, Debug)]
pub(crate) struct GroupMembers {
    partitions: u64,
    members: Vec<Member>,
    last_message: i64,
    final_polls: FinalPolls,
    commits: Commits,
    /// Number of calls of `committed` that did not end `ok` since the load made an operation.
    failed_lists: u32,
}

#[derive(Clone, Debug)]
struct Member {
    random: Random,
    is_subscribed: bool,
    /// Partitions and last offsets of the latest poll, until they are committed.
    uncommitted: Vec<Value>,
}

impl GroupMembers {
    pub(crate) fn new(options: &GeneratorOptions) -> GroupMembers {
        let member = |thread| Member {
            random: options.random_of(thread),
            is_subscribed: false,
            uncommitted: Vec::new(),
        };
        GroupMembers {
            partitions: options.active_keys().into(),
            members: (0..options.concurrency).map(member).collect(),
            last_message: 0,
            final_polls: FinalPolls::default(),
            commits: Commits::default(),
            failed_lists: 0,
        }
    }
}

fn list(items: impl IntoIterator<Item = Value>) -> Value {
    Value::List(items.into_iter().collect())
}

fn of_group(function: &str, argument: Value) -> Operation {
    Operation::new(Function::named(function), Value::Nil, argument)
}

/// Partition and last offset of each partition in the result of a poll.
fn last_offsets(polled: &Value) -> Vec<Value> {
    let last = |(partition, log)| {
        let offset = messages(log).map(|(offset, _)| offset).max()?;
        Some(Value::pair(Value::Int(partition), Value::Int(offset)))
    };
    messages(polled).filter_map(last).collect()
}

impl Generator for GroupMembers {
    fn next(&mut self, thread: u32, _node: NodeId) -> Option<Operation> {
        self.failed_lists = 0;
        let Member { random, is_subscribed, uncommitted } =
            self.members.get_mut(thread as usize)?;
        let partitions = list((0..self.partitions as i64).map(Value::Int));
        if !*is_subscribed {
            return Some(of_group("subscribe", partitions));
        }
        if !uncommitted.is_empty() {
            self.commits.begin(thread);
            return Some(of_group("commit", list(uncommitted.drain(..))));
        }
        let kind = random.below(40);
        let mut message = || {
            self.last_message += 1;
            (random.below(self.partitions) as i64, Value::Int(self.last_message))
        };
        Some(match kind {
            // A member that joins again makes the group rebalance.
            0 => of_group("subscribe", partitions),
            1..4 => of_group("committed", partitions),
            4..18 => of_group("poll", Value::Nil),
            18..32 => {
                let (partition, message) = message();
                self.final_polls.sending(thread, partition);
                Operation::new(Function::Send, partition, message)
            }
            _ => {
                let send = |(partition, it)| list([Value::text("send"), Value::Int(partition), it]);
                let first = if kind < 36 { list([Value::text("poll")]) } else { send(message()) };
                of_group("txn", list([first, send(message())]))
            }
        })
    }

    fn completed(&mut self, thread: u32, operation: &Operation, outcome: &Outcome) {
        if let Value::Int(partition) = operation.key {
            self.final_polls.completed(thread, partition, operation, outcome);
        }
        match (operation.function.as_str(), outcome) {
            ("commit", _) => self.commits.end(thread, &operation.value, outcome),
            ("committed", Outcome::Fail(_) | Outcome::Info(_)) => self.failed_lists += 1,
            _ => {}
        }
        let Some(member) = self.members.get_mut(thread as usize) else { return };
        match (operation.function, outcome) {
            // The client may go on with a new connection.
            (_, Outcome::Info(_) | Outcome::Fail(_)) => member.is_subscribed = false,
            (Function::Poll, Outcome::Ok(polled)) if operation.key.is_nil() => {
                member.uncommitted = last_offsets(polled);
            }
            (Function::Txn, Outcome::Ok(Value::List(steps))) => {
                for step in steps.iter() {
                    let Value::List(parts) = step else { continue };
                    match &parts[..] {
                        [_, polled] => member.uncommitted = last_offsets(polled),
                        [_, Value::Int(partition), sent] => {
                            let message = sent.as_pair().map_or(sent, |(_, message)| message);
                            let send = Operation::new(Function::Send, *partition, message.clone());
                            let sent = Outcome::Ok(sent.clone());
                            self.final_polls.completed(thread, *partition, &send, &sent);
                        }
                        _ => {}
                    }
                }
            }
            (function, _) => member.is_subscribed |= function == Function::named("subscribe"),
        }
    }

    fn final_reads(&self) -> Vec<Operation> {
        let poll = |partition| Operation::new(Function::Poll, partition, Value::Nil);
        let partitions = 0..self.partitions as i64;
        let committed = of_group("committed", list(partitions.clone().map(Value::Int)));
        partitions.map(poll).chain([committed]).collect()
    }

    fn next_part(&self, read: &Operation, result: &Value) -> Option<Operation> {
        match read.function.as_str() {
            "committed" => (!self.commits.are_in(result)).then(|| read.clone()),
            _ => self.final_polls.next_part(read, result),
        }
    }

    fn after_failure(&self, read: &Operation) -> Operation {
        let gives_up = read.function != Function::Poll && self.failed_lists >= FAILED_LISTS_MAX;
        if gives_up { self.probe() } else { read.clone() }
    }

    fn probe(&self) -> Operation {
        Operation::new(Function::Poll, 0, Value::pair(Value::Int(0), Value::Int(1)))
    }

    fn required(&self) -> Vec<Function> {
        ["commit", "committed"].map(Function::named).into()
    }
}
