//! Functions with which models read calls and print them, and anomaly classes without an argument.

use tribunal_history::anomalies::NOT_LINEARIZABLE;
use tribunal_history::{Call, Completion, ValueId, Values};

use crate::{Interval, Kind, Malformed, Notation, Speaker};

/// Maximum length of a value that is printed in full, in characters.
const SHOWN_MAX: usize = 48;

pub(crate) fn function_name(call: &Call, values: &Values) -> String {
    shorten(call.function.name_in(values))
}

/// Name of the call's function, and the key if there is one.
pub(crate) fn title(call: &Call, values: &Values) -> String {
    let name = function_name(call, values);
    if call.key.is_nil() { name } else { format!("{name} {}", show(call.key, values)) }
}

/// Text of a value. A long one is cut in the middle.
pub(crate) fn show(id: ValueId, values: &Values) -> String {
    shorten(&values.show(id))
}

/// Returns `text`, or its beginning, its end and its length if it is long.
pub(crate) fn shorten(text: &str) -> String {
    let count = text.chars().count();
    if count <= SHOWN_MAX {
        return text.to_owned();
    }
    let half = SHOWN_MAX / 3;
    let head: String = text.chars().take(half).collect();
    let tail: String = text.chars().skip(count - half).collect();
    format!("{head}…{tail} ({count} characters)")
}

/// Boolean that the value stands for. Histories contain `true` and `false` as text.
pub(crate) fn truth(id: ValueId, values: &Values) -> Option<bool> {
    match values.text(id) {
        Some("true") => Some(true),
        Some("false") => Some(false),
        _ => None,
    }
}

/// Integer with this id; `None` if the value has another type.
pub(crate) fn number(id: ValueId, values: &Values) -> Option<i64> {
    match values.get(id) {
        tribunal_history::Value::Int(number) => Some(number),
        _ => None,
    }
}

/// Result of the call, if it ended `ok`.
pub(crate) const fn answer(call: &Call) -> Option<ValueId> {
    match call.completion {
        Completion::Ok(result) => Some(result),
        Completion::Fail | Completion::Info => None,
    }
}

/// Error for a function that the model does not have.
pub(crate) fn no_function(call: &Call, values: &Values, model: &'static str) -> Malformed {
    Malformed::Function { function: function_name(call, values), model, event: call.invoked }
}

/// Error for an argument that does not have the form `wanted`.
pub(crate) fn bad_argument(call: &Call, values: &Values, wanted: &'static str) -> Malformed {
    let found = show(call.argument, values);
    let (function, event) = (function_name(call, values), call.invoked);
    Malformed::Argument { function, wanted, found, event }
}

/// Error for a result that does not have the form `wanted`.
pub(crate) fn bad_result(
    call: &Call,
    values: &Values,
    wanted: &'static str,
    result: ValueId,
) -> Malformed {
    let (function, event) = (function_name(call, values), call.invoked);
    Malformed::Result { function, wanted, found: show(result, values), event }
}

/// Class of a conflict without an argument of its own: the report only shows how far an order gets.
pub(crate) struct Class {
    /// Name, such as `two holders`.
    pub class: &'static str,
    /// Verb phrase for the headline, such as `had two holders at once`.
    pub headline: &'static str,
}

impl Class {
    /// No order is legal, and no other class applies.
    pub(crate) const PLAIN: Class =
        Class { class: NOT_LINEARIZABLE, headline: "has no legal order" };
}

impl<N: Notation> Kind<N> for Class {
    fn class(&self) -> &'static str {
        self.class
    }

    fn headline(&self) -> &'static str {
        self.headline
    }

    fn argument(&self, _speaker: &Speaker<'_, N>) -> Option<Vec<String>> {
        None
    }
}

/// Last end of a completed operation in the conflict; 0 if there is none.
pub(crate) fn last_end<N: crate::Model>(conflict: &[Interval<N>]) -> u64 {
    let ends = conflict.iter().filter(|operation| !operation.is_pending());
    ends.map(|operation| operation.end).max().unwrap_or(0)
}
