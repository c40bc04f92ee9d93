//! `tribunal hunt`: searches for failures, and prints them.

mod args;

pub(crate) use args::HuntArgs;

use tribunal_runner::unstable::hunt;

use crate::args::Cli;
use crate::exit::{Exit, Failure};
use crate::{output, project};

/// Runs `tribunal hunt`.
pub(crate) fn command(cli: &Cli, args: &HuntArgs) -> Result<Exit, Failure> {
    let (settings, own) = args.settings();
    let settings = project::for_hunt(&settings, &args.project)?;
    let (exit, lines) =
        hunt(&cli.context(), &settings, &own).map_err(|it| settings.origins.locate(it))?;
    lines.iter().for_each(output::line);
    Ok(exit)
}
