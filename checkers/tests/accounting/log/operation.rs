//! Operations on a log as plain data, and their events in every notation of the manual.

use tribunal_history::{EventKind, Value};

pub(crate) const PARTITIONS: usize = 2;

/// Partition, and offset and value of each message.
pub(crate) type Batch = (usize, Vec<(i64, i64)>);

/// Partition that a poll with a key reads, and the offset that it asks for.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Asked {
    pub(crate) partition: usize,
    pub(crate) from: Option<i64>,
    pub(crate) most: Option<i64>,
}

#[derive(Clone, Debug)]
pub(crate) enum Step {
    Send {
        partition: usize,
        value: i64,
        offset: Option<i64>,
    },
    /// `asked` is `None` for a poll of all partitions, and `answer` if the client has none.
    Poll {
        asked: Option<Asked>,
        answer: Option<Vec<Batch>>,
    },
    Assign(Vec<usize>),
    Subscribe,
    Crash,
}

/// An operation. Only sends and polls of all partitions share one with other steps.
#[derive(Clone, Debug)]
pub(crate) struct Op {
    pub(crate) process: u32,
    pub(crate) invoked: u32,
    pub(crate) ended: u32,
    pub(crate) outcome: EventKind,
    pub(crate) steps: Vec<Step>,
    /// Bits that choose between equivalent notations. With 0, `log-linearizable` can read it.
    pub(crate) form: u64,
}

/// Process, type, function, key and value.
pub(crate) type Event = (u32, EventKind, &'static str, Value, Value);

/// Names of the partitions, and the form of a map from them.
#[derive(Clone, Copy)]
pub(crate) struct Notation {
    pub(crate) name: fn(usize) -> Value,
    pub(crate) map: fn(Vec<Value>) -> Value,
}

pub(crate) fn list(items: impl IntoIterator<Item = Value>) -> Value {
    Value::List(items.into_iter().collect())
}

fn messages(batch: &Batch) -> Value {
    list(batch.1.iter().map(|(offset, value)| Value::pair(Value::Int(*offset), Value::Int(*value))))
}

impl Notation {
    /// Events of the operations, in order.
    pub(crate) fn events(self, ops: &[Op]) -> Vec<Event> {
        let mut events = Vec::new();
        for op in ops {
            let (function, key, argument, result) = self.with_key(op).unwrap_or(self.micros(op));
            events.push((
                op.invoked,
                (op.process, EventKind::Invoke, function, key.clone(), argument),
            ));
            events.push((op.ended, (op.process, op.outcome, function, key, result)));
        }
        events.sort_by_key(|(time, _)| *time);
        events.into_iter().map(|(_, event)| event).collect()
    }

    fn batches(self, batches: &[Batch]) -> Value {
        (self.map)(batches.iter().map(|it| Value::pair((self.name)(it.0), messages(it))).collect())
    }

    /// Function, key, argument and result without micro-operations, if the form asks for that.
    fn with_key(self, op: &Op) -> Option<(&'static str, Value, Value, Value)> {
        let (is_ok, is_other) = (op.outcome == EventKind::Ok, op.form & 2 != 0);
        let is_plain = op.form & 1 == 0;
        let (function, key, argument, result) = match &op.steps[..] {
            [Step::Send { partition, value, offset }]
                if is_plain && (is_ok || offset.is_none()) =>
            {
                let result = match is_other {
                    true => Value::pair(offset.map_or(Value::Nil, Value::Int), Value::Int(*value)),
                    false => Value::Int(offset.unwrap_or(*value)),
                };
                ("send", (self.name)(*partition), Value::Int(*value), result)
            }
            [Step::Poll { asked: Some(asked), answer }] => {
                let from = asked.from.map_or(Value::Nil, Value::Int);
                let argument =
                    asked.most.map_or(from.clone(), |it| Value::pair(from, Value::Int(it)));
                let batch = answer.iter().flatten().find(|batch| !is_other || !batch.1.is_empty());
                ("poll", (self.name)(asked.partition), argument, batch.map_or(Value::Nil, messages))
            }
            [Step::Poll { answer, .. }] if is_plain && (is_ok || answer.is_none()) => {
                ("poll", Value::Nil, Value::Nil, self.batches(answer.as_deref().unwrap_or(&[])))
            }
            [Step::Assign(partitions)] => {
                let names = list(partitions.iter().copied().map(self.name));
                ("assign", Value::Nil, names.clone(), names)
            }
            [Step::Subscribe] => ("subscribe", Value::Nil, list([(self.name)(0)]), Value::Nil),
            [Step::Crash] => ("crash", Value::Nil, Value::Nil, Value::Nil),
            _ => return None,
        };
        Some((function, key, argument.clone(), if is_ok { result } else { argument }))
    }

    fn micros(self, op: &Op) -> (&'static str, Value, Value, Value) {
        let (mut asked, mut answered, mut names) = (Vec::new(), Vec::new(), Vec::new());
        for step in &op.steps {
            if let Step::Send { partition, value, offset } = step {
                let send = |value| list([Value::text("send"), (self.name)(*partition), value]);
                let value = Value::Int(*value);
                asked.push(send(value.clone()));
                answered.push(send(match offset {
                    None if op.form & 2 == 0 => value,
                    _ => Value::pair(offset.map_or(Value::Nil, Value::Int), value),
                }));
                names.push("send");
            } else if let Step::Poll { answer, .. } = step {
                let batches = answer.as_ref().map(|batches| self.batches(batches));
                asked.push(list([Value::text("poll")]));
                answered.push(list([Value::text("poll")].into_iter().chain(batches)));
                names.push("poll");
            }
        }
        names.dedup();
        let function = if names.len() == 1 && op.form & 4 == 0 { names[0] } else { "txn" };
        (function, Value::Nil, list(asked), list(answered))
    }
}
