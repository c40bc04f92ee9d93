//! Tests whether candidates fail in the same way: by simulations, or by live runs.

mod live_runs;
mod simulations;

pub(super) use live_runs::{LiveRuns, failure_in};
pub(super) use simulations::Simulations;

use std::collections::BTreeMap;

use tribunal_history::{
    FaultId, FaultRecord, Finding, Nanos, NodeEvent, NodeId, NodeState, Phase, PhaseSpan, Record,
    RunPlan, WitnessRole,
};

use super::budget::Budget;
use crate::one_run::run::Violation;

/// Ticket of a run that has ended, with `None` unless it failed in the same way.
pub(super) type Answer = (u64, Option<FailedRun>);

/// Performs candidates with real programs, several at a time.
pub(super) trait Oracle {
    /// Whether another run may start now. Always true if none is awaited.
    fn has_room(&mut self) -> bool;

    fn start(&mut self, ticket: u64, candidate: &RunPlan);

    /// The next run that ends; `None` after a short time without one.
    ///
    /// # Errors
    /// If no further run can be made.
    fn wait(&mut self) -> Result<Option<Answer>, Stopped>;

    /// Ends a run without an answer, unless it has ended.
    fn cancel(&mut self, ticket: u64);

    /// Learns which candidates may still become the result.
    fn keep_examples(&mut self, is_kept: &dyn Fn(&RunPlan) -> bool);

    /// See [`Budget::spent`].
    fn spent(&self) -> f64;
}

/// The time is up, the user has interrupted, or the machine fails.
pub(super) struct Stopped;

/// Times and targets of a run that failed.
#[derive(Clone, Debug, Default)]
pub(super) struct FailedRun {
    /// Start of the load in the history.
    pub(super) load: Nanos,
    /// Time of the failure since the start of the load.
    pub(super) at: Option<Nanos>,
    /// Installed faults, each with its start since the start of the load, in this order.
    pub(super) faults: Vec<(Nanos, FaultRecord)>,
    /// Times of the operations of the counterexample, since the start of the load.
    pub(super) moments: Vec<Nanos>,
    /// Nodes that gave an illegal answer, or crashed.
    pub(super) accused: Vec<NodeId>,
}

pub(super) fn load_start(phases: &[PhaseSpan]) -> Nanos {
    phases.iter().find(|span| span.phase == Phase::Load).map_or(Nanos::ZERO, |span| span.began)
}

impl FailedRun {
    pub(super) fn new(at: Option<Nanos>, record: &Record, phases: &[PhaseSpan]) -> FailedRun {
        let load = load_start(phases);
        let mut faults: Vec<(Nanos, FaultRecord)> = Vec::new();
        for fault in &record.faults {
            let Some(installed) = fault.installed else { continue };
            // A command acts while it runs, and is installed only at its end.
            let is_own = record.test().spec(&fault.planned).own_name().is_some();
            let start = fault.begun.filter(|_| is_own).unwrap_or(installed).since(load);
            faults.insert(faults.partition_point(|it| it.0 <= start), (start, fault.clone()));
        }
        FailedRun { load, at, faults, ..FailedRun::default() }
    }

    /// As [`FailedRun::new`], with the times and the nodes of a violation.
    pub(super) fn of(finding: &Finding, record: &Record, phases: &[PhaseSpan]) -> FailedRun {
        let (load, history) = (load_start(phases), &record.history);
        let mut failed = FailedRun::new(finding.at.map(|at| at.since(load)), record, phases);
        for operation in finding.witness.iter().flat_map(|it| &it.operations) {
            failed.moments.push(operation.completed.unwrap_or(operation.invoked).since(load));
            if operation.role == WitnessRole::Refused {
                let answering = history.position_of(operation.index).and_then(|invoked| {
                    let mut later = history.events().iter().zip(0..).skip(invoked as usize + 1);
                    history.answered_by(later.find(|(it, _)| it.process == operation.process)?.1)
                });
                failed.accused.extend(answering.or(operation.node));
            }
        }
        for event in &record.node_events {
            if let NodeEvent::State { time, node, state: NodeState::Down, asked: false, .. } = event
                && finding.at == Some(*time)
            {
                failed.accused.push(*node);
            }
        }
        failed
    }

    /// Time from which the delay of a fault after this one counts.
    pub(super) fn installed(&self, id: FaultId) -> Option<Nanos> {
        let (start, fault) = self.fault(id)?;
        Some(fault.installed.map_or(*start, |it| it.since(self.load)))
    }

    /// Start and record of a fault, if it was installed.
    pub(super) fn fault(&self, id: FaultId) -> Option<&(Nanos, FaultRecord)> {
        self.faults.iter().find(|(_, fault)| fault.planned.id == id)
    }
}

/// Goal and counts that both oracles have.
pub(super) struct Effort {
    pub(super) budget: Budget,
    /// Failure that the candidates must show.
    pub(super) target: Violation,
    pub(super) runs: u64,
    /// Titles of other failures, with the number of runs that showed them.
    pub(super) others: BTreeMap<String, u64>,
}

impl Effort {
    pub(super) fn new(budget: Budget, target: Violation) -> Effort {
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
