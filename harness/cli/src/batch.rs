//! `tribunal run --runs N`: many runs with one page and one exit code. Simulations run in parallel,
//! live runs one after the other.

pub(crate) mod checkpoint;
mod flags;
pub(crate) mod folder;
pub(crate) mod kept_folders;
mod planned;
mod results;
mod sequential;
mod series;
mod shrinking;
mod simulated;
mod tallies;

pub(crate) use flags::refuse_flags;

use std::collections::BTreeMap;
use std::fs::File;
use std::path::PathBuf;
use std::time::Instant;

use tribunal_history::{CoverageMark, Nanos, RunLine};

use tribunal_reports::{Batch, BatchRun, run_words};

use crate::args::Cli;
use crate::claims::warn_of_unknown_anomalies;
use crate::exit::{Exit, Failure};
use crate::interrupts::InterruptCounter;
use crate::plan::Settled;
use crate::run::{FinishedRun, RunArgs, counted_exit, dry_run};
use crate::{environment, output, record, run};

use kept_folders::KeptFolders;
use planned::PlannedBatch;
use series::Series;
use tallies::Tallies;

/// Number of failed runs up to which the batch's page is rewritten after each of them. Later, the
/// page is rewritten only when the number of failed runs is a multiple of this constant.
const PAGE_WRITE_STEP: u64 = 100;

/// Runs `tribunal run --runs N`.
pub(crate) fn command(cli: &Cli, args: &RunArgs) -> Result<Exit, Failure> {
    let planned = PlannedBatch::new(cli, args)?;
    warn_of_unknown_anomalies(planned.first.system);
    if args.dry_run {
        output::progress("plan of the first run; the other runs differ in their seeds");
        let mut first = planned.first;
        // The batch passes the seed that it drew to each run as a flag.
        if args.seed.is_none() && args.plan.is_none() {
            let seed = first.settings.iter_mut().filter(|setting| setting.name == "seed");
            seed.for_each(|setting| setting.origin = "default".into());
        }
        dry_run(cli, first)?;
        return Ok(Exit::Valid);
    }
    let jobs = planned.jobs()?;
    environment::require_room(&cli.store, 0)?;
    let interrupt_counter = InterruptCounter::begin()?;
    let mut batch = planned.begin()?;
    let fatal = batch.perform(&interrupt_counter, jobs);
    batch.conclude(fatal.as_ref(), &interrupt_counter);
    Ok(batch.report(fatal.as_ref()))
}

/// Checks the settings of a batch, and returns the plan of its first run.
///
/// # Errors
/// If a setting is invalid.
pub(crate) fn check(cli: &Cli, args: &RunArgs) -> Result<Settled, Failure> {
    let planned = PlannedBatch::new(cli, args)?;
    planned.jobs()?;
    Ok(planned.first)
}

/// Result of a batch that a campaign performed.
pub(crate) struct EndedBatch {
    /// Runs and totals, for the reports.
    pub batch: Batch,
    /// Exit after applying `--fail-on`.
    pub exit: Exit,
    /// Whether the batch is finished: all runs are done, or a failed run ended it.
    pub is_complete: bool,
    /// Suggested next command.
    pub next: Option<String>,
    /// Error that ended the batch or prevented the saving of its results.
    pub failure: Option<Failure>,
}

/// Performs a batch of a campaign without printing its result. Continues the batch that an earlier
/// process began in the same store, if there is one.
///
/// # Errors
/// If the batch cannot begin or continue.
pub(crate) fn perform(
    cli: &Cli,
    args: &RunArgs,
    interrupt_counter: &InterruptCounter,
) -> Result<EndedBatch, Failure> {
    let planned = PlannedBatch::new(cli, args)?;
    warn_of_unknown_anomalies(planned.first.system);
    let jobs = planned.jobs()?;
    environment::require_room(&cli.store, 0)?;
    let mut batch = match checkpoint::begun(&cli.store) {
        Some(id) => planned.resume(id)?,
        None => planned.begin()?,
    };
    if !batch.is_continuable {
        batch.is_continuable = true;
        batch.mark_evaluated(0);
    }
    let fatal = batch.perform(interrupt_counter, jobs);
    let exit = batch.conclude(fatal.as_ref(), interrupt_counter);
    Ok(EndedBatch {
        is_complete: fatal.is_none() && batch.is_over,
        exit,
        next: batch.next.map(|(_, step)| step),
        failure: fatal.or_else(|| batch.unsaved.as_ref().map(Unsaved::failure)),
        batch: Batch { partitions: batch.tallies.partitions, ..batch.batch },
    })
}

/// Batch in progress.
struct RunningBatch<'a> {
    cli: &'a Cli,
    args: &'a RunArgs,
    series: Series,
    kept_folders: KeptFolders,
    /// System, cluster and planted bugs, for `batch.json`.
    tested: serde_json::Value,
    id: String,
    /// Folder of the batch.
    folder: PathBuf,
    /// Lock that protects the folder from `tribunal clean`.
    _lock: Option<File>,
    batch: Batch,
    /// Worst exit so far, after applying `--fail-on`.
    exit: Option<Exit>,
    failed: u64,
    /// Exit of the worst failed run whose folder was kept, and the suggested next command for this
    /// run.
    next: Option<(Exit, String)>,
    /// Part of the results that could not be written.
    unsaved: Option<Unsaved>,
    runs_in_parallel: bool,
    /// Totals of the simulations.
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
        Failure::new(Exit::Harness, format!("the batch is over, but {reason}"), help)
    }
}

impl RunningBatch<'_> {
    /// Performs the remaining runs. Returns the error that ended the batch, if there was one.
    fn perform(&mut self, interrupt_counter: &InterruptCounter, jobs: u64) -> Option<Failure> {
        if !self.runs_in_parallel {
            return self.run_sequentially(interrupt_counter);
        }
        let fatal = self.simulate_in_parallel(interrupt_counter, jobs);
        self.conclude_simulated();
        fatal
    }

    /// Time that the batch has taken, in all processes.
    fn took(&self) -> Nanos {
        self.earlier_time + self.started.elapsed().into()
    }

    /// Applies `--fail-on` to the exit of a run and returns the result. Counts the run as failed if
    /// the result is not [`Exit::Valid`].
    fn count_if_failed(&mut self, exit: Exit, is_missed: bool) -> Exit {
        let exit = counted_exit(exit, is_missed, &self.args.fail_on);
        if exit != Exit::Valid {
            self.failed += 1;
            // Write the page now, so that the results survive if the batch is killed. With many
            // failures the page is long, so write the page less often.
            if self.failed <= PAGE_WRITE_STEP || self.failed.is_multiple_of(PAGE_WRITE_STEP) {
                self.write_so_far();
            }
        }
        exit
    }

    /// Number of runs so far, whether their folders are kept or not.
    fn ran(&self) -> u64 {
        self.batch.runs.len() as u64 + self.lost + self.tallies.passes()
    }

    /// Stores the log line of a run, then keeps or removes its folder. The line is stored first, so
    /// that the log contains every removed run.
    fn store_run(&mut self, number: u64, done: &FinishedRun) {
        let (store, run_id) = (&self.cli.store, &done.trial.run_id);
        let mut line = record::line(&self.series.args(number), done, Some(&self.id), true);
        let removed_id = self.kept_folders.add_line(&line);
        let is_kept = removed_id.as_ref() != Some(run_id);
        let own_report = line.report.take_if(|_| !is_kept);
        let is_stored = record::append(store, &line);
        if !is_stored {
            self.unsaved = Some(Unsaved::Lines);
        }
        self.keep_next_step(done, is_kept);
        if let Some(removed_id) = removed_id {
            let is_gone = is_stored && kept_folders::discard(store, &removed_id);
            if !is_gone && !is_kept {
                line.report = own_report;
            }
            let others = self.batch.runs.iter_mut();
            for other in others.filter(|other| is_gone && other.line.run_id == removed_id) {
                (other.line.report, other.report) = (None, None);
            }
        }
        let words = run_words(&line);
        let count = self.series.count;
        let kept = if kept_folders::is_kept(&line) {
            format!("   {}", line.run_id)
        } else {
            String::new()
        };
        let seed = line.seed;
        output::progress(format!("[{:>3}/{count}]  seed {seed}  {words}{kept}", number + 1));
        let report = line.report.as_ref().map(|report| format!("../../{report}"));
        self.batch.runs.push(BatchRun { line, report });
    }

    /// Keeps the suggested next command for a run whose folder is kept, if the run failed more
    /// severely than all earlier ones.
    fn keep_next_step(&mut self, done: &FinishedRun, is_kept: bool) {
        let exit = done.exit();
        let is_worse = match &self.next {
            // An interrupted run says less about the system than a failed one.
            Some((worst, _)) => exit != Exit::Interrupted && worst.merge(exit) != *worst,
            None => true,
        };
        // Skip runs without a folder, because most suggested commands read the run's folder.
        // A missed threshold needs no further command: its report has the figures.
        if ![Exit::Valid, Exit::Threshold].contains(&exit) && is_kept && is_worse {
            let step = run::next_step(&done.trial, &done.trial.run_id, &self.cli.store);
            self.next = Some((exit, step));
        }
    }
}
