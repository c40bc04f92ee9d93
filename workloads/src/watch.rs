//! Workload `watch`: puts, deletes and ranges, while every client watches the keys.

use std::collections::BTreeSet;

use tribunal_history::{ErrorClass, Function, NodeId, Operation, Outcome, Random, Value};

use crate::{Generator, GeneratorOptions};

/// One in this many polls goes back, so that its client opens a new watch, which must catch up.
const REWIND_SHARE: u64 = 25;
/// Largest number of revisions by which a poll goes back.
const REWIND_MAX: u64 = 30;
/// A revision that never comes.
const FAR_REVISION: i64 = 1_000_000_000;
/// One in this many polls ends a wait for it.
const END_SHARE: u64 = 50;
/// One in this many operations begins a wait, if its client [often waits](Waits::Often).
const BEGIN_SHARE: u64 = 100;

/// Generator of the operations of the model `watch`. A client polls from the revision after its
/// last event, so it resumes its watch after every fault.
#[derive(Clone, Debug)]
pub(crate) struct Watchers {
    keys: u64,
    /// For each thread, its draws and the first revision that it has not seen.
    threads: Vec<(Random, i64)>,
    /// Threads that wait for [`FAR_REVISION`]. They only poll, so their streams outlast faults.
    waiting: BTreeSet<u32>,
    last_value: i64,
    /// Revision of the last acknowledged change.
    newest: i64,
}

impl Watchers {
    pub(crate) fn new(options: &GeneratorOptions) -> Watchers {
        let threads = (0..options.concurrency).map(|thread| (options.random_of(thread), 1));
        let keys = options.active_keys().into();
        let waiting = (0..options.concurrency).filter(|it| waits(*it) == Waits::Often).collect();
        Watchers { keys, threads: threads.collect(), waiting, last_value: 0, newest: 0 }
    }
}

/// When a client waits for [`FAR_REVISION`].
#[derive(PartialEq)]
enum Waits {
    /// It keeps the store changing.
    Never,
    /// Its node may be cut off. That node takes no writes anyway, and will have to catch up.
    AfterTimeout,
    /// After a timeout, and also without one.
    Often,
}

const fn waits(thread: u32) -> Waits {
    match thread % 5 {
        0 | 1 => Waits::Never,
        2 | 3 => Waits::AfterTimeout,
        _ => Waits::Often,
    }
}

fn of_store(function: Function, argument: Value) -> Operation {
    Operation::new(function, Value::Nil, argument)
}

/// Oldest revision that can be watched, if the result of a poll says that its own is compacted.
fn oldest_revision(result: &Value) -> Option<i64> {
    match result.as_pair()? {
        (word, Value::Int(oldest)) if word.as_text() == Some("compacted") => Some(*oldest),
        _ => None,
    }
}

/// Revision from which a client polls after this result; `None` if it stays where it is.
fn next_revision(result: &Value) -> Option<i64> {
    let Value::List(events) = result else { return None };
    let Value::List(event) = events.last()? else { return oldest_revision(result) };
    if let Some(Value::Int(last)) = event.first() { Some(last.saturating_add(1)) } else { None }
}

impl Generator for Watchers {
    fn next(&mut self, thread: u32, _node: NodeId) -> Option<Operation> {
        let (random, from) = self.threads.get_mut(thread as usize)?;
        if self.waiting.contains(&thread) {
            if random.chance(1, END_SHARE) {
                self.waiting.remove(&thread);
            }
            return Some(of_store(Function::Poll, Value::Int(FAR_REVISION)));
        }
        if waits(thread) == Waits::Often && random.chance(1, BEGIN_SHARE) {
            self.waiting.insert(thread);
        }
        let key = random.below(self.keys) as i64;
        Some(match random.below(20) {
            0..7 => {
                self.last_value += 1;
                Operation::new(Function::Put, key, Value::Int(self.last_value))
            }
            7..9 => Operation::new(Function::Delete, key, Value::Nil),
            9..12 => {
                let low = random.below(key as u64 + 1) as i64;
                of_store(Function::Read, Value::pair(Value::Int(low), Value::Int(key + 1)))
            }
            _ => {
                if random.chance(1, REWIND_SHARE) {
                    *from = from.saturating_sub(random.between(1, REWIND_MAX) as i64).max(1);
                }
                // Every other client watches only half of the keys.
                let half = [*from, 0, self.keys.div_ceil(2) as i64].map(Value::Int);
                let is_half = thread % 2 == 1;
                of_store(
                    Function::Poll,
                    if is_half { Value::List(half.into()) } else { Value::Int(*from) },
                )
            }
        })
    }

    fn completed(&mut self, thread: u32, operation: &Operation, outcome: &Outcome) {
        if *outcome == Outcome::Info(ErrorClass::Timeout) && waits(thread) != Waits::Never {
            self.waiting.insert(thread);
        }
        let Outcome::Ok(result) = outcome else { return };
        match (operation.function, result.as_pair(), self.threads.get_mut(thread as usize)) {
            (Function::Poll, ..) if operation.value == Value::Int(FAR_REVISION) => {}
            (Function::Poll, _, Some((_, from))) => {
                *from = next_revision(result).unwrap_or(*from);
            }
            (Function::Put, Some((_, Value::Int(revision))), _)
            | (Function::Delete, Some((Value::Int(1), Value::Int(revision))), _) => {
                self.newest = self.newest.max(*revision);
            }
            _ => {}
        }
    }

    fn final_reads(&self) -> Vec<Operation> {
        vec![of_store(Function::Read, Value::Nil), of_store(Function::Poll, Value::Int(1))]
    }

    fn next_part(&self, read: &Operation, result: &Value) -> Option<Operation> {
        let (Function::Poll, &Value::Int(from)) = (read.function, &read.value) else { return None };
        // A compaction may remove a delete at its own revision, and no later event would come.
        if oldest_revision(result) == Some(self.newest) {
            return None;
        }
        let next = next_revision(result).map_or(from, |next| next.max(from));
        (next <= self.newest).then(|| of_store(Function::Poll, Value::Int(next)))
    }

    fn probe(&self) -> Operation {
        of_store(Function::Read, Value::pair(Value::Int(0), Value::Int(0)))
    }
}
