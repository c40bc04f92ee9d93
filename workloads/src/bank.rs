//! Workload `bank`: transfers between accounts, and reads of all balances.

use tribunal_history::{Function, NodeId, Object, Operation, Outcome, Random, Value};

use crate::{Generator, GeneratorOptions};

/// Largest amount of a transfer.
const AMOUNT_MAX: u64 = 20;

/// Half transfers between two different accounts, half reads of all accounts.
#[derive(Clone, Debug)]
pub struct Transfers {
    randoms: Vec<Random>,
}

impl Transfers {
    /// A generator with these options.
    pub fn new(options: &GeneratorOptions) -> Transfers {
        let random = |index| options.random_of(index);
        Transfers { randoms: (0..options.concurrency).map(random).collect() }
    }
}

impl Generator for Transfers {
    fn next(&mut self, thread: u32, _node: NodeId) -> Option<Operation> {
        let random = self.randoms.get_mut(thread as usize)?;
        if random.chance(1, 2) {
            return Some(self.probe());
        }
        let accounts = Object::BANK_ACCOUNTS as u64;
        let from = random.below(accounts);
        let to = (from + random.between(1, accounts - 1)) % accounts;
        let parts = [("from", from), ("to", to), ("amount", random.between(1, AMOUNT_MAX))];
        let parts = parts.map(|(name, it)| Value::pair(Value::text(name), Value::Int(it as i64)));
        Some(Operation::new(Function::Transfer, Value::Nil, Value::List(parts.into())))
    }

    fn completed(&mut self, _thread: u32, _operation: &Operation, _outcome: &Outcome) {}

    fn final_reads(&self) -> Vec<Operation> {
        vec![self.probe()]
    }

    fn probe(&self) -> Operation {
        Operation::new(Function::Read, Value::Nil, Value::Nil)
    }
}
