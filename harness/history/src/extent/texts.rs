//! Defects of a text that one read shows by itself: gaps, a wrong order and repeated parts.
//!
//! A late copy lacks only the end of a text, and a put replaces all of it. Neither explains them.
//! Only parts that end with their one comma are judged, as those of the workload `kv-append` do.

use std::collections::{BTreeMap, BTreeSet};

use crate::{Call, Completion, EventKind, Function, History, ValueId, Values};

/// The puts and appends that may have happened, by key and text; `None` if several have the text.
fn changes<'a>(
    calls: &'a [Call],
    values: &'a Values,
) -> BTreeMap<(ValueId, &'a str), Option<&'a Call>> {
    let mut changes = BTreeMap::new();
    for call in calls.iter().filter(|call| is_change(call) && call.completion != Completion::Fail) {
        if let Some(text) = values.text(call.argument) {
            changes.entry((call.key, text)).and_modify(|it| *it = None).or_insert(Some(call));
        }
    }
    changes
}

const fn is_change(call: &Call) -> bool {
    matches!(call.function, Function::Put | Function::Append)
}

/// First read that shows two changes of its key, but lacks one that was made between them.
/// A text that begins with an append has seen no put, so it must have all earlier changes too.
pub fn read_with_gap<'a>(calls: &'a [Call], values: &Values) -> Option<&'a Call> {
    let changes = changes(calls, values);
    let acknowledged: BTreeMap<_, _> = calls
        .iter()
        .filter(|call| is_change(call) && call.result().is_some())
        .filter_map(|call| Some(((call.key, call.invoked), (call, values.text(call.argument)?))))
        .collect();
    let empties = |call: &Call| match call.function {
        Function::Put => values.text(call.argument).is_none_or(str::is_empty),
        function => function != Function::Append && !function.is_read(),
    };
    let only_grows = !calls.iter().any(empties);
    let lacks_change = |read: &Call| {
        let text = values.text(read.result()?)?;
        let mut parts = text.split_inclusive(',');
        let first = (*changes.get(&(read.key, parts.next()?))?)?;
        let last = parts.next_back().map_or(Some(first), |it| *changes.get(&(read.key, it))?)?;
        let is_from_start = only_grows && first.function == Function::Append;
        let since = if is_from_start { 0 } else { first.completed };
        let between = (since < last.invoked)
            .then(|| acknowledged.range((read.key, since)..(read.key, last.invoked)))?;
        let mut due = between.map(|it| it.1).filter(|(change, _)| change.completed < last.invoked);
        let shown: BTreeSet<&str> = text.split_inclusive(',').collect();
        Some(due.any(|(_, part)| part.split_inclusive(',').any(|it| !shown.contains(it))))
    };
    calls.iter().filter(|call| call.function.is_read()).find(|it| lacks_change(it) == Some(true))
}

/// First read that shows a change before one that had ended when that change began.
#[doc(hidden)]
pub fn read_out_of_order<'a>(calls: &'a [Call], values: &Values) -> Option<&'a Call> {
    let changes = changes(calls, values);
    calls.iter().filter(|call| call.function.is_read()).find(|read| {
        let text = read.result().and_then(|it| values.text(it)).unwrap_or_default();
        let mut shown = text.split_inclusive(',').filter_map(|it| *changes.get(&(read.key, it))?);
        let mut last_beginning = 0;
        shown.any(|change| {
            last_beginning = change.invoked.max(last_beginning);
            change.completed < last_beginning
        })
    })
}

/// A copy of a history whose reads show each append only the first time.
#[doc(hidden)]
pub fn without_repeated_appends(history: &History) -> History {
    let (calls, values) = (history.calls(), history.values());
    let changes = changes(&calls, values);
    // Otherwise a comma need not be the end of a change.
    let is_part = |text: &str| text.find(',').is_some_and(|at| at + 1 == text.len());
    let mut copy = history.clone();
    if !changes.keys().all(|(_, text)| is_part(text)) {
        return copy;
    }
    for (position, event) in history.events().iter().enumerate() {
        let is_answer = event.kind == EventKind::Ok && event.function.is_read();
        let Some(text) = values.text(event.value).filter(|_| is_answer) else { continue };
        let is_single_append = |part: &str| {
            let change = changes.get(&(event.key, part)).copied().flatten();
            change.is_some_and(|it| it.function == Function::Append)
        };
        let mut seen = BTreeSet::new();
        let parts = text.split_inclusive(',');
        let kept: String = parts.filter(|it| seen.insert(*it) || !is_single_append(it)).collect();
        copy.events_mut()[position].value = copy.values_mut().intern_text(&kept);
    }
    copy
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Function::{Append, Get, Put};
    use crate::{History, Nanos, Operation, Outcome, ProcessId, Value};

    /// Whether a read of `read` proves a loss after these changes, which do not overlap.
    fn proves_loss(changes: &[(Function, &str)], read: &str) -> bool {
        let mut history = History::new();
        let steps = changes.iter().copied().chain([(Get, read)]);
        for (time, (function, text)) in (0..).step_by(2).zip(steps) {
            let argument = if function.is_read() { Value::Nil } else { Value::text(text) };
            let operation = Operation::new(function, 0, argument);
            history.invoke(Nanos(time), ProcessId(0), None, &operation).unwrap();
            let outcome = Outcome::Ok(Value::text(text));
            history.complete(Nanos(time + 1), ProcessId(0), &outcome).unwrap();
        }
        read_with_gap(&history.calls(), history.values()).is_some()
    }

    #[test]
    fn a_read_proves_a_loss_unless_it_shows_an_older_state() {
        let changes = [(Put, "a,"), (Append, "b,"), (Append, "c,"), (Put, "d,"), (Append, "e,")];
        for older in ["", "a,", "a,b,", "a,b,c,", "d,", "d,e,"] {
            assert!(!proves_loss(&changes, older), "{older}");
        }
        for with_gap in ["a,c,", "c,", "b,", "b,c,", "a,b,c,e,", "e,"] {
            assert!(proves_loss(&changes, with_gap), "{with_gap}");
        }
    }

    #[test]
    fn a_text_may_begin_with_an_append_after_it_was_emptied() {
        assert!(proves_loss(&[(Append, "a,"), (Append, "b,")], "b,"));
        assert!(!proves_loss(&[(Append, "a,"), (Put, ""), (Append, "b,")], "b,"));
    }
}
