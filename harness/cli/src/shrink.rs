//! `tribunal shrink`: reduces a failing simulation to a small one.

use tribunal_runner::unstable::{parse_time, shrink};

use crate::args::{Cli, ShrinkArgs};
use crate::exit::{Exit, Failure, usage};
use crate::run::finish;

/// Runs `tribunal shrink`.
pub(crate) fn command(cli: &Cli, args: &ShrinkArgs) -> Result<Exit, Failure> {
    let budget = parse_time(&args.time_limit)
        .map_err(|reason| usage(format!("--time-limit: {reason}"), "write it as 60s or 2m"))?;
    let shrunk = shrink(&cli.context(), &args.run, budget.to_duration())?;
    let exit = finish(cli, shrunk.run, args.open)?;
    // The claim allows this failure, so the run has no violation. Its verdict may be *unknown* only
    // because a few operations do not pass the gates.
    Ok(if shrunk.is_expected && exit == Exit::Unknown { Exit::Valid } else { exit })
}
