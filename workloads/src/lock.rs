//! Workload `lock`: clients hold locks, some for longer than an operation may take.

use std::collections::BTreeSet;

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
///
/// The final reads acquire every lock. Nobody releases a lock then, so on a system that waits for
/// the holder, an unused lock takes the place of each one that may be held.
#[derive(Clone, Debug)]
pub struct LockHolders {
    threads: Vec<Thread>,
    keys: KeySlots,
    /// Whether the current key of each slot was used.
    touched: Vec<bool>,
    /// Whether an acquire may wait for the holder. False once the system has refused one.
    may_wait: bool,
    /// Locks with an operation of unknown outcome, while `may_wait` holds.
    abandoned: BTreeSet<i64>,
    /// Number above all keys of the load.
    keys_end: i64,
}

#[derive(Clone, Debug)]
struct Thread {
    random: Random,
    held: Option<Hold>,
    /// Lock whose acquire is in progress.
    wanted: Option<i64>,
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
        let thread = |index| Thread { random: options.random_of(index), held: None, wanted: None };
        let keys = KeySlots::new(options.active_keys());
        LockHolders {
            threads: (0..options.concurrency).map(thread).collect(),
            touched: vec![false; keys.count()],
            keys,
            may_wait: false,
            abandoned: BTreeSet::new(),
            keys_end: 0,
        }
    }

    fn may_be_held(&self, key: i64) -> bool {
        let holds = |it: &Thread| it.held.as_ref().is_some_and(|hold| hold.key == Value::Int(key));
        self.abandoned.contains(&key)
            || self.threads.iter().any(|thread| thread.wanted == Some(key) || holds(thread))
    }

    /// Replaces a lock that may stay held until the end of the run.
    fn replace(&mut self, key: &Value) {
        let Value::Int(key) = *key else { return };
        if self.may_wait {
            self.abandoned.insert(key);
        }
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
        thread.wanted = Some(key);
        self.keys_end = self.keys_end.max(key + 1);
        Some(Operation::new(Function::Acquire, key, Value::Nil))
    }

    fn completed(&mut self, thread: u32, operation: &Operation, outcome: &Outcome) {
        let Some(state) = self.threads.get_mut(thread as usize) else { return };
        state.wanted = None;
        match (operation.function, outcome) {
            (Function::Acquire, Outcome::Ok(Value::Int(_token))) => {
                state.hold(operation.key.clone());
            }
            (Function::Acquire, Outcome::Ok(_refusal)) => self.may_wait = false,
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
        let acquire = |key| {
            let read = Operation::new(Function::Acquire, key as i64, Value::Nil);
            if self.may_be_held(key as i64) { self.after_failure(&read) } else { read }
        };
        used.into_iter().map(acquire).collect()
    }

    fn after_failure(&self, read: &Operation) -> Operation {
        match read.key {
            // The failed attempt itself may have taken the lock.
            Value::Int(key) if self.may_wait => {
                Operation { key: Value::Int(key + self.keys_end), ..read.clone() }
            }
            _ => read.clone(),
        }
    }

    fn expect_waiting(&mut self) {
        self.may_wait = true;
    }

    fn probe(&self) -> Operation {
        Operation::new(Function::Release, UNUSED_KEY, Value::Nil)
    }
}

#[cfg(test)]
mod tests {
    use tribunal_history::{ErrorClass, Seed};

    use super::*;

    /// Key of the final read and of its repetition, after one acquire of lock 0.
    fn final_keys(may_wait: bool, outcome: Option<Outcome>) -> [Value; 2] {
        let options = GeneratorOptions { keys: Some(1), ..GeneratorOptions::new(Seed(1), 1) };
        let mut locks = LockHolders::new(&options);
        if may_wait {
            locks.expect_waiting();
        }
        let acquire = locks.next(0, NodeId(1)).unwrap();
        outcome.inspect(|outcome| locks.completed(0, &acquire, outcome));
        let read = locks.final_reads().remove(0);
        [read.key.clone(), locks.after_failure(&read).key]
    }

    #[test]
    fn final_reads_avoid_only_locks_for_which_they_may_wait() {
        for (outcome, keys) in [
            (None, [1, 2]),
            (Some(Outcome::Ok(Value::Int(7))), [1, 2]),
            (Some(Outcome::Info(ErrorClass::Timeout)), [1, 2]),
            (Some(Outcome::Fail(ErrorClass::Rejected)), [0, 1]),
            (Some(Outcome::Ok(Value::text("false"))), [0, 0]),
        ] {
            assert_eq!(final_keys(true, outcome.clone()), keys.map(Value::Int), "{outcome:?}");
            assert_eq!(final_keys(false, outcome), [0, 0].map(Value::Int));
        }
    }
}
