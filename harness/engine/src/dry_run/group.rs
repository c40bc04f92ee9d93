//! Consumer group and transactions of the perfect system, on top of its logs.

use std::collections::BTreeMap;

use tribunal_history::{ErrorClass, Function, Operation, Outcome, Value};

/// Number of messages that a poll takes from each partition.
const POLLED_MAX: i64 = 4;

/// Performs an operation on one log.
type Logs<'a> = &'a dyn Fn(&Operation) -> Outcome;

#[derive(Default)]
pub(super) struct Group {
    /// Next offset in each partition that a member has subscribed to.
    positions: BTreeMap<Value, i64>,
    committed: BTreeMap<Value, Value>,
}

fn items(list: &Value) -> &[Value] {
    list.as_array().unwrap_or_default()
}

fn answer(outcome: Outcome) -> Value {
    if let Outcome::Ok(answer) = outcome { answer } else { Value::Nil }
}

impl Group {
    /// Performs an operation of the workload `broker` or `log`.
    pub(super) fn invoke(&mut self, operation: &Operation, logs: Logs<'_>) -> Outcome {
        let Operation { function, key, value } = operation;
        Outcome::Ok(match function.as_str() {
            "subscribe" | "assign" => {
                items(value)
                    .iter()
                    .for_each(|it| _ = self.positions.entry(it.clone()).or_default());
                value.clone()
            }
            "poll" if key.is_nil() && !self.positions.is_empty() => self.poll(logs),
            "commit" => {
                self.commit(value);
                value.clone()
            }
            "committed" => {
                let offsets =
                    self.committed.iter().map(|it| Value::pair(it.0.clone(), it.1.clone()));
                Value::List(offsets.collect())
            }
            "txn" if items(value).last().is_some_and(|it| *items(it) == [Value::text("abort")]) => {
                return Outcome::Fail(ErrorClass::Rejected);
            }
            "txn" | "send-many" => {
                Value::List(items(value).iter().map(|step| self.step(step, logs)).collect())
            }
            _ => return logs(operation),
        })
    }

    fn commit(&mut self, offsets: &Value) {
        let offsets = items(offsets).iter().filter_map(Value::as_pair);
        self.committed.extend(offsets.map(|it| (it.0.clone(), it.1.clone())));
    }

    fn step(&mut self, step: &Value, logs: Logs<'_>) -> Value {
        let (name, partition, message) = match items(step) {
            [name, partition, message] => (name, partition, message),
            [name] => return Value::pair(name.clone(), self.poll(logs)),
            // A commit. The time of a wait is no list of offsets.
            parts => {
                parts.iter().for_each(|offsets| self.commit(offsets));
                return step.clone();
            }
        };
        let offset =
            answer(logs(&Operation::new(Function::Send, partition.clone(), message.clone())));
        Value::List([name.clone(), partition.clone(), Value::pair(offset, message.clone())].into())
    }

    fn poll(&mut self, logs: Logs<'_>) -> Value {
        let poll = |(partition, position): (&Value, &mut i64)| {
            let range = Value::pair(Value::Int(*position), Value::Int(POLLED_MAX));
            let messages = answer(logs(&Operation::new(Function::Poll, partition.clone(), range)));
            let (Value::Int(last), _) = items(&messages).last()?.as_pair()? else { return None };
            *position = last + 1;
            Some(Value::pair(partition.clone(), messages))
        };
        Value::List(self.positions.iter_mut().filter_map(poll).collect())
    }
}
