//! Batch whose runs each get a folder. Live runs go on side by side, but are evaluated in the order
//! of their numbers, so that a checkpoint needs only a count.

use std::collections::BTreeMap;

use tribunal_engine::RunFolder;
use tribunal_history::assertions::AssertionCoverage;
use tribunal_history::{GateKind, Status, View};
use tribunal_reports::partition_totals;

use super::RunningBatch;
use crate::evidence::counted_gates;
use crate::failure::Failure;
use crate::observer::BatchPosition;
use crate::observer::interrupts::InterruptCounter;
use crate::parallel::Pool;
use crate::run::{FinishedRun, attempt_with};
use crate::settings::FullStatus;
use crate::store::discard;

/// Runs that have started and are not evaluated yet.
struct Ahead {
    pool: Pool<u64>,
    /// Number of the next run to start.
    next: u64,
    /// At most twice the pool's width, as they keep their histories in memory.
    ended: BTreeMap<u64, Result<FinishedRun, Failure>>,
}

impl RunningBatch<'_> {
    /// Performs the runs until all are done or one of them ends the batch.
    ///
    /// # Errors
    /// If the batch cannot go on.
    pub(super) fn run_with_folders(&mut self, stop: &InterruptCounter) -> Result<(), Failure> {
        let pool = Pool::new(self.settings.batch.jobs, &self.series.prepare(0, self.context)?)?;
        let mut ahead = Ahead { pool, next: self.done, ended: BTreeMap::new() };
        let result = self.start_and_evaluate(&mut ahead, stop);
        let Ahead { mut pool, mut ended, .. } = ahead;
        // Interrupted runs are still judged.
        while stop.is_interrupted() && !pool.is_idle() {
            ended.extend(pool.wait().map(|it| (it.tag, it.result)));
        }
        drop(pool);
        self.batch.passed.took = self.took();
        for (number, done) in ended {
            done.into_iter().for_each(|done| self.keep_if_news(number, &done));
        }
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

    fn start_and_evaluate(
        &mut self,
        ahead: &mut Ahead,
        stop: &InterruptCounter,
    ) -> Result<(), Failure> {
        while !self.is_over {
            let number = self.done;
            if number == ahead.next && stop.is_interrupted() {
                break;
            }
            let status = if let Some(status) = self.count_recorded(number) {
                ahead.next = ahead.next.max(number + 1);
                status
            } else if let Some(done) = ahead.ended.remove(&number) {
                self.evaluate_stored(number, done?)?
            } else {
                if !stop.is_interrupted() {
                    self.start_more(ahead);
                }
                ahead.ended.extend(ahead.pool.wait().map(|it| (it.tag, it.result)));
                continue;
            };
            self.merge_status(status);
            if status == Status::Interrupted {
                break;
            }
            self.tallies.evidence.add_gates(&std::mem::take(&mut self.last_gates));
            self.settle_waiting();
            self.mark_evaluated(number + 1);
        }
        Ok(())
    }

    fn start_more(&self, ahead: &mut Ahead) {
        let of = self.series.count;
        while ahead.next < of && ahead.ended.len() < ahead.pool.width() && ahead.pool.has_room() {
            let number = ahead.next;
            ahead.next += 1;
            if self.recorded.contains_key(&number) {
                continue;
            }
            let position = Some(BatchPosition { number: number + 1, of, failed: self.failed });
            let settings = self.settings.clone();
            let perform = move |prepared| attempt_with(prepared, position, &settings);
            match self.series.prepare(number, self.context) {
                Ok(prepared) => ahead.pool.start(number, prepared, perform),
                Err(failure) => drop(ahead.ended.insert(number, Err(failure))),
            }
        }
    }

    /// Removes a run that comes after the end of the batch, unless it has a violation and the
    /// batch has not failed for one.
    fn keep_if_news(&mut self, number: u64, done: &FinishedRun) {
        let full_status = FullStatus::of_run(done);
        let is_new = full_status.has_violation && full_status.known.is_none();
        if is_new && self.status != Some(Status::Invalid) {
            self.store_run(number, self.line_and_step(number, done));
            let status = self.count_if_failed(full_status);
            self.merge_status(status);
        } else {
            discard(self.context, &done.trial.run_id);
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
            let notes = done.trial.health.iter().filter(|it| it.kind() == GateKind::AssertionNote);
            self.tallies.assertion_notes.extend(notes.cloned());
        }
        self.tallies.assertions.absorb(AssertionCoverage::of(&done.assertions(self.context)));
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
