//! Counters, which can also generate unique ids.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tribunal_history::{Function, Operation, Value};

use crate::Refusal;
use crate::machine::{Answer, StateMachine};

/// One counter for each key, initially 0.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Counter {
    counts: BTreeMap<Value, i64>,
}

impl Counter {
    fn add(&mut self, key: &Value, amount: i64) -> Result<i64, Refusal> {
        let count = self.counts.get(key).copied().unwrap_or(0);
        let count = count.checked_add(amount).ok_or(Refusal::Rejected)?;
        self.counts.insert(key.clone(), count);
        Ok(count)
    }
}

impl StateMachine for Counter {
    fn apply(&mut self, _position: u64, operation: &Operation) -> Answer {
        match (operation.function, &operation.value) {
            (Function::Add, Value::Int(amount)) => {
                self.add(&operation.key, *amount).map(|_count| None)
            }
            (Function::Add, _) => Err(Refusal::Rejected),
            (Function::Generate, _) => {
                self.add(&operation.key, 1).map(|count| Some(Value::Int(count)))
            }
            _ => self.read(operation),
        }
    }

    fn read(&self, operation: &Operation) -> Answer {
        match operation.function {
            Function::Read => {
                let count = self.counts.get(&operation.key).copied().unwrap_or(0);
                Ok(Some(Value::Int(count)))
            }
            _ => Err(Refusal::Rejected),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_counter_refuses_overflow_and_text() {
        let mut counter = Counter::default();
        let mut apply =
            |function, value| counter.apply(1, &Operation::new(function, 1, Value::Int(value)));
        assert_eq!(apply(Function::Add, 5), Ok(None));
        assert_eq!(apply(Function::Add, -7), Ok(None));
        assert_eq!(apply(Function::Read, 0), Ok(Some(Value::Int(-2))));
        assert_eq!(apply(Function::Add, i64::MIN), Err(Refusal::Rejected));
        assert_eq!(apply(Function::Generate, 0), Ok(Some(Value::Int(-1))));
        assert_eq!(apply(Function::Generate, 0), Ok(Some(Value::Int(0))));
        assert_eq!(apply(Function::Write, 0), Err(Refusal::Rejected));
        let text = Operation::new(Function::Add, 1, Value::text("5"));
        assert_eq!(counter.apply(1, &text), Err(Refusal::Rejected));
    }
}
