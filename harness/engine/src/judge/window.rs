//! Judges the record of a long run in parts, and names the operations that no longer matter.
//!
//! A run on registers keeps a few operations of each key, the writes of unknown outcome that nobody
//! has seen, and the newest part of the window. It drops nothing after a part that has a violation
//! or stays undecided, so that the report can show everything around it.
//!
//! A read of a value whose write was dropped would look invented, although it is only stale. Such a
//! key is therefore read from the file again before the run is judged.

mod lists;
mod steps;

pub(crate) use lists::FinalReads;
pub(crate) use steps::{remove_keys, steps};

use std::collections::BTreeSet;

use tribunal_checkers::{Budget, superseded};
use tribunal_history::properties::{ISOLATION, LINEARIZABLE, NOTHING_INVENTED, Property};
use tribunal_history::{
    Dropped, EventKind, Finding, Function, History, Nanos, Record, Value, ValueId, Verdict,
    with_thousands,
};

use super::obligations::Obligations;
use lists::Lists;

/// Number of operations on registers that take as much memory as a transaction with its check.
const TRANSACTION_WEIGHT: u64 = 4;
/// Fraction of a window that always stays, so that a page shows what led to a violation.
const RECENT_SHARE: usize = 16;

/// Limit on the operations of a run on registers or lists that stay in memory.
///
/// The ordinary checkers judge the record so far. If it is linearizable, the operations that
/// [`superseded`] names go. The rest is then linearizable exactly if the whole run is.
pub struct Window {
    obligations: Obligations,
    /// Number of events from which operations are dropped.
    events: usize,
    dropped: Dropped,
    /// `None` for registers.
    lists: Option<Lists>,
}

/// Result of judging a part.
#[derive(Default)]
pub(crate) struct JudgedPart {
    /// Marks of the invocations that [`Window::dropped`] now counts.
    pub is_dropped: Vec<bool>,
    /// Violation that the claim forbids, with the name of its checker.
    pub violation: Option<(&'static str, Finding)>,
    /// Number of further events after which the next part is due.
    pub events: usize,
}

impl Window {
    /// Default number of operations.
    pub const OPERATIONS: u64 = 1_000_000;

    /// Window of this many operations on registers, for a load of this planned length. `None` if a
    /// checker needs all operations, or the number is 0. The obligations must be those of all
    /// faults that the run may have.
    pub fn new(obligations: Obligations, operations: u64, load: Nanos) -> Option<Window> {
        Window::of_checker(LINEARIZABLE, obligations, operations, load)
    }

    /// As [`Window::new`], for the workload `list-append` with this many appends to each key. Only
    /// [`RunFolder::judged_record`](crate::store::RunFolder::judged_record) can prove a run valid
    /// that has dropped transactions.
    #[doc(hidden)]
    pub fn of_lists(
        obligations: Obligations,
        operations: u64,
        load: Nanos,
        writes_per_key: u32,
    ) -> Option<Window> {
        let transactions = operations.div_ceil(TRANSACTION_WEIGHT);
        let window = Window::of_checker(ISOLATION, obligations, transactions, load)?;
        Some(Window { lists: Some(Lists::new(writes_per_key)), ..window })
    }

    fn of_checker(
        checker: &str,
        obligations: Obligations,
        operations: u64,
        load: Nanos,
    ) -> Option<Window> {
        let needs_no_more =
            |name| [checker, NOTHING_INVENTED].contains(&name) || Property::of(name).judges_nodes;
        let fits = obligations.names().all(needs_no_more)
            && obligations.names().any(|name| name == checker);
        let events = usize::try_from(operations.saturating_mul(2)).unwrap_or(usize::MAX);
        let dropped = Dropped::new(load);
        (fits && events > 0).then_some(Window { obligations, events, dropped, lists: None })
    }

    /// State of the keys; `None` for registers.
    pub(crate) const fn lists(&mut self) -> Option<&mut Lists> {
        self.lists.as_mut()
    }

    /// Removes the steps on lists that lack transactions, whose elements would look invented.
    pub(crate) fn remove_closed_keys(&self, record: &mut Record) {
        if let Some(lists) = &self.lists {
            remove_keys(record, &|key| lists.is_closed(key));
        }
    }

    /// Whether the transactions of a finished record have a violation that the claim forbids.
    pub(crate) fn is_refuted(&self, record: &Record, budget: &Budget<'_>) -> bool {
        let found = self.obligations.check_part(record, budget).findings;
        found.iter().any(|it| it.checker == ISOLATION && it.verdict == Verdict::Invalid)
    }

    /// Number of events after which the first part is due.
    pub(crate) const fn first_length(&self) -> usize {
        self.events
    }

    /// Figures of all operations that were dropped.
    pub(crate) const fn dropped(&self) -> &Dropped {
        &self.dropped
    }

    /// Judges a record that lacks the operations dropped so far. Drops none that ended after
    /// `until`.
    pub(crate) fn judge(
        &mut self,
        record: &Record,
        until: Nanos,
        budget: &Budget<'_>,
    ) -> JudgedPart {
        let (history, recent) = (&record.history, self.events / RECENT_SHARE);
        let old = history.events().partition_point(|event| event.time < until);
        let old = old.min(history.len().saturating_sub(recent)) as u32;
        let (part, cut) = self.lists.as_mut().map(|lists| lists.prepare(record, old)).unzip();
        let sorted = self.obligations.check_part(part.as_ref().unwrap_or(record), budget);
        let is_alarm = |it: &&Finding| {
            it.verdict == Verdict::Invalid
                && !it.property().measures_time
                && self.is_certain(it, history)
        };
        let violation = sorted.findings.iter().find(is_alarm).and_then(|finding| {
            Some((self.obligations.names().find(|it| *it == finding.checker)?, finding.clone()))
        });
        let decides = |it: &Finding| [LINEARIZABLE, ISOLATION].contains(&it.checker.as_str());
        if sorted.all().any(|it| decides(it) && it.verdict != Verdict::Valid) {
            return JudgedPart { is_dropped: Vec::new(), violation, events: history.len() };
        }
        let is_dropped = match self.lists.as_mut().zip(cut) {
            Some((lists, cut)) => lists.close(history, &cut),
            None => superseded(history, ValueId::NIL, old),
        };
        let before = self.dropped.operations();
        self.dropped.add(record, &is_dropped);
        let kept = history.len() - 2 * (self.dropped.operations() - before) as usize;
        // Parts grow with what remains, so that all checks together take linear time.
        JudgedPart { is_dropped, violation, events: (kept / 2).max(2 * recent) }
    }

    /// Whether a forbidden violation of a part is also one of the whole run.
    fn is_certain(&self, violation: &Finding, history: &History) -> bool {
        let property = violation.property();
        if property.name == ISOLATION {
            let mut levels = self.obligations.claim.rungs.iter();
            let allows_none = levels.all(|it| it.allows.is_empty() && it.by_design.is_empty());
            return allows_none && property.outlasts_cut(&violation.anomaly)
                || property.never_hides(&violation.anomaly);
        }
        // Without the write of a value, a stale read looks like an invention, which a claim may
        // forbid although it allows stale reads.
        property.judges_nodes
            || property.name == LINEARIZABLE && !self.obligations.monitors().is_empty()
            || Window::keys_in_doubt(history).is_empty()
    }

    /// Keys on which an operation saw a value that no write in this history has. Only a dropped
    /// write can tell whether that value is stale or invented.
    pub(crate) fn keys_in_doubt(history: &History) -> BTreeSet<Value> {
        let (values, mut written, mut seen) = (history.values(), Vec::new(), Vec::new());
        for event in history.events() {
            let (found, new) = values.pair(event.value).unwrap_or((ValueId::NIL, ValueId::NIL));
            match (event.kind, event.function) {
                (EventKind::Invoke, Function::Cas) => written.push((event.key, new)),
                (EventKind::Invoke, _) => written.push((event.key, event.value)),
                (EventKind::Ok, Function::Cas) => seen.push((event.key, found)),
                (EventKind::Ok, function) if function.is_read() => {
                    seen.push((event.key, event.value));
                }
                _ => {}
            }
        }
        written.sort_unstable();
        let is_initial = |value: ValueId| value.is_nil() || values.text(value) == Some("");
        let unknown =
            seen.into_iter().filter(|it| !is_initial(it.1) && written.binary_search(it).is_err());
        unknown.map(|(key, _)| values.get(key)).collect()
    }
}

/// Restates a finding about a history for the whole run, if the history lacks operations.
pub(super) fn in_whole_run(mut finding: Finding, history: &History) -> Finding {
    let Some(dropped) = history.dropped().filter(|_| !finding.property().judges_nodes) else {
        return finding;
    };
    for operation in finding.witness.iter_mut().flat_map(|it| &mut it.operations) {
        operation.index = history.number_of(operation.index);
    }
    finding.cost.operations += dropped.operations();
    if finding.verdict == Verdict::Valid {
        let count = with_thousands(dropped.operations());
        finding.summary += &format!(", and {count} operations before them");
    }
    finding
}
