//! Result of a hunt: its status, and its files.

use std::io;
use std::path::{Path, PathBuf};

use tribunal_engine::PassedLine;
use tribunal_history::known::{is_unsearched, status_apart};
use tribunal_history::{Check, RunLine, Status};
use tribunal_reports::hunt::HuntReport;
use tribunal_reports::known::listing_junit;
use tribunal_reports::store_pages::Subject;
use tribunal_reports::{Batch, Passed};

use super::planned::PlannedHunt;
use super::search::Memory;
use super::state::State;
use super::{RunningHunt, evidence, merge};
use crate::failure::Failure;
use crate::many_runs::evidence::Policy;
use crate::one_run::run::run_log;
use crate::one_run::settings::FullStatus;
use crate::one_run::store::batch_folder::{Document, replace};
use crate::released::batch_file::UNFINISHED;

pub(super) const VERSION: u32 = 1;
pub(super) const PAGE: &str = "index.html";
/// Largest number of rare events in a report.
const EVENTS_MAX: usize = 20;

/// Result of a hunt, or of its merged shards.
pub struct EndedHunt {
    /// Content of `hunt.json`.
    pub report: HuntReport,
    /// Errors that ended the hunt, or prevented the saving of its results.
    pub failures: Vec<Failure>,
    /// Path of the page.
    pub page: PathBuf,
    /// Folder in which the paths of the runs' reports begin.
    pub store: PathBuf,
}

impl EndedHunt {
    /// Status after applying `--fail-on`.
    pub fn status(&self) -> Status {
        Status::of_code(self.report.exit)
    }
}

/// Report before the first run.
pub(super) fn begun(planned: &PlannedHunt, id: String, state: &State) -> HuntReport {
    let PlannedHunt { system, cluster, seed, shard, fixed, .. } = planned;
    let mut report = HuntReport::default();
    (report.tribunal_hunt, report.id, report.seed) = (VERSION, id, Some(*seed));
    report.shard = shard.map(|shard| shard.to_string());
    report.title = format!("hunt in {system} ({cluster})");
    report.title.extend(fixed.workload.as_ref().map(|name| format!(", {name}")));
    report.title.extend(fixed.bug.iter().map(|name| format!(", planted: {name}")));
    report.title += &format!(", seed {seed}");
    report.title.extend(shard.map(|shard| format!(", shard {shard}")));
    let runs = state.nights.iter().map(|night| night.runs).fold(0, u64::saturating_add);
    report
        .notes
        .extend((runs > 0).then(|| format!("continues after {runs} runs of earlier hunts")));
    report
}

/// Adds the things that the search has reached.
pub(super) fn add_memory(report: &mut HuntReport, memory: &Memory) {
    report.reached = memory.reached().into_iter().map(|(sort, n)| (sort.to_owned(), n)).collect();
    (report.kept, report.rarest_events) = (memory.kept(), memory.events());
    report.rarest_events.sort_by_key(|event| event.1);
    report.rarest_events.truncate(EVENTS_MAX);
    if let code @ [_, ..] = &memory.code_summary()[..] {
        report.code = code.to_vec();
    }
}

/// Writes the page, the JUnit file, the summary and `hunt.json`. `store` leads from the folder to
/// the one in which the paths of reports begin.
pub(super) fn write(folder: &Path, report: &HuntReport, store: &str) -> io::Result<()> {
    let exit = Status::of_code(report.exit);
    // `--fail-on` has accepted every result that is more severe than the exit.
    let counts = |line: &RunLine| {
        exit.merge(status_apart(line).unwrap_or(Status::of_code(line.exit))) == exit
    };
    let junit = listing_junit(&report.as_batch(), exit, &counts, &report.listed);
    replace(folder, "hunt.json", &serde_json::to_vec_pretty(report)?)?;
    replace(folder, PAGE, report.html(store).as_bytes())?;
    replace(folder, "junit.xml", junit.as_bytes())?;
    replace(folder, "summary.md", report.markdown().as_bytes())
}

pub(super) fn unsaved(folder: &Path, error: &io::Error) -> Failure {
    let message = format!("cannot save the hunt in {}: {error}", folder.display());
    Failure::new(Status::Harness, message, "free disk space, or choose another folder")
}

impl RunningHunt<'_> {
    /// Writes the state and the results so far. If the hunt is killed, they do not count as a pass.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub(super) fn save(&mut self) -> Result<(), Failure> {
        let made = self.report.runs.made;
        let missing = format!("{made} runs so far; the hunt is {UNFINISHED}");
        let report = self.full_report(Some((missing, Status::Unknown)));
        self.write(&report)
    }

    /// Shrinks the findings and writes the results, after the search.
    pub(super) fn conclude(mut self) -> EndedHunt {
        self.measure();
        let interrupted = || ("the hunt was interrupted".to_owned(), Status::Interrupted);
        let fatal = self.failures.first().map(|it| (it.message.clone(), it.status));
        let missing = fatal.or_else(|| self.interrupts.is_interrupted().then(interrupted));
        let gates = Policy::Hunt(&self.policy).judge(&self.counts.tallies.evidence);
        let has_verdict =
            self.statuses.contains(&Status::Invalid) || !gates.iter().any(Check::has_failed);
        match self.counts.example.take() {
            Some((source, _)) if has_verdict => self.discard(source),
            Some((source, summary)) => match self.keep(source, &summary) {
                Ok((_, line)) => self.report.other_runs.push(line),
                Err(failure) => self.failures.push(failure),
            },
            None => {}
        }
        self.try_findings_live();
        if !self.unshrunk.is_empty() && !self.planned.shrink_budget.is_zero() {
            // The last save reports an error that lasts.
            let _ = self.save();
            self.shrink_findings();
        }
        let mut report = self.full_report(missing.clone());
        self.log_totals(&report);
        if let Err(failure) = self.write(&report) {
            self.failures.retain(|it| it.message != failure.message);
            self.failures.push(failure);
            report = self.full_report(missing);
        }
        let (page, store) = (self.folder.join(PAGE), self.context.store.clone());
        EndedHunt { report, failures: self.failures, page, store }
    }

    /// The report with its totals and its status. `missing` says why the hunt is not complete.
    fn full_report(&mut self, missing: Option<(String, Status)>) -> HuntReport {
        self.state.add_night(&self.night);
        let (mut report, tallies) = (self.report.clone(), &self.counts.tallies);
        add_memory(&mut report, self.search.memory());
        report.notes.extend(self.search.advice());
        (report.nights, report.seconds) = (self.state.nights.clone(), self.night.seconds);
        report.page = self.folder.join(PAGE).display().to_string();
        let is_exact = self.planned.abilities().repeats_exactly || self.planned.is_virtual();
        report.digest = is_exact.then(|| format!("{:016x}", tallies.digest()));
        report.counted = self.counts.remarks.iter().map(|(what, n)| (what.clone(), *n)).collect();
        report.not_reached = Some(self.scope.not_reached(&tallies.evidence));
        self.state.note_topics(&self.policy.tried_in_vain(&tallies.evidence), &tallies.evidence);
        let unsearched = std::mem::take(&mut report.coverage);
        let mut examples = report.findings.iter().flat_map(|it| &it.example);
        let may_hide = !unsearched.is_empty() || examples.any(is_unsearched);
        // A violation needs no evidence.
        if !self.statuses.contains(&Status::Invalid) {
            evidence::judge(&mut report, &self.policy, &tallies.evidence);
            report.coverage.splice(..0, self.counts.missed_data.iter().cloned().chain(unsearched));
        }
        let lacks = report.coverage.iter().any(|row| row.passed == Some(false));
        let results = self.statuses.iter().copied().chain(lacks.then_some(Status::Unknown));
        let errors = self.failures.iter().map(|failure| failure.status);
        let least = errors.fold(missing.as_ref().map_or(Status::Valid, |it| it.1), Status::merge);
        self.context.known.complete(&mut report.listed, &[self.planned.system]);
        let known = [Status::of_code(self.report.status)];
        report.status = results.clone().chain(known).fold(least, Status::merge).code();
        let counted = results.map(|status| {
            let has_violation = status == Status::Unknown && report.has_unconfirmed();
            let is_unsearched = status == Status::Unknown && may_hide;
            FullStatus { has_violation, is_unsearched, ..FullStatus::of(status) }
                .counted(&self.planned.fixed.fail_on)
        });
        report.exit = counted.fold(least, Status::merge).code();
        report.missing = missing.map(|(words, _)| words);
        report
    }

    fn write(&mut self, report: &HuntReport) -> Result<(), Failure> {
        let state = self.state_folder.save(self.context, &self.state, self.search.memory());
        let shard = merge::write_shard(&self.state_folder, self.planned.shard, report);
        let results = self.write_batch(report).and_then(|()| write(&self.folder, report, "../../"));
        state.and(shard).and(results).map_err(|error| unsaved(&self.context.store, &error))
    }

    /// Writes `batch.json`, by which the readers of a store know the hunt.
    fn write_batch(&self, report: &HuntReport) -> io::Result<()> {
        let PlannedHunt { system, cluster, seed, fixed, .. } = self.planned;
        let workload = fixed.workload.as_deref().unwrap_or("any workload");
        let batch =
            Batch { title: format!("{workload} × hunt, seed {seed}"), ..report.as_batch() };
        let tested = Subject {
            system: system.to_string(),
            workload: workload.into(),
            nemesis: "hunt".into(),
            cluster: cluster.clone(),
            bugs: fixed.bug.clone(),
        };
        let ending = (report.runs.made, Status::of_code(report.exit));
        let document = Document::new(&batch, &report.id, ending, self.folder.join(PAGE));
        let text = serde_json::to_string_pretty(&Document { tested: Some(&tested), ..document })?;
        replace(&self.folder, "batch.json", text.as_bytes())
    }

    /// Stores one log line with the passed runs and the missed gates, for `index`.
    fn log_totals(&self, report: &HuntReport) {
        let Passed { runs, operations, faults, took } = report.as_batch().passed;
        let missed: Vec<_> =
            report.coverage.iter().filter(|row| row.passed == Some(false)).cloned().collect();
        let (tribunal_passed, batch) = (PassedLine::VERSION, report.id.clone());
        let line = PassedLine { tribunal_passed, batch, runs, operations, faults, took, missed };
        run_log::append_passed(self.context, &line);
    }
}
