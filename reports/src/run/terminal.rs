//! Terminal text of one run.

use tribunal_history::{GateKind, Record, Trial};

use crate::faults::view::fault_views;
use crate::run::rows::{Row, SENTENCE_MAX};
use crate::run::summary::Summary;
use crate::text::clean;
use crate::text_table::{align, joined};
use crate::violation::decisive_pair::WitnessRow;
use crate::violation::text_counterexample::TextCounterexample;
use crate::{Screen, Style};

/// Number of columns after which a line of rows wraps, if the screen has no width.
const COLUMNS: usize = 100;
/// Number of columns for the names before the details.
const INDENT: usize = 15;

/// Renders the verdict, its cause and every check as text for a terminal, with a line end at the
/// end. The caller adds paths and commands. Strings of the system under test contain no control
/// characters here.
pub fn terminal(trial: &Trial, record: &Record, style: Style) -> String {
    Screen::file(style, true).run(trial, record)
}

/// As [`terminal`], but only with what happened, its evidence, and the settings of the run.
pub fn brief_terminal(trial: &Trial, record: &Record, style: Style) -> String {
    Screen::file(style, false).run(trial, record)
}

impl Screen {
    /// The result of a run, as [`terminal`] or [`brief_terminal`] gives it.
    pub fn run(self, trial: &Trial, record: &Record) -> String {
        let summary = Summary::new(trial, record, &fault_views(trial, record));
        let status = summary.run_status;
        let verdict = self.style.paint(status.class(), status.word());
        let title = format!("{verdict}  {}\n", self.style.paint("strong", &summary.title));
        let sentence = self.lines("  ", &summary.sentence);
        let rest =
            if self.is_verbose { self.details(trial, &summary) } else { self.brief(&summary) };
        let blocks = [title, sentence].into_iter().chain(rest).filter(|it| !it.is_empty());
        blocks.collect::<Vec<_>>().join("\n")
    }

    /// The counterexample or the quote below the sentence.
    pub(crate) fn evidence(self, summary: &Summary) -> String {
        let operations = summary.text_counterexample.as_ref().map(|it| self.operations(it));
        operations.unwrap_or_default() + &self.paragraph("    ", &summary.quote)
    }

    /// Blocks below the sentence.
    pub(crate) fn brief(self, summary: &Summary) -> Vec<String> {
        let mut facts = String::new();
        facts.extend(summary.facts.iter().map(|(label, text)| self.fact(label, text)));
        let failed = summary.assertions.iter().filter(|row| row.is_failed());
        let mut figures = self.grades(summary);
        self.push_rows(&mut figures, "assertions", failed);
        vec![self.evidence(summary), self.paragraph("  ", &summary.notes.first), figures, facts]
    }

    fn details(self, trial: &Trial, summary: &Summary) -> Vec<String> {
        let shown = summary.text_counterexample.as_ref();
        let mut evidence = shown.map(|it| counterexample_lines(it, self.style)).unwrap_or_default();
        let is_quoted =
            |line: &&String| summary.last_lines.iter().any(|it| it.trim() == line.trim());
        let quote: Vec<_> = summary.quote.iter().filter(|it| !is_quoted(it)).cloned().collect();
        for lines in [&quote, &summary.notes.first, &summary.notes.details, &summary.last_lines] {
            evidence += &self.paragraph("    ", lines);
        }
        let line = |name: &str, text: &str| self.lines(&heading(name), text);
        let mut out = String::new();
        out.extend(summary.cause.iter().flat_map(|it| &it.lines).map(|it| line(it.0, &it.1)));
        out.extend(summary.other_facts().map(|it| line(it.0, &it.1)));
        out += &self.grades(summary);
        let usage = GateKind::ProcessorUse.to_string();
        for (name, rows) in [
            ("properties", &summary.properties),
            ("thresholds", &summary.thresholds),
            ("gates", &summary.gates),
            ("assertions", &summary.assertions),
            ("harness", &summary.health),
        ] {
            self.push_rows(&mut out, name, rows.iter().filter(|row| row.name != usage));
        }
        // A table would cut this row short.
        if let Some(row) = trial.health_row(GateKind::ProcessorUse) {
            out += &line("processor", &clean(&row.figure, 3 * SENTENCE_MAX));
        }
        out.extend(summary.cuts.iter().map(|cut| format!("  (not shown: {cut})\n")));
        vec![self.paragraph("  ", summary.story()), evidence, out]
    }

    fn paragraph(self, indent: &str, lines: &[String]) -> String {
        let line = |line: &String| {
            let text = line.trim_start();
            self.lines(&format!("{indent}{}", &line[..line.len() - text.len()]), text)
        };
        lines.iter().map(line).collect()
    }

    /// The few operations of a counterexample, and the argument unless the sentence has it.
    fn operations(self, shown: &TextCounterexample) -> String {
        let brief = &shown.brief;
        let mut starts: Vec<Vec<String>> = brief.rows.iter().map(|it| it.start.clone()).collect();
        align(&mut starts, 0..0);
        let mut out = String::new();
        for (start, row) in starts.iter().zip(&brief.rows) {
            let (mark, class) = if row.is_wrong { ("✗", "invalid") } else { (" ", "") };
            out += &self.painted(class, &format!("  {mark} {}  ", start.join("  ")), &row.text);
        }
        out + &self.paragraph("    ", &brief.argument)
    }

    fn grades(self, summary: &Summary) -> String {
        let line = |(position, Row { name, figure, .. }): (usize, &Row)| {
            let start = heading(if position == 0 { "grades" } else { "" });
            self.lines(&format!("{start}{name:<19}"), figure)
        };
        summary.grades.iter().enumerate().map(line).collect()
    }

    fn push_rows<'a>(self, out: &mut String, name: &str, rows: impl Iterator<Item = &'a Row>) {
        let rows: Vec<&Row> = rows.collect();
        if rows.is_empty() {
            return;
        }
        out.push_str(&heading(name));
        let mut column = INDENT;
        for (position, row) in rows.iter().enumerate() {
            let text = row_text(row);
            let width = text.chars().count();
            if position > 0 && column + 3 + width > self.width.unwrap_or(COLUMNS) {
                out.push_str(&format!("\n{:INDENT$}", ""));
                column = INDENT;
            } else if position > 0 {
                out.push_str("   ");
                column += 3;
            }
            let class = if row.is_failed() { row.class } else { "" };
            out.push_str(&self.style.paint(class, &text));
            column += width;
        }
        out.push('\n');
    }
}

fn heading(name: &str) -> String {
    format!("  {name:<width$}", width = INDENT - 2)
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

/// Text such as `linearizable ✓` or `faults installed ✓ 15 / 15`.
fn row_text(row: &Row) -> String {
    let plain = row.class == "valid" && row.figure == "valid";
    let figure = if plain { "" } else { row.figure.as_str() };
    let parts = [row.name.as_str(), row.mark, figure];
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
}
