//! Batch of simulations: they run in parallel, and runs that pass leave no folder.
//!
//! Runs end in any order but are evaluated in order of their seeds, so the result does not depend
//! on the number of jobs: the first reported failure has the lowest seed.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Condvar, Mutex, PoisonError};

use tribunal_history::Status;

use super::RunningBatch;
use super::series::Series;
use super::tallies::Tallies;
use crate::context::Context;
use crate::failure::Failure;
use crate::observer::interrupts::InterruptCounter;
use crate::observer::{Activity, BatchPosition};
use crate::plan::PreparedTest;
use crate::run::{SimSummary, attempt_with, sim_summary};
use crate::settings::{FailOn, FullStatus, Settings};

/// Largest number of runs that may start before the next one in order is evaluated. Limits memory,
/// which contains the results of finished runs until all earlier runs are evaluated.
const AHEAD_MAX: u64 = 4_096;

/// State shared by the workers.
struct RunQueue {
    /// Number of the next run to start.
    next: AtomicU64,
    /// Runs from this number on are not started.
    end: AtomicU64,
    /// Number of runs evaluated so far, always the first ones of the batch.
    evaluated: Mutex<u64>,
    changed: Condvar,
}

impl RunQueue {
    /// Number of the next run to start; `None` at the end of the batch. Blocks while this run is
    /// [`AHEAD_MAX`] or more runs ahead of the evaluation.
    fn next(&self) -> Option<u64> {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        let mut evaluated = self.evaluated.lock().unwrap_or_else(PoisonError::into_inner);
        while number >= *evaluated + AHEAD_MAX && number < self.end.load(Ordering::Relaxed) {
            evaluated = self.changed.wait(evaluated).unwrap_or_else(PoisonError::into_inner);
        }
        (number < self.end.load(Ordering::Relaxed)).then_some(number)
    }

    /// Prevents the start of runs from `number` on.
    fn end_at(&self, number: u64) {
        let _evaluated = self.evaluated.lock().unwrap_or_else(PoisonError::into_inner);
        self.end.fetch_min(number, Ordering::Relaxed);
        self.changed.notify_all();
    }

    fn advance(&self) {
        *self.evaluated.lock().unwrap_or_else(PoisonError::into_inner) += 1;
        self.changed.notify_all();
    }
}

type SummaryResult = (u64, Result<SimSummary, Failure>);

/// Worker that simulates runs until the batch ends.
struct Worker<'a> {
    queue: &'a RunQueue,
    series: &'a Series,
    context: &'a Context,
    interrupt_counter: &'a InterruptCounter,
    measures_partitions: bool,
    fail_on: &'a [FailOn],
    /// Whether a run with this status, after applying `--fail-on`, ends the batch.
    ends_batch: &'a (dyn Fn(Status) -> bool + Sync),
}

impl Worker<'_> {
    fn work(&self, results: &Sender<SummaryResult>) {
        while let Some(number) = self.queue.next() {
            if self.interrupt_counter.is_interrupted() {
                return self.queue.end_at(0);
            }
            let prepared = self.series.prepare(number, self.context);
            let summary = prepared.map(|prepared| {
                sim_summary(
                    &prepared,
                    self.measures_partitions,
                    self.interrupt_counter.interrupts(),
                )
            });
            let status =
                summary.as_ref().map(|it| FullStatus::of_summary(it).counted(self.fail_on));
            if status.map_or(true, self.ends_batch) {
                self.queue.end_at(number + 1);
            }
            if results.send((number, summary)).is_err() {
                return;
            }
        }
    }
}

impl RunningBatch<'_> {
    /// Simulates the runs, `jobs` at a time. Returns the error that ended the batch, if there was
    /// one.
    pub(super) fn simulate_in_parallel(
        &mut self,
        interrupt_counter: &InterruptCounter,
        jobs: u64,
    ) -> Option<Failure> {
        let queue = RunQueue {
            next: AtomicU64::new(self.done),
            end: AtomicU64::new(if self.is_over { self.done } else { self.series.count }),
            evaluated: Mutex::new(self.done),
            changed: Condvar::new(),
        };
        let (keep_going, fail_on) = (self.settings.batch.keep_going, &self.settings.fail_on);
        let ends_batch =
            |status| status == Status::Interrupted || status != Status::Valid && !keep_going;
        let series = self.series.clone();
        let (sender, results) = channel();
        let context = self.context;
        std::thread::scope(|scope| {
            for _ in 0..jobs.min(series.count) {
                let sender = sender.clone();
                let worker = Worker {
                    queue: &queue,
                    series: &series,
                    context,
                    interrupt_counter,
                    // Only the page of a campaign shows them, and they take time.
                    measures_partitions: self.is_continuable,
                    fail_on,
                    ends_batch: &ends_batch,
                };
                scope.spawn(move || worker.work(&sender));
            }
            drop(sender);
            let fatal = self.evaluate_in_order(&queue, &results, &ends_batch);
            queue.end_at(0);
            context.observer.activity(Activity::Ended);
            fatal
        })
    }

    /// Evaluates the results in order of the runs, until one ends the batch.
    fn evaluate_in_order(
        &mut self,
        queue: &RunQueue,
        results: &Receiver<SummaryResult>,
        ends_batch: &dyn Fn(Status) -> bool,
    ) -> Option<Failure> {
        self.show_progress(self.done);
        let (mut waiting, mut next_number) = (BTreeMap::new(), self.done);
        for (number, summary) in results {
            waiting.insert(number, summary);
            while let Some(summary) = waiting.remove(&next_number) {
                let status = match summary
                    .and_then(|sim_summary| self.evaluate(next_number, &sim_summary))
                {
                    Ok(status) => status,
                    Err(failure) => return Some(failure),
                };
                next_number += 1;
                if status != Status::Interrupted {
                    self.mark_evaluated(next_number);
                }
                queue.advance();
                self.show_progress(next_number);
                if ends_batch(status) {
                    return None;
                }
            }
        }
        None
    }

    fn show_progress(&self, number: u64) {
        let position = BatchPosition { number, of: self.series.count, failed: self.failed };
        self.context
            .observer
            .activity(Activity::Simulating { position, lasted: self.tallies.lasted() });
    }

    /// Counts a run that passed. Simulates a failed run again, this time with a folder for its
    /// results, unless an earlier process has already done so.
    fn evaluate(&mut self, number: u64, summary: &SimSummary) -> Result<Status, Failure> {
        if summary.status == Status::Interrupted {
            return Ok(Status::Interrupted);
        }
        self.tallies.add(summary);
        let is_missed = summary.is_missed;
        if summary.status == Status::Valid && !summary.is_known {
            self.tallies.pass(summary);
            self.merge_status(Status::Valid);
            return Ok(Status::Valid);
        }
        let first = FullStatus::of_summary(summary);
        let apart = |again: FullStatus| {
            let known = again.known.zip(first.known).map(|(again, first)| again.merge(first));
            (known, again.is_unsearched || first.is_unsearched)
        };
        if let Some(line) = self.recorded.remove(&number) {
            let has_violation = summary.has_violation || line.has_violation();
            let (known, is_unsearched) = apart(FullStatus::of_line(&line));
            let status = self.adopt_new(line).merge(summary.status);
            let status = self.count_if_failed(FullStatus {
                status,
                has_violation,
                is_missed,
                known,
                is_unsearched,
            });
            self.merge_status(status);
            return Ok(status);
        }
        let mut prepared = self.series.prepare(number, self.context)?;
        prepared.shares_gates = summary.status == Status::Threshold;
        let position =
            BatchPosition { number: number + 1, of: self.series.count, failed: self.failed };
        let done = attempt_with(prepared, Some(position), self.settings)?;
        if let Some(message) = summary.contradiction(&done) {
            return Err(self.context.not_repeated(message));
        }
        self.store_run(number, self.line_and_step(number, &done));
        // Merge the statuses of both simulations, because the checkers may have had less time in
        // either. Only the second includes write errors.
        let has_violation = summary.has_violation || FullStatus::of_run(&done).has_violation;
        let (known, is_unsearched) = apart(FullStatus::in_batch(&done));
        let status = match done.status() {
            Status::Interrupted => Status::Interrupted,
            status => status.merge(summary.status),
        };
        let status = self.count_if_failed(FullStatus {
            status,
            has_violation,
            is_missed,
            known,
            is_unsearched,
        });
        self.merge_status(status);
        Ok(status)
    }

    /// Adds the totals of all runs to the batch.
    pub(super) fn conclude_simulated(&mut self) {
        let tallies: &Tallies = &self.tallies;
        self.batch.passed = tallies.passed(self.took());
        let note = format!("digest of all traces {:016x}", tallies.digest());
        self.batch.notes.extend(tallies.convergence());
        self.batch.notes.push(note);
        self.batch.expected = tallies.expected().collect();
    }
}

/// Whether the runs of a batch are performed in parallel: they are simulations, and neither
/// `--keep-all` nor `--verify` is given.
pub(super) fn runs_in_parallel(settings: &Settings, first: &PreparedTest) -> bool {
    let runs_in_parallel =
        first.cluster.abilities().runs_in_parallel && !first.system.is_in_process();
    runs_in_parallel && !settings.batch.keep_all && !settings.verify
}
