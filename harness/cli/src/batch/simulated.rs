//! Batch of simulations: they run in parallel, and runs that pass leave no folder.
//!
//! Runs end in any order but are evaluated in order of their seeds, so the result does not depend
//! on the number of jobs: the first reported failure has the lowest seed.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Condvar, Mutex, PoisonError};

use tribunal_engine::{PassedLine, RunLog};
use tribunal_reports::Passed;

use super::series::Series;
use super::tallies::Tallies;
use super::{RunningBatch, Unsaved};
use crate::exit::{Exit, Failure};
use crate::interrupts::InterruptCounter;
use crate::progress::{BatchPosition, SimBar};
use crate::record;
use crate::run::{
    BatchArgs, FailOn, SimSummary, after_fail_on, attempt, counted_exit, sim_summary,
};

/// Largest value of `--jobs`.
const JOBS_MAX: i64 = 1_024;
/// Largest number of runs that may start before the next one in order is evaluated. Limits memory,
/// which contains the results of finished runs until all earlier runs are evaluated.
const AHEAD_MAX: u64 = 4_096;

/// Number of simulations to run in parallel.
///
/// # Errors
/// If `--jobs` is out of range.
pub(super) fn jobs(args: &BatchArgs) -> Result<u64, Failure> {
    let cores = || std::thread::available_parallelism().map_or(1, |cores| cores.get() as i64);
    let jobs = args.jobs.unwrap_or_else(cores);
    if (1..=JOBS_MAX).contains(&jobs) {
        return Ok(jobs as u64);
    }
    let message = format!("--jobs {jobs} is out of range");
    Err(Failure::new(Exit::Usage, message, format!("give a whole number from 1 to {JOBS_MAX}")))
}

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
    store: &'a std::path::Path,
    interrupt_counter: &'a InterruptCounter,
    measures_partitions: bool,
    fail_on: &'a [FailOn],
    /// Whether a run with this exit, after applying `--fail-on`, ends the batch.
    ends_batch: &'a (dyn Fn(Exit) -> bool + Sync),
}

impl Worker<'_> {
    fn work(&self, results: &Sender<SummaryResult>) {
        while let Some(number) = self.queue.next() {
            if self.interrupt_counter.is_interrupted() {
                return self.queue.end_at(0);
            }
            let settled = self.series.settle(number, self.store);
            let summary = settled.map(|settled| {
                sim_summary(&settled, self.measures_partitions, self.interrupt_counter.interrupts())
            });
            let exit = summary.as_ref().map(|it| counted_exit(it.exit, it.is_missed, self.fail_on));
            if exit.map_or(true, self.ends_batch) {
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
        let (keep_going, fail_on) = (self.args.batch.keep_going, &self.args.fail_on);
        let ends_batch = |exit| exit == Exit::Interrupted || exit != Exit::Valid && !keep_going;
        let series = self.series.clone();
        let (sender, results) = channel();
        let store = &self.cli.store;
        std::thread::scope(|scope| {
            for _ in 0..jobs.min(series.count) {
                let sender = sender.clone();
                let worker = Worker {
                    queue: &queue,
                    series: &series,
                    store,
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
            fatal
        })
    }

    /// Evaluates the results in order of the runs, until one ends the batch.
    fn evaluate_in_order(
        &mut self,
        queue: &RunQueue,
        results: &Receiver<SummaryResult>,
        ends_batch: &dyn Fn(Exit) -> bool,
    ) -> Option<Failure> {
        let bar = SimBar::new(self.series.count);
        let (mut waiting, mut next_number) = (BTreeMap::new(), self.done);
        for (number, summary) in results {
            waiting.insert(number, summary);
            while let Some(summary) = waiting.remove(&next_number) {
                let exit = match summary
                    .and_then(|sim_summary| self.evaluate(next_number, &sim_summary, &bar))
                {
                    Ok(exit) => exit,
                    Err(failure) => return Some(failure),
                };
                next_number += 1;
                if exit != Exit::Interrupted {
                    self.mark_evaluated(next_number);
                }
                queue.advance();
                bar.update(next_number, self.failed, self.tallies.lasted());
                if ends_batch(exit) {
                    return None;
                }
            }
        }
        None
    }

    /// Counts a run that passed. Simulates a failed run again, this time with a folder for its
    /// results, unless an earlier process has already done so.
    fn evaluate(
        &mut self,
        number: u64,
        summary: &SimSummary,
        bar: &SimBar,
    ) -> Result<Exit, Failure> {
        if summary.exit == Exit::Interrupted {
            return Ok(Exit::Interrupted);
        }
        self.tallies.add(summary);
        if summary.exit == Exit::Valid {
            self.tallies.pass(summary);
            self.exit = Some(self.exit.map_or(Exit::Valid, |worst| worst.merge(Exit::Valid)));
            return Ok(Exit::Valid);
        }
        if let Some(line) = self.recorded.remove(&number) {
            let exit = self.adopt(line).merge(summary.exit);
            let exit = self.count_if_failed(exit, summary.is_missed);
            self.exit = Some(self.exit.map_or(exit, |worst| worst.merge(exit)));
            return Ok(exit);
        }
        let mut settled = self.series.settle(number, &self.cli.store)?;
        settled.shares_gates = summary.exit == Exit::Threshold;
        let position =
            BatchPosition { number: number + 1, of: self.series.count, failed: self.failed };
        let done = attempt(&self.cli.store, settled, Some(position))?;
        if let Some(message) = summary.contradiction(&done) {
            return Err(Failure::new(Exit::Bug, message, "please report it with the run's folder"));
        }
        bar.suspend(|| self.store_run(number, &done));
        // Merge the exits of both simulations, because the checkers may have had less time in
        // either. Only the second includes write errors.
        let exit = match done.exit() {
            Exit::Interrupted => Exit::Interrupted,
            exit => exit.merge(summary.exit),
        };
        let exit = self.count_if_failed(exit, summary.is_missed);
        self.exit = Some(self.exit.map_or(exit, |worst| worst.merge(exit)));
        Ok(exit)
    }

    /// Adds the totals and the coverage of all runs to the batch.
    pub(super) fn conclude_simulated(&mut self) {
        let tallies: &Tallies = &self.tallies;
        self.batch.passed = tallies.passed(self.took());
        self.batch.coverage = tallies.coverage(self.marks);
        let is_missing = self.batch.coverage.iter().any(|row| row.passed == Some(false));
        if let Some(exit) = self.exit.filter(|_| is_missing) {
            let unknown = after_fail_on(Exit::Unknown, &self.args.fail_on);
            self.exit = Some(exit.merge(unknown));
        }
        let note = format!("digest of all traces {:016x}", tallies.digest());
        self.batch.notes.extend(tallies.convergence());
        self.batch.notes.push(note);
        self.batch.expected = tallies.expected().collect();
        // If another process may continue the batch, log the totals only when all runs are done, so
        // that no run is counted twice.
        if !self.is_continuable || self.is_over {
            self.log_passed_runs();
        }
    }
}

impl RunningBatch<'_> {
    /// Stores one log line for all runs that passed, from which `tribunal index` counts them.
    fn log_passed_runs(&mut self) {
        let Passed { runs, operations, faults, took } = self.batch.passed;
        let missed = self.batch.coverage.iter().filter(|row| row.passed == Some(false));
        let line = PassedLine {
            tribunal_passed: PassedLine::VERSION,
            batch: self.id.clone(),
            runs,
            operations,
            faults,
            took,
            missed: missed.cloned().collect(),
        };
        let log = RunLog::of(&self.cli.store);
        // An earlier process may have been killed after it stored this line.
        let is_logged = self.is_continuable
            && log.read_passed().is_ok_and(|lines| lines.iter().any(|it| it.batch == self.id));
        if runs > 0 && !is_logged && !record::append_passed(&self.cli.store, &line) {
            self.unsaved = Some(Unsaved::Lines);
        }
    }
}

/// Whether the runs of a batch are performed in parallel: they are simulations, and neither
/// `--keep-all` nor `--verify` is given.
pub(super) fn runs_in_parallel(args: &crate::run::RunArgs, first: &crate::plan::Settled) -> bool {
    let is_sim = first.plan.cluster == crate::clusters::SIM && !first.system.is_in_process();
    is_sim && !args.batch.keep_all && !args.verify
}
