//! A round: the simulations that the search proposes before it learns from them. Their results are
//! in the order of their numbers, so nothing depends on the number of jobs.

use std::sync::Arc;

use tribunal_history::assertions::AssertionCoverage;
use tribunal_history::{Check, GateKind, Status, Verdict};

use super::RunningHunt;
use super::search::{Candidate, Reach, Search};
use super::turns::{Turn, Turns};
use crate::failure::Failure;
use crate::many_runs::parallel::Work;
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::plan::{CodeView, PreparedTest};
use crate::one_run::run::sim_summary::inspected_summary;
use crate::one_run::run::{FinishedRun, JudgedRun, SimSummary, Violation};

/// Run of a hunt that has ended.
pub(super) struct Tried {
    pub(super) candidate: Candidate,
    pub(super) summary: SimSummary,
    pub(super) inspection: Inspection,
    pub(super) source: Source,
}

/// Facts of a judged run that its summary lacks. Empty after a panic.
#[derive(Default)]
pub(super) struct Inspection {
    pub(super) reach: Option<Reach>,
    /// Violations that the claim does not allow, the earliest first.
    pub(super) violations: Vec<Violation>,
    /// Gate or checker that leaves the run without a verdict.
    pub(super) doubt: Option<String>,
    /// The gate [`GateKind::DataReached`], if it has failed.
    pub(super) missed_data: Option<Check>,
    pub(super) assertions: AssertionCoverage,
    pub(super) code_view: Option<Arc<CodeView>>,
}

/// Means to get the folder of a run.
pub(super) enum Source {
    /// The run wrote no files, and must be repeated.
    Simulated(Box<PreparedTest>),
    Live(Box<FinishedRun>),
}

impl Inspection {
    pub(super) fn of(turn: &Turn, prepared: &PreparedTest, run: JudgedRun<'_>) -> Inspection {
        let JudgedRun { trial, record, .. } = run;
        let failed = trial.gates.iter().filter(|gate| !gate.shared && gate.has_failed());
        let missed_data = failed.clone().find(|it| it.kind() == GateKind::DataReached).cloned();
        // Only the other gates can leave a violation unconfirmed.
        let gate = failed.min_by_key(|gate| {
            (gate.kind().is_of_recovery(), gate.kind() == GateKind::DataReached)
        });
        let checker = trial.findings.iter().find(|it| it.verdict == Verdict::Unknown);
        let checker = checker.map(|it| format!("the checker '{}'", it.checker));
        // The memory sorts runs of cores by their variant, which a targeted run does not draw.
        let teaches = matches!(turn, Turn::Drawn(_)) || prepared.system.programs().is_some();
        Inspection {
            reach: teaches.then(|| Reach::of(prepared, trial, record)),
            violations: run.new_violations(&prepared.context.known),
            missed_data,
            assertions: AssertionCoverage::default(),
            code_view: None,
            doubt: gate.map(|gate| format!("the gate '{}'", gate.name)).or(checker),
        }
    }
}

impl RunningHunt<'_> {
    pub(super) fn search_in_rounds(
        &mut self,
        mut turns: Turns,
        stop: &InterruptCounter,
    ) -> Result<(), Failure> {
        while self.wants_more(&turns) && !stop.is_interrupted() {
            let round = turns.next_round(self, &[]);
            let RunningHunt { search, planned, .. } = &*self;
            let fails = |it: &Tried| it.summary.status == Status::Invalid;
            let work = Work {
                numbers: 0..round.len() as u64,
                jobs: planned.jobs,
                stop,
                perform: &|position| perform_one(search, &round[position as usize], stop),
                is_last: &|tried| !planned.keep_going && tried.as_ref().is_ok_and(fails),
            };
            let results = work.collect()?;
            self.take(round.into_iter().zip(results).collect())?;
        }
        Ok(())
    }
}

fn perform_one(search: &Search, turn: &Turn, stop: &InterruptCounter) -> Result<Tried, Failure> {
    let (candidate, mut prepared) = turn.propose(search)?;
    let mut inspection = Inspection::default();
    let summary = inspected_summary(&prepared, stop.interrupts(), &mut |trial, record| {
        inspection = Inspection::of(turn, &prepared, JudgedRun { trial, record, folder: None });
    });
    let is_invalid = summary.status == Status::Invalid;
    let acquitted = is_invalid.then(|| super::blame::acquitted(&prepared, stop.interrupts()));
    let summary = acquitted.flatten().unwrap_or(summary);
    // A stored run is judged as `check` judges it.
    prepared.is_checked_briefly = false;
    Ok(Tried { candidate, summary, inspection, source: Source::Simulated(Box::new(prepared)) })
}
