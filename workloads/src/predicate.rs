//! Workload `predicate`: transactions that read ranges and conditions, insert and delete.

use tribunal_history::{Function, NodeId, Operation, Outcome, Random, Value};

use crate::{Generator, GeneratorOptions};

/// Number of keys in a group. A transaction reads one group, and each of its keys is inserted once.
const GROUP_KEYS: i64 = 8;
/// Number of groups in use at a time, unless the option `keys` gives one.
const GROUPS: u32 = 2;
/// Number of groups that one final transaction reads.
const FINAL_GROUPS: i64 = 8;

/// Generator of transactions that show phantoms. No key is inserted twice, so a read that does not
/// find a key leaves the checker at most two versions to choose from.
#[derive(Clone, Debug)]
pub(crate) struct Phantoms {
    randoms: Vec<Random>,
    /// For each group in use, its first key and the number of keys that were given to inserts.
    groups: Vec<(i64, i64)>,
    /// First key of the next group.
    unused: i64,
}

impl Phantoms {
    pub(crate) fn new(options: &GeneratorOptions) -> Phantoms {
        let count = i64::from(options.keys.map_or(GROUPS, |_| options.active_keys()));
        Phantoms {
            randoms: (0..options.concurrency).map(|thread| options.random_of(thread)).collect(),
            groups: (0..count).map(|group| (group * GROUP_KEYS, 0)).collect(),
            unused: count * GROUP_KEYS,
        }
    }
}

fn step(name: &str, subject: Value, value: Value) -> Value {
    Value::List([Value::text(name), subject, value].into())
}

fn keys(low: i64, high: i64) -> Value {
    step("keys", Value::Int(low), Value::Int(high))
}

fn transaction(steps: Vec<Value>) -> Operation {
    Operation::new(Function::Txn, Value::Nil, Value::List(steps.into()))
}

impl Generator for Phantoms {
    fn next(&mut self, thread: u32, _node: NodeId) -> Option<Operation> {
        let random = self.randoms.get_mut(thread as usize)?;
        let chosen = random.below(self.groups.len() as u64) as usize;
        let group = &mut self.groups[chosen];
        if group.1 == GROUP_KEYS {
            (*group, self.unused) = ((self.unused, 0), self.unused + GROUP_KEYS);
        }
        let (first, used) = *group;
        let select = |random: &mut Random| {
            let range = keys(first, first + GROUP_KEYS);
            let even = step("mod", Value::Int(2), Value::Int(0));
            step(
                "rp",
                if random.chance(1, 2) { step("and", range, even) } else { range },
                Value::Nil,
            )
        };
        let mut insert = |random: &mut Random| {
            group.1 += 1;
            // Three values of four are even.
            let value = 2 * (first + used + 1) + i64::from(random.chance(1, 4));
            step("insert", Value::Int(first + used), Value::Int(value))
        };
        Some(transaction(match random.below(8) {
            0..3 => vec![select(random), insert(random)],
            3 => vec![insert(random)],
            4 | 5 if used > 0 => {
                let key = Value::Int(first + random.below(used as u64) as i64);
                vec![select(random), step("delete", key, Value::Nil), select(random)]
            }
            _ => vec![select(random), select(random)],
        }))
    }

    fn completed(&mut self, _thread: u32, _operation: &Operation, _outcome: &Outcome) {}

    fn final_reads(&self) -> Vec<Operation> {
        let length = FINAL_GROUPS * GROUP_KEYS;
        let read = |low: i64| transaction(vec![step("rp", keys(low, low + length), Value::Nil)]);
        (0..self.unused).step_by(length as usize).map(read).collect()
    }

    fn probe(&self) -> Operation {
        transaction(vec![step("rp", keys(0, 0), Value::Nil)])
    }
}
