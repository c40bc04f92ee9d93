//! Simulates a failing run again without one fault or message, to see whether the violation stays.

use std::sync::atomic::{AtomicU32, Ordering};

use tribunal_checkers::Checker;
use tribunal_engine::{KeyEvents, counterexample_key};
use tribunal_history::{
    Finding, Message, MessageFate, Nanos, Phase, Record, Removal, Removed, RunPlan, RunState,
    Trial, Value, Verdict,
};
use tribunal_reports::first_violation;

use super::{BUDGET, checker_of};
use crate::one_run::plan::PreparedTest;
use crate::one_run::plan::recorded::{record_plan, until};
use crate::one_run::run::sim;

/// Number of simulated events after which no further experiment starts.
const EVENTS_MAX: u64 = 1_500_000;
/// Largest number of operations in a run that is examined.
const OPERATIONS_MAX: usize = 50_000;
/// Largest number of faults that are left out, and of messages.
const PARTS_MAX: usize = 12;

/// Results of the experiments for the violation that the report shows first. Empty if the run is
/// too long, or if its recorded operations and faults do not repeat the violation.
pub(crate) fn removals(
    prepared: &PreparedTest,
    trial: &Trial,
    record: &Record,
    interrupts: &AtomicU32,
) -> Vec<Removal> {
    let Some((mut experiments, plan)) = Experiments::new(prepared, trial, record, interrupts)
    else {
        return Vec::new();
    };
    let Some((true, trace)) = experiments.simulate(&plan, None) else { return Vec::new() };
    let mut removals = experiments.without_faults(plan.clone());
    removals.extend(experiments.without_messages(&plan, trace, record));
    removals
}

struct Experiments<'a> {
    prepared: PreparedTest,
    finding: &'a Finding,
    checker: Option<Box<dyn Checker>>,
    /// Key of the counterexample.
    key: Option<Value>,
    /// Number of events that were simulated.
    events: u64,
    interrupts: &'a AtomicU32,
    interrupts_before: u32,
}

impl<'a> Experiments<'a> {
    /// Also returns the plan with the recorded operations and faults until the violation.
    fn new(
        prepared: &PreparedTest,
        trial: &'a Trial,
        record: &Record,
        interrupts: &'a AtomicU32,
    ) -> Option<(Experiments<'a>, RunPlan)> {
        let is_suited =
            trial.state == RunState::Finished && record.history.len() / 2 <= OPERATIONS_MAX;
        let finding = first_violation(trial)
            .filter(|it| is_suited && it.anomaly != tribunal_engine::PROGRESS)?;
        let load = trial.phases.iter().find(|span| span.phase == Phase::Load)?.began;
        let mut plan = record_plan(&prepared.run_plan(), record, &trial.phases)?;
        if let Some(at) = finding.at {
            plan = until(
                &plan,
                (at.since(load) + plan.settings.operation_timeout).min(plan.settings.time_limit),
            );
        }
        let experiments = Experiments {
            // A recorded plan already ends where the run ended.
            prepared: PreparedTest { stop_on_violation: false, ..prepared.clone() },
            finding,
            checker: checker_of(finding, prepared),
            key: counterexample_key(finding, &record.history),
            events: 0,
            interrupts,
            interrupts_before: interrupts.load(Ordering::Relaxed),
        };
        Some((experiments, plan))
    }

    /// Leaves out all faults, then one after the other, the latest first. A fault that is not
    /// needed stays out: otherwise two faults of which one suffices would both seem unnecessary.
    fn without_faults(&mut self, mut plan: RunPlan) -> Vec<Removal> {
        let mut calm = plan.clone();
        let faults = std::mem::take(&mut calm.faults);
        let Some((stays, _)) = faults.first().and_then(|_| self.simulate(&calm, None)) else {
            return Vec::new();
        };
        let mut removals = vec![Removal { removed: Removed::AllFaults, violation_stays: stays }];
        for fault in faults.iter().rev().take(if stays { 0 } else { PARTS_MAX }) {
            let mut candidate = plan.clone();
            candidate.faults.retain(|it| it.id != fault.id);
            let Some((violation_stays, _)) = self.simulate(&candidate, None) else { break };
            removals.push(Removal { removed: Removed::Fault(fault.id), violation_stays });
            if violation_stays {
                plan = candidate;
            }
        }
        removals
    }

    /// Withholds each of the last messages that arrived at nodes from other nodes, one at a time.
    fn without_messages(&mut self, plan: &RunPlan, trace: u64, record: &Record) -> Vec<Removal> {
        let messages = record.messages.iter().flat_map(|it| it.messages.iter().enumerate());
        let counts = |(_, it): &(usize, &Message)| {
            it.from.is_some() && it.to.is_some() && it.fate == MessageFate::Came
        };
        let mut removals = Vec::new();
        for (position, message) in messages.rev().filter(counts).take(PARTS_MAX) {
            let Some((violation_stays, other)) = self.simulate(plan, Some(message)) else { break };
            // An equal trace shows that the recorded plan does not send this message.
            if other != trace {
                removals
                    .push(Removal { removed: Removed::Message(position as u32), violation_stays });
            }
        }
        removals
    }

    /// Whether the plan has the violation, and the digest of its events. `None` if the budget is
    /// used up, after an interrupt, or if the checker cannot decide.
    fn simulate(&mut self, plan: &RunPlan, withheld: Option<&Message>) -> Option<(bool, u64)> {
        let is_interrupted = || self.interrupts.load(Ordering::Relaxed) > self.interrupts_before;
        if self.events >= EVENTS_MAX || is_interrupted() {
            return None;
        }
        self.prepared.set_run_plan(plan);
        let (output, details) =
            sim::simulate_without(&self.prepared, withheld.cloned(), self.interrupts);
        if is_interrupted() {
            return None;
        }
        self.events += details.events;
        let history = &output.record.history;
        let findings = match (&self.checker, &self.key) {
            (None, _) => output.findings,
            (Some(checker), None) => checker.check(&output.record, &BUDGET),
            (Some(checker), Some(key)) => {
                let record = KeyEvents::new(key, history).record()?;
                checker.check(&record, &BUDGET)
            }
        };
        let stays = findings.iter().any(|it| self.is_same(it, plan.settings.operation_timeout));
        let ran_out =
            |it: &Finding| it.verdict == Verdict::Unknown && it.cost.states >= BUDGET.states;
        (stays || !findings.iter().any(ran_out)).then(|| (stays, details.trace.hash()))
    }

    /// Whether a finding is the examined violation: the same anomaly at about the same time.
    fn is_same(&self, other: &Finding, tolerance: Nanos) -> bool {
        let this = self.finding;
        let is_near = |(a, b): (Nanos, Nanos)| a.since(b).max(b.since(a)) <= tolerance;
        (other.verdict, &other.checker, &other.anomaly)
            == (this.verdict, &this.checker, &this.anomaly)
            && this.at.zip(other.at).is_none_or(is_near)
    }
}
