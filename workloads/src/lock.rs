//! Workload `lock`: clients hold locks, some for longer than an operation may take.

use tribunal_history::{Function, NodeId, Operation, Outcome, Random, Value};

use crate::key_slots::{KeySlots, UNUSED_KEY};
use crate::{Generator, GeneratorOptions};

/// Acquisitions of a lock before a new lock replaces it.
const USES_PER_KEY: u32 = 100;
/// Largest number of calls of `next` that return `None` while a thread holds a lock for a short
/// time. The engine makes such a call every 10 ms.
const SHORT_HOLD_TURNS_MAX: u64 = 5;
/// Like [`SHORT_HOLD_TURNS_MAX`], for a long hold: up to 1.5 s, longer than an operation's timeout.
const LONG_HOLD_TURNS_MAX: u64 = 150;
/// One in this many holds is long.
const LONG_HOLD_SHARE: u64 = 16;

/// Each thread acquires a lock, holds it for a random time, and releases it.
///
/// A client that crashes never releases its lock. A lock is therefore replaced when an operation on
/// it ends `info`, and after 100 acquisitions.
#[derive(Clone, Debug)]
pub struct LockHolders {
    threads: Vec<Thread>,
    keys: KeySlots,
    /// Whether the current key of each slot was used.
    touched: Vec<bool>,
}

#[derive(Clone, Debug)]
struct Thread {
    random: Random,
    held: Option<Hold>,
}

#[derive(Clone, Debug)]
struct Hold {
    key: Value,
    /// Remaining calls of `next` that return `None` before the thread releases the lock.
    left: u64,
}

impl LockHolders {
    /// A generator with these options.
    pub fn new(options: &GeneratorOptions) -> LockHolders {
        let thread = |index| Thread { random: options.random_of(index), held: None };
        let keys = KeySlots::new(options.active_keys());
        LockHolders {
            threads: (0..options.concurrency).map(thread).collect(),
            touched: vec![false; keys.count()],
            keys,
        }
    }

    /// Replaces a lock that may stay held until the end of the run.
    fn replace(&mut self, key: &Value) {
        let Value::Int(key) = *key else { return };
        if let Some(slot) = u64::try_from(key).ok().and_then(|key| self.keys.slot_of(key)) {
            self.keys.count_use(slot, 1);
            self.touched[slot] = false;
        }
    }
}

impl Thread {
    fn hold(&mut self, key: Value) {
        let is_long = self.random.chance(1, LONG_HOLD_SHARE);
        let left =
            self.random.below(if is_long { LONG_HOLD_TURNS_MAX } else { SHORT_HOLD_TURNS_MAX } + 1);
        self.held = Some(Hold { key, left });
    }
}

impl Generator for LockHolders {
    fn next(&mut self, thread: u32, _node: NodeId) -> Option<Operation> {
        let thread = self.threads.get_mut(thread as usize)?;
        if let Some(hold) = &mut thread.held {
            if hold.left > 0 {
                hold.left -= 1;
                return None;
            }
            return Some(Operation::new(Function::Release, hold.key.clone(), Value::Nil));
        }
        let slot = thread.random.below(self.keys.count() as u64) as usize;
        let key = self.keys.key(slot) as i64;
        self.touched[slot] = !self.keys.count_use(slot, USES_PER_KEY);
        Some(Operation::new(Function::Acquire, key, Value::Nil))
    }

    fn completed(&mut self, thread: u32, operation: &Operation, outcome: &Outcome) {
        let Some(state) = self.threads.get_mut(thread as usize) else { return };
        match (operation.function, outcome) {
            (Function::Acquire, Outcome::Ok(Value::Int(_token))) => {
                state.hold(operation.key.clone());
            }
            (Function::Release, Outcome::Ok(_)) => state.held = None,
            (_, Outcome::Info(_)) => {
                state.held = None;
                self.replace(&operation.key);
            }
            _ => {}
        }
    }

    fn final_reads(&self) -> Vec<Operation> {
        let used = self.keys.used(|slot| self.touched[slot]);
        let acquire = |key| Operation::new(Function::Acquire, key as i64, Value::Nil);
        used.into_iter().map(acquire).collect()
    }

    fn probe(&self) -> Operation {
        Operation::new(Function::Release, UNUSED_KEY, Value::Nil)
    }
}
