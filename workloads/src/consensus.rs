//! Workload `consensus`: clients propose different values for the same keys.

use tribunal_history::{Function, NodeId, Operation, Outcome, Random, Value};

use crate::key_slots::{KeySlots, UNUSED_KEY};
use crate::{Generator, GeneratorOptions};

/// Operations on a key before a new key replaces it. The limit is low, so
/// that proposals often compete for a key that is not decided yet.
const USES_PER_KEY: u32 = 8;
/// One in this many operations uses an earlier key, whose decision must not have changed.
const EARLIER_SHARE: u64 = 4;
/// One in this many operations is a read.
const READ_SHARE: u64 = 4;

/// Threads propose values for a few keys at a time, so that proposals for a key compete. Each key
/// is replaced after 8 operations.
///
/// - Each value is proposed once in the whole run. Proposal n of thread t has the value
///   `n · concurrency + t + 1`.
/// - A quarter of the operations uses an earlier key. Such a proposal must return the old decision.
/// - A quarter of the operations reads.
#[derive(Clone, Debug)]
pub struct Proposers {
    threads: Vec<Thread>,
    keys: KeySlots,
    /// Whether the current key of each slot was used.
    touched: Vec<bool>,
}

#[derive(Clone, Debug)]
struct Thread {
    random: Random,
    proposed: i64,
}

impl Proposers {
    /// A generator with these options. By default, five threads share a key.
    pub fn new(options: &GeneratorOptions) -> Proposers {
        let thread = |index| Thread { random: options.random_of(index), proposed: 0 };
        let keys = match options.keys {
            Some(_) => options.active_keys(),
            None => (options.concurrency / 5).clamp(1, 32),
        };
        let keys = KeySlots::new(keys);
        Proposers {
            threads: (0..options.concurrency).map(thread).collect(),
            touched: vec![false; keys.count()],
            keys,
        }
    }
}

impl Generator for Proposers {
    fn next(&mut self, number: u32, _node: NodeId) -> Option<Operation> {
        let threads = self.threads.len() as i64;
        let slots = self.keys.count() as u64;
        let thread = self.threads.get_mut(number as usize)?;
        let slot = thread.random.below(slots) as usize;
        let uses_earlier = thread.random.chance(1, EARLIER_SHARE);
        let reads = thread.random.chance(1, READ_SHARE);
        let back = thread.random.bits();
        let newest = self.keys.key(slot);
        // Successive keys of a slot differ by `slots`.
        let key = match newest / slots {
            earlier if uses_earlier && earlier > 0 => newest - slots * (1 + back % earlier),
            _ => {
                self.touched[slot] = !self.keys.count_use(slot, USES_PER_KEY);
                newest
            }
        };
        if reads {
            return Some(Operation::new(Function::Read, key as i64, Value::Nil));
        }
        let value = thread.proposed * threads + i64::from(number) + 1;
        thread.proposed += 1;
        let proposal = Value::pair(Value::Nil, Value::Int(value));
        Some(Operation::new(Function::Cas, key as i64, proposal))
    }

    fn completed(&mut self, _thread: u32, _operation: &Operation, _outcome: &Outcome) {}

    fn final_reads(&self) -> Vec<Operation> {
        let used = self.keys.used(|slot| self.touched[slot]);
        used.into_iter().map(|key| Operation::new(Function::Read, key as i64, Value::Nil)).collect()
    }

    fn probe(&self) -> Operation {
        Operation::new(Function::Read, UNUSED_KEY, Value::Nil)
    }
}
