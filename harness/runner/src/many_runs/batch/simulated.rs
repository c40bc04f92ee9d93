//! Batch of simulations: they run in parallel, and runs that pass leave no folder.
//!
//! Runs end in any order but are evaluated in order of their seeds, so the result does not depend
//! on the number of jobs: the first reported failure has the lowest seed.

use tribunal_history::Status;

use super::RunningBatch;
use super::tallies::Tallies;
use crate::failure::Failure;
use crate::many_runs::parallel::{Flow, Work};
use crate::observer::interrupts::InterruptCounter;
use crate::observer::{Activity, BatchPosition};
use crate::one_run::plan::{PreparedTest, Purpose};
use crate::one_run::run::{SimSummary, attempt, sim_summary};
use crate::one_run::settings::{FullStatus, Settings};

impl RunningBatch<'_> {
    /// Simulates the runs, `jobs` at a time.
    ///
    /// # Errors
    /// If the batch cannot go on.
    pub(super) fn simulate_in_parallel(
        &mut self,
        stop: &InterruptCounter,
        jobs: u64,
    ) -> Result<(), Failure> {
        let RunningBatch { context, settings, .. } = *self;
        let series = self.series.clone();
        // Only the page of a campaign shows them, and they take time.
        let measures_partitions = self.is_continuable;
        let ends_batch = |status| {
            status == Status::Interrupted || status != Status::Valid && !settings.batch.keep_going
        };
        let work = Work {
            numbers: self.done..if self.is_over { self.done } else { series.count },
            jobs,
            stop,
            perform: &|number| {
                let prepared = series.prepare(number, context)?;
                Ok(sim_summary(&prepared, measures_partitions, stop.interrupts()))
            },
            is_last: &|summary: &Result<SimSummary, Failure>| match summary {
                Ok(it) => ends_batch(FullStatus::of_summary(it).counted(&settings.fail_on)),
                Err(_) => true,
            },
        };
        self.show_progress(self.done);
        let result = work.count_in_order(&mut |number, summary| {
            let status = self.evaluate(number, &summary?)?;
            if status != Status::Interrupted {
                self.mark_evaluated(number + 1);
            }
            self.show_progress(number + 1);
            Ok(if ends_batch(status) { Flow::Stop } else { Flow::GoOn })
        });
        context.observer.activity(Activity::Ended);
        result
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
        prepared.purpose = Purpose::Batch(position);
        let done = attempt(prepared, self.settings)?;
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
