//! Finds an append that is missing at the start or in the middle of a text.
//!
//! A late copy lacks only the end of a text, and a put replaces all of it. Neither explains a gap.

use std::collections::{BTreeMap, BTreeSet};

use crate::{Call, Completion, Function, Values};

/// First read that shows two changes of its key, but lacks an append that was made between them.
/// A text that begins with an append has seen no put, so it must have the earlier appends too.
/// It judges only parts that end with their one comma, as those of the workload `kv-append` do.
pub fn read_with_gap<'a>(calls: &'a [Call], values: &Values) -> Option<&'a Call> {
    // `None` if several changes have this text.
    let mut changes = BTreeMap::new();
    let mut appends = BTreeMap::new();
    for call in calls.iter().filter(|call| call.completion != Completion::Fail) {
        let Some(text) = values.text(call.argument) else { continue };
        if matches!(call.function, Function::Put | Function::Append) {
            changes.entry((call.key, text)).and_modify(|it| *it = None).or_insert(Some(call));
        }
        if call.function == Function::Append && call.result().is_some() {
            appends.insert((call.key, call.invoked), (call, text));
        }
    }
    let empties = |call: &Call| match call.function {
        Function::Put => values.text(call.argument).is_none_or(str::is_empty),
        function => function != Function::Append && !function.is_read(),
    };
    let only_grows = !calls.iter().any(empties);
    let lacks_append = |read: &Call| {
        let text = values.text(read.result()?)?;
        let mut parts = text.split_inclusive(',');
        let first = (*changes.get(&(read.key, parts.next()?))?)?;
        let last = parts.next_back().map_or(Some(first), |it| *changes.get(&(read.key, it))?)?;
        let is_from_start = only_grows && first.function == Function::Append;
        let since = if is_from_start { 0 } else { first.completed };
        let between = (since < last.invoked)
            .then(|| appends.range((read.key, since)..(read.key, last.invoked)))?;
        let mut due = between.map(|it| it.1).filter(|(append, _)| append.completed < last.invoked);
        let shown: BTreeSet<&str> = text.split_inclusive(',').collect();
        Some(due.any(|(_, part)| part.split_inclusive(',').any(|it| !shown.contains(it))))
    };
    calls.iter().filter(|call| call.function.is_read()).find(|it| lacks_append(it) == Some(true))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{History, Nanos, Operation, Outcome, ProcessId, Value};

    #[test]
    fn only_a_gap_before_a_later_append_proves_a_loss() {
        let late = ["a,b,c,", "a,b,", "a,", "b,", ""].map(|read| (read, false));
        for (read, expected) in late.into_iter().chain([("a,c,", true), ("c,", true)]) {
            let mut history = History::new();
            let steps = [
                (Function::Put, "a,"),
                (Function::Append, "b,"),
                (Function::Append, "c,"),
                (Function::Get, read),
            ];
            for (time, (function, text)) in (0..).step_by(2).zip(steps) {
                let argument = if function.is_read() { Value::Nil } else { Value::text(text) };
                let operation = Operation::new(function, 0, argument);
                history.invoke(Nanos(time), ProcessId(0), None, &operation).unwrap();
                let outcome = Outcome::Ok(Value::text(text));
                history.complete(Nanos(time + 1), ProcessId(0), &outcome).unwrap();
            }
            assert_eq!(
                read_with_gap(&history.calls(), history.values()).is_some(),
                expected,
                "{read}"
            );
        }
    }
}
