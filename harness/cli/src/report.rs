//! `tribunal report`: renders the report of a recorded run again.

use tribunal_runner::unstable::check::would_damage_run;
use tribunal_runner::unstable::{change_since_run, find_run, replace, report_name, report_page};

use crate::args::{Cli, Format, ReportArgs};
use crate::exit::{Exit, Failure};
use crate::output;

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
    let (record, warnings) = folder
        .shown_record(&trial)
        .map_err(|error| Failure::new(Exit::History, error.to_string(), ""))?;
    for warning in warnings {
        output::progress(format!("warning: {warning}"));
    }
    let path = args.output.clone().unwrap_or_else(|| folder.path().join(report_name(&trial)));
    let page = report_page(&folder, &trial, &record);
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
