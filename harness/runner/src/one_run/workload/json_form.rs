//! Values of a history as the JSON that a user's programs see.

use tribunal_history::reading::repeats_its_argument;
use tribunal_history::{Function, Value};

/// Form in which a history holds JSON.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum JsonForm {
    /// Any JSON, unchanged: the object is the user's.
    Exact,
    /// That of Tribunal's objects: no JSON objects or fractions, and truth values are texts.
    BuiltIn,
}

impl JsonForm {
    pub(crate) const fn of(has_own_object: bool) -> JsonForm {
        if has_own_object { JsonForm::Exact } else { JsonForm::BuiltIn }
    }

    pub(super) fn json(self, value: &Value) -> Value {
        match value {
            _ if self == JsonForm::Exact => value.clone(),
            Value::List(members) => {
                Value::array(members.iter().map(|it| self.json(it)).collect::<Vec<_>>())
            }
            Value::Text(text) => text.parse().map_or_else(|_| value.clone(), Value::truth),
            Value::Nil | Value::Int(_) => value.clone(),
        }
    }

    /// JSON of a result. A built-in write without one has its argument, as it has once the history
    /// is read again, so that a run and its check agree.
    pub(super) fn result(self, function: &str, argument: &Value, result: &Value) -> Value {
        let repeats = self == JsonForm::BuiltIn
            && result.is_nil()
            && Function::from_name(function).is_some_and(repeats_its_argument);
        self.json(if repeats { argument } else { result })
    }

    pub(super) fn value(self, json: &Value) -> Result<Value, String> {
        match self {
            JsonForm::Exact => Ok(json.clone()),
            JsonForm::BuiltIn => serde_json::from_slice(json.to_json().as_bytes())
                .map_err(|_| format!("{json} is no value of a built-in object")),
        }
    }
}

/// Members of the array in this field of an answer.
pub(super) fn list<'a>(answer: &'a Value, name: &str) -> Result<&'a [Value], String> {
    answer.field(name).and_then(Value::as_array).ok_or_else(|| format!("`{name}` must be a list"))
}

/// As [`list`], for a field that may be left out.
pub(super) fn optional_list<'a>(answer: &'a Value, name: &str) -> Result<&'a [Value], String> {
    answer.field(name).map_or(Ok(&[]), |_| list(answer, name))
}
