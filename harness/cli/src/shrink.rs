//! `tribunal shrink`: reduces a failing run to a small one.

use tribunal_runner::unstable::{Settings, parse_time, shrink};

use crate::args::{Cli, ShrinkArgs};
use crate::exit::{Exit, Failure, usage};
use crate::run::finish;
use crate::{output, project};

/// Runs `tribunal shrink`.
pub(crate) fn command(cli: &Cli, args: &ShrinkArgs) -> Result<Exit, Failure> {
    let budget = args
        .time_limit
        .as_deref()
        .map(parse_time)
        .transpose()
        .map_err(|reason| usage(format!("--time-limit: {reason}"), "write it as 60s or 2m"))?;
    let (system, maelstrom) = (args.system.clone(), args.maelstrom.clone());
    let mut flags =
        Settings { system, maelstrom, sites: args.sites.settings().sites, ..Settings::default() };
    flags.batch.jobs = args.jobs;
    let settings = project::for_stored(&cli.context(), &flags, &args.project, &args.run)?;
    let context = cli.context_of_many_runs();
    let shrunk = shrink(&context, &settings, &args.run, budget.map(|it| it.to_duration()))?;
    let exit = finish(cli, shrunk.run, args.open)?;
    output::progress(format!("\n{}", shrunk.lines.join("\n")));
    // The claim allows this failure, so the run has no violation. Its verdict may be *unknown* only
    // because a few operations do not pass the gates.
    Ok(if shrunk.is_expected && exit == Exit::Unknown { Exit::Valid } else { exit })
}
