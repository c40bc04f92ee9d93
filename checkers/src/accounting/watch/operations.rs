//! Reads the calls of a store with watches.

use std::collections::BTreeMap;
use std::ops::Range;

use tribunal_history::{Call, Function, Value, ValueId};

use crate::Malformed;
use crate::accounting::key_calls::KeyCalls;

/// Change of one key, as an event, a row or an answer reports it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Change {
    pub revision: i64,
    /// Place of the key among all keys, in ascending order.
    pub key: usize,
    /// Nil for a delete.
    pub value: ValueId,
}

/// Call with its result. Reads and polls without one have no rows and no events.
pub(super) enum Operation {
    /// Put, or delete if the value is nil.
    Write {
        key: usize,
        value: ValueId,
        revision: Option<i64>,
    },
    /// Read of these keys, or a delete that did not find its key.
    Range {
        keys: Range<usize>,
        revision: i64,
        rows: Vec<Change>,
    },
    Poll {
        keys: Range<usize>,
        from: i64,
        events: Vec<Change>,
    },
    /// Poll whose events are gone up to this revision.
    Compacted {
        last: i64,
    },
    Unanswered,
}

/// The operation of each call.
pub(super) struct Operations<'a> {
    pub key_calls: KeyCalls<'a>,
    pub all: Vec<Operation>,
    /// Keys in ascending order.
    pub keys: Vec<Value>,
    /// Call of each put, by key and value.
    pub puts: BTreeMap<(usize, ValueId), usize>,
    /// For each call, the highest revision that was shown before it began, and the call that did.
    pub floors: Vec<Option<(i64, usize)>>,
}

impl<'a> Operations<'a> {
    pub(super) fn of(key_calls: KeyCalls<'a>) -> Result<Operations<'a>, Malformed> {
        let values = key_calls.values();
        let mut ids: Vec<ValueId> =
            key_calls.calls.iter().flat_map(|it| keys_of(key_calls, it)).collect();
        ids.sort_unstable();
        ids.dedup();
        let mut keys: Vec<Value> = ids.into_iter().map(|key| values.get(key)).collect();
        keys.sort_by_key(Value::clone);
        let (all, puts, floors) = (Vec::new(), BTreeMap::new(), Vec::new());
        let mut operations = Operations { key_calls, all, keys, puts, floors };
        for (number, call) in key_calls.calls.iter().enumerate() {
            let operation = operations.read(call)?;
            if let Operation::Write { key, value, .. } = operation
                && !value.is_nil()
                && operations.puts.insert((key, value), number).is_some()
            {
                return Err(
                    key_calls.bad_argument(call, "a value that no other put gives this key")
                );
            }
            operations.all.push(operation);
        }
        let mut floor = None;
        operations.floors = vec![None; key_calls.calls.len()];
        for point in key_calls.points() {
            let number = point.call as usize;
            if point.event == key_calls.calls[number].invoked {
                operations.floors[number] = floor;
            } else if let Some(revision) = operations.all[number].revision() {
                floor = floor.filter(|(known, _)| *known >= revision).or(Some((revision, number)));
            }
        }
        Ok(operations)
    }

    fn read(&self, call: &Call) -> Result<Operation, Malformed> {
        let (key_calls, values) = (self.key_calls, self.key_calls.values());
        let answer = |wanted| {
            let pair =
                |result| values.pair(result).ok_or_else(|| key_calls.bad_result(call, wanted));
            call.result().map(pair).transpose()
        };
        let number =
            |id, wanted| key_calls.int(id).ok_or_else(|| key_calls.bad_result(call, wanted));
        Ok(match call.function {
            Function::Put if call.argument.is_nil() => {
                return Err(key_calls.bad_argument(call, "a value"));
            }
            Function::Put => {
                let wanted = "a pair [value revision]";
                let revision = answer(wanted)?.map(|(_, it)| number(it, wanted)).transpose()?;
                Operation::Write { key: self.place(call.key), value: call.argument, revision }
            }
            Function::Delete => {
                let (wanted, key, value) =
                    ("a pair [count revision]", self.place(call.key), ValueId::NIL);
                let Some((count, revision)) = answer(wanted)? else {
                    return Ok(Operation::Write { key, value, revision: None });
                };
                match (number(count, wanted)?, number(revision, wanted)?) {
                    (0, revision) => {
                        Operation::Range { keys: key..key + 1, revision, rows: Vec::new() }
                    }
                    (1, revision) => Operation::Write { key, value, revision: Some(revision) },
                    _ => return Err(key_calls.bad_result(call, "the count 0 or 1")),
                }
            }
            Function::Read => {
                let bounds =
                    if call.argument.is_nil() { Some(&[][..]) } else { values.list(call.argument) };
                let keys = bounds.and_then(|bounds| self.range(call, bounds));
                let keys = keys
                    .ok_or_else(|| key_calls.bad_argument(call, "nil or [low high], and no key"))?;
                let wanted = "[revision rows], with rows [key value revision]";
                let Some((revision, rows)) = answer(wanted)? else {
                    return Ok(Operation::Unanswered);
                };
                let rows = self
                    .changes(rows, [2, 0, 1])
                    .filter(|rows| rows.iter().all(|row| !row.value.is_nil()));
                let rows = rows.ok_or_else(|| key_calls.bad_result(call, wanted))?;
                Operation::Range { keys, revision: number(revision, wanted)?, rows }
            }
            Function::Poll => {
                let parts =
                    values.list(call.argument).unwrap_or(std::slice::from_ref(&call.argument));
                let start = parts
                    .split_first()
                    .and_then(|(from, bounds)| key_calls.int(*from).zip(self.range(call, bounds)));
                let wanted = "a revision or [revision low high], and no key";
                let (from, keys) = start.ok_or_else(|| key_calls.bad_argument(call, wanted))?;
                let Some(result) = call.result() else { return Ok(Operation::Unanswered) };
                if let Some((word, oldest)) = values.pair(result)
                    && values.text(word) == Some("compacted")
                {
                    let wanted = "[\"compacted\" revision] with a later revision than it asks for";
                    return match number(oldest, wanted)? {
                        oldest if oldest > from => Ok(Operation::Compacted { last: oldest - 1 }),
                        _ => Err(key_calls.bad_result(call, wanted)),
                    };
                }
                let events = self.changes(result, [0, 1, 2]);
                let wanted = "a list of events [revision key value]";
                Operation::Poll {
                    keys,
                    from,
                    events: events.ok_or_else(|| key_calls.bad_result(call, wanted))?,
                }
            }
            _ => return Err(key_calls.unsupported(call, "store with watches")),
        })
    }

    /// Number of keys below this one.
    fn place(&self, key: ValueId) -> usize {
        let key = self.key_calls.values().get(key);
        self.keys.partition_point(|other| *other < key)
    }

    fn range(&self, call: &Call, bounds: &[ValueId]) -> Option<Range<usize>> {
        match *bounds {
            _ if !call.key.is_nil() => None,
            [] => Some(0..self.keys.len()),
            [low, high] => Some(self.place(low)..self.place(high).max(self.place(low))),
            _ => None,
        }
    }

    /// Reads a list of triples that have revision, key and value at these places.
    fn changes(&self, list: ValueId, [revision, key, value]: [usize; 3]) -> Option<Vec<Change>> {
        let values = self.key_calls.values();
        let change = |triple: &ValueId| {
            let parts = values.list(*triple).filter(|parts| parts.len() == 3)?;
            let revision = self.key_calls.int(parts[revision])?;
            Some(Change { revision, key: self.place(parts[key]), value: parts[value] })
        };
        if list.is_nil() {
            Some(Vec::new())
        } else {
            values.list(list)?.iter().map(change).collect::<Option<Vec<_>>>()
        }
    }

    /// Text such as `the put of 5 to key 1 at revision 7`.
    pub(super) fn text(&self, Change { revision, key, value }: Change) -> String {
        let what = match value.is_nil() {
            true => "the delete of".to_owned(),
            false => format!("the put of {} to", self.key_calls.show(value)),
        };
        format!("{what} {} at revision {revision}", self.key_text(key))
    }

    pub(super) fn key_text(&self, key: usize) -> String {
        let id = self.key_calls.values().find(&self.keys[key]).unwrap_or(ValueId::NIL);
        format!("key {}", self.key_calls.show(id))
    }

    pub(super) fn events(&self) -> u64 {
        let count =
            |it: &Operation| if let Operation::Poll { events, .. } = it { events.len() } else { 0 };
        self.all.iter().map(count).sum::<usize>() as u64
    }

    pub(super) fn rows(&self) -> u64 {
        let count =
            |it: &Operation| if let Operation::Range { rows, .. } = it { rows.len() } else { 0 };
        self.all.iter().map(count).sum::<usize>() as u64
    }

    /// Number of reads with a result.
    pub(super) fn ranges(&self) -> u64 {
        let is_read = |call: &&Call| call.function == Function::Read && call.result().is_some();
        self.key_calls.calls.iter().filter(is_read).count() as u64
    }
}

impl Operation {
    /// Revision that the store had reached when it answered.
    pub(super) fn revision(&self) -> Option<i64> {
        match self {
            Operation::Write { revision, .. } => *revision,
            Operation::Range { revision, .. } => Some(*revision),
            Operation::Poll { events, .. } => events.iter().map(|event| event.revision).max(),
            Operation::Compacted { last } => Some(*last),
            Operation::Unanswered => None,
        }
    }
}

/// Keys that a call writes or returns.
fn keys_of(key_calls: KeyCalls<'_>, call: &Call) -> Vec<ValueId> {
    let (values, result) = (key_calls.values(), call.result().unwrap_or(ValueId::NIL));
    let (list, place) = match call.function {
        Function::Poll => (result, 1),
        Function::Read => (values.pair(result).map_or(ValueId::NIL, |(_, rows)| rows), 0),
        _ => return vec![call.key],
    };
    let triples = values.list(list).unwrap_or_default().iter().filter_map(|it| values.list(*it));
    triples.filter_map(|parts| parts.get(place).copied()).collect()
}
