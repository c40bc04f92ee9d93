//! Batch whose runs each get a folder. Live runs go on side by side, but are evaluated in the order
//! of their numbers, so that a checkpoint needs only a count.

use tribunal_engine::RunFolder;
use tribunal_history::assertions::AssertionCoverage;
use tribunal_history::{GateKind, Status, View};
use tribunal_reports::partition_totals;

use super::RunningBatch;
use crate::failure::Failure;
use crate::many_runs::evidence::counted_gates;
use crate::many_runs::parallel::{Flow, Order, Outcome, Pool, Proposal, Series, drive};
use crate::observer::BatchPosition;
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::plan::{PreparedTest, Purpose};
use crate::one_run::run::FinishedRun;
use crate::one_run::settings::FullStatus;

/// The runs of a batch that this process makes.
struct StoredRuns<'a, 'b> {
    batch: &'a mut RunningBatch<'b>,
    /// Number of the next run to propose.
    next: u64,
    /// Largest number of runs that are not evaluated, as they keep their histories in memory.
    ahead_max: usize,
    /// Whether the batch evaluates no further run.
    has_ended: bool,
    stop: &'a InterruptCounter,
}

impl Series for StoredRuns<'_, '_> {
    type Tag = u64;

    fn next(&mut self, uncounted: &[&u64]) -> Option<Proposal<u64>> {
        let batch = &*self.batch;
        let of = batch.series.count;
        if self.has_ended || uncounted.len() >= self.ahead_max {
            return None;
        }
        let number = (self.next.max(batch.done)..of).find(|it| !batch.recorded.contains_key(it))?;
        self.next = number + 1;
        let purpose =
            Purpose::Batch(BatchPosition { number: number + 1, of, failed: batch.failed });
        let prepared = batch.series.prepare(number, batch.context);
        Some((number, prepared.map(|it| PreparedTest { purpose, ..it })))
    }

    fn ended(&mut self, number: u64, outcome: Outcome) -> Result<Flow, Failure> {
        if !self.has_ended {
            let status = self.batch.evaluate_stored(number, outcome?)?;
            self.has_ended = self.batch.advance(status) == Flow::Stop;
        } else if let Some(done) = outcome.ok().filter(|it| !self.keeps_surplus(number, it)) {
            done.discard(self.batch.context);
        }
        // Interrupted runs are still judged.
        Ok(if self.has_ended && !self.stop.is_interrupted() { Flow::Stop } else { Flow::GoOn })
    }

    /// Keeps a run that has a violation, unless the batch has failed for one.
    fn keeps_surplus(&mut self, number: u64, done: &FinishedRun) -> bool {
        let batch = &mut *self.batch;
        let full_status = FullStatus::of_run(done);
        let is_new = full_status.has_violation && full_status.known.is_none();
        let is_kept = is_new && batch.status != Some(Status::Invalid);
        if is_kept {
            batch.store_run(number, batch.line_and_step(number, done));
            let status = batch.count_if_failed(full_status);
            batch.merge_status(status);
        }
        is_kept
    }
}

impl RunningBatch<'_> {
    /// Performs the runs until all are done or one of them ends the batch.
    ///
    /// # Errors
    /// If the batch cannot go on.
    pub(super) fn run_with_folders(&mut self, stop: &InterruptCounter) -> Result<(), Failure> {
        let first = self.series.prepare(0, self.context)?;
        let pool = Pool::new(self.settings.batch.jobs, &first, self.settings)?;
        let has_ended = self.is_over
            || self.count_recorded(self.done).is_some_and(|it| self.advance(it) == Flow::Stop);
        // With one job, each run begins after the evaluation of the one before.
        let ahead_max = 2 * pool.width() - 1;
        let mut runs = StoredRuns { batch: self, next: 0, ahead_max, has_ended, stop };
        let result = drive(pool, &mut runs, Order::AsProposed, stop).result;
        self.batch.passed.took = self.took();
        if self.failed > 0 && !self.settings.batch.keep_going {
            self.make_last_run_latest();
        }
        result
    }

    /// Points `latest` to the run that failed last in order, which may not have started last.
    fn make_last_run_latest(&self) {
        let store = &self.context.store;
        let last = self.batch.runs.last().map(|run| RunFolder::find(store, &run.line.run_id));
        if let Some(Err(error)) = last.and_then(Result::ok).map(|it| it.make_latest(store)) {
            self.context.say(format!("warning: {error}"));
        }
    }

    /// Completes the evaluation of the next run, which has this status, and evaluates those after
    /// it that an earlier process has logged.
    fn advance(&mut self, mut status: Status) -> Flow {
        loop {
            self.merge_status(status);
            if status == Status::Interrupted {
                return Flow::Stop;
            }
            self.tallies.evidence.add_gates(&std::mem::take(&mut self.last_gates));
            self.settle_waiting();
            self.mark_evaluated(self.done + 1);
            if self.is_over {
                return Flow::Stop;
            }
            match self.count_recorded(self.done) {
                Some(next) => status = next,
                None => return Flow::GoOn,
            }
        }
    }

    /// Returns the status of a run after applying `--fail-on`. A thin run is *valid* for now.
    fn evaluate_stored(&mut self, number: u64, done: FinishedRun) -> Result<Status, Failure> {
        let (status, in_batch) = (done.status(), done.result().status(View::IN_BATCH));
        // Write the gates before the log line, from which another process may continue.
        self.last_gates =
            counted_gates(&done.trial.gates, done.result().status(View::APART_IN_BATCH));
        self.mark_evaluated(number);
        if self.is_continuable && status != Status::Interrupted {
            self.tallies.partitions.add(&partition_totals(&done.trial, &done.record));
        }
        if self.tallies.assertion_notes.is_empty() {
            let notes = done
                .trial
                .health
                .iter()
                .filter(|it| matches!(it.kind(), GateKind::AssertionNote | GateKind::Remark));
            self.tallies.assertion_notes.extend(notes.cloned());
        }
        self.tallies.assertions.absorb(AssertionCoverage::of(&done.assertions()));
        if in_batch != status {
            self.wait_for_evidence(number, &done);
            return Ok(Status::Valid);
        }
        self.store_run(number, self.line_and_step(number, &done));
        let full_status = FullStatus::in_batch(&done);
        // End the batch, because a problem of the machine would affect the next seed as well.
        if let Some(failure) = done.failure.filter(|it| it.status == Status::Environment) {
            return Err(failure);
        }
        Ok(self.count_if_failed(full_status))
    }

    /// Counts a run if an earlier process logged it after its last checkpoint. Returns the run's
    /// status after applying `--fail-on`.
    pub(super) fn count_recorded(&mut self, number: u64) -> Option<Status> {
        let line = self.recorded.remove(&number)?;
        let full_status = FullStatus::of_line(&line);
        self.adopt_new(line);
        Some(self.count_if_failed(full_status))
    }
}
