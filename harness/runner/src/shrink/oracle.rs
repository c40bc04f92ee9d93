//! Tests whether candidates fail in the same way: by simulations, or by live runs.

mod live_runs;
mod simulations;

pub(super) use live_runs::{LiveRuns, failure_in};
pub(super) use simulations::Simulations;

use std::collections::BTreeMap;

use tribunal_history::{FaultId, FaultRecord, Nanos, Phase, PhaseSpan, Record, RunPlan};

use super::budget::Budget;
use crate::run::FailureKind;

/// Performs candidates.
pub(super) trait Oracle {
    /// Performs one run; `None` unless it fails in the same way.
    ///
    /// # Errors
    /// If no further run can be made.
    fn run(&mut self, candidate: &RunPlan) -> Result<Option<FailedRun>, Stopped>;

    /// Learns that a candidate will not be the result.
    fn forget(&mut self, _: &RunPlan) {}

    /// Whether a candidate has the same result in every run.
    fn is_exact(&self) -> bool;

    /// See [`Budget::spent`].
    fn spent(&self) -> f64;
}

/// The time is up, the user has interrupted, or the machine fails.
pub(super) struct Stopped;

/// Times and targets of a run that failed.
#[derive(Clone, Debug)]
pub(super) struct FailedRun {
    /// Time of the failure since the start of the load.
    pub(super) at: Option<Nanos>,
    /// Installed faults, each with its start since the start of the load, in this order.
    pub(super) faults: Vec<(Nanos, FaultRecord)>,
}

impl FailedRun {
    pub(super) fn new(at: Option<Nanos>, record: &Record, phases: &[PhaseSpan]) -> FailedRun {
        let load = phases.iter().find(|span| span.phase == Phase::Load);
        let load = load.map_or(Nanos::ZERO, |span| span.began);
        let mut faults: Vec<(Nanos, FaultRecord)> = Vec::new();
        for fault in &record.faults {
            let Some(start) = fault.installed.map(|at| at.since(load)) else { continue };
            faults.insert(faults.partition_point(|it| it.0 <= start), (start, fault.clone()));
        }
        FailedRun { at, faults }
    }

    /// Start and record of a fault, if it was installed.
    pub(super) fn fault(&self, id: FaultId) -> Option<&(Nanos, FaultRecord)> {
        self.faults.iter().find(|(_, fault)| fault.planned.id == id)
    }
}

/// Goal and counts that both oracles have.
pub(super) struct Effort {
    pub(super) budget: Budget,
    /// Kind of failure that the candidates must show.
    pub(super) target: FailureKind,
    pub(super) runs: u64,
    /// Other kinds of failure, with the number of runs that showed them.
    pub(super) others: BTreeMap<FailureKind, u64>,
}

impl Effort {
    pub(super) fn new(budget: Budget, target: FailureKind) -> Effort {
        Effort { budget, target, runs: 0, others: BTreeMap::new() }
    }
}

/// Number of runs that failed in the same way, and of all runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Count {
    pub(super) failed: u64,
    pub(super) tried: u64,
}

impl Count {
    pub(super) fn add(&mut self, has_failed: bool) {
        self.failed += u64::from(has_failed);
        self.tried += 1;
    }
}
