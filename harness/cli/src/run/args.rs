//! Flags of `tribunal run`.

use clap::{Arg, Args, arg};
use tribunal_runner::unstable::Settings;

use crate::args::Sites;
use crate::args::settings::{FlagList, SettingArgs, flag, flags, under};
use crate::project::ProjectArgs;

const HELP: &str = "{about}\n\n{usage-heading} {usage}\n\n{before-help}{all-args}{after-help}";

/// Flags of `run`.
#[derive(Debug, Args)]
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
    #[command(flatten)]
    flags: SettingArgs<RunArgs>,
    /// Flags for the project file.
    #[command(flatten, next_help_heading = "Project file")]
    pub project: ProjectArgs,
}

impl FlagList for RunArgs {
    fn flags() -> Vec<Arg> {
        let plan = arg!(--plan <"RUN|FILE">)
            .help("Repeat a run: its name, folder, plan.json or regression test; flags override");
        let dry_run =
            arg!(--"dry-run" "Print the plan and the first operations without running them");
        let verdict =
            "consistency-model strict-claim recovery-limit stop-on-violation threshold fail-on";
        let sections = [
            under("System", flags("system maelstrom cluster nodes option bug")),
            under("Load", flags("workload concurrency rate time-limit operation-timeout")),
            under("Faults", flags("nemesis fault-interval fault-length overlap schedule")),
            under("Verdict", flags(verdict)),
            under("Seed and plan", [flag("seed"), flag("swarm"), plan, dry_run, flag("verify")]),
            under("Results", flags("open keep-data keep-failed-data window compress")),
            under("Other machines", Sites::flags()),
            under("Many runs", flags("runs jobs keep-going keep-all keep-failures shrink")),
        ];
        sections.into_iter().flatten().collect()
    }
}

impl RunArgs {
    /// The settings that the flags give.
    pub(crate) fn settings(&self) -> Settings {
        Settings { plan: self.flags.matches.get_one("plan").cloned(), ..self.flags.settings() }
    }

    pub(crate) fn is_dry(&self) -> bool {
        self.flags.matches.get_flag("dry-run")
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
