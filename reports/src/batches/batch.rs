//! A batch of runs, and the figures that all reports about the batch share.

use std::collections::BTreeMap;

use tribunal_history::known::status_apart;
use tribunal_history::{Check, GateKind, Nanos, PartitionTotals, RunLine, Status};

use crate::batches::parts::Part;
use crate::batches::shown_status::ShownStatus;
use crate::run::status::RunStatus;
use crate::text::{clean, counted, listed};

/// System that is left out of the name of a [`cell`].
const DEFAULT_SYSTEM: &str = "raft";
/// Maximum number of planted bugs in the name of a [`cell`].
const BUGS_MAX: usize = 8;

/// Runs that are reported together.
#[derive(Clone, Debug, Default)]
pub struct Batch {
    /// Title of the batch.
    pub title: String,
    /// The runs that have a summary, in order. A run that was shrunk from an earlier one is not
    /// counted, but shown as the example of its violation.
    pub runs: Vec<BatchRun>,
    /// Passed runs without a summary.
    pub passed: Passed,
    /// Number of these runs by the id of their batch, if the runs are of several batches. The rate
    /// of a failure then counts only the batches in which it occurred.
    pub passed_by_batch: BTreeMap<String, u64>,
    /// Coverage that all runs together must reach. A failed check makes the batch unknown.
    pub coverage: Vec<Check>,
    /// Missing runs that prevent a *valid* status of the batch.
    pub gap: Option<Gap>,
    /// Further remarks for the reader, such as omitted runs and tolerated failures.
    pub notes: Vec<String>,
    /// Violations that the system's claim allows: a text for each kind, with the number of runs.
    pub expected: Vec<String>,
    /// Operations during the partitions of all runs. Only campaigns measure them.
    pub partitions: PartitionTotals,
    /// Parts that are reported as one row each. Empty unless the runs belong to a campaign.
    pub parts: Vec<Part>,
}

/// Totals of the passed runs of which no summary is stored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Passed {
    /// Number of runs.
    pub runs: u64,
    /// Number of operations that ended in these runs.
    pub operations: u64,
    /// Number of faults that were certainly in force in these runs.
    pub faults: u64,
    /// Duration of these runs. If the batch has other runs too, the duration of all runs.
    pub took: Nanos,
}

impl Passed {
    /// Time of the whole batch, in which runs may overlap; their `sum` if it was not recorded.
    #[doc(hidden)]
    pub fn took_or(&self, sum: Nanos) -> Nanos {
        if self.runs > 0 || self.took > Nanos::ZERO { self.took } else { sum }
    }
}

/// Missing runs. A batch with a gap is never valid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    /// Text about the missing runs and the reason, without full stop.
    pub words: String,
    /// Whether the harness or the machine failed. Otherwise the batch was ended early, or the
    /// outcome of the runs is unknown.
    pub is_failure: bool,
}

impl Gap {
    /// Status of a batch with this gap and no worse problem.
    pub(crate) fn run_status(&self) -> RunStatus {
        if self.is_failure { RunStatus::HarnessError } else { RunStatus::Unknown }
    }

    /// Text about the missing runs, safe for every output.
    pub(crate) fn describe(&self) -> String {
        clean(&self.words, 600)
    }
}

/// A run of a batch.
#[derive(Clone, Debug)]
pub struct BatchRun {
    /// Summary of the run.
    pub line: RunLine,
    /// Path of the report from the page's folder; `None` if the report was not kept.
    pub report: Option<String>,
}

/// Number of runs with each status, and their totals. A run with only known violations also counts
/// for its status apart from them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tally {
    pub(crate) runs: u64,
    pub(crate) invalid: u64,
    pub(crate) harness: u64,
    pub(crate) unknown: u64,
    /// Number of runs with a violation that the claim does not allow, whatever their status.
    violated: u64,
    /// Number of invalid runs whose violations are all known.
    known: u64,
    /// Number of runs that missed a threshold, whatever their status.
    pub(crate) missed: u64,
    /// Number of runs that did not pass, for any reason.
    pub(crate) failed: u64,
    pub(crate) operations: u64,
    pub(crate) faults: u64,
    pub(crate) took: Nanos,
}

impl Tally {
    pub(crate) fn of<'a>(lines: impl IntoIterator<Item = &'a RunLine>) -> Tally {
        let mut tally = Tally::default();
        for line in lines {
            tally.runs += 1;
            tally.violated += u64::from(line.has_violation());
            tally.operations = tally.operations.saturating_add(operations(line));
            tally.faults = tally.faults.saturating_add(line.faults_installed);
            tally.took = tally.took + line.duration;
            tally.missed += u64::from(!line.missed_thresholds.is_empty());
            tally.failed += u64::from(ShownStatus::of_line(line) != ShownStatus::PASSED);
            match RunStatus::of_line(line) {
                RunStatus::Invalid => {
                    tally.invalid += 1;
                    tally.known += u64::from(status_apart(line).is_some());
                    let beside = RunStatus::beside_known(line);
                    tally.harness += u64::from(beside == Some(RunStatus::HarnessError));
                    tally.unknown += u64::from(beside == Some(RunStatus::Unknown));
                }
                RunStatus::HarnessError => tally.harness += 1,
                RunStatus::Unknown => tally.unknown += 1,
                RunStatus::Valid => {}
            }
        }
        tally
    }

    /// Status of all runs together: that of the worst run.
    fn run_status(&self) -> RunStatus {
        match self {
            Tally { runs: 0, .. } => RunStatus::Unknown,
            Tally { invalid: 1.., .. } => RunStatus::Invalid,
            Tally { harness: 1.., .. } => RunStatus::HarnessError,
            Tally { unknown: 1.., .. } => RunStatus::Unknown,
            Tally { .. } => RunStatus::Valid,
        }
    }

    /// Summary as a sentence without full stop. `has_expected` says that the claim allowed a
    /// violation.
    fn sentence(&self, has_expected: bool) -> String {
        let runs = counted(self.runs, "run", "runs");
        let mut sentence = match (self.runs, self.invalid) {
            (0, _) => return "No run is recorded".into(),
            (1, 1) => "The only run found a violation".into(),
            (_, 0) if self.violated > 0 => {
                format!("{} of {runs} found an unconfirmed violation", self.violated)
            }
            (_, 0) if has_expected => format!("No unexpected violation found in {runs}"),
            (_, 0) => format!("No violation found in {runs}"),
            (_, invalid) => format!("{invalid} of {runs} found a violation"),
        };
        match self.known {
            0 => {}
            all if all == self.invalid => sentence.push_str(", but no new one"),
            some => sentence.push_str(&format!(", {some} of them only known ones")),
        }
        if self.harness > 0 {
            sentence.push_str(&format!("; {} ended with an error", self.harness));
        }
        if self.unknown > 0 {
            let verb = if self.unknown == 1 { "is" } else { "are" };
            sentence.push_str(&format!("; {} {verb} unknown", self.unknown));
        }
        if self.missed > 0 {
            sentence.push_str(&format!("; {} missed a threshold", self.missed));
        }
        sentence
    }

    /// Text such as `12,345 operations under 340 faults in 31.2 s`.
    pub(crate) fn effort(&self) -> String {
        format!(
            "{} under {} in {}",
            counted(self.operations, "operation", "operations"),
            counted(self.faults, "fault", "faults"),
            length(self.took)
        )
    }
}

/// Text of a duration: `34.1 s`, `12 min 3 s` or `5 h 2 min`.
pub fn length(time: Nanos) -> String {
    let seconds = time.as_millis() / 1_000;
    match seconds {
        0..100 => time.to_string(),
        100..3_600 => format!("{} min {} s", seconds / 60, seconds % 60),
        _ => format!("{} h {} min", seconds / 3_600, seconds % 3_600 / 60),
    }
}

impl Batch {
    /// Start of the name of a row of [`Batch::coverage`] that is a threshold of the whole batch.
    pub const THRESHOLD: &str = "threshold: ";
    /// Name of the row of [`Batch::coverage`] that fails if no run is conclusive, although
    /// [`Batch::passed`] counts some: they left a gate to the batch, and no run passed it.
    pub const CONCLUSIVE: &str = "conclusive runs";

    /// Summary as sentences without the last full stop. Unless there is a violation, it begins with
    /// what was not tested, because "no violation" would read as a pass.
    pub(crate) fn headline(&self) -> String {
        let tally = self.tally();
        let gate = self.coverage.iter().find(|row| row.shared && row.passed == Some(false));
        let gate = gate.map(|row| format!(": no run passed the gate '{}'", clean(&row.name, 200)));
        let untested = match gate {
            _ if tally.runs == 0 || tally.invalid > tally.known => String::new(),
            _ if self.has_tested_nothing() => {
                format!("Nothing was tested conclusively{}. ", gate.unwrap_or_default())
            }
            Some(gate) => format!("Not everything was tested{gate}. "),
            None => String::new(),
        };
        let missed = self.missed_thresholds().next();
        let missed = missed.map(|(name, _)| format!("; missed {}", clean(&name, 200)));
        let has_expected = !self.expected.is_empty();
        format!("{untested}{}{}", tally.sentence(has_expected), missed.unwrap_or_default())
    }

    /// Whether no run is conclusive.
    pub(crate) fn has_tested_nothing(&self) -> bool {
        let tally = self.tally();
        let says_so = |row: &Check| row.kind() == GateKind::Conclusive && row.has_failed();
        tally.invalid == 0 && tally.unknown + tally.harness == tally.runs
            || self.coverage.iter().any(says_so)
            || !self.parts.is_empty() && self.parts.iter().all(Part::has_tested_nothing)
    }

    /// Thresholds that the batch as a whole missed, each with the measured figure.
    pub(crate) fn missed_thresholds(&self) -> impl Iterator<Item = (String, &str)> {
        let failed = self.coverage.iter().filter(|row| row.passed == Some(false));
        failed.filter_map(|row| match row.kind() {
            GateKind::Threshold(limit) => Some((limit, &*row.figure)),
            _ => None,
        })
    }

    /// The runs in order, without those that were shrunk from one of them.
    pub(crate) fn tested(&self) -> Vec<&BatchRun> {
        self.tested_and_shrunk().0
    }

    pub(crate) fn tally(&self) -> Tally {
        let mut tally = Tally::of(self.tested().into_iter().map(|run| &run.line));
        if self.passed.runs > 0 {
            tally.runs += self.passed.runs;
            tally.operations = tally.operations.saturating_add(self.passed.operations);
            tally.faults = tally.faults.saturating_add(self.passed.faults);
        }
        tally.took = self.passed.took_or(tally.took);
        tally
    }

    /// Whether the runs together did not reach the required coverage.
    fn lacks_coverage(&self) -> bool {
        self.coverage.iter().any(|row| row.passed == Some(false))
    }

    /// Status of the batch: the worst one of its runs, its gap and its coverage.
    pub(crate) fn shown_status(&self) -> ShownStatus {
        let tally = self.tally();
        let gap = self.gap.as_ref().map(Gap::run_status);
        let lacks = self.lacks_coverage().then_some(RunStatus::Unknown);
        let worse = |a: RunStatus, b: RunStatus| if b.severity() < a.severity() { b } else { a };
        let worst = gap.into_iter().chain(lacks).fold(tally.run_status(), worse);
        ShownStatus::new(worst, tally.missed > 0)
    }

    /// Text about missing runs, followed by at most 20 notes.
    pub(crate) fn remarks(&self) -> Vec<String> {
        let notes = self.expected.iter().chain(&self.notes).take(20).map(|note| clean(note, 300));
        self.gap.iter().map(Gap::describe).chain(notes).collect()
    }

    /// The runs, sorted by status, the worst first. Runs with the same status stay in order.
    pub(crate) fn worst_first(&self) -> Vec<&BatchRun> {
        let mut runs = self.tested();
        runs.sort_by_cached_key(|run| {
            (
                status_apart(&run.line) == Some(Status::Valid),
                ShownStatus::of_line(&run.line).severity(),
            )
        });
        runs
    }
}

/// Name of a run's cell. A cell is a combination of workload, nemesis, cluster, system and planted
/// bugs. The name leaves out the system if it is [`DEFAULT_SYSTEM`].
pub(crate) fn cell(line: &RunLine) -> String {
    let names = [&line.workload, &line.nemesis, &line.cluster, &line.system];
    cell_of(names.map(String::as_str), &line.bugs)
}

/// Cell with this workload, nemesis, cluster and system.
pub(crate) fn cell_of([workload, nemesis, cluster, system]: [&str; 4], bugs: &[String]) -> String {
    let (workload, cluster) = (clean(workload, 60), clean(cluster, 30));
    let nemesis = match clean(nemesis, 100) {
        none if none.is_empty() || none == "none" => "no faults".into(),
        nemesis => nemesis,
    };
    let mut cell = format!("{workload} × {nemesis} ({cluster})");
    if system != DEFAULT_SYSTEM {
        cell.push_str(&format!(", system {}", clean(system, 60)));
    }
    let planted: Vec<String> = bugs.iter().take(BUGS_MAX).map(|bug| clean(bug, 60)).collect();
    if !planted.is_empty() {
        cell.push_str(&format!(", planted: {}", listed(&planted)));
    }
    cell
}

/// Number of operations that ended.
pub(crate) fn operations(line: &RunLine) -> u64 {
    line.ok.saturating_add(line.fail).saturating_add(line.info)
}
