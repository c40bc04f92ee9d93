//! Workloads of transactions over several keys: `list-append`, `rw-register`, `write-skew`,
//! `long-fork` and `monotonic`.

use std::collections::BTreeSet;

use tribunal_history::{Function, NodeId, Operation, Outcome, Random, Value};

use crate::key_slots::{KeySlots, UNUSED_KEY};
use crate::{Generator, GeneratorOptions, KeyDistribution, TransactionShape};

/// Largest number of keys that one final transaction reads.
const FINAL_READS_MAX: usize = 8;

/// Number of writes to a pair of `write-skew` before the next pair replaces it.
const SKEW_WRITES: u32 = 16;

/// Number of keys in a group of `long-fork`. Each is written once.
const FORK_KEYS: u32 = 4;

/// Kind of transactions that a workload makes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionPattern {
    /// Random reads of lists and appends to them.
    ListAppend,
    /// Random reads and writes of registers.
    RwRegister,
    /// Reads of both registers of a pair, then a write of one of them. Snapshot isolation lets two
    /// such transactions miss each other's writes.
    WriteSkew,
    /// Single writes, and reads of a whole group of registers. If replicas apply the writes in
    /// different orders, two reads disagree about which came first.
    LongFork,
    /// Updates that read a register and then write it, and reads of several registers. The updates
    /// reveal the order of all versions, so every read that goes backwards shows.
    Monotonic,
}

/// Generator of transactions. Every write to a key has a value of its own, counted from 1.
#[derive(Clone, Debug)]
pub struct Transactions {
    pattern: TransactionPattern,
    shape: TransactionShape,
    randoms: Vec<Random>,
    /// Keys in use; for `write-skew` and `long-fork`, groups of keys.
    slots: KeySlots,
    /// Weights of the slots, each added to those before it.
    weight_sums: Vec<u64>,
    written: BTreeSet<u64>,
    /// Number of writes that returned to an old key. Their values follow those of its slot.
    repeated_writes: i64,
}

impl Transactions {
    /// A generator with these options.
    pub fn new(pattern: TransactionPattern, options: &GeneratorOptions) -> Transactions {
        let random = |index| options.random_of(index);
        let (shape, count) = (options.transactions, options.active_keys());
        let weight = |slot: u32| match shape.distribution {
            KeyDistribution::Uniform => 1,
            KeyDistribution::Exponential => 1 << 40_u32.saturating_sub(slot),
            KeyDistribution::Zipf => (1 << 40) / u64::from(slot + 1),
        };
        let sums = (0..count).scan(0, |sum, slot| {
            *sum += weight(slot);
            Some(*sum)
        });
        Transactions {
            pattern,
            shape,
            randoms: (0..options.concurrency).map(random).collect(),
            slots: KeySlots::new(count),
            weight_sums: sums.collect(),
            written: BTreeSet::new(),
            repeated_writes: 0,
        }
    }

    fn slot(&self, random: &mut Random) -> usize {
        let drawn = random.below(self.weight_sums.last().copied().unwrap_or(1));
        self.weight_sums.partition_point(|sum| *sum <= drawn)
    }

    /// Draws one of the keys in use.
    pub(crate) fn any_key(&self, random: &mut Random) -> i64 {
        self.slots.key(self.slot(random)) as i64
    }

    /// Draws a key, and takes its next value.
    pub(crate) fn any_write(&mut self, random: &mut Random) -> (i64, Value) {
        let slot = self.slot(random);
        (self.slots.key(slot) as i64, self.next_value(slot, self.shape.writes_per_key))
    }

    fn next_value(&mut self, slot: usize, limit: u32) -> Value {
        let value = Value::Int(i64::from(self.slots.uses(slot)) + 1);
        self.slots.count_use(slot, limit);
        value
    }

    /// Step that writes the next value of a slot to `key`. The slot moves on after `limit` writes.
    fn write(&mut self, slot: usize, key: u64, limit: u32) -> Value {
        let value = self.next_value(slot, limit);
        self.written.insert(key);
        let name = if self.pattern == TransactionPattern::ListAppend { "append" } else { "w" };
        step(name, key as i64, value)
    }

    fn steps(&mut self, random: &mut Random) -> Vec<Value> {
        let slot = self.slot(random);
        let (key, limit) = (self.slots.key(slot), self.shape.writes_per_key);
        let (least, most) = (self.shape.length_min, self.shape.length_max);
        let length = random.between(least.into(), most.into());
        match self.pattern {
            TransactionPattern::ListAppend | TransactionPattern::RwRegister => {
                let any_step = |_| {
                    let slot = self.slot(random);
                    let key = self.slots.key(slot);
                    if random.chance(1, 2) { read(key) } else { self.write(slot, key, limit) }
                };
                (0..length).map(any_step).collect::<Vec<_>>()
            }
            TransactionPattern::WriteSkew => {
                let write = self.write(slot, 2 * key + random.below(2), SKEW_WRITES);
                vec![read(2 * key), read(2 * key + 1), write]
            }
            TransactionPattern::LongFork => {
                let first = key * u64::from(FORK_KEYS);
                if random.chance(1, 3) {
                    let next = first + u64::from(self.slots.uses(slot));
                    return vec![self.write(slot, next, FORK_KEYS)];
                }
                let mut keys: Vec<u64> = (first..first + u64::from(FORK_KEYS)).collect();
                random.shuffle(&mut keys);
                keys.into_iter().map(read).collect::<Vec<_>>()
            }
            TransactionPattern::Monotonic if random.chance(1, 2) => {
                vec![read(key), self.write(slot, key, limit)]
            }
            TransactionPattern::Monotonic => {
                (0..length).map(|_| read(self.slots.key(self.slot(random)))).collect::<Vec<_>>()
            }
        }
    }
}

fn step(name: &str, key: i64, value: Value) -> Value {
    Value::List([Value::text(name), Value::Int(key), value].into())
}

/// Name and key of the first step of a transaction that writes.
fn first_write(transaction: &Operation) -> Option<(&str, i64)> {
    transaction.value.as_array()?.iter().find_map(|step| match step.as_array()? {
        [Value::Text(name), Value::Int(key), _] if &**name != "r" => Some((&**name, *key)),
        _ => None,
    })
}

pub(crate) fn read(key: u64) -> Value {
    step("r", key as i64, Value::Nil)
}

pub(crate) fn transaction(steps: Vec<Value>) -> Operation {
    Operation::new(Function::Txn, Value::Nil, Value::List(steps.into()))
}

impl Generator for Transactions {
    fn next(&mut self, thread: u32, _node: NodeId) -> Option<Operation> {
        let mut random = self.randoms.get(thread as usize)?.clone();
        let steps = self.steps(&mut random);
        self.randoms[thread as usize] = random;
        Some(transaction(steps))
    }

    fn completed(&mut self, _thread: u32, _operation: &Operation, _outcome: &Outcome) {}

    fn final_reads(&self) -> Vec<Operation> {
        let reads: Vec<Value> = self.written.iter().copied().map(read).collect();
        // The system may support no longer transactions than those of the load.
        let length = (self.shape.length_max as usize).clamp(1, FINAL_READS_MAX);
        reads.chunks(length).map(|reads| transaction(reads.to_vec())).collect()
    }

    fn read_again(&self, earlier: &Operation) -> Option<Operation> {
        let (_, key) = first_write(earlier)?;
        // It writes each key only once.
        (self.pattern != TransactionPattern::LongFork).then(|| transaction(vec![read(key as u64)]))
    }

    fn change_again(&mut self, _thread: u32, earlier: &Operation) -> Option<Operation> {
        let (name, key) = first_write(earlier)?;
        self.repeated_writes += 1;
        let limit = self.shape.writes_per_key.max(SKEW_WRITES);
        let write = step(name, key, Value::Int(i64::from(limit) + self.repeated_writes));
        // These patterns read a register before they write it, which shows the order of versions.
        let reads =
            matches!(self.pattern, TransactionPattern::WriteSkew | TransactionPattern::Monotonic);
        Some(transaction(reads.then(|| read(key as u64)).into_iter().chain([write]).collect()))
    }

    fn probe(&self) -> Operation {
        transaction(vec![step("r", UNUSED_KEY, Value::Nil)])
    }
}
