//! Workloads of Maelstrom's protocol, as operations of Tribunal.

use serde_json::{Value as Json, json};
use tribunal_cluster::Body;
use tribunal_history::{Function, Object, Operation, Outcome, Promise, UserMix, Value};

use super::kafka;
use super::request::{NO_SUCH_KEY, error_code, error_outcome, from_json, list_from_json, to_json};

/// A workload: operations and the messages for them.
#[derive(Debug)]
pub(super) struct MaelstromWorkload {
    /// Name, as in `--workload`.
    pub(super) name: &'static str,
    pub(super) object: Object,
    functions: &'static [(Function, u32)],
    /// Number of operations on a key before the next key is used; 0 for one key.
    operations: u32,
    /// Number of different values.
    values: Option<u32>,
    /// Promise that the nodes must keep.
    pub(super) promise: Promise,
    /// Body of the request for an operation.
    request: fn(&Operation) -> Json,
    /// Result of an operation, from its answer; `None` if the answer lacks the result.
    result: fn(&Operation, &Body) -> Option<Value>,
}

/// Result of an operation whose answer contains no result: the value of the operation itself.
fn unchanged(operation: &Operation, _answer: &Body) -> Option<Value> {
    Some(operation.value.clone())
}

/// Result of an operation on a counter or register: for a read, the field `value` of the answer.
fn value(operation: &Operation, answer: &Body) -> Option<Value> {
    match operation.function {
        Function::Read => answer.get("value").map(from_json),
        _ => unchanged(operation, answer),
    }
}

fn add_amount(operation: &Operation) -> Json {
    match operation.function {
        Function::Read => json!({ "type": "read" }),
        _ => json!({ "type": "add", "delta": to_json(&operation.value) }),
    }
}

const COUNTER: MaelstromWorkload = MaelstromWorkload {
    name: "g-counter",
    object: Object::Counter,
    functions: &[(Function::Add, 1), (Function::Read, 1)],
    operations: 0,
    values: None,
    promise: Promise::NothingLost,
    request: add_amount,
    result: value,
};

const TRANSACTIONS: MaelstromWorkload = MaelstromWorkload {
    name: "txn-list-append",
    object: Object::MultiList,
    functions: &[(Function::Txn, 1)],
    operations: 0,
    values: None,
    promise: Promise::StrictSerializable,
    request: |operation| json!({ "type": "txn", "txn": to_json(&operation.value) }),
    result: |_, answer| answer.get("txn").map(from_json),
};

/// All workloads.
pub(super) const WORKLOADS: &[MaelstromWorkload] = &[
    MaelstromWorkload {
        name: "echo",
        object: Object::Echo,
        functions: &[(Function::Send, 1)],
        operations: 0,
        values: None,
        promise: Promise::Linearizable,
        request: |operation| json!({ "type": "echo", "echo": to_json(&operation.value) }),
        result: |_, answer| answer.get("echo").map(from_json),
    },
    MaelstromWorkload {
        name: "unique-ids",
        object: Object::Ids,
        functions: &[(Function::Generate, 1)],
        operations: 0,
        values: None,
        promise: Promise::ExactlyOnce,
        request: |_| json!({ "type": "generate" }),
        result: |_, answer| answer.get("id").map(from_json),
    },
    MaelstromWorkload {
        name: "broadcast",
        object: Object::Set,
        functions: &[(Function::Add, 1), (Function::Read, 1)],
        operations: 0,
        values: None,
        promise: Promise::NothingLost,
        request: |operation| match operation.function {
            Function::Read => json!({ "type": "read" }),
            _ => json!({ "type": "broadcast", "message": to_json(&operation.value) }),
        },
        result: |operation, answer| match operation.function {
            Function::Read => list_from_json(answer.get("messages")?),
            _ => unchanged(operation, answer),
        },
    },
    MaelstromWorkload {
        name: "g-set",
        object: Object::Set,
        functions: &[(Function::Add, 1), (Function::Read, 1)],
        operations: 0,
        values: None,
        promise: Promise::NothingLost,
        request: |operation| match operation.function {
            Function::Read => json!({ "type": "read" }),
            _ => json!({ "type": "add", "element": to_json(&operation.value) }),
        },
        result: |operation, answer| match operation.function {
            Function::Read => list_from_json(answer.get("value")?),
            _ => unchanged(operation, answer),
        },
    },
    COUNTER,
    MaelstromWorkload { name: "pn-counter", values: Some(10), ..COUNTER },
    MaelstromWorkload {
        name: "lin-kv",
        object: Object::Register,
        functions: &[(Function::Read, 3), (Function::Write, 1), (Function::Cas, 2)],
        operations: UserMix::OPERATIONS,
        values: Some(5),
        promise: Promise::Linearizable,
        request: |operation| {
            let key = to_json(&operation.key);
            match (operation.function, operation.value.as_pair()) {
                (Function::Cas, Some((from, to))) => {
                    json!({ "type": "cas", "key": key, "from": to_json(from), "to": to_json(to) })
                }
                (Function::Write, _) => {
                    json!({ "type": "write", "key": key, "value": to_json(&operation.value) })
                }
                _ => json!({ "type": "read", "key": key }),
            }
        },
        result: value,
    },
    MaelstromWorkload {
        name: "kafka",
        object: Object::Log,
        functions: &[(Function::Send, 1), (Function::Poll, 1)],
        operations: UserMix::OPERATIONS,
        values: None,
        promise: Promise::NothingLost,
        request: kafka::request,
        result: kafka::result,
    },
    TRANSACTIONS,
    MaelstromWorkload { name: "txn-rw-register", object: Object::MultiRegister, ..TRANSACTIONS },
];

impl MaelstromWorkload {
    /// Definition for the generator of operations.
    pub(super) fn mix(&self) -> UserMix {
        UserMix {
            object: self.object,
            functions: self.functions.iter().copied().collect(),
            values: self.values,
            operations: self.operations,
            model: None,
        }
    }

    /// Body of the request for an operation.
    pub(super) fn request(&self, operation: &Operation) -> Body {
        (self.request)(operation).as_object().cloned().unwrap_or_default()
    }

    /// Outcome of an operation, from its answer.
    ///
    /// # Errors
    /// Returns the reason if the protocol does not allow this answer.
    pub(super) fn outcome(&self, operation: &Operation, answer: &Body) -> Result<Outcome, String> {
        let is_read = matches!(operation.function.as_str(), "read" | "poll" | "committed");
        if let Some(code) = error_code(answer) {
            let is_missing = code == NO_SUCH_KEY && is_read && self.object == Object::Register;
            return Ok(if is_missing {
                Outcome::Ok(Value::Nil)
            } else {
                error_outcome(code, is_read)
            });
        }
        let asked = self.request(operation);
        let asked = require_type(&asked, answer)?;
        let result = (self.result)(operation, answer);
        result.map(Outcome::Ok).ok_or_else(|| lacks_result(asked, answer))
    }
}

/// Type of the request `asked`, if the answer has the type for it.
fn require_type<'a>(asked: &'a Body, answer: &Body) -> Result<&'a str, String> {
    let asked = asked.get("type").and_then(Json::as_str).unwrap_or_default();
    let kind = answer.get("type").and_then(Json::as_str).unwrap_or_default();
    if kind == format!("{asked}_ok") {
        return Ok(asked);
    }
    Err(format!("the answer to {asked} must have the type {asked}_ok, not '{kind}'"))
}

fn lacks_result(asked: &str, answer: &Body) -> String {
    let fields: Vec<_> = answer.keys().map(String::as_str).collect();
    format!(
        "{asked}_ok lacks its result, or that has the wrong type; it has: {}",
        fields.join(", ")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn find(name: &str) -> &'static MaelstromWorkload {
        WORKLOADS.iter().find(|workload| workload.name == name).unwrap()
    }

    #[track_caller]
    fn check_exchange(name: &str, operation: Operation, request: Json, answer: Json, result: &str) {
        let workload = find(name);
        assert_eq!(Json::Object(workload.request(&operation)), request);
        let answer = answer.as_object().cloned().unwrap();
        match workload.outcome(&operation, &answer).unwrap() {
            Outcome::Ok(value) => assert_eq!(value.to_string(), result),
            other => assert_eq!(format!("{other:?}"), result),
        }
    }

    #[test]
    fn operations_become_messages_and_back() {
        let operation = |function, value| Operation::new(function, 3, value);
        check_exchange(
            "lin-kv",
            operation(Function::Cas, Value::pair(Value::Int(1), Value::Int(2))),
            json!({ "type": "cas", "key": 3, "from": 1, "to": 2 }),
            json!({ "type": "cas_ok" }),
            "[1 2]",
        );
        let missing = json!({ "type": "error", "code": 20 });
        let read = json!({ "type": "read", "key": 3 });
        check_exchange("lin-kv", operation(Function::Read, Value::Nil), read, missing, "nil");
        check_exchange(
            "broadcast",
            operation(Function::Add, Value::Int(7)),
            json!({ "type": "broadcast", "message": 7 }),
            json!({ "type": "broadcast_ok", "in_reply_to": 1 }),
            "7",
        );
        check_exchange(
            "kafka",
            operation(Function::Send, Value::Int(9)),
            json!({ "type": "send", "key": "3", "msg": 9 }),
            json!({ "type": "send_ok", "offset": 1000 }),
            "[1000 9]",
        );
        check_exchange(
            "kafka",
            operation(Function::Poll, Value::pair(Value::Int(4), Value::Int(2))),
            json!({ "type": "poll", "offsets": { "3": 4 } }),
            json!({ "type": "poll_ok", "msgs": { "3": [[4, 9], [6, 5]] } }),
            "[[4 9] [6 5]]",
        );
    }

    #[test]
    fn polls_and_commits_name_several_keys() {
        let operation =
            |name, value| Operation::new(Function::named(name), Value::Nil, from_json(&value));
        check_exchange(
            "kafka",
            operation("poll", json!([[1, 0], [2, 4], [3, 0]])),
            json!({ "type": "poll", "offsets": { "1": 0, "2": 4, "3": 0 } }),
            json!({ "type": "poll_ok", "msgs": { "1": null, "2": [[4, 9]] } }),
            "[[2 [[4 9]]]]",
        );
        check_exchange(
            "kafka",
            operation("commit", json!([[2, 4]])),
            json!({ "type": "commit_offsets", "offsets": { "2": 4 } }),
            json!({ "type": "commit_offsets_ok" }),
            "[[2 4]]",
        );
        check_exchange(
            "kafka",
            operation("committed", json!([1, 2])),
            json!({ "type": "list_committed_offsets", "keys": ["1", "2"] }),
            json!({ "type": "list_committed_offsets_ok", "offsets": { "2": 4 } }),
            "[[2 4]]",
        );
    }

    #[test]
    fn null_is_an_empty_list() {
        for name in ["broadcast", "g-set"] {
            let read = Operation::new(Function::Read, 0, Value::Nil);
            let answer = json!({ "type": "read_ok", "messages": null, "value": null });
            check_exchange(name, read, json!({ "type": "read" }), answer, "[]");
        }
    }

    #[test]
    fn wrong_answers_are_explained() {
        let read = Operation::new(Function::Read, 0, Value::Nil);
        let error =
            |answer: Json| find("g-set").outcome(&read, answer.as_object().unwrap()).unwrap_err();
        let kind = error(json!({ "type": "read", "value": [] }));
        assert_eq!(kind, "the answer to read must have the type read_ok, not 'read'");
        let field = error(json!({ "type": "read_ok", "values": [] }));
        assert_eq!(
            field,
            "read_ok lacks its result, or that has the wrong type; it has: type, values"
        );
    }

    #[test]
    fn mutated_answers_give_an_outcome_or_a_reason() {
        let examples = [
            r#"{"type":"read_ok","value":[1,2],"messages":[3]}"#,
            r#"{"type":"poll_ok","msgs":{"3":[[4,9],[6,5]]}}"#,
            r#"{"type":"send_ok","offset":4}"#,
            r#"{"type":"txn_ok","txn":[["r",1,[7]],["append",1,8]]}"#,
            r#"{"type":"error","code":22,"text":"no"}"#,
        ];
        crate::mutator::mutate(&examples, 1_000, |line| {
            let Ok(answer) = serde_json::from_slice::<Body>(line) else { return false };
            for workload in WORKLOADS {
                for (function, _) in workload.functions {
                    let operation = Operation::new(*function, 3, Value::Int(1));
                    match workload.outcome(&operation, &answer) {
                        Ok(Outcome::Ok(_)) => {
                            assert!(error_code(&answer).is_none_or(|it| it == 20))
                        }
                        Ok(_) => assert!(error_code(&answer).is_some()),
                        Err(reason) => assert!(reason.contains("_ok")),
                    }
                }
            }
            true
        });
    }
}
