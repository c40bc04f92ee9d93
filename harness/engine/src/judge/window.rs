//! Judges the record of a long run in parts, and names the operations that no longer matter.

use std::collections::BTreeSet;

use tribunal_checkers::{Budget, superseded};
use tribunal_history::{
    Dropped, EventKind, Finding, Function, History, Nanos, Record, Value, ValueId, Verdict,
    with_thousands,
};

use super::lasting::{LINEARIZABLE, NOTHING_INVENTED, is_of_nodes, measures_time};
use super::obligations::Obligations;

/// Fraction of a window that always stays, so that a page shows what led to a violation.
const RECENT_SHARE: usize = 16;

/// Limit on the operations of a run on registers that stay in memory.
///
/// The ordinary checkers judge the record so far. If it is linearizable, the operations that
/// [`superseded`] names go. The rest is then linearizable exactly if the whole run is.
pub struct Window {
    obligations: Obligations,
    /// Number of events from which operations are dropped.
    events: usize,
    dropped: Dropped,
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
        let needs_no_more =
            |name| [LINEARIZABLE, NOTHING_INVENTED].contains(&name) || is_of_nodes(name);
        let fits = obligations.names().all(needs_no_more)
            && obligations.names().any(|name| name == LINEARIZABLE);
        let events = usize::try_from(operations.saturating_mul(2)).unwrap_or(usize::MAX);
        (fits && events > 0).then(|| Window { obligations, events, dropped: Dropped::new(load) })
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
        let (history, sorted) = (&record.history, self.obligations.check_part(record, budget));
        // Without the write of a value, a stale read looks like an invention, which a claim may
        // forbid although it allows stale reads.
        let is_certain = |checker: &str| {
            is_of_nodes(checker)
                || checker == LINEARIZABLE && !self.obligations.monitors().is_empty()
                || Window::keys_in_doubt(history).is_empty()
        };
        let is_alarm = |it: &&Finding| {
            it.verdict == Verdict::Invalid && !measures_time(&it.checker) && is_certain(&it.checker)
        };
        let violation = sorted.findings.iter().find(is_alarm).and_then(|finding| {
            Some((self.obligations.names().find(|it| *it == finding.checker)?, finding.clone()))
        });
        if sorted.all().any(|it| it.checker == LINEARIZABLE && it.verdict != Verdict::Valid) {
            return JudgedPart { is_dropped: Vec::new(), violation, events: history.len() };
        }
        let recent = self.events / RECENT_SHARE;
        let old = history.events().partition_point(|event| event.time < until);
        let old = old.min(history.len().saturating_sub(recent));
        let is_dropped = superseded(history, ValueId::NIL, old as u32);
        let before = self.dropped.operations();
        self.dropped.add(record, &is_dropped);
        let kept = history.len() - 2 * (self.dropped.operations() - before) as usize;
        // Parts grow with what remains, so that all checks together take linear time.
        JudgedPart { is_dropped, violation, events: (kept / 2).max(2 * recent) }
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
    let Some(dropped) = history.dropped().filter(|_| !is_of_nodes(&finding.checker)) else {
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
