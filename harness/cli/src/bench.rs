//! `tribunal bench`: measures the speed of the checkers on this machine.

mod args;
mod comparison;
mod files;
mod peer;
mod peer_command;
mod row;
mod subject;
mod suite;
mod table;
mod timed;
mod transactions;

pub(crate) use args::{BenchArgs, BenchCommand};

use std::path::PathBuf;
use std::time::Duration;

use tribunal_reports::growth_svg;
use tribunal_runner::unstable::parse_time;

use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure, usage};
use crate::{output, unoptimised};
use args::{BenchCheckArgs, Suite};
use row::Measured;
use subject::Subject;

/// Runs `tribunal bench`.
pub(crate) fn command(cli: &Cli, args: &BenchArgs) -> Result<Exit, Failure> {
    match &args.what {
        BenchCommand::Check(args) => {
            refuse_idle_flags(args)?;
            match &args.write {
                Some(folder) => files::write_suite(cli, &Subject::all(cli, args)?, folder),
                None if args.times_processes() => peer::compare(cli, args),
                None => check(cli, args),
            }
        }
        BenchCommand::Source(args) => transactions::write(cli, &args.source, &args.write),
        BenchCommand::Row(args) => row::run_row(&args.row, args.write.as_deref()),
    }
}

/// Refuses flags that would have no effect with this suite.
fn refuse_idle_flags(args: &BenchCheckArgs) -> Result<(), Failure> {
    if args.run.is_some() && args.suite != Suite::Transactions {
        return Err(usage("--run adds a history of transactions", "give --suite transactions"));
    }
    if args.repeat.or(args.memory_limit).is_some() && !args.times_processes() {
        let message = "--repeat and --memory-limit apply only to timed processes";
        return Err(usage(message, "give --peer or --suite transactions"));
    }
    Ok(())
}

fn time_limit(args: &BenchCheckArgs) -> Result<Duration, Failure> {
    let limit = parse_time(&args.time_limit)
        .map_err(|reason| Failure::new(Exit::Usage, format!("--time-limit: {reason}"), ""))?;
    Ok(limit.to_duration())
}

fn this_program() -> Result<PathBuf, Failure> {
    std::env::current_exe().map_err(|error| {
        Failure::new(Exit::Harness, format!("cannot find this executable: {error}"), "")
    })
}

/// Checks each history in a separate process, because peak memory is counted for a process, and
/// because a process can be killed at the time limit.
fn check(cli: &Cli, args: &BenchCheckArgs) -> Result<Exit, Failure> {
    let limit = time_limit(args)?;
    let rows = suite::rows(args)?;
    unoptimised::note();
    let is_text = cli.format == Format::Text;
    if is_text {
        output::line(table::header());
    }
    let (mut measured, mut exit): (Vec<Measured>, _) = (Vec::new(), Exit::Valid);
    for row in rows {
        let result = row::measure(&row, limit)?;
        if is_text {
            output::line(table::line(&result, measured.last()));
        }
        if !result.is_as_expected() {
            let message = format!("a checker returned a wrong verdict: {}", result.verdict_text());
            output::failure(&Failure::new(Exit::Bug, message, "please report the line above"));
            exit = exit.merge(Exit::Bug);
        }
        measured.push(result);
    }
    if !is_text {
        output::json(&measured);
    }
    if let Some(file) = &args.plot {
        let page = growth_svg(&suite::series(&measured));
        std::fs::write(file, page).map_err(|error| {
            let message = format!("cannot write {}: {error}", file.display());
            Failure::new(Exit::Environment, message, "choose another file with --plot")
        })?;
    }
    Ok(exit)
}
