//! The calls of one key, with texts for reports.

use std::fmt::Write as _;

use tribunal_history::{Call, Completion, Function, History, Value, ValueId, Values};

use crate::{Budget, Malformed};

/// Length at which the text of a value is cut, in characters.
const SHOWN_MAX: usize = 72;

/// Depth at which nested lists are cut.
const DEPTH_MAX: u32 = 8;

/// The calls of one key, in order of invocation, and the history that they belong to.
#[derive(Clone, Copy)]
pub(crate) struct KeyCalls<'a> {
    pub history: &'a History,
    pub calls: &'a [Call],
    /// Initial value of every key. Only some checkers support one; for the others it is nil.
    pub first: ValueId,
    pub budget: &'a Budget<'a>,
}

/// Event of a call: its invocation, or its completion with `ok` or `fail`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct CallPoint {
    /// Position in the history.
    pub event: u32,
    /// Index into `KeyCalls::calls`.
    pub call: u32,
}

impl<'a> KeyCalls<'a> {
    pub(crate) const fn values(&self) -> &'a Values {
        self.history.values()
    }

    /// All invocations, and all completions with `ok` or `fail`, in order of events. O(n log n).
    pub(crate) fn points(&self) -> Vec<CallPoint> {
        let mut points: Vec<CallPoint> = Vec::with_capacity(self.calls.len() * 2);
        for (position, call) in self.calls.iter().enumerate() {
            points.push(CallPoint { event: call.invoked, call: position as u32 });
            if call.completed != u32::MAX {
                points.push(CallPoint { event: call.completed, call: position as u32 });
            }
        }
        if points.is_sorted() {
            return points;
        }
        let events = points.iter().map(|point| point.event as usize + 1).max().unwrap_or(0);
        if events > 2 * points.len() {
            points.sort_unstable();
            return points;
        }
        // Most events belong to this key, so a table by event is faster than sorting.
        let mut calls = vec![u32::MAX; events];
        points.drain(..).for_each(|point| calls[point.event as usize] = point.call);
        let used = (0..).zip(calls).filter(|(_, call)| *call != u32::MAX);
        points.extend(used.map(|(event, call)| CallPoint { event, call }));
        points
    }

    /// The value as an integer; `None` if it has another type. O(1).
    pub(crate) fn int(&self, id: ValueId) -> Option<i64> {
        int(self.values(), id)
    }

    pub(crate) fn function(&self, call: &Call) -> &'a str {
        self.history.function_name(call.function)
    }

    /// Text of a value, cut at about [`SHOWN_MAX`] characters.
    pub(crate) fn show(&self, id: ValueId) -> String {
        show(self.values(), id)
    }

    /// Text of an operation, such as `add 5` or `dequeue → 5`.
    pub(crate) fn label(&self, call: &Call) -> String {
        let mut label = self.function(call).to_owned();
        if !call.key.is_nil() {
            let _ = write!(label, " {}", self.show(call.key));
        }
        if !call.argument.is_nil() {
            let _ = write!(label, " {}", self.show(call.argument));
        }
        if let Completion::Ok(result) = call.completion
            && (is_called_for_result(call.function)
                || (result != call.argument && !result.is_nil()))
        {
            let _ = write!(label, " → {}", self.show(result));
        }
        label
    }

    /// Error for an operation that the checker does not support.
    pub(crate) fn unsupported(&self, call: &Call, model: &'static str) -> Malformed {
        Malformed::Function { function: self.function(call).to_owned(), model, event: call.invoked }
    }

    /// Error for an argument that does not have the form `wanted`.
    pub(crate) fn bad_argument(&self, call: &Call, wanted: &'static str) -> Malformed {
        let function = self.function(call).to_owned();
        Malformed::Argument {
            function,
            wanted,
            found: self.show(call.argument),
            event: call.invoked,
        }
    }

    /// Error for a result that does not have the form `wanted`.
    pub(crate) fn bad_result(&self, call: &Call, wanted: &'static str) -> Malformed {
        let found = call.result().map_or_else(String::new, |result| self.show(result));
        Malformed::Result {
            function: self.function(call).to_owned(),
            wanted,
            found,
            event: call.invoked,
        }
    }

    /// Elements that a read or drain returned; nil is the empty list.
    pub(crate) fn elements(&self, call: &Call) -> Result<&'a [ValueId], Malformed> {
        if call.result().is_some_and(ValueId::is_nil) {
            return Ok(&[]);
        }
        self.result_list(call, "a list of elements")
    }

    /// Members of a result that must be a list.
    pub(crate) fn result_list(
        &self,
        call: &Call,
        wanted: &'static str,
    ) -> Result<&'a [ValueId], Malformed> {
        call.result()
            .and_then(|result| self.values().list(result))
            .ok_or_else(|| self.bad_result(call, wanted))
    }
}

/// Whether clients call the function for its result, which the label then always shows.
const fn is_called_for_result(function: Function) -> bool {
    matches!(
        function,
        Function::Read | Function::Dequeue | Function::Drain | Function::Generate | Function::Poll
    )
}

pub(crate) const fn is_ok(call: &Call) -> bool {
    matches!(call.completion, Completion::Ok(_))
}

/// Whether the call failed, which means that it certainly had no effect.
pub(crate) const fn is_fail(call: &Call) -> bool {
    matches!(call.completion, Completion::Fail)
}

fn int(values: &Values, id: ValueId) -> Option<i64> {
    if id.is_nil() || values.list(id).is_some() || values.text(id).is_some() {
        return None;
    }
    match values.get(id) {
        Value::Int(number) => Some(number),
        _ => None,
    }
}

/// Text of a value, cut at about [`SHOWN_MAX`] characters.
pub(crate) fn show(values: &Values, id: ValueId) -> String {
    let mut text = String::new();
    write_short(values, id, 0, &mut text);
    text
}

fn write_short(values: &Values, id: ValueId, depth: u32, text: &mut String) {
    if let Some(items) = values.list(id) {
        if depth >= DEPTH_MAX {
            text.push('…');
            return;
        }
        text.push('[');
        for (position, item) in items.iter().enumerate() {
            if position > 0 {
                text.push(' ');
            }
            // The length of a pair in a list would be taken for the length of that list.
            if text.len() > SHOWN_MAX && (depth != 1 || items.len() > 2) {
                let _ = write!(text, "… {} in all", items.len());
                break;
            }
            write_short(values, *item, depth + 1, text);
        }
        text.push(']');
    } else if let Some(words) = values.text(id) {
        let mut characters = words.chars();
        text.push('"');
        text.extend(characters.by_ref().take(SHOWN_MAX).flat_map(char::escape_debug));
        text.push_str(if characters.next().is_some() { "…\"" } else { "\"" });
    } else {
        let _ = match int(values, id) {
            Some(number) => write!(text, "{number}"),
            None => write!(text, "nil"),
        };
    }
}
