//! Message logs with offsets.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tribunal_history::{Function, Operation, Value};

use super::list_size::ListSize;
use crate::Refusal;
use crate::machine::{Answer, StateMachine};

/// One log for each key. Its messages have the offsets 0, 1, 2 …
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Log {
    logs: BTreeMap<Value, (ListSize, Vec<Value>)>,
}

/// First offset and maximum number of messages that a poll requests. The argument is nil (all
/// messages), an offset, or a pair of offset and maximum.
fn poll_range(value: &Value) -> Option<(usize, usize)> {
    let whole = |value: &Value| match value {
        Value::Int(number) => usize::try_from(*number).ok(),
        _ => None,
    };
    match (value, value.as_pair()) {
        (Value::Nil, _) => Some((0, usize::MAX)),
        (_, Some((from, most))) => Some((whole(from)?, whole(most)?)),
        (from, None) => Some((whole(from)?, usize::MAX)),
    }
}

impl StateMachine for Log {
    fn apply(&mut self, _position: u64, operation: &Operation) -> Answer {
        let Operation { function: Function::Send, key, value } = operation else {
            return self.read(operation);
        };
        let size = self.logs.get(key).map_or_else(ListSize::default, |(size, _messages)| *size);
        let size = size.with(value)?;
        let log = self.logs.entry(key.clone()).or_default();
        log.0 = size;
        log.1.push(value.clone());
        Ok(Some(Value::Int(log.1.len() as i64 - 1)))
    }

    fn read(&self, operation: &Operation) -> Answer {
        let Function::Poll = operation.function else { return Err(Refusal::Rejected) };
        let (from, most) = poll_range(&operation.value).ok_or(Refusal::Rejected)?;
        let messages = self.logs.get(&operation.key).map_or(&[][..], |(_size, messages)| messages);
        let found = (0..).zip(messages).skip(from).take(most);
        let found = found.map(|(offset, message)| Value::pair(Value::Int(offset), message.clone()));
        Ok(Some(Value::List(found.collect())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_poll_returns_the_messages_from_an_offset() {
        let mut log = Log::default();
        for (offset, message) in (0..).zip([7, 8, 9]) {
            let send = Operation::new(Function::Send, 1, Value::Int(message));
            assert_eq!(log.apply(1, &send), Ok(Some(Value::Int(offset))));
        }
        let poll = |value| log.read(&Operation::new(Function::Poll, 1, value));
        let entries = |range: std::ops::Range<i64>| {
            let entry = |offset| Value::pair(Value::Int(offset), Value::Int(offset + 7));
            Ok(Some(Value::List(range.map(entry).collect())))
        };
        assert_eq!(poll(Value::Nil), entries(0..3));
        assert_eq!(poll(Value::Int(2)), entries(2..3));
        assert_eq!(poll(Value::Int(5)), entries(0..0));
        assert_eq!(poll(Value::pair(Value::Int(1), Value::Int(1))), entries(1..2));
        assert_eq!(poll(Value::Int(-1)), Err(Refusal::Rejected));
        assert_eq!(poll(Value::text("0")), Err(Refusal::Rejected));
    }
}
