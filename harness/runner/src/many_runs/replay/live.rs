//! Repeats a run's schedule on a live cluster.

use std::time::Instant;

use serde_json::json;
use tribunal_history::properties::INVARIANTS;
use tribunal_history::{Nanos, RunLine, Status};

use super::Replayed;
use super::live_plan::plan_for_cluster;
use super::tally::{Ending, Tally};
use crate::failure::Failure;
use crate::many_runs::batch::kept_folders::KeptFolders;
use crate::many_runs::parallel::{
    Flow, Order, Outcome, Pool, Proposal, Series, drive, refuse_jobs,
};
use crate::many_runs::replay::ReplaySettings;
use crate::observer::BatchPosition;
use crate::one_run::context::Context;
use crate::one_run::environment;
use crate::one_run::plan::{PreparedTest, Purpose};
use crate::one_run::run::{FinishedRun, JudgedRun, Violation, failure_kinds, run_log};
use crate::one_run::settings::{BatchSettings, FullStatus, Settings};
use crate::one_run::store::discard;
use crate::one_run::store::stored::StoredRun;
use crate::text::quoted;

/// Largest number of kept folders that the result lists.
const NAMED_MAX: usize = 3;

/// Runs the schedule `times` times, and counts how many runs failed in the same way.
///
/// # Errors
/// If the cluster does not support the plan, or the first run cannot start.
pub(super) fn play(
    context: &Context,
    settings: &ReplaySettings,
    stored: &StoredRun,
    cluster: &str,
    times: u64,
) -> Result<Replayed, Failure> {
    let (prepared, left_out) = plan_for_cluster(context, settings, stored, cluster)?;
    let batch = BatchSettings { jobs: settings.jobs, ..BatchSettings::default() };
    refuse_jobs(&Settings { batch, ..Settings::default() }, &prepared)?;
    let pool = Pool::new(settings.jobs, &prepared, &Settings::default())?;
    environment::require_room(&context.store, 0)?;
    let interrupt_counter = context.count_interrupts()?;
    let record = stored.record(context)?;
    let original =
        JudgedRun { trial: &stored.trial, record: &record, folder: Some(&stored.folder) };
    let recorded_failures = original.forbidden();
    announce(stored, settings, &prepared, times);
    let mut replay_run = RunningReplay {
        context,
        id: stored.folder.id(),
        repeat: repeat(context, stored, settings, cluster),
        recorded_failures,
        kept_folders: KeptFolders::new(&BatchSettings::default())?,
        tally: Tally::default(),
        times,
        prepared,
        started: 0,
        ended: 0,
        made: 0,
        fatal: None,
        kept: Vec::new(),
        left_out,
        is_bug: false,
    };
    let begun = Instant::now();
    drive(pool, &mut replay_run, Order::AsEnded, &interrupt_counter).result?;
    let fatal = replay_run.fatal.take();
    if replay_run.made == 0
        && let Some(failure) = fatal
    {
        return Err(failure);
    }
    Ok(replay_run.end(
        settings,
        cluster,
        fatal,
        interrupt_counter.is_interrupted(),
        begun.elapsed().into(),
    ))
}

fn announce(stored: &StoredRun, settings: &ReplaySettings, prepared: &PreparedTest, times: u64) {
    let PreparedTest { plan, context, .. } = prepared;
    let targets = match settings.keeps_targets {
        Some(true) => "recorded targets",
        Some(false) | None => "targets resolved again",
    };
    let id = stored.folder.id();
    let counted = |count: usize, noun: &str| match count {
        1 => format!("1 {noun}"),
        count => format!("{count} {noun}s"),
    };
    context.say(format!(
        "replay {id}   cluster {}, {}   {}, {targets}",
        plan.cluster,
        counted(times as usize, "time"),
        counted(plan.schedule.faults.len(), "fault")
    ));
    match &failure_kinds(&stored.trial)[..] {
        [] => context.say("  the run did not fail, so any failure is new"),
        some => {
            let words: Vec<String> = some.iter().map(ToString::to_string).collect();
            context.say(format!("  it failed by {}", words.join("; ")));
        }
    }
}

/// Command that repeats this replay, for the log lines of its runs.
fn repeat(
    context: &Context,
    stored: &StoredRun,
    settings: &ReplaySettings,
    cluster: &str,
) -> String {
    let path = stored.folder.path();
    let path = path.canonicalize().unwrap_or_else(|_| path.to_path_buf());
    let place = quoted(&path.display().to_string());
    let targets = match settings.keeps_targets {
        Some(true) => " --targets resolved",
        Some(false) | None => "",
    };
    format!(
        "{} replay {place} --cluster {cluster}{targets}{}",
        context.command,
        settings.sites.flags()
    )
}

/// Replay in progress.
struct RunningReplay<'a> {
    context: &'a Context,
    /// Id of the replayed run.
    id: String,
    repeat: String,
    /// Failures of the replayed run.
    recorded_failures: Vec<Violation>,
    kept_folders: KeptFolders,
    tally: Tally,
    times: u64,
    prepared: PreparedTest,
    started: u64,
    ended: u64,
    /// Number of runs that were not interrupted.
    made: u64,
    /// Error after which no run starts.
    fatal: Option<Failure>,
    /// Ids of runs whose folders are kept.
    kept: Vec<String>,
    /// Descriptions of the options and faults that the replay omits.
    left_out: Vec<String>,
    /// Whether a run revealed a bug of tribunal.
    is_bug: bool,
}

impl Series for RunningReplay<'_> {
    type Tag = ();

    fn next(&mut self, _: &[&()]) -> Option<Proposal<()>> {
        if self.fatal.is_some() || self.started == self.times {
            return None;
        }
        let mut next = self.prepared.clone();
        if next.cluster.is_virtual() {
            next.vary_seed(self.started);
        }
        self.started += 1;
        let failed = self.tally.failed();
        next.purpose =
            Purpose::Replay(BatchPosition { number: self.started, of: self.times, failed });
        Some(((), Ok(next)))
    }

    fn ended(&mut self, (): (), outcome: Outcome) -> Result<Flow, Failure> {
        let fatal = match outcome {
            Err(failure) => Some(failure),
            Ok(done) => {
                self.ended += 1;
                self.store_run(self.ended, &done);
                // A problem of the machine would affect the next run as well.
                done.failure.filter(|it| it.status == Status::Environment)
            }
        };
        self.fatal = self.fatal.take().or(fatal);
        Ok(Flow::GoOn)
    }
}

impl RunningReplay<'_> {
    /// Counts a run, stores its log line, and keeps its folder if the run failed.
    fn store_run(&mut self, number: u64, done: &FinishedRun) {
        if done.failure.as_ref().is_some_and(|it| it.status == Status::Environment) {
            done.discard(self.context);
            return;
        }
        self.is_bug |= done.status() == Status::Bug;
        let ending = Ending::of(done, &self.recorded_failures);
        self.made += u64::from(ending != Ending::Interrupted);
        self.tally.add(&ending, &done.record);
        let (context, run_id) = (self.context, &done.trial.run_id);
        let removed_id = self.kept_folders.add(run_id, FullStatus::of_run(done));
        let is_kept = removed_id.as_ref() != Some(run_id);
        let line = run_log::line(context, &Settings::default(), done, None, is_kept);
        let line = RunLine { repeat: self.repeat.clone(), ..line };
        // Remove a folder only after its log line is written.
        let is_stored = run_log::append(context, &line);
        if is_kept {
            self.kept.push(run_id.clone());
        }
        if let Some(removed_id) = removed_id.filter(|_| is_stored) {
            discard(context, &removed_id);
            self.kept.retain(|kept| *kept != removed_id);
        }
        let kept = if is_kept { format!("   {run_id}") } else { String::new() };
        context.say(format!("[{number:>3}/{}]  {}{kept}", self.times, ending.describe()));
    }

    /// The results, after all runs or a premature end.
    fn end(
        self,
        settings: &ReplaySettings,
        cluster: &str,
        fatal: Option<Failure>,
        is_interrupted: bool,
        took: Nanos,
    ) -> Replayed {
        let original_failed = !self.recorded_failures.is_empty();
        let counted = self.tally.status(original_failed);
        let cut_short = is_interrupted && self.made < self.times;
        let mut status = counted;
        // If the failure was already reproduced, an interrupt does not change the result. Otherwise
        // the missing runs might have reproduced it.
        if cut_short && (counted != Status::Valid || !original_failed) {
            status = status.merge(Status::Interrupted);
        }
        status = fatal.as_ref().map_or(status, |failure| status.merge(failure.status));
        if self.is_bug {
            status = status.merge(Status::Bug);
        }
        let targets = if settings.keeps_targets == Some(true) { "resolved" } else { "meant" };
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
            "exit": status.code(),
        });
        let lines = self.lines(cluster, original_failed, cut_short, took);
        Replayed { status, document, lines, failure: fatal }
    }

    fn lines(
        &self,
        cluster: &str,
        original_failed: bool,
        cut_short: bool,
        took: Nanos,
    ) -> Vec<String> {
        let RunningReplay { id, made, times, .. } = self;
        let so_far = if made < times { format!(" of {times}") } else { String::new() };
        let why = if cut_short { "; interrupted" } else { "" };
        let mut lines = vec![format!("{id} on {cluster}: {made}{so_far} runs in {took}{why}")];
        lines.extend(self.tally.lines(original_failed));
        for words in &self.left_out {
            lines.push(format!("  left out: {words}"));
        }
        if self.recorded_failures.iter().any(|failing| failing.finding.checker == INVARIANTS) {
            lines.push(
                "  the run violated an invariant, which only the simulator checks: here it is visible \
                 only in the results of clients".into(),
            );
        }
        let shown = self.kept.len().min(NAMED_MAX);
        for kept in &self.kept[..shown] {
            lines.push(format!("  kept     {kept}"));
        }
        if self.kept.len() > shown {
            let rest = self.kept.len() - shown;
            lines.push(format!("  kept     {rest} more: `tribunal list runs`"));
        }
        lines
    }
}
