//! Keys for which a history marks final reads, of which none succeeded.

use std::collections::BTreeMap;

use tribunal_history::{Finding, History, ValueId};

/// Keys that a history lacks at its end. The operations without a key count as one key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct UnreadKeys {
    /// Number of the final reads of these keys.
    failed: usize,
    /// Number of these keys, if others were read.
    some_keys: Option<usize>,
    /// Numbers of the invocations on the keys that were read, ascending.
    of_read_keys: Vec<u32>,
}

impl UnreadKeys {
    /// O(events).
    pub(super) fn of(history: &History) -> UnreadKeys {
        if !history.has_final_marks() {
            return UnreadKeys::default();
        }
        let calls = history.calls();
        let mut outcomes: BTreeMap<ValueId, Vec<bool>> = BTreeMap::new();
        for call in calls.iter().filter(|call| history.is_marked_final(call.invoked)) {
            outcomes.entry(call.key).or_default().push(call.result().is_some());
        }
        let (read, unread): (BTreeMap<_, _>, BTreeMap<_, _>) =
            outcomes.into_iter().partition(|(_, are_ok)| are_ok.contains(&true));
        if unread.is_empty() {
            return UnreadKeys::default();
        }
        let of_read_keys = calls.iter().filter(|call| read.contains_key(&call.key));
        UnreadKeys {
            failed: unread.values().map(Vec::len).sum(),
            some_keys: (!read.is_empty()).then_some(unread.len()),
            of_read_keys: of_read_keys.map(|call| history.number_of(call.invoked)).collect(),
        }
    }

    /// Figure of the failed gate; `None` if every key was read.
    pub(super) fn figure(&self) -> Option<String> {
        let keys = self.some_keys.map(|count| format!(" for {count} of the keys"));
        (self.failed > 0).then(|| format!("none of {}{}", self.failed, keys.unwrap_or_default()))
    }

    /// Whether a violation may be about one of these keys.
    pub(super) fn concerns(&self, violation: &Finding) -> bool {
        let mut shown = violation.witness.iter().flat_map(|witness| &witness.operations);
        self.failed > 0 && !shown.any(|it| self.of_read_keys.binary_search(&it.index).is_ok())
    }
}
