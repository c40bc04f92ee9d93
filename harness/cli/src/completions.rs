//! `tribunal completions`: prints a shell script that completes commands, flags and their values.

use std::collections::BTreeMap;

use clap::builder::{PossibleValue, PossibleValuesParser};
use clap::{Arg, Command, CommandFactory};
use clap_complete::Shell;
use tribunal_checkers::{CHECKERS, IsolationLevel};
use tribunal_nemesis::NEMESES;
use tribunal_runner::unstable::CLUSTERS;
use tribunal_systems::SYSTEMS;
use tribunal_workloads::WORKLOADS;

use crate::args::{Cli, CompletionsArgs};
use crate::exit::{Exit, Failure};
use crate::{manual, output};

/// Placeholder for the nemeses in the generated script, because no generator supports
/// comma-separated lists.
const NEMESIS_LIST: &str = "NEMESIS-LIST";

/// Name that stands for the last run.
const LATEST: &str = "latest";

/// Completes the value of a flag, and the last name of a comma-separated list. Bash splits words at
/// `:` and `=`, as in `--nemesis=kill:leader`, and replaces only the last part, which is `$2`. So
/// the value comes from the line, and the part that stays is removed from each completion.
const BASH_LISTS: &str = r#"
_tribunal_lists() {
    local flag=$3 value=$2 before= i
    local pattern=' (--nemesis +|--[a-z-]+=)([^ ]*)$'
    if [[ ${COMP_LINE:0:COMP_POINT} =~ $pattern ]]; then
        flag=${BASH_REMATCH[1]%%[ =]*} value=${BASH_REMATCH[2]}
    fi
    if [[ $flag == --nemesis && $value == *,* ]]; then
        before="${value%,*},"
    fi
    local stays=${value%"$2"}
    _tribunal "$1" "${value#"$before"}" "$flag"
    for i in "${!COMPREPLY[@]}"; do
        COMPREPLY[i]="$before${COMPREPLY[i]}"
        COMPREPLY[i]=${COMPREPLY[i]#"$stays"}
    done
}
"#;

/// Completes a system that begins like a path as a folder.
const ZSH_FOLDERS: &str = "
    if [[ $words[CURRENT-1] == --system && $PREFIX == [./]* ]]; then
        _files -/
        return
    fi
";

/// Runs `tribunal completions`.
pub(crate) fn command(args: &CompletionsArgs) -> Result<Exit, Failure> {
    output::line(script(args.shell).trim_end());
    Ok(Exit::Valid)
}

fn script(shell: Shell) -> String {
    let mut command = with_names(Cli::command());
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut command, "tribunal", &mut script);
    let script = String::from_utf8_lossy(&script).into_owned();
    match shell {
        Shell::Bash => for_bash(&script),
        Shell::Zsh => for_zsh(&script),
        Shell::Fish => for_fish(&script, &command),
        _ => script,
    }
}

/// Adds the names that each argument accepts. Only the completion script uses this command. The
/// parser accepts any text, because the errors of the runner are more helpful.
fn with_names(command: Command) -> Command {
    let named = |arg: Arg| match names(&arg) {
        Some(names) => arg.value_parser(PossibleValuesParser::new(names)),
        None => arg,
    };
    command.mut_args(named).mut_subcommands(with_names)
}

/// Names that the shell offers for an argument; `None` if it offers none. An argument has the same
/// meaning in all subcommands.
fn names(arg: &Arg) -> Option<Vec<PossibleValue>> {
    let value = |name: &'static str, about: &'static str| PossibleValue::new(name).help(about);
    let names = match arg.get_id().as_str() {
        "system" => {
            SYSTEMS.iter().map(|system| value(system.name, system.about)).collect::<Vec<_>>()
        }
        "workload" => {
            WORKLOADS.iter().map(|known| value(known.name, known.about)).collect::<Vec<_>>()
        }
        "model" => CHECKERS.iter().map(|named| value(named.name, named.about)).collect::<Vec<_>>(),
        "cluster" => {
            CLUSTERS.iter().map(|known| value(known.name, known.about)).collect::<Vec<_>>()
        }
        "nemesis" => vec![PossibleValue::new(NEMESIS_LIST)],
        "bug" => {
            // Several systems can have the same bug.
            let bugs = SYSTEMS.iter().flat_map(|system| system.bugs());
            let bugs: BTreeMap<_, _> = bugs.map(|bug| (bug.name, bug.about)).collect();
            bugs.into_iter().map(|(name, about)| value(name, about)).collect::<Vec<_>>()
        }
        "consistency_model" | "consistency-model" => IsolationLevel::with_names()
            .map(|level| PossibleValue::new(level.name()))
            .collect::<Vec<_>>(),
        // The parser's names must be static. The process ends after one script.
        "topic" => {
            let topics = manual::topics().into_iter();
            topics.map(|(name, about)| value(name.leak(), about.leak())).collect::<Vec<_>>()
        }
        "plan" if !arg.is_positional() => vec![PossibleValue::new(LATEST)],
        "run" | "runs" | "targets" if arg.is_positional() => vec![PossibleValue::new(LATEST)],
        _ => return None,
    };
    Some(names)
}

/// Values of `--nemesis`, each with a description.
fn nemeses() -> impl Iterator<Item = (&'static str, &'static str)> {
    let known = NEMESES.iter().map(|nemesis| (nemesis.name, nemesis.about));
    known.chain([("all", "every family that the test can take"), ("none", "no faults")])
}

fn for_bash(script: &str) -> String {
    let names: Vec<_> = nemeses().map(|(name, _)| name).collect();
    let script = script
        .replace(NEMESIS_LIST, &names.join(" "))
        .replace("complete -F _tribunal ", "complete -F _tribunal_lists ");
    format!("{BASH_LISTS}\n{script}")
}

/// Adds completion of files for run arguments, of folders for systems, and of comma-separated lists
/// for nemeses.
fn for_zsh(script: &str) -> String {
    let quoted = |text: &str| text.replace('\'', "'\\''").replace(':', "\\:");
    let values: String = nemeses()
        .map(|(name, about)| format!("\n        '{}:{}'", quoted(name), quoted(about)))
        .collect();
    // `_values -s ,` would offer nothing after a name with a colon.
    let functions = format!(
        "\n_tribunal_nemeses() {{\n    local names=({values}\n    )\n    compset -P '*,'\n    \
         _describe nemesis names -qS ,\n}}\n\n_tribunal_runs() {{\n    \
         _alternative 'runs:run:({LATEST})' 'files:file:_files'\n}}\n"
    );
    let script = script
        .replace(&format!("({NEMESIS_LIST})"), "_tribunal_nemeses")
        .replace(&format!("({LATEST})"), "_tribunal_runs")
        .replace("\n_tribunal() {\n", &format!("\n_tribunal() {{{ZSH_FOLDERS}"));
    // The first line marks the script as a completion, so it must stay first.
    let (first, rest) = script.split_once('\n').unwrap_or((&script, ""));
    format!("{first}\n{functions}{rest}")
}

/// Like [`for_zsh`], for fish. Also adds the positional arguments, which clap's generator for fish
/// omits.
fn for_fish(script: &str, command: &Command) -> String {
    let quoted = |text: &str| text.replace('\\', "\\\\").replace('\'', "\\'");
    let values: String = nemeses()
        .map(|(name, about)| format!(" \\\n        '{}'\\t'{}'", quoted(name), quoted(about)))
        .collect();
    let mut script = script
        .replace(&format!("{NEMESIS_LIST}\\t''"), "(__fish_complete_list , __tribunal_nemeses)")
        .replace(&format!("-r -f -a \"{LATEST}"), &format!("-r -F -a \"{LATEST}"));
    script += "complete -c tribunal -n '__fish_prev_arg_in --system; and string match -qr \"^[./]\" \
               -- (commandline -ct)' -l system -r -F\n";
    for subcommand in command.get_subcommands().filter(|subcommand| !subcommand.is_hide_set()) {
        for value in subcommand.get_positionals().flat_map(Arg::get_possible_values) {
            let (of, name) = (subcommand.get_name(), value.get_name());
            script += &format!(
                "complete -c tribunal -n \"__fish_tribunal_using_subcommand {of}\" -a {name}\n"
            );
        }
    }
    format!("function __tribunal_nemeses\n    printf '%s\\n'{values}\nend\n\n{script}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_contain_every_name() {
        for shell in [Shell::Bash, Shell::Zsh, Shell::Fish] {
            // The script for zsh escapes colons.
            let script = script(shell).replace("\\:", ":");
            let systems = SYSTEMS.iter().map(|system| system.name);
            let bugs = SYSTEMS.iter().flat_map(|system| system.bugs()).map(|bug| bug.name);
            let workloads = WORKLOADS.iter().map(|workload| workload.name);
            let models = CHECKERS.iter().map(|named| named.name);
            let nemeses = nemeses().map(|(name, _)| name);
            let all = systems.chain(bugs).chain(workloads).chain(models).chain(nemeses);
            for name in all.chain(CLUSTERS.iter().map(|cluster| cluster.name)).chain([LATEST]) {
                assert!(script.contains(name), "{shell}: {name}");
            }
            for (topic, _) in manual::topics() {
                assert!(script.contains(&topic), "{shell}: {topic}");
            }
            assert!(!script.contains(NEMESIS_LIST), "{shell}");
        }
        assert!(script(Shell::Zsh).contains(ZSH_FOLDERS));
    }

    /// Completions that bash offers for the last argument.
    fn offered(words: &[&str]) -> Vec<String> {
        let completed = r#"
            words=("$@")
            complete() { :; }
            source "$SCRIPT"
            COMP_LINE="${words[*]}"
            COMP_WORDS=(${COMP_LINE//[:=]/ : })
            COMP_POINT=${#COMP_LINE} COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
            _tribunal_lists tribunal "${COMP_WORDS[-1]}" "${COMP_WORDS[-2]}"
            printf '%s\n' "${COMPREPLY[@]}"
        "#;
        // The script is longer than the kernel allows for a variable.
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, script(Shell::Bash)).unwrap();
        let output = std::process::Command::new("bash")
            .env("SCRIPT", file.path())
            .args(["--norc", "-c", completed, "bash", "tribunal"])
            .args(words)
            .output()
            .expect("bash");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).lines().map(str::to_owned).collect()
    }

    #[test]
    fn bash_completes_names() {
        assert_eq!(offered(&["run", "--system", "ra"]), ["raft"]);
        assert_eq!(offered(&["run", "--workload", "kv"]), ["kv-append"]);
        assert_eq!(offered(&["run", "--bug", "vote.no_p"]), ["vote.no_persist"]);
        assert_eq!(offered(&["check", "--model", "cas"]), ["cas-register"]);
        assert_eq!(offered(&["shrink", "la"]), [LATEST]);
        assert_eq!(offered(&["run", "--nemesis", "isolate-l"]), ["isolate-leader"]);
        let second = offered(&["run", "--nemesis", "kill,isolate-l"]);
        assert_eq!(second, ["kill,isolate-leader"]);
        assert_eq!(offered(&["run", "--bug", "session.n"]), ["session.none"]);
        assert_eq!(offered(&["check", "--consistency-model", "sn"]), ["snapshot-isolation"]);
        assert_eq!(offered(&["help", "own"]), ["own-faults", "own-operations", "own-system"]);
        assert_eq!(offered(&["help", "doc"]), ["docker", "doctor"]);
    }

    #[test]
    fn bash_completes_after_colons_and_equals_signs() {
        assert_eq!(offered(&["run", "--nemesis", "kill:le"]), ["leader"]);
        assert_eq!(offered(&["run", "--nemesis", "kill:one,isolate-l"]), ["one,isolate-leader"]);
        assert_eq!(offered(&["run", "--nemesis=pause,clock:j"]), ["jump"]);
        assert_eq!(offered(&["run", "--system=ra"]), ["raft"]);
    }

    #[test]
    fn names_do_not_change_how_flags_are_parsed() {
        let command = Cli::command();
        let parsed = command.try_get_matches_from(["tribunal", "run", "--system", "rafd"]);
        assert!(parsed.is_ok(), "the parser accepts unknown names, so that suggestions can follow");
    }
}
