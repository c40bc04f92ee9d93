//! Search for an initial value of each key from which an illegal history would be legal.

use std::collections::BTreeMap;

use tribunal_history::{Event, Function, History, Record, Value, ValueId, Verdict};

use super::{Named, Settings};
use crate::Budget;

/// Models that judge each key separately and whose reads show the initial value.
const BY_KEY: &[&str] = &[
    "register",
    "cas-register",
    "kv",
    "append-list",
    "versioned",
    "log-linearizable",
    "fetch-add",
    "set-linearizable",
    "counter-linearizable",
    "sequential-per-key",
    "regular",
    "staleness",
    "set",
    "set-full",
    "set-full-linearizable",
    "counter",
    "pn-counter",
];

impl Named {
    /// Initial value of each key with which the whole history is *valid*, as in
    /// [`Named::other_start`], but each key may have its own value.
    ///
    /// The result contains only the keys that are *invalid* with the default initial value, sorted,
    /// each with a value that makes it *valid*. `None` if there is no such value for a key, or if
    /// the model does not judge keys separately.
    ///
    /// The cost is at most five checks of the history, each key within `budget`.
    pub fn own_starts(&self, record: &Record, budget: &Budget<'_>) -> Option<Vec<(Value, Value)>> {
        let (starts, verdict) = self.possible_own_starts(record, &Settings::default(), budget)?;
        (verdict == Verdict::Valid).then_some(starts)
    }

    /// As [`Named::own_starts`], for a checker with the options of `settings`, and with the verdict
    /// from those values: *valid* or *unknown*, as in [`Named::possible_start`].
    pub fn possible_own_starts(
        &self,
        record: &Record,
        settings: &Settings,
        budget: &Budget<'_>,
    ) -> Option<(Vec<(Value, Value)>, Verdict)> {
        if !BY_KEY.contains(&self.name) {
            return None;
        }
        let checker = self.make_with(settings).ok()?;
        let (mut starts, mut worst) = (Vec::new(), Verdict::Valid);
        for (key, record) in by_key(&record.history)? {
            let mut verdict = checker.verdict(&record, budget);
            if verdict == Verdict::Invalid {
                let start;
                (start, verdict) = self.possible_start(&record, settings, budget)?;
                starts.push((key, start));
            }
            worst = worst.max(verdict);
        }
        (!starts.is_empty()).then_some((starts, worst))
    }
}

/// Operations of each key as a separate history; `None` if the history contains an unknown
/// function.
fn by_key(history: &History) -> Option<BTreeMap<Value, Record>> {
    let mut parts: BTreeMap<ValueId, History> = BTreeMap::new();
    for (position, event) in (0..).zip(history.events()) {
        if matches!(event.function, Function::Other(_)) {
            return None;
        }
        let part = parts.entry(event.key).or_default();
        let value = part.values_mut().intern(&history.value(event.value));
        let event = Event { key: ValueId::NIL, value, error: ValueId::NIL, ..*event };
        if history.is_marked_final(position) {
            part.mark_final(part.len() as u32);
        }
        part.push(event).expect("invariant: the operations of one key are well-formed");
    }
    let record = |history| Record { history, ..Record::default() };
    Some(parts.into_iter().map(|(key, part)| (history.value(key), record(part))).collect())
}
