//! `tribunal demo`: finds and explains a planted bug.

use crate::args::{Cli, DemoArgs};
use crate::exit::{Exit, Failure};
use crate::run::RunArgs;
use crate::{output, run};

/// Bug that the demo plants.
const BUG: &str = "read.local_leader";

/// Largest number of runs until the bug is found.
const RUNS_MAX: u32 = 3;

/// Runs `tribunal demo`.
pub(crate) fn command(cli: &Cli, args: &DemoArgs) -> Result<Exit, Failure> {
    if args.fixed {
        output::progress(
            "The same run without the bug: leaders ask a majority before they answer.",
        );
    } else {
        output::progress(
            "A Raft cluster with one planted bug: a leader answers reads from its own",
        );
        output::progress(
            "state, without asking whether it still leads. Then a partition isolates it …",
        );
    }
    // The timing of real processes differs, so a run can miss the bug.
    let runs = if args.fixed { 1 } else { RUNS_MAX };
    run::until_violation(cli, &plan(args), args.open, runs)
}

/// Settings under which a short run reveals the bug: few, contended keys, and repeated partitions
/// that isolate the leader from its peers but not from its clients.
fn plan(args: &DemoArgs) -> RunArgs {
    RunArgs {
        cluster: args.cluster.clone(),
        nodes: Some(3),
        concurrency: Some(9),
        rate: Some("300".into()),
        nemesis: Some("isolate-leader".into()),
        time_limit: Some("10s".into()),
        seed: Some(7),
        bug: if args.fixed { Vec::new() } else { vec![BUG.into()] },
        ..RunArgs::default()
    }
}
