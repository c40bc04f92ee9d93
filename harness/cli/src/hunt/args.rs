//! Flags of `tribunal hunt`.

use clap::Args;
use tribunal_runner::unstable::{BatchSettings, FailOn, HuntSettings, Settings};

use crate::args::SiteArgs;
use crate::project::ProjectArgs;
use crate::run::fail_on_parser;

// Headings of the help.
const SYSTEM: &str = "System";
const SEARCH: &str = "Search";
const FIXED: &str = "Settings that the hunt chooses unless you give them";
const VERDICT: &str = "Verdict and results";

/// Flags of `hunt`.
#[derive(Clone, Debug, Args)]
#[command(before_help = "\x1b[1mExamples:\x1b[0m
  tribunal hunt --bug vote.no_persist           find a planted bug in the simulator
  tribunal hunt --system ./mine --budget 8h     one night; the next one continues from the store
  tribunal hunt --system etcd --workload lock --keep-going
  tribunal hunt --seed 7 --runs 5000            the same result each time
  tribunal hunt --shard 2/8                     one of eight machines; `tribunal merge` joins them")]
#[command(after_help = "A TIME is a number of seconds, or has units, as 90s or 1h30m.")]
pub(crate) struct HuntArgs {
    /// System to test: a name (see `tribunal list`), or a folder such as ./mine [default: raft]
    #[arg(long, help_heading = SYSTEM)]
    system: Option<String>,
    /// Program that speaks Maelstrom's protocol, to test it instead of a system
    #[arg(long, value_name = "PROGRAM", conflicts_with = "system", help_heading = SYSTEM)]
    maelstrom: Option<String>,
    /// Cluster of the nodes [default: the first that works of sim, the system's own, namespace,
    /// process]
    #[arg(long, help_heading = SYSTEM)]
    cluster: Option<String>,
    /// Plant a bug in the nodes; can be repeated
    #[arg(long, value_name = "NAME", help_heading = SYSTEM)]
    bug: Vec<String>,
    /// Time for the search; shrinking follows it [default: 10m, or no limit with --runs]
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, help_heading = SEARCH)]
    budget: Option<String>,
    /// Further time for shrinking all findings; 0 for none [default: half of --budget, from 30s to
    /// 30m]
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, help_heading = SEARCH)]
    shrink_budget: Option<String>,
    /// End the search after this number of runs
    #[arg(long, value_name = "N", allow_negative_numbers = true, help_heading = SEARCH)]
    runs: Option<i64>,
    /// Seed of the search; implies --fresh, so that the result can be repeated [default: random]
    #[arg(long, value_name = "N", help_heading = SEARCH)]
    seed: Option<u64>,
    /// Use nothing that earlier hunts left in the store
    #[arg(long, help_heading = SEARCH)]
    fresh: bool,
    /// Continue from the store, also with --seed
    #[arg(long = "continue", conflicts_with = "fresh", help_heading = SEARCH)]
    continues: bool,
    /// Go on after a finding, to look for other kinds of failure
    #[arg(long, help_heading = SEARCH)]
    keep_going: bool,
    /// Simulations to run in parallel [default: number of cores]
    #[arg(long, value_name = "N", allow_negative_numbers = true, help_heading = SEARCH)]
    jobs: Option<i64>,
    /// Search as part I of N, counted from 1; each part has the whole budget
    #[arg(long, value_name = "I/N", help_heading = SEARCH)]
    shard: Option<String>,
    /// Operations of the clients (see `tribunal list`)
    #[arg(short, long, help_heading = FIXED)]
    workload: Option<String>,
    /// Faults to choose from, comma-separated
    #[arg(long, help_heading = FIXED)]
    nemesis: Option<String>,
    /// Number of nodes
    #[arg(long, value_name = "N", allow_negative_numbers = true, help_heading = FIXED)]
    nodes: Option<i64>,
    /// Option of the system, workload or cluster; can be repeated
    #[arg(long = "option", value_name = "NAME=VALUE", help_heading = FIXED)]
    options: Vec<String>,
    /// Number of clients, or 2n for two for each node
    #[arg(long, value_name = "N", allow_negative_numbers = true, help_heading = FIXED)]
    concurrency: Option<String>,
    /// Operations per second of all clients together, or `max`
    #[arg(long, value_name = "N|max", allow_hyphen_values = true, help_heading = FIXED)]
    rate: Option<String>,
    /// Duration of the load of each run
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, help_heading = FIXED)]
    time_limit: Option<String>,
    /// Time after which an unanswered operation ends as `info`
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, help_heading = FIXED)]
    operation_timeout: Option<String>,
    /// Isolation levels of transactions, comma-separated [default: the one that the system claims]
    #[arg(long, value_name = "LEVELS", alias = "consistency-models", help_heading = VERDICT)]
    consistency_model: Option<String>,
    /// Require every promise of the claim, whatever the faults
    #[arg(long, help_heading = VERDICT)]
    strict_claim: bool,
    /// Time after the last heal within which every node must answer again [default: 30s]
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, help_heading = VERDICT)]
    recovery_limit: Option<String>,
    /// Results that give a nonzero exit code: invalid, unknown, harness [default: all]
    #[arg(long, value_name = "LIST", value_delimiter = ',', value_parser = fail_on_parser())]
    #[arg(hide_possible_values = true, help_heading = VERDICT)]
    fail_on: Vec<FailOn>,
    /// Remove the nodes' data from a failed run if it is larger than this [default: 1GiB]
    #[arg(long, value_name = "SIZE|all", allow_hyphen_values = true, help_heading = VERDICT)]
    keep_failed_data: Option<String>,
    /// Open the page in the browser
    #[arg(long, help_heading = VERDICT)]
    open: bool,
    /// Flags that name other machines.
    #[command(flatten, next_help_heading = "Other machines")]
    sites: SiteArgs,
    /// Flags for the project file.
    #[command(flatten, next_help_heading = "Project file")]
    pub project: ProjectArgs,
}

impl HuntArgs {
    /// The settings that the flags give.
    pub(super) fn settings(&self) -> (Settings, HuntSettings) {
        let flags = self.clone();
        let HuntArgs { runs, jobs, keep_going, .. } = flags;
        let HuntArgs { budget, shrink_budget, shard, fresh, continues, .. } = flags;
        let settings = Settings {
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
            fail_on: flags.fail_on,
            keep_failed_data: flags.keep_failed_data,
            open: flags.open,
            sites: flags.sites.settings(),
            batch: BatchSettings { runs, jobs, keep_going, ..BatchSettings::default() },
            ..Settings::default()
        };
        let continues = (fresh || continues).then_some(continues);
        (settings, HuntSettings { budget, shrink_budget, shard, continues })
    }
}

#[cfg(test)]
mod tests {
    use clap::{Command, FromArgMatches};
    use tribunal_runner::unstable::keys;

    use super::*;

    #[test]
    fn exactly_the_keys_that_a_hunt_takes_are_flags() {
        for name in keys::names() {
            let mut words = vec![format!("--{name}")];
            match keys::named(name).unwrap().kind {
                keys::Kind::Switch => {}
                keys::Kind::Names => words.push("harness".into()),
                _ => words.push("7".into()),
            }
            let command = HuntArgs::augment_args(Command::new("hunt").no_binary_name(true));
            let matches = command.try_get_matches_from(&words).ok();
            let of_flag = matches.map(|it| HuntArgs::from_arg_matches(&it).unwrap().settings().0);
            let of_key = HuntSettings::takes(name).then(|| Settings::of_words(&words).unwrap());
            assert_eq!(format!("{of_flag:?}"), format!("{of_key:?}"), "{name}");
        }
    }
}
