//! Judges a batch as a whole: the gates that its runs share, and its own thresholds.

use tribunal_engine::{PassedLine, RunLog};
use tribunal_history::{Check, GateKind, Status};
use tribunal_reports::Passed;

use super::{RunningBatch, Unsaved};
use crate::one_run::run::run_log;
use crate::one_run::settings::FullStatus;

impl RunningBatch<'_> {
    /// Adds the coverage of all runs and the thresholds to the batch and to its status.
    pub(super) fn judge_together(&mut self) {
        let mut rows = self.tallies.coverage(self.marks);
        let unknown = self.tallies.inconclusive();
        if rows.iter().any(|row| row.passed == Some(false)) {
            self.merge_status(FullStatus::of(Status::Unknown).counted(&self.settings.fail_on));
            if self.tallies.passes() > 0 && unknown == self.done {
                rows.push(GateKind::Conclusive.check(false, format!("none of {unknown}"), ""));
            }
        }
        let mut is_missed = false;
        for threshold in self.series.thresholds.iter().filter(|_| self.is_over) {
            let row = threshold.check_batch(unknown, self.done);
            is_missed |= row.passed == Some(false);
            rows.push(Check { name: GateKind::Threshold(row.name).to_string(), ..row });
        }
        if is_missed {
            self.merge_status(Status::Threshold);
        }
        rows.extend(self.tallies.assertions.summary());
        rows.extend(self.tallies.assertion_notes.iter().cloned());
        rows.extend(self.tallies.assertions.rows());
        self.batch.coverage = rows;
        // Log the totals only once, so that no run is counted twice.
        if self.is_final() && (self.batch.passed.runs > 0 || is_missed) {
            self.log_totals();
        }
    }

    /// Stores one log line with the passed simulations and the missed coverage, for `index`.
    fn log_totals(&mut self) {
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
        let log = RunLog::of(&self.context.store);
        // An earlier process may have been killed after it stored this line.
        let is_logged = self.is_continuable
            && log.read_passed().is_ok_and(|lines| lines.iter().any(|it| it.batch == self.id));
        if !is_logged && !run_log::append_passed(self.context, &line) {
            self.unsaved = Some(Unsaved::Lines);
        }
    }
}
