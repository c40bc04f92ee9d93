//! A batch of runs, and the figures that all reports about the batch share.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::{Check, Nanos, PartitionTotals, RunLine};

use crate::batch_parts::Part;
use crate::run_status::RunStatus;
use crate::text::{clean, counted, listed, thousands};

/// System that is left out of the name of a [`cell`].
const DEFAULT_SYSTEM: &str = "raft";
/// Maximum number of planted bugs in the name of a [`cell`].
const BUGS_MAX: usize = 8;

/// Runs that are reported together.
#[derive(Clone, Debug, Default)]
pub struct Batch {
    /// Title of the batch.
    pub title: String,
    /// The runs that have a summary, in order.
    pub runs: Vec<BatchRun>,
    /// Passed runs without a summary.
    pub passed: Passed,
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

/// Number of runs with each status, and their totals.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tally {
    pub(crate) runs: u64,
    pub(crate) invalid: u64,
    pub(crate) harness: u64,
    pub(crate) unknown: u64,
    pub(crate) operations: u64,
    pub(crate) faults: u64,
    pub(crate) took: Nanos,
}

impl Tally {
    pub(crate) fn of<'a>(lines: impl IntoIterator<Item = &'a RunLine>) -> Tally {
        let mut tally = Tally::default();
        for line in lines {
            tally.runs += 1;
            tally.operations = tally.operations.saturating_add(operations(line));
            tally.faults = tally.faults.saturating_add(line.faults_installed);
            tally.took = tally.took + line.duration;
            match RunStatus::of_line(line) {
                RunStatus::Invalid => tally.invalid += 1,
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

    /// Summary as a sentence without full stop.
    pub(crate) fn sentence(&self) -> String {
        let runs = counted(self.runs, "run", "runs");
        let mut sentence = match (self.runs, self.invalid) {
            (0, _) => return "No run is recorded".into(),
            (1, 1) => "The only run found a violation".into(),
            (_, 0) => format!("No violation found in {runs}"),
            (_, invalid) => format!("{invalid} of {runs} found a violation"),
        };
        if self.harness > 0 {
            sentence.push_str(&format!("; the harness broke in {}", self.harness));
        }
        if self.unknown > 0 {
            let verb = if self.unknown == 1 { "is" } else { "are" };
            sentence.push_str(&format!("; {} {verb} unknown", self.unknown));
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

/// Runs that failed in the same way, as far as their summaries show. They probably have one cause.
pub(crate) struct Group<'a> {
    pub(crate) run_status: RunStatus,
    /// Cell of the runs, as [`cell`] returns it. Parts that differ between the runs are counted.
    pub(crate) cell: String,
    /// Kind of failure, such as `linearizable/stale-read`.
    pub(crate) kind: String,
    /// The runs, by number of operations. Those with a report come first.
    pub(crate) runs: Vec<&'a BatchRun>,
    /// Number of all runs in the cell, failed or not. If the group has several cells, number of all
    /// runs of the system.
    pub(crate) total: u64,
}

impl Group<'_> {
    /// Text such as `3 of 40 runs: seeds 1, 2, 7`, with at most `most` seeds.
    pub(crate) fn rate(&self, most: usize) -> String {
        let noun = if self.runs.len() == 1 { "seed" } else { "seeds" };
        format!("{}: {noun} {}", self.share(), self.seeds(0, most))
    }

    /// Text such as `3 of 40 runs`.
    pub(crate) fn share(&self) -> String {
        format!("{} of {}", thousands(self.runs.len() as u64), counted(self.total, "run", "runs"))
    }

    /// Text such as `1, 2, 7 and 4 more`: the seeds from the run at index `first` on, at most
    /// `most`.
    pub(crate) fn seeds(&self, first: usize, most: usize) -> String {
        let runs = self.runs.iter().skip(first);
        let seeds: Vec<String> = runs.take(most).map(|run| run.line.seed.to_string()).collect();
        let rest = self.runs.len().saturating_sub(first + most);
        let more = if rest > 0 { format!(" and {rest} more") } else { String::new() };
        format!("{}{more}", seeds.join(", "))
    }
}

impl Batch {
    pub(crate) fn tally(&self) -> Tally {
        let mut tally = Tally::of(self.runs.iter().map(|run| &run.line));
        if self.passed.runs > 0 {
            tally.runs += self.passed.runs;
            tally.operations = tally.operations.saturating_add(self.passed.operations);
            tally.faults = tally.faults.saturating_add(self.passed.faults);
            tally.took = self.passed.took;
        }
        tally
    }

    /// Whether the runs together did not reach the required coverage.
    fn lacks_coverage(&self) -> bool {
        self.coverage.iter().any(|row| row.passed == Some(false))
    }

    /// Status of the batch: the worst one of its runs, its gap and its coverage.
    pub(crate) fn run_status(&self) -> RunStatus {
        let runs = self.tally().run_status();
        let gap = self.gap.as_ref().map(Gap::run_status);
        let lacks = self.lacks_coverage().then_some(RunStatus::Unknown);
        gap.into_iter()
            .chain(lacks)
            .fold(runs, |a, b| if b.severity() < a.severity() { b } else { a })
    }

    /// Text about missing runs, followed by at most 20 notes.
    pub(crate) fn remarks(&self) -> Vec<String> {
        let notes = self.expected.iter().chain(&self.notes).take(20).map(|note| clean(note, 300));
        self.gap.iter().map(Gap::describe).chain(notes).collect()
    }

    /// The runs, sorted by status, the worst first. Runs with the same status stay in order.
    pub(crate) fn worst_first(&self) -> Vec<&BatchRun> {
        let mut runs: Vec<&BatchRun> = self.runs.iter().collect();
        runs.sort_by_key(|run| RunStatus::of_line(&run.line).severity());
        runs
    }

    /// Groups of failed runs, the worst first. Failures under different nemeses can be in one
    /// group.
    pub(crate) fn groups(&self) -> Vec<Group<'_>> {
        let mut groups: Vec<Group<'_>> = Vec::new();
        let mut places = BTreeMap::new();
        for run in self.worst_first() {
            let run_status = RunStatus::of_line(&run.line);
            if run_status == RunStatus::Valid {
                break;
            }
            let (system, kind) = (subject(&run.line), kind(&run.line));
            let key = (run_status.severity(), system, kind.clone(), harness_error(&run.line));
            let at = *places.entry(key).or_insert_with(|| {
                let (cell, runs) = (String::new(), Vec::new());
                groups.push(Group { run_status, cell, kind, runs, total: 0 });
                groups.len() - 1
            });
            groups[at].runs.push(run);
        }
        let of_cells = count(self.runs.iter().map(|run| cell(&run.line)));
        let of_systems = count(self.runs.iter().map(|run| subject(&run.line)));
        for group in &mut groups {
            group.runs.sort_by_key(|run| (run.report.is_none(), operations(&run.line)));
            let first = &group.runs[0].line;
            let (own, is_one) = common_cell(&group.runs);
            let known = if is_one { of_cells.get(&own) } else { of_systems.get(&subject(first)) };
            group.total = match self.passed.runs {
                0 => known.copied().unwrap_or(0),
                // The cells of runs without a summary are unknown, so all runs count here.
                passed => passed + self.runs.len() as u64,
            };
            group.cell = own;
        }
        groups
    }
}

/// Number of occurrences of each value.
fn count<T: Ord>(all: impl Iterator<Item = T>) -> BTreeMap<T, u64> {
    let mut counts = BTreeMap::new();
    all.for_each(|one| *counts.entry(one).or_default() += 1);
    counts
}

/// System of a run with its planted bugs. Failures of different subjects have different causes.
fn subject(line: &RunLine) -> (String, Vec<String>) {
    (line.system.clone(), line.bugs.clone())
}

/// Error text of a run whose harness failed. Digits are left out, because they differ between runs
/// with the same error. Empty for other runs.
fn harness_error(line: &RunLine) -> String {
    if RunStatus::of_line(line) != RunStatus::HarnessError {
        return String::new();
    }
    clean(&line.sentence, 200).split(|c: char| c.is_ascii_digit()).collect()
}

/// Cell of these runs, which have the same system, and whether all runs have the same cell. Parts
/// that differ are counted, as in `register × 7 nemeses (sim)`.
fn common_cell(runs: &[&BatchRun]) -> (String, bool) {
    let common = |field: fn(&RunLine) -> &String, many: &str| {
        let different: BTreeSet<&String> = runs.iter().map(|run| field(&run.line)).collect();
        match different.len() {
            0 | 1 => (runs.first().map_or(String::new(), |run| field(&run.line).clone()), true),
            count => (format!("{count} {many}"), false),
        }
    };
    let workload = common(|line| &line.workload, "workloads");
    let nemesis = common(|line| &line.nemesis, "nemeses");
    let cluster = common(|line| &line.cluster, "clusters");
    let (system, bugs) = runs.first().map(|run| subject(&run.line)).unwrap_or_default();
    let cell = cell_of([&workload.0, &nemesis.0, &cluster.0, &system], &bugs);
    (cell, workload.1 && nemesis.1 && cluster.1)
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

/// Kind of failure of the run's worst checker or gate, as an identifier without parts that depend
/// on the seed. Empty for a harness error, which the status already shows.
pub(crate) fn kind(line: &RunLine) -> String {
    let worst = line.points.first().map_or("", |point| point.kind.as_str());
    match (RunStatus::of_line(line), worst) {
        (RunStatus::HarnessError, _) => String::new(),
        (_, "gate") => line.points.first().map_or(String::new(), |point| clean(&point.name, 100)),
        (_, "") => "unknown".into(),
        (_, kind) => clean(kind, 100),
    }
}
