//! Whether enough operations on a user's object succeeded to show a violation.

use std::collections::BTreeSet;

use tribunal_history::{Call, Completion, History};

use super::answers::{Answers, Question};
use super::state_sets::Request;

/// Reason why a legal history is no evidence: a function never succeeded, and without it no read or
/// no change is left. Asks the model only in this case, at most once for each call that ended `ok`.
pub(super) fn lack_of_successes(history: &History, answers: &Answers) -> Option<String> {
    let (calls, values) = (history.calls(), history.values());
    let name = |call: &Call| call.function.name_in(values);
    let is_read = |call: &Call| answers.model.is_read(name(call));
    let (mut ok, others): (Vec<&Call>, Vec<&Call>) =
        calls.iter().partition(|it| it.result().is_some());
    let succeeded: BTreeSet<&str> = ok.iter().map(|call| name(call)).collect();
    let futile = others.into_iter().filter(|call| !succeeded.contains(name(call)));
    let (reads, changes): (Vec<&Call>, Vec<&Call>) = futile.partition(|call| is_read(call));
    let lack = |what: &str, call: &Call| {
        Some(format!("no {what} is known to have succeeded: no `{}` ended ok", name(call)))
    };
    // One read without an answer leaves a history like one in which no read was tried.
    let were_reads_tried =
        reads.len() > 1 || reads.iter().any(|it| it.completion == Completion::Fail);
    if were_reads_tried && !ok.iter().any(|call| is_read(call)) {
        return lack("read", reads[0]);
    }
    // A model need not name its reads, and an operation may be refused in its result. So the effect
    // on the initial state tells what a call was.
    let (futile, initial) = (*changes.first()?, answers.model.init());
    let (mut has_change, mut has_read) = (false, false);
    ok.sort_by_key(|call| call.completed);
    for call in ok {
        let (function, value) = (name(call).into(), values.get(call.argument));
        let request = Request { function, value, is_read: is_read(call) };
        let result = call.result().map(|result| values.get(result));
        let next = answers.to(&Question { state: initial.clone(), request, result });
        // A result that is impossible at first has read a change.
        has_change |= next.states != std::slice::from_ref(&initial);
        has_read |= next.states.iter().all(|state| *state == initial);
        if has_change && has_read {
            return None;
        }
    }
    lack(if has_change { "read" } else { "change" }, futile)
}
