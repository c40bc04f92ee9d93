//! `tribunal run --runs N`: many runs with one page and one exit code. Simulations run in parallel,
//! live runs one after the other.

pub(crate) mod checkpoint;
mod flags;
pub(crate) mod folder;
pub(crate) mod kept_folders;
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

use tribunal_reports::{
    Batch, BatchRun, Gap, Style, batch_markdown, batch_table, partition_totals, run_words,
};

use crate::args::{Cli, Format, RunArgs};
use crate::exit::{Exit, Failure};
use crate::interrupts::InterruptCounter;
use crate::plan::Settled;
use crate::progress::BatchPosition;
use crate::run::{FinishedRun, after_fail_on, attempt, counted_exit, dry_run};
use crate::{ci, environment, output, record, run, threshold};

use folder::Document;
use kept_folders::KeptFolders;
use series::Series;
use simulated::{jobs, runs_in_parallel};
use tallies::Tallies;

/// Number of failed runs up to which the batch's page is rewritten after each of them. Later, the
/// page is rewritten only when the number of failed runs is a multiple of this constant.
const PAGE_WRITE_STEP: u64 = 100;

/// Runs `tribunal run --runs N`.
pub(crate) fn command(cli: &Cli, args: &RunArgs) -> Result<Exit, Failure> {
    let planned = PlannedBatch::new(cli, args)?;
    if args.dry_run {
        output::progress("plan of the first run; the other runs differ in their seeds");
        dry_run(cli, planned.first)?;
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

/// Batch that has not begun. Its settings are valid.
struct PlannedBatch<'a> {
    cli: &'a Cli,
    args: &'a RunArgs,
    series: Series,
    kept_folders: KeptFolders,
    /// Plan of the first run.
    first: Settled,
    runs_in_parallel: bool,
}

impl<'a> PlannedBatch<'a> {
    /// Checks the settings of a batch and determines the plan of its first run.
    ///
    /// # Errors
    /// If a setting is invalid.
    fn new(cli: &'a Cli, args: &'a RunArgs) -> Result<PlannedBatch<'a>, Failure> {
        let series = Series::new(args, &cli.store)?;
        let kept_folders = KeptFolders::new(&args.batch)?;
        let first = series.settle(0, &cli.store)?;
        flags::require_simulations(args, &first)?;
        let runs_in_parallel = runs_in_parallel(args, &first);
        if !runs_in_parallel {
            series.require_sequential()?;
        }
        Ok(PlannedBatch { cli, args, series, kept_folders, first, runs_in_parallel })
    }

    /// Number of simulations to run in parallel.
    ///
    /// # Errors
    /// If `--jobs` is out of range or has no effect.
    fn jobs(&self) -> Result<u64, Failure> {
        let jobs = jobs(&self.args.batch)?;
        let is_flag = self.args.batch.jobs.is_some() && !self.args.origins.has("jobs");
        if is_flag && !self.runs_in_parallel {
            return Err(Failure::new(
                Exit::Usage,
                "--jobs works only for simulations without --keep-all and --verify",
                "use --cluster sim without those flags, or leave --jobs out",
            ));
        }
        Ok(jobs)
    }

    /// Makes the folder of a new batch.
    ///
    /// # Errors
    /// If the folder cannot be made.
    fn begin(self) -> Result<RunningBatch<'a>, Failure> {
        let started = environment::wall_clock().replace(':', "-");
        let name = format!("{started}-{}-x{}", self.first.plan.seed, self.series.count);
        let (id, folder, lock) = folder::create(&self.cli.store, &name)?;
        let mut batch = self.running(id, folder, lock);
        // Write `batch.json` now, so that `tribunal clean` recognizes the folder of a batch even if
        // this process is killed.
        batch.write_so_far();
        Ok(batch)
    }

    /// Continues the batch of an earlier process.
    ///
    /// # Errors
    /// If the batch's checkpoint or the store's log is damaged.
    fn resume(self, id: String) -> Result<RunningBatch<'a>, Failure> {
        let folder = self.cli.store.join("batches").join(&id);
        let lock = folder::lock(&folder);
        let mut batch = self.running(id, folder, lock);
        batch.is_continuable = true;
        batch.restore()?;
        let (done, count) = (batch.done, batch.series.count);
        output::progress(format!("continues after {done} of {count} runs"));
        Ok(batch)
    }

    fn running(self, id: String, folder: PathBuf, lock: Option<File>) -> RunningBatch<'a> {
        let PlannedBatch { cli, args, series, kept_folders, first, runs_in_parallel } = self;
        let subject = match (args.swarm, &args.nemesis) {
            (true, None) => format!("{} × swarm", first.plan.workload),
            _ => run::workload_and_nemesis(&first.plan),
        };
        let title = format!("{subject}, {}", series.describe(&first));
        output::progress(format!("batch {id}   {title}   {}", first.plan.cluster));
        let (plan, bugs) = (&first.plan, first.plan.bugs.names());
        RunningBatch {
            tested: serde_json::json!({"system": plan.system, "cluster": plan.cluster, "bugs": bugs}),
            cli,
            args,
            series,
            kept_folders,
            id,
            folder,
            _lock: lock,
            batch: Batch { title, notes: flags::thresholds_note(&first), ..Batch::default() },
            exit: None,
            failed: 0,
            next: None,
            unsaved: None,
            runs_in_parallel,
            tallies: Tallies::default(),
            marks: first.system.marks(),
            started: Instant::now(),
            is_continuable: false,
            done: 0,
            is_over: false,
            earlier_time: Nanos::default(),
            recorded: BTreeMap::new(),
            lost: 0,
        }
    }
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

    /// Performs the runs one after the other, until all are done or one of them ends the batch.
    /// Returns the error that ended the batch, if there was one.
    fn run_sequentially(&mut self, interrupt_counter: &InterruptCounter) -> Option<Failure> {
        for number in self.done..self.series.count {
            if interrupt_counter.is_interrupted() || self.is_over {
                return None;
            }
            let exit = match self.perform_one(number) {
                Ok(exit) => exit,
                Err(failure) => return Some(failure),
            };
            self.exit = Some(self.exit.map_or(exit, |worst| worst.merge(exit)));
            if exit == Exit::Interrupted {
                return None;
            }
            self.mark_evaluated(number + 1);
        }
        None
    }

    /// Performs one run, or uses its result if an earlier process made it. Returns the run's exit
    /// after applying `--fail-on`.
    fn perform_one(&mut self, number: u64) -> Result<Exit, Failure> {
        if let Some(line) = self.recorded.remove(&number) {
            let is_missed = !line.missed_thresholds.is_empty();
            let exit = self.adopt(line);
            return Ok(self.count_if_failed(exit, is_missed));
        }
        let settled = self.series.settle(number, &self.cli.store)?;
        let position =
            BatchPosition { number: number + 1, of: self.series.count, failed: self.failed };
        let done = attempt(&self.cli.store, settled, Some(position))?;
        let exit = done.exit();
        if self.is_continuable && exit != Exit::Interrupted {
            self.tallies.partitions.add(&partition_totals(&done.trial, &done.record));
        }
        self.store_run(number, &done);
        // End the batch, because a problem of the machine would affect the next seed as well.
        if let Some(failure) = done.failure.filter(|it| it.exit == Exit::Environment) {
            return Err(failure);
        }
        Ok(self.count_if_failed(exit, threshold::is_missed(&done.trial)))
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

    /// Writes the page with the runs so far. If the batch is killed, the page remains and does not
    /// count as a pass.
    fn write_so_far(&mut self) {
        let (ran, asked) = (self.ran(), self.series.count);
        let words = format!("{ran} of {asked} runs so far; the batch is running or was killed");
        self.batch.gap = Some(Gap { words, is_failure: false });
        self.write();
    }

    fn write(&mut self) {
        let document = self.document(self.exit.unwrap_or(Exit::NothingRan));
        let json = serde_json::to_string_pretty(&document)
            .expect("invariant: what is stored is plain data");
        let written = folder::write(&self.folder, &self.batch)
            .and_then(|()| folder::replace(&self.folder, "batch.json", json.as_bytes()));
        match (written, &self.unsaved) {
            (Err(error), None | Some(Unsaved::Page(_))) => {
                self.unsaved = Some(Unsaved::Page(error.to_string()));
            }
            // The page could not be written earlier; this one contains all results.
            (Ok(()), Some(Unsaved::Page(_))) => self.unsaved = None,
            (Err(_) | Ok(()), _) => {}
        }
    }

    fn document(&self, exit: Exit) -> Document<'_> {
        let page = self.folder.join("index.html");
        let document = Document::new(&self.batch, &self.id, (self.series.count, exit), page);
        Document { tested: Some(&self.tested), ..document }
    }

    /// Writes the results, after all runs or a premature end. Returns the exit.
    fn conclude(&mut self, fatal: Option<&Failure>, interrupt_counter: &InterruptCounter) -> Exit {
        let (ran, is_interrupted) = (self.ran(), interrupt_counter.is_interrupted());
        self.batch.gap = self.gap(fatal, is_interrupted);
        self.add_notes();
        let mut exits: Vec<Exit> = self.exit.into_iter().collect();
        exits.extend(fatal.map(|failure| failure.exit));
        // An interrupt after the last run has no effect.
        exits.extend((is_interrupted && ran < self.series.count).then_some(Exit::Interrupted));
        let exit = exits.into_iter().reduce(Exit::merge).unwrap_or(Exit::NothingRan);
        self.exit = Some(exit);
        self.write();
        if self.args.batch.shrink && fatal.is_none() {
            self.shrink_examples(interrupt_counter);
            self.write();
        }
        if self.unsaved.is_some() { exit.merge(Exit::Harness) } else { exit }
    }

    /// Prints the results of a concluded batch. Returns the exit.
    fn report(&self, fatal: Option<&Failure>) -> Exit {
        let exit = self.exit.unwrap_or(Exit::NothingRan);
        let exit = if self.unsaved.is_some() { exit.merge(Exit::Harness) } else { exit };
        match self.cli.format {
            Format::Json => output::json(&self.document(exit)),
            Format::Text => self.print(),
        }
        if let Some(failure) = fatal {
            output::failure(failure);
        }
        if let Some(unsaved) = &self.unsaved {
            output::failure(&unsaved.failure());
        }
        ci::report_batch(&self.batch, &batch_markdown(&self.batch), &self.args.fail_on);
        if self.args.open {
            output::open(&self.folder.join("index.html"));
        }
        exit
    }

    /// Reason for missing runs, if the batch was interrupted or ended by an error.
    fn gap(&self, fatal: Option<&Failure>, is_interrupted: bool) -> Option<Gap> {
        let (ran, asked) = (self.ran(), self.series.count);
        let why = match (fatal, is_interrupted) {
            (Some(failure), _) => failure.message.as_str(),
            (None, true) => "the batch was interrupted",
            (None, false) => return None,
        };
        let words = format!("{ran} of {asked} runs were made: {why}");
        (ran < asked).then_some(Gap { words, is_failure: fatal.is_some() })
    }

    fn add_notes(&mut self) {
        let (ran, asked) = (self.ran(), self.series.count);
        if ran < asked && self.batch.gap.is_none() {
            let why = "the last one failed, and --keep-going was not given";
            self.batch.notes.push(format!("{ran} of {asked} runs were made: {why}"));
        }
        if self.lost > 0 {
            let note = format!("{} earlier runs are no longer in the store's log", self.lost);
            self.batch.notes.push(note);
        }
        if self.kept_folders.removed > 0 {
            self.batch.notes.push(format!(
                "the folders of {} failed runs were removed, the least severe first; see --keep-failures",
                self.kept_folders.removed
            ));
        }
        let is_accepted = |run: &&BatchRun| {
            let exit = Exit::of_code(run.line.exit);
            exit != Exit::Valid && after_fail_on(exit, &self.args.fail_on) == Exit::Valid
        };
        let count = self.batch.runs.iter().filter(is_accepted).count();
        if count > 0 {
            let noun = if count == 1 { "run" } else { "runs" };
            let note = format!("--fail-on accepted {count} {noun} that did not pass");
            self.batch.notes.push(note);
        }
    }

    fn print(&self) {
        let style = Style { color: output::coloured() };
        output::line(batch_table(&self.batch, style).trim_end());
        output::line("");
        let page = self.folder.join("index.html");
        if page.is_file() {
            output::line(format!("  page     {}", output::file_url(&page)));
        }
        let worst = self.batch.runs.iter().filter(|run| run.line.exit != 0).min_by_key(|run| {
            let exit = Exit::of_code(run.line.exit);
            let rank = Exit::PRECEDENCE.iter().position(|known| *known == exit);
            // An interrupted run says less about the system than a failed one.
            (exit == Exit::Interrupted, rank)
        });
        if let Some(worst) = worst {
            let report = worst.line.report.as_ref().map(|report| self.cli.store.join(report));
            if let Some(report) = report.filter(|report| report.is_file()) {
                output::line(format!("  report   {}", output::file_url(&report)));
            }
            output::line(format!("  repeat   {}", worst.line.repeat));
        }
        if let Some((_, step)) = &self.next {
            output::line(format!("  next     {step}"));
        }
    }
}
