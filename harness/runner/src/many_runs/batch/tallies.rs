//! Totals over the runs of a batch.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tribunal_history::assertions::AssertionCoverage;
use tribunal_history::{Check, CoverageMark, GateKind, Nanos, PartitionTotals, Seed};
use tribunal_reports::Passed;

use crate::many_runs::evidence::{Evidence, Policy, counted_gates};
use crate::one_run::run::SimSummary;

/// Largest number of missed marks that the coverage table names.
const NAMED_MARKS_MAX: usize = 20;

/// Totals over runs, added in order of their seeds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Tallies {
    /// Number of runs that passed.
    passes: u64,
    /// Number of ended operations in the runs that passed.
    operations: u64,
    /// Number of faults that were certainly in force in the runs that passed.
    faults: u64,
    /// Number of all runs.
    runs: u64,
    #[serde(rename = "gates")]
    pub(crate) evidence: Evidence,
    /// Number of simulations that left gates to the batch which no earlier run had passed, by these
    /// gates.
    #[serde(default)]
    lacking: BTreeMap<GateList, u64>,
    /// Number of runs with a log line whose verdict is *unknown*.
    #[serde(default)]
    pub(super) unknown: u64,
    /// For each coverage mark, the number of runs that reached it.
    marks: BTreeMap<CoverageMark, u64>,
    /// For each kind of violation that the system's claim allows: number of runs, and the first
    /// seed.
    #[serde(default)]
    expected: BTreeMap<String, (u64, Seed)>,
    /// Digest of all traces.
    digest: u64,
    /// Virtual time of all runs together, in nanoseconds.
    lasted: u64,
    /// Number of runs whose copies agreed in the end, and the sum and the longest of the times from
    /// the end of the load until they did.
    #[serde(default)]
    converged: (u64, Nanos, Nanos),
    /// Operations during partitions, also of live runs.
    #[serde(default)]
    pub(super) partitions: PartitionTotals,
    #[serde(default)]
    pub(super) assertions: AssertionCoverage,
    /// Notes on assertions of the first run that had any. A run that passes leaves no report.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) assertion_notes: Vec<Check>,
}

/// Gates as a key in a checkpoint, which has one name in each line.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
struct GateList(Vec<GateKind>);

impl From<String> for GateList {
    fn from(names: String) -> GateList {
        GateList(names.lines().map(GateKind::named).collect())
    }
}

impl From<GateList> for String {
    fn from(gates: GateList) -> String {
        gates.0.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
    }
}

impl Tallies {
    /// Number of runs that are *unknown*, or left a gate to the batch that no run has passed.
    pub(super) fn inconclusive(&self) -> u64 {
        let lacking = self
            .lacking
            .iter()
            .filter(|(gates, _)| !gates.0.iter().all(|it| self.evidence.is_met(it)));
        lacking.fold(self.unknown, |sum, (_, count)| sum.saturating_add(*count))
    }

    /// Counts a simulation, whether it passed or not.
    pub(crate) fn add(&mut self, run: &SimSummary) {
        self.runs += 1;
        self.lasted = self.lasted.saturating_add(run.lasted.0);
        self.partitions.add(&run.partitions);
        if let Some(time) = run.converged {
            let (count, sum, longest) = self.converged;
            self.converged = (count + 1, sum + time, longest.max(time));
        }
        let gates = counted_gates(&run.shared_gates, run.status);
        self.evidence.add(run);
        let lacks: Vec<GateKind> =
            gates.iter().map(Check::kind).filter(|it| !self.evidence.is_met(it)).collect();
        if !lacks.is_empty() {
            *self.lacking.entry(GateList(lacks)).or_default() += 1;
        }
        for mark in &run.marks {
            *self.marks.entry(*mark).or_default() += 1;
        }
        for kind in &run.expected {
            self.expected.entry(kind.to_string()).or_insert((0, run.seed)).0 += 1;
        }
        // A simple multiplicative hash is sufficient to distinguish batches.
        for word in [run.seed.0, run.trace] {
            let mixed = (self.digest ^ word).wrapping_mul(0x0000_0100_0000_01b3);
            self.digest = mixed ^ (mixed >> 29);
        }
    }

    /// Counts a run that passed, with its operations and faults.
    pub(super) const fn pass(&mut self, run: &SimSummary) {
        self.passes += 1;
        self.operations = self.operations.saturating_add(run.operations);
        self.faults = self.faults.saturating_add(run.faults);
    }

    /// Number of runs that passed.
    pub(super) const fn passes(&self) -> u64 {
        self.passes
    }

    /// Virtual time of all runs together.
    pub(super) const fn lasted(&self) -> Nanos {
        Nanos(self.lasted)
    }

    /// Totals of the runs that passed. `took` is the real time that all runs needed.
    pub(super) const fn passed(&self, took: Nanos) -> Passed {
        let Tallies { passes, operations, faults, .. } = *self;
        Passed { runs: passes, operations, faults, took }
    }

    /// Sentences about the violations that the system's claim allows.
    pub(super) fn expected(&self) -> impl Iterator<Item = String> {
        self.expected.iter().map(|(kind, (count, first))| {
            let runs = if *count == 1 { "run" } else { "runs" };
            format!("{kind}: in {count} {runs}, first with seed {first}")
        })
    }

    /// Sentence about the time until the copies agreed; `None` if no run measured it.
    pub(super) fn convergence(&self) -> Option<String> {
        let (count, sum, longest) = self.converged;
        let mean = Nanos(sum.0.checked_div(count)?);
        let runs = format!("{count} of {} runs", self.runs);
        Some(format!(
            "converged without a loss in {runs}: {mean} after the load on average, {longest} at most"
        ))
    }

    /// Digest of all traces, which does not depend on the number of jobs.
    pub(crate) const fn digest(&self) -> u64 {
        self.digest
    }

    /// Coverage of all runs together: one row for each gate that a single run can pass for the
    /// whole batch, and one row for the coverage marks.
    pub(crate) fn coverage(&self, known: &[CoverageMark]) -> Vec<Check> {
        let row = |name: &str, passed, figure, remedy: &str| Check {
            name: name.to_owned(),
            passed,
            figure,
            remedy: remedy.to_owned(),
            shared: true,
        };
        let gates = Policy::Batch.judge(&self.evidence).into_iter();
        let missed: Vec<&CoverageMark> =
            known.iter().filter(|mark| !self.marks.contains_key(mark)).collect();
        let reached = known.len() - missed.len();
        let mut figure = format!("{reached} of {}", known.len());
        if !missed.is_empty() {
            let names: Vec<String> =
                missed.iter().take(NAMED_MARKS_MAX).map(|mark| mark.to_string()).collect();
            figure.push_str(&format!("; never: {}", names.join(", ")));
        }
        let marks = (self.runs > 0 && !known.is_empty()).then(|| {
            let passed = missed.is_empty().then_some(true);
            row("marks reached", passed, figure, "more runs, or --swarm")
        });
        gates.chain(marks).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use tribunal_history::Status;

    use super::*;
    use crate::one_run::run::FailureKind;

    fn sim_summary(seed: u64, gate: bool, marks: &[CoverageMark]) -> SimSummary {
        let check = Check {
            name: "kill faults installed".into(),
            passed: Some(gate),
            figure: String::new(),
            remedy: "raise --time-limit".into(),
            shared: true,
        };
        SimSummary {
            is_cut: false,
            seed: Seed(seed),
            status: Status::Valid,
            is_missed: false,
            is_stuck: false,
            is_known: false,
            unsearched: None,
            sightings: Vec::new(),
            has_violation: false,
            workload: "register".into(),
            effective_faults: 2,
            verdict: None,
            shared_gates: vec![check],
            expected: BTreeSet::new(),
            operations: 5,
            faults: 2,
            marks: marks.iter().copied().collect::<BTreeSet<_>>(),
            trace: seed * 7,
            lasted: Nanos::from_secs(1),
            converged: Some(Nanos::from_secs(seed)),
            partitions: PartitionTotals::default(),
        }
    }

    #[test]
    fn a_shared_gate_passes_if_one_run_passes_it() {
        let known = [CoverageMark::ElectionWon, CoverageMark::Compacted];
        let mut tallies = Tallies::default();
        for run in [sim_summary(1, false, &[]), sim_summary(2, false, &[CoverageMark::ElectionWon])]
        {
            tallies.add(&run);
            tallies.pass(&run);
        }
        let rows = tallies.coverage(&known);
        assert_eq!((rows[0].passed, rows[0].figure.as_str()), (Some(false), "in 0 of 2 runs"));
        assert_eq!(rows[1].passed, None);
        assert_eq!(rows[1].figure, "1 of 2; never: a log was compacted");
        tallies.add(&sim_summary(3, true, &[CoverageMark::Compacted]));
        let rows = tallies.coverage(&known);
        assert_eq!((rows[0].passed, rows[0].figure.as_str()), (Some(true), "in 1 of 3 runs"));
        assert_eq!((rows[1].passed, rows[1].figure.as_str()), (Some(true), "2 of 2"));
        assert_eq!((tallies.passes(), tallies.lasted()), (2, Nanos::from_secs(3)));
        let agreed = "converged without a loss in 3 of 3 runs: 2.00 s after the load on average, 3.00 s at most";
        assert_eq!(tallies.convergence().as_deref(), Some(agreed));
        assert_eq!(tallies.passed(Nanos(9)).operations, 10);
    }

    #[test]
    fn only_a_conclusive_run_that_passes_the_same_gate_is_evidence() {
        let mut tallies = Tallies::default();
        let passing = || sim_summary(2, true, &[]);
        let (mut other, mut figure) = (passing(), passing());
        other.shared_gates[0].name = "another gate".into();
        figure.shared_gates[0].passed = None;
        let unknown = SimSummary { status: Status::Unknown, ..passing() };
        for run in [sim_summary(1, false, &[]), other, figure, unknown] {
            tallies.add(&run);
            assert_eq!(tallies.inconclusive(), 1);
        }
        tallies.add(&passing());
        assert_eq!(tallies.inconclusive(), 0);
    }

    #[test]
    fn expected_violations_are_counted_by_kind() {
        let mut tallies = Tallies::default();
        let kind = |anomaly: &str| FailureKind {
            is_expected: true,
            checker: "linearizable".into(),
            anomaly: anomaly.into(),
        };
        for (seed, expected) in [(1, vec![]), (2, vec!["lost write"]), (3, vec!["lost write"])] {
            let expected = expected.into_iter().map(kind).collect();
            tallies.add(&SimSummary { expected, ..sim_summary(seed, true, &[]) });
        }
        let sentences: Vec<String> = tallies.expected().collect();
        let expected = "linearizable: lost write (expected): in 2 runs, first with seed 2";
        assert_eq!(sentences, [expected]);
    }

    #[test]
    fn the_digest_depends_on_the_runs_and_their_order() {
        let digest = |seeds: &[u64]| {
            let mut tallies = Tallies::default();
            seeds.iter().for_each(|seed| tallies.add(&sim_summary(*seed, true, &[])));
            tallies.digest()
        };
        assert_eq!(digest(&[1, 2]), digest(&[1, 2]));
        assert_ne!(digest(&[1, 2]), digest(&[2, 1]));
        assert_ne!(digest(&[1, 2]), digest(&[1, 3]));
    }
}
