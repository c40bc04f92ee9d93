//! Workloads for objects of which each node has a copy. Each uses one key, so that the last answers
//! of the nodes can be compared.

use tribunal_history::{Function, NodeId, Operation, Outcome, Random, Value};

use crate::{Generator, GeneratorOptions};

/// Number of elements after which adds become rarer, because every read returns all elements.
const ELEMENTS_AT_FULL_RATE: u64 = 300;
/// Largest amount that is added to or subtracted from a counter.
const AMOUNT_MAX: u64 = 5;

/// Changes that the clients make between their reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Changes {
    /// Adds of 1.
    Increments,
    /// Adds of small positive and negative amounts.
    Amounts,
    /// Adds of unique elements, in one of this many operations.
    Elements(u64),
    /// Adds of unique elements, and removals of elements that the client has read.
    ElementsAndRemovals,
    /// Writes of unique values.
    Writes,
    /// No changes.
    None,
}

/// Reads and changes of one object.
#[derive(Clone, Debug)]
pub struct EventualMix {
    changes: Changes,
    /// Randomness of each thread, and an element of its last read.
    threads: Vec<(Random, Option<Value>)>,
    last_value: u64,
    /// Lowest and highest sum of a counter that has all acknowledged adds.
    sums: (i64, i64),
}

impl EventualMix {
    /// A generator with these options.
    pub fn new(changes: Changes, options: &GeneratorOptions) -> EventualMix {
        let thread = |index| (options.random_of(index), None);
        EventualMix {
            changes,
            threads: (0..options.concurrency).map(thread).collect(),
            last_value: 0,
            sums: (0, 0),
        }
    }
}

impl Generator for EventualMix {
    fn next(&mut self, thread: u32, _node: NodeId) -> Option<Operation> {
        let (random, seen) = self.threads.get_mut(thread as usize)?;
        let is_change = match self.changes {
            Changes::Elements(share) => random
                .chance(ELEMENTS_AT_FULL_RATE, share * self.last_value.max(ELEMENTS_AT_FULL_RATE)),
            Changes::None => false,
            _ => random.chance(1, 2),
        };
        let mut unique = || {
            self.last_value += 1;
            Value::Int(self.last_value as i64)
        };
        let (function, value) = match self.changes {
            _ if !is_change => return Some(self.probe()),
            Changes::Increments => (Function::Add, Value::Int(1)),
            Changes::Amounts => (
                Function::Add,
                Value::Int(random.below(2 * AMOUNT_MAX + 1) as i64 - AMOUNT_MAX as i64),
            ),
            Changes::Writes => (Function::Write, unique()),
            _ => seen.take().map_or_else(|| (Function::Add, unique()), |it| (Function::Remove, it)),
        };
        Some(Operation::new(function, 0, value))
    }

    fn completed(&mut self, thread: u32, operation: &Operation, outcome: &Outcome) {
        if let (Function::Add, &Value::Int(amount)) = (operation.function, &operation.value) {
            let (low, high) = self.sums;
            self.sums = match outcome {
                Outcome::Ok(_) => (low.saturating_add(amount), high.saturating_add(amount)),
                Outcome::Info(_) => {
                    (low.saturating_add(amount.min(0)), high.saturating_add(amount.max(0)))
                }
                Outcome::Fail(_) => self.sums,
            };
        }
        if let (Changes::ElementsAndRemovals, Outcome::Ok(Value::List(elements))) =
            (self.changes, outcome)
            && let Some((random, seen)) = self.threads.get_mut(thread as usize)
        {
            *seen = random.pick(elements).cloned();
        }
    }

    /// The engine reads from every node until their answers agree, so no further read is needed.
    fn final_reads(&self) -> Vec<Operation> {
        Vec::new()
    }

    /// Counters that each lack other adds can have equal sums for a long time.
    fn lacks_changes(&self, result: &Value) -> bool {
        let is_counter = matches!(self.changes, Changes::Increments | Changes::Amounts);
        is_counter
            && matches!(result, Value::Int(sum) if !(self.sums.0..=self.sums.1).contains(sum))
    }

    fn probe(&self) -> Operation {
        Operation::new(Function::Read, 0, Value::Nil)
    }
}
