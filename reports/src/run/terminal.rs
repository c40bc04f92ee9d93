//! Terminal text of one run: the last output of the run, and the output of `tribunal show`.

use tribunal_history::{GateKind, Record, Trial};

use crate::Style;
use crate::faults::view::fault_views;
use crate::run::rows::{Row, SENTENCE_MAX};
use crate::run::summary::Summary;
use crate::text::{clean, counted};
use crate::text_table::{align, joined};
use crate::violation::decisive_pair::WitnessRow;
use crate::violation::text_counterexample::TextCounterexample;

/// Number of columns after which a line of rows wraps.
const COLUMNS: usize = 100;
/// Number of columns for the names before the rows.
const INDENT: usize = 15;

/// Renders the verdict, its cause and every check as text for a terminal, with a line end at the
/// end. The caller adds paths and commands. Strings of the system under test contain no control
/// characters here.
pub fn terminal(trial: &Trial, record: &Record, style: Style) -> String {
    let summary = Summary::new(trial, record, &fault_views(trial, record));
    let mut out = verdict_and_cause(&summary, style);
    let usage = GateKind::ProcessorUse.to_string();
    for (name, rows) in tables(&summary) {
        push_rows(&mut out, name, rows.iter().filter(|row| row.name != usage), style);
    }
    // A table would cut this row short.
    if let Some(row) = trial.health_row(GateKind::ProcessorUse) {
        let text = clean(&row.figure, 3 * SENTENCE_MAX);
        out.push_str(&format!("  {:width$}{text}\n", "processor", width = INDENT - 2));
    }
    for cut in &summary.cuts {
        out.push_str(&format!("  (not shown: {cut})\n"));
    }
    out
}

/// As [`terminal`], but with the properties, and of the other checks only those that failed.
pub fn brief_terminal(trial: &Trial, record: &Record, style: Style) -> String {
    let summary = Summary::new(trial, record, &fault_views(trial, record));
    let mut out = verdict_and_cause(&summary, style);
    let [(name, properties), others @ ..] = tables(&summary);
    push_rows(&mut out, name, properties.iter(), style);
    for (name, rows) in others {
        push_rows(&mut out, name, rows.iter().filter(|row| row.is_failed()), style);
    }
    let passed = others.iter().flat_map(|(_, rows)| *rows).filter(|row| row.class == "valid");
    if let count @ 1.. = passed.count() as u64 {
        let passed = counted(count, "other check", "other checks");
        out.push_str(&format!(
            "  {:width$}{passed}; -v lists them\n",
            "passed",
            width = INDENT - 2
        ));
    }
    out
}

fn tables(summary: &Summary) -> [(&'static str, &[Row]); 5] {
    [
        ("properties", &summary.properties),
        ("thresholds", &summary.thresholds),
        ("coverage", &summary.coverage),
        ("assertions", &summary.assertions),
        ("harness", &summary.health),
    ]
}

fn verdict_and_cause(summary: &Summary, style: Style) -> String {
    let run_status = summary.run_status;
    let verdict = style.paint(run_status.class(), run_status.word());
    let mut out = format!("{verdict}  {}\n\n", style.paint("strong", &summary.title));
    out.push_str(&format!("  {}\n", summary.sentence));
    if !summary.story().is_empty() {
        out.push('\n');
        for sentence in summary.story() {
            out.push_str(&format!("  {sentence}\n"));
        }
        let has_more = !summary.paragraph.is_empty() || !summary.last_lines.is_empty();
        if has_more || summary.text_counterexample.is_some() {
            out.push('\n');
        }
    }
    if let Some(text_counterexample) = &summary.text_counterexample {
        out.push_str(&counterexample_lines(text_counterexample, style));
    }
    push_paragraph(&mut out, &summary.paragraph);
    push_paragraph(&mut out, &summary.last_lines);
    out.push('\n');
    for (name, text) in summary.cause.iter().flat_map(|cause| &cause.lines) {
        out.push_str(&format!("  {name:<width$}{text}\n", width = INDENT - 2));
    }
    for (position, Row { name, figure, .. }) in summary.grades.iter().enumerate() {
        let heading = if position == 0 { "grades" } else { "" };
        out.push_str(&format!("  {heading:<width$}{name:<19}{figure}\n", width = INDENT - 2));
    }
    out
}

fn push_paragraph(out: &mut String, lines: &[String]) {
    for line in lines {
        out.push_str(&format!("    {line}\n"));
    }
}

pub(super) fn counterexample_lines(
    text_counterexample: &TextCounterexample,
    style: Style,
) -> String {
    let cells = |row: &WitnessRow| {
        let via = if row.via.is_empty() { String::new() } else { format!("via {}", row.via) };
        let remarks = if row.stance.is_empty() { via } else { format!("{via}  ({})", row.stance) };
        let remarks = remarks + &row.error;
        let outcome = format!("{:4}", row.outcome);
        [&row.letter, &row.client, &row.label, &outcome, &row.when, &remarks]
            .map(String::clone)
            .into()
    };
    let mut rows: Vec<Vec<String>> = text_counterexample.witness_rows.iter().map(cells).collect();
    align(&mut rows, 0..0);
    let mut out = String::new();
    for row in &mut rows {
        row[0] = style.paint("strong", &row[0]);
        out.push_str(&format!("    {}\n", joined(row)));
    }
    for line in &text_counterexample.argument {
        out.push_str(&format!("    {line}\n"));
    }
    out.push_str(&format!("    {}\n", text_counterexample.size));
    out
}

fn push_rows<'a>(out: &mut String, name: &str, rows: impl Iterator<Item = &'a Row>, style: Style) {
    let rows: Vec<&Row> = rows.collect();
    if rows.is_empty() {
        return;
    }
    out.push_str(&format!("  {name:<width$}", width = INDENT - 2));
    let mut column = INDENT;
    for (position, row) in rows.iter().enumerate() {
        let text = row_text(row);
        let width = text.chars().count();
        if position > 0 && column + 3 + width > COLUMNS {
            out.push_str(&format!("\n{:INDENT$}", ""));
            column = INDENT;
        } else if position > 0 {
            out.push_str("   ");
            column += 3;
        }
        let class = if row.is_failed() { row.class } else { "" };
        out.push_str(&style.paint(class, &text));
        column += width;
    }
    out.push('\n');
}

/// Text such as `linearizable ✓` or `faults installed ✓ 15 / 15`.
fn row_text(row: &Row) -> String {
    let plain = row.class == "valid" && row.figure == "valid";
    let figure = if plain { "" } else { row.figure.as_str() };
    let parts = [row.name.as_str(), row.mark, figure];
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
}
