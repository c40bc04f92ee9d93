//! Messages between the harness and a client program.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use serde::{Deserialize, Deserializer, Serialize};
use tribunal_history::{Function, Role, Value};

/// Message to a client program.
#[derive(Debug, Serialize)]
#[serde(tag = "type", rename_all = "lowercase")]
pub(super) enum Request<'a> {
    /// Create what the workload needs, such as tables.
    Setup {
        id: u64,
        endpoint: SocketAddr,
        workload: &'a str,
        timeout_ms: u64,
        options: Options<'a>,
    },
    /// Drop the old connection and connect to this node.
    Open {
        id: u64,
        process: u32,
        node: String,
        endpoint: SocketAddr,
        workload: &'a str,
        timeout_ms: u64,
        options: Options<'a>,
    },
    /// Perform an operation.
    Invoke { id: u64, f: Function, key: &'a Value, value: &'a Value, timeout_ms: u64 },
    /// Ask a node for its role.
    Role { id: u64, endpoint: SocketAddr, timeout_ms: u64, options: Options<'a> },
}

impl Request<'_> {
    pub(super) fn to_json(&self) -> serde_json::Result<Vec<u8>> {
        let Request::Invoke { id, f, key, value, timeout_ms } = self else {
            return serde_json::to_vec(self);
        };
        // Serde has other forms for own functions and for JSON objects.
        let operation = format!(r#""f":"{f}","key":{},"value":{}"#, key.to_json(), value.to_json());
        Ok(format!(r#"{{"type":"invoke","id":{id},{operation},"timeout_ms":{timeout_ms}}}"#).into())
    }
}

/// Options by name.
pub(super) type Options<'a> = BTreeMap<&'a str, &'a str>;

/// Answer of a client program.
#[derive(Debug, PartialEq, Eq, Deserialize)]
pub(super) struct Answer {
    pub(super) id: u64,
    #[serde(rename = "type")]
    pub(super) kind: AnswerKind,
    /// Result of the operation; `None` if the answer has no field `value`. The value `null` becomes
    /// [`Value::Nil`].
    #[serde(default, deserialize_with = "given")]
    pub(super) value: Option<Value>,
    #[serde(default)]
    pub(super) error: String,
    /// Name or address of the node that answered.
    #[serde(default)]
    pub(super) answered_by: Option<String>,
    /// Whether the server has given up the operation of an `info`.
    #[serde(default)]
    pub(super) given_up: bool,
    #[serde(default)]
    pub(super) role: Option<Role>,
    #[serde(default)]
    pub(super) term: u64,
}

impl Answer {
    /// Reads an answer, whose value may be any JSON if the object is the user's.
    pub(super) fn read(line: &[u8], has_own_object: bool) -> Result<Answer, String> {
        if !has_own_object {
            return serde_json::from_slice(line).map_err(|error| error.to_string());
        }
        let all = Value::from_json(str::from_utf8(line).map_err(|error| error.to_string())?)?;
        let others = all.fields().filter(|(name, _)| *name != "value");
        let others: Vec<_> = others.map(|(name, value)| (name, value.clone())).collect();
        let answer = Answer::read(Value::object(&others).to_json().as_bytes(), false)?;
        Ok(Answer { value: all.field("value").cloned(), ..answer })
    }
}

/// Steps of an operation on a log, with the results of the first ones. `None` for other operations,
/// whose checkers take nothing from an answer that is not `ok`.
pub(super) fn partial_result(asked: &Value, answered: &Value) -> Option<Value> {
    let (steps, results) = (asked.as_array()?, answered.as_array()?);
    let name = steps.first()?.as_array()?.first()?.as_text()?;
    let rest = steps.get(results.len()..).filter(|_| ["send", "poll"].contains(&name))?;
    Some(Value::List(results.iter().chain(rest).cloned().collect()))
}

/// Outcome of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum AnswerKind {
    Ok,
    /// The operation certainly has no effect, now or later.
    Fail,
    /// The outcome is unknown.
    Info,
}

fn given<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(deserializer).map(Some)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_of_null_differs_from_none() {
        let value = |text| serde_json::from_str::<Answer>(text).unwrap().value;
        assert_eq!(value(r#"{"id":1,"type":"ok","value":null}"#), Some(Value::Nil));
        assert_eq!(value(r#"{"id":1,"type":"ok","more":[1.5]}"#), None);
    }

    #[test]
    fn results_of_the_first_steps_of_a_log_are_kept() {
        let kept = |asked: &str, answered: &str| {
            let [asked, answered] = [asked, answered].map(|it| Value::from_json(it).unwrap());
            partial_result(&asked, &answered).map(|it| it.to_json())
        };
        let (asked, first) = (r#"[["send",0,5],["poll"]]"#, r#"[["send",0,[9,5]]]"#);
        assert_eq!(kept(asked, first).unwrap(), r#"[["send",0,[9,5]],["poll"]]"#);
        assert_eq!(kept(first, asked), None, "more results than steps");
        assert_eq!(kept(asked, "null"), None);
        assert_eq!(kept(r#"[["r",0,null]]"#, r#"[["r",0,5]]"#), None);
    }

    #[test]
    fn requests_have_the_documented_form() {
        let value = Value::pair(Value::Int(1), Value::Int(2));
        let key = Value::Int(5);
        let request =
            Request::Invoke { id: 2, f: Function::Cas, key: &key, value: &value, timeout_ms: 950 };
        assert_eq!(
            serde_json::to_string(&request).unwrap(),
            r#"{"type":"invoke","id":2,"f":"cas","key":5,"value":[1,2],"timeout_ms":950}"#
        );
    }

    #[test]
    fn values_of_mutated_answers_can_be_stored() {
        let examples = [
            r#"{"id":2,"type":"ok","value":[["r",1,[7,8]],["w",2,null]]}"#,
            r#"{"id":3,"type":"info","error":"no answer","answered_by":"n2"}"#,
            r#"{"id":7,"type":"ok","role":"leader","term":3}"#,
        ];
        crate::mutator::mutate(&examples, 2_000, |line| {
            let Ok(answer) = serde_json::from_slice::<Answer>(line) else { return false };
            let value = answer.value.unwrap_or(Value::Nil);
            let stored = serde_json::to_string(&value).unwrap();
            assert_eq!(serde_json::from_str::<Value>(&stored).unwrap(), value);
            true
        });
    }
}
