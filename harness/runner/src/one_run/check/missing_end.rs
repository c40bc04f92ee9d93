//! Violations that the missing end of a history can explain.

use tribunal_history::anomalies::{FUTURE_READ, G1A, G1B, LOST_WRITE};
use tribunal_history::properties::{ENDS_WITHIN, INVARIANTS, ISOLATION, LOG, LONG_FORK};
use tribunal_history::{Event, Finding, Function, History, Value};

/// Facts about a history that decide what its later operations could change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct MissingEnd {
    /// Whether no transaction may see one that began after its end.
    hides_future: bool,
    /// Whether a transaction may miss a row because of any delete or other value.
    has_predicates: bool,
    /// Whether a poll may have begun after messages that only a later one shows.
    has_consumers: bool,
}

impl MissingEnd {
    /// O(events).
    pub(super) fn of(history: &History, hides_future: bool) -> MissingEnd {
        let is_used = |step| history.values().find(&Value::text(step)).is_some();
        let consumes =
            |it: &Event| matches!(it.function, Function::Poll | Function::Txn) && it.key.is_nil();
        MissingEnd {
            hides_future,
            has_predicates: ["rp", "insert", "overwrite", "delete"].into_iter().any(is_used),
            has_consumers: history.events().iter().any(consumes),
        }
    }

    /// Whether the whole history may be legal although its beginning has this violation.
    pub(super) fn may_explain(self, violation: &Finding) -> bool {
        match (violation.checker.as_str(), violation.anomaly.as_str()) {
            (ISOLATION, _) if self.hides_future => false,
            (ISOLATION, anomaly) if self.has_predicates => {
                !matches!(anomaly, G1A | G1B | FUTURE_READ)
            }
            (LOG, LOST_WRITE) => self.has_consumers,
            (LONG_FORK | ENDS_WITHIN | INVARIANTS, _) => false,
            _ => !violation.property().outlasts_cut(&violation.anomaly),
        }
    }
}
