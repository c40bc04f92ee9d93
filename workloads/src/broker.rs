//! Workload `broker`: producers, one consumer group with committed offsets, and transactions.

use tribunal_history::collect::CollectVec;
use tribunal_history::{Function, NodeId, Operation, Outcome, Random, Value};

use crate::final_polls::{FinalPolls, messages};
use crate::{Generator, GeneratorOptions};

/// Generator of the operations of the model `log`, in a group. Every client produces and consumes.
#[derive(Clone, Debug)]
pub(crate) struct GroupMembers {
    partitions: u64,
    members: Vec<Member>,
    last_message: i64,
    final_polls: FinalPolls,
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
            members: (0..options.concurrency).map(member).collect_vec(),
            last_message: 0,
            final_polls: FinalPolls::default(),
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
    messages(polled).filter_map(last).collect_vec()
}

impl Generator for GroupMembers {
    fn next(&mut self, thread: u32, _node: NodeId) -> Option<Operation> {
        let Member { random, is_subscribed, uncommitted } =
            self.members.get_mut(thread as usize)?;
        let partitions = list((0..self.partitions as i64).map(Value::Int));
        if !*is_subscribed {
            return Some(of_group("subscribe", partitions));
        }
        if !uncommitted.is_empty() {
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
        (0..self.partitions as i64).map(poll).collect_vec()
    }

    fn next_part(&self, read: &Operation, result: &Value) -> Option<Operation> {
        self.final_polls.next_part(read, result)
    }

    fn probe(&self) -> Operation {
        Operation::new(Function::Poll, 0, Value::pair(Value::Int(0), Value::Int(1)))
    }

    fn required(&self) -> Vec<Function> {
        ["commit", "committed"].map(Function::named).into()
    }
}
