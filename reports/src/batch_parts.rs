//! Parts of a batch, such as the combinations of a campaign, each as a row of a table.

use tribunal_history::PartitionTotals;

use crate::batch::{Batch, Tally, length};
use crate::markdown::escaped;
use crate::run_status::RunStatus;
use crate::style::Style;
use crate::text::{clean, shortened, thousands};

/// Maximum number of parts in a table.
pub(crate) const PARTS_MAX: usize = 2_000;
/// Maximum number of seeds of failed runs for each part.
const SEEDS_MAX: usize = 5;
/// Maximum length of the last column in the terminal, in characters.
const WHAT_MAX: usize = 100;

/// Titles of the columns with figures.
pub(crate) const TITLES: [&str; 7] =
    ["Runs", "Invalid", "Harness", "Unknown", "Operations", "Faults", "Time"];

/// Part of a batch that is reported as one row.
#[derive(Clone, Debug)]
pub struct Part {
    name: String,
    run_status: RunStatus,
    tally: Tally,
    what: String,
    partitions: PartitionTotals,
}

impl Part {
    /// Summary of the runs of a part. Its last column has the worst kind of failure with the seeds,
    /// and the violations that the system's claim allows.
    pub fn of(name: &str, batch: &Batch) -> Part {
        let groups = batch.groups();
        let failure = groups.first().map(|group| {
            let kind = if group.kind.is_empty() { group.run_status.word() } else { &group.kind };
            format!("{kind}, {}", group.rate(SEEDS_MAX))
        });
        let lacks = batch.coverage.iter().find(|row| row.passed == Some(false));
        let gap = batch.gap.as_ref().map(|gap| gap.describe());
        let lacks = lacks.map(|row| format!("{}: {}", clean(&row.name, 100), row.figure));
        let expected = batch.expected.iter().cloned();
        let what = failure.into_iter().chain(gap).chain(lacks).chain(expected);
        let what = what.collect::<Vec<_>>().join("; ");
        let (run_status, tally) = (batch.run_status(), batch.tally());
        Part {
            name: clean(name, 300),
            run_status,
            tally,
            what: clean(&what, 600),
            partitions: batch.partitions,
        }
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

    pub(crate) const fn run_status(&self) -> RunStatus {
        self.run_status
    }

    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    pub(crate) fn what(&self) -> &str {
        &self.what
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
        let verdict = format!("{} {}", part.run_status.mark(), part.run_status.word());
        let what = shortened(&part.what, WHAT_MAX);
        let mut cells = vec![verdict, part.name.clone()];
        cells.extend(part.figures());
        cells.push(what);
        cells
    };
    let mut head = vec!["verdict".to_owned(), "combination".to_owned()];
    head.extend(TITLES.map(str::to_lowercase));
    head.push("what".to_owned());
    let parts = &parts[..parts.len().min(PARTS_MAX)];
    let rows: Vec<Vec<String>> = std::iter::once(head).chain(parts.iter().map(cells)).collect();
    let width = |column: usize| rows.iter().map(|row| row[column].chars().count()).max();
    let widths: Vec<usize> = (0..rows[0].len()).map(|column| width(column).unwrap_or(0)).collect();
    for (number, row) in rows.iter().enumerate() {
        let mut text = String::from(" ");
        for (column, cell) in row.iter().enumerate() {
            let pad = " ".repeat(widths[column] - cell.chars().count());
            let class = number.checked_sub(1).map_or("", |at| parts[at].run_status.class());
            text.push_str(&match column {
                0 if class != "valid" => format!(" {}{pad} ", style.paint(class, cell)),
                // Figures are aligned to the right.
                2.. if column < row.len() - 1 => format!(" {pad}{cell} "),
                _ => format!(" {cell}{pad} "),
            });
        }
        out.push_str(text.trim_end());
        out.push('\n');
    }
}

/// Appends the parts as a Markdown table.
pub(crate) fn push_markdown(out: &mut String, parts: &[Part]) {
    out.push_str(&format!("| Combination | Verdict | {} | Failure |\n", TITLES.join(" | ")));
    out.push_str(&format!("|---|---|{}---|\n", "---:|".repeat(TITLES.len())));
    for part in parts.iter().take(PARTS_MAX / 4) {
        out.push_str(&format!(
            "| {} | {} {} | {} | {} |\n",
            escaped(&part.name),
            part.run_status.mark(),
            part.run_status.word(),
            part.figures().join(" | "),
            escaped(&clean(&part.what, 200)),
        ));
    }
    out.push('\n');
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::batch::{Gap, Passed};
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
        assert_eq!(parts[0].run_status, RunStatus::Valid);
        assert_eq!(parts[1].run_status, RunStatus::Unknown);
        assert!(parts[1].what.contains("0 of 5 runs"));
    }

    #[test]
    fn a_valid_part_names_its_expected_violations() {
        let expected = vec!["one-at-a-time: two leaders (expected): in 3 runs".to_owned()];
        let passed = Passed { runs: 3, ..Passed::default() };
        let part = Part::of("bully", &Batch { passed, expected, ..Batch::default() });
        assert_eq!(part.run_status(), RunStatus::Valid);
        assert!(part.what().contains("two leaders (expected)"), "{}", part.what());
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
