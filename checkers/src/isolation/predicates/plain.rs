//! Checks of the plain transactions that one choice of versions gives.

use tribunal_history::{Finding, ValueId};

use super::derive::Derived;
use super::schedule::Schedule;
use crate::isolation::Isolation;
use crate::isolation::decide::{Analysis, Meter, Obstacle, STEP_BYTES};
use crate::isolation::execution::Execution;
use crate::isolation::finding::{self, Judged};
use crate::isolation::groups::NONE;
use crate::isolation::replay::replay;

/// Checker of derived steps.
#[derive(Clone, Copy)]
pub(super) struct Plain<'a> {
    pub checker: &'a Isolation,
    pub derived: &'a Derived<'a>,
    pub meter: &'a Meter<'a>,
    /// States for each key.
    pub states: u64,
}

impl Plain<'_> {
    /// Calls `work` with the plain transactions of these choices. Their memory is free afterwards.
    fn analysed<T>(
        &self,
        choices: &[Option<ValueId>],
        work: impl FnOnce(&Analysis<'_>) -> Result<T, Obstacle>,
    ) -> Result<T, Obstacle> {
        let (meter, bytes) = (self.meter, self.meter.bytes.get());
        let all = self.derived.transactions(choices);
        meter.reserve(all.steps.len() as u64 * STEP_BYTES)?;
        meter.states_max.set(self.states);
        let result = Analysis::of_transactions(self.checker, all, meter).and_then(|it| work(&it));
        meter.bytes.set(bytes);
        result
    }

    /// Adds the violations under these choices whose names are new.
    pub(super) fn judge(
        &self,
        choices: &[Option<ValueId>],
        judged: &mut Judged,
    ) -> Result<(), Obstacle> {
        let mut new = Judged::default();
        let result =
            self.analysed(choices, |it| finding::judge(it, self.checker, self.meter, &mut new));
        let is_new = |it: &Finding| judged.findings.iter().all(|old| old.anomaly != it.anomaly);
        new.findings.retain(is_new);
        judged.findings.append(&mut new.findings);
        (judged.committed, judged.cost) = (new.committed, new.cost);
        result
    }

    pub(super) fn holds(&self, choices: &[Option<ValueId>]) -> Result<bool, Obstacle> {
        let level = self.checker.level;
        self.analysed(choices, |analysis| {
            // A check counts as much as a search through all its steps for every key.
            let all = &analysis.all;
            self.meter
                .visit((all.steps.len() as u64).saturating_mul(all.keys.len() as u64) / 64)?;
            let is_refuted = analysis.reads.anomalies.forbidden_by(level.base).next().is_some();
            Ok(!is_refuted && analysis.execution(level, self.meter)?.is_ok())
        })
    }

    /// Whether the replay confirms a schedule, which then is the evidence that the level holds.
    /// It may not, because the search ignores the promises about keys, the reads of a
    /// transaction's own writes, and what a process does after an unknown outcome.
    pub(super) fn accepts(
        &self,
        schedule: &Schedule,
        judged: &mut Judged,
    ) -> Result<bool, Obstacle> {
        self.analysed(&schedule.choices, |Analysis { all, reads, inference, .. }| {
            if reads.anomalies.forbidden_by(schedule.level.base).next().is_some() {
                return Ok(false);
            }
            let (mut commits, mut snapshots) = (Vec::new(), vec![NONE; all.calls.len()]);
            for &txn in schedule.turns.iter().filter(|txn| reads.committed[**txn as usize]) {
                match snapshots[txn as usize] {
                    NONE => snapshots[txn as usize] = commits.len() as u32,
                    _ => commits.push(txn),
                }
            }
            let execution = Execution { commits, snapshots, seen: &reads.source };
            match replay(all, (schedule.level, *inference), &execution, self.meter) {
                Err(Obstacle::Defect(_)) => return Ok(false),
                result => result?,
            }
            judged.committed = execution.commits.len() as u64;
            (judged.cost.operations, judged.cost.keys) = (all.len().into(), all.keys.len() as u64);
            Ok(true)
        })
    }
}
