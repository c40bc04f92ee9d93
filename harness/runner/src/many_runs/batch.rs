//! Batches: many runs with one page and one status.

mod awaiting_evidence;
pub(crate) mod checkpoint;
mod coverage;
pub(crate) mod kept_folders;
mod planned;
mod results;
mod series;
mod shrinking;
mod simulated;
pub(crate) mod tallies;
mod with_folders;

pub(crate) use planned::subject;
pub use results::EndedBatch;

use std::collections::BTreeMap;
use std::fs::File;
use std::path::PathBuf;
use std::time::Instant;

use tribunal_history::{Check, CoverageMark, Nanos, RunLine, Status, Verdict};
use tribunal_reports::store_pages::Subject;
use tribunal_reports::{Batch, BatchRun, run_words};

use crate::failure::Failure;
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::context::Context;
use crate::one_run::environment;
use crate::one_run::plan::PreparedTest;
use crate::one_run::run::claims::warn_of_unknown_anomalies;
use crate::one_run::run::{FinishedRun, run_log};
use crate::one_run::settings::threshold::Threshold;
use crate::one_run::settings::{FullStatus, Settings};
use crate::one_run::store::discard;
use awaiting_evidence::AwaitingEvidence;
use kept_folders::KeptFolders;
use planned::PlannedBatch;
use series::Series;
use tallies::Tallies;

/// Number of failed runs up to which the batch's page is rewritten after each of them. Later, the
/// page is rewritten only when the number of failed runs is a multiple of this constant.
const PAGE_WRITE_STEP: u64 = 100;

/// Prepares the first run of a batch, for a dry run.
///
/// # Errors
/// If a setting is invalid.
pub fn prepare_first(context: &Context, settings: &Settings) -> Result<PreparedTest, Failure> {
    let PlannedBatch { mut first, series, .. } = PlannedBatch::new(context, settings)?;
    first.settings.extend(series.thresholds.iter().map(Threshold::setting));
    settings.origins.restate(&mut first.settings);
    warn_of_unknown_anomalies(&first);
    // The batch passes the seed that it drew to each run as a flag.
    if settings.seed.is_none() && settings.plan.is_none() {
        let seed = first.settings.iter_mut().filter(|setting| setting.name == "seed");
        seed.for_each(|setting| setting.origin = "default".into());
    }
    Ok(first)
}

/// Performs a batch.
///
/// # Errors
/// If a setting is invalid, or the batch cannot begin.
pub fn run_batch(context: &Context, settings: &Settings) -> Result<EndedBatch, Failure> {
    let planned = PlannedBatch::new(context, settings)?;
    warn_of_unknown_anomalies(&planned.first);
    let jobs = planned.jobs()?;
    environment::require_room(&context.store, 0)?;
    let interrupt_counter = context.count_interrupts()?;
    let mut batch = planned.begin()?;
    let fatal = batch.perform(&interrupt_counter, jobs);
    Ok(batch.conclude(fatal, &interrupt_counter))
}

/// Checks the settings of a batch, and returns the plan of its first run.
///
/// # Errors
/// If a setting is invalid.
pub(crate) fn check(context: &Context, settings: &Settings) -> Result<PreparedTest, Failure> {
    let planned = PlannedBatch::new(context, settings)?;
    planned.jobs()?;
    Ok(planned.first)
}

/// Performs a batch of a campaign. Continues the batch that an earlier process began in the same
/// store, if there is one.
///
/// # Errors
/// If the batch cannot begin or continue.
pub(crate) fn perform(
    context: &Context,
    settings: &Settings,
    interrupt_counter: &InterruptCounter,
) -> Result<EndedBatch, Failure> {
    let planned = PlannedBatch::new(context, settings)?;
    warn_of_unknown_anomalies(&planned.first);
    let jobs = planned.jobs()?;
    environment::require_room(&context.store, 0)?;
    let mut batch = match checkpoint::begun(&context.store) {
        Some(id) => planned.resume(id)?,
        None => planned.begin()?,
    };
    if !batch.is_continuable {
        batch.is_continuable = true;
        batch.mark_evaluated(0);
    }
    let fatal = batch.perform(interrupt_counter, jobs);
    Ok(batch.conclude(fatal, interrupt_counter))
}

/// Batch in progress.
struct RunningBatch<'a> {
    context: &'a Context,
    settings: &'a Settings,
    series: Series,
    kept_folders: KeptFolders,
    /// Settings of all runs, for `batch.json`.
    tested: Subject,
    id: String,
    /// Folder of the batch.
    folder: PathBuf,
    /// Lock that protects the folder from `tribunal clean`.
    _lock: Option<File>,
    batch: Batch,
    /// Worst status so far, after applying `--fail-on`.
    status: Option<Status>,
    failed: u64,
    /// Status of the worst failed run whose folder was kept, and the suggested next command for
    /// this run.
    next: Option<(Status, String)>,
    /// Part of the results that could not be written.
    unsaved: Option<Unsaved>,
    runs_in_parallel: bool,
    /// Totals of the runs.
    tallies: Tallies,
    /// Coverage marks that the system can reach.
    marks: &'static [CoverageMark],
    started: Instant,
    /// Whether checkpoints are written, from which another process can continue the batch.
    is_continuable: bool,
    /// Number of runs evaluated so far, always the first ones of the batch.
    done: u64,
    /// Whether the batch is finished: all runs are done, or a failed run ended it.
    is_over: bool,
    /// Time that earlier processes spent on the batch.
    earlier_time: Nanos,
    /// Log lines of runs that an earlier process made but did not evaluate, by the run's number.
    recorded: BTreeMap<u64, RunLine>,
    /// Number of runs of earlier processes whose lines are no longer in the store's log, which
    /// removes old lines at its maximum size.
    lost: u64,
    /// Evaluated runs that wait for the evidence of later runs, the oldest first.
    waiting: Vec<AwaitingEvidence>,
    /// Shared gates of the run that has ended but is not evaluated yet. Its log line lacks them.
    last_gates: Vec<Check>,
}

/// Part of a batch's results that could not be written.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Unsaved {
    /// Log lines of runs, which cannot be restored.
    Lines,
    /// The page, with the error.
    Page(String),
}

impl Unsaved {
    fn failure(&self) -> Failure {
        let (reason, help) = match self {
            Unsaved::Lines => (
                "runs are missing in the store's log".to_owned(),
                "free disk space and run the batch again: those runs cannot be restored",
            ),
            Unsaved::Page(reason) => (
                format!("its page cannot be written: {reason}"),
                "free disk space; `tribunal index` writes the page again",
            ),
        };
        Failure::new(Status::Harness, format!("the batch is over, but {reason}"), help)
    }
}

impl RunningBatch<'_> {
    /// Performs the remaining runs. Returns the error that ended the batch, if there was one.
    fn perform(&mut self, interrupt_counter: &InterruptCounter, jobs: u64) -> Option<Failure> {
        let fatal;
        if self.runs_in_parallel {
            fatal = self.simulate_in_parallel(interrupt_counter, jobs).err();
            self.conclude_simulated();
        } else {
            fatal = self.run_with_folders(interrupt_counter).err();
            self.end_waiting();
        }
        self.judge_together();
        fatal
    }

    /// Whether no other process will add runs after this one has made its last.
    const fn is_final(&self) -> bool {
        self.is_over || !self.is_continuable
    }

    fn merge_status(&mut self, status: Status) {
        self.status = Some(self.status.map_or(status, |worst| worst.merge(status)));
    }

    /// Time that the batch has taken, in all processes.
    fn took(&self) -> Nanos {
        self.earlier_time + self.started.elapsed().into()
    }

    /// Applies `--fail-on` to the status of a run and returns the result. Counts the run as failed
    /// if the result is not [`Status::Valid`].
    fn count_if_failed(&mut self, full_status: FullStatus) -> Status {
        let status = full_status.counted(&self.settings.fail_on);
        if status != Status::Valid {
            self.failed += 1;
            // Write the page now, so that the results survive if the batch is killed. With many
            // failures the page is long, so write the page less often.
            if self.failed <= PAGE_WRITE_STEP || self.failed.is_multiple_of(PAGE_WRITE_STEP) {
                self.write_so_far();
            }
        }
        status
    }

    /// Number of runs so far, whether their folders are kept or not.
    fn ran(&self) -> u64 {
        (self.batch.runs.len() + self.waiting.len()) as u64 + self.lost + self.tallies.passes()
    }

    /// Log line of a run whose folder is kept, and the suggested next command.
    fn line_and_step(&self, number: u64, done: &FinishedRun) -> (RunLine, String) {
        let settings = self.series.settings(number);
        let line = run_log::line(self.context, &settings, done, Some(&self.id), true);
        (line, tribunal_reports::next_step(&done.trial).text)
    }

    /// Stores the log line of a run, then keeps or removes its folder. The line is stored first, so
    /// that the log contains every removed run.
    fn store_run(&mut self, number: u64, (mut line, step): (RunLine, String)) {
        let context = self.context;
        self.count_if_unknown(&line);
        let removed_id = self.kept_folders.add_line(&line);
        let is_kept = removed_id.as_ref() != Some(&line.run_id);
        let own_report = line.report.take_if(|_| !is_kept);
        let is_stored = run_log::append(context, &line);
        if !is_stored {
            self.unsaved = Some(Unsaved::Lines);
        }
        self.keep_next_step(
            FullStatus::of_line(&line).known.map_or(Status::of_code(line.exit), |_| Status::Valid),
            step,
            is_kept,
        );
        if let Some(removed_id) = removed_id {
            let is_gone = is_stored && discard(context, &removed_id);
            if !is_gone && !is_kept {
                line.report = own_report;
            }
            let others = self.batch.runs.iter_mut();
            for other in others.filter(|other| is_gone && other.line.run_id == removed_id) {
                (other.line.report, other.report) = (None, None);
            }
        }
        self.announce(number, &line, if kept_folders::is_kept(&line) { &line.run_id } else { "" });
        self.list(line);
    }

    fn count_if_unknown(&mut self, line: &RunLine) {
        self.tallies.unknown += u64::from(
            line.verdict == Verdict::Unknown
                || FullStatus::of_line(line).known == Some(Status::Unknown),
        );
    }

    /// Says how a run ended.
    fn announce(&self, number: u64, line: &RunLine, remark: &str) {
        let (count, seed, words) = (self.series.count, line.seed, run_words(line));
        let text = format!("[{:>3}/{count}]  seed {seed}  {words}   {remark}", number + 1);
        self.context.say(text.trim_end());
    }

    /// Adds a run to the outputs of the batch.
    fn list(&mut self, line: RunLine) {
        let report = line.report.as_ref().map(|report| format!("../../{report}"));
        self.batch.runs.push(BatchRun { line, report });
    }

    /// Keeps the suggested next command for a run whose folder is kept, if the run failed more
    /// severely than all earlier ones.
    fn keep_next_step(&mut self, status: Status, step: String, is_kept: bool) {
        let is_worse = match &self.next {
            // An interrupted run says less about the system than a failed one.
            Some((worst, _)) => status != Status::Interrupted && worst.merge(status) != *worst,
            None => true,
        };
        // Skip runs without a folder, because most suggested commands read the run's folder.
        // A missed threshold needs no further command: its report has the figures.
        if ![Status::Valid, Status::Threshold].contains(&status) && is_kept && is_worse {
            self.next = Some((status, step));
        }
    }
}
