//! Maps, registers, and transactions over several keys.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tribunal_history::{Function, Operation, Value};

use crate::Refusal;
use crate::machine::state::bytes;
use crate::machine::{Answer, StateMachine, VALUE_BYTES_MAX};

/// Map from keys to values; each key also serves as a register. Writing nil to a key removes it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Map {
    values: BTreeMap<Value, Value>,
}

impl StateMachine for Map {
    /// Takes O(log n) time; an append also takes time linear in the length of the text.
    fn apply(&mut self, _position: u64, operation: &Operation) -> Answer {
        let Operation { function, key, value } = operation;
        match function {
            Function::Write | Function::Put => self.put(key, value.clone()),
            Function::Delete => self.put(key, Value::Nil),
            Function::Append => return self.append(key, value),
            Function::Txn => return self.transaction(value),
            Function::Cas => {
                let (expected, new) = value.as_pair().ok_or(Refusal::Rejected)?;
                let before = self.get(key);
                if before == *expected {
                    self.put(key, new.clone());
                }
                return Ok(Some(Value::pair(before, new.clone())));
            }
            _ => return self.read(operation),
        }
        Ok(None)
    }

    fn read(&self, operation: &Operation) -> Answer {
        match operation.function {
            Function::Read | Function::Get => Ok(Some(self.get(&operation.key))),
            _ => Err(Refusal::Rejected),
        }
    }
}

impl Map {
    /// Value of a key; nil if the key does not exist. Takes O(log n) time.
    pub fn get(&self, key: &Value) -> Value {
        self.values.get(key).cloned().unwrap_or_default()
    }

    fn put(&mut self, key: &Value, value: Value) {
        if value.is_nil() {
            self.values.remove(key);
        } else {
            self.values.insert(key.clone(), value);
        }
    }

    /// Executes all steps atomically. The answer repeats the steps with the values read.
    fn transaction(&mut self, steps: &Value) -> Answer {
        let Value::List(steps) = steps else { return Err(Refusal::Rejected) };
        let mut written: BTreeMap<&Value, Value> = BTreeMap::new();
        let mut answer = Vec::with_capacity(steps.len());
        for asked in &**steps {
            let (name, access, key, value) = parse_step(asked).ok_or(Refusal::Rejected)?;
            let current = || written.get(key).map_or_else(|| self.get(key), Value::clone);
            let next = match access {
                Access::Read => {
                    answer.push(Value::List([name.clone(), key.clone(), current()].into()));
                    continue;
                }
                Access::Write => value.clone(),
                Access::Append => with_element(&current(), value).ok_or(Refusal::Rejected)?,
            };
            written.insert(key, next);
            answer.push(asked.clone());
        }
        let answer = Value::List(answer.into());
        if bytes(&answer) > VALUE_BYTES_MAX {
            return Err(Refusal::Rejected);
        }
        for (key, value) in written {
            self.put(key, value);
        }
        Ok(Some(answer))
    }

    fn append(&mut self, key: &Value, value: &Value) -> Answer {
        let Value::Text(suffix) = value else { return Err(Refusal::Rejected) };
        let text = match self.values.get(key) {
            None => suffix.clone(),
            Some(Value::Text(text)) => [&**text, &**suffix].concat().into(),
            Some(_) => return Err(Refusal::Rejected),
        };
        if text.len() > VALUE_BYTES_MAX {
            return Err(Refusal::Rejected);
        }
        self.put(key, Value::Text(text));
        Ok(None)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    Read,
    Write,
    Append,
}

/// List with one more element; `None` if `list` is neither a list nor nil, or would be too long.
pub(crate) fn with_element(list: &Value, element: &Value) -> Option<Value> {
    let before = match list {
        Value::Nil => &[][..],
        Value::List(elements) => elements,
        Value::Int(_) | Value::Text(_) => return None,
    };
    let longer = Value::List(before.iter().chain([element]).cloned().collect());
    (bytes(&longer) <= VALUE_BYTES_MAX).then_some(longer)
}

/// Parses a step of a transaction: `["r" key nil]`, `["w" key value]` or `["append" key element]`.
pub(crate) fn parse_step(value: &Value) -> Option<(&Value, Access, &Value, &Value)> {
    let Value::List(parts) = value else { return None };
    let [name, key, value] = &parts[..] else { return None };
    let Value::Text(text) = name else { return None };
    let access = match &**text {
        "r" | "read" => Access::Read,
        "w" | "write" => Access::Write,
        "append" => Access::Append,
        _ => return None,
    };
    Some((name, access, key, value))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn int(number: i64) -> Value {
        Value::Int(number)
    }

    fn apply(map: &mut Map, function: Function, value: Value) -> Answer {
        map.apply(1, &Operation::new(function, 1, value))
    }

    #[test]
    fn writing_nil_removes_the_key() {
        let mut map = Map::default();
        apply(&mut map, Function::Put, int(5)).unwrap();
        assert_eq!(map.get(&int(1)), int(5));
        apply(&mut map, Function::Put, Value::Nil).unwrap();
        assert_eq!(map, Map::default());
        apply(&mut map, Function::Put, int(5)).unwrap();
        assert_eq!(apply(&mut map, Function::Delete, Value::Nil), Ok(None));
        assert_eq!(map, Map::default());
    }

    #[test]
    fn cas_returns_the_previous_value() {
        let mut map = Map::default();
        let mut cas = |expected, value: Value| {
            let done = apply(&mut map, Function::Cas, Value::pair(expected, value.clone()));
            let done = done.unwrap().unwrap();
            let (seen, new) = done.as_pair().unwrap();
            assert_eq!(*new, value);
            seen.clone()
        };
        assert_eq!(cas(Value::Nil, int(3)), Value::Nil);
        assert_eq!(cas(int(2), int(4)), int(3));
        assert_eq!(cas(int(3), Value::Nil), int(3));
        assert_eq!(map.get(&int(1)), Value::Nil);
        assert_eq!(apply(&mut map, Function::Cas, int(1)), Err(Refusal::Rejected));
    }

    #[test]
    fn append_accepts_only_text_up_to_the_limit() {
        let mut map = Map::default();
        let rejected = Err(Refusal::Rejected);
        assert_eq!(apply(&mut map, Function::Append, int(1)), rejected);
        apply(&mut map, Function::Append, Value::text("a,")).unwrap();
        apply(&mut map, Function::Append, Value::text("b,")).unwrap();
        assert_eq!(map.get(&int(1)), Value::text("a,b,"));
        let large = "x".repeat(VALUE_BYTES_MAX);
        assert_eq!(apply(&mut map, Function::Append, Value::text(large)), rejected);
        apply(&mut map, Function::Put, int(7)).unwrap();
        assert_eq!(apply(&mut map, Function::Append, Value::text("c,")), rejected);
        assert_eq!(map.get(&int(1)), int(7));
    }

    #[test]
    fn a_transaction_reads_its_own_writes_and_is_atomic() {
        let mut map = Map::default();
        let step =
            |name: &str, key, value| Value::List([Value::text(name), int(key), value].into());
        let mut run = |steps: Vec<Value>| apply(&mut map, Function::Txn, Value::List(steps.into()));
        let write = step("w", 1, int(5));
        let answer = run(vec![step("r", 1, Value::Nil), write.clone(), step("r", 1, Value::Nil)]);
        let expected = vec![step("r", 1, Value::Nil), write, step("r", 1, int(5))];
        assert_eq!(answer, Ok(Some(Value::List(expected.into()))));
        let refused = run(vec![step("w", 1, int(6)), step("add", 1, int(1))]);
        assert_eq!(refused, Err(Refusal::Rejected));
        assert_eq!(map.get(&int(1)), int(5));
    }
}
