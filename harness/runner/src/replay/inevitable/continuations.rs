//! Runs that repeat a stored one up to a branch, and their results.

use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use tribunal_engine::RunFolder;
use tribunal_history::{Branch, Exchanges, Finding, Nanos, Record, RunResult, Status, Trial, View};
use tribunal_world::Looking;

use crate::failure::Failure;
use crate::observer::interrupts::InterruptCounter;
use crate::parallel::{STACK_BYTES, no_thread};
use crate::plan::PreparedTest;
use crate::run::known::CrashMessage;
use crate::run::world::{NOT_REPEATED_HELP, WorldFile};
use crate::run::{FailureKind, Strictness};
use crate::store::repetitions;
use crate::store::stored::StoredRun;
use crate::text::without_controls;

/// Result of one continuation.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    Same,
    Other,
    Undecided,
    Passed,
}

/// Stored run with everything that its continuations need.
pub(super) struct Original<'a> {
    pub(super) stored: &'a StoredRun,
    pub(super) record: &'a Record,
    pub(super) violation: &'a Finding,
    pub(super) crash: Option<CrashMessage>,
    pub(super) file: WorldFile,
    pub(super) prepared: PreparedTest,
    pub(super) counter: InterruptCounter,
}

impl Original<'_> {
    /// Repeats the run unchanged.
    ///
    /// # Errors
    /// If it differs, because continuations then say nothing about the stored run.
    pub(super) fn repeat(&self, looking: &Looking) -> Result<Exchanges, Failure> {
        let Original { stored, file, prepared, counter, .. } = self;
        let second = file.run_again(prepared, &stored.folder, self.place()?, looking, counter)?;
        match (second.differences.first(), second.changes.first()) {
            (None, _) => Ok(second.exchanges),
            (Some(difference), None) => Err(self.not_repeated(difference)),
            (_, Some(change)) => {
                let help = "restore what has changed".to_owned();
                Err(Failure { status: Status::Unknown, help, ..self.not_repeated(change) })
            }
        }
    }

    /// Continues the run from each branch, `jobs` at a time. The results are in any order.
    pub(super) fn continue_all(
        &self,
        branches: &[Branch],
        jobs: usize,
    ) -> Result<Vec<(Nanos, Outcome)>, Failure> {
        let next = AtomicUsize::new(0);
        let work = || {
            let own = std::iter::from_fn(|| branches.get(next.fetch_add(1, Ordering::Relaxed)));
            let results = own.map(|branch| Ok((branch.at, self.continue_from(*branch)?)));
            let results: Result<Vec<_>, Failure> = results.collect();
            results.inspect_err(|_| next.store(branches.len(), Ordering::Relaxed))
        };
        thread::scope(|scope| {
            let start =
                |_| thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, work);
            let workers: Vec<_> = (0..jobs.min(branches.len())).map(start).collect();
            let mut all = Vec::new();
            for worker in workers {
                let ended = worker.map_err(|error| no_thread(&error))?.join();
                all.extend(ended.unwrap_or_else(|panic| std::panic::resume_unwind(panic))?);
            }
            Ok(all)
        })
    }

    fn continue_from(&self, branch: Branch) -> Result<Outcome, Failure> {
        let (file, prepared) = self.file.branched(&self.prepared, branch);
        let (first, place, looking) = (&self.stored.folder, self.place()?, Looking::default());
        let second = file.run_again(&prepared, first, place.clone(), &looking, &self.counter)?;
        let record = RunFolder::at(place).record();
        let (record, _) = record.map_err(|error| self.not_repeated(&error.to_string()))?;
        let past = |record: &Record| {
            let events = record.history.events().iter().take_while(|it| it.time < branch.at);
            events.map(|it| (it.time, it.kind, it.function)).collect::<Vec<_>>()
        };
        if past(&record) != past(self.record) {
            let reason = format!("the history differs before a branch at {}", branch.at);
            return Err(self.not_repeated(&reason));
        }
        let outcome = second.judge(prepared, &self.counter, |trial, record, folder| {
            self.outcome(&trial, record, folder)
        });
        if self.counter.is_interrupted() {
            return Err(Failure::new(Status::Interrupted, "the search was interrupted", ""));
        }
        Ok(outcome)
    }

    fn outcome(&self, trial: &Trial, record: &Record, folder: &RunFolder) -> Outcome {
        let target = FailureKind::of(self.violation);
        let is_same = |it: &Finding| FailureKind::of(it).is_same(&target, Strictness::Anomaly);
        // After a later fault the claim may allow the anomaly, which is then not this bug.
        let has_same = match self.stored.trial.forbidden_violations().any(is_same) {
            true => trial.forbidden_violations().any(is_same),
            false => trial.violations().any(is_same),
        };
        let has_same =
            has_same && self.crash.iter().all(|it| it.is_in(trial, record, Some(folder)));
        match RunResult::of(trial).status(View::IN_BATCH) {
            _ if has_same => Outcome::Same,
            Status::Valid => Outcome::Passed,
            Status::Invalid => Outcome::Other,
            _ => Outcome::Undecided,
        }
    }

    fn place(&self) -> Result<PathBuf, Failure> {
        repetitions::new_place(&self.prepared.context.store)
    }

    fn not_repeated(&self, reason: &str) -> Failure {
        let (id, reason) = (self.stored.folder.id(), without_controls(reason, false));
        let message = format!("run {id} does not repeat, so it cannot be continued: {reason}");
        Failure::new(Status::Harness, message, NOT_REPEATED_HELP)
    }
}
