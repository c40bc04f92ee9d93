//! Line of a run in `runs.jsonl`, and the command that repeats the run.

use tribunal_engine::{PassedLine, RUN_LOG, RunLog, StoreError};
use tribunal_history::known::{Sighting, mark_unsearched, set_status_apart};
use tribunal_history::{RunLine, RunResult, Setting, Status, Trial, Verdict, View};
use tribunal_reports::{Ending, clean, run_line};

use crate::one_run::context::Context;
use crate::one_run::next_steps::rust_call;
use crate::one_run::run::FinishedRun;
use crate::one_run::run::known::unsearched;
use crate::one_run::settings::{Settings, keys};
use crate::text::quoted;

/// Log line of a run.
pub(crate) fn line(
    context: &Context,
    settings: &Settings,
    done: &FinishedRun,
    batch: Option<&str>,
    is_kept: bool,
) -> RunLine {
    let report = done.report.is_file().then(|| done.report.file_name()).flatten();
    let name = report.map(|name| name.to_string_lossy().into_owned());
    let report = name.map(|name| format!("runs/{}/{name}", done.trial.run_id));
    let ending = Ending {
        exit: done.status().code(),
        duration: done.took,
        batch: batch.map(str::to_owned),
        repeat: repeat(context, settings, &done.trial),
        report: report.filter(|_| is_kept),
        version: env!("CARGO_PKG_VERSION").to_owned(),
    };
    let mut line = run_line(&done.trial, &done.record, ending.clone());
    line.points.extend(Sighting::of_trial(&done.trial).map(Sighting::into_point));
    let result = done.result();
    if result.has_only_known() {
        let status = result.status(View { in_batch: batch.is_some(), ..View::APART });
        set_status_apart(&mut line, status);
        if unsearched(&done.trial).is_some() {
            mark_unsearched(&mut line);
        }
        // The known violation is not what fails such a run.
        if status != Status::Valid {
            let apart = without_violations(&done.trial, &result);
            let reason = run_line(&apart, &done.record, ending).sentence;
            line.sentence = clean(&format!("Beside a known finding: {reason}"), 300);
        }
    }
    if let Some(reason) = done.unsaved.as_ref().filter(|_| line.exit == Status::Harness.code()) {
        line.sentence = clean(&format!("{}; but {reason}", line.sentence), 300);
    }
    if let Some(failure) = done.unverified.as_ref().filter(|it| line.exit == it.status.code()) {
        line.sentence = clean(&format!("{}; but {}", line.sentence, failure.message), 300);
    }
    line
}

/// Description of a run whose violations are all known, in which reports find its other flaws.
fn without_violations(trial: &Trial, result: &RunResult<'_>) -> Trial {
    let mut apart = trial.clone();
    apart.findings.retain(|finding| finding.verdict != Verdict::Invalid);
    apart.expected.clear();
    for (check, gate) in apart.gates.iter_mut().zip(&result.gates) {
        check.passed = result.gate_result(gate, View::APART).passed();
    }
    apart.verdict = result.verdict(View::APART);
    apart
}

/// Appends the line of a run that belongs to no batch to the store's log, and returns the line.
pub(crate) fn append_run(context: &Context, settings: &Settings, done: &FinishedRun) -> RunLine {
    let line = line(context, settings, done, None, true);
    append(context, &line);
    // Listing a finding records its night.
    context.known.list([&line], &[]);
    line
}

/// Appends a line to the store's log. Returns whether it was written.
pub(crate) fn append(context: &Context, line: &RunLine) -> bool {
    report_append(context, RunLog::of(&context.store).append(line))
}

/// Appends the line that summarizes the passed simulations of a batch. Returns whether it was
/// written.
pub(crate) fn append_passed(context: &Context, line: &PassedLine) -> bool {
    report_append(context, RunLog::of(&context.store).append_passed(line))
}

fn report_append(context: &Context, appended: Result<usize, StoreError>) -> bool {
    match appended {
        Ok(0) => true,
        Ok(cut) => {
            context.say(format!("{RUN_LOG} is full: its {cut} oldest lines were removed"));
            true
        }
        Err(error) => {
            context.say(format!("warning: the run is not in {RUN_LOG}: {error}"));
            false
        }
    }
}

/// Command that repeats a run, with all flags that the user or the project file gave, and the
/// seed. The command reads no project file, so it stays right when that file changes.
fn repeat(context: &Context, settings: &Settings, trial: &Trial) -> String {
    if !context.own.is_empty() {
        return rust_call(&trial.plan, &trial.run_id);
    }
    let mut words = vec![context.command.clone(), "run".into()];
    let mut flag = |name: &str, value: &str| {
        words.push(format!("--{name}"));
        words.push(quoted(value));
    };
    // Inputs from a pipe or a value remain only in the run's folder.
    let stored = |name| context.store.join("runs").join(&trial.run_id).join(name);
    match &settings.plan {
        Some(plan) if settings.pipes.has(plan.as_ref()) => {
            flag("plan", &stored("plan.json").display().to_string());
        }
        Some(plan) => flag("plan", plan),
        None => {}
    }
    let has_schedule = settings.schedule.is_some() || settings.faults.is_some();
    let file = settings.schedule.clone().filter(|path| !settings.pipes.has(path));
    let schedule = file.or_else(|| has_schedule.then(|| stored("schedule.json")));
    if let Some(schedule) = &schedule {
        flag("schedule", &schedule.display().to_string());
    }
    let is_given = |setting: &&Setting| {
        setting.origin == "flag"
            || settings.origins.gave(setting) && keys::is_repeated(&setting.name)
    };
    for setting in trial.settings.iter().filter(is_given) {
        match setting.option() {
            Some(name) => flag("option", &format!("{name}={}", setting.value)),
            _ if setting.name == "bug" => {
                setting.value.split(',').for_each(|bug| flag("bug", bug));
            }
            _ if ["seed", "strict-claim"].contains(&setting.name.as_str()) => {}
            _ if setting.name == "nemesis" && schedule.is_some() => {}
            _ => flag(&setting.name, &setting.value),
        }
    }
    // Add the seed, because it may have been drawn. With `--plan` and without `--seed`, the seed of
    // the plan applies, so the command needs none.
    let is_of_plan = settings.plan.is_some() && settings.seed.is_none();
    if !is_of_plan {
        flag("seed", &trial.plan.seed.to_string());
    }
    let has_project = || !settings.origins.is_empty() || context.has_project;
    for (is_given, name) in [
        (settings.strict_claim, "--strict-claim"),
        (settings.overlap, "--overlap"),
        (settings.swarm, "--swarm"),
        (settings.stop_on_violation, "--stop-on-violation"),
        (settings.verify, "--verify"),
        (settings.plan.is_none() && has_project(), "--no-project"),
    ] {
        if is_given {
            words.push(name.into());
        }
    }
    words.join(" ")
}

#[cfg(test)]
mod tests {
    use tribunal_engine::RunFolder;

    use super::*;
    use crate::one_run::plan::prepare;

    #[test]
    fn the_repeat_command_contains_every_given_flag() {
        let store = tempfile::tempdir().unwrap();
        let settings = Settings {
            cluster: Some("sim".into()),
            seed: Some(5),
            strict_claim: true,
            overlap: true,
            stop_on_violation: true,
            verify: true,
            ..Settings::default()
        };
        let prepared = prepare(&settings, &Context::new(store.path())).unwrap();
        let folder = RunFolder::create(store.path(), "a").unwrap();
        let trial = crate::one_run::run::begun_for_tests(&folder, &prepared);
        let command = repeat(&prepared.context, &settings, &trial);
        let flags =
            "run --cluster sim --seed 5 --strict-claim --overlap --stop-on-violation --verify";
        assert!(command.ends_with(flags), "{command}");
    }
}
