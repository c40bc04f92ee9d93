//! Batch whose runs follow each other, each with a folder.

use tribunal_reports::partition_totals;

use super::RunningBatch;
use crate::exit::{Exit, Failure};
use crate::interrupts::InterruptCounter;
use crate::progress::BatchPosition;
use crate::run::attempt;
use crate::threshold;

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
            let exit = match self.perform_one(number) {
                Ok(exit) => exit,
                Err(failure) => return Some(failure),
            };
            self.exit = Some(self.exit.map_or(exit, |worst| worst.merge(exit)));
            if exit == Exit::Interrupted {
                return None;
            }
            self.mark_evaluated(number + 1);
        }
        None
    }

    /// Performs one run, or uses its result if an earlier process made it. Returns the run's exit
    /// after applying `--fail-on`.
    fn perform_one(&mut self, number: u64) -> Result<Exit, Failure> {
        if let Some(line) = self.recorded.remove(&number) {
            let is_missed = !line.missed_thresholds.is_empty();
            let exit = self.adopt(line);
            return Ok(self.count_if_failed(exit, is_missed));
        }
        let settled = self.series.settle(number, &self.cli.store)?;
        let position =
            BatchPosition { number: number + 1, of: self.series.count, failed: self.failed };
        let done = attempt(&self.cli.store, settled, Some(position))?;
        let exit = done.exit();
        if self.is_continuable && exit != Exit::Interrupted {
            self.tallies.partitions.add(&partition_totals(&done.trial, &done.record));
        }
        self.store_run(number, &done);
        // End the batch, because a problem of the machine would affect the next seed as well.
        if let Some(failure) = done.failure.filter(|it| it.exit == Exit::Environment) {
            return Err(failure);
        }
        Ok(self.count_if_failed(exit, threshold::is_missed(&done.trial)))
    }
}
