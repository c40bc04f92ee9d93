//! Texts about the assertions inside the system of one run.

use tribunal_history::anomalies::FAILED_ASSERTION;
use tribunal_history::known::unmarked_details;
use tribunal_history::{Check, GateKind, Trial};

use crate::run::rows::{Row, health};
use crate::text::{capitalised, clean};

/// Maximum number of failed assertions whose details the summary has.
const FAILURES_MAX: usize = 4;
/// Maximum number of sentences: the coverage, and three notes.
const SENTENCES_MAX: usize = 4;
/// Maximum number of rows. A run stores as many.
const ROWS_MAX: usize = 50;
/// Maximum length of a line, in characters.
const LINE_MAX: usize = 2_100;

/// Whether this module shows the row, instead of the table of health checks.
pub(super) fn shows(row: &Check) -> bool {
    matches!(row.kind(), GateKind::Assertions | GateKind::AssertionNote | GateKind::Assertion(_))
}

pub(super) fn sentences(trial: &Trial) -> impl Iterator<Item = String> {
    let rows = trial
        .health
        .iter()
        .filter(|it| matches!(it.kind(), GateKind::Assertions | GateKind::AssertionNote));
    rows.take(SENTENCES_MAX).map(|it| format!("Assertions: {}.", clean(&it.figure, LINE_MAX)))
}

pub(super) fn rows(trial: &Trial) -> Vec<Row> {
    let row = |check: &Check| match check.kind() {
        GateKind::Assertion(message) => Some(Row { name: clean(&message, 200), ..health(check) }),
        _ => None,
    };
    trial.health.iter().filter_map(row).take(ROWS_MAX).collect()
}

/// A heading for each failed assertion, followed by its kind, place and details.
pub(crate) fn failures(trial: &Trial) -> Vec<String> {
    let mut lines = Vec::new();
    for failed in trial.violations().filter(|it| it.anomaly == FAILED_ASSERTION).take(FAILURES_MAX)
    {
        lines.push(format!("{}:", capitalised(&clean(&failed.checker, 200))));
        let facts = unmarked_details(failed).into_iter().take(ROWS_MAX);
        lines.extend(facts.map(|it| format!("  {}", clean(it, LINE_MAX))));
    }
    lines
}
