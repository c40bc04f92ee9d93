//! Many runs as Markdown, for step summaries and mails.

use std::collections::BTreeMap;

use crate::batches::batch::{Batch, Tally, cell, length};
use crate::batches::figures::{FIGURES, figures};
use crate::batches::groups::Group;
use crate::batches::parts::{PARTS_MAX, push_markdown};
use crate::batches::shown_status::{ShownStatus, reason};
use crate::run::markdown::{escaped, fenced};
use crate::run::status::RunStatus;
use crate::text::{clean, thousands};

/// Maximum number of kinds of failures that the Markdown describes.
const GROUPS_MAX: usize = 20;
/// Maximum number of seeds listed for one kind of failure.
const SEEDS_MAX: usize = 12;
/// Maximum number of rows in the table of cells (see [`cell`]), and in the table of coverage.
const CELLS_MAX: usize = 200;
/// Maximum number of rows in the table of all runs.
const ROWS_MAX: usize = 400;

/// Renders many runs as Markdown, with headings from the third level on, in less than 512 KiB: the
/// verdict, the failures with explanations and the commands that repeat them, the cells, and all
/// runs. Strings of the system under test cannot leave their table cell or become markup.
pub fn batch_markdown(batch: &Batch) -> String {
    let tally = batch.tally();
    let shown_status = batch.shown_status();
    let mut out = format!(
        "### {} {}: {}\n\n**{}**\n\n{}.\n\n",
        shown_status.mark(),
        shown_status.word(),
        escaped(&clean(&batch.title, 200)),
        escaped(&batch.headline()),
        tally.effort()
    );
    if let Some(gap) = &batch.gap {
        let (mark, words) = (gap.run_status().mark(), gap.describe());
        out.push_str(&format!("**{mark} Runs are missing: {}.**\n\n", escaped(&words)));
    }
    if !batch.parts.is_empty() {
        push_markdown(&mut out, &batch.parts);
        push_rest(&mut out, batch.parts.len(), PARTS_MAX / 4, "combinations");
    }
    let groups = batch.groups();
    for group in groups.iter().take(GROUPS_MAX) {
        push_group(&mut out, group);
    }
    push_rest(&mut out, groups.len(), GROUPS_MAX, "kinds of failures");
    push_coverage(&mut out, batch);
    // Simulations that passed belong to no cell, so the table would have wrong rates.
    if batch.parts.is_empty() && batch.passed.runs == 0 {
        push_cells(&mut out, batch);
    }
    push_runs(&mut out, batch);
    for note in batch.expected.iter().chain(&batch.notes).take(20) {
        out.push_str(&format!("{}\n\n", escaped(&clean(note, 300))));
    }
    out
}

/// Cuts `text` after a whole line so that it fits into `most` bytes, and adds a note. GitHub would
/// drop the whole step summary if it were too long.
pub fn cut_markdown(text: &str, most: usize) -> String {
    const CUT_NOTE: &str = "\n\nThe rest is cut: see summary.md in the store.\n";
    if text.len() <= most {
        return text.to_owned();
    }
    let room = most.saturating_sub(CUT_NOTE.len() + 20);
    let end = text.char_indices().map(|(at, _)| at).take_while(|at| *at <= room).last();
    let head = &text[..end.unwrap_or(0)];
    let head = &head[..head.rfind('\n').unwrap_or(0)];
    let mut out = head.to_owned();
    // Closes open blocks, because the note below would otherwise be inside them.
    if head.lines().filter(|line| line.starts_with("```")).count() % 2 == 1 {
        out.push_str("\n```");
    }
    if head.matches("<details>").count() > head.matches("</details>").count() {
        out.push_str("\n</details>");
    }
    out.push_str(CUT_NOTE);
    if out.len() <= most { out } else { String::new() }
}

fn push_group(out: &mut String, group: &Group<'_>) {
    let line = &group.example().line;
    let what = format!("{} {} {}", group.shown_status.mark(), group.word(), group.kind);
    out.push_str(&format!(
        "#### {}\n\n{}.  \n{}; {}.  \nRate: {}.\n\n",
        escaped(what.trim_end()),
        escaped(&group.sentence()),
        escaped(&group.rate(SEEDS_MAX)),
        escaped(&group.cell),
        group.percent(),
    ));
    let mut lines = group.words();
    if !lines.is_empty() {
        lines.push(String::new());
    }
    lines.extend(group.commands().into_iter().map(|(_, command)| command));
    let body = fenced(&lines.join("\n"));
    let example = match group.shrunk {
        Some(_) => format!("Shrunk to {}", group.size()),
        None => format!("Seed {}", line.seed),
    };
    out.push_str(&format!(
        "<details><summary>{example}: why, and how to repeat it</summary>\n\n{body}\n</details>\n\n"
    ));
}

pub(crate) fn push_coverage(out: &mut String, batch: &Batch) {
    if batch.coverage.is_empty() {
        return;
    }
    out.push_str("| Coverage of all runs | | |\n|---|---|---|\n");
    for row in batch.coverage.iter().take(CELLS_MAX) {
        let mark = match row.passed {
            Some(true) => RunStatus::Valid.mark(),
            Some(false) => RunStatus::Unknown.mark(),
            None => "",
        };
        let (name, figure) = (clean(&row.name, 100), clean(&row.figure, 600));
        out.push_str(&format!("| {} | {mark} | {} |\n", escaped(&name), escaped(&figure)));
    }
    out.push('\n');
}

fn push_cells(out: &mut String, batch: &Batch) {
    let mut cells = BTreeMap::<String, Vec<_>>::new();
    for run in batch.tested() {
        cells.entry(cell(&run.line)).or_default().push(&run.line);
    }
    if cells.is_empty() {
        return;
    }
    out.push_str("| Cell | Runs | ✗ | ! | ? | Operations | Faults | Sum of times |\n");
    out.push_str("|---|---:|---:|---:|---:|---:|---:|---:|\n");
    let count = cells.len();
    for (name, lines) in cells.into_iter().take(CELLS_MAX) {
        let it = Tally::of(lines);
        let figures = [it.runs, it.invalid, it.harness, it.unknown, it.operations, it.faults];
        let figures = figures.map(thousands).join(" | ");
        out.push_str(&format!("| {} | {figures} | {} |\n", escaped(&name), length(it.took)));
    }
    out.push('\n');
    push_rest(out, count, CELLS_MAX, "cells");
}

fn push_runs(out: &mut String, batch: &Batch) {
    let runs = batch.worst_first();
    if runs.is_empty() {
        return;
    }
    out.push_str("<details><summary>All runs</summary>\n\n");
    let titles = FIGURES.map(|figure| figure.title).join(" | ");
    out.push_str(&format!("| Seed | Verdict | Cell | {titles} | Summary |\n"));
    out.push_str(&format!("|---|---|---|{}---|\n", "---:|".repeat(FIGURES.len())));
    for run in runs.iter().take(ROWS_MAX) {
        let line = &run.line;
        let shown_status = ShownStatus::of_line(line);
        out.push_str(&format!(
            "| {} | {} {} | {} | {} | {} |\n",
            line.seed,
            shown_status.mark(),
            shown_status.word(),
            escaped(&cell(line)),
            figures(line).collect::<Vec<_>>().join(" | "),
            escaped(&clean(&reason(line), 160)),
        ));
    }
    out.push('\n');
    push_rest(out, runs.len(), ROWS_MAX, "runs");
    out.push_str("</details>\n\n");
}

fn push_rest(out: &mut String, count: usize, most: usize, what: &str) {
    let rest = count.saturating_sub(most);
    if rest > 0 {
        out.push_str(&format!("{} more {what} are left out.\n\n", thousands(rest as u64)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cut_text_fits_and_closes_its_blocks() {
        let text =
            format!("### a\n<details>\n\n```text\n{}```\n</details>\n", "line\n".repeat(400));
        let cut = cut_markdown(&text, 500);
        assert!(cut.len() <= 500, "{}", cut.len());
        assert!(cut.contains("\n```\n</details>\n\nThe rest is cut"), "{cut}");
        assert_eq!(cut_markdown(&text, 1 << 20), text);
        assert_eq!(cut_markdown(&text, 10), "");
        assert!(cut_markdown(&"é".repeat(1_000), 200).len() <= 200);
    }
}
