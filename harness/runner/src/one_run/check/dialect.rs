//! Names that other tools give to the functions of Tribunal's models.

use tribunal_checkers::Named;
use tribunal_history::reading::are_steps;
use tribunal_history::{Amendment, Event, EventKind, Function, History, Value, Values};

use super::subject::Subject;

/// Evidence about the model that a history's own names gave.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Dialect {
    /// Whether the history is one of Maelstrom's workload `broadcast`.
    pub is_broadcast: bool,
    /// Whether some transactions had the function `read` or `write`.
    pub has_labels: bool,
    /// Whether `long-fork` cannot judge these transactions, so that they are no test of it.
    pub is_no_fork_test: bool,
}

fn function_named(name: &str, history: &History) -> Option<Function> {
    let function = Function::Other(history.values().find(&Value::text(name))?);
    history.events().iter().any(|event| event.function == function).then_some(function)
}

/// Whether the event sends or polls, by itself or as a transaction.
fn is_of_log(event: &Event, values: &Values) -> bool {
    let first_step = || values.text(*values.list(*values.list(event.value)?.first()?)?.first()?);
    match event.function {
        Function::Txn => matches!(first_step(), Some("send" | "poll")),
        function => matches!(function, Function::Send | Function::Poll),
    }
}

/// Removes the operations `crash`, by which Jepsen ends a client. Only logs, whose clients have
/// positions, give them a meaning.
pub(super) fn drop_crashes(subject: &mut Subject) {
    let history = &subject.record.history;
    let Some(crash) = function_named("crash", history) else { return };
    let events = history.events();
    let is_log = events.iter().any(|event| is_of_log(event, history.values()));
    if is_log || events.iter().all(|event| event.function == crash) {
        return;
    }
    let is_crash = |event: u32| events[event as usize].function == crash;
    let amended =
        history.amended(|event| if is_crash(event) { Amendment::Drop } else { Amendment::Keep });
    subject.replace_history(amended);
    subject.notes.push("operations named crash are ignored: they only end a client".into());
}

/// Removes the reads without key and result from a history whose other operations all have keys.
/// They would be an object of their own, about which nothing is known.
pub(super) fn drop_bare_reads(subject: &mut Subject) {
    let history = &subject.record.history;
    let events = history.events();
    let mut bare = events.iter().filter(|event| event.key.is_nil()).peekable();
    let are_futile =
        bare.peek().is_some() && bare.all(|it| it.function.is_read() && it.kind != EventKind::Ok);
    // If no read succeeded, the gates must count these.
    if are_futile && events.iter().any(|it| it.function.is_read() && it.kind == EventKind::Ok) {
        let is_bare = |event: u32| events[event as usize].key.is_nil();
        let amended =
            history.amended(|it| if is_bare(it) { Amendment::Drop } else { Amendment::Keep });
        subject.replace_history(amended);
        subject.notes.push("reads without a key and without a result are ignored".into());
    }
}

/// Reads Maelstrom's `broadcast` as `add`, and returns true if the history has this function.
pub(super) fn rename_broadcasts(history: &mut History) -> bool {
    let broadcast = function_named("broadcast", history);
    broadcast.map(|broadcast| history.rename_function(broadcast, Function::Add)).is_some()
}

/// Gives transactions that are labelled `read` or `write` the function `txn`, unless `model` has no
/// transactions. Returns true if there were such.
pub(super) fn rename_transactions(history: &mut History, model: Option<&Named>) -> bool {
    let has_transactions = |it: &Named| it.operations.iter().any(|form| form.function == "txn");
    let is_labelled = |event: &&Event| matches!(event.function, Function::Read | Function::Write);
    let invocations = history.events().iter().filter(|event| event.kind == EventKind::Invoke);
    let values = history.values();
    let is_empty = |event: &&Event| values.list(event.value).is_some_and(<[_]>::is_empty);
    let mut labelled = invocations.filter(is_labelled).filter(|it| !is_empty(it)).peekable();
    let are_transactions = model.is_none_or(has_transactions)
        && labelled.peek().is_some()
        && labelled.all(|event| are_steps(event.value, values));
    if are_transactions {
        history.rename_function(Function::Read, Function::Txn);
        history.rename_function(Function::Write, Function::Txn);
    }
    are_transactions
}
