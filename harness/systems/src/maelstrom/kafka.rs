//! Messages of the workload `kafka`.

use serde_json::{Map, Value as Json, json};
use tribunal_cluster::Body;
use tribunal_history::{Operation, Value};

use super::request::{from_json, list_from_json, to_json};

fn items(list: &Value) -> &[Value] {
    if let Value::List(items) = list { items } else { &[] }
}

/// Keys that an operation without a key of its own names, alone or with offsets.
fn keys(operation: &Operation) -> impl Iterator<Item = &Value> {
    items(&operation.value).iter().map(|it| it.as_pair().map_or(it, |(key, _)| key))
}

/// Offsets of a poll or a commit. Keys are numbers in the history, and text in messages.
fn offsets(operation: &Operation) -> Map<String, Json> {
    let entry = |(key, offset): (&Value, &Value)| (key.to_string(), to_json(offset));
    if operation.key.is_nil() {
        return items(&operation.value).iter().filter_map(Value::as_pair).map(entry).collect();
    }
    let from = operation.value.as_pair().map_or(&Value::Int(0), |(from, _)| from);
    Map::from_iter([entry((&operation.key, from))])
}

pub(super) fn request(operation: &Operation) -> Json {
    match operation.function.as_str() {
        "send" => {
            let (key, message) = (operation.key.to_string(), to_json(&operation.value));
            json!({ "type": "send", "key": key, "msg": message })
        }
        "commit" => json!({ "type": "commit_offsets", "offsets": offsets(operation) }),
        "committed" => {
            let keys: Vec<_> = keys(operation).map(Value::to_string).collect();
            json!({ "type": "list_committed_offsets", "keys": keys })
        }
        _ => json!({ "type": "poll", "offsets": offsets(operation) }),
    }
}

pub(super) fn result(operation: &Operation, answer: &Body) -> Option<Value> {
    let map = |field: &str| answer.get(field).filter(|it| it.is_object() || it.is_null());
    let offset = |it: &Json| it.as_i64().map(Value::Int);
    // A key without messages or without an offset may be left out.
    let by_key = |map: &Json, read: &dyn Fn(&Json) -> Option<Value>| {
        let found = keys(operation).map(|key| (key, &map[key.to_string()]));
        let found = found.filter(|(_, value)| !value.is_null());
        let pairs = found.map(|(key, value)| Some(Value::pair(key.clone(), read(value)?)));
        Some(Value::List(pairs.collect::<Option<Vec<_>>>()?.into()))
    };
    match operation.function.as_str() {
        "send" => Some(Value::pair(from_json(answer.get("offset")?), operation.value.clone())),
        "commit" => Some(operation.value.clone()),
        "committed" => by_key(map("offsets")?, &offset),
        _ if operation.key.is_nil() => by_key(map("msgs")?, &list_from_json),
        _ => list_from_json(&map("msgs")?[operation.key.to_string()]),
    }
}
