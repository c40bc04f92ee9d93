//! Keys inside values, as Jepsen's `independent` writes them: `[key value]`.

use super::completion::repeats_its_argument;
use super::steps::are_steps;
use crate::operations::history::ByProcess;
use crate::{Event, EventKind, Function, History, ValueId, Values};

/// Evidence on whether the values of a history are pairs of key and value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum KeysInValues {
    /// Values contain no keys.
    Absent,
    /// Every value is a pair, and an operation shows that its first part is a key: a read that is
    /// invoked with `[1 nil]`, or a transaction `[1 [[:r 5 nil]]]`.
    Shown,
    /// Every value is a pair, but no operation shows whether its first part is a key.
    Possible,
    /// An operation shows keys, but the event at this position has no key, or not that of its
    /// invocation.
    Contradicted(u32),
}

impl KeysInValues {
    /// Examines the values of a history. O(events).
    pub fn of(history: &History) -> KeysInValues {
        let (events, values) = (history.events(), history.values());
        let has_key_field = |event: &Event| !event.key.is_nil();
        if events.first().is_none_or(has_key_field) {
            return KeysInValues::Absent;
        }
        let mut showing = events.iter().filter(|event| shows_key(event, values));
        let is_collection = |event: &Event| {
            let is_list = values.list(event.value).is_some_and(|members| members.len() != 2);
            event.kind == EventKind::Ok && is_list
        };
        let found = match first_without_key(history) {
            None if showing.next().is_some() => KeysInValues::Shown,
            None if events
                .iter()
                .all(|it| it.function.is_read() && values.pair(it.value).is_none()) =>
            {
                KeysInValues::Absent
            }
            None => KeysInValues::Possible,
            // A read that returns a whole collection: its elements may be pairs.
            Some(position) if is_collection(&events[position as usize]) => KeysInValues::Absent,
            // `[0 nil]` is also a poll from offset 0 without a limit.
            Some(position) if showing.any(|event| event.function != Function::Poll) => {
                KeysInValues::Contradicted(position)
            }
            Some(_) => KeysInValues::Absent,
        };
        let is_absent = found == KeysInValues::Absent || events.iter().any(has_key_field);
        if is_absent { KeysInValues::Absent } else { found }
    }
}

/// Splits each value `[key value]` of a history, as [`super::ReadOptions::keyed`] does. Call it if
/// [`KeysInValues::of`] finds keys that are shown or possible. O(events).
pub fn split_keys(history: &mut History) {
    let mut invoked: ByProcess<(ValueId, ValueId)> = ByProcess::default();
    for position in 0..history.len() {
        let event = history.events()[position];
        let pair = history.values().pair(event.value);
        let split = if event.kind == EventKind::Invoke {
            let split = pair.unwrap_or((ValueId::NIL, event.value));
            invoked.insert(event.process, split);
            split
        } else {
            let (key, argument) = invoked[&event.process];
            let is_ok = event.kind == EventKind::Ok;
            let result = match pair {
                Some((own, result)) if own == key => result,
                _ if is_ok => event.value,
                _ => ValueId::NIL,
            };
            let is_taken = result.is_nil() && (!is_ok || repeats_its_argument(event.function));
            (key, if is_taken { argument } else { result })
        };
        let event = &mut history.events_mut()[position];
        (event.key, event.value) = split;
    }
}

/// Returns true for an invocation whose value can only be a pair of key and argument.
fn shows_key(event: &Event, values: &Values) -> bool {
    if event.kind != EventKind::Invoke {
        return false;
    }
    let Some((key, argument)) = values.pair(event.value) else { return false };
    let is_transaction = || match event.function {
        // The two steps of `[[:send 1 2] [:poll]]` begin with text; a list of steps does not.
        Function::Txn => values
            .list(argument)
            .is_some_and(|steps| steps.first().is_none_or(|step| values.list(*step).is_some())),
        Function::Read | Function::Write => are_steps(argument, values),
        _ => false,
    };
    !key.is_nil() && ((has_no_argument(event.function) && argument.is_nil()) || is_transaction())
}

/// Position of the first event whose value is not a pair that begins with its operation's key. A
/// read without a result tells nothing, so it needs no key.
fn first_without_key(history: &History) -> Option<u32> {
    let values = history.values();
    let mut keys: ByProcess<ValueId> = ByProcess::default();
    let mut has_key = |event: &Event| match (event.kind, values.pair(event.value)) {
        (EventKind::Invoke, Some((key, argument))) => {
            keys.insert(event.process, key);
            match event.function {
                _ if key.is_nil() => false,
                // The argument of a cas is a pair even without a key.
                Function::Cas => values.pair(argument).is_some(),
                Function::Txn => shows_key(event, values),
                _ => !are_steps(event.value, values),
            }
        }
        (EventKind::Invoke, None) => false,
        (EventKind::Ok, Some((key, _))) => keys.get(&event.process) == Some(&key),
        // An acknowledgement, such as "OK", need not repeat the key.
        (EventKind::Ok, None) => event.value.is_nil() || repeats_its_argument(event.function),
        (EventKind::Fail | EventKind::Info, _) => true,
    };
    let mut bare_reads: ByProcess<u32> = ByProcess::default();
    for (position, event) in (0..).zip(history.events()) {
        match (event.kind, bare_reads.remove(&event.process)) {
            (EventKind::Invoke, _) if event.function.is_read() && event.value.is_nil() => {
                bare_reads.insert(event.process, position);
            }
            (EventKind::Ok, Some(invoked)) => return Some(invoked),
            _ if !has_key(event) => return Some(position),
            _ => {}
        }
    }
    None
}

/// Returns true for functions without an argument except the key.
const fn has_no_argument(function: Function) -> bool {
    matches!(
        function,
        Function::Read
            | Function::Get
            | Function::Dequeue
            | Function::Drain
            | Function::Generate
            | Function::Peek
            | Function::Pop
            | Function::Poll
            | Function::Acquire
            | Function::Release
    )
}
