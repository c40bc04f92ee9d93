//! Rows of a run's tables of properties, gates, thresholds and health checks.

use tribunal_history::{Check, Finding, GateKind, Trial, Verdict};

use crate::released::limits_grade;
use crate::text::{clean, counted, thousands};

/// Maximum number of rows in each table.
pub(super) const ROWS_MAX: usize = 16;
/// Maximum length of a sentence from outside this crate, in characters.
pub(super) const SENTENCE_MAX: usize = 240;

/// Row in the table of properties, of gates or of health checks.
pub(crate) struct Row {
    pub(crate) name: String,
    /// Mark that has the same meaning as the colour.
    pub(crate) mark: &'static str,
    /// `valid`, `invalid`, `unknown`, `warning` or `plain`.
    pub(crate) class: &'static str,
    pub(crate) figure: String,
    /// Number of keys and operations that were checked, or the remedy if the check failed.
    pub(crate) remark: String,
}

impl Row {
    /// Whether the row shows a violation, an undecided property or a failed check.
    pub(crate) fn is_failed(&self) -> bool {
        !matches!(self.class, "valid" | "plain")
    }
}

/// Rows for all findings, followed by the violations that the claim allows.
pub(super) fn properties(trial: &Trial) -> Vec<Row> {
    let expected = trial.expected.iter().map(|it| Row {
        mark: "",
        class: "plain",
        figure: format!("{} (expected)", clean(&it.finding.anomaly, 60)),
        ..property(&it.finding)
    });
    trial.findings.iter().map(property).chain(expected).collect()
}

fn property(finding: &Finding) -> Row {
    let checker = clean(&finding.checker, 60);
    let subject = clean(&finding.subject, 60);
    let name = match (finding.verdict, subject.is_empty()) {
        (Verdict::Valid, _) | (_, true) => checker,
        (_, false) => format!("{checker}: {subject}"),
    };
    let figure = match finding.verdict {
        Verdict::Valid => "valid".into(),
        Verdict::Invalid if finding.anomaly.is_empty() => "violated".into(),
        Verdict::Invalid => clean(&finding.anomaly, 60),
        Verdict::Unknown => "unknown".into(),
    };
    let remark = match (finding.cost.keys, finding.cost.operations) {
        (0, 0) => String::new(),
        (0, operations) => counted(operations, "operation", "operations"),
        (keys, operations) => format!(
            "{}, {}",
            counted(keys, "key", "keys"),
            counted(operations, "operation", "operations")
        ),
    };
    let class = match finding.verdict {
        Verdict::Valid => "valid",
        Verdict::Unknown => "unknown",
        Verdict::Invalid => "invalid",
    };
    Row { name, mark: finding.verdict.mark(), class, figure, remark }
}

pub(super) fn gate(check: &Check) -> Row {
    check_row(check, ("✗", "unknown"))
}

/// The explanation of a missed grade is in the paragraph, so its row does not repeat it.
pub(super) fn threshold(check: &Check) -> Row {
    let row = gate(check);
    if limits_grade(check) { Row { remark: String::new(), ..row } } else { row }
}

pub(super) fn health(check: &Check) -> Row {
    check_row(check, ("!", "warning"))
}

fn check_row(check: &Check, failed: (&'static str, &'static str)) -> Row {
    let (mark, class) = match check.passed {
        Some(true) => ("✓", "valid"),
        Some(false) => failed,
        None => ("", "plain"),
    };
    let remedy = if check.passed == Some(false) { check.remedy.as_str() } else { "" };
    Row {
        name: clean(&check.name, 100),
        mark,
        class,
        figure: figure_of(check),
        remark: clean(remedy, SENTENCE_MAX),
    }
}

fn figure_of(check: &Check) -> String {
    // The user needs the names of the files for `not-data`.
    clean(&check.figure, if check.kind() == GateKind::DataReached { 600 } else { 60 })
}

pub(super) fn bounded_rows(
    rows: impl IntoIterator<Item = Row>,
    what: &str,
    cuts: &mut Vec<String>,
) -> Vec<Row> {
    let mut rows = rows.into_iter();
    let shown: Vec<_> = rows.by_ref().take(ROWS_MAX).collect();
    match rows.count() as u64 {
        0 => {}
        rest => cuts.push(format!("{} more {what}", thousands(rest))),
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_files_of_the_data_gate_keep_their_names() {
        let check = GateKind::DataReached.check(false, "/folder".repeat(70), "");
        assert_eq!(gate(&check).figure, check.figure);
    }
}
