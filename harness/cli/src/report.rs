//! `tribunal report`: renders the report of a recorded run again.

use tribunal_engine::{RunFolder, timed_log_lines};
use tribunal_history::{Nanos, Record, Trial};
use tribunal_reports::render_html_with_logs;

use crate::args::{Cli, Format, ReportArgs};
use crate::batch::folder::replace;
use crate::bundle::change_since_run;
use crate::check::{find_run, would_damage_run};
use crate::exit::{Exit, Failure};
use crate::output;
use crate::run::report_name;

/// Runs `tribunal report`.
pub(crate) fn command(cli: &Cli, args: &ReportArgs) -> Result<Exit, Failure> {
    let (folder, trial) = find_run(&cli.store, &args.run)?;
    if let Some(path) = args.output.as_ref().filter(|path| would_damage_run(folder.path(), path)) {
        let message = format!("--output {} would overwrite a file of the run", path.display());
        return Err(Failure::new(
            Exit::Usage,
            message,
            "choose another file, as --output report.html",
        ));
    }
    if let Some(change) = change_since_run(&folder) {
        if args.output.is_none() {
            let help = "restore the file, or keep the stored page and give --output FILE";
            return Err(Failure::new(Exit::History, change, help));
        }
        output::progress(format!("warning: {change}; the page shows what is left"));
    }
    let (record, warnings) =
        folder.record().map_err(|error| Failure::new(Exit::History, error.to_string(), ""))?;
    for warning in warnings {
        output::progress(format!("warning: {warning}"));
    }
    let path = args.output.clone().unwrap_or_else(|| folder.path().join(report_name(&trial)));
    let page = page(&folder, &trial, &record);
    let written = match &args.output {
        // The file may be a pipe or a device, which a rename would replace.
        Some(path) => std::fs::write(path, page),
        None => replace(folder.path(), &report_name(&trial), page.as_bytes()),
    };
    written.map_err(|error| {
        let message = format!("cannot write {}: {error}", path.display());
        Failure::new(Exit::Environment, message, "choose another file with --output")
    })?;
    let url = output::file_url(&path);
    match cli.format {
        Format::Json => output::json(&url),
        Format::Text => output::line(url),
    }
    if args.open {
        output::open(&path);
    }
    Ok(Exit::Valid)
}

/// Page of a run, with the log lines around its first violation, or around its end.
pub(crate) fn page(folder: &RunFolder, trial: &Trial, record: &Record) -> String {
    let around = trial.violations().find_map(|it| it.at).unwrap_or(Nanos::MAX);
    render_html_with_logs(trial, record, &timed_log_lines(folder, trial.plan.nodes, around))
}
