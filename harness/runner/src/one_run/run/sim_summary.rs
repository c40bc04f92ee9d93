//! Simulation that writes no files and returns only a summary. Batches perform thousands of them.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::AtomicU32;

use tribunal_history::known::Sighting;
use tribunal_history::properties::CONVERGES;
use tribunal_history::{
    Check, CoverageMark, EventKind, FaultRecord, Nanos, PartitionTotals, Phase, Record, RunResult,
    RunState, Seed, Status, Trial, Verdict, View,
};
use tribunal_reports::partition_totals;

use super::known::unsearched;
use super::recovery::could_recover;
use super::{FailureKind, FinishedRun, JudgedRun, expected_failure_kinds, post_run, trial};
use crate::one_run::plan::{PreparedTest, run_options};
use crate::one_run::run::sim;
use crate::one_run::run::sim::SimDetails;
use crate::one_run::settings::threshold;

/// Summary of a simulation.
#[derive(Clone, Debug)]
pub(crate) struct SimSummary {
    /// Seed of the run.
    pub seed: Seed,
    /// Status for the run, ignoring failed gates that only one run of a batch must pass.
    pub status: Status,
    /// Whether the run missed a threshold, which a more severe status hides.
    pub is_missed: bool,
    /// Whether the run has a violation that the claim does not allow, whatever its status.
    pub has_violation: bool,
    /// Whether the system itself may be the reason why the run has no verdict.
    pub is_stuck: bool,
    /// Whether the run has violations, and all are known. The fields above then ignore them.
    pub is_known: bool,
    /// Failed gate, if they may hide others.
    pub unsearched: Option<Check>,
    /// Its new and known findings.
    pub sightings: Vec<Sighting>,
    /// Name of the workload.
    pub workload: String,
    /// Number of faults that had an effect.
    pub effective_faults: usize,
    /// Whether an interrupt cut the run short. A repetition then differs.
    pub is_cut: bool,
    /// Verdict; `None` if tribunal panicked.
    pub verdict: Option<Verdict>,
    /// Gates that only one run of a batch must pass.
    pub shared_gates: Vec<Check>,
    /// Kinds of violation that the system's claim allows.
    pub expected: BTreeSet<FailureKind>,
    /// Number of operations that ended `ok`, `fail` or `info`.
    pub operations: u64,
    /// Number of faults that were certainly installed.
    pub faults: u64,
    /// Coverage marks that were reached.
    pub marks: BTreeSet<CoverageMark>,
    /// Digest of all events.
    pub trace: u64,
    /// Duration in virtual time.
    pub lasted: Nanos,
    /// Time from the end of the load until all copies agreed, if a checker measured it.
    pub converged: Option<Nanos>,
    /// Operations during partitions; all zero unless they were asked for.
    pub partitions: PartitionTotals,
}

/// Simulates and checks a run on this thread, without writing files.
pub(crate) fn sim_summary(
    prepared: &PreparedTest,
    measures_partitions: bool,
    interrupts: &AtomicU32,
) -> SimSummary {
    let mut partitions = PartitionTotals::default();
    let summary = inspected_summary(prepared, interrupts, &mut |trial, record| {
        if measures_partitions {
            partitions = partition_totals(trial, record);
        }
    });
    SimSummary { partitions, ..summary }
}

/// As [`sim_summary`]. `inspect` gets the judged run, unless the simulation panics.
pub(crate) fn inspected_summary(
    prepared: &PreparedTest,
    interrupts: &AtomicU32,
    inspect: &mut dyn FnMut(&Trial, &Record),
) -> SimSummary {
    let summary = catch_unwind(AssertUnwindSafe(|| {
        let mut begun = trial::begun(String::new(), "", prepared);
        if prepared.is_blind {
            begun.plan.bugs = tribunal_history::BugSet::default();
        }
        let (run_output, details) = sim::simulate_for_verdict(prepared, interrupts);
        let (mut trial, record) =
            post_run::judged(begun, prepared, run_output, Default::default(), interrupts);
        threshold::measure(&mut trial, &record, None);
        inspect(&trial, &record);
        let SimDetails { marks, trace, lasted, .. } = details;
        SimSummary { marks, trace: trace.hash(), lasted, ..summarize(prepared, &trial, &record) }
    }));
    summary.unwrap_or_else(|_| SimSummary {
        seed: prepared.plan.seed,
        status: if prepared.context.own.is_empty() { Status::Bug } else { Status::Harness },
        is_missed: false,
        has_violation: false,
        is_stuck: false,
        is_known: false,
        unsearched: None,
        sightings: Vec::new(),
        workload: String::new(),
        effective_faults: 0,
        is_cut: false,
        verdict: None,
        shared_gates: Vec::new(),
        expected: BTreeSet::new(),
        operations: 0,
        faults: 0,
        marks: BTreeSet::new(),
        trace: 0,
        lasted: Nanos::ZERO,
        converged: None,
        partitions: PartitionTotals::default(),
    })
}

/// Summary of a judged run, without the figures that only the simulator has.
pub(crate) fn summarize(prepared: &PreparedTest, trial: &Trial, record: &Record) -> SimSummary {
    let is_end = |kind| matches!(kind, EventKind::Ok | EventKind::Fail | EventKind::Info);
    let events = record.history.events();
    let agreed =
        trial.findings.iter().find(|it| it.checker == CONVERGES && it.verdict == Verdict::Valid);
    let load = trial.phases.iter().find(|span| span.phase == Phase::Load);
    let converged = agreed.and_then(|it| Some(it.at?.since(load?.ended?)));
    let shared_gates: Vec<_> = trial.gates.iter().filter(|gate| gate.shared).cloned().collect();
    let verdict = Some(trial.verdict);
    let expected = expected_failure_kinds(trial).into_iter().collect();
    let result = RunResult::of(trial);
    let is_known = result.has_only_known();
    // The simulator knows how long our own protocols may take, and has a violation for more.
    let has_bound = prepared.cluster.abilities().has_virtual_time && prepared.config().is_some();
    SimSummary {
        is_stuck: result.is_stuck() && !has_bound && could_recover(&trial.health, record),
        is_known,
        unsearched: unsearched(trial).filter(|_| is_known).cloned(),
        sightings: Sighting::of_trial(trial).collect(),
        converged,
        partitions: PartitionTotals::default(),
        seed: trial.plan.seed,
        status: result.status(View::APART_IN_BATCH),
        is_missed: result.misses_threshold,
        has_violation: result.has_new_violation(),
        workload: trial.plan.workload.clone(),
        effective_faults: record.faults.iter().filter(|fault| fault.is_effective()).count(),
        is_cut: trial.state == RunState::Interrupted,
        verdict,
        expected,
        operations: events.iter().filter(|event| is_end(event.kind)).count() as u64,
        faults: record.faults.iter().filter(|fault| FaultRecord::is_installed(fault)).count()
            as u64,
        marks: BTreeSet::new(),
        trace: 0,
        lasted: Nanos::ZERO,
        shared_gates,
    }
}

impl SimSummary {
    /// Describes the contradiction between this run and its repetition: different events or
    /// different verdicts. Ignores differences that may come from the time limit of the checkers or
    /// from write errors.
    pub(crate) fn contradiction(&self, again: &FinishedRun) -> Option<String> {
        if self.is_cut || again.trial.state == RunState::Interrupted {
            return None;
        }
        let (first, second) = match (self.verdict, again.trace) {
            (None, None) => return None,
            (Some(one), Some(trace)) if trace == self.trace => {
                let other = again.trial.verdict;
                if one == other || [one, other].contains(&Verdict::Unknown) {
                    return None;
                }
                (one.to_string(), other.to_string())
            }
            (_, trace) => {
                let words = |trace: Option<u64>| match trace {
                    Some(trace) => format!("with trace {trace:016x}"),
                    None => "in a panic".to_owned(),
                };
                (words(self.verdict.map(|_| self.trace)), words(trace))
            }
        };
        Some(format!(
            "seed {} ended {first} when it was simulated first, and {second} when it was simulated \
             again",
            self.seed
        ))
    }
}

/// Result of repeating a simulation.
pub(crate) struct Repeated {
    /// Description with the findings and the verdict.
    pub trial: Trial,
    /// History, faults and node events.
    pub record: Record,
    /// Details of the simulation.
    pub details: SimDetails,
}

/// Simulates and checks a run on this thread, without writing files.
pub(crate) fn repeat_simulation(prepared: &PreparedTest, interrupts: &AtomicU32) -> Repeated {
    let begun = trial::begun(String::new(), "", prepared);
    let (run_output, details) =
        sim::simulate_in_memory(prepared, run_options(prepared, true), None, interrupts);
    let (trial, record) =
        post_run::judged(begun, prepared, run_output, Default::default(), interrupts);
    Repeated { trial, record, details }
}

impl Repeated {
    pub(crate) const fn judged(&self) -> JudgedRun<'_> {
        JudgedRun { trial: &self.trial, record: &self.record, folder: None }
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use tribunal_engine::RunFolder;

    use super::*;
    use crate::one_run::context::Context;
    use crate::one_run::plan::prepare;
    use crate::one_run::settings::Settings;

    fn done(verdict: Verdict, trace: Option<u64>) -> FinishedRun {
        let store = tempfile::tempdir().unwrap();
        let prepared = prepare(&Settings::default(), &Context::new(store.path())).unwrap();
        let folder = RunFolder::create(store.path(), "a").unwrap();
        let begun = crate::one_run::run::begun_for_tests(&folder, &prepared);
        FinishedRun {
            folder: tribunal_engine::RunFolder::at("unused".into()),
            trial: Trial { verdict, state: RunState::Finished, ..begun },
            record: Record::default(),
            report: PathBuf::new(),
            trace,
            unsaved: None,
            failure: None,
            unverified: None,
            took: Nanos::ZERO,
            unrecovered: None,
        }
    }

    fn sim_summary_of(verdict: Option<Verdict>, trace: u64) -> SimSummary {
        SimSummary {
            is_cut: false,
            seed: Seed(3),
            status: Status::Invalid,
            is_missed: false,
            has_violation: false,
            is_stuck: false,
            is_known: false,
            unsearched: None,
            sightings: Vec::new(),
            workload: String::new(),
            effective_faults: 0,
            verdict,
            shared_gates: Vec::new(),
            expected: BTreeSet::new(),
            operations: 0,
            faults: 0,
            marks: BTreeSet::new(),
            trace,
            lasted: Nanos::ZERO,
            converged: None,
            partitions: PartitionTotals::default(),
        }
    }

    #[test]
    fn only_different_events_or_verdicts_are_contradictions() {
        use Verdict::{Invalid, Unknown, Valid};
        let invalid = sim_summary_of(Some(Invalid), 7);
        let full = FinishedRun { unsaved: Some("full".into()), ..done(Invalid, Some(7)) };
        assert_eq!(invalid.contradiction(&full), None);
        assert_eq!(full.status(), Status::Invalid);
        let full = FinishedRun { unsaved: Some("full".into()), ..done(Unknown, Some(7)) };
        assert_eq!((invalid.contradiction(&full), full.status()), (None, Status::Harness));
        let words = |again: &FinishedRun| invalid.contradiction(again).unwrap();
        let other = words(&done(Valid, Some(7)));
        assert!(other.starts_with("seed 3 ended invalid when") && other.contains("and valid when"));
        assert!(words(&done(Invalid, Some(8))).contains("with trace 0000000000000008"));
        assert!(words(&done(Unknown, None)).contains("and in a panic when"));
        let panicked = sim_summary_of(None, 0);
        assert_eq!(panicked.contradiction(&done(Unknown, None)), None);
        assert!(panicked.contradiction(&done(Valid, Some(0))).is_some());
        let mut interrupted = done(Unknown, Some(8));
        interrupted.trial.state = RunState::Interrupted;
        assert_eq!(invalid.contradiction(&interrupted), None);
        let cut = SimSummary { is_cut: true, ..invalid };
        assert_eq!(cut.contradiction(&done(Invalid, Some(8))), None);
    }
}
