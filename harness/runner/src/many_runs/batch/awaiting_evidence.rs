//! Runs of a sequential batch that await the evidence of later runs.
//!
//! A live run cannot be made again, so such a run keeps its folder and gets no log line until the
//! batch knows its verdict. No file ever calls it *valid* before the evidence exists.

use serde::{Deserialize, Serialize};
use tribunal_engine::{RunFolder, StoreError, leave_gates_to_batch};
use tribunal_history::{GateKind, RunLine};

use super::RunningBatch;
use super::tallies::Tallies;
use crate::one_run::run::FinishedRun;
use crate::one_run::settings::FullStatus;
use crate::one_run::store::report_name;

/// Largest number of runs that wait. Beyond it the oldest is *unknown*, so that a long batch that
/// tests nothing fails early and does not fill the disk.
const WAITING_MAX: usize = 20;

/// Run that only shared gates keep from being *valid*.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct AwaitingEvidence {
    /// Number in the batch, counted from 0.
    pub(super) number: u64,
    /// These gates.
    lacks: Vec<GateKind>,
    /// Log line for the case that the run stays *unknown*.
    line: RunLine,
    /// Suggested next command for that case.
    step: String,
}

impl AwaitingEvidence {
    /// Whether the run missed a threshold, so that it fails whatever its verdict will be.
    pub(super) fn is_missed(&self) -> bool {
        !self.line.missed_thresholds.is_empty()
    }

    fn has_evidence(&self, tallies: &Tallies) -> bool {
        self.lacks.iter().all(|gate| tallies.evidence.is_met(gate))
    }
}

impl RunningBatch<'_> {
    /// Adds a run to those that wait.
    pub(super) fn wait_for_evidence(&mut self, number: u64, done: &FinishedRun) {
        let failed = done.trial.gates.iter().filter(|gate| gate.passed == Some(false));
        let lacks: Vec<_> = failed.map(|gate| gate.kind()).collect();
        let (line, step) = self.line_and_step(number, done);
        let run = AwaitingEvidence { number, lacks, line, step };
        if !run.has_evidence(&self.tallies) && number + 1 < self.series.count {
            self.announce(number, &run.line, "(waits for the evidence of later runs)");
        }
        self.waiting.push(run);
    }

    /// Stores the waiting runs whose gates other runs have passed, and those beyond the limit.
    pub(super) fn settle_waiting(&mut self) {
        while let Some(at) = self.waiting.iter().position(|run| run.has_evidence(&self.tallies)) {
            self.settle(at);
        }
        while self.waiting.len() > WAITING_MAX {
            self.settle(0);
        }
    }

    /// After the last run of this process, the runs that still wait are *unknown*. If another
    /// process may continue the batch, they are only shown as that, and wait in the checkpoint.
    pub(super) fn end_waiting(&mut self) {
        if self.is_final() {
            while !self.waiting.is_empty() {
                self.settle(0);
            }
            if self.is_over {
                self.mark_evaluated(self.done);
            }
        }
        for run in std::mem::take(&mut self.waiting) {
            self.list(run.line);
        }
        self.batch.runs.sort_by_key(|run| run.line.seed.0);
    }

    /// Stores and counts the waiting run at this position.
    fn settle(&mut self, at: usize) {
        let run = self.waiting.remove(at);
        if let Some(status) = self.count_recorded(run.number) {
            return self.merge_status(status);
        }
        let passed = run.has_evidence(&self.tallies).then(|| self.pass(&run)).transpose();
        let passed = passed.unwrap_or_else(|error| {
            self.context.say(format!("warning: {} stays unknown: {error}", run.line.run_id));
            None
        });
        let (line, step) = passed.unwrap_or((run.line, run.step));
        let full_status = FullStatus::of_line(&line);
        self.store_run(run.number, (line, step));
        let status = self.count_if_failed(full_status);
        self.merge_status(status);
    }

    /// Gives a stored run the verdict that it has in the batch. Returns its new line and step.
    fn pass(&self, run: &AwaitingEvidence) -> Result<(RunLine, String), StoreError> {
        let folder = RunFolder::find(&self.context.store, &run.line.run_id)?;
        let mut trial = folder.trial()?;
        leave_gates_to_batch(&mut trial);
        let done = FinishedRun {
            report: folder.path().join(report_name(&trial)),
            record: folder.shown_record(&trial)?.0,
            trial,
            folder,
            trace: None,
            unsaved: None,
            failure: None,
            unverified: None,
            took: run.line.duration,
            unrecovered: None,
        };
        done.write_again()?;
        Ok(self.line_and_step(run.number, &done))
    }
}
