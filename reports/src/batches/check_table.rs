//! Many checked histories as a table for a terminal.

use tribunal_history::{Nanos, Verdict};

use crate::Style;
use crate::text::{clean, counted, shortened, thousands};
use crate::text_table::{align, paint_verdict, push_row};

/// Maximum length of a history's name, in characters.
const NAME_MAX: usize = 60;
/// Maximum length of the description, in characters.
const WHAT_MAX: usize = 70;

/// A checked history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checked {
    /// File or run that contains the history.
    pub name: String,
    /// Model that judged the history; empty if none did.
    pub model: String,
    /// Result of the check.
    pub judgement: FileJudgement,
    /// Short description of the problem; empty if there is none.
    pub what: String,
    /// Number of operations.
    pub operations: u64,
    /// Time that reading and judging took.
    pub time: Nanos,
}

/// Result of checking one history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileJudgement {
    /// The check gave a verdict.
    Verdict(Verdict),
    /// The check gave no verdict, for a reason in one word such as `unreadable`.
    None(&'static str),
}

impl FileJudgement {
    /// Word for the result in the table.
    pub fn word(self) -> String {
        match self {
            FileJudgement::Verdict(verdict) => verdict.to_string(),
            FileJudgement::None(word) => word.to_owned(),
        }
    }

    const fn mark(self) -> &'static str {
        match self {
            FileJudgement::Verdict(verdict) => verdict.mark(),
            FileJudgement::None(_) => "!",
        }
    }

    const fn class(self) -> &'static str {
        match self {
            FileJudgement::Verdict(Verdict::Valid) => "",
            FileJudgement::Verdict(Verdict::Unknown) => "unknown",
            FileJudgement::Verdict(Verdict::Invalid) => "invalid",
            FileJudgement::None(_) => "harness",
        }
    }
}

/// Renders the histories as a table, one in each line in the given order, and a summary of all,
/// with a line end at the end.
pub fn check_table(histories: &[Checked], style: Style) -> String {
    let head = ["history", "model", "verdict", "operations", "time", "what"].map(str::to_owned);
    let mut rows = vec![head.to_vec()];
    rows.extend(histories.iter().map(|history| row(history).into()));
    align(&mut rows, 3..5);
    let mut out = String::new();
    push_row(&mut out, &rows[0]);
    for (row, history) in rows[1..].iter_mut().zip(histories) {
        paint_verdict(&mut row[2], history.judgement.class(), style);
        push_row(&mut out, row);
    }
    out.push_str(&format!("\n  {}\n", total(histories)));
    out
}

fn row(history: &Checked) -> [String; 6] {
    [
        tail(&clean(&history.name, 4 * NAME_MAX), NAME_MAX),
        history.model.clone(),
        format!("{} {}", history.judgement.mark(), history.judgement.word()),
        thousands(history.operations),
        history.time.to_string(),
        shortened(&clean(&history.what, WHAT_MAX), WHAT_MAX),
    ]
}

/// End of a name, because the last part distinguishes files in the same folder.
fn tail(name: &str, most: usize) -> String {
    let length = name.chars().count();
    if length <= most {
        return name.to_owned();
    }
    let kept: String = name.chars().skip(length - most + 1).collect();
    format!("…{kept}")
}

fn total(histories: &[Checked]) -> String {
    let mut tally: Vec<(String, u64)> = Vec::new();
    let verdicts = [Verdict::Invalid, Verdict::Unknown, Verdict::Valid].map(FileJudgement::Verdict);
    let others = histories.iter().map(|history| history.judgement);
    for judgement in verdicts.into_iter().chain(others) {
        let word = judgement.word();
        if tally.iter().any(|(known, _)| *known == word) {
            continue;
        }
        let count = histories.iter().filter(|history| history.judgement.word() == word).count();
        tally.push((word, count as u64));
    }
    let counts: Vec<String> = tally
        .into_iter()
        .filter(|(_, count)| *count > 0)
        .map(|(word, count)| format!("{} {word}", thousands(count)))
        .collect();
    let operations = histories.iter().map(|history| history.operations).sum();
    let time = histories.iter().fold(Nanos::ZERO, |sum, history| sum + history.time);
    format!(
        "{}: {}; {} in {time}",
        counted(histories.len() as u64, "history", "histories"),
        counts.join(", "),
        counted(operations, "operation", "operations")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_history_has_a_line_above_the_summary() {
        let checked = |name: &str, judgement, what: &str, operations| Checked {
            name: name.into(),
            model: if operations > 0 { "register".into() } else { String::new() },
            judgement,
            what: what.into(),
            operations,
            time: Nanos::from_millis(12),
        };
        let long = format!("{}/last.log", "folder/".repeat(20));
        let table = check_table(
            &[
                checked("a.log", FileJudgement::Verdict(Verdict::Valid), "", 1_234),
                checked(&long, FileJudgement::Verdict(Verdict::Invalid), "stale read: x", 5),
                checked("b\u{1b}[31m", FileJudgement::None("unreadable"), "line 4: no", 0),
            ],
            Style::PLAIN,
        );
        let expected = [
            "  history                                                       model     verdict       operations     time  what",
            "  a.log                                                         register  ✓ valid            1,234  12.0 ms",
            "  …/folder/folder/folder/folder/folder/folder/folder//last.log  register  ✗ invalid              5  12.0 ms  stale read: x",
            "  b\\u{1b}[31m                                                             ! unreadable           0  12.0 ms  line 4: no",
            "",
            "  3 histories: 1 invalid, 1 valid, 1 unreadable; 1,239 operations in 36.0 ms",
        ];
        assert_eq!(table.lines().collect::<Vec<_>>(), expected, "{table}");
    }
}
