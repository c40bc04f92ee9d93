//! Sets of values.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tribunal_history::{Function, Operation, Value};

use super::list_size::ListSize;
use crate::Refusal;
use crate::machine::{Answer, StateMachine, truth_value};

/// One set for each key. The map contains no empty sets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Set {
    sets: BTreeMap<Value, (ListSize, BTreeSet<Value>)>,
}

impl Set {
    fn add(&mut self, key: &Value, element: &Value) -> Result<bool, Refusal> {
        let held = self.sets.get(key);
        if held.is_some_and(|(_size, elements)| elements.contains(element)) {
            return Ok(false);
        }
        let size = held.map_or_else(ListSize::default, |(size, _elements)| *size).with(element)?;
        let set = self.sets.entry(key.clone()).or_default();
        set.0 = size;
        set.1.insert(element.clone());
        Ok(true)
    }

    fn remove(&mut self, key: &Value, element: &Value) -> bool {
        let Some((size, elements)) = self.sets.get_mut(key) else { return false };
        let was_there = elements.remove(element);
        if was_there {
            size.remove(element);
        }
        if elements.is_empty() {
            self.sets.remove(key);
        }
        was_there
    }
}

impl StateMachine for Set {
    /// An addition or removal returns whether it changed the set, so that a command applied twice
    /// becomes visible.
    fn apply(&mut self, _position: u64, operation: &Operation) -> Answer {
        let Operation { function, key, value } = operation;
        match function {
            Function::Add => self.add(key, value).map(|is_new| Some(truth_value(is_new))),
            Function::Remove => Ok(Some(truth_value(self.remove(key, value)))),
            _ => self.read(operation),
        }
    }

    fn read(&self, operation: &Operation) -> Answer {
        let elements = self.sets.get(&operation.key).map(|(_size, elements)| elements);
        match operation.function {
            Function::Contains => {
                Ok(Some(truth_value(elements.is_some_and(|held| held.contains(&operation.value)))))
            }
            Function::Read => {
                Ok(Some(Value::List(elements.into_iter().flatten().cloned().collect())))
            }
            _ => Err(Refusal::Rejected),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_set_answers_whether_it_changed() {
        let mut set = Set::default();
        let mut apply = |function, value| {
            set.apply(1, &Operation::new(function, 1, Value::Int(value))).unwrap().unwrap()
        };
        assert_eq!(apply(Function::Add, 5), truth_value(true));
        assert_eq!(apply(Function::Add, 5), truth_value(false));
        assert_eq!(apply(Function::Add, 3), truth_value(true));
        assert_eq!(apply(Function::Contains, 5), truth_value(true));
        assert_eq!(apply(Function::Contains, 6), truth_value(false));
        assert_eq!(apply(Function::Read, 0), Value::List([3, 5].map(Value::Int).into()));
        assert_eq!(apply(Function::Remove, 5), truth_value(true));
        assert_eq!(apply(Function::Remove, 5), truth_value(false));
        assert_eq!(apply(Function::Remove, 3), truth_value(true));
        assert_eq!(set, Set::default());
    }

    #[test]
    fn a_full_set_refuses_elements_unchanged() {
        let mut set = Set::default();
        let large = Value::text("x".repeat(crate::machine::VALUE_BYTES_MAX / 2));
        set.apply(1, &Operation::new(Function::Add, 1, large)).unwrap();
        let other = Value::text("y".repeat(crate::machine::VALUE_BYTES_MAX / 2));
        let refused = set.apply(2, &Operation::new(Function::Add, 1, other.clone()));
        assert_eq!(refused, Err(Refusal::Rejected));
        let is_there = set.read(&Operation::new(Function::Contains, 1, other));
        assert_eq!(is_there, Ok(Some(truth_value(false))));
    }
}
