//! Line of a run in `runs.jsonl`, and the command that repeats the run.

use std::path::Path;

use tribunal_engine::{PassedLine, RUN_LOG, RunLog, StoreError};
use tribunal_history::{RunLine, Setting, Trial};
use tribunal_reports::{Ending, clean, run_line};

use crate::exit::Exit;
use crate::run::{FinishedRun, RunArgs};
use crate::{output, project};

/// Log line of a run.
pub(crate) fn line(
    args: &RunArgs,
    done: &FinishedRun,
    batch: Option<&str>,
    is_kept: bool,
) -> RunLine {
    let report = done.report.is_file().then(|| done.report.file_name()).flatten();
    let name = report.map(|name| name.to_string_lossy().into_owned());
    let report = name.map(|name| format!("runs/{}/{name}", done.trial.run_id));
    let ending = Ending {
        exit: done.exit().code(),
        duration: done.took,
        batch: batch.map(str::to_owned),
        repeat: repeat(args, &done.trial),
        report: report.filter(|_| is_kept),
        version: env!("CARGO_PKG_VERSION").to_owned(),
    };
    let mut line = run_line(&done.trial, &done.record, ending);
    if let Some(reason) = done.unsaved.as_ref().filter(|_| line.exit == Exit::Harness.code()) {
        line.sentence = clean(&format!("{}; but {reason}", line.sentence), 300);
    }
    if let Some(failure) = done.unverified.as_ref().filter(|it| line.exit == it.exit.code()) {
        line.sentence = clean(&format!("{}; but {}", line.sentence, failure.message), 300);
    }
    line
}

/// Appends the line of a run to the store's log, and returns the line. Prints a message if that
/// fails or if older lines were dropped.
pub(crate) fn append_run(
    store: &Path,
    args: &RunArgs,
    done: &FinishedRun,
    batch: Option<&str>,
    is_kept: bool,
) -> RunLine {
    let line = line(args, done, batch, is_kept);
    append(store, &line);
    line
}

/// Appends a line to the store's log. Returns whether it was written.
pub(crate) fn append(store: &Path, line: &RunLine) -> bool {
    report_append(RunLog::of(store).append(line))
}

/// Appends the line that summarizes the passed simulations of a batch. Returns whether it was
/// written.
pub(crate) fn append_passed(store: &Path, line: &PassedLine) -> bool {
    report_append(RunLog::of(store).append_passed(line))
}

fn report_append(appended: Result<usize, StoreError>) -> bool {
    match appended {
        Ok(0) => true,
        Ok(cut) => {
            output::progress(format!("{RUN_LOG} is full: its {cut} oldest lines were removed"));
            true
        }
        Err(error) => {
            output::progress(format!("warning: the run is not in {RUN_LOG}: {error}"));
            false
        }
    }
}

/// Command that repeats a run, with all flags that the user or the project file gave, and the
/// seed. The command reads no project file, so it stays right when that file changes.
fn repeat(args: &RunArgs, trial: &Trial) -> String {
    let mut words = vec![output::program(), "run".into()];
    let mut flag = |name: &str, value: &str| {
        words.push(format!("--{name}"));
        words.push(output::quoted(value));
    };
    if let Some(plan) = &args.plan {
        flag("plan", plan);
    }
    if let Some(schedule) = &args.schedule {
        flag("schedule", &schedule.display().to_string());
    }
    let is_given = |setting: &&Setting| {
        setting.origin == "flag"
            || args.origins.gave(setting) && project::is_repeated(&setting.name)
    };
    for setting in trial.settings.iter().filter(is_given) {
        match setting.name.split_once(' ') {
            Some(("option", name)) => flag("option", &format!("{name}={}", setting.value)),
            _ if setting.name == "bug" => {
                setting.value.split(',').for_each(|bug| flag("bug", bug));
            }
            _ if ["seed", "strict-claim"].contains(&setting.name.as_str()) => {}
            _ if setting.name == "nemesis" && args.schedule.is_some() => {}
            _ => flag(&setting.name, &setting.value),
        }
    }
    // Add the seed, because it may have been drawn. With `--plan` and without `--seed`, the seed of
    // the plan applies, so the command needs none.
    let is_of_plan = args.plan.is_some() && args.seed.is_none();
    if !is_of_plan {
        flag("seed", &trial.plan.seed.to_string());
    }
    let has_project = || !args.origins.is_empty() || project::is_found();
    for (is_given, name) in [
        (args.strict_claim, "--strict-claim"),
        (args.overlap, "--overlap"),
        (args.swarm, "--swarm"),
        (args.stop_on_violation, "--stop-on-violation"),
        (args.verify, "--verify"),
        (args.plan.is_none() && has_project(), "--no-project"),
    ] {
        if is_given {
            words.push(name.into());
        }
    }
    words.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::settle;
    use tribunal_engine::RunFolder;

    #[test]
    fn the_repeat_command_contains_every_given_flag() {
        let store = tempfile::tempdir().unwrap();
        let args = RunArgs {
            cluster: Some("sim".into()),
            seed: Some(5),
            strict_claim: true,
            overlap: true,
            stop_on_violation: true,
            verify: true,
            ..RunArgs::default()
        };
        let settled = settle(&args, store.path()).unwrap();
        let folder = RunFolder::create(store.path(), "a").unwrap();
        let trial = crate::run::begun_for_tests(&folder, &settled, store.path());
        let command = repeat(&args, &trial);
        let flags =
            "run --cluster sim --seed 5 --strict-claim --overlap --stop-on-violation --verify";
        assert!(command.ends_with(flags), "{command}");
    }
}
