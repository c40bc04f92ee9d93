//! Checks a finished run and writes its files.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use tribunal_checkers::Budget;
use tribunal_cluster::ClusterError;
use tribunal_engine::{
    Evidence, Obligations, RunFolder, RunOutput, Stall, judge_run, timed_log_lines,
};
use tribunal_history::{FaultFamily, GateKind, Nanos, Phase, Record, RunState, Status, Trial};
use tribunal_reports::inevitable::Inevitability;
use tribunal_reports::logs::{Profile, Repetitions, render_run_html};
use tribunal_reports::{Grades, junit, summary_markdown};

use super::grades::graded;
use super::known::Comparer;
use super::message_diagram::{EXCHANGES_FILE, routed_messages};
use super::repetition::ended_before_service;
use super::told_roles::{told_record, with_roles};
use super::violations::{JudgedRun, complaint};
use super::{FinishedRun, logs};
use crate::failure::Failure;
use crate::one_run::context::Context;
use crate::one_run::plan::PreparedTest;
use crate::one_run::store::report_name;
use crate::released::exit_text::ended_on_full_disk;

/// Time limit for all checkers together, and the time that each event adds to it.
const CHECK_LIMIT: Duration = Duration::from_secs(60);
const CHECK_TIME_PER_EVENT: Duration = Duration::from_micros(20);
/// Number of states for each key in a brief check.
const BRIEF_STATES: u64 = 20_000;

/// Completes the record of a live run from its folder, and checks it.
pub(super) fn conclude(
    mut trial: Trial,
    folder: &RunFolder,
    prepared: &PreparedTest,
    mut run_output: RunOutput,
    stall: Option<Stall>,
    interrupts: &AtomicU32,
) -> (Trial, Record) {
    // A node that ends on a full disk logs a fatal line first. So may the other nodes, which share
    // the disk, and none of them is at fault.
    if !ended_on_full_disk(&run_output.summary) {
        run_output.record.log_matches =
            folder.fatal_lines(trial.fatal_texts.as_deref(), &run_output.record.faults);
    } else {
        let remedy = "free space on the disk of the store, or give another --store";
        run_output.health.push(GateKind::ErrorRemedy.row(remedy));
    }
    trial.phases.clone_from(&run_output.summary.phases);
    if let Err(error) = super::memory::restore(&mut run_output.record, folder, &trial, prepared) {
        let help = "; judge the run with `tribunal check` and a larger --memory";
        let help = if error.lacks_memory() { help } else { "" };
        run_output.harness_errors.push(format!("{error}{help}"));
        // A stale value would look invented, which a claim may forbid although it allows the first.
        let has_exceptions = prepared.claim().rungs.iter().any(|level| !level.allows.is_empty());
        run_output.cut_short |= has_exceptions;
    }
    if let Some(row) = run_output.health.iter().find(|row| row.kind() == GateKind::FitsInMemory) {
        prepared.context.say(format!("warning: memory is full: {}; {}", row.figure, row.remedy));
    }
    let mut evidence = Evidence::default();
    evidence.disturbances = folder.disturbances();
    // Only the file has the holds of a virtual run.
    let stall = stall.or_else(|| evidence.disturbances.as_ref()?.stall());
    evidence.stall = stall.filter(|_| run_output.has_nodes);
    let (mut trial, mut record) = judged(trial, prepared, run_output, evidence, interrupts);
    crate::one_run::run::causes::note_applied_twice(&mut trial, &record, prepared);
    record.messages = routed_messages(&prepared.context, folder, (&trial, &record));
    (trial, record)
}

/// Adds the results of a run to its description, and checks the run. `evidence` has its
/// disturbances.
pub(super) fn judged(
    mut trial: Trial,
    prepared: &PreparedTest,
    run_output: RunOutput,
    mut evidence: Evidence,
    interrupts: &AtomicU32,
) -> (Trial, Record) {
    let mut record = run_output.record;
    record.set_test(prepared.test().clone());
    let summary = run_output.summary;
    trial.phases = summary.phases;
    trial.health = [run_output.health, summary.health].concat();
    trial.exits = summary.exits;
    trial.logs = run_output.logs;
    trial.environment.facts.extend(run_output.facts);
    trial.timings = run_output.timings;
    let has_servers = prepared.system.programs().is_some_and(|it| it.messages().is_none());
    let early_end = ended_before_service(&record).filter(|_| {
        has_servers && !prepared.test().own.commands && summary.harness_error.is_none()
    });
    let has_ended_early = early_end.is_some();
    let errors = summary.harness_error.or(early_end).into_iter();
    let errors: Vec<String> = errors.chain(run_output.harness_errors).collect();
    trial.harness_error = (!errors.is_empty()).then(|| errors.join("; "));
    trial.state = match (&trial.harness_error, summary.interrupted || run_output.cut_short) {
        (Some(_), _) => RunState::HarnessError,
        (None, true) => RunState::Interrupted,
        (None, false) => RunState::Finished,
    };
    trial.gates = summary.gates;
    let mut effective = summary.effective;
    if evidence.stall.is_some() {
        effective.insert(FaultFamily::Pause);
    }
    let has_load = trial.phases.iter().any(|span| span.phase == Phase::Load);
    evidence.observed = run_output.findings;
    evidence.alarm = run_output.violation;
    // A user's checker could take the missing final reads of a broken run for lost data.
    let is_broken = trial.harness_error.is_some() && prepared.test().own.checker;
    evidence.is_cut_short = !has_load || has_ended_early || run_output.cut_short || is_broken;
    let obligations = prepared.obligations(effective);
    let states = if prepared.is_checked_briefly { BRIEF_STATES } else { Budget::DEFAULT.states };
    let circumstances = evidence.circumstances(&trial);
    let was_stopped = prepared.stop_on_violation && evidence.alarm.is_some();
    judge_in_time(&mut trial, &record, &obligations, evidence, states, interrupts);
    let Context { known, store, .. } = &prepared.context;
    if known.path.is_some() {
        let has_logs = !prepared.cluster.abilities().repeats_exactly;
        let folder = has_logs.then(|| RunFolder::find(store, &trial.run_id).ok()).flatten();
        let stop = time_limit(&record, interrupts);
        let comparer = Comparer {
            record: &record,
            folder: folder.as_ref(),
            checks: Some((&obligations, &circumstances)),
            budget: &Budget { bytes: super::memory::check_bytes(), stop: &stop, ..Budget::DEFAULT },
        };
        comparer.apply(&mut trial, known, was_stopped);
    }
    (trial, record)
}

/// Test for the end of the checkers' time, which begins now. Another interrupt, after those that
/// ended the run, stops them too.
fn time_limit(record: &Record, interrupts: &AtomicU32) -> impl Fn() -> bool + Sync {
    let (began, interrupts_before) = (Instant::now(), interrupts.load(Ordering::Relaxed));
    let limit = CHECK_LIMIT + CHECK_TIME_PER_EVENT * record.history.len() as u32;
    move || began.elapsed() > limit || interrupts.load(Ordering::Relaxed) > interrupts_before
}

/// Judges the run within the time limit of the checkers.
fn judge_in_time(
    trial: &mut Trial,
    record: &Record,
    obligations: &Obligations,
    evidence: Evidence,
    states: u64,
    interrupts: &AtomicU32,
) {
    let began = Instant::now();
    let stop = time_limit(record, interrupts);
    let is_checked = !evidence.is_cut_short;
    judge_run(
        trial,
        record,
        obligations,
        evidence,
        &Budget { states, bytes: super::memory::check_bytes(), stop: &stop },
    );
    if is_checked {
        trial.timings.push(("check".into(), began.elapsed().into()));
    }
}

/// Measures the thresholds of a checked run, writes its remaining files, and renders the report.
pub(super) fn save(mut trial: Trial, record: Record, folder: &RunFolder) -> FinishedRun {
    let complaint = complaint(&JudgedRun { trial: &trial, record: &record, folder: Some(folder) });
    trial.health.extend(complaint);
    let grades = graded(folder, &trial, &record);
    trial.health.extend(grades.as_ref().map(Grades::rows).unwrap_or_default());
    crate::one_run::settings::threshold::measure(&mut trial, &record, grades.as_ref());
    let name = report_name(&trial);
    let (page, profile) = page(folder, &trial, &record, grades.as_ref());
    let summary = summary_markdown(&trial, &told_record(Some(folder), &trial, &record));
    // Write the verdict first. If the disk is full, the page can be rendered later from the other
    // files.
    let written = folder
        .replace_json("run.json", &trial)
        .and_then(|()| folder.replace_lines("faults.jsonl", &record.faults))
        .and_then(|()| folder.replace(&name, page.as_bytes()))
        .and_then(|()| folder.replace("junit.xml", junit(&trial, &record).as_bytes()))
        .and_then(|()| folder.replace("summary.md", summary.as_bytes()));
    if let Some(profile) = &profile {
        logs::keep(folder, profile);
    }
    let report = folder.path().join(name);
    let unsaved = written.err().map(|error| error.to_string());
    FinishedRun {
        trial,
        record,
        folder: folder.clone(),
        report,
        trace: None,
        unsaved,
        failure: None,
        unverified: None,
        took: Nanos::ZERO,
        unrecovered: None,
    }
}

/// Records that the cluster could not be set up, and returns the failure.
pub(super) fn not_set_up(
    mut trial: Trial,
    folder: &RunFolder,
    error: &ClusterError,
) -> FinishedRun {
    let is_interrupted = matches!(error, ClusterError::Interrupted);
    trial.state = if is_interrupted { RunState::Interrupted } else { RunState::HarnessError };
    trial.harness_error = (!is_interrupted).then(|| error.to_string());
    let done = save(trial, Record::default(), folder);
    let failure = match error {
        ClusterError::Start { .. } | ClusterError::LeftBehind(_) => {
            let has_logs = folder.path().join("nodes").is_dir();
            let help = match has_logs {
                true => "its logs are in the run's folder, under nodes/",
                false => "see `tribunal doctor`",
            };
            Failure::new(Status::Harness, error.to_string(), help)
        }
        ClusterError::Environment { what, remedy } if !remedy.is_empty() => {
            Failure::new(Status::Environment, what, remedy)
        }
        ClusterError::AndTearDown { .. } => Failure::new(
            Status::Harness,
            error.to_string(),
            "remove the remains with `tribunal clean`",
        ),
        ClusterError::Interrupted => {
            let help = "the nodes that had been started are removed";
            Failure::new(Status::Interrupted, error.to_string(), help)
        }
        ClusterError::Environment { .. }
        | ClusterError::Address { .. }
        | ClusterError::File { .. } => {
            Failure::new(Status::Environment, error.to_string(), "see `tribunal doctor`")
        }
    };
    FinishedRun { failure: Some(failure), ..done }
}

/// Records a panic. The results of the run are unreliable and are dropped.
pub(super) fn panicked(
    context: &Context,
    mut trial: Trial,
    folder: &RunFolder,
    panic: &(dyn Any + Send),
) -> FinishedRun {
    let (who, status, help) = match context.own.is_empty() {
        true => ("tribunal", Status::Bug, "please report it with the run's folder"),
        false => ("the test", Status::Harness, "the message of the panic names its place"),
    };
    let message = format!("{who} panicked: {}", tribunal_nodes::words_of(panic));
    trial.state = RunState::HarnessError;
    trial.harness_error = Some(message.clone());
    trial.health.extend((status == Status::Bug).then(|| GateKind::OwnError.row("")));
    let failure = Some(Failure::new(status, message, help));
    // Rendering the report may have caused the panic, so catch a second one.
    let saved = AssertUnwindSafe(|| save(trial.clone(), Record::default(), folder));
    match catch_unwind(saved) {
        Ok(done) => FinishedRun { failure, ..done },
        Err(_) => {
            let report = folder.path().join(report_name(&trial));
            FinishedRun {
                trial,
                record: Record::default(),
                folder: folder.clone(),
                report,
                trace: None,
                unsaved: Some("it has no report".into()),
                failure,
                unverified: None,
                took: Nanos::ZERO,
                unrecovered: None,
            }
        }
    }
}

/// Page of a run, with the log lines around its first violation, or around its end.
pub fn report_page(folder: &RunFolder, trial: &Trial, record: &Record) -> String {
    page(folder, trial, record, graded(folder, trial, record).as_ref()).0
}

/// Also returns the profile of the logs, which the page has counted.
fn page(
    folder: &RunFolder,
    trial: &Trial,
    record: &Record,
    grades: Option<&Grades>,
) -> (String, Option<Profile>) {
    let around = trial.violations().find_map(|it| it.at).unwrap_or(Nanos::MAX);
    let record = with_roles(folder, record);
    let (report, profile) = logs::for_page(folder, trial, &record).unzip();
    let lines = timed_log_lines(folder, trial.plan.nodes, around);
    let repetitions = Repetitions {
        exchanges: folder.read_json(EXCHANGES_FILE).ok(),
        inevitable: folder.read_json(Inevitability::FILE).ok(),
    };
    (render_run_html(trial, &record, &lines, grades, report.as_ref(), Some(&repetitions)), profile)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::one_run::plan::prepare;
    use crate::one_run::run::run_log;
    use crate::one_run::run::trial::begun;
    use crate::one_run::settings::Settings;

    fn begin(store: &Path) -> (Trial, RunFolder) {
        let settings = Settings { seed: Some(5), ..Settings::default() };
        let prepared = prepare(&settings, &Context::new(store)).unwrap();
        let folder = RunFolder::create(store, "a").unwrap();
        (begun(folder.id(), "2026-11-20T02:14:07Z", &prepared), folder)
    }

    #[test]
    fn a_panic_is_recorded_in_the_run() {
        let store = tempfile::tempdir().unwrap();
        let (trial, folder) = begin(store.path());
        let panic = std::panic::catch_unwind(|| panic!("of {}", 3)).unwrap_err();
        let done = panicked(&Context::new(store.path()), trial, &folder, &*panic);
        assert_eq!(done.status(), Status::Bug);
        let line =
            run_log::line(&Context::new(store.path()), &Settings::default(), &done, None, true);
        assert_eq!((line.exit, line.state), (70, RunState::HarnessError));
        assert_eq!(line.sentence, "The harness broke: tribunal panicked: of 3");
        assert!(store.path().join(line.report.unwrap()).is_file());
        assert_eq!(folder.trial().unwrap().state, RunState::HarnessError);
    }

    #[test]
    fn a_missing_requirement_is_reported_with_its_remedy() {
        let store = tempfile::tempdir().unwrap();
        let (trial, folder) = begin(store.path());
        let (what, remedy) = ("no engine".into(), "start it".into());
        let done = not_set_up(trial, &folder, &ClusterError::Environment { what, remedy });
        let failure = done.failure.unwrap();
        assert_eq!((failure.status, failure.help.as_str()), (Status::Environment, "start it"));
        assert_eq!(failure.message, "no engine");
    }
}
