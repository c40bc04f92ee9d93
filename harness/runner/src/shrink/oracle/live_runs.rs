//! Oracle that runs candidates on a live cluster.

use tribunal_engine::RunFolder;
use tribunal_history::{Record, RunPlan, Status, Trial, Verdict};

use super::{Effort, FailedRun, Oracle, Stopped};
use crate::context::Context;
use crate::failure::Failure;
use crate::observer::BatchPosition;
use crate::plan::prepare_from;
use crate::run::{FailureKind, FinishedRun, reproduce, timed_failures};
use crate::settings::Settings;
use crate::store::discard;

/// Number of harness errors in a row that ends shrinking.
const ERRORS_MAX: u32 = 3;

/// Runs candidates one after the other, and removes their folders.
pub(in crate::shrink) struct LiveRuns<'a> {
    context: &'a Context,
    settings: Settings,
    pub effort: Effort,
    /// Error that ended the runs.
    pub fatal: Option<Failure>,
    /// The last failed run of each candidate. One of them becomes the result.
    examples: Vec<(RunPlan, FinishedRun)>,
    failed: u64,
    /// The store's `latest` before the first run.
    latest: Option<RunFolder>,
}

/// Times and targets of a live run, if it fails in this way.
pub(in crate::shrink) fn failure_in(
    trial: &Trial,
    record: &Record,
    target: &FailureKind,
) -> Option<FailedRun> {
    // Timing decides by which anomaly one bug first breaks linearizability.
    let is_same = |kind: &FailureKind| {
        (kind.is_expected, &kind.checker) == (target.is_expected, &target.checker)
            && (kind.anomaly == target.anomaly || kind.checker == "linearizable")
    };
    let (_, at) = timed_failures(trial).into_iter().find(|(kind, _)| is_same(kind))?;
    // A violation under faults outside the claim proves nothing.
    let counts = target.is_expected || trial.verdict == Verdict::Invalid;
    counts.then(|| FailedRun::new(at, record, &trial.phases))
}

impl<'a> LiveRuns<'a> {
    pub(in crate::shrink) fn new(
        context: &'a Context,
        settings: Settings,
        effort: Effort,
    ) -> LiveRuns<'a> {
        // The whole folder of a passed run is removed, so its data needs no note.
        let keep_data = Some("all".to_owned());
        let settings = Settings { stop_on_violation: true, keep_data, ..settings };
        let latest = RunFolder::find(&context.store, "latest").ok();
        LiveRuns { context, settings, effort, fatal: None, examples: Vec::new(), failed: 0, latest }
    }

    /// Returns a failed run of the `best` candidate, and removes the folders of all others.
    pub(in crate::shrink) fn finish(&mut self, best: Option<&RunPlan>) -> Option<FinishedRun> {
        let run = best.and_then(|best| self.take_example(best));
        for (_, other) in self.examples.drain(..) {
            discard(self.context, &other.trial.run_id);
        }
        if let Some(Err(error)) = self.latest.take().map(|it| it.make_latest(&self.context.store)) {
            self.context.say(format!("warning: {error}"));
        }
        run
    }

    fn take_example(&mut self, candidate: &RunPlan) -> Option<FinishedRun> {
        let position = self.examples.iter().position(|(it, _)| it == candidate)?;
        Some(self.examples.swap_remove(position).1)
    }

    /// # Errors
    /// If the run says nothing about the system.
    fn attempt(&mut self, candidate: &RunPlan) -> Result<Option<FailedRun>, Failure> {
        // Claim, proxies and disks depend on the faults, so each candidate is prepared by itself.
        let prepared = match prepare_from(&self.settings, Some(candidate.clone()), self.context) {
            Err(refusal) if refusal.status == Status::Usage && self.failed > 0 => return Ok(None),
            other => other?,
        };
        self.effort.runs += 1;
        let number = self.effort.runs;
        let position = BatchPosition { number, of: number, failed: self.failed };
        let done = reproduce(prepared, Some(position), &self.settings)?;
        if let Some(failed) = failure_in(&done.trial, &done.record, &self.effort.target) {
            self.announce(candidate, "fails");
            self.failed += 1;
            self.forget(candidate);
            self.examples.push((candidate.clone(), done));
            return Ok(Some(failed));
        }
        discard(self.context, &done.trial.run_id);
        match (done.status_apart(), timed_failures(&done.trial).into_iter().next()) {
            (Status::Invalid, Some((other, _))) => {
                self.announce(candidate, &format!("fails in another way: {other}"));
                *self.effort.others.entry(other).or_default() += 1;
                // Otherwise that failure could end every load before the wanted one.
                self.settings.stop_on_violation = false;
            }
            (Status::Valid | Status::Unknown, _) => self.announce(candidate, "does not fail"),
            (status, _) => {
                let error = done.trial.harness_error.or(done.unsaved).unwrap_or_default();
                let help = "`run --plan` keeps the folder and the logs of such a run";
                return Err(done.failure.unwrap_or_else(|| Failure::new(status, error, help)));
            }
        }
        Ok(None)
    }

    fn announce(&self, plan: &RunPlan, result: &str) {
        self.context.say(format!(
            "[{:>3}]  faults {}   clients {}   load {}   {result}",
            self.effort.runs,
            plan.faults.len(),
            plan.settings.concurrency,
            plan.settings.time_limit
        ));
    }
}

impl Oracle for LiveRuns<'_> {
    fn run(&mut self, candidate: &RunPlan) -> Result<Option<FailedRun>, Stopped> {
        let mut errors = 0;
        while self.fatal.is_none() && !self.effort.budget.is_over() {
            match self.attempt(candidate) {
                Ok(result) => return Ok(result),
                Err(_) if self.effort.budget.is_interrupted() => {}
                Err(failure) if failure.status == Status::Harness && errors + 1 < ERRORS_MAX => {
                    self.announce(candidate, &format!("harness error: {}", failure.message));
                    errors += 1;
                }
                Err(failure) => self.fatal = Some(failure),
            }
        }
        Err(Stopped)
    }

    fn forget(&mut self, candidate: &RunPlan) {
        if let Some(example) = self.take_example(candidate) {
            discard(self.context, &example.trial.run_id);
        }
    }

    fn is_exact(&self) -> bool {
        false
    }

    fn spent(&self) -> f64 {
        self.effort.budget.spent()
    }
}
