//! One run as Markdown, for issues and step summaries.

use tribunal_history::{Record, Trial};

use crate::faults::view::{FaultView, fault_views};
use crate::figures::statistics::Statistics;
use crate::run::facts::Fact;
use crate::run::rows::Row;
use crate::run::summary::{Summary, worst};
use crate::run::terminal::counterexample_lines;
use crate::text::{capitalised, clean, thousands, with_clients};
use crate::{NextStep, Screen, Style, next_step};

/// Maximum number of faults in the table.
const FAULTS_MAX: usize = 40;
/// Maximum number of lines from the explanation of a counterexample.
const WORDS_MAX: usize = 60;

/// Renders a run as Markdown, with headings from the third level on, in less than 64 KiB. Strings
/// of the system under test cannot leave their table cell or become markup.
pub fn summary_markdown(trial: &Trial, record: &Record) -> String {
    let faults = fault_views(trial, record);
    let summary = Summary::new(trial, record, &faults);
    let mut out = beginning(&summary);
    match next_step(trial) {
        NextStep { text, is_command: true } => out += &format!("Next:\n\n{}\n", fenced(&text)),
        NextStep { text, .. } => out += &format!("Next: {}.\n\n", escaped(&text)),
    }
    out.push_str("#### Details\n\n");
    push_details(&mut out, trial, &summary);
    push_rows(&mut out, "Property", &summary.properties);
    push_rows(&mut out, "Grade", &summary.grades);
    push_rows(&mut out, "Threshold", &summary.thresholds);
    push_rows(&mut out, "Gate", &summary.gates);
    push_rows(&mut out, "Assertion", &summary.assertions);
    push_rows(&mut out, "Harness health", &summary.health);
    push_faults(&mut out, &faults);
    push_statistics(&mut out, record);
    push_commands(&mut out, trial);
    let run = clean(&trial.run_id, 80);
    out.push_str(&format!("Run {}, seed {}.\n", escaped(&run), trial.plan.seed));
    for cut in &summary.cuts {
        out.push_str(&format!("Not shown: {}.\n", escaped(cut)));
    }
    out
}

/// Beginning of [`summary_markdown`] up to its first table, without the next step.
pub(crate) fn story_markdown(trial: &Trial, record: &Record) -> String {
    let summary = Summary::new(trial, record, &fault_views(trial, record));
    let mut out = beginning(&summary);
    push_details(&mut out, trial, &summary);
    out
}

/// What happened, its evidence, and the settings.
fn beginning(summary: &Summary) -> String {
    let run_status = summary.run_status;
    let mut out = format!(
        "### {} {}: {}\n\n**{}**\n\n",
        run_status.mark(),
        run_status.word(),
        escaped(&summary.title),
        escaped(&summary.sentence)
    );
    let evidence = Screen::file(Style::PLAIN, false).evidence(summary);
    if !evidence.is_empty() {
        out.push_str(&(fenced(evidence.trim_end()) + "\n"));
    }
    push_lines(&mut out, &summary.notes.first);
    push_facts(&mut out, &summary.facts);
    out
}

fn push_lines(out: &mut String, lines: &[String]) {
    out.extend(lines.iter().map(|line| format!("{}  \n", escaped(line))));
    out.extend((!lines.is_empty()).then_some('\n'));
}

fn push_facts(out: &mut String, facts: &[Fact]) {
    out.extend(facts.iter().map(|it| format!("- {}: {}\n", capitalised(it.0), escaped(&it.1))));
    out.extend((!facts.is_empty()).then_some('\n'));
}

fn push_details(out: &mut String, trial: &Trial, summary: &Summary) {
    if !summary.story().is_empty() {
        out.push_str(&format!("{}\n\n", escaped(&summary.story().join(" "))));
    }
    push_facts(out, summary.cause.as_ref().map_or(&[], |it| &it.lines));
    push_lines(out, &summary.notes.details);
    if !summary.last_lines.is_empty() && summary.last_lines != summary.quote {
        out.push_str(&(fenced(&summary.last_lines.join("\n")) + "\n"));
    }
    push_explanation(out, trial, summary);
}

fn push_explanation(out: &mut String, trial: &Trial, summary: &Summary) {
    let witness = worst(trial).and_then(|finding| finding.witness.as_ref());
    let Some(witness) = witness.filter(|it| !it.words.is_empty()) else {
        if let Some(shown) = &summary.text_counterexample {
            out.push_str(&fenced(counterexample_lines(shown, Style::PLAIN).trim_end()));
            out.push('\n');
        }
        return;
    };
    let lines: Vec<String> =
        witness.words.iter().take(WORDS_MAX).map(|line| with_clients(&clean(line, 300))).collect();
    out.push_str(&fenced(&lines.join("\n")));
    let rest = witness.words.len().saturating_sub(WORDS_MAX);
    if rest > 0 {
        out.push_str(&format!("{rest} more lines are left out.\n"));
    }
    out.push('\n');
}

fn push_rows(out: &mut String, heading: &str, rows: &[Row]) {
    if rows.is_empty() {
        return;
    }
    out.push_str(&format!("| {heading} | Result | |\n|---|---|---|\n"));
    for row in rows {
        let result = format!("{} {}", row.mark, escaped(&row.figure));
        let cells = (escaped(&row.name), result.trim(), escaped(&row.remark));
        out.push_str(&format!("| {} | {} | {} |\n", cells.0, cells.1, cells.2));
    }
    out.push('\n');
}

fn push_faults(out: &mut String, faults: &[FaultView<'_>]) {
    if faults.is_empty() {
        return;
    }
    out.push_str("| Fault | What | When | Targets | Outcome |\n|---|---|---|---|---|\n");
    for fault in faults.iter().take(FAULTS_MAX) {
        let cells = [
            &fault.name,
            &fault.what,
            if fault.began.is_some() { &fault.actual } else { &fault.planned },
            if fault.resolved == "–" { &fault.intended } else { &fault.resolved },
        ];
        let cells: Vec<String> = cells.iter().map(|cell| escaped(cell)).collect();
        let outcome = format!("{} {}", fault.fate.mark(), fault.fate.word());
        out.push_str(&format!("| {} | {outcome} |\n", cells.join(" | ")));
    }
    let rest = faults.len().saturating_sub(FAULTS_MAX);
    if rest > 0 {
        out.push_str(&format!("\n{} more faults are left out.\n", thousands(rest as u64)));
    }
    out.push('\n');
}

fn push_statistics(out: &mut String, record: &Record) {
    let statistics = Statistics::new(&record.history);
    if statistics.functions.is_empty() {
        return;
    }
    out.push_str("| Operation | ok | fail | info | p50 | p95 | p99 | max |\n");
    out.push_str("|---|---:|---:|---:|---:|---:|---:|---:|\n");
    for row in &statistics.functions {
        let counts = [&row.ok, &row.fail, &row.info].map(|it| it.as_str()).join(" | ");
        let latency = [&row.p50, &row.p95, &row.p99, &row.max].map(|it| it.as_str()).join(" | ");
        out.push_str(&format!("| {} | {counts} | {latency} |\n", escaped(&row.name)));
    }
    out.push('\n');
}

fn push_commands(out: &mut String, trial: &Trial) {
    if trial.commands.is_empty() {
        return;
    }
    let lines: Vec<String> = trial
        .commands
        .iter()
        .take(8)
        .map(|(label, command)| format!("# {}\n{}", clean(label, 80), clean(command, 2_000)))
        .collect();
    out.push_str(&fenced(&lines.join("\n")));
    out.push('\n');
}

/// Escapes every character that Markdown or HTML could treat as markup.
pub(crate) fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '\\' | '`' | '*' | '_' | '[' | ']' | '|' | '~' | '#' | '@' | '$' | '!' => {
                out.push('\\');
                out.push(character);
            }
            plain => out.push(plain),
        }
    }
    // GitHub turns plain addresses into links. Entities for the colon and the dot prevent this.
    out.replace("://", "&#58;//").replace("www.", "www&#46;")
}

/// Returns a code block whose fence is longer than any sequence of backticks in the text.
pub(crate) fn fenced(text: &str) -> String {
    let mut longest = 0;
    let mut run = 0;
    for character in text.chars() {
        run = if character == '`' { run + 1 } else { 0 };
        longest = longest.max(run);
    }
    let fence = "`".repeat(longest.max(2) + 1);
    format!("{fence}text\n{text}\n{fence}\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markup_stays_text() {
        let shown = escaped("<b> | [x](https://evil) `c` @you #1 www.evil");
        let plain = "&lt;b&gt; \\| \\[x\\](https&#58;//evil) \\`c\\` \\@you \\#1 www&#46;evil";
        assert_eq!(shown, plain);
        assert!(fenced("a ```` b").starts_with("`````text\n"));
    }
}
