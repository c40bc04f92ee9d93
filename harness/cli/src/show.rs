//! `tribunal show`: prints the result of a run as Markdown.

use tribunal_reports::summary_markdown;
use tribunal_runner::unstable::{change_since_run, find_run, told_record};

use crate::args::{Cli, Format, ShowArgs};
use crate::exit::{Exit, Failure};
use crate::output;

/// Runs `tribunal show`.
pub(crate) fn command(cli: &Cli, args: &ShowArgs) -> Result<Exit, Failure> {
    let (folder, trial) = find_run(&cli.store, &args.run)?;
    match cli.format {
        Format::Json => output::json(&trial),
        Format::Text => {
            if let Some(change) = change_since_run(&folder) {
                output::progress(format!("warning: {change}; the figures count what is left"));
            }
            let (record, warnings) = folder
                .shown_record(&trial)
                .map_err(|error| Failure::new(Exit::History, error.to_string(), ""))?;
            for warning in warnings {
                output::progress(format!("warning: {warning}"));
            }
            let record = told_record(Some(&folder), &trial, &record);
            output::line(summary_markdown(&trial, &record).trim_end());
        }
    }
    Ok(Exit::Valid)
}
