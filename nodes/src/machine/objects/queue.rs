//! First-in, first-out queues.

use std::collections::{BTreeMap, VecDeque};

use serde::{Deserialize, Serialize};
use tribunal_history::{Function, Operation, Value};

use super::list_size::ListSize;
use crate::Refusal;
use crate::machine::{Answer, StateMachine};

/// One queue for each key. The map contains no empty queues.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Queue {
    queues: BTreeMap<Value, (ListSize, VecDeque<Value>)>,
}

impl Queue {
    fn enqueue(&mut self, key: &Value, value: &Value) -> Answer {
        // Nil cannot be an element, because a dequeue from an empty queue returns nil.
        if value.is_nil() {
            return Err(Refusal::Rejected);
        }
        let size = self.queues.get(key).map_or_else(ListSize::default, |(size, _elements)| *size);
        let size = size.with(value)?;
        let queue = self.queues.entry(key.clone()).or_default();
        queue.0 = size;
        queue.1.push_back(value.clone());
        Ok(None)
    }

    fn dequeue(&mut self, key: &Value) -> Value {
        let Some((size, elements)) = self.queues.get_mut(key) else { return Value::Nil };
        let first = elements.pop_front().unwrap_or_default();
        size.remove(&first);
        if elements.is_empty() {
            self.queues.remove(key);
        }
        first
    }
}

impl StateMachine for Queue {
    fn apply(&mut self, _position: u64, operation: &Operation) -> Answer {
        let Operation { function, key, value } = operation;
        match function {
            Function::Enqueue => self.enqueue(key, value),
            Function::Dequeue => Ok(Some(self.dequeue(key))),
            Function::Drain => {
                let (_size, elements) = self.queues.remove(key).unwrap_or_default();
                Ok(Some(Value::List(elements.into_iter().collect())))
            }
            _ => self.read(operation),
        }
    }

    fn read(&self, operation: &Operation) -> Answer {
        let Function::Peek = operation.function else { return Err(Refusal::Rejected) };
        let elements = self.queues.get(&operation.key).map(|(_size, elements)| elements);
        Ok(Some(elements.and_then(VecDeque::front).cloned().unwrap_or_default()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn elements_leave_in_the_order_of_arrival() {
        let mut queue = Queue::default();
        let mut apply =
            |function, value| queue.apply(1, &Operation::new(function, 1, value)).unwrap();
        for number in 1..=4 {
            assert_eq!(apply(Function::Enqueue, Value::Int(number)), None);
        }
        assert_eq!(apply(Function::Dequeue, Value::Nil), Some(Value::Int(1)));
        assert_eq!(apply(Function::Peek, Value::Nil), Some(Value::Int(2)));
        let rest = [2, 3, 4].map(Value::Int);
        assert_eq!(apply(Function::Drain, Value::Nil), Some(Value::List(rest.into())));
        assert_eq!(apply(Function::Dequeue, Value::Nil), Some(Value::Nil));
        assert_eq!(queue, Queue::default());
    }

    #[test]
    fn nil_cannot_be_enqueued() {
        let enqueue = Operation::new(Function::Enqueue, 1, Value::Nil);
        assert_eq!(Queue::default().apply(1, &enqueue), Err(Refusal::Rejected));
    }
}
