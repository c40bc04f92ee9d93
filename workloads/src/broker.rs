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
    stage: Stage,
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
        let member =
            |thread| Member { random: options.random_of(thread), stage: Stage::Subscribing };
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
fn last_offsets(polled: &Value) -> Vec<(i64, i64)> {
    let last = |(partition, log)| Some((partition, messages(log).map(|(offset, _)| offset).max()?));
    messages(polled).filter_map(last).collect()
}

/// Partition and the rest of each send among the steps of a transaction.
fn sends(steps: &Value) -> impl Iterator<Item = (i64, &Value)> {
    steps.as_array().unwrap_or_default().iter().filter_map(|step| match step.as_array()? {
        [_, Value::Int(partition), sent] => Some((*partition, sent)),
        _ => None,
    })
}

/// Result of the poll among the steps of a transaction.
fn polled(steps: &Value) -> Option<&Value> {
    steps.as_array()?.iter().find_map(|step| Some(step.as_pair()?.1))
}

impl Stage {
    fn after_poll(polled: Option<&Value>) -> Stage {
        let offsets = polled.map(last_offsets).unwrap_or_default();
        if offsets.is_empty() { Stage::Drawing } else { Stage::Listing(offsets) }
    }
}

impl GroupMembers {
    fn end_transaction(&mut self, thread: u32, steps: &Value, outcome: &Outcome) {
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
    fn next(&mut self, thread: u32, _node: NodeId) -> Option<Operation> {
        self.failed_lists = 0;
        let Member { random, stage } = self.members.get_mut(thread as usize)?;
        let partitions = list((0..self.partitions as i64).map(Value::Int));
        match stage {
            Stage::Subscribing => return Some(of_group("subscribe", partitions)),
            Stage::Listing(_) => return Some(of_group("committed", partitions)),
            Stage::Committing(offsets) => {
                self.commits.begin(thread);
                let pair = |it: &(i64, i64)| Value::pair(Value::Int(it.0), Value::Int(it.1));
                return Some(of_group("commit", list(offsets.iter().map(pair))));
            }
            Stage::Drawing => {}
        }
        let kind = random.below(40);
        let mut message = || {
            let partition = random.below(self.partitions) as i64;
            self.last_message += 1;
            self.final_polls.sending(thread, partition);
            (partition, Value::Int(self.last_message))
        };
        Some(match kind {
            // A member that joins again makes the group rebalance.
            0 => of_group("subscribe", partitions),
            1 => of_group("committed", partitions),
            2..16 => of_group("poll", Value::Nil),
            16..32 => {
                let (partition, message) = message();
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
        let function = operation.function.as_str();
        match (function, outcome) {
            ("txn", _) => self.end_transaction(thread, &operation.value, outcome),
            ("commit", _) => self.commits.end(thread, &operation.value, outcome),
            ("committed", Outcome::Fail(_) | Outcome::Info(_)) => self.failed_lists += 1,
            _ => {}
        }
        let Some(Member { stage, .. }) = self.members.get_mut(thread as usize) else { return };
        *stage = match (std::mem::replace(stage, Stage::Drawing), outcome) {
            // The client may go on with a new connection.
            (_, Outcome::Info(_) | Outcome::Fail(_)) => Stage::Subscribing,
            (Stage::Listing(mut offsets), Outcome::Ok(listed)) => {
                let lacking = self.commits.lacking(listed);
                offsets.retain(|(partition, _)| !lacking.contains(partition));
                if offsets.is_empty() { Stage::Drawing } else { Stage::Committing(offsets) }
            }
            (_, Outcome::Ok(result)) => match operation.function {
                Function::Poll if operation.key.is_nil() => Stage::after_poll(Some(result)),
                Function::Txn => Stage::after_poll(polled(result)),
                _ => Stage::Drawing,
            },
        };
    }

    fn is_empty_answer(&self, operation: &Operation, result: &Value) -> bool {
        operation.function == Function::Poll
            && operation.key.is_nil()
            && last_offsets(result).is_empty()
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
        ["commit", "committed"].map(Function::named).into()
    }
}
