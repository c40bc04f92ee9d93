//! `tribunal hunt`: searches for failures, and prints them.

mod args;

pub(crate) use args::HuntArgs;

use tribunal_runner::unstable::{EndedHunt, hunt};

use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure};
use crate::{ci, output, project};

/// Runs `tribunal hunt`.
pub(crate) fn command(cli: &Cli, args: &HuntArgs) -> Result<Exit, Failure> {
    let (settings, own) = args.settings();
    let settings = project::for_hunt(&settings, &args.project)?;
    let context = cli.context_of_many_runs();
    let ended = hunt(&context, &settings, &own).map_err(|it| settings.origins.locate(it))?;
    let exit = report(cli, &ended);
    if output::is_github() {
        ended.report.annotations().into_iter().for_each(output::workflow_command);
    }
    if settings.open {
        output::open(&ended.page);
    }
    Ok(exit)
}

/// Prints the result of a hunt, and writes the summary of the CI step. Returns the exit.
pub(crate) fn report(cli: &Cli, ended: &EndedHunt) -> Exit {
    if cli.format == Format::Json {
        output::json(&ended.report);
    } else {
        let link = |report: &str| output::file_url(&ended.store.join(report));
        output::line(ended.report.on_screen(output::screen(cli), &link).trim_end());
        output::line("");
        output::line(format!("  page     {}", output::file_url(&ended.page)));
        if let Some(advice) = ended.report.next_step() {
            output::line(output::screen(cli).fact("next", advice).trim_end());
        }
    }
    ended.failures.iter().for_each(output::failure);
    ci::summarise(&ended.report.markdown());
    ended.status()
}
