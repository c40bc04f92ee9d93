//! Flags of `tribunal run`.

use std::path::PathBuf;

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use tribunal_runner::unstable::{BatchSettings, FailOn, Settings};

use crate::args::SiteArgs;
use crate::project::ProjectArgs;

// Headings of the help.
const SYSTEM: &str = "System";
const LOAD: &str = "Load";
const FAULTS: &str = "Faults";
const VERDICT: &str = "Verdict";
const PLAN: &str = "Seed and plan";
const RESULTS: &str = "Results";

const HELP: &str = "{about}\n\n{usage-heading} {usage}\n\n{before-help}{all-args}{after-help}";

/// Flags of `run`.
#[derive(Clone, Debug, Default, Args)]
#[command(before_help = "\x1b[1mExamples:\x1b[0m
  tribunal run
  tribunal run --system etcd --nemesis all      an included system, with every fault it can take
  tribunal run --system ./mine --workload set   your own; `tribunal new system mine` starts it
  tribunal run --nodes 5 --nemesis partition,kill,pause,clock,power --time-limit 60s
  tribunal run --bug read.local_leader --nemesis isolate-leader --seed 42
  tribunal run --plan latest                    repeat the last run
  tribunal run --runs 100 --keep-going          a hundred seeds, and one page for all
  tribunal run --profile nightly                settings and thresholds from tribunal.toml
  tribunal run --cluster sim --verify           simulate in virtual time, in a second or two")]
#[command(help_template = HELP)]
#[command(after_help = "A TIME is a number of seconds, or has units, as 500ms or 1m30s.
`tribunal help jepsen` translates Jepsen's flags.")]
pub(crate) struct RunArgs {
    /// System to test: a name (see `tribunal list`), or a folder such as ./mine [default: raft]
    #[arg(long, help_heading = SYSTEM)]
    pub system: Option<String>,
    /// Program that speaks Maelstrom's protocol, to test it instead of a system
    #[arg(long, value_name = "PROGRAM", conflicts_with = "system", help_heading = SYSTEM)]
    pub maelstrom: Option<String>,
    /// Cluster of the nodes: process, namespace, docker, ssh, kubernetes or sim [default: process]
    #[arg(long, help_heading = SYSTEM)]
    pub cluster: Option<String>,
    /// Number of nodes [default: 5]
    #[arg(long, value_name = "N", allow_negative_numbers = true, help_heading = SYSTEM)]
    pub nodes: Option<i64>,
    /// Set an option of the system, workload or cluster; can be repeated
    #[arg(long = "option", value_name = "NAME=VALUE", help_heading = SYSTEM)]
    pub options: Vec<String>,
    /// Plant a bug in the nodes; can be repeated. `none` removes those of --plan
    #[arg(long, value_name = "NAME", help_heading = SYSTEM)]
    pub bug: Vec<String>,
    /// Operations of the clients (see `tribunal list`) [default: register]
    #[arg(short, long, help_heading = LOAD)]
    pub workload: Option<String>,
    /// Number of clients, or 2n for two for each node [default: 10]
    #[arg(long, value_name = "N", allow_negative_numbers = true, help_heading = LOAD)]
    pub concurrency: Option<String>,
    /// Operations per second of all clients together, or `max` [default: 200]
    #[arg(long, value_name = "N|max", allow_hyphen_values = true, help_heading = LOAD)]
    pub rate: Option<String>,
    /// Duration of the load [default: 20s, and longer while a live run lacks evidence]
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, help_heading = LOAD)]
    pub time_limit: Option<String>,
    /// Time after which an unanswered operation ends as `info` [default: 1s]
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, help_heading = LOAD)]
    pub operation_timeout: Option<String>,
    /// Faults, comma-separated, or `all` or `none` [default: partition,kill]
    #[arg(long, help_heading = FAULTS)]
    pub nemesis: Option<String>,
    /// Time from one fault to the next [default: up to 10s, and until the system has recovered]
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, alias = "nemesis-interval", help_heading = FAULTS)]
    pub fault_interval: Option<String>,
    /// Duration of each fault [default: fitted to the system's failover]
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, help_heading = FAULTS)]
    pub fault_length: Option<String>,
    /// Let faults overlap in time, even if no majority remains
    #[arg(long, help_heading = FAULTS)]
    pub overlap: bool,
    /// Read the fault schedule from a file instead of drawing it from the seed
    #[arg(long, value_name = "FILE", help_heading = FAULTS)]
    pub schedule: Option<PathBuf>,
    /// Isolation levels of transactions, comma-separated [default: the one that the system claims]
    #[arg(long, value_name = "LEVELS", alias = "consistency-models", help_heading = VERDICT)]
    pub consistency_model: Option<String>,
    /// Require every promise of the claim, whatever the faults
    #[arg(long, help_heading = VERDICT)]
    pub strict_claim: bool,
    /// Time after the last heal within which every node must answer again [default: 30s]
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, help_heading = VERDICT)]
    pub recovery_limit: Option<String>,
    /// End the load at the first violation; heal, final reads and report follow as usual
    #[arg(long, help_heading = VERDICT)]
    pub stop_on_violation: bool,
    /// Exit with 5 unless the run meets this limit, as 'p99 < 200ms'; can be repeated. Figures:
    /// recovery, p50, p99, ok, availability, throughput; for a whole batch, unknown; more in
    /// `tribunal help maelstrom-grades`
    #[arg(long, value_name = "LIMIT", help_heading = VERDICT)]
    pub threshold: Vec<String>,
    /// Results that give a nonzero exit code: invalid, unknown, harness [default: all]
    #[arg(
        long,
        value_name = "LIST",
        value_delimiter = ',',
        value_parser = fail_on_parser(),
        hide_possible_values = true, help_heading = VERDICT)]
    pub fail_on: Vec<FailOn>,
    /// Seed of the fault schedule and the operations [default: random, printed]
    #[arg(long, value_name = "N", help_heading = PLAN)]
    pub seed: Option<u64>,
    /// Draw settings without a flag from the seed: nodes, clients, rate, timeouts, thresholds,
    /// faults
    #[arg(long, help_heading = PLAN)]
    pub swarm: bool,
    /// Repeat a run: its name, folder, plan.json or regression test; flags override
    #[arg(long, value_name = "RUN|FILE", help_heading = PLAN)]
    pub plan: Option<String>,
    /// Print the plan and the first operations without running them
    #[arg(long, help_heading = PLAN)]
    pub dry_run: bool,
    /// Simulate the run twice more in separate processes, and compare all events
    #[arg(long, help_heading = PLAN)]
    pub verify: bool,
    /// Open the report in the browser
    #[arg(long, help_heading = RESULTS)]
    pub open: bool,
    /// Remove the nodes' data from a passed run if it is larger than this [default: 16MiB]
    #[arg(long, value_name = "SIZE|all", allow_hyphen_values = true, help_heading = RESULTS)]
    pub keep_data: Option<String>,
    /// The same for every other run [default: 1GiB, or --keep-data if that is larger]
    #[arg(long, value_name = "SIZE|all", allow_hyphen_values = true, help_heading = RESULTS)]
    pub keep_failed_data: Option<String>,
    /// From this many operations on, judge a run on registers in parts, and drop from memory what
    /// no longer matters; 0 keeps all [default: 1000000]
    #[arg(long, value_name = "OPERATIONS", allow_hyphen_values = true, help_heading = RESULTS)]
    pub window: Option<i64>,
    /// Store the history as history.jsonl.gz
    #[arg(long, help_heading = RESULTS)]
    pub compress: bool,
    /// Flags that name other machines.
    #[command(flatten, next_help_heading = "Other machines")]
    pub sites: SiteArgs,
    /// Flags of batches.
    #[command(flatten, next_help_heading = "Many runs")]
    pub batch: BatchArgs,
    /// Flags for the project file.
    #[command(flatten, next_help_heading = "Project file")]
    pub project: ProjectArgs,
}

/// Flags of `run` for batches. All others need `--runs`, which the project file may give.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct BatchArgs {
    /// Number of runs: seeds N, N+1, …; with --plan and without --seed, repeat the same plan
    #[arg(long, value_name = "N", allow_negative_numbers = true, alias = "test-count")]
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

/// Parser of the values of `--fail-on`.
pub(crate) fn fail_on_parser() -> impl TypedValueParser<Value = FailOn> {
    PossibleValuesParser::new(FailOn::ALL.map(FailOn::name)).try_map(|name| FailOn::named(&name))
}

impl RunArgs {
    /// The settings that the flags give.
    pub(crate) fn settings(&self) -> Settings {
        let flags = self.clone();
        let BatchArgs { runs, jobs, keep_going, keep_all, keep_failures, shrink } = flags.batch;
        Settings {
            system: flags.system,
            maelstrom: flags.maelstrom,
            workload: flags.workload,
            nemesis: flags.nemesis,
            cluster: flags.cluster,
            nodes: flags.nodes,
            concurrency: flags.concurrency,
            rate: flags.rate,
            time_limit: flags.time_limit,
            operation_timeout: flags.operation_timeout,
            recovery_limit: flags.recovery_limit,
            seed: flags.seed,
            bug: flags.bug,
            options: flags.options,
            consistency_model: flags.consistency_model,
            strict_claim: flags.strict_claim,
            fault_interval: flags.fault_interval,
            fault_length: flags.fault_length,
            overlap: flags.overlap,
            swarm: flags.swarm,
            schedule: flags.schedule,
            plan: flags.plan,
            stop_on_violation: flags.stop_on_violation,
            verify: flags.verify,
            fail_on: flags.fail_on,
            threshold: flags.threshold,
            keep_data: flags.keep_data,
            keep_failed_data: flags.keep_failed_data,
            window: flags.window,
            compress: flags.compress,
            open: flags.open,
            sites: flags.sites.settings(),
            batch: BatchSettings { runs, jobs, keep_going, keep_all, keep_failures, shrink },
            ..Settings::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::{Command, FromArgMatches};
    use tribunal_runner::unstable::keys;

    use super::*;

    #[test]
    fn every_flag_of_run_is_a_key_or_is_left_out_on_purpose() {
        let left_out = ["plan", "dry-run", "profile", "project", "no-project", "unset"];
        let command = RunArgs::augment_args(Command::new("run"));
        let mut flags: Vec<&str> = command.get_arguments().filter_map(|it| it.get_long()).collect();
        let mut keys = [keys::names(), left_out.to_vec()].concat();
        flags.sort_unstable();
        keys.sort_unstable();
        assert_eq!(flags, keys);
    }

    #[test]
    fn each_flag_gives_the_same_settings_as_its_key() {
        for name in keys::names() {
            let mut words = vec![format!("--{name}")];
            match keys::named(name).unwrap().kind {
                keys::Kind::Switch => {}
                keys::Kind::Names => words.push("harness".into()),
                _ => words.push("7".into()),
            }
            let command = RunArgs::augment_args(Command::new("run").no_binary_name(true));
            let flags = RunArgs::from_arg_matches(&command.try_get_matches_from(&words).unwrap());
            let of_flag = format!("{:?}", flags.unwrap().settings());
            assert_eq!(of_flag, format!("{:?}", Settings::of_words(&words).unwrap()));
            assert_ne!(of_flag, format!("{:?}", Settings::default()));
        }
    }
}
