//! Groups of runs that failed in the same way, each with its rate and its smallest example.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::known::status_apart;
use tribunal_history::{RunLine, Verdict};

use crate::batches::batch::{Batch, BatchRun, cell, cell_of, operations};
use crate::batches::rate::rate_words;
use crate::batches::shown_status::ShownStatus;
use crate::released::missed;
use crate::run::status::RunStatus;
use crate::text::{clean, counted, thousands};

/// System of a run with its planted bugs. Failures of different subjects have different causes.
type Subject = (String, Vec<String>);

/// Identity of a group: severity, subject, kind of failure, and the error of the harness.
pub(crate) type GroupKey = (usize, Subject, String, String);

/// Identity of a run. Its name is unique only in its store, and a batch may have several stores.
type RunKey<'a> = (&'a str, [&'a str; 3], &'a [String]);

/// Runs that failed in the same way, as far as their summaries show. They probably have one cause.
#[derive(Clone)]
pub(crate) struct Group<'a> {
    pub(crate) key: GroupKey,
    /// [`ShownStatus::Missed`] if the runs missed the same threshold, whatever their verdicts.
    pub(crate) shown_status: ShownStatus,
    /// Cell of the runs, as [`cell`] returns it. Parts that differ between the runs are counted.
    pub(crate) cell: String,
    /// Kind of failure, such as `linearizable/stale-read`, or the threshold.
    pub(crate) kind: String,
    /// The runs, at least one: those with a report first, then by the size of the counterexample,
    /// then by number of operations.
    pub(crate) runs: Vec<&'a BatchRun>,
    /// Smallest run that was shrunk from one of the runs.
    pub(crate) shrunk: Option<&'a BatchRun>,
    /// Number of runs, failed or not, among which these were found; see [`Totals`].
    pub(crate) total: u64,
}

impl<'a> Group<'a> {
    /// Run that shows the failure best.
    pub(crate) fn example(&self) -> &'a BatchRun {
        self.shrunk.unwrap_or(self.runs[0])
    }

    /// Name of the status. Runs that missed a threshold may have any verdict.
    pub(crate) const fn word(&self) -> &'static str {
        match self.shown_status {
            ShownStatus::Missed => "THRESHOLD MISSED",
            other => other.word(),
        }
    }

    /// Failure of the example in one sentence without a full stop.
    pub(crate) fn sentence(&self) -> String {
        let line = &self.example().line;
        if self.shown_status != ShownStatus::Missed {
            return clean(&line.sentence, 300);
        }
        let own = missed(line).find(|(name, _)| clean(name, 100) == self.kind);
        format!("Missed {}: {}", self.kind, clean(own.map_or("", |(_, figure)| figure), 200))
    }

    /// Explanation of the example, at most 40 lines; empty if there is none.
    pub(crate) fn words(&self) -> Vec<String> {
        let line = &self.example().line;
        let words = match self.shown_status {
            ShownStatus::Missed => &[],
            // The counterexample is not what fails such a run.
            _ if RunStatus::beside_known(line).is_some() => &[],
            // An invariant has no counterexample, but its finding says what happened.
            ShownStatus::Status(RunStatus::Invalid) if line.words.is_empty() => {
                let finding = line.points.first().map(|point| &point.words);
                let is_new =
                    |it: &&String| !line.sentence.to_lowercase().contains(&it.to_lowercase());
                finding.filter(is_new).map_or(&[][..], std::slice::from_ref)
            }
            ShownStatus::Status(_) => line.words.as_slice(),
        };
        words.iter().take(40).map(|line| clean(line, 300)).collect()
    }

    /// Commands with their labels: one repeats the smallest run anywhere, and one the shrunk run,
    /// which needs its store.
    pub(crate) fn commands(&self) -> Vec<(String, String)> {
        let command = |run: &BatchRun| clean(&run.line.repeat, 2_000);
        let first = self.runs[0];
        let shrunk = self.shrunk.map(|run| ("repeat the shrunk run".to_owned(), command(run)));
        shrunk
            .into_iter()
            .chain([(format!("repeat seed {}", first.line.seed), command(first))])
            .collect()
    }

    /// Size of the example, such as `4 operations and 1 fault`.
    pub(crate) fn size(&self) -> String {
        let line = &self.example().line;
        let faults = counted(line.faults_installed, "fault", "faults");
        format!("{} and {faults}", counted(operations(line), "operation", "operations"))
    }

    /// Text such as `3 of 40 runs: seeds 1, 2, 7`, with at most `most` seeds.
    pub(crate) fn rate(&self, most: usize) -> String {
        let noun = if self.runs.len() == 1 { "seed" } else { "seeds" };
        format!("{}: {noun} {}", self.share(), self.seeds(0, most))
    }

    /// Text such as `3 of 40 runs`.
    pub(crate) fn share(&self) -> String {
        format!("{} of {}", thousands(self.runs.len() as u64), counted(self.total, "run", "runs"))
    }

    /// Text such as `7.5 % (95 %: 2.6 to 20 %)`.
    pub(crate) fn percent(&self) -> String {
        rate_words(self.runs.len() as u64, self.total)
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
    /// For each kind of violation that has no shrunk example yet, the smallest simulated run whose
    /// report was kept.
    pub fn unshrunk_examples(&self) -> Vec<&RunLine> {
        self.unshrunk_of_any_cluster().into_iter().filter(|line| line.cluster == "sim").collect()
    }

    /// As [`Batch::unshrunk_examples`], with live runs.
    #[doc(hidden)]
    pub fn unshrunk_of_any_cluster(&self) -> Vec<&RunLine> {
        let is_open = |group: &Group<'_>| {
            group.shown_status == ShownStatus::Status(RunStatus::Invalid) && group.shrunk.is_none()
        };
        let examples = self.groups().into_iter().filter(is_open).map(|group| group.runs[0]);
        let usable = examples.filter(|run| run.report.is_some());
        usable.map(|run| &run.line).collect()
    }

    /// The runs that tested something, in order, and the runs that were shrunk from each of them.
    /// A shrunk run only repeats a violation, so counting it would raise the rate.
    pub(crate) fn tested_and_shrunk(
        &self,
    ) -> (Vec<&BatchRun>, BTreeMap<RunKey<'_>, Vec<&BatchRun>>) {
        let (mut tested, mut shrunk) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
        // For each run, the tested run that it repeats or is, with the verdict of that run.
        let mut origins: BTreeMap<RunKey<'_>, (RunKey<'_>, Verdict)> = BTreeMap::new();
        for run in &self.runs {
            let line = &run.line;
            let origin =
                line.shrunk_from.as_deref().and_then(|from| origins.get(&run_key(line, from)));
            // A violation that only the shrunk run has must be shown.
            let is_new = |first: Verdict| line.verdict == Verdict::Invalid && first != line.verdict;
            let origin = origin.copied().filter(|(_, first)| !is_new(*first));
            match origin {
                Some((origin, _)) => shrunk.entry(origin).or_default().push(run),
                None => tested.push(run),
            }
            let own = run_key(line, &line.run_id);
            origins.insert(own, origin.unwrap_or((own, line.verdict)));
        }
        (tested, shrunk)
    }

    /// Groups of failed runs, the worst first, and then a group for each missed threshold. Failures
    /// under different nemeses can be in one group. Known findings come last.
    pub(crate) fn groups(&self) -> Vec<Group<'_>> {
        let (tested, shrunk) = self.tested_and_shrunk();
        let mut groups: Vec<Group<'_>> = Vec::new();
        let mut places = BTreeMap::new();
        for run in &tested {
            for (shown_status, key) in failures(&run.line) {
                let at = *places.entry(key).or_insert_with_key(|key: &GroupKey| {
                    let (key, kind) = (key.clone(), key.2.clone());
                    let (cell, runs) = (String::new(), Vec::new());
                    groups.push(Group {
                        key,
                        shown_status,
                        cell,
                        kind,
                        runs,
                        shrunk: None,
                        total: 0,
                    });
                    groups.len() - 1
                });
                groups[at].runs.push(*run);
            }
        }
        groups.sort_by_cached_key(|group| {
            let is_known = group.shown_status == ShownStatus::Status(RunStatus::Invalid)
                && status_apart(&group.runs[0].line).is_some();
            (is_known, group.shown_status.severity())
        });
        let totals = Totals::of(self, &tested);
        for group in &mut groups {
            group.runs.sort_by_cached_key(|run| {
                let counterexample = run.line.counterexample_operations.unwrap_or(u64::MAX);
                (run.report.is_none(), counterexample, operations(&run.line))
            });
            if group.shown_status != ShownStatus::Missed {
                let keys = group.runs.iter().map(|run| run_key(&run.line, &run.line.run_id));
                let smaller = keys.filter_map(|key| shrunk.get(&key)).flatten().copied();
                group.shrunk = smaller.min_by_key(|it| (it.report.is_none(), operations(&it.line)));
            }
            let is_one_cell;
            (group.cell, is_one_cell) = common_cell(&group.runs);
            group.total = totals.around(group, is_one_cell).max(group.runs.len() as u64);
        }
        groups
    }
}

/// Numbers of runs, from which a group gets the denominator of its rate.
struct Totals<'a> {
    batch: &'a Batch,
    all: u64,
    of_cells: BTreeMap<String, u64>,
    of_subjects: BTreeMap<Subject, u64>,
    of_batches: BTreeMap<Option<&'a str>, u64>,
    /// For each group, the runs of the combinations in which it occurred.
    of_parts: BTreeMap<&'a GroupKey, u64>,
}

impl<'a> Totals<'a> {
    fn of(batch: &'a Batch, tested: &[&'a BatchRun]) -> Totals<'a> {
        let lines = || tested.iter().map(|run| &run.line);
        let mut of_parts = BTreeMap::new();
        for part in &batch.parts {
            part.group_keys()
                .iter()
                .for_each(|key| *of_parts.entry(key).or_default() += part.runs());
        }
        Totals {
            batch,
            all: batch.passed.runs.saturating_add(tested.len() as u64),
            of_cells: count(lines().map(cell)),
            of_subjects: count(lines().map(subject)),
            of_batches: count(lines().map(|line| line.batch.as_deref())),
            of_parts,
        }
    }

    /// Number of runs around a group: those of the combinations in which it occurred; else those of
    /// its cell, or of its system if it has several cells. Passed simulations have no known cell,
    /// so with them it is the runs of the batches in which the group occurred, or all runs.
    fn around(&self, group: &Group<'_>, is_one_cell: bool) -> u64 {
        let Batch { passed, passed_by_batch, .. } = self.batch;
        if let Some(total) = self.of_parts.get(&group.key) {
            return *total;
        }
        if passed.runs == 0 {
            let of_subject = || self.of_subjects.get(&group.key.1);
            let known = if is_one_cell { self.of_cells.get(&group.cell) } else { of_subject() };
            return known.copied().unwrap_or(0);
        }
        if passed_by_batch.is_empty() {
            return self.all;
        }
        let ids: BTreeSet<_> = group.runs.iter().map(|run| run.line.batch.as_deref()).collect();
        let runs = |id: Option<&str>| {
            let passed = id.and_then(|id| passed_by_batch.get(id)).copied().unwrap_or(0);
            passed.saturating_add(self.of_batches.get(&id).copied().unwrap_or(0))
        };
        ids.into_iter().map(runs).fold(0, u64::saturating_add)
    }
}

/// Groups to which a run belongs: one for its status, and one for each threshold that it missed.
fn failures(line: &RunLine) -> Vec<(ShownStatus, GroupKey)> {
    let group = |shown_status: ShownStatus, kind, error| {
        (shown_status, (shown_status.severity(), subject(line), kind, error))
    };
    let status = ShownStatus::Status(failing_status(line));
    let own = (status != ShownStatus::PASSED).then(|| group(status, kind(line), error_text(line)));
    let thresholds: BTreeSet<_> = missed(line).map(|(name, _)| clean(name, 100)).collect();
    let thresholds = thresholds.into_iter().map(|it| group(ShownStatus::Missed, it, String::new()));
    own.into_iter().chain(thresholds).collect()
}

fn failing_status(line: &RunLine) -> RunStatus {
    RunStatus::beside_known(line).unwrap_or(RunStatus::of_line(line))
}

/// Identity of the run with this name in the cell of `line`. Shrinking keeps the cell.
fn run_key<'a>(line: &'a RunLine, run_id: &'a str) -> RunKey<'a> {
    (run_id, [&line.system, &line.workload, &line.nemesis].map(String::as_str), &line.bugs)
}

/// Number of occurrences of each value.
fn count<T: Ord>(all: impl Iterator<Item = T>) -> BTreeMap<T, u64> {
    let mut counts = BTreeMap::new();
    all.for_each(|one| *counts.entry(one).or_default() += 1);
    counts
}

fn subject(line: &RunLine) -> Subject {
    (line.system.clone(), line.bugs.clone())
}

/// Error text of a run whose harness failed. Digits are left out, because they differ between runs
/// with the same error. For other runs it is the complaint of their crash, if they have one.
fn error_text(line: &RunLine) -> String {
    if failing_status(line) != RunStatus::HarnessError {
        return crate::released::crash_pattern(line);
    }
    clean(&line.sentence, 200).split(|c: char| c.is_ascii_digit()).collect()
}

/// Cell of these runs, which have the same system, and whether all runs have the same cell. Parts
/// that differ are counted, as in `register × 7 nemeses (sim)`.
fn common_cell(runs: &[&BatchRun]) -> (String, bool) {
    let common = |field: fn(&RunLine) -> &String, many: &str| {
        let different: BTreeSet<_> = runs.iter().map(|run| field(&run.line)).collect();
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

/// Kind of failure of the run's worst checker or gate, as an identifier without parts that depend
/// on the seed. Empty for a harness error, which the status already shows.
fn kind(line: &RunLine) -> String {
    if let Some(status) = RunStatus::beside_known(line) {
        return format!("{} beside a known finding", status.word().to_lowercase());
    }
    let worst = line.points.first().map_or("", |point| point.kind.as_str());
    match (RunStatus::of_line(line), worst) {
        (RunStatus::HarnessError, _) => String::new(),
        (_, "gate") => line.points.first().map_or(String::new(), |point| clean(&point.name, 100)),
        (_, "") => "unknown".into(),
        (_, kind) if status_apart(line).is_some() => format!("{} (known)", clean(kind, 100)),
        (_, kind) => clean(kind, 100),
    }
}
