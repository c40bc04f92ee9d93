//! Workload `broker`: producers, one consumer group with committed offsets, and transactions.

mod commits;
mod steps;

use tribunal_history::{BrokerFeature, Function, Nanos, NodeId, Operation, Outcome, Random, Value};

use crate::final_polls::{FinalPolls, messages};
use crate::{Generator, GeneratorOptions};
use commits::Commits;
use steps::{Shapes, send, sends};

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
    shapes: Shapes,
    /// Whether the seed has chosen a load that consists mostly of transactions.
    prefers_transactions: bool,
}

#[derive(Clone, Debug)]
struct Member {
    random: Random,
    stage: Stage,
    /// Whether it has left the group by `assign`.
    is_assigned: bool,
}

/// Step that a member takes next. Lists have partitions with the last offsets of its latest poll.
#[derive(Clone, Debug)]
enum Stage {
    Subscribing,
    Drawing,
    /// A commit would erase the evidence if the broker has forgotten the last one. So it first
    /// lists the offsets, and leaves out the partitions that lack their commit.
    Listing(Vec<(i64, i64)>),
    Committing(Vec<(i64, i64)>),
}

impl GroupMembers {
    pub(crate) fn new(options: &GeneratorOptions) -> GroupMembers {
        let member = |thread| Member {
            random: options.random_of(thread),
            stage: Stage::Subscribing,
            is_assigned: false,
        };
        GroupMembers {
            partitions: options.active_keys().into(),
            members: (0..options.concurrency).map(member).collect(),
            last_message: 0,
            final_polls: FinalPolls::default(),
            commits: Commits::default(),
            failed_lists: 0,
            shapes: Shapes::default(),
            prefers_transactions: options.seed.child("transactions").random().chance(1, 3),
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
fn last_offsets(polled: &Value) -> Vec<(i64, i64)> {
    let last = |(partition, log)| Some((partition, messages(log).map(|(offset, _)| offset).max()?));
    messages(polled).filter_map(last).collect()
}

impl Stage {
    fn after_poll(polled: Option<&Value>) -> Stage {
        let offsets = polled.map(last_offsets).unwrap_or_default();
        if offsets.is_empty() { Stage::Drawing } else { Stage::Listing(offsets) }
    }
}

impl GroupMembers {
    fn end_transaction(&mut self, thread: u32, steps: &Value, outcome: &Outcome) {
        if let Some([offsets]) = steps::find(steps, "commit") {
            self.commits.end(thread, offsets, outcome);
        }
        let answers = if let Outcome::Ok(answers) = outcome { answers } else { steps };
        for ((partition, message), (_, sent)) in
            sends(steps).zip(sends(answers).chain(sends(steps)))
        {
            let send = Operation::new(Function::Send, partition, message.clone());
            let outcome = match outcome {
                Outcome::Ok(_) => Outcome::Ok(sent.clone()),
                other => other.clone(),
            };
            self.final_polls.completed(thread, partition, &send, &outcome);
        }
    }
}

impl Generator for GroupMembers {
    fn use_features(&mut self, features: &[BrokerFeature], timeout: Nanos) {
        let is_heavy = self.prefers_transactions && features.contains(&BrokerFeature::LongTxn);
        self.shapes = Shapes { features: features.to_vec(), timeout, is_heavy };
    }

    fn next(&mut self, thread: u32, _node: NodeId) -> Option<Operation> {
        self.failed_lists = 0;
        let Member { random, stage, is_assigned } = self.members.get_mut(thread as usize)?;
        let (shapes, partitions) =
            (&self.shapes, list((0..self.partitions as i64).map(Value::Int)));
        let mut message = |random: &mut Random| {
            let partition = random.below(self.partitions) as i64;
            self.last_message += 1;
            self.final_polls.sending(thread, partition);
            (partition, Value::Int(self.last_message))
        };
        match stage {
            Stage::Subscribing => return Some(of_group("subscribe", partitions)),
            Stage::Listing(_) => return Some(of_group("committed", partitions)),
            Stage::Committing(offsets) => {
                self.commits.begin(thread);
                let pair = |it: &(i64, i64)| Value::pair(Value::Int(it.0), Value::Int(it.1));
                let offsets = list(offsets.iter().map(pair));
                if !shapes.has(BrokerFeature::TxnCommit) || random.chance(1, 2) {
                    return Some(of_group("commit", offsets));
                }
                let steps =
                    vec![send(message(random)), Value::pair(Value::text("commit"), offsets)];
                return Some(of_group("txn", shapes.transaction(random, steps)));
            }
            Stage::Drawing => {}
        }
        let kind = if shapes.is_heavy && random.chance(2, 3) { 39 } else { random.below(40) };
        // The first client stays in the group, so that the group always has a member.
        let may_leave = shapes.has(BrokerFeature::Assign) && thread > 0 && !*is_assigned;
        Some(match kind {
            0 | 2 if may_leave && random.chance(1, 2) => of_group("assign", partitions),
            // A member that joins again makes the group rebalance.
            0 => of_group("subscribe", partitions),
            1 => of_group("committed", partitions),
            2..16 => of_group("poll", Value::Nil),
            16..20 if shapes.has(BrokerFeature::SendMany) => {
                let count = Shapes::length(random);
                of_group("send-many", list((0..count).map(|_| send(message(random)))))
            }
            16..32 => {
                let (partition, message) = message(random);
                Operation::new(Function::Send, partition, message)
            }
            _ => {
                let polls = kind < 36;
                let is_long = shapes.has(BrokerFeature::LongTxn) && random.chance(1, 2);
                let count = if is_long { Shapes::length(random) } else { 2 - u64::from(polls) };
                let mut steps: Vec<_> = (0..count).map(|_| send(message(random))).collect();
                // With a second poll, a rebalance in between would look like a step back.
                if polls {
                    let place = if is_long { random.below(count + 1) as usize } else { 0 };
                    steps.insert(place, list([Value::text("poll")]));
                }
                of_group("txn", shapes.transaction(random, steps))
            }
        })
    }

    fn completed(&mut self, thread: u32, operation: &Operation, outcome: &Outcome) {
        if let Value::Int(partition) = operation.key {
            self.final_polls.completed(thread, partition, operation, outcome);
        }
        let function = operation.function.as_str();
        match (function, outcome) {
            ("txn" | "send-many", _) => self.end_transaction(thread, &operation.value, outcome),
            ("commit", _) => self.commits.end(thread, &operation.value, outcome),
            ("committed", Outcome::Fail(_) | Outcome::Info(_)) => self.failed_lists += 1,
            _ => {}
        }
        let Some(Member { stage, is_assigned, .. }) = self.members.get_mut(thread as usize) else {
            return;
        };
        if matches!(function, "assign" | "subscribe") {
            *is_assigned = function == "assign";
        }
        let is_abort = steps::find(&operation.value, "abort").is_some();
        *stage = match (std::mem::replace(stage, Stage::Drawing), outcome) {
            (_, Outcome::Fail(_)) if is_abort && !*is_assigned => Stage::Drawing,
            // The client may go on with a new connection.
            (_, Outcome::Info(_) | Outcome::Fail(_)) => Stage::Subscribing,
            // A group refuses the commits of others than its members.
            _ if *is_assigned => Stage::Drawing,
            (Stage::Listing(mut offsets), Outcome::Ok(listed)) => {
                let lacking = self.commits.lacking(listed);
                offsets.retain(|(partition, _)| !lacking.contains(partition));
                if offsets.is_empty() { Stage::Drawing } else { Stage::Committing(offsets) }
            }
            (_, Outcome::Ok(result)) => match operation.function {
                Function::Poll if operation.key.is_nil() => Stage::after_poll(Some(result)),
                Function::Txn => {
                    Stage::after_poll(steps::find(result, "poll").and_then(<[_]>::first))
                }
                _ => Stage::Drawing,
            },
        };
    }

    fn is_empty_answer(&self, operation: &Operation, result: &Value) -> bool {
        operation.function == Function::Poll
            && operation.key.is_nil()
            && last_offsets(result).is_empty()
    }

    fn is_assigned(&self, thread: u32) -> bool {
        self.members.get(thread as usize).is_some_and(|it| it.is_assigned)
    }

    fn final_reads(&self) -> Vec<Operation> {
        let poll = |partition| Operation::new(Function::Poll, partition, Value::Nil);
        let partitions = 0..self.partitions as i64;
        let committed = of_group("committed", list(partitions.clone().map(Value::Int)));
        partitions.map(poll).chain([committed]).collect()
    }

    fn next_part(&self, read: &Operation, result: &Value) -> Option<Operation> {
        match read.function.as_str() {
            "committed" => (!self.commits.lacking(result).is_empty()).then(|| read.clone()),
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
        let send_many = self.shapes.has(BrokerFeature::SendMany).then_some("send-many");
        ["commit", "committed"].into_iter().chain(send_many).map(Function::named).collect()
    }
}
