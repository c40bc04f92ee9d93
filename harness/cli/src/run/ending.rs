//! Last lines of a run in the terminal.

use tribunal_reports::{NextStep, next_step};
use tribunal_runner::unstable::FinishedRun;

use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure};
use crate::output;

/// Prints the result of a finished run.
///
/// # Errors
/// If the run could not be set up, or tribunal panicked.
pub(crate) fn finish(cli: &Cli, done: FinishedRun, open: bool) -> Result<Exit, Failure> {
    finish_as(cli, done, open, false)
}

/// As [`finish`]. The run of a regression test is small already, so it has another next step.
pub(super) fn finish_as(
    cli: &Cli,
    done: FinishedRun,
    open: bool,
    is_of_regression_test: bool,
) -> Result<Exit, Failure> {
    match done.failure {
        Some(failure) => {
            if cli.format == Format::Json {
                output::json(&done.trial);
            }
            Err(failure)
        }
        None => Ok(show(cli, &done, open, is_of_regression_test)),
    }
}

/// Prints the result of a finished run, and returns the exit.
fn show(cli: &Cli, done: &FinishedRun, open: bool, is_of_regression_test: bool) -> Exit {
    match cli.format {
        Format::Json => output::json(&done.trial),
        Format::Text => print(cli, done, is_of_regression_test),
    }
    if open {
        output::open(&done.report);
    }
    if let Some(failure) = &done.unverified {
        output::failure(failure);
    }
    let Some(reason) = &done.unsaved else { return done.status() };
    output::failure(&Failure::new(
        Exit::Harness,
        format!("the run is over, but {reason}"),
        "free disk space, then use `tribunal check` and `tribunal report` on the run's folder",
    ));
    done.status()
}

/// Prints the result of a run, the URL of its report, and the suggested next command.
fn print(cli: &Cli, done: &FinishedRun, is_of_regression_test: bool) {
    output::result(cli, &done.trial, &done.told_record());
    if done.unsaved.is_none() {
        output::line(format!("  report   {}", output::file_url(&done.report)));
    }
    let mut step = next_step(&done.trial);
    if is_of_regression_test && done.status() == Exit::Invalid {
        step = NextStep { text: "fix the bug, and run this test again".into(), is_command: false };
    }
    step.text = step.text.replacen(&format!(" {}", done.trial.run_id), " latest", 1);
    output::next(cli, &step);
}
