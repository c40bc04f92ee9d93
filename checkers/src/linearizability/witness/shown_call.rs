//! A call as a witness shows it: its entry, and the line that introduces it.

use tribunal_history::{Call, Completion, EventKindName, TimeBase, WitnessOperation, WitnessRole};

/// Maximum number of operations in a witness.
pub(crate) const SHOWN_MAX: usize = 40;

/// Entry of a call in the list of operations.
pub(crate) fn entry(call: &Call, label: String, role: WitnessRole) -> WitnessOperation {
    WitnessOperation {
        index: call.invoked,
        process: call.process,
        node: call.node,
        label,
        outcome: match call.completion {
            Completion::Ok(_) => EventKindName::Ok,
            Completion::Fail => EventKindName::Fail,
            Completion::Info => EventKindName::Info,
        },
        invoked: call.invoked_at,
        completed: call.completed_at.filter(|_| call.completion != Completion::Info),
        role,
    }
}

/// Line after *Let* that gives a call its name. `remark` follows the process.
pub(crate) fn introduction(
    name: &str,
    label: &str,
    remark: &str,
    call: &Call,
    clock: TimeBase,
) -> String {
    let place = call.node.map(|node| format!(" at {node}")).unwrap_or_default();
    let who = format!("process {}{place}{remark}", call.process);
    let (outcome, end) = match (call.completion, call.completed_at) {
        (Completion::Ok(_), end) => ("ok", end),
        (Completion::Fail, Some(end)) => ("failed", Some(end)),
        (Completion::Fail | Completion::Info, _) => ("unknown outcome", None),
    };
    let stretch = clock.stretch(call.invoked_at, end);
    format!("  {name} = {label}, {outcome}, {who}, {stretch}")
}
