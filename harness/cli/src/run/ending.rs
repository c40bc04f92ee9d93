//! Last lines of a run in the terminal.

use tribunal_runner::unstable::{FinishedRun, next_step};

use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure};
use crate::output;

/// Prints the result of a finished run.
///
/// # Errors
/// If the run could not be set up, or tribunal panicked.
pub(crate) fn finish(cli: &Cli, done: FinishedRun, open: bool) -> Result<Exit, Failure> {
    match done.failure {
        Some(failure) => {
            if cli.format == Format::Json {
                output::json(&done.trial);
            }
            Err(failure)
        }
        None => Ok(show(cli, &done, open)),
    }
}

/// Prints the result of a finished run, and returns the exit.
fn show(cli: &Cli, done: &FinishedRun, open: bool) -> Exit {
    match cli.format {
        Format::Json => output::json(&done.trial),
        Format::Text => print(cli, done),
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
fn print(cli: &Cli, done: &FinishedRun) {
    output::result(cli, &done.trial, &done.told_record());
    output::line("");
    if done.unsaved.is_none() {
        output::line(format!("  report   {}", output::file_url(&done.report)));
    }
    output::line(format!("  next     {}", next_step(&done.trial, "latest", &cli.context())));
}
