//! Batch whose runs follow each other, each with a folder.

use tribunal_history::Status;
use tribunal_reports::partition_totals;

use super::RunningBatch;
use crate::evidence::counted_gates;
use crate::failure::Failure;
use crate::observer::BatchPosition;
use crate::observer::interrupts::InterruptCounter;
use crate::run::attempt_with;
use crate::settings::FullStatus;

impl RunningBatch<'_> {
    /// Performs the runs one after the other, until all are done or one of them ends the batch.
    /// Returns the error that ended the batch, if there was one.
    pub(super) fn run_sequentially(
        &mut self,
        interrupt_counter: &InterruptCounter,
    ) -> Option<Failure> {
        for number in self.done..self.series.count {
            if interrupt_counter.is_interrupted() || self.is_over {
                return None;
            }
            let status = match self.perform_one(number) {
                Ok(status) => status,
                Err(failure) => return Some(failure),
            };
            self.merge_status(status);
            if status == Status::Interrupted {
                return None;
            }
            self.tallies.evidence.add_gates(&std::mem::take(&mut self.last_gates));
            self.settle_waiting();
            self.mark_evaluated(number + 1);
        }
        None
    }

    /// Performs one run, or uses its result if an earlier process made it. Returns the run's status
    /// after applying `--fail-on`. A thin run is *valid* for now.
    fn perform_one(&mut self, number: u64) -> Result<Status, Failure> {
        if let Some(status) = self.count_recorded(number) {
            return Ok(status);
        }
        let prepared = self.series.prepare(number, self.context)?;
        let position =
            BatchPosition { number: number + 1, of: self.series.count, failed: self.failed };
        let done = attempt_with(prepared, Some(position), self.settings)?;
        let (status, in_batch) = (done.status(), done.status_in_batch());
        // Write the gates before the log line, from which another process may continue.
        self.last_gates = counted_gates(&done.trial.gates, done.status_apart_in_batch());
        self.mark_evaluated(number);
        if self.is_continuable && status != Status::Interrupted {
            self.tallies.partitions.add(&partition_totals(&done.trial, &done.record));
        }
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
