//! Locks with fencing tokens: each acquisition gets a greater token than all earlier ones.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tribunal_history::{Function, Operation, Value};

use crate::Refusal;
use crate::machine::{Answer, StateMachine, truth_value};

/// One lock for each key. The map contains only held locks.
///
/// The argument of an operation is the id of the client ([`crate::machine::asked_by`]). The fencing
/// token is the position of the acquisition in the replicated log, so tokens increase.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Lock {
    holders: BTreeMap<Value, Value>,
}

impl StateMachine for Lock {
    fn apply(&mut self, position: u64, operation: &Operation) -> Answer {
        let Operation { function, key, value: client } = operation;
        if client.is_nil() {
            return Err(Refusal::Rejected);
        }
        match function {
            Function::Acquire if self.holders.contains_key(key) => Ok(Some(truth_value(false))),
            Function::Acquire => {
                self.holders.insert(key.clone(), client.clone());
                Ok(Some(Value::Int(position as i64)))
            }
            Function::Release if self.holders.get(key) == Some(client) => {
                self.holders.remove(key);
                Ok(Some(truth_value(true)))
            }
            Function::Release => Ok(Some(truth_value(false))),
            _ => self.read(operation),
        }
    }

    fn read(&self, _operation: &Operation) -> Answer {
        Err(Refusal::Rejected)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_holder_can_release_a_lock() {
        let mut lock = Lock::default();
        let mut apply = |position, function, client| {
            let operation = Operation::new(function, 1, Value::Int(client));
            lock.apply(position, &operation).unwrap().unwrap()
        };
        assert_eq!(apply(3, Function::Acquire, 1), Value::Int(3));
        assert_eq!(apply(4, Function::Acquire, 2), truth_value(false));
        assert_eq!(apply(5, Function::Acquire, 1), truth_value(false), "a lock is not reentrant");
        assert_eq!(apply(6, Function::Release, 2), truth_value(false));
        assert_eq!(apply(7, Function::Release, 1), truth_value(true));
        assert_eq!(apply(8, Function::Acquire, 2), Value::Int(8));
    }

    #[test]
    fn an_operation_without_client_is_refused() {
        let acquire = Operation::new(Function::Acquire, 1, Value::Nil);
        assert_eq!(Lock::default().apply(1, &acquire), Err(Refusal::Rejected));
    }
}
