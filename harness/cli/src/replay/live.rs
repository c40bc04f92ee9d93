//! Repeats a run's schedule on a live cluster.

use std::time::Instant;

use serde_json::json;
use tribunal_engine::RunFolder;
use tribunal_history::{Nanos, RunLine};

use super::Outcome;
use super::args::{ReplayArgs, TargetsOf};
use super::live_plan::plan_for_cluster;
use super::tally::{Ending, Tally};
use crate::args::{Cli, Format};
use crate::batch::kept_folders::{KeptFolders, discard};
use crate::exit::{Exit, Failure};
use crate::interrupts::InterruptCounter;
use crate::plan::Settled;
use crate::progress::BatchPosition;
use crate::run::{BatchArgs, FailureKind, FinishedRun, RunArgs, attempt, failure_kinds};
use crate::stored::StoredRun;
use crate::{environment, output, record};

/// Largest number of kept folders that the result lists.
const NAMED_MAX: usize = 3;

/// Runs the schedule `times` times, and prints how many runs failed in the same way.
///
/// # Errors
/// If the cluster does not support the plan, or the first run cannot start.
pub(super) fn play(
    cli: &Cli,
    args: &ReplayArgs,
    stored: &StoredRun,
    cluster: &str,
    times: u64,
) -> Result<Outcome, Failure> {
    let (settled, left_out) = plan_for_cluster(args, stored, cluster)?;
    environment::require_room(&cli.store, 0)?;
    let interrupt_counter = InterruptCounter::begin()?;
    let recorded_failures = failure_kinds(&stored.trial);
    announce(stored, args, &settled, &recorded_failures, times);
    let mut replay_run = RunningReplay {
        cli,
        id: stored.folder.id(),
        repeat: repeat(stored, args, cluster),
        recorded_failures,
        kept_folders: KeptFolders::new(&BatchArgs::default())?,
        tally: Tally::default(),
        times,
        made: 0,
        kept: Vec::new(),
        left_out,
        is_bug: false,
    };
    let begun = Instant::now();
    // Each run makes itself the store's `latest`, but most of them are removed afterwards. So
    // restore this link at the end.
    let latest = RunFolder::find(&cli.store, "latest");
    let fatal = replay_run.run_all(&settled, &interrupt_counter);
    if let Some(error) = latest.ok().and_then(|latest| latest.make_latest(&cli.store).err()) {
        output::progress(format!("warning: {error}"));
    }
    if replay_run.made == 0
        && let Some(failure) = fatal
    {
        return Err(failure);
    }
    Ok(replay_run.end(
        args,
        cluster,
        fatal,
        interrupt_counter.is_interrupted(),
        begun.elapsed().into(),
    ))
}

fn announce(
    stored: &StoredRun,
    args: &ReplayArgs,
    settled: &Settled,
    recorded_failures: &[FailureKind],
    times: u64,
) {
    let plan = &settled.plan;
    let targets = match args.targets {
        Some(TargetsOf::Resolved) => "recorded targets",
        Some(TargetsOf::Meant) | None => "targets resolved again",
    };
    let id = stored.folder.id();
    let counted = |count: usize, noun: &str| match count {
        1 => format!("1 {noun}"),
        count => format!("{count} {noun}s"),
    };
    output::progress(format!(
        "replay {id}   cluster {}, {}   {}, {targets}",
        plan.cluster,
        counted(times as usize, "time"),
        counted(plan.schedule.faults.len(), "fault")
    ));
    match recorded_failures {
        [] => output::progress("  the run did not fail, so any failure is new"),
        some => {
            let words: Vec<String> = some.iter().map(ToString::to_string).collect();
            output::progress(format!("  it failed by {}", words.join("; ")));
        }
    }
}

/// Command that repeats this replay, for the log lines of its runs.
fn repeat(stored: &StoredRun, args: &ReplayArgs, cluster: &str) -> String {
    let path = stored.folder.path();
    let path = path.canonicalize().unwrap_or_else(|_| path.to_path_buf());
    let place = output::quoted(&path.display().to_string());
    let targets = match args.targets {
        Some(TargetsOf::Resolved) => " --targets resolved",
        Some(TargetsOf::Meant) | None => "",
    };
    format!("{} replay {place} --cluster {cluster}{targets}", output::program())
}

/// Replay in progress.
struct RunningReplay<'a> {
    cli: &'a Cli,
    /// Id of the replayed run.
    id: String,
    repeat: String,
    /// Failures of the replayed run.
    recorded_failures: Vec<FailureKind>,
    kept_folders: KeptFolders,
    tally: Tally,
    times: u64,
    /// Number of completed runs.
    made: u64,
    /// Ids of runs whose folders are kept.
    kept: Vec<String>,
    /// Descriptions of the options and faults that the replay omits.
    left_out: Vec<String>,
    /// Whether a run revealed a bug of tribunal.
    is_bug: bool,
}

impl RunningReplay<'_> {
    /// Performs the runs one after the other. Returns the error that ended the replay, if there was
    /// one.
    fn run_all(
        &mut self,
        settled: &Settled,
        interrupt_counter: &InterruptCounter,
    ) -> Option<Failure> {
        for number in 1..=self.times {
            if interrupt_counter.is_interrupted() {
                return None;
            }
            let position = BatchPosition { number, of: self.times, failed: self.tally.failed() };
            let done = match attempt(&self.cli.store, settled.clone(), Some(position)) {
                Ok(done) => done,
                Err(failure) => return Some(failure),
            };
            self.store_run(number, &done);
            // End the replay, because a problem of the machine would affect the next run as well.
            if let Some(failure) = done.failure.filter(|it| it.exit == Exit::Environment) {
                return Some(failure);
            }
        }
        None
    }

    /// Counts a run, stores its log line, and keeps its folder if the run failed.
    fn store_run(&mut self, number: u64, done: &FinishedRun) {
        if done.failure.as_ref().is_some_and(|it| it.exit == Exit::Environment) {
            discard(&self.cli.store, &done.trial.run_id);
            return;
        }
        self.is_bug |= done.exit() == Exit::Bug;
        let ending = Ending::of(done, &self.recorded_failures);
        self.made += u64::from(ending != Ending::Interrupted);
        self.tally.add(&ending, &done.record);
        let (store, run_id) = (&self.cli.store, &done.trial.run_id);
        let removed_id = self.kept_folders.add(run_id, done.exit());
        let is_kept = removed_id.as_ref() != Some(run_id);
        let line = record::line(&RunArgs::default(), done, None, is_kept);
        let line = RunLine { repeat: self.repeat.clone(), ..line };
        // Remove a folder only after its log line is written.
        let is_stored = record::append(store, &line);
        if is_kept {
            self.kept.push(run_id.clone());
        }
        if let Some(removed_id) = removed_id.filter(|_| is_stored) {
            discard(store, &removed_id);
            self.kept.retain(|kept| *kept != removed_id);
        }
        let kept = if is_kept { format!("   {run_id}") } else { String::new() };
        output::progress(format!("[{number:>3}/{}]  {}{kept}", self.times, ending.describe()));
    }

    /// Prints the results, after all runs or a premature end.
    fn end(
        self,
        args: &ReplayArgs,
        cluster: &str,
        fatal: Option<Failure>,
        is_interrupted: bool,
        took: Nanos,
    ) -> Outcome {
        let original_failed = !self.recorded_failures.is_empty();
        let counted = self.tally.exit(original_failed);
        let cut_short = is_interrupted && self.made < self.times;
        let mut exit = counted;
        // If the failure was already reproduced, an interrupt does not change the result. Otherwise
        // the missing runs might have reproduced it.
        if cut_short && (counted != Exit::Valid || !original_failed) {
            exit = exit.merge(Exit::Interrupted);
        }
        exit = fatal.as_ref().map_or(exit, |failure| exit.merge(failure.exit));
        if self.is_bug {
            exit = exit.merge(Exit::Bug);
        }
        let targets = if args.targets == Some(TargetsOf::Resolved) { "resolved" } else { "meant" };
        let document = json!({
            "run": self.id,
            "cluster": cluster,
            "targets": targets,
            "asked": self.times,
            "made": self.made,
            "counts": self.tally,
            "rate": self.tally.rate(),
            "rate_of_any_failure": self.tally.rate_of_any(),
            "left_out": self.left_out,
            "kept": self.kept,
            "exit": exit.code(),
        });
        if self.cli.format == Format::Text {
            self.print(cluster, original_failed, cut_short, took);
        }
        Outcome { exit, document, failure: fatal }
    }

    fn print(&self, cluster: &str, original_failed: bool, cut_short: bool, took: Nanos) {
        let RunningReplay { id, made, times, .. } = self;
        let so_far = if made < times { format!(" of {times}") } else { String::new() };
        let why = if cut_short { "; interrupted" } else { "" };
        output::line(format!("{id} on {cluster}: {made}{so_far} runs in {took}{why}"));
        for line in self.tally.lines(original_failed) {
            output::line(line);
        }
        for words in &self.left_out {
            output::line(format!("  left out: {words}"));
        }
        if self.recorded_failures.iter().any(|failing| failing.checker == "invariants") {
            output::line(
                "  the run violated an invariant, which only the simulator checks: here it is visible \
                 only in the results of clients",
            );
        }
        let shown = self.kept.len().min(NAMED_MAX);
        for kept in &self.kept[..shown] {
            output::line(format!("  kept     {kept}"));
        }
        if self.kept.len() > shown {
            let rest = self.kept.len() - shown;
            output::line(format!("  kept     {rest} more: `tribunal list runs`"));
        }
    }
}
