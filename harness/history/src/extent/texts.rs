//! Finds a change that is missing at the start or in the middle of a text.
//!
//! A late copy lacks only the end of a text, and a put replaces all of it. Neither explains a gap.

use std::collections::{BTreeMap, BTreeSet};

use crate::{Call, Completion, Function, Values};

/// First read that shows two changes of its key, but lacks one that was made between them.
/// A text that begins with an append has seen no put, so it must have all earlier changes too.
/// It judges only parts that end with their one comma, as those of the workload `kv-append` do.
pub fn read_with_gap<'a>(calls: &'a [Call], values: &Values) -> Option<&'a Call> {
    // `None` if several changes have this text.
    let mut changes = BTreeMap::new();
    let mut acknowledged = BTreeMap::new();
    for call in calls.iter().filter(|call| call.completion != Completion::Fail) {
        let Some(text) = values.text(call.argument) else { continue };
        if matches!(call.function, Function::Put | Function::Append) {
            changes.entry((call.key, text)).and_modify(|it| *it = None).or_insert(Some(call));
            if call.result().is_some() {
                acknowledged.insert((call.key, call.invoked), (call, text));
            }
        }
    }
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
