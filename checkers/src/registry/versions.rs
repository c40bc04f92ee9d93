//! The checker `versioned`: distinguishes revisions of a key from revisions of a whole store.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::{Completion, Finding, Record, Value, ValueId, Verdict};

use super::begun::REVISION_MAX;
use crate::accounting::StoreRevisions;
use crate::start::{Begins, Start};
use crate::{Budget, Checker, Linearizable, Monitor, Versioned};

/// Checker for versioned registers that each count their own writes.
///
/// If one revision seems to count the writes of all keys, as in etcd, a violation becomes
/// *unknown*, unless [`StoreRevisions`] finds a violation too.
pub(super) struct Versions;

const REGISTERS: Linearizable<Versioned> = Linearizable::new(Versioned);

impl Checker for Versions {
    fn name(&self) -> &'static str {
        REGISTERS.name()
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        let findings = REGISTERS.check(record, budget);
        unknown_if_store_allows(findings, record, StoreRevisions::new(), budget)
    }

    fn anomalies(&self) -> Vec<&'static str> {
        REGISTERS.anomalies()
    }

    fn monitor(&self) -> Option<Box<dyn Monitor>> {
        REGISTERS.monitor()
    }
}

impl Begins for Versions {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        let findings = REGISTERS.check_from(record, start, budget);
        if !start.value.is_nil() {
            // An initial revision for every key implies that each key counts its own writes.
            return findings;
        }
        unknown_if_store_allows(findings, record, StoreRevisions::from_nothing(), budget)
    }
}

/// Findings in which a violation becomes *unknown* if `store` allows the history.
fn unknown_if_store_allows(
    findings: Vec<Finding>,
    record: &Record,
    store: StoreRevisions,
    budget: &Budget<'_>,
) -> Vec<Finding> {
    let is_invalid = findings.iter().any(|finding| finding.verdict == Verdict::Invalid);
    if !is_invalid || !begins_late(record) {
        return findings;
    }
    let store = store.check(record, budget);
    if store.iter().any(|finding| finding.verdict == Verdict::Invalid) {
        return findings;
    }
    findings.into_iter().map(|finding| as_unknown(finding, &store)).collect()
}

/// Revisions of a key that the history shows.
#[derive(Default)]
struct Seen {
    revisions: BTreeSet<i64>,
    /// Invocation of the first operation that may change the key.
    changed: Option<u32>,
    /// Completion and revision of the operation that ended first, among those that returned a
    /// revision.
    first: Option<(u32, i64)>,
}

impl Seen {
    /// Whether the first revisions show that the key does not count its own writes: neither its
    /// first write nor an initial value explains them.
    fn begins_late(&self) -> bool {
        let is_unchanged = |ended: u32| self.changed.is_none_or(|changed| ended < changed);
        let before = self.first.filter(|(ended, _)| is_unchanged(*ended));
        let mut revisions = self.revisions.iter().copied();
        let Some(first) = revisions.next().filter(|first| *first > 1) else { return false };
        let counts_on = revisions.next().is_none_or(|next| next == first + 1);
        let is_start = before.is_some_and(|(_, seen)| seen == first) && first <= REVISION_MAX;
        !is_start || !counts_on
    }
}

/// Whether the first revisions of some key show that the key does not count its own writes. O(n log
/// n).
fn begins_late(record: &Record) -> bool {
    let values = record.history.values();
    let mut keys: BTreeMap<ValueId, Seen> = BTreeMap::new();
    for call in record.history.calls() {
        let seen = keys.entry(call.key).or_default();
        if !call.function.is_read() && call.completion != Completion::Fail {
            seen.changed = seen.changed.or(Some(call.invoked));
        }
        let revision = call.result().and_then(|result| values.pair(result));
        if let Some(Value::Int(revision)) = revision.map(|(_, revision)| values.get(revision)) {
            seen.revisions.insert(revision);
            let this = (call.completed, revision);
            seen.first = Some(seen.first.map_or(this, |first| first.min(this)));
        }
    }
    keys.values().any(Seen::begins_late)
}

/// Finding with the verdict *unknown* and the results of the store's checker.
fn as_unknown(finding: Finding, store: &[Finding]) -> Finding {
    let summary = "could not be judged: the revisions seem to count the writes of the whole \
        store, but this model expects those of each key; use the model versioned-store";
    let found = store.iter().map(|it| format!("as versioned-store: {}", it.summary));
    Finding {
        verdict: Verdict::Unknown,
        anomaly: String::new(),
        subject: String::new(),
        summary: summary.to_owned(),
        details: found.collect(),
        at: None,
        witness: None,
        ..finding
    }
}
