//! Merges the lines of all nodes with faults and operations, and folds repeats.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use tribunal_history::{
    Digest, Event, EventKind, History, Nanos, NodeEvent, NodeId, Note, Record, Trial, Witness,
};

use super::kind::{LINE_CHARS_MAX, Line, kind_of};
use crate::faults::view::{Fate, fault_views};
use crate::text::clean;
use crate::timeline::data::value_text;
use crate::violation::cause::first_violation;

/// Longest pause within a series of repeats.
const PAUSE_MAX: Nanos = Nanos::from_secs(2);
/// Number of rows for a series of log lines. Its first lines often name different peers.
const SERIES_ROWS: u64 = 3;
/// Maximum number of series that can continue.
const SERIES_MAX: usize = 10_000;

/// Choice of rows. Faults and violations are context, so only the times filter them.
#[derive(Clone, Debug, Default)]
pub struct Filter {
    /// Nodes to show; all if empty.
    pub nodes: Vec<NodeId>,
    /// Earliest time.
    pub from: Option<Nanos>,
    /// Latest time.
    pub to: Option<Nanos>,
    /// Texts of which a line or its kind must contain one, in any case; all lines if empty.
    pub texts: Vec<String>,
    /// Whether each repeat has a row of its own.
    pub is_unfolded: bool,
    /// Whether to leave out the operations, apart from those of the counterexample.
    pub hides_operations: bool,
    /// Maximum number of rows.
    pub rows_max: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Source {
    Log,
    Operation,
    State,
    Fault,
    Violation,
}

impl Source {
    pub(super) const fn word(self) -> &'static str {
        match self {
            Source::Log => "log",
            Source::Operation => "operation",
            Source::State => "state",
            Source::Fault => "fault",
            Source::Violation => "violation",
        }
    }
}

/// An event and the repeats that are folded into it.
#[derive(Debug, Serialize)]
pub(super) struct Row {
    pub(super) time: Option<Nanos>,
    pub(super) node: Option<NodeId>,
    pub(super) source: Source,
    pub(super) text: String,
    pub(super) count: u64,
    pub(super) until: Option<Nanos>,
    #[serde(skip)]
    pub(super) kind: Option<Digest>,
}

/// Rows in order of time. Those without a recorded time come first.
#[derive(Debug, Serialize)]
pub struct Merged {
    pub(super) rows: Vec<Row>,
    pub(super) rows_left_out: u64,
    /// Time near which rows are kept; `None` for the end of the run.
    pub(super) around: Option<Nanos>,
}

/// Distance of a row from the time of interest, and its number in order of arrival.
type RowKey = (u64, u64);
/// Time, node and source of an event.
type Origin = (Option<Nanos>, Option<NodeId>, Source);

/// Repeats of one kind on one node.
struct Series {
    last: Nanos,
    rows: u64,
    row: RowKey,
}

/// Collector of the rows nearest to the start of the filter, or else to the violation or the end.
pub struct Merger {
    filter: Filter,
    around: Option<Nanos>,
    /// Times of faults, states and violations. No series is folded across them.
    breaks: BTreeSet<Nanos>,
    series: BTreeMap<(Option<NodeId>, Source, Digest), Series>,
    rows: BTreeMap<RowKey, Row>,
    added: u64,
}

impl Merger {
    /// Begins with the faults, states, violations and operations of a run. O(events · log rows).
    pub fn new(trial: &Trial, record: &Record, mut filter: Filter) -> Merger {
        filter.texts = filter.texts.iter().map(|it| it.to_lowercase()).collect();
        let mut merger = Merger {
            around: filter.from.or_else(|| first_violation(trial)?.at),
            filter,
            breaks: BTreeSet::new(),
            series: BTreeMap::new(),
            rows: BTreeMap::new(),
            added: 0,
        };
        merger.add_faults(trial, record);
        merger.add_states(record);
        merger.add_violation(trial);
        if !merger.filter.hides_operations {
            merger.add_operations(&record.history);
        }
        merger
    }

    /// Adds a line. The lines of each file must come in their order.
    pub fn add(&mut self, line: &Line) {
        let origin = (line.time, Some(line.node), Source::Log);
        self.add_event(origin, Some(&line.kind), &|| line.text.clone());
    }

    /// Sorts the rows.
    pub fn finish(self) -> Merged {
        let mut rows = Vec::from_iter(self.rows);
        rows.sort_by_key(|((_, number), row)| (row.time, *number));
        Merged {
            rows_left_out: self.added - rows.len() as u64,
            rows: rows.into_iter().map(|it| it.1).collect(),
            around: self.around,
        }
    }

    fn add_faults(&mut self, trial: &Trial, record: &Record) {
        for fault in fault_views(trial, record) {
            let verb = match fault.fate {
                Fate::Installed => "begins",
                Fate::Indeterminate => "may begin",
                Fate::Skipped | Fate::NotReached => continue,
            };
            let text = format!("{} {verb}: {} on {}", fault.name, fault.what, fault.resolved);
            self.add_break((fault.record.begun, None, Source::Fault), &text);
            let text = format!("{} is healed", fault.name);
            self.add_break((fault.record.healed, None, Source::Fault), &text);
        }
    }

    fn add_states(&mut self, record: &Record) {
        for event in &record.node_events {
            let (time, node, text) = match event {
                NodeEvent::State { time, node, state, detail, .. } => {
                    let colon = if detail.is_empty() { "" } else { ": " };
                    (time, node, format!("{state}{colon}{detail}"))
                }
                NodeEvent::Note { time, node, note: Note::Role { role, .. } } => {
                    (time, node, format!("reports itself as {role}"))
                }
                NodeEvent::Note { .. } => continue,
            };
            self.add_break((Some(*time), Some(*node), Source::State), &text);
        }
    }

    fn add_violation(&mut self, trial: &Trial) {
        let Some(finding) = first_violation(trial) else { return };
        for (position, it) in finding.witness.iter().flat_map(|it| &it.operations).enumerate() {
            let verb = if it.completed.is_some() { "ends" } else { "begins" };
            let text = format!("operation {} {verb}: {}", Witness::name(position), it.label);
            self.add_break((it.completed.or(Some(it.invoked)), it.node, Source::Violation), &text);
        }
        self.add_break((finding.at, None, Source::Violation), &finding.summary);
    }

    fn add_operations(&mut self, history: &History) {
        let (mut invocations, mut kind) = (BTreeMap::new(), String::new());
        for (position, event) in (0..).zip(history.events()) {
            if event.kind == EventKind::Invoke {
                invocations.insert(event.process, event);
                continue;
            }
            let invocation = invocations.remove(&event.process).unwrap_or(event);
            let error = history.values().text(history.error_text(position));
            let error = error.or_else(|| history.error(event));
            kind.clear();
            kind.extend([event.kind.as_str(), " ", history.function_name(event.function), " "]);
            kind.extend(error.map(kind_of));
            let answerer = history.answered_by(position).filter(|it| Some(*it) != event.node);
            let answerer = answerer.map(|it| format!(", answered by {it}")).unwrap_or_default();
            kind.push_str(&answerer);
            let text = || operation_text(history, invocation, event, error) + &answerer;
            self.add_event((Some(event.time), event.node, Source::Operation), Some(&kind), &text);
        }
    }

    fn add_break(&mut self, origin: Origin, text: &str) {
        let Some(time) = origin.0 else { return };
        self.breaks.insert(time);
        self.add_event(origin, None, &|| text.to_owned());
    }

    /// `text` is a function, because most of a million operations need none.
    fn add_event(&mut self, origin: Origin, kind: Option<&str>, text: &dyn Fn() -> String) {
        if !self.filter.accepts(origin, kind, text) {
            return;
        }
        let (time, node, source) = origin;
        let distance = time.unwrap_or_default().0.abs_diff(self.around.unwrap_or(Nanos::MAX).0);
        let (key, kind) = ((distance, self.added), kind.map(|it| Digest::of(it.as_bytes())));
        if kind.is_some_and(|kind| !self.filter.is_unfolded && self.fold(origin, kind, key)) {
            return;
        }
        self.added += 1;
        let text = clean(&text(), LINE_CHARS_MAX);
        self.rows.insert(key, Row { time, node, source, text, count: 1, until: time, kind });
        if self.rows.len() > self.filter.rows_max {
            self.rows.pop_last();
        }
    }

    /// Counts an event in the last row of its series. Returns false if it needs the row `next`.
    fn fold(&mut self, (time, node, source): Origin, kind: Digest, next: RowKey) -> bool {
        if self.series.len() == SERIES_MAX {
            self.series.clear();
        }
        let now = time.unwrap_or_default();
        let new = Series { last: now, rows: 0, row: next };
        let series = self.series.entry((node, source, kind)).or_insert(new);
        let last = std::mem::replace(&mut series.last, now);
        let is_broken = self.breaks.range(..=now).next_back().is_some_and(|it| *it > last);
        if now < last || now.since(last) > PAUSE_MAX || is_broken {
            series.rows = 0;
        }
        if series.rows < if source == Source::Log { SERIES_ROWS } else { 1 } {
            (series.rows, series.row) = (series.rows + 1, next);
            return false;
        }
        if let Some(row) = self.rows.get_mut(&series.row) {
            (row.count, row.until) = (row.count + 1, time);
        }
        true
    }
}

impl Filter {
    fn accepts(&self, origin: Origin, kind: Option<&str>, text: &dyn Fn() -> String) -> bool {
        let (time, node, source) = origin;
        let has_text = |text: &str| {
            let text = text.to_lowercase();
            self.texts.iter().any(|it| text.contains(it))
        };
        let is_chosen = || {
            (self.nodes.is_empty() || node.is_some_and(|it| self.nodes.contains(&it)))
                && (self.texts.is_empty() || kind.is_some_and(has_text) || has_text(&text()))
        };
        self.from.is_none_or(|from| time.is_some_and(|it| from <= it))
            && self.to.is_none_or(|to| time.is_some_and(|it| it <= to))
            && (matches!(source, Source::Fault | Source::Violation) || is_chosen())
    }
}

/// Text such as `ok read 3 → 7` or `fail write 3 8: no leader`.
fn operation_text(history: &History, begin: &Event, end: &Event, error: Option<&str>) -> String {
    let show = |value| value_text(history.values(), value);
    let mut words = vec![end.kind.to_string(), history.function_name(end.function).to_owned()];
    words.extend([begin.key, begin.value].into_iter().filter(|it| !it.is_nil()).map(show));
    if end.kind == EventKind::Ok && (end.value != begin.value || end.value.is_nil()) {
        words.push(format!("→ {}", show(end.value)));
    }
    words.join(" ") + &error.map(|it| format!(": {it}")).unwrap_or_default()
}
