//! Last lines of a run in the terminal.

use super::FinishedRun;
use super::next::next_step;
use crate::args::Cli;
use crate::output;

/// Prints the result of a run, the URL of its report, and the suggested next command.
pub(super) fn print(cli: &Cli, done: &FinishedRun) {
    output::result(cli, &done.trial, &done.record);
    output::line("");
    if done.unsaved.is_none() {
        output::line(format!("  report   {}", output::file_url(&done.report)));
    }
    output::line(format!("  next     {}", next_step(&done.trial, "latest", &cli.store)));
}
