//! Replay of a store with watches: applies the changes, and compares every result with the store.

use std::collections::BTreeMap;

use tribunal_history::{Call, Completion, Function, Value, Values};

use super::{Refuted, require};

/// Change of the store: revision, key, and the value or nil.
type Event = [Value; 3];

fn items(value: &Value) -> &[Value] {
    if let Value::List(items) = value { items } else { &[] }
}

fn is_within(bounds: &[Value], key: &Value) -> bool {
    if let [low, high] = bounds { low <= key && key < high } else { true }
}

/// Checks that the calls of `changes`, each at its revision, give all results in real time.
pub(crate) fn replay(
    calls: &[Call],
    values: &Values,
    changes: &[(i64, usize)],
) -> Result<(), Refuted> {
    let mut changes = changes.to_vec();
    changes.sort_unstable();
    require(changes.is_sorted_by(|one, other| one.0 < other.0), "two changes have one revision")?;
    let (mut changed_at, mut log) = (vec![None; calls.len()], Vec::<Event>::new());
    for &(revision, number) in &changes {
        let call = &calls[number];
        let is_write = matches!(call.function, Function::Put | Function::Delete);
        let is_new = changed_at[number].replace(revision).is_none();
        require(
            is_write && is_new && call.completion != Completion::Fail,
            "a change has no write",
        )?;
        let value =
            if call.function == Function::Put { values.get(call.argument) } else { Value::Nil };
        log.push([Value::Int(revision), values.get(call.key), value]);
    }
    // Calls that saw the store at a revision, and the revision that each answer showed.
    let (mut views, mut shown) = (Vec::new(), vec![None; calls.len()]);
    for (number, call) in calls.iter().enumerate() {
        let Some(result) = call.result().map(|result| values.get(result)) else { continue };
        shown[number] = match (call.function, items(&result)) {
            (Function::Poll, [Value::Text(_), Value::Int(oldest)]) => oldest.checked_sub(1),
            (Function::Poll, events) => replay_poll(&values.get(call.argument), events, &log)?,
            (Function::Read, [Value::Int(revision), _])
            | (Function::Delete, [Value::Int(0), Value::Int(revision)]) => {
                require(changed_at[number].is_none(), "a delete without a key made a change")?;
                views.push((*revision, number));
                Some(*revision)
            }
            (_, [_, Value::Int(revision)]) if changed_at[number] == Some(*revision) => {
                Some(*revision)
            }
            _ => return Err(Refuted("a write has another revision")),
        };
    }
    views.sort_unstable();
    replay_views((calls, values), &log, &views)?;
    let mut ends: Vec<_> =
        calls.iter().zip(&shown).filter_map(|(call, it)| Some((call.completed, (*it)?))).collect();
    ends.sort_unstable();
    let (mut ends, mut floor) = (ends.into_iter().peekable(), None);
    for (number, call) in calls.iter().enumerate() {
        while let Some((_, revision)) = ends.next_if(|(end, _)| *end < call.invoked) {
            floor = floor.max(Some(revision));
        }
        let is_fresh = match (changed_at[number], shown[number]) {
            (Some(revision), _) => floor < Some(revision),
            (None, Some(revision)) => call.function == Function::Poll || floor <= Some(revision),
            (None, None) => true,
        };
        require(is_fresh, "a revision contradicts real time")?;
    }
    Ok(())
}

/// Checks that the events are the first ones that the poll asked for. Returns the last revision.
fn replay_poll(argument: &Value, events: &[Value], log: &[Event]) -> Result<Option<i64>, Refuted> {
    let (from, bounds) = items(argument).split_first().unwrap_or((argument, &[]));
    let later = log[log.partition_point(|event| event[0] < *from)..].iter();
    let due = later.filter(|event| is_within(bounds, &event[1])).take(events.len());
    require(due.map(|event| &event[..]).eq(events.iter().map(items)), "a watch has other events")?;
    Ok(match events.last().map(items) {
        Some([Value::Int(revision), ..]) => Some(*revision),
        _ => None,
    })
}

/// Applies the log, and compares each of the ascending `views` with the store at its revision.
fn replay_views(
    (calls, values): (&[Call], &Values),
    log: &[Event],
    views: &[(i64, usize)],
) -> Result<(), Refuted> {
    let (mut store, mut log) = (BTreeMap::<Value, [Value; 3]>::new(), log.iter().peekable());
    for view in views.iter().map(Some).chain([None]) {
        let is_due = |event: &&Event| view.is_none_or(|view| event[0] <= Value::Int(view.0));
        while let Some([revision, key, value]) = log.next_if(is_due).cloned() {
            match value.is_nil() {
                true => require(store.remove(&key).is_some(), "a delete finds no key")?,
                false => drop(store.insert(key.clone(), [key, value, revision])),
            }
        }
        let Some(call) = view.map(|(_, number)| &calls[*number]) else { break };
        if call.function == Function::Delete {
            require(!store.contains_key(&values.get(call.key)), "a delete misses its key")?;
            continue;
        }
        let (argument, result) =
            (values.get(call.argument), call.result().map(|it| values.get(it)));
        let mut rows: Vec<_> = result.iter().flat_map(|it| items(&items(it)[1])).cloned().collect();
        rows.sort_by_key(Value::clone);
        let due = store.values().filter(|row| is_within(items(&argument), &row[0]));
        require(due.map(|row| &row[..]).eq(rows.iter().map(items)), "a range has other rows")?;
    }
    Ok(())
}
