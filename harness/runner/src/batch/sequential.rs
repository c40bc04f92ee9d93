//! Batch whose runs follow each other, each with a folder.

use tribunal_history::Status;
use tribunal_reports::partition_totals;

use super::RunningBatch;
use crate::failure::Failure;
use crate::interrupts::InterruptCounter;
use crate::observer::BatchPosition;
use crate::run::{attempt, threshold};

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
            self.status = Some(self.status.map_or(status, |worst| worst.merge(status)));
            if status == Status::Interrupted {
                return None;
            }
            self.mark_evaluated(number + 1);
        }
        None
    }

    /// Performs one run, or uses its result if an earlier process made it. Returns the run's status
    /// after applying `--fail-on`.
    fn perform_one(&mut self, number: u64) -> Result<Status, Failure> {
        if let Some(line) = self.recorded.remove(&number) {
            let is_missed = !line.missed_thresholds.is_empty();
            let status = self.adopt(line);
            return Ok(self.count_if_failed(status, is_missed));
        }
        let prepared = self.series.prepare(number, self.context)?;
        let position =
            BatchPosition { number: number + 1, of: self.series.count, failed: self.failed };
        let done = attempt(prepared, Some(position))?;
        let status = done.status();
        if self.is_continuable && status != Status::Interrupted {
            self.tallies.partitions.add(&partition_totals(&done.trial, &done.record));
        }
        self.store_run(number, &done);
        // End the batch, because a problem of the machine would affect the next seed as well.
        if let Some(failure) = done.failure.filter(|it| it.status == Status::Environment) {
            return Err(failure);
        }
        Ok(self.count_if_failed(status, threshold::is_missed(&done.trial)))
    }
}
