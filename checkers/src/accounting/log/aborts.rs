//! Transactions that abort on purpose, and kinds of operations that never got further.

use tribunal_history::{Call, Completion, Function};

use super::steps::{Steps, ends, step_name};
use crate::accounting::key_calls::{KeyCalls, is_ok};

/// Whether the call is a transaction with a step of this name.
pub(super) fn has_step(key_calls: KeyCalls<'_>, call: &Call, name: &str) -> bool {
    let steps = key_calls.values().list(call.argument).filter(|_| call.function == Function::Txn);
    steps.unwrap_or_default().iter().any(|step| step_name(key_calls, *step) == Some(name))
}

/// The calls, with a `fail` for each abort of unknown outcome, because nobody has asked for its
/// commit. `None` if there is no such abort.
pub(super) fn as_failures(key_calls: KeyCalls<'_>) -> Option<Vec<Call>> {
    let is_unsure =
        |it: &Call| it.completion == Completion::Info && has_step(key_calls, it, "abort");
    let amend = |(call, completed): (&Call, u32)| match is_unsure(call) {
        true => Call { completion: Completion::Fail, completed, ..*call },
        false => *call,
    };
    let calls = key_calls.calls.iter();
    calls.clone().any(is_unsure).then(|| calls.zip(ends(key_calls)).map(amend).collect())
}

/// Words for the optional operations that were tried, and of which none ended `ok`.
pub(super) fn never_succeeded(steps: &Steps<'_>) -> impl Iterator<Item = String> {
    let key_calls = steps.key_calls;
    ["assign", "commit", "poll", "wait"].into_iter().filter_map(move |name| {
        let is_function = name == "assign";
        let mut tries = key_calls.calls.iter().filter(|call| match is_function {
            true => key_calls.function(call) == name,
            // Jepsen writes a plain poll as a transaction too.
            false => {
                let has = |name| has_step(key_calls, call, name);
                has(name) && has("send") && !has("abort")
            }
        });
        let kind = if is_function { "" } else { "transactions with the step " };
        let is_futile = tries.clone().next().is_some() && !tries.any(is_ok);
        is_futile.then(|| format!("{kind}`{name}`, which never succeeded"))
    })
}
