//! Runs that repeat a stored one up to a branch, and their results.

use std::path::PathBuf;

use tribunal_engine::RunFolder;
use tribunal_history::{Branch, Exchanges, Finding, Nanos, Record, RunResult, Status, Trial, View};
use tribunal_world::Looking;

use crate::failure::Failure;
use crate::many_runs::parallel::Work;
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::plan::PreparedTest;
use crate::one_run::run::world::{NOT_REPEATED_HELP, WorldFile};
use crate::one_run::run::{JudgedRun, Violation};
use crate::one_run::store::repetitions;
use crate::one_run::store::stored::StoredRun;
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
    pub(super) target: Violation,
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

    /// Continues the run from each branch, `jobs` at a time.
    pub(super) fn continue_all(
        &self,
        branches: &[Branch],
        jobs: u64,
    ) -> Result<Vec<(Nanos, Outcome)>, Failure> {
        let perform = &|number: u64| {
            let branch = branches[number as usize];
            Ok((branch.at, self.continue_from(branch)?))
        };
        let numbers = 0..branches.len() as u64;
        let work = Work { numbers, jobs, stop: &self.counter, perform, is_last: &Result::is_err };
        let outcomes = work.collect()?.into_iter().collect();
        if self.counter.is_interrupted() {
            return Err(Failure::new(Status::Interrupted, "the search was interrupted", ""));
        }
        outcomes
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
        Ok(second.judge(prepared, &self.counter, |trial, record, folder| {
            self.outcome(&trial, record, folder)
        }))
    }

    fn outcome(&self, trial: &Trial, record: &Record, folder: &RunFolder) -> Outcome {
        let run = JudgedRun { trial, record, folder: Some(folder) };
        let has_same = run.repetition_of(&self.target, &self.prepared.context.known).is_some();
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
