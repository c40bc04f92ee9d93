//! Performs and counts the runs of a regression test.

use std::collections::BTreeSet;

use tribunal_history::{
    Check, EventKind, GateKind, Record, RunLine, RunResult, RunState, Status, Trial, Verdict, View,
};
use tribunal_reports::known::ListedFinding;

use super::conditions;
use crate::failure::Failure;
use crate::many_runs::evidence::{Evidence, Policy};
use crate::many_runs::parallel::{Flow, Outcome, Proposal, Series};
use crate::observer::BatchPosition;
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::clusters::abilities;
use crate::one_run::context::Context;
use crate::one_run::environment::wall_clock;
use crate::one_run::plan::regression_file::Regression;
use crate::one_run::plan::{PreparedTest, Purpose};
use crate::one_run::run::known::unsearched;
use crate::one_run::run::sim_summary::summarize;
use crate::one_run::run::world::WorldFile;
use crate::one_run::run::{FinishedRun, Repeated, SimSummary, repeat_simulation, run_log};
use crate::one_run::settings::Settings;

/// Runs so far.
#[derive(Default)]
pub(super) struct Runs {
    /// Number of runs that ended, including those of earlier hunts.
    pub(super) made: u64,
    needed: u64,
    pub(super) evidence: Evidence,
    /// Reason why the last inconclusive run has no verdict.
    doubt: String,
    /// Known findings of the runs.
    pub(super) known: Vec<ListedFinding>,
    /// The first run whose system did not recover, so that it may have hidden the failure. The test
    /// goes on, because another run may show that.
    pub(super) stuck: Option<KeptRun>,
    /// The run that ended the test early.
    pub(super) failed: Option<KeptRun>,
    /// Whether a run had a failover, if the test needs one.
    pub(super) had_failover: bool,
    /// Functions at which a run has held a thread, if the test needs such holds.
    pub(super) held_functions: BTreeSet<String>,
}

/// Run that keeps its folder, with its line in the store's log.
pub(crate) type KeptRun = (FinishedRun, RunLine);

/// Runs that repeat the plan of a test.
pub(super) struct Repetitions<'a> {
    pub(super) runs: &'a mut Runs,
    pub(super) file: &'a Regression,
    pub(super) prepared: &'a PreparedTest,
    pub(super) settings: &'a Settings,
    pub(super) stop: &'a InterruptCounter,
    /// Number of runs that are still wanted.
    pub(super) missing: &'a dyn Fn(&Runs) -> u64,
}

pub(super) fn keep(context: &Context, settings: &Settings, done: FinishedRun) -> KeptRun {
    let line = run_log::append_run(context, settings, &done);
    (done, line)
}

/// Whether a run ends its test.
pub(super) fn ends_test(result: &RunResult<'_>, trial: &Trial) -> bool {
    let status = result.status(View::APART);
    !matches!(status, Status::Valid | Status::Unknown | Status::Interrupted)
        || result.has_new_violation()
        // Runs without the known violation say nothing about what it hides.
        || status == Status::Unknown && unsearched(trial).is_some()
}

impl Series for Repetitions<'_> {
    type Tag = ();

    fn next(&mut self, uncounted: &[&()]) -> Option<Proposal<()>> {
        let running = uncounted.len() as u64;
        while running < (self.missing)(self.runs) && !self.stop.is_interrupted() {
            let before = self.runs.made.wrapping_add(running);
            let mut next = self.prepared.clone();
            let is_simulated = next.cluster.abilities().repeats_exactly;
            if is_simulated || next.cluster.is_virtual() {
                next.vary_seed(before);
            }
            if !is_simulated || self.needs_folder(&next) {
                let number = before.wrapping_add(1);
                let of = self.runs.needed.max(number);
                next.purpose = Purpose::Regression(BatchPosition { number, of, failed: 0 });
                return Some(((), Ok(next)));
            }
        }
        None
    }

    fn ended(&mut self, (): (), outcome: Outcome) -> Result<Flow, Failure> {
        let done = outcome?;
        let context = &self.prepared.context;
        let number = self.runs.made.wrapping_add(1);
        if ends_test(&done.result(), &done.trial) {
            self.runs.made = number;
            self.runs.failed = Some(keep(context, self.settings, done));
            return Ok(Flow::Stop);
        }
        // The next hunt repeats a run that was cut short.
        if !self.stop.is_interrupted() {
            let result = match summarize(self.prepared, &done.trial, &done.record) {
                run if run.is_stuck => "no recovery",
                run if run.is_known => "no new violation",
                _ => "no violation",
            };
            context.say(format!("[{number:>3}/{}]  {result}", self.runs.needed.max(number)));
            self.runs.had_failover |= self.file.head.failover && done.has_failover();
            if !self.file.head.held_functions.is_empty() {
                self.runs.held_functions.extend(WorldFile::held_functions(&done.folder));
            }
            let unmet = conditions::unmet(&self.file.head, &done);
            self.runs.add((self.file, self.prepared), &done.trial, &done.record, unmet);
        }
        self.runs.keep_if_stuck(self.prepared, self.settings, done);
        Ok(Flow::GoOn)
    }
}

impl Repetitions<'_> {
    /// Simulates a run without files, and counts it unless the test would keep it.
    fn needs_folder(&mut self, prepared: &PreparedTest) -> bool {
        let Repeated { trial, record, .. } = repeat_simulation(prepared, self.stop.interrupts());
        if self.stop.is_interrupted() {
            return false;
        }
        let is_first_stuck =
            self.runs.stuck.is_none() && summarize(prepared, &trial, &record).is_stuck;
        let is_kept = is_first_stuck || ends_test(&RunResult::of(&trial), &trial);
        if !is_kept {
            self.runs.add((self.file, prepared), &trial, &record, None);
        }
        is_kept
    }
}

impl Runs {
    /// Begins after `made` runs, so that simulations get new seeds.
    pub(super) fn after(made: u64, needed: u64) -> Runs {
        Runs { made, needed, ..Runs::default() }
    }

    /// Keeps the first stuck run, and removes every other run that does not end the test.
    pub(super) fn keep_if_stuck(
        &mut self,
        prepared: &PreparedTest,
        settings: &Settings,
        done: FinishedRun,
    ) {
        let context = &prepared.context;
        if self.stuck.is_none() && summarize(prepared, &done.trial, &done.record).is_stuck {
            self.stuck = Some(keep(context, settings, done));
        } else {
            done.discard(context);
        }
    }

    /// `unmet` is a condition of the failure that the run lacked.
    fn add(
        &mut self,
        (file, prepared): (&Regression, &PreparedTest),
        trial: &Trial,
        record: &Record,
        unmet: Option<String>,
    ) {
        self.made = self.made.wrapping_add(1);
        let gate = trial.gates.iter().find(|gate| !gate.shared && gate.has_failed());
        // Correct nodes may answer none of the few operations of a script.
        let has_nothing_to_judge = trial.plan.script.is_some()
            && (abilities(&trial.plan.cluster).repeats_exactly
                && trial.state == RunState::Finished
                && gate.is_none())
            && !record.history.events().iter().any(|event| event.kind == EventKind::Ok);
        let finding = trial.findings.iter().find(|finding| finding.verdict != Verdict::Valid);
        let gate = gate.map(|gate| format!("gate {}: {}", gate.name, gate.figure));
        let doubt = gate.or_else(|| finding.map(|it| it.summary.clone()));
        let mut summary = summarize(prepared, trial, record);
        summary.effective_faults = conditions::effective_faults(&file.plan, record);
        if has_nothing_to_judge {
            summary.status = Status::Valid;
        } else if let Some(doubt) = doubt {
            self.doubt = doubt;
        }
        if let Some(unmet) = unmet.filter(|_| summary.status == Status::Valid) {
            summary.status = Status::Unknown;
            self.doubt = unmet;
        }
        self.evidence.add(&summary);
        self.add_known(summary);
    }

    pub(super) fn add_known(&mut self, summary: SimSummary) {
        summary
            .sightings
            .into_iter()
            .for_each(|it| ListedFinding::of(it, &wall_clock()).add_to(&mut self.known));
    }

    /// Reason why the runs do not satisfy the policy yet.
    pub(super) fn lack(&self, policy: Policy<'_>) -> Option<String> {
        let gate = policy.judge(&self.evidence).into_iter().find(Check::has_failed)?;
        Some(match gate.kind() {
            GateKind::Conclusive => format!("{}; {}", gate.figure, self.doubt),
            _ => gate.figure,
        })
    }
}
