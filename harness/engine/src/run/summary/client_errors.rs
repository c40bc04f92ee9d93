//! Advice for a run whose operations ended with errors, which more time would not change.

use std::collections::BTreeMap;

use tribunal_history::{Call, EventKind, Function, History, Nanos, ValueId};

use crate::run::faults::FaultEntry;

/// Number of errors of one function from which its lack of success is not taken for chance.
const ERRORS_MIN: u64 = 10;
/// The same if all of them are alike.
const SAME_ERRORS_MIN: u64 = 3;
/// Maximum number of different errors that are counted.
const TEXTS_MAX: usize = 1_000;

/// Advice that quotes the commonest error of one function, or of all. Errors that differ only in
/// digits count as one. Those that ended during a fault are left out, unless there are no others.
/// `None` if there are too few errors.
pub(super) fn advice(
    history: &History,
    function: Option<Function>,
    faults: &[FaultEntry],
) -> Option<String> {
    let is_calm = |time: Nanos| {
        let mut records = faults.iter().map(|it| &it.record);
        !records.any(|it| it.begun.is_some_and(|at| at <= time) && it.healed > Some(time))
    };
    commonest(history, function, is_calm).or_else(|| commonest(history, function, |_| true))
}

fn commonest(
    history: &History,
    function: Option<Function>,
    counts_at: impl Fn(Nanos) -> bool,
) -> Option<String> {
    let (mut counts, mut all) = (BTreeMap::new(), 0_u64);
    for (position, event) in (0..).zip(history.events()) {
        let is_error = matches!(event.kind, EventKind::Fail | EventKind::Info);
        if !is_error || function.is_some_and(|it| it != event.function) || !counts_at(event.time) {
            continue;
        }
        all += 1;
        let text = history.values().text(history.error_text(position));
        let Some(text) = text.or_else(|| history.error(event)) else { continue };
        let key = text.replace(|it: char| it.is_ascii_digit(), "");
        if counts.len() < TEXTS_MAX || counts.contains_key(&key) {
            counts.entry(key).or_insert((0_u64, text)).0 += 1;
        }
    }
    let (count, text) = counts.into_values().max()?;
    let text = text.replace(char::is_control, " ");
    let of = function.map(|it| format!(" of {}", history.function_name(it))).unwrap_or_default();
    let least = if count == all { SAME_ERRORS_MIN } else { ERRORS_MIN };
    (function.is_none() || all >= least).then(|| {
        format!("remove the cause of the clients' commonest error{of} ({count} of {all}): “{text}”")
    })
}

/// Whether no operation on this key has succeeded, and one had failed before the first fault. That
/// is a mistake of the set-up, and no effect of a fault.
#[doc(hidden)]
pub fn never_worked(calls: &[Call], key: ValueId, first_fault: Nanos) -> bool {
    let mut of_key = calls.iter().filter(|call| call.key == key);
    of_key.clone().all(|call| call.result().is_none())
        && of_key.any(|call| call.completed_at.is_some_and(|ended| ended < first_fault))
}
