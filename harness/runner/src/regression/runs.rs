//! Performs and counts the runs of a regression test.

use tribunal_history::{
    Check, EventKind, GateKind, Record, RunLine, RunResult, RunState, Status, Trial, Verdict, View,
};
use tribunal_reports::known::ListedFinding;

use crate::clusters::abilities;
use crate::environment::wall_clock;
use crate::evidence::{Evidence, Policy};
use crate::failure::Failure;
use crate::observer::BatchPosition;
use crate::observer::interrupts::InterruptCounter;
use crate::parallel::Pool;
use crate::plan::PreparedTest;
use crate::run::known::unsearched;
use crate::run::sim_summary::summarize;
use crate::run::{FinishedRun, SimSummary, attempt_with, repeat_simulation, run_log};
use crate::settings::Settings;
use crate::store::discard;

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
}

/// Whether a run ends its test.
pub(super) fn ends_test(result: &RunResult<'_>, trial: &Trial) -> bool {
    let status = result.status(View::APART);
    !matches!(status, Status::Valid | Status::Unknown | Status::Interrupted)
        || result.has_new_violation()
        // Runs without the known violation say nothing about what it hides.
        || status == Status::Unknown && unsearched(trial).is_some()
}

impl Runs {
    /// Begins after `made` runs, so that simulations get new seeds.
    pub(super) fn after(made: u64, needed: u64) -> Runs {
        Runs { made, needed, ..Runs::default() }
    }

    /// Performs runs until none is `missing`. Returns the one that ends the test early; only that
    /// keeps a folder.
    pub(super) fn perform(
        &mut self,
        mut pool: Pool<()>,
        (prepared, settings): (&PreparedTest, &Settings),
        counter: &InterruptCounter,
        missing: &dyn Fn(&Runs) -> u64,
    ) -> Result<Option<(FinishedRun, RunLine)>, Failure> {
        let context = &prepared.context;
        loop {
            let running = pool.running().count() as u64;
            if running < missing(self) && !counter.is_interrupted() && pool.has_room() {
                let Some(mut next) = self.next_to_store(prepared.clone(), counter) else {
                    continue;
                };
                if next.cluster.is_virtual() {
                    next.vary_seed(self.made.wrapping_add(running));
                }
                let (number, settings) = (self.made.wrapping_add(running + 1), settings.clone());
                let position = BatchPosition { number, of: self.needed.max(number), failed: 0 };
                pool.start((), next, move |next| attempt_with(next, Some(position), &settings));
            } else if running == 0 {
                return Ok(None);
            } else if let Some(ended) = pool.wait() {
                let (done, number) = (ended.result?, self.made.wrapping_add(1));
                if ends_test(&done.result(), &done.trial) {
                    self.made = number;
                    let line = run_log::append_run(context, settings, &done);
                    return Ok(Some((done, line)));
                }
                discard(context, &done.trial.run_id);
                // The next hunt repeats a run that was cut short.
                if !counter.is_interrupted() {
                    let new = if done.result().has_only_known() { " new" } else { "" };
                    let of = self.needed.max(number);
                    context.say(format!("[{number:>3}/{of}]  no{new} violation"));
                    self.add(&done.trial, &done.record);
                }
            }
        }
    }

    /// The next run; `None` if it is a simulation that has passed without a folder.
    fn next_to_store(
        &mut self,
        mut prepared: PreparedTest,
        counter: &InterruptCounter,
    ) -> Option<PreparedTest> {
        if prepared.cluster.abilities().repeats_exactly {
            prepared.vary_seed(self.made);
            let simulated = repeat_simulation(&prepared, counter.interrupts());
            if counter.is_interrupted() {
                return None;
            }
            if !ends_test(&RunResult::of(&simulated.trial), &simulated.trial) {
                self.add(&simulated.trial, &simulated.record);
                return None;
            }
        }
        Some(prepared)
    }

    fn add(&mut self, trial: &Trial, record: &Record) {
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
        let mut summary = summarize(trial, record);
        if has_nothing_to_judge {
            summary.status = Status::Valid;
        } else if let Some(doubt) = doubt {
            self.doubt = doubt;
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
