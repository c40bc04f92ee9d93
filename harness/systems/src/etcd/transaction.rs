//! Transactions on etcd, which has no appends: the client reads all keys in one request, performs
//! the steps itself, and writes in a second request if none of the keys that it used has changed.

use std::collections::BTreeSet;

use serde_json::{Value as Json, json};
use tribunal_history::{ErrorClass, Function, Object, Operation, Outcome, Value};
use tribunal_nodes::machine::State;

use super::{encoded, error_text, found_value, refusal};
use crate::Remark;
use crate::http::Connection;

const PATH: &str = "/v3/kv/txn";

/// Performs a transaction. The result ends with etcd's revision as the commit time if it wrote.
///
/// # Errors
/// The outcome, if the connection broke.
pub(super) async fn perform(
    connection: &mut Connection,
    operation: &Operation,
    serializable: bool,
    remark: &mut Remark,
) -> Result<Outcome, Outcome> {
    let keys = keys(operation, |_| true);
    let range =
        |key| json!({ "request_range": { "key": encoded(key), "serializable": serializable } });
    let body = json!({ "success": keys.iter().map(range).collect::<Vec<_>>() });
    let answer = connection.request("POST", PATH, body.to_string().as_bytes()).await;
    let (status, answer) = answer
        .map_err(|error| remark.explain(Outcome::Fail(ErrorClass::ConnectionLost), &error))?;
    remark.error_text = error_text(status, &answer);
    let snapshot = serde_json::from_slice::<Json>(&answer).ok().filter(|_| status == 200);
    let Some((mut steps, commit)) = snapshot.and_then(|it| prepare(operation, &keys, &it)) else {
        return Ok(Outcome::Fail(ErrorClass::Rejected));
    };
    let Some(commit) = commit else { return Ok(Outcome::Ok(Value::List(steps.into()))) };
    let answer = connection.request("POST", PATH, commit.to_string().as_bytes()).await;
    let (status, answer) = answer
        .map_err(|error| remark.explain(Outcome::Info(ErrorClass::ConnectionLost), &error))?;
    remark.error_text = error_text(status, &answer);
    let Ok(answer) = serde_json::from_slice::<Json>(&answer) else {
        return Ok(Outcome::Info(ErrorClass::Protocol));
    };
    let revision = answer["header"]["revision"].as_str().and_then(|text| text.parse().ok());
    Ok(match revision {
        _ if status != 200 => refusal(&answer, false),
        None => Outcome::Info(ErrorClass::Protocol),
        Some(_) if answer["succeeded"] != true => {
            remark.error_text = Some("a key changed after it was read".into());
            Outcome::Fail(ErrorClass::Rejected)
        }
        Some(revision) => {
            steps.push(Value::pair(Value::text("commit"), Value::Int(revision)));
            Outcome::Ok(Value::List(steps.into()))
        }
    })
}

/// Keys of the steps whose names `is_wanted` accepts.
fn keys(operation: &Operation, is_wanted: fn(&str) -> bool) -> BTreeSet<Value> {
    let Value::List(steps) = &operation.value else { return BTreeSet::new() };
    let key = |step: &Value| match step {
        Value::List(parts) => match &parts[..] {
            [Value::Text(name), key, _] if is_wanted(name) => Some(key.clone()),
            _ => None,
        },
        _ => None,
    };
    steps.iter().filter_map(key).collect()
}

/// Steps with the values that they read in `snapshot`, which has the ranges of `all` keys, and the
/// request that commits their writes, if there are any.
fn prepare(
    operation: &Operation,
    all: &BTreeSet<Value>,
    snapshot: &Json,
) -> Option<(Vec<Value>, Option<Json>)> {
    let mut state = State::of(Object::MultiList);
    let (mut compare, depended_on) = (Vec::new(), keys(operation, |name| name != "w"));
    for (place, key) in all.iter().enumerate() {
        let range = snapshot["responses"].get(place)?.get("response_range")?;
        state.apply(0, &Operation::new(Function::Put, key.clone(), found_value(range)?)).ok()?;
        // A missing key has the revision 0.
        let revision = range["kvs"][0]["mod_revision"].as_str().unwrap_or("0");
        compare.extend(depended_on.contains(key).then(|| {
            json!({ "key": encoded(key), "target": "MOD", "result": "EQUAL", "mod_revision": revision })
        }));
    }
    let Value::List(steps) = state.apply(0, operation).ok()?? else { return None };
    let put = |key: Value| {
        let value = state.read(&Operation::new(Function::Get, key.clone(), Value::Nil)).ok()??;
        Some(json!({ "request_put": { "key": encoded(&key), "value": encoded(&value) } }))
    };
    let puts = keys(operation, |name| name != "r").into_iter().map(put);
    let puts: Vec<Json> = puts.collect::<Option<Vec<_>>>()?;
    let commit = (!puts.is_empty()).then(|| json!({ "compare": compare, "success": puts }));
    Some((steps.to_vec(), commit))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commit_depends_on_the_keys_that_were_read_or_appended_to() {
        let steps = json!([["append", 1, 8], ["r", 1, null], ["w", 2, 5], ["r", 3, null]]);
        let operation =
            Operation::new(Function::Txn, Value::Nil, serde_json::from_value(steps).unwrap());
        let list = |json: Json| encoded(&serde_json::from_value(json).unwrap());
        let first = json!({ "kvs": [{ "value": list(json!([7])), "mod_revision": "4" }] });
        let ranges = [first, json!({}), json!({})].map(|range| json!({ "response_range": range }));
        let all = keys(&operation, |_| true);
        let (steps, commit) = prepare(&operation, &all, &json!({ "responses": ranges })).unwrap();
        assert_eq!(steps[1].to_string(), "[\"r\" 1 [7 8]]");
        let commit = commit.unwrap();
        let revisions = commit["compare"].as_array().unwrap().iter().map(|it| &it["mod_revision"]);
        assert_eq!(revisions.collect::<Vec<_>>(), ["4", "0"]);
        assert_eq!(commit["success"][0]["request_put"]["value"], list(json!([7, 8])));
        assert!(prepare(&operation, &all, &json!({ "responses": [] })).is_none());
    }

    #[test]
    fn mutated_snapshots_are_used_or_refused() {
        let example = r#"{"responses":[
            {"response_range":{"kvs":[{"value":"WzEsMl0=","mod_revision":"4"}]}},
            {"response_range":{"kvs":[{"value":"Nw==","mod_revision":"2"}]}},
            {"response_range":{}}]}"#;
        let steps = json!([["append", 1, 8], ["r", 2, null], ["w", 3, 5]]);
        let operation =
            Operation::new(Function::Txn, Value::Nil, serde_json::from_value(steps).unwrap());
        let all = keys(&operation, |_| true);
        crate::mutator::mutate(&[example], 1_000, |answer| {
            serde_json::from_slice(answer).is_ok_and(|it| prepare(&operation, &all, &it).is_some())
        });
    }
}
