//! `tribunal run --runs N`: prints the result of a batch.

use tribunal_reports::batch_markdown;
use tribunal_runner::unstable::{EndedBatch, Settings};

use crate::args::{Cli, Format};
use crate::exit::Exit;
use crate::{ci, output};

/// Prints the result of a batch, and reports it to CI. Returns the exit.
pub(crate) fn report(cli: &Cli, settings: &Settings, ended: &EndedBatch) -> Exit {
    match cli.format {
        Format::Json => output::json(&ended.document()),
        Format::Text => print(cli, ended),
    }
    ended.failures.iter().for_each(output::failure);
    ci::report_batch(&ended.batch, &batch_markdown(&ended.batch), &settings.fail_on);
    if settings.open {
        output::open(&ended.page);
    }
    ended.status
}

fn print(cli: &Cli, ended: &EndedBatch) {
    output::line(output::screen(cli).batch(&ended.batch).trim_end());
    output::line("");
    if ended.page.is_file() {
        output::line(format!("  page     {}", output::file_url(&ended.page)));
    }
    if let Some(worst) = ended.worst() {
        let report = worst.report.as_ref().map(|report| cli.store.join(report));
        if let Some(report) = report.filter(|report| report.is_file()) {
            output::line(format!("  report   {}", output::file_url(&report)));
        }
        output::line(format!("  repeat   {}", worst.repeat));
    }
    if let Some(step) = &ended.next {
        output::line(format!("  next     {step}"));
    }
}
