//! Reports for continuous integration: see `docs/ci.md`.
//!
//! Annotations go to standard error, because standard output is for the result. GitHub's runner
//! reads workflow commands from both streams.

use std::io::Write;
use std::path::Path;

use tribunal_history::RunLine;
use tribunal_reports::{Batch, BatchRun, annotations, cut_markdown, summary_markdown};
use tribunal_runner::unstable::{FailOn, FinishedRun, counts, workload_and_nemesis};

use crate::args::Cli;
use crate::output;

/// Largest number of bytes of a step's summary. GitHub rejects a summary of more than 1,024 KiB.
const SUMMARY_MAX: u64 = 900 << 10;

/// Reports one run, as [`report_batch`] does.
pub(crate) fn report_run(cli: &Cli, done: &FinishedRun, line: RunLine, fail_on: &[FailOn]) {
    let title = workload_and_nemesis(&done.trial.plan);
    let report = line.report.as_ref().map(|it| cli.store.join(it).display().to_string());
    let runs = vec![BatchRun { line, report }];
    let batch = Batch { title, runs, ..Batch::default() };
    report_batch(&batch, &summary_markdown(&done.trial, &done.told_record()), fail_on);
}

/// Reports failed runs: prints annotations on GitHub, and writes the step's summary.
pub(crate) fn report_batch(batch: &Batch, summary: &str, fail_on: &[FailOn]) {
    annotate(batch, |line| counts(line, fail_on));
    summarise(summary);
}

/// On GitHub, prints an annotation for each kind of failure: an error if its runs count.
pub(crate) fn annotate(batch: &Batch, counts: impl Fn(&RunLine) -> bool) {
    if output::is_github() {
        annotations(batch, counts).into_iter().for_each(output::workflow_command);
    }
}

/// Appends to the summary of the current CI step, if GitHub Actions provides a file for the
/// summary.
pub(crate) fn summarise(summary: &str) {
    let Some(path) = std::env::var_os("GITHUB_STEP_SUMMARY").filter(|path| !path.is_empty()) else {
        return;
    };
    if let Err(error) = append(Path::new(&path), summary) {
        output::progress(format!("warning: the step summary was not written: {error}"));
    }
}

/// Appends as much of `summary` as fits below [`SUMMARY_MAX`].
fn append(path: &Path, summary: &str) -> std::io::Result<()> {
    let mut file = std::fs::OpenOptions::new().create(true).append(true).open(path)?;
    // One byte is for a newline before the summary, because the existing text may not end with one.
    let room = SUMMARY_MAX.saturating_sub(file.metadata()?.len() + 1);
    let text = cut_markdown(summary, room as usize);
    if text.is_empty() { Ok(()) } else { file.write_all(format!("\n{text}").as_bytes()) }
}
