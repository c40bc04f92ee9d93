//! Flags of `tribunal hunt`.

use clap::{Arg, Args, arg};
use tribunal_runner::unstable::keys::default_of;
use tribunal_runner::unstable::{HuntSettings, Settings};

use crate::args::Sites;
use crate::args::settings::{FlagList, SettingArgs, flag, under, without_default};
use crate::project::ProjectArgs;

/// Flags of `hunt`.
#[derive(Debug, Args)]
#[command(before_help = "\x1b[1mExamples:\x1b[0m
  tribunal hunt --bug vote.no_persist           find a planted bug in the simulator
  tribunal hunt --system ./mine --budget 8h     one night; the next one continues from the store
  tribunal hunt --system etcd --workload lock --keep-going
  tribunal hunt --seed 7 --runs 5000            the same result each time
  tribunal hunt --shard 2/8                     one of eight machines; `tribunal merge` joins them")]
#[command(after_help = "A TIME is a number of seconds, or has units, as 90s or 1h30m.")]
pub(crate) struct HuntArgs {
    #[command(flatten)]
    flags: SettingArgs<HuntArgs>,
    /// Flags for the project file.
    #[command(flatten, next_help_heading = "Project file")]
    pub project: ProjectArgs,
}

impl FlagList for HuntArgs {
    fn flags() -> Vec<Arg> {
        let system = [
            flag("system"),
            flag("maelstrom"),
            flag("cluster").help(
                "Cluster of the nodes [default: the first that works of sim, the system's own, \
                 namespace, process]",
            ),
            flag("bug").help("Plant a bug in the nodes; can be repeated"),
        ];
        let search = [
            arg!(--budget <TIME>).allow_hyphen_values(true).help(
                "Time for the search; shrinking follows it [default: 10m, or no limit with --runs]",
            ),
            arg!(--"shrink-budget" <TIME>).allow_hyphen_values(true).help(
                "Further time for shrinking all findings; 0 for none [default: half of --budget, \
                 from 30s to 30m]",
            ),
            arg!(--"live-runs" <N>).allow_hyphen_values(true).help(
                "With --cluster virtual, the number of runs in real time that try each finding \
                 [default: 5]",
            ),
            flag("runs").alias(None).help("End the search after this number of runs"),
            flag("seed").help(
                "Seed of the search; implies --fresh, so that the result can be repeated \
                 [default: random]",
            ),
            arg!(--fresh).help("Use nothing that earlier hunts left in the store"),
            arg!(--"continue")
                .conflicts_with("fresh")
                .help("Continue from the store, also with --seed"),
            flag("keep-going").help("Go on after a finding, to look for other kinds of failure"),
            flag("jobs"),
            arg!(--shard <"I/N">)
                .help("Search as part I of N, counted from 1; each part has the whole budget"),
        ];
        let fixed = [
            without_default("workload"),
            flag("nemesis").help("Faults to choose from, comma-separated"),
            without_default("nodes"),
            flag("option").help("Option of the system, workload or cluster; can be repeated"),
            without_default("concurrency"),
            without_default("rate"),
            flag("time-limit").help("Duration of the load of each run"),
            without_default("operation-timeout"),
        ];
        let verdict = [
            flag("consistency-model"),
            flag("strict-claim"),
            flag("recovery-limit"),
            flag("fail-on"),
            flag("keep-failed-data").help(format!(
                "Remove the nodes' data from a failed run if it is larger than this [default: {}]",
                default_of("keep-failed-data")
            )),
            flag("open").help("Open the page in the browser"),
        ];
        let sections = [
            under("System", system),
            under("Search", search),
            under("Settings that the hunt chooses unless you give them", fixed),
            under("Verdict and results", verdict),
            under("Other machines", Sites::flags()),
        ];
        sections.into_iter().flatten().collect()
    }
}

impl HuntArgs {
    /// The settings that the flags give.
    pub(super) fn settings(&self) -> (Settings, HuntSettings) {
        let given = &self.flags.matches;
        let [budget, shrink_budget, live_runs, shard] =
            ["budget", "shrink-budget", "live-runs", "shard"]
                .map(|id| given.get_one::<String>(id).cloned());
        let [fresh, continues] = ["fresh", "continue"].map(|id| given.get_flag(id));
        let continues = (fresh || continues).then_some(continues);
        (self.flags.settings(), HuntSettings { budget, shrink_budget, live_runs, shard, continues })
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
