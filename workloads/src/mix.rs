//! Workloads that are a random mix of functions.

use std::borrow::Cow;

use tribunal_history::{Function, NodeId, Operation, Outcome, Random, Value};

use crate::final_polls::FinalPolls;
use crate::key_slots::{KeySlots, UNUSED_KEY};
use crate::register::value_after;
use crate::{Generator, GeneratorOptions};

/// Workload as a table of functions and their shares.
#[derive(Clone, Debug)]
pub struct Mix {
    /// Functions, each with its relative share.
    pub shares: Cow<'static, [(Function, u32)]>,
    /// Makes the argument of an operation.
    pub argument: fn(Function, &mut Arguments<'_>) -> Value,
    /// Operations on a key before it is replaced; `None` for a single key that is never replaced.
    pub uses: Option<u32>,
    /// Function of the final reads, which shows the content of a key. Its argument is nil.
    pub last: Function,
    /// Number of different values; `None` if [`Arguments::unique`] never repeats one.
    pub values: Option<u32>,
}

/// Source of arguments for the operations of one thread.
#[derive(Debug)]
pub struct Arguments<'a> {
    thread: &'a mut Thread,
    number: u32,
    threads: u32,
    values: Option<u32>,
    /// Value last seen in the register of the operation's key.
    seen: Option<&'a Value>,
}

impl Arguments<'_> {
    /// An integer that no other operation of the run gets, so that a repeated, early or lost value
    /// can be identified. Number n of thread t is `n · threads + t + 1`. With [`Mix::values`], a
    /// random integer from that number of values instead.
    pub fn unique(&mut self) -> Value {
        if let Some(values) = self.values {
            return Value::Int(self.below(u64::from(values.max(1))));
        }
        let value = self.thread.written * i64::from(self.threads) + i64::from(self.number) + 1;
        self.thread.written += 1;
        Value::Int(value)
    }

    /// The amount 1. With [`Mix::values`], a random amount around 0 from that number of values
    /// instead.
    pub fn amount(&mut self) -> Value {
        let Some(values) = self.values else { return Value::Int(1) };
        Value::Int(self.below(u64::from(values.max(1))) - i64::from(values / 2))
    }

    /// An integer from 0 to `limit` - 1.
    pub fn below(&mut self, limit: u64) -> i64 {
        self.thread.random.below(limit) as i64
    }

    /// The value last seen in the register, which a cas can expect; if none was seen, any recent
    /// value.
    pub fn expected(&mut self) -> Value {
        self.seen.cloned().unwrap_or_else(|| self.recent())
    }

    /// A value that [`Arguments::unique`] recently returned to this thread, or to another thread
    /// that has drawn about the same number of values.
    pub fn recent(&mut self) -> Value {
        if self.values.is_some() {
            return self.unique();
        }
        let threads = i64::from(self.threads);
        let newest = (self.thread.written * threads).max(1);
        let back = self.below((8 * threads).min(newest) as u64);
        Value::Int(newest - back)
    }
}

#[derive(Clone, Debug)]
struct Thread {
    random: Random,
    written: i64,
}

/// Generator of a [`Mix`].
///
/// Each thread draws from its own child seed; the key in a slot also depends on the operations of
/// the other threads.
#[derive(Clone, Debug)]
pub struct MixGenerator {
    mix: Mix,
    threads: Vec<Thread>,
    keys: KeySlots,
    /// Whether the current key of each slot was used.
    touched: Vec<bool>,
    /// Value last seen in the register of each slot. Kept only for workloads with a cas.
    seen: Vec<Option<Value>>,
    /// Whether the latest send to the key of each slot did not end `ok`.
    refuses: Vec<bool>,
    /// `None` if one poll returns all messages of a log.
    final_polls: Option<FinalPolls>,
}

impl MixGenerator {
    /// A generator with these options.
    pub fn new(mix: Mix, options: &GeneratorOptions) -> MixGenerator {
        let thread = |index| Thread { random: options.random_of(index), written: 0 };
        let mix = Mix { uses: mix.uses.filter(|_| !options.has_one_key), ..mix };
        let keys = KeySlots::new(if mix.uses.is_some() { options.active_keys() } else { 1 });
        MixGenerator {
            mix,
            threads: (0..options.concurrency).map(thread).collect(),
            touched: vec![false; keys.count()],
            seen: vec![None; keys.count()],
            refuses: vec![false; keys.count()],
            final_polls: options.has_stale_polls.then(FinalPolls::default),
            keys,
        }
    }

    /// Continues each final poll from its last offset until a poll returns no message, and has
    /// returned every acknowledged message.
    #[must_use]
    pub fn with_partial_polls(self) -> MixGenerator {
        MixGenerator { final_polls: Some(FinalPolls::default()), ..self }
    }
}

impl Generator for MixGenerator {
    fn next(&mut self, number: u32, _node: NodeId) -> Option<Operation> {
        let threads = self.threads.len() as u32;
        let thread = self.threads.get_mut(number as usize)?;
        let slot = thread.random.below(self.keys.count() as u64) as usize;
        let total: u64 = self.mix.shares.iter().map(|(_function, share)| u64::from(*share)).sum();
        let mut drawn = thread.random.below(total);
        let chosen = self.mix.shares.iter().find(|(_function, share)| {
            let is_drawn = drawn < u64::from(*share);
            drawn = drawn.saturating_sub(u64::from(*share));
            is_drawn
        });
        let function = chosen.map(|(function, _share)| *function)?;
        let (values, seen) = (self.mix.values, self.seen[slot].as_ref());
        let mut arguments = Arguments { thread, number, threads, values, seen };
        let value = (self.mix.argument)(function, &mut arguments);
        let key = self.keys.key(slot) as i64;
        // A new partition would hide that this one never takes a message again.
        let limit = self.mix.uses.filter(|_| !self.refuses[slot]);
        self.touched[slot] = limit.is_none_or(|limit| !self.keys.count_use(slot, limit));
        if !self.touched[slot] {
            self.seen[slot] = None;
        }
        if let (Function::Send, Some(polls)) = (function, &mut self.final_polls) {
            polls.sending(number, key);
        }
        Some(Operation::new(function, key, value))
    }

    fn completed(&mut self, thread: u32, operation: &Operation, outcome: &Outcome) {
        let has_cas = self.mix.shares.iter().any(|(function, _share)| *function == Function::Cas);
        let Value::Int(key) = operation.key else { return };
        if let Some(polls) = &mut self.final_polls {
            polls.completed(thread, key, operation, outcome);
        }
        let Some(slot) = u64::try_from(key).ok().and_then(|key| self.keys.slot_of(key)) else {
            return;
        };
        if operation.function == Function::Send {
            self.refuses[slot] = !matches!(outcome, Outcome::Ok(_));
        }
        if has_cas && let Some(value) = value_after(operation, outcome) {
            self.seen[slot] = Some(value);
        }
    }

    fn final_reads(&self) -> Vec<Operation> {
        let used = self.keys.used(|slot| self.touched[slot]);
        let last = |key| Operation::new(self.mix.last, key as i64, Value::Nil);
        used.into_iter().map(last).collect()
    }

    fn next_part(&self, read: &Operation, result: &Value) -> Option<Operation> {
        self.final_polls.as_ref()?.next_part(read, result)
    }

    fn read_again(&self, earlier: &Operation) -> Option<Operation> {
        // The last function of a queue or a log is no plain read.
        let has_read = matches!(self.mix.last, Function::Read | Function::Get);
        (has_read && self.mix.uses.is_some())
            .then(|| Operation { key: earlier.key.clone(), ..self.probe() })
    }

    fn change_again(&mut self, number: u32, earlier: &Operation) -> Option<Operation> {
        let (threads, values) = (self.threads.len() as u32, self.mix.values);
        let thread = self.threads.get_mut(number as usize)?;
        let mut arguments = Arguments { thread, number, threads, values, seen: None };
        let value = (self.mix.argument)(earlier.function, &mut arguments);
        Some(Operation { value, ..earlier.clone() })
    }

    fn probe(&self) -> Operation {
        // If there is only one key, read this key: the answers then show whether the nodes agree.
        let has_one_key = self.mix.uses.is_none() && self.mix.last.is_read();
        let key = if has_one_key { 0 } else { UNUSED_KEY };
        Operation::new(self.mix.last, key, Value::Nil)
    }
}
