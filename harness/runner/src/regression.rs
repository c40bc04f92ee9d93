//! Regression tests: a failing plan in one file, which is repeated until its failure would have
//! returned.

mod file;
mod layout;

pub(crate) use file::{Regression, write_regression};

use std::path::Path;

use serde_json::{Value, json};
use tribunal_engine::leave_gates_to_batch;
use tribunal_history::{EventKind, Record, RunLine, RunState, Seed, Status, Trial, Verdict};

use crate::batch::kept_folders::discard;
use crate::clusters::SIM;
use crate::context::Context;
use crate::failure::{Failure, usage};
use crate::interrupts::InterruptCounter;
use crate::observer::BatchPosition;
use crate::plan::{PreparedTest, read_plan_text, whole_number};
use crate::run::{FinishedRun, attempt_with, prepare_run, repeat_simulation};
use crate::settings::{BatchSettings, Settings};
use crate::store::run_log;

/// Largest number of runs that a file or `--runs` may ask for.
const RUNS_MAX: i64 = 10_000;
pub(crate) const SERVICE_GATE: &str = "ok of every kind";

/// Result of a regression test.
#[non_exhaustive]
pub struct Retested {
    /// *Valid* if the failure did not return although it had its chances.
    pub status: Status,
    /// The run that ended the test early, with its line in the store's log.
    pub failed: Option<(FinishedRun, RunLine)>,
    /// The result as text.
    pub sentence: String,
    /// The result as data.
    pub document: Value,
}

/// Seed of a simulated repetition, counted from 0.
pub(crate) const fn seed_of_run(first: Seed, number: u64) -> Seed {
    Seed(first.0.wrapping_add(number))
}

/// Performs the regression test that `--plan` names; `None` if it names none.
///
/// # Errors
/// If the file or a setting is invalid, or a run cannot start.
pub fn run_regression(context: &Context, settings: &Settings) -> Result<Option<Retested>, Failure> {
    let Some(path) =
        settings.plan.as_deref().map(Path::new).filter(|it| it.exists() && !it.is_dir())
    else {
        return Ok(None);
    };
    let Some(file) = Regression::read(path, &read_plan_text(path, &settings.pipes)?)? else {
        return Ok(None);
    };
    let runs = settings.batch.runs.unwrap_or(file.head.runs);
    let runs = whole_number("--runs", &runs.to_string(), 1, RUNS_MAX)? as u64;
    if crate::batch::refuse_flags(settings).is_err()
        || settings.verify
        || !settings.threshold.is_empty()
    {
        let message =
            "a regression test takes no --verify, no threshold and no flag of batches but --runs";
        return Err(usage(message, "leave them out"));
    }
    let stop_on_violation = settings.stop_on_violation || file.plan.cluster != SIM;
    let single =
        Settings { batch: BatchSettings::default(), stop_on_violation, ..settings.clone() };
    let (prepared, settings) = prepare_run(context, &single)?;
    context.say(format!("regression test of {}\n  needs: {}", file.head.failure, file.head.needs));
    let counter = context.count_interrupts()?;
    let mut tally = Tally { runs, faults: file.head.effective_faults, ..Tally::default() };
    let mut failed = None;
    while failed.is_none()
        && tally.lack().is_some()
        && tally.made < 2 * runs
        && !counter.is_interrupted()
    {
        failed = tally.run(prepared.clone(), &settings, &counter)?;
    }
    let made = tally.made;
    let (status, sentence) = match (failed.as_ref().map(|(run, _)| run.status()), tally.lack()) {
        (Some(Status::Invalid), _) => (Status::Invalid, format!("failed in run {made}")),
        (Some(status), _) => (status, format!("ended in run {made} without a result")),
        _ if counter.is_interrupted() => (Status::Interrupted, "was interrupted".to_owned()),
        (None, Some(lack)) => (Status::Unknown, format!("has no result after {made} runs: {lack}")),
        (None, None) => (Status::Valid, format!("passed: no violation in {made} runs")),
    };
    let sentence = format!("the regression test {sentence}");
    let run = failed.as_ref().map(|(run, _)| &run.trial.run_id);
    let document = json!({ "asked": runs, "made": made, "run": run, "sentence": sentence, "exit": status.code() });
    Ok(Some(Retested { status, failed, sentence, document }))
}

/// Evidence that the failure is gone. The shared gates ask whether a run has tested much, which a
/// small one never has; here its measured rate of failure answers that.
#[derive(Default)]
struct Tally {
    /// Number of judged runs that the test needs.
    runs: u64,
    /// Number of faults that had an effect in the failing run.
    faults: usize,
    made: u64,
    judged: u64,
    /// Largest number of faults with an effect in a judged run.
    most_faults: usize,
    /// Whether operations of every kind succeeded in one run. A script need not have them.
    has_served: bool,
    /// Reason why the last run that was not judged is inconclusive.
    doubt: String,
}

impl Tally {
    /// Performs the next run. Returns it if it ends the test; only then does it keep a folder.
    fn run(
        &mut self,
        mut prepared: PreparedTest,
        settings: &Settings,
        counter: &InterruptCounter,
    ) -> Result<Option<(FinishedRun, RunLine)>, Failure> {
        let context = prepared.context.clone();
        let goes_on = |status| matches!(status, Status::Valid | Status::Unknown);
        self.made += 1;
        if prepared.plan.cluster == SIM {
            prepared.plan.seed = seed_of_run(prepared.plan.seed, self.made - 1);
            for setting in prepared.settings.iter_mut().filter(|it| it.name == "seed") {
                setting.value = prepared.plan.seed.to_string();
            }
            let simulated = repeat_simulation(&prepared, counter.interrupts());
            if goes_on(Status::of_trial(&simulated.trial)) || counter.is_interrupted() {
                self.add(simulated.trial, &simulated.record);
                return Ok(None);
            }
        }
        let (number, of) = (self.made, self.runs.max(self.made));
        let done = attempt_with(prepared, Some(BatchPosition { number, of, failed: 0 }), settings)?;
        if !goes_on(done.status()) {
            let line = run_log::append_run(&context, settings, &done);
            return Ok(Some((done, line)));
        }
        discard(&context, &done.trial.run_id);
        context.say(format!("[{number:>3}/{of}]  no violation"));
        self.add(done.trial, &done.record);
        Ok(None)
    }

    fn add(&mut self, mut trial: Trial, record: &Record) {
        self.has_served |= trial.plan.script.is_some()
            || trial
                .gates
                .iter()
                .any(|gate| gate.name == SERVICE_GATE && gate.passed == Some(true));
        leave_gates_to_batch(&mut trial);
        let gate = trial.gates.iter().find(|gate| !gate.shared && gate.passed == Some(false));
        // Correct nodes may answer none of the few operations of a script.
        let has_nothing_to_judge = trial.plan.script.is_some()
            && (trial.plan.cluster == SIM && trial.state == RunState::Finished && gate.is_none())
            && !record.history.events().iter().any(|event| event.kind == EventKind::Ok);
        if trial.verdict == Verdict::Valid || has_nothing_to_judge {
            self.judged += 1;
            self.most_faults = self.most_faults.max(effective_faults(record));
            return;
        }
        let finding = trial.findings.iter().find(|finding| finding.verdict != Verdict::Valid);
        let gate = gate.map(|gate| format!("gate {}: {}", gate.name, gate.figure));
        self.doubt = gate.or_else(|| finding.map(|it| it.summary.clone())).unwrap_or_default();
    }

    /// Reason why the test has not passed yet.
    fn lack(&self) -> Option<String> {
        let Tally { runs, faults, judged, most_faults, doubt, .. } = self;
        if judged < runs {
            return Some(format!("only {judged} could be judged; {doubt}"));
        }
        if !self.has_served {
            return Some(format!("none passed the gate '{SERVICE_GATE}'"));
        }
        (most_faults < faults)
            .then(|| format!("at most {most_faults} of its {faults} faults had an effect"))
    }
}

fn effective_faults(record: &Record) -> usize {
    record.faults.iter().filter(|fault| fault.is_effective()).count()
}
