//! Counts and latencies of a history, by function and by error.

use std::collections::BTreeMap;

use hdrhistogram::Histogram;
use tribunal_history::{Completion, Dropped, EventKind, Function, History, Nanos, Value, ValueId};

use crate::figures::dropped;
use crate::text::{clean, seconds, thousands};
use crate::timeline::view::filter;

/// Maximum number of functions with a row of their own, and of error classes.
const ROWS_MAX: usize = 20;
/// Maximum length of an error, in characters.
const ERROR_CHARS_MAX: usize = 120;
/// Name of the row for the functions without a row of their own.
const OTHERS: &str = "all other functions";
/// Highest latency that is measured: one hour, in nanoseconds. Longer latencies count as one hour.
const LATENCY_MAX_NS: u64 = 3_600_000_000_000;

/// Figures of one function.
pub(crate) struct FunctionRow {
    pub(crate) name: String,
    /// View of the timeline with the operations of this row.
    pub(crate) view: String,
    pub(crate) ok: String,
    pub(crate) fail: String,
    pub(crate) info: String,
    pub(crate) p50: String,
    pub(crate) p95: String,
    pub(crate) p99: String,
    pub(crate) max: String,
}

/// Figures of one error class.
pub(crate) struct ErrorRow {
    pub(crate) outcome: &'static str,
    pub(crate) text: String,
    /// View of the timeline with the operations of this row.
    pub(crate) view: String,
    pub(crate) count: String,
    pub(crate) first: String,
}

/// Figures of a history.
pub(crate) struct Statistics {
    pub(crate) functions: Vec<FunctionRow>,
    pub(crate) errors: Vec<ErrorRow>,
    /// Number of rarer error classes that are left out; empty if there are none.
    pub(crate) errors_left_out: String,
}

impl Statistics {
    /// Computes the figures. O(events).
    pub(crate) fn new(history: &History) -> Statistics {
        let (errors, errors_left_out) = errors(history);
        Statistics { functions: functions(history), errors, errors_left_out }
    }
}

struct Tally {
    ok: u64,
    fail: u64,
    info: u64,
    latencies: Histogram<u64>,
}

impl Tally {
    fn new() -> Tally {
        // Three significant figures, because the reports show three.
        let latencies = Histogram::new_with_bounds(1, LATENCY_MAX_NS, 3)
            .expect("invariant: the bounds are in order and the figures between 0 and 5");
        Tally { ok: 0, fail: 0, info: 0, latencies }
    }

    fn row(&self, name: String) -> FunctionRow {
        let quantile = |q: f64| match self.latencies.is_empty() {
            true => "–".into(),
            false => Nanos(self.latencies.value_at_quantile(q)).to_string(),
        };
        FunctionRow {
            view: if name == OTHERS { String::new() } else { filter("function", &name) },
            name,
            ok: thousands(self.ok),
            fail: thousands(self.fail),
            info: thousands(self.info),
            p50: quantile(0.5),
            p95: quantile(0.95),
            p99: quantile(0.99),
            max: quantile(1.0),
        }
    }
}

fn functions(history: &History) -> Vec<FunctionRow> {
    let mut tallies: BTreeMap<Function, Tally> = BTreeMap::new();
    let mut others: Option<Tally> = None;
    let calls = history.calls();
    for (call, count) in dropped::with_kept(history, &calls) {
        let room = tallies.len() < ROWS_MAX || tallies.contains_key(&call.function);
        let tally = match room {
            true => tallies.entry(call.function).or_insert_with(Tally::new),
            false => others.get_or_insert_with(Tally::new),
        };
        match call.completion {
            Completion::Ok(_) => tally.ok += count,
            Completion::Fail => tally.fail += count,
            Completion::Info => tally.info += count,
        }
    }
    for (call, latency, count) in dropped::latencies(history, &calls) {
        if let Some(tally) = tallies.get_mut(&call.function).or(others.as_mut()) {
            tally.latencies.saturating_record_n(latency.0.max(1), count);
        }
    }
    let mut rows: Vec<FunctionRow> = tallies
        .iter()
        .map(|(function, tally)| tally.row(clean(history.function_name(*function), 40)))
        .collect();
    rows.extend(others.map(|tally| tally.row(OTHERS.into())));
    rows
}

/// Outcome, class of the error with its id, and the beginning of the client's text.
type ErrorKey<'a> = (EventKind, (ValueId, Option<&'a str>), Option<&'a str>);

/// Errors with their counts and first times, the most frequent first. The texts that `is_kept`
/// refuses count as one empty text.
fn error_counts<'a>(
    history: &'a History,
    is_kept: &dyn Fn(&ErrorKey<'a>) -> bool,
) -> Vec<(ErrorKey<'a>, (u64, Nanos))> {
    let mut counts: BTreeMap<ErrorKey<'a>, (u64, Nanos)> = BTreeMap::new();
    let mut add = |(kind, class, text): ErrorKey<'a>, time: Nanos, number: u64| {
        let key = (kind, class, text.map(beginning));
        let key = if is_kept(&key) { key } else { (kind, class, text.and(Some(""))) };
        let (count, first) = counts.entry(key).or_insert((0, time));
        *count += number;
        *first = (*first).min(time);
    };
    for error in history.dropped().map_or(&[][..], Dropped::errors) {
        let class = error.class.as_deref();
        let id = class.and_then(|it| history.values().find(&Value::text(it)));
        let key = (error.kind, (id.unwrap_or(ValueId::NIL), class), error.text.as_deref());
        add(key, error.first, error.count);
    }
    for (position, event) in (0..).zip(history.events()) {
        if matches!(event.kind, EventKind::Fail | EventKind::Info) {
            let text = history.values().text(history.error_text(position));
            add((event.kind, (event.error, history.error(event)), text), event.time, 1);
        }
    }
    let mut counts: Vec<_> = counts.into_iter().collect();
    counts.sort_by_key(|(key, (count, _))| (std::cmp::Reverse(*count), *key));
    counts
}

fn beginning(text: &str) -> &str {
    text.char_indices().nth(ERROR_CHARS_MAX).map_or(text, |(end, _)| &text[..end])
}

fn errors(history: &History) -> (Vec<ErrorRow>, String) {
    let mut counts = error_counts(history, &|_| true);
    if counts.len() > ROWS_MAX {
        // Texts with ids or times are all different, and must not hide how many there are.
        counts = error_counts(history, &|key| counts[..ROWS_MAX / 2].iter().any(|it| it.0 == *key));
    }
    let left_out = counts.len().saturating_sub(ROWS_MAX) as u64;
    let rows =
        counts.into_iter().take(ROWS_MAX).map(|((kind, (_, class), text), (count, first))| {
            let searched = clean(beginning(text.or(class).unwrap_or_default()), ERROR_CHARS_MAX);
            let class = clean(class.unwrap_or("no reason given"), ERROR_CHARS_MAX);
            ErrorRow {
                outcome: kind.as_str(),
                view: format!("outcome={kind}&{}", filter("value", &searched)),
                text: match text {
                    None => class,
                    Some("") => format!("{class}, with rarer texts"),
                    Some(cut) if cut.chars().count() == ERROR_CHARS_MAX => searched + "…",
                    Some(_) => searched,
                },
                count: thousands(count),
                first: seconds(first),
            }
        });
    (rows.collect::<Vec<_>>(), if left_out == 0 { String::new() } else { thousands(left_out) })
}
