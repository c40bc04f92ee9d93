//! `-h` of the commands with many flags, which fits one screen.
//!
//! The parser's own short help would spread each flag of `--help` over three lines.

use std::ffi::OsString;

use clap::Command;

const RUN: &str = "\
tribunal run --system etcd --nemesis partition,kill --time-limit 60s

\x1b[1;4mCommon options:\x1b[0m
  --system <SYSTEM>      System to test: a name, or a folder such as ./mine
  --cluster <CLUSTER>    process, namespace, virtual, docker, sim and others
  --nodes <N>            Number of nodes
  --option <NAME=VALUE>  Set an option of the system, workload or cluster
  --workload <WORKLOAD>  Operations of the clients
  --rate <N|max>         Operations per second of all clients together
  --time-limit <TIME>    Duration of the load, such as 60s
  --nemesis <NEMESIS>    Faults, comma-separated, or `all` or `none`
  --seed <N>             Seed of the fault schedule and the operations
  --runs <N>             Number of runs, each with the next seed
  --dry-run              Print the plan without running it
  --open                 Open the report in the browser";

const HUNT: &str = "\
tribunal hunt --system etcd --budget 10m

\x1b[1;4mCommon options:\x1b[0m
  --system <SYSTEM>      System to test: a name, or a folder such as ./mine
  --cluster <CLUSTER>    process, namespace, virtual, docker, sim and others
  --budget <TIME>        Time for the search; shrinking follows it
  --workload <WORKLOAD>  Use only this workload
  --nemesis <NEMESIS>    Faults to choose from, comma-separated
  --option <NAME=VALUE>  Set an option of the system, workload or cluster
  --keep-going           Go on after a finding
  --fresh                Use nothing that earlier hunts left in the store
  --seed <N>             Seed of the search
  --open                 Open the page in the browser";

const TEXTS: [(&str, &str); 2] = [("run", RUN), ("hunt", HUNT)];

/// Shortens the help if the command line has `-h`.
pub(super) fn if_asked(program: Command, words: &[OsString]) -> Command {
    if !words.iter().any(|word| word == "-h") {
        return program;
    }
    TEXTS.into_iter().fold(program, |program, (name, text)| {
        let template = format!(
            "{{about}}\n\n{{usage-heading}} {{usage}}\n\n\x1b[1mExample:\x1b[0m {text}\n\n\
             `tribunal {name} --help` shows all options, with their defaults.\n\
             `tribunal list` names the systems, workloads and nemeses."
        );
        program.mut_subcommand(name, |command| command.help_template(template))
    })
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::args::Cli;

    #[test]
    fn short_help_fits_a_screen_and_names_real_flags() {
        for (name, _) in TEXTS {
            let [short, long] = ["-h", "--help"].map(|flag| {
                let words = ["tribunal", name, flag].map(OsString::from);
                let program = if_asked(Cli::command().term_width(80), &words);
                program.try_get_matches_from(words).unwrap_err().to_string()
            });
            assert!(
                short.lines().count() < 24 && short.lines().all(|it| it.len() <= 80),
                "{short}"
            );
            assert!(long.contains("--ssh-config"), "{long}");
            for line in short.lines().filter(|line| line.starts_with("  --")) {
                let (flag, _) = line.trim().split_once("  ").unwrap();
                assert!(long.contains(flag), "{name} has no {flag}");
            }
        }
    }
}
