//! Many runs as a table for a terminal.

use tribunal_history::{Check, GateKind};

use crate::batches::batch::{Batch, BatchRun, length, operations};
use crate::batches::figures::{FIGURES, figures};
use crate::batches::groups::Group;
use crate::batches::parts::push_table as push_parts;
use crate::batches::shown_status::{ShownStatus, reason};
use crate::run::status::RunStatus;
use crate::text::{clean, counted, shortened, thousands};
use crate::text_table::{align, paint_verdict, push_row};
use crate::{Screen, Style};

/// Maximum number of runs in a batch whose table shows all of them.
const ALL_MAX: usize = 50;
/// Maximum number of rows.
const ROWS_MAX: usize = 100;
/// Maximum number of seeds in the line about other runs that failed in the same way.
const SEEDS_MAX: usize = 10;
/// Maximum length of the sentence below a row, in characters.
const SENTENCE_MAX: usize = 500;

/// Row of the table.
struct Row<'a> {
    run: &'a BatchRun,
    /// Lines below the row.
    below: Vec<String>,
}

/// Renders a table of the failures and a summary of all runs, with a line end at the end. Runs that
/// failed in the same way share a row, which shows the first of them, and lines with the other
/// seeds, the rate and the shrunk example. A batch of at most 50 runs also shows the runs that
/// passed. A campaign has a row for each combination instead.
pub fn batch_table(batch: &Batch, style: Style) -> String {
    Screen::file(style, true).batch(batch)
}

impl Screen {
    /// As [`batch_table`]. Beside a violation, the gates that passed are details.
    pub fn batch(self, batch: &Batch) -> String {
        table(batch, self)
    }
}

fn table(batch: &Batch, screen: Screen) -> String {
    let (tally, style) = (batch.tally(), screen.style);
    let shown_status = batch.shown_status();
    let word = style.paint(shown_status.class(), shown_status.word());
    let mut out = format!("{word}  {}\n\n", style.paint("strong", &clean(&batch.title, 200)));
    out += &(screen.lines("  ", &format!("{}: {}", batch.headline(), tally.effort())) + "\n");
    if !batch.parts.is_empty() {
        push_parts(&mut out, &batch.parts, style);
        push_remarks(&mut out, batch, screen);
        return out;
    }
    let (groups, runs) = (batch.groups(), batch.tested());
    let failed = groups.iter().map(group_row);
    let passed = runs.iter().filter(|run| ShownStatus::of_line(&run.line) == ShownStatus::PASSED);
    let (shown, hidden) =
        if runs.len() <= ALL_MAX { (ALL_MAX, 0) } else { (0, passed.clone().count()) };
    let passed = passed.take(shown).map(|run| Row { run, below: Vec::new() });
    let rows: Vec<Row<'_>> = failed.chain(passed).collect();
    if !rows.is_empty() {
        push_table(&mut out, &rows[..rows.len().min(ROWS_MAX)], screen);
    }
    let omitted = hidden as u64 + batch.passed.runs;
    if omitted > 0 {
        let noun = counted(omitted, "valid run is", "valid runs are");
        out.push_str(&format!("  ({noun} not shown)\n"));
    }
    if rows.len() > ROWS_MAX {
        out.push_str(&format!("  (not shown: {} more rows)\n", rows.len() - ROWS_MAX));
    }
    let is_shown = |row: &&Check| match row.kind() {
        _ if screen.is_verbose || row.has_failed() => true,
        GateKind::AssertionNote => true,
        // Each kind of fault has several of these.
        GateKind::Installed(_) | GateKind::OperationsUnder(_) | GateKind::Noticed(_) => false,
        GateKind::Successes => false,
        _ => tally.invalid == 0,
    };
    for row in batch.coverage.iter().filter(is_shown).take(ROWS_MAX) {
        let failed = row.passed == Some(false);
        let run_status = if failed { RunStatus::Unknown } else { RunStatus::Valid };
        let mark = if row.passed.is_some() { run_status.mark() } else { "·" };
        let mut text = format!("{} {mark} {}", clean(&row.name, 100), clean(&row.figure, 600));
        if failed && !row.remedy.is_empty() {
            text.push_str(&format!(": {}", clean(&row.remedy, 200)));
        }
        let class = if failed { run_status.class() } else { "" };
        out += &screen.painted(class, "  ", &text);
    }
    push_remarks(&mut out, batch, screen);
    out
}

fn push_remarks(out: &mut String, batch: &Batch, screen: Screen) {
    out.extend(batch.remarks().iter().map(|it| screen.lines("  ", &format!("({it})"))));
}

/// Row of a group's first run, with its sentence, the other seeds, the rate and the shrunk example
/// below it. The commands that follow the table concern the first run too.
fn group_row<'a>(group: &Group<'a>) -> Row<'a> {
    let mut group = group.clone();
    group.runs.sort_by_key(|run| (run.report.is_none(), run.line.seed));
    let count = group.runs.len();
    let others = (count > 1).then(|| {
        format!(
            "and in {}: {} {}",
            counted(count as u64 - 1, "other run", "other runs"),
            if count == 2 { "seed" } else { "seeds" },
            group.seeds(1, SEEDS_MAX)
        )
    });
    let rate = (group.total > 1).then(|| format!("{}: {}", group.share(), group.percent()));
    let shrunk = group
        .shrunk
        .map(|run| format!("shrunk to {}: run {}", group.size(), clean(&run.line.run_id, 100)));
    let run = group.runs[0];
    let what = if group.shrunk.is_some() { reason(&run.line) } else { group.sentence() };
    let what = Some(clean(&what, SENTENCE_MAX));
    Row { run, below: what.into_iter().chain(others).chain(rate).chain(shrunk).collect() }
}

/// Appends the rows, each followed by its further lines.
fn push_table(out: &mut String, runs: &[Row<'_>], screen: Screen) {
    let titles = FIGURES.iter().map(|figure| figure.title.to_lowercase());
    let head = whole_row(["seed", "verdict"].map(str::to_owned), titles);
    let mut rows = vec![head];
    rows.extend(runs.iter().map(row));
    align(&mut rows, 2..2 + FIGURES.len());
    push_row(out, &rows[0]);
    for (cells, row) in rows[1..].iter_mut().zip(runs) {
        paint_verdict(&mut cells[1], ShownStatus::of_line(&row.run.line).class(), screen.style);
        push_row(out, cells);
        for line in &row.below {
            out.push_str(&screen.lines("    ", line));
        }
    }
}

fn whole_row(first: [String; 2], figures: impl Iterator<Item = String>) -> Vec<String> {
    first.into_iter().chain(figures).collect()
}

fn row(Row { run, .. }: &Row<'_>) -> Vec<String> {
    let line = &run.line;
    let shown_status = ShownStatus::of_line(line);
    let first = [line.seed.to_string(), format!("{} {}", shown_status.mark(), shown_status.word())];
    whole_row(first, figures(line))
}

/// One line about a run, for progress output.
pub fn run_words(run: &tribunal_history::RunLine) -> String {
    let shown_status = ShownStatus::of_line(run);
    let mut text = format!(
        "{} {:13} {:>7} operations   {:>3}/{} faults   {}",
        shown_status.mark(),
        shown_status.word(),
        thousands(operations(run)),
        run.faults_installed,
        run.faults_planned,
        length(run.duration)
    );
    if shown_status != ShownStatus::PASSED {
        text.push_str(&format!("   {}", shortened(&clean(&reason(run), 120), 120)));
    }
    text
}
