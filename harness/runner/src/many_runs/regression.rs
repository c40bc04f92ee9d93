//! Regression tests: a failing plan in one file, which is repeated until its failure would have
//! returned.

mod conditions;
mod exact_run;
mod masked_files;
mod own_failure;
mod runs;

pub(crate) use masked_files::MaskedFiles;

use std::path::Path;

use serde_json::{Value, json};
use tribunal_history::known::{is_unsearched, status_apart};
use tribunal_history::{Argument, RunLine, Status};
use tribunal_reports::hunt::Streak;
use tribunal_reports::known::ListedFinding;

use crate::failure::{Failure, usage};
use crate::many_runs::evidence::{Policy, REPETITIONS_MAX};
use crate::many_runs::parallel::{Order, Pool, drive, refuse_jobs};
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::clusters::abilities;
use crate::one_run::context::Context;
use crate::one_run::plan::regression_file::{Head, Regression};
use crate::one_run::plan::{PreparedTest, batch_flags, read_plan_text, whole_number};
use crate::one_run::run::sim_summary::summarize;
use crate::one_run::run::{FinishedRun, prepare_run};
use crate::one_run::settings::{BatchSettings, FullStatus, Settings};
use crate::text::without_controls;
use exact_run::{Comparison, Repeated};
pub(crate) use runs::KeptRun;
use runs::{Repetitions, Runs};

const STUCK: &str = "has no result: in a run the system did not recover, or did not answer the \
                     final reads, which may hide the failure";
/// Evidence that a test lacks if only its failing run had a failover.
const NO_FAILOVER: &str = "no run had a failover, unlike the one that failed; lengthen the faults \
                           in the file, or remove its key `failover` if the fix prevents it";

/// Result of a regression test.
#[non_exhaustive]
pub struct Retested {
    /// *Valid* if the failure did not return although it had its chances.
    pub status: Status,
    /// The run that kept the test from passing, with its line in the store's log.
    pub failed: Option<(FinishedRun, RunLine)>,
    /// The result as text.
    pub sentence: String,
    /// The result as data.
    pub document: Value,
    /// Runs without a violation, including those of earlier hunts.
    pub(crate) streak: Streak,
    /// Known findings of those runs.
    pub(crate) known: Vec<ListedFinding>,
    /// Whether the exact run of a virtual test has ended it. That says nothing about a rate.
    pub(crate) is_exact: bool,
    /// Whether the failed run has only other failures than that of the test.
    pub(crate) has_other_failure: bool,
}

impl Retested {
    /// The result as `--fail-on` sees it.
    pub fn full_status(&self) -> FullStatus {
        let has_violation = self
            .failed
            .as_ref()
            .is_some_and(|(_, line)| line.has_violation() && status_apart(line).is_none());
        let is_unsearched = self.failed.as_ref().is_some_and(|(_, line)| is_unsearched(line));
        FullStatus { has_violation, is_unsearched, ..FullStatus::of(self.status) }
    }
}

/// Performs the regression test that `--plan` names; `None` if it names none.
///
/// # Errors
/// If the file or a setting is invalid, or a run cannot start.
pub fn run_regression(context: &Context, settings: &Settings) -> Result<Option<Retested>, Failure> {
    continue_regression(context, settings, None)
}

/// As [`run_regression`], after these runs of earlier hunts.
pub(crate) fn continue_regression(
    context: &Context,
    settings: &Settings,
    earlier: Option<Streak>,
) -> Result<Option<Retested>, Failure> {
    let retested = perform(context, settings, earlier)?;
    // Runs side by side begin in any order, and suggested commands name the failed one `latest`.
    if let Some((run, _)) = retested.as_ref().and_then(|it| it.failed.as_ref())
        && let Err(error) = run.folder.make_latest(&context.store)
    {
        context.say(format!("warning: {error}"));
    }
    Ok(retested)
}

fn perform(
    context: &Context,
    settings: &Settings,
    earlier: Option<Streak>,
) -> Result<Option<Retested>, Failure> {
    let Some(path) =
        settings.plan.as_deref().map(Path::new).filter(|it| it.exists() && !it.is_dir())
    else {
        return Ok(None);
    };
    let Some(file) = Regression::read(path, &read_plan_text(path, &settings.pipes)?)? else {
        return Ok(None);
    };
    let asked = settings.batch.runs.unwrap_or(file.head.runs);
    let asked = whole_number("--runs", &asked.to_string(), 1, REPETITIONS_MAX as i64)? as u64;
    let batch = BatchSettings { jobs: None, ..settings.batch.clone() };
    if batch_flags::refuse_flags(&Settings { batch, ..settings.clone() }).is_err()
        || settings.verify
        || !settings.threshold.is_empty()
    {
        let message = "a regression test takes no --verify, no threshold and no flag of batches \
                       but --runs and --jobs";
        return Err(usage(message, "leave them out"));
    }
    let stop_on_violation =
        settings.stop_on_violation || !abilities(&file.plan.settings.cluster).repeats_exactly;
    let single =
        Settings { batch: BatchSettings::default(), stop_on_violation, ..settings.clone() };
    let (mut prepared, single) = prepare_run(context, &single)?;
    if let Some(folder) = prepared.system.folder() {
        masked_files::require_values(path, folder.path())?;
    }
    own_failure::uncover(&file.head, &mut prepared);
    // A hunt has checked its own flags.
    if earlier.is_none() {
        refuse_jobs(settings, &prepared)?;
    }
    let earlier = earlier.unwrap_or_default();
    let pool = Pool::new(settings.batch.jobs, &prepared, &single)?;
    context.say(format!("regression test of {}\n  needs: {}", file.head.failure, file.head.needs));
    let counter = context.count_interrupts()?;
    let (head, mut runs) = (&file.head, Runs::after(earlier.made, asked.max(earlier.needed)));
    let Some(Repeated { failed, passed, comparison }) =
        exact_run::repeat(&file, &prepared, &single)?
    else {
        return search(&file, (asked, earlier), runs, pool, (&prepared, &single), &counter)
            .map(Some);
    };
    let mut retested = if let Some(failed) = failed {
        ended_by_exact_run(head, failed, &comparison, (asked, earlier))
    } else {
        let why = format!("its exact run did not decide ({comparison}), so");
        if !counter.is_interrupted() {
            context.say(format!("  {why} it searches; its plan failed in {}", head.failed));
        }
        if let Some(done) = passed {
            runs.add_known(summarize(&prepared, &done.trial, &done.record));
            runs.keep_if_stuck(&prepared, &single, done);
        }
        // The plan's own seed may be that of the exact run.
        prepared.vary_seed(1);
        let mut found =
            search(&file, (asked, earlier), runs, pool, (&prepared, &single), &counter)?;
        if found.streak.made != earlier.made {
            found.sentence += &format!("\n  {why} it searched with new seeds");
        }
        found
    };
    retested.document["sentence"] = json!(retested.sentence);
    retested.document["exact"] = json!(comparison);
    retested.document["exact"]["decided"] = json!(retested.is_exact);
    Ok(Some(retested))
}

fn ended_by_exact_run(
    head: &Head,
    (run, line): KeptRun,
    comparison: &Comparison,
    (asked, streak): (u64, Streak),
) -> Retested {
    let (status, sentence) = early_end(&line, "its exact run");
    let other = own_failure::remark_on_other(head, &run);
    let sentence = format!("the regression test {sentence} ({comparison}){other}");
    let document = json!({ "asked": asked, "made": 1, "run": line.run_id, "exit": status.code() });
    let has_other_failure = own_failure::other_failure(head, &run).is_some();
    let failed = Some((run, line));
    Retested {
        status,
        failed,
        sentence,
        document,
        streak,
        known: Vec::new(),
        is_exact: true,
        has_other_failure,
    }
}

/// Repeats the plan until it fails, or until enough runs have passed.
fn search(
    file: &Regression,
    (asked, earlier): (u64, Streak),
    mut runs: Runs,
    pool: Pool<u64>,
    (prepared, single): (&PreparedTest, &Settings),
    counter: &InterruptCounter,
) -> Result<Retested, Failure> {
    let head = &file.head;
    let needed = asked.max(earlier.needed);
    let left = needed.saturating_sub(earlier.passed).max(1);
    let (faults, is_scripted) = (head.effective_faults, prepared.plan.script.is_some());
    let policy = |runs| Policy::Regression { runs, faults, is_scripted };
    let lack = |runs: &Runs, count| {
        let lacks_failover = head.failover && !runs.had_failover;
        let unheld = head.held_functions.difference(&runs.held_functions).next();
        runs.lack(policy(count))
            .or_else(|| lacks_failover.then(|| NO_FAILOVER.to_owned()))
            .or_else(|| unheld.map(|it| no_hold(it)))
    };
    let missing = |runs: &Runs| {
        let allowed = (2 * needed).saturating_sub(runs.made.wrapping_sub(earlier.made));
        let wanted = left.saturating_sub(runs.evidence.conclusive()).max(1);
        lack(runs, left).map_or(0, |_| wanted.min(allowed))
    };
    let mut repetitions = Repetitions {
        runs: &mut runs,
        file,
        prepared,
        settings: single,
        stop: counter,
        missing: &missing,
    };
    drive(pool, &mut repetitions, Order::AsEnded, counter).result?;
    let made = runs.made;
    let (status, mut sentence) = match (&runs.failed, lack(&runs, left)) {
        (Some((run, line)), _) => {
            let (status, sentence) = early_end(line, &format!("run {made}"));
            (status, sentence + &own_failure::remark_on_other(head, run))
        }
        _ if runs.stuck.is_some() => (Status::Unknown, STUCK.to_owned()),
        (None, None) if !runs.known.is_empty() => (Status::Valid, "had only known findings".into()),
        (None, None) if made == 1 => (Status::Valid, "passed: no violation in 1 run".into()),
        (None, None) => (Status::Valid, format!("passed: no violation in {made} runs")),
        _ if counter.is_interrupted() => (Status::Interrupted, "was interrupted".to_owned()),
        (None, Some(lack)) => (Status::Unknown, format!("has no result after {made} runs: {lack}")),
    };
    if status == Status::Valid && (needed as i64) < head.runs {
        sentence += &format!(", but only {} would show that the failure is gone", head.runs);
    }
    let arguments: Vec<_> = prepared.test().faults.values().flat_map(|it| &it.argument).collect();
    let are_drawn = arguments.iter().all(|it| matches!(it, Argument::Drawn(_)));
    if status == Status::Valid && !arguments.is_empty() && are_drawn {
        sentence += "\n  the file only draws the `argument` of a fault, so this build may have got \
                     another; write its text there";
    }
    prepared.context.known.complete(&mut runs.known, &[]);
    sentence.extend(runs.known.iter().map(|it| format!("\n  {}", it.sentence())));
    if status == Status::Valid {
        sentence += &own_failure::remark_on_known(head, &runs.known, prepared);
    }
    let sentence = format!("the regression test {sentence}");
    let is_stuck = runs.stuck.is_some();
    let failed = runs.failed.take().or(runs.stuck.take());
    let run = failed.as_ref().map(|(run, _)| &run.trial.run_id);
    let document = json!({ "asked": asked, "made": made, "run": run, "sentence": sentence, "exit": status.code() });
    // Passes count for later hunts only if the failure had its conditions.
    let passed = if lack(&runs, 1).is_none() { runs.evidence.conclusive() } else { 0 };
    let passed = if is_stuck { 0 } else { earlier.passed.saturating_add(passed) };
    let streak = Streak { made, passed, needed };
    let has_other_failure =
        failed.as_ref().is_some_and(|(run, _)| own_failure::other_failure(head, run).is_some());
    Ok(Retested {
        status,
        failed,
        sentence,
        document,
        streak,
        known: runs.known,
        is_exact: false,
        has_other_failure,
    })
}

/// Evidence that a test lacks if only its failing run held a thread at this function.
fn no_hold(function: &str) -> String {
    format!(
        "no run held a thread at {}, unlike the one that failed; the compiler may have inlined it. \
         If the fix avoids it, remove it from the key `held_functions`",
        without_controls(function, false)
    )
}

/// Result of a test that the run with this line and name has ended.
fn early_end(line: &RunLine, run: &str) -> (Status, String) {
    if let Some(apart) = status_apart(line) {
        return (apart, format!("ended in {run} without a result"));
    }
    let status = Status::of_line(line);
    let sentence = match status {
        Status::Invalid => format!("failed in {run}"),
        _ if line.has_violation() => format!("had an unconfirmed violation in {run}"),
        _ => {
            return (Status::of_code(line.exit), format!("ended in {run} without a result"));
        }
    };
    (status, sentence)
}
