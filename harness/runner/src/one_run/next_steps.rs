//! Commands that a result suggests to its reader.

use std::path::Path;

use tribunal_history::{BugInfo, GateKind, Plan, RunState, Setting, Trial, Verdict};
use tribunal_systems::{System, is_folder, maelstrom_command};

use crate::one_run::clusters;
use crate::one_run::clusters::abilities;
use crate::one_run::context::Context;
use crate::one_run::settings::SiteSettings;
use crate::text::quoted;

/// Title of the command that checks a run.
pub(crate) const CHECK_AGAIN: &str = "check it again";

/// Next step after a run, as `tribunal shrink latest`. `name` identifies the run in the store.
///
/// After a violation in a simulation this is `shrink`, because a small run explains the violation
/// best. `check` reads only the history, so it is suggested only if the history contains the
/// violation.
pub fn next_step(trial: &Trial, name: &str, context: &Context) -> String {
    let command = |verb: &str, flags: &str| {
        format!("{} {verb} {name}{flags}{}", context.command, store_flag(&context.store))
    };
    let system = system_flag(&trial.settings);
    let needs_programs =
        trial.commands.iter().any(|it| it.0 == CHECK_AGAIN && it.1.contains(&system));
    let programs = if needs_programs { &*system } else { "" };
    let is_shrunk = trial.plan.script.is_some() || trial.shrink_summary().is_some();
    let examine = if is_shrunk { "replay" } else { "shrink" };
    match (trial.verdict, trial.state) {
        (Verdict::Invalid, RunState::Interrupted) if repeats_exactly(trial) => {
            command("run --plan", "")
        }
        (Verdict::Invalid, _) if repeats_exactly(trial) => command(examine, ""),
        (Verdict::Invalid, RunState::Finished) if trial.plan.cluster == clusters::VIRTUAL => {
            command("replay", &system)
        }
        (Verdict::Invalid, _) => {
            let shown = trial.findings.iter().any(|it| it.witness.is_some());
            if shown { command("check", programs) } else { command("report", " --open") }
        }
        (_, RunState::HarnessError) if trial.plan.cluster == clusters::VIRTUAL => {
            format!("{} help virtual", context.command)
        }
        // With the user's own programs, the cause is more often in them than in the machine.
        (_, RunState::HarnessError) if !system_flag(&trial.settings).is_empty() => {
            let is_maelstrom = system_flag(&trial.settings).starts_with(" --maelstrom");
            let topic = if is_maelstrom { "maelstrom" } else { "troubleshooting" };
            format!("{} help {topic}", context.command)
        }
        (_, RunState::HarnessError) => match &*trial.plan.cluster {
            name @ (clusters::SSH | clusters::KUBERNETES) => {
                format!(
                    "{} doctor --cluster {name}{}",
                    context.command,
                    site_flags(&trial.settings)
                )
            }
            _ => format!("{} doctor", context.command),
        },
        (_, RunState::Interrupted | RunState::Running) => {
            command("run --plan", &(system + &site_flags(&trial.settings)))
        }
        (Verdict::Unknown, _) => match remedy(trial) {
            Some(remedy) => format!("{remedy}, and run it again"),
            None if ran_out(trial) => command("check", &format!("{programs} --time-limit 10m")),
            None => command("show", ""),
        },
        (Verdict::Valid, _) if repeats_exactly(trial) && !trial.expected.is_empty() => {
            command(examine, "")
        }
        (Verdict::Valid, _) if trial.thresholds.iter().any(|it| it.passed == Some(false)) => {
            command("report", " --open")
        }
        (Verdict::Valid, _) => command("check", programs),
    }
}

/// Flag for the store, with a leading blank; empty for the default store.
pub(crate) fn store_flag(store: &Path) -> String {
    match store == Path::new("store") {
        true => String::new(),
        false => format!(" --store {}", quoted(&store.display().to_string())),
    }
}

/// Flag for the folder or program of the system, with a leading blank; empty for built-in systems.
/// The flag must be repeated, because a plan does not contain the folder or program.
pub(crate) fn system_flag(settings: &[Setting]) -> String {
    let Some(system) = settings.iter().find(|it| it.name == "system") else {
        return String::new();
    };
    match maelstrom_command(&system.value) {
        Some(command) => format!(" --maelstrom {}", quoted(command)),
        None if is_folder(&system.value) => format!(" --system {}", quoted(&system.value)),
        None => String::new(),
    }
}

/// Flags that name the machines of a run, each with a leading blank. A plan lacks these too.
pub(crate) fn site_flags(settings: &[Setting]) -> String {
    let named = settings.iter().filter(|it| SiteSettings::cluster_of(&it.name).is_some());
    named.map(|it| format!(" --{} {}", it.name, quoted(&it.value))).collect()
}

fn repeats_exactly(trial: &Trial) -> bool {
    abilities(&trial.plan.cluster).repeats_exactly
}

/// Advice of the first failed gate that has any.
fn remedy(trial: &Trial) -> Option<&str> {
    let failed = trial.gates.iter().filter(|gate| gate.passed == Some(false));
    failed.map(|gate| gate.remedy.as_str()).find(|remedy| !remedy.is_empty())
}

/// Whether a checker reached its limit of time or memory.
fn ran_out(trial: &Trial) -> bool {
    let mut unknown = trial.findings.iter().filter(|it| it.verdict == Verdict::Unknown);
    let of_assertions = GateKind::Assertions.to_string();
    unknown.any(|it| !it.is_defect() && it.misfit.is_none() && it.checker != of_assertions)
}

/// Command that replays a run of the store.
pub(crate) fn replay_step(run_id: &str, context: &Context) -> String {
    format!("{} replay {run_id}{}", context.command, store_flag(&context.store))
}

/// Planted bugs that only one of some thousand random runs reveals.
const RARE_BUGS: &[&str] = &["match.trust_stale_ack"];

/// Flags of `run` that reveal a planted bug, each with its value if it takes one.
pub fn bug_flags(system: &System, bug: &BugInfo) -> Vec<String> {
    // The simulator has no TLS. Without faults, a real run finds such a bug within seconds.
    let needs_processes = bug.options.contains(&"tls=on");
    let simulations = if RARE_BUGS.contains(&bug.name) { "30000" } else { "1000" };
    let (cluster, runs) = if needs_processes { ("process", "1") } else { ("sim", simulations) };
    let usual = [
        ("cluster", cluster),
        ("runs", runs),
        ("system", system.name),
        ("bug", bug.name),
        ("workload", bug.workload),
        ("nemesis", bug.nemesis),
    ];
    let options = bug.options.iter().map(|option| ("option", *option));
    let flags = usual.into_iter().chain(options).map(|(flag, value)| format!("--{flag} {value}"));
    flags.chain(bug.flags.iter().map(|flag| (*flag).to_owned())).collect()
}

/// Call that repeats a run whose test has parts that the program lacks.
pub(crate) fn rust_call(plan: &Plan, run_id: &str) -> String {
    match plan.script {
        Some(_) => format!("test.run_plan({run_id:?})"),
        None => format!("test.seed({}).run()", plan.seed),
    }
}

#[cfg(test)]
mod tests {
    use tribunal_engine::RunFolder;
    use tribunal_history::{Cause, Check, Cost, Finding, Script, UnsupportedOperation};

    use super::*;
    use crate::one_run::plan::prepare;
    use crate::one_run::settings::Settings;

    fn trial(cluster: &str, verdict: Verdict) -> Trial {
        let store = tempfile::tempdir().unwrap();
        let settings =
            Settings { cluster: Some(cluster.into()), seed: Some(5), ..Settings::default() };
        let prepared = prepare(&settings, &Context::new(store.path())).unwrap();
        let folder = RunFolder::create(store.path(), "a").unwrap();
        let begun = crate::one_run::run::begun_for_tests(&folder, &prepared);
        Trial { verdict, state: RunState::Finished, ..begun }
    }

    fn finding(anomaly: &str, verdict: Verdict) -> Finding {
        Finding {
            checker: "invariants".into(),
            verdict,
            anomaly: anomaly.into(),
            subject: String::new(),
            summary: String::new(),
            details: Vec::new(),
            at: None,
            misfit: None,
            witness: None,
            cost: Cost::default(),
        }
    }

    #[track_caller]
    fn suggests(trial: &Trial, step: &str) {
        let suggested = next_step(trial, "latest", &Context::new("store".as_ref()));
        assert!(suggested.ends_with(step), "{suggested}");
    }

    #[test]
    fn after_a_simulated_violation_shrink_comes_before_replay() {
        let mut trial = trial("sim", Verdict::Invalid);
        trial.findings.push(finding("election safety", Verdict::Invalid));
        suggests(&trial, " shrink latest");
        let elsewhere = next_step(&trial, "latest", &Context::new("other".as_ref()));
        assert!(elsewhere.ends_with(" shrink latest --store other"), "{elsewhere}");
        trial.plan.script = Some(Script { operations: Vec::new(), weather: None });
        suggests(&trial, " replay latest");
        trial.plan.script = None;
        trial.findings[0].anomaly = tribunal_engine::PROGRESS.into();
        suggests(&trial, " shrink latest");
        trial.state = RunState::Interrupted;
        suggests(&trial, " run --plan latest");
    }

    #[test]
    fn check_is_suggested_only_if_the_history_has_the_violation() {
        let mut trial = trial("process", Verdict::Invalid);
        trial.findings.push(finding("unasked exit", Verdict::Invalid));
        suggests(&trial, " report latest --open");
    }

    #[test]
    fn an_unknown_run_suggests_the_remedy_of_its_gate() {
        let mut trial = trial("sim", Verdict::Unknown);
        suggests(&trial, " show latest");
        trial.findings.push(finding("", Verdict::Unknown));
        suggests(&trial, " check latest --time-limit 10m");
        let misfit =
            UnsupportedOperation { event: 0, cause: Cause::Function, reason: String::new() };
        trial.findings[0].misfit = Some(misfit);
        suggests(&trial, " show latest");
        trial.gates.push(Check {
            name: "kill faults installed".into(),
            passed: Some(false),
            figure: String::new(),
            remedy: "raise --time-limit".into(),
            shared: true,
        });
        suggests(&trial, "raise --time-limit, and run it again");
        trial.state = RunState::HarnessError;
        suggests(&trial, " doctor");
    }

    #[test]
    fn a_harness_error_with_own_programs_suggests_the_manual() {
        let mut trial = trial("process", Verdict::Unknown);
        trial.state = RunState::HarnessError;
        for (system, step) in [
            ("./mine".to_owned(), " help troubleshooting"),
            (tribunal_systems::maelstrom_name("./node"), " help maelstrom"),
        ] {
            trial.settings.iter_mut().find(|it| it.name == "system").unwrap().value = system;
            suggests(&trial, step);
        }
    }
}
