//! Parts of a batch, such as the combinations of a campaign, each as a row of a table.

use tribunal_history::PartitionTotals;

use crate::batches::batch::{Batch, Tally, length};
use crate::batches::combination_name::CombinationName;
use crate::batches::groups::{Group, GroupKey};
use crate::batches::shown_status::ShownStatus;
use crate::run::markdown::escaped;
use crate::style::Style;
use crate::text::{clean, shortened, thousands};
use crate::text_table::{align, paint_verdict, push_row};

/// Maximum number of parts in a table.
pub(crate) const PARTS_MAX: usize = 2_000;
/// Maximum number of seeds of failed runs for each part.
const SEEDS_MAX: usize = 5;
/// Maximum number of kinds of failure that a page describes for each part.
const FAILURES_MAX: usize = 4;
/// Maximum length of a name, in characters.
pub(crate) const NAME_MAX: usize = 300;
/// Maximum length of the last column in the terminal, in characters.
const WHAT_MAX: usize = 100;

/// Titles of the columns with figures.
pub(crate) const TITLES: [&str; 7] =
    ["Runs", "Invalid", "Harness", "Unknown", "Operations", "Faults", "Time"];

/// Part of a batch that is reported as one row.
#[derive(Clone, Debug)]
pub struct Part {
    name: String,
    /// Source of the row and column in a matrix. Its texts are not cleaned.
    combination: Option<CombinationName>,
    shown_status: ShownStatus,
    tally: Tally,
    has_tested_nothing: bool,
    what: String,
    /// Missing runs, missed coverage and expected violations.
    remarks: String,
    /// The worst kinds of failure, at most [`FAILURES_MAX`].
    failures: Vec<PartFailure>,
    /// Identities of all kinds of failure.
    group_keys: Vec<GroupKey>,
    partitions: PartitionTotals,
    page: Option<String>,
    command: String,
}

/// Kind of failure in a part.
#[derive(Clone, Debug)]
pub(crate) struct PartFailure {
    pub(crate) kind: String,
    pub(crate) sentence: String,
    /// Number of runs, and their seeds.
    pub(crate) rate: String,
    pub(crate) percent: String,
    /// Path of the example's report.
    pub(crate) report: Option<String>,
    pub(crate) is_shrunk: bool,
}

impl PartFailure {
    fn of(group: &Group<'_>) -> PartFailure {
        PartFailure {
            kind: if group.kind.is_empty() { group.word().into() } else { group.kind.clone() },
            sentence: group.sentence(),
            rate: group.rate(SEEDS_MAX),
            percent: group.percent(),
            report: group.example().report.clone(),
            is_shrunk: group.shrunk.is_some(),
        }
    }
}

impl Part {
    /// As [`Part::of`], but `combination` gives the row and column.
    #[doc(hidden)]
    pub fn new(name: &str, combination: Option<CombinationName>, batch: &Batch) -> Part {
        let groups = batch.groups();
        let failures: Vec<_> = groups.iter().take(FAILURES_MAX).map(PartFailure::of).collect();
        let failure = failures.first().map(|it| format!("{}, {}", it.kind, it.rate));
        let lacks = batch.coverage.iter().find(|row| row.passed == Some(false));
        let gap = batch.gap.as_ref().map(|gap| gap.describe());
        let lacks = lacks.map(|row| format!("{}: {}", clean(&row.name, 100), row.figure));
        let remarks: Vec<String> =
            gap.into_iter().chain(lacks).chain(batch.expected.iter().cloned()).collect();
        let what: Vec<String> = failure.into_iter().chain(remarks.iter().cloned()).collect();
        Part {
            name: clean(name, NAME_MAX),
            combination,
            shown_status: batch.shown_status(),
            tally: batch.tally(),
            has_tested_nothing: batch.has_tested_nothing(),
            what: clean(&what.join("; "), 600),
            remarks: clean(&remarks.join("; "), 600),
            failures,
            group_keys: groups.into_iter().map(|group| group.key).collect(),
            partitions: batch.partitions,
            page: None,
            command: String::new(),
        }
    }

    /// Adds the command that runs the part, and the path of its own page from the page's folder.
    #[must_use]
    pub fn with_source(self, command: &str, page: Option<String>) -> Part {
        Part { command: clean(command, 1_000), page, ..self }
    }

    /// Texts for the columns [`TITLES`].
    pub(crate) fn figures(&self) -> [String; 7] {
        let it = &self.tally;
        let failed = [it.invalid, it.harness, it.unknown]
            .map(|count| if count == 0 { "·".to_owned() } else { thousands(count) });
        let [invalid, harness, unknown] = failed;
        let (runs, operations) = (thousands(it.runs), thousands(it.operations));
        [runs, invalid, harness, unknown, operations, thousands(it.faults), length(it.took)]
    }

    pub(crate) const fn shown_status(&self) -> ShownStatus {
        self.shown_status
    }

    pub(crate) const fn has_tested_nothing(&self) -> bool {
        self.has_tested_nothing
    }

    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    pub(crate) const fn combination(&self) -> Option<&CombinationName> {
        self.combination.as_ref()
    }

    pub(crate) fn remarks(&self) -> &str {
        &self.remarks
    }

    pub(crate) fn failures(&self) -> &[PartFailure] {
        &self.failures
    }

    pub(crate) fn group_keys(&self) -> &[GroupKey] {
        &self.group_keys
    }

    pub(crate) fn page(&self) -> Option<&str> {
        self.page.as_deref()
    }

    pub(crate) fn command(&self) -> &str {
        &self.command
    }

    /// Number of runs that did not pass.
    pub(crate) const fn failed(&self) -> u64 {
        self.tally.failed
    }

    pub(crate) const fn partitions(&self) -> &PartitionTotals {
        &self.partitions
    }

    /// Number of runs in the part.
    pub(crate) const fn runs(&self) -> u64 {
        self.tally.runs
    }
}

/// Appends the parts as a table for a terminal.
pub(crate) fn push_table(out: &mut String, parts: &[Part], style: Style) {
    let cells = |part: &Part| {
        let verdict = format!("{} {}", part.shown_status.mark(), part.shown_status.word());
        let what = shortened(&part.what, WHAT_MAX);
        let mut cells = vec![verdict, part.name.clone()];
        cells.extend(part.figures());
        cells.push(what);
        cells
    };
    let mut head = vec!["verdict".to_owned(), "combination".to_owned()];
    head.extend(TITLES.map(str::to_lowercase));
    head.push("what".to_owned());
    let (all, parts) = (parts.len(), worst_in_order(parts, PARTS_MAX));
    let mut rows = vec![head];
    rows.extend(parts.iter().copied().map(cells));
    align(&mut rows, 2..2 + TITLES.len());
    push_row(out, &rows[0]);
    for (row, part) in rows[1..].iter_mut().zip(&parts) {
        paint_verdict(&mut row[0], part.shown_status.class(), style);
        push_row(out, row);
    }
    if all > parts.len() {
        out.push_str(&format!("  (not shown: {} more combinations)\n", all - parts.len()));
    }
}

/// At most `most` parts in their order. If there are more, those that failed are kept first.
fn worst_in_order(parts: &[Part], most: usize) -> Vec<&Part> {
    let mut kept: Vec<(usize, &Part)> = parts.iter().enumerate().collect();
    kept.sort_by_cached_key(|(_, part)| part.shown_status.severity());
    kept.truncate(most);
    kept.sort_by_key(|(place, _)| *place);
    kept.into_iter().map(|(_, part)| part).collect()
}

/// Appends the parts as a Markdown table.
pub(crate) fn push_markdown(out: &mut String, parts: &[Part]) {
    out.push_str(&format!("| Combination | Verdict | {} | Failure |\n", TITLES.join(" | ")));
    out.push_str(&format!("|---|---|{}---|\n", "---:|".repeat(TITLES.len())));
    for part in worst_in_order(parts, PARTS_MAX / 4) {
        out.push_str(&format!(
            "| {} | {} {} | {} | {} |\n",
            escaped(&part.name),
            part.shown_status.mark(),
            part.shown_status.word(),
            part.figures().join(" | "),
            escaped(&clean(&part.what, 200)),
        ));
    }
    out.push('\n');
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::batches::batch::{Gap, Passed};
    use crate::run::status::RunStatus;
    use tribunal_history::Nanos;

    fn parts() -> Vec<Part> {
        let passed = Passed { runs: 1_200, operations: 9, faults: 3, took: Nanos::from_secs(2) };
        let valid = Batch { passed, ..Batch::default() };
        let words = "0 of 5 runs were made | stopped".to_owned();
        let gap = Some(Gap { words, is_failure: false });
        let missing = Batch { gap, ..Batch::default() };
        vec![Part::of("single: register", &valid), Part::of("raft: queue", &missing)]
    }

    #[test]
    fn a_part_without_runs_is_unknown_and_has_the_reason() {
        let parts = parts();
        assert_eq!(parts[0].shown_status, ShownStatus::PASSED);
        assert_eq!(parts[1].shown_status, ShownStatus::Status(RunStatus::Unknown));
        assert!(parts[1].what.contains("0 of 5 runs"));
    }

    #[test]
    fn a_valid_part_names_its_expected_violations() {
        let expected = vec!["one-at-a-time: two leaders (expected): in 3 runs".to_owned()];
        let passed = Passed { runs: 3, ..Passed::default() };
        let part = Part::of("bully", &Batch { passed, expected, ..Batch::default() });
        assert_eq!(part.shown_status, ShownStatus::PASSED);
        assert!(part.what.contains("two leaders (expected)"), "{}", part.what);
    }

    #[test]
    fn tables_have_a_row_for_each_part() {
        let mut text = String::new();
        push_table(&mut text, &parts(), Style { color: false });
        assert_eq!(text.lines().count(), 3, "{text}");
        assert!(text.contains("✓ VALID") && text.contains("1,200"), "{text}");
        let mut markdown = String::new();
        push_markdown(&mut markdown, &parts());
        assert_eq!(markdown.lines().filter(|line| line.starts_with('|')).count(), 4);
        let columns = |line: &str| line.replace("\\|", "").matches('|').count();
        assert!(markdown.lines().take(4).all(|line| columns(line) == 11), "{markdown}");
    }
}
