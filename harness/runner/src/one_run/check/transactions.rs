//! Choice of the model for a history of transactions.

use std::collections::HashSet;

use tribunal_checkers::{Named, find_checker};
use tribunal_history::{EventKind, History, Value, ValueId};

use super::settings::ModelFlags;

/// Model of isolation levels for these transactions: `list-append` if a step appends, otherwise
/// `rw-register`.
pub(super) fn isolation_model(history: &History) -> &'static Named {
    let appends = history.values().find(&Value::text("append")).is_some()
        && steps(history, EventKind::Invoke).any(|(name, ..)| name == "append");
    let name = if appends { "list-append" } else { "rw-register" };
    find_checker(name).expect("invariant: both models exist")
}

/// Whether a check with these flags depends on which operations ran at the same time. Only some
/// isolation levels do not.
pub(super) fn needs_real_time(model: Option<&Named>, flags: &ModelFlags) -> bool {
    let has_levels = model.is_none_or(|it| matches!(it.name, "list-append" | "rw-register"));
    !has_levels || flags.needs_real_time()
}

/// Replaces the model `multi-register` by `rw-register` if every write has a value of its own and
/// every value read was written. Both then give the same verdict, but only `rw-register` names the
/// anomaly and decides long histories.
pub(super) fn with_unique_writes(named: &'static Named, history: &History) -> &'static Named {
    if named.name != "multi-register" {
        return named;
    }
    let is_read = |name: &str| matches!(name, "r" | "read");
    let mut written = HashSet::new();
    let mut writes = steps(history, EventKind::Invoke).filter(|(name, ..)| !is_read(name));
    let are_unique = writes.all(|(_, key, value)| !value.is_nil() && written.insert((key, value)));
    let mut reads = steps(history, EventKind::Ok).filter(|(name, ..)| is_read(name));
    let were_written = reads.all(|(_, key, it)| it.is_nil() || written.contains(&(key, it)));
    if are_unique && were_written { isolation_model(history) } else { named }
}

/// Name, key and value of each step in the events of one kind. The key includes that of the
/// operation, because transactions with different keys are independent.
fn steps(
    history: &History,
    kind: EventKind,
) -> impl Iterator<Item = (&str, [ValueId; 2], ValueId)> {
    let values = history.values();
    let events = history.events().iter().filter(move |event| event.kind == kind);
    events.flat_map(move |event| {
        values.list(event.value).into_iter().flatten().filter_map(move |step| {
            let [name, key, rest @ ..] = values.list(*step)? else { return None };
            let value = rest.first().copied().unwrap_or(ValueId::NIL);
            Some((values.text(*name)?, [event.key, *key], value))
        })
    })
}
