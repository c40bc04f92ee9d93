//! Flags of `tribunal run`.

use std::path::PathBuf;
use std::sync::Arc;

use clap::{Args, ValueEnum};

use crate::project::{Origins, ProjectArgs};

/// Flags of `run`.
#[derive(Clone, Debug, Default, Args)]
#[command(before_help = "\x1b[1mExamples:\x1b[0m
  tribunal run
  tribunal run --nodes 5 --nemesis partition,kill,pause,clock,power --time-limit 60s
  tribunal run --bug read.local_leader --nemesis isolate-leader --seed 42
  tribunal run --plan latest                    repeat the last run
  tribunal run --runs 100 --keep-going          a hundred seeds, and one page for all
  tribunal run --profile nightly                settings and thresholds from tribunal.toml
  tribunal run --cluster sim --verify           simulate in virtual time, in a second or two")]
pub(crate) struct RunArgs {
    /// System to test: a name (see `tribunal list`), or a folder such as ./mine [default: raft]
    #[arg(long)]
    pub system: Option<String>,
    /// Program that speaks Maelstrom's protocol, to test it instead of a system
    #[arg(long, value_name = "PROGRAM", conflicts_with = "system")]
    pub maelstrom: Option<String>,
    /// Operations of the clients (see `tribunal list`) [default: register]
    #[arg(long)]
    pub workload: Option<String>,
    /// Faults, comma-separated, or `none` [default: partition,kill]
    #[arg(long)]
    pub nemesis: Option<String>,
    /// Cluster that runs the nodes: process, docker or sim [default: process]
    #[arg(long)]
    pub cluster: Option<String>,
    /// Number of nodes [default: 5]
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    pub nodes: Option<i64>,
    /// Number of clients [default: 10]
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    pub concurrency: Option<i64>,
    /// Operations per second of all clients together, or `max` [default: 200]
    #[arg(long, value_name = "N|max", allow_hyphen_values = true)]
    pub rate: Option<String>,
    /// Duration of the load [default: 20s]
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    pub time_limit: Option<String>,
    /// Time after which an unanswered operation ends as `info` [default: 1s]
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    pub operation_timeout: Option<String>,
    /// Time after the last heal within which every node must answer again [default: 30s]
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    pub recovery_limit: Option<String>,
    /// Seed of the fault schedule and the operations [default: random, printed]
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
    /// Plant a bug in the nodes; can be repeated
    #[arg(long, value_name = "NAME")]
    pub bug: Vec<String>,
    /// Set an option of the system, workload or cluster; can be repeated
    #[arg(long = "option", value_name = "NAME=VALUE")]
    pub options: Vec<String>,
    /// Require every promise of the claim, whatever the faults
    #[arg(long)]
    pub strict_claim: bool,
    /// Let faults overlap in time
    #[arg(long)]
    pub overlap: bool,
    /// Draw settings without a flag from the seed: nodes, clients, rate, timeouts, thresholds,
    /// faults
    #[arg(long)]
    pub swarm: bool,
    /// Read the fault schedule from a file instead of drawing it from the seed
    #[arg(long, value_name = "FILE")]
    pub schedule: Option<PathBuf>,
    /// Repeat a run: its name, folder or plan.json; flags override
    #[arg(long, value_name = "RUN|FILE")]
    pub plan: Option<String>,
    /// End the load at the first violation; heal, final reads and report follow as usual
    #[arg(long)]
    pub stop_on_violation: bool,
    /// Print the plan and the first operations without running them
    #[arg(long)]
    pub dry_run: bool,
    /// Simulate the run twice more in separate processes, and compare all events
    #[arg(long)]
    pub verify: bool,
    /// Results that give a nonzero exit code: invalid, unknown, harness [default: all]
    #[arg(
        long,
        value_name = "LIST",
        value_delimiter = ',',
        value_enum,
        hide_possible_values = true
    )]
    pub fail_on: Vec<FailOn>,
    /// Exit with 5 unless the run meets this limit, as 'p99 < 200ms'; can be repeated. Figures:
    /// recovery, p50, p99, ok, throughput
    #[arg(long, value_name = "LIMIT")]
    pub threshold: Vec<String>,
    /// Open the report in the browser
    #[arg(long)]
    pub open: bool,
    /// Flags of batches.
    #[command(flatten)]
    pub batch: BatchArgs,
    /// Flags for the project file.
    #[command(flatten)]
    pub project: ProjectArgs,
    /// Values above that are from the project file.
    #[arg(skip)]
    pub origins: Arc<Origins>,
}

/// Flags of `run` for batches. All others need `--runs`, which the project file may give.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct BatchArgs {
    /// Number of runs: seeds N, N+1, …; with --plan and without --seed, repeat the same plan
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    pub runs: Option<i64>,
    /// Simulations to run in parallel [default: number of cores]
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    pub jobs: Option<i64>,
    /// Continue after a failed run
    #[arg(long)]
    pub keep_going: bool,
    /// Also keep the folders of runs that passed
    #[arg(long)]
    pub keep_all: bool,
    /// Number of folders of failed runs to keep, the most severe first [default: 20]
    #[arg(long, value_name = "N", conflicts_with = "keep_all", allow_negative_numbers = true)]
    pub keep_failures: Option<i64>,
    /// Shrink one simulation for each kind of violation, and show it on the page
    #[arg(long)]
    pub shrink: bool,
}

/// Results that `--fail-on` can name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum FailOn {
    /// The run found a violation.
    Invalid,
    /// The run was inconclusive.
    Unknown,
    /// The harness failed.
    Harness,
}
