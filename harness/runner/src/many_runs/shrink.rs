//! Reduces a failing run to a small one that fails in the same way.
//!
//! Passes propose smaller candidates, and an oracle simulates them or runs them live. The passes of
//! `schedule` work with both oracles. Those of `script` also remove single operations, which only a
//! simulation repeats exactly. A virtual `world` has the oracle of live runs, but repeats.

mod budget;
mod needs;
mod numbering;
mod oracle;
mod regression_file;
mod result;
mod roles;
mod schedule;
mod script;
mod size;
#[cfg(test)]
mod tests;
mod world;

pub(crate) use needs::needs;
pub(crate) use regression_file::{is_private, write_regression};
pub use result::Shrunk;

use std::time::Duration;

use tribunal_history::known::unmark_known;
use tribunal_history::{Status, Verdict};

use crate::failure::{Failure, usage};
use crate::many_runs::parallel::{jobs, refuse_jobs};
use crate::observer::Activity;
use crate::one_run::clusters::abilities;
use crate::one_run::context::Context;
use crate::one_run::next_steps::store_flag;
use crate::one_run::plan::{PreparedTest, prepare_from};
use crate::one_run::run::{
    FailureKind, JudgedRun, Violation, attempt, expected_failure_kinds, failure_kinds,
    repeat_simulation,
};
use crate::one_run::settings::{BatchSettings, Settings};
use crate::one_run::store::bundle::BUNDLE_FILE;
use crate::one_run::store::find_run;
use crate::one_run::store::stored::StoredRun;
use budget::Budget;
use oracle::{Effort, FailedRun, LiveRuns, Simulations, failure_in, load_start};
use result::Reduced;
use script::ScriptPasses;

/// Default time limits.
const SIMULATED_BUDGET: Duration = Duration::from_secs(60);
const LIVE_BUDGET: Duration = Duration::from_secs(600);

/// Shrinks the run with this name or folder. `settings` give the system's folder or program, the
/// machines, and the number of live runs at a time. Tries no further candidate after `budget`,
/// whose default depends on the cluster.
///
/// # Errors
/// If the run does not exist, was modified, or does not fail again.
pub fn shrink(
    context: &Context,
    settings: &Settings,
    name: &str,
    budget: Option<Duration>,
) -> Result<Shrunk, Failure> {
    let repeats_exactly =
        abilities(&find_run(&context.store, name)?.1.plan.cluster).repeats_exactly;
    let default = if repeats_exactly { SIMULATED_BUDGET } else { LIVE_BUDGET };
    shrink_run(context, settings, name, None, budget.unwrap_or(default))
}

/// As [`shrink`], for this failure instead of the run's first.
///
/// # Errors
/// As [`shrink`].
pub(crate) fn shrink_run(
    context: &Context,
    settings: &Settings,
    name: &str,
    wanted: Option<&Violation>,
    budget: Duration,
) -> Result<Shrunk, Failure> {
    let (folder, mut trial) = find_run(&context.store, name)?;
    // Without the file, the user wants the known finding itself shrunk.
    if context.known.path.is_none() {
        unmark_known(&mut trial);
    }
    let stored = StoredRun { folder, trial };
    let Settings { system, maelstrom, sites, origins, .. } = settings.clone();
    jobs(settings.batch.jobs)?;
    let batch = BatchSettings { jobs: settings.batch.jobs, ..BatchSettings::default() };
    let settings = Settings { system, maelstrom, sites, batch, origins, ..Settings::default() };
    let budget = Budget::begin(context, budget)?;
    let reduced = match abilities(&stored.trial.plan.cluster).repeats_exactly {
        true => simulated(context, &stored, wanted, budget),
        false => live(context, settings, &stored, wanted, budget),
    };
    reduced?.store(context, stored.folder.id())
}

fn simulated(
    context: &Context,
    stored: &StoredRun,
    wanted: Option<&Violation>,
    budget: Budget,
) -> Result<Reduced, Failure> {
    let prepared = original_test(context, Settings::default(), stored)?;
    let examined = repeat_simulation(&prepared, budget.interrupts());
    if budget.is_interrupted() {
        return Err(interrupted());
    }
    let Some(target) = target_in(examined.judged(), wanted, context) else {
        return Err(nothing_to_shrink(stored, context).unwrap_or_else(|| {
            let help = "another version may behave differently; see `version` in its run.json";
            usage("the run does not fail when it is simulated again", help)
        }));
    };
    if let Some(words) = changed_failure(&target.kind(), stored) {
        context.say(format!("warning: {words}"));
    }
    let original = prepared.run_plan();
    let mut oracle =
        Simulations::new(prepared, Effort::new(budget, target.clone()), examined.details.events);
    let passes = ScriptPasses::new(&mut oracle, &examined);
    context.say(format!("{} fails: {}; shrinking", stored.folder.id(), target.kind()));
    let (before, smallest) = if let Some(mut passes) = passes {
        let before = passes.plan.clone();
        passes.shrink();
        (before, passes.plan)
    } else {
        let phases = &examined.trial.phases;
        let at = target.finding.at.map(|at| at.since(load_start(phases)));
        let failed = FailedRun::new(at, &examined.record, phases);
        let smallest = schedule::shrink_simulated(&mut oracle, &original, &failed);
        (original, smallest)
    };
    let stopped = oracle.is_over().then(|| oracle.effort.budget.why_over());
    oracle.settle_on(smallest);
    context.observer.activity(Activity::Ended);
    let fresh = oracle.count_with_other_seeds();
    let mut run = attempt(oracle.prepared, &Settings::default())?;
    if let Some(failure) = run.failure.take() {
        return Err(failure);
    }
    if run.judged().repetition_of(&target, &context.known).is_none() {
        return Err(match oracle.effort.budget.is_interrupted() {
            true => interrupted(),
            false => context.not_repeated("the small run no longer fails when it is repeated"),
        });
    }
    let before = before.to_released().0;
    Ok(Reduced { run, before, effort: oracle.effort, fresh, needed: None, stopped, world: None })
}

fn live(
    context: &Context,
    settings: Settings,
    stored: &StoredRun,
    wanted: Option<&Violation>,
    budget: Budget,
) -> Result<Reduced, Failure> {
    nothing_to_shrink(stored, context).map_or(Ok(()), Err)?;
    let prepared = original_test(context, settings.clone(), stored)?;
    refuse_jobs(&settings, &prepared)?;
    let original = prepared.run_plan();
    let record = stored.record(context)?;
    let id = stored.folder.id();
    let run = JudgedRun { trial: &stored.trial, record: &record, folder: Some(&stored.folder) };
    let missing = || usage(format!("{id} has no such violation"), "see its report");
    let target = target_in(run, wanted, context).ok_or_else(missing)?;
    let failed = failure_in(run, &target, &context.known).ok_or_else(missing)?;
    context.say(format!("{id} fails: {}; shrinking", target.kind()));
    let mut oracle =
        LiveRuns::new(context, settings.clone(), &prepared, Effort::new(budget, target))?;
    oracle.go_past_others_of(&stored.trial);
    if prepared.cluster.is_virtual() {
        let operations = record.history.calls().len();
        let original = world::Original { stored, plan: original, failed, operations };
        return world::shrink(context, &settings, oracle, original);
    }
    let smallest = schedule::shrink_live(&mut oracle, &original, &failed);
    let (run, fatal, effort) = oracle.finish(smallest.as_ref().map(|it| &it.candidate));
    let Some((smallest, run)) = smallest.zip(run) else {
        return Err(not_failed_again(&id, &effort, fatal));
    };
    let stopped = (!smallest.is_complete).then(|| why_stopped(context, &effort, fatal));
    let before = original.to_released().0;
    let (fresh, needed) = (smallest.fresh, Some(smallest.needed));
    Ok(Reduced { run, before, effort, fresh, needed, stopped, world: None })
}

/// The wanted failure as this run has it, or else its first.
fn target_in(
    run: JudgedRun<'_>,
    wanted: Option<&Violation>,
    context: &Context,
) -> Option<Violation> {
    match wanted {
        Some(wanted) => run.repetition_of(wanted, &context.known),
        // Beside violations that prove nothing, one that the claim allows is the better target.
        None => run.failures(&context.known).into_iter().find(|it| {
            it.is_expected || run.trial.verdict == Verdict::Invalid || run.trial.expected.is_empty()
        }),
    }
}

/// Error for a shrinking without a failed run. `fatal` has ended its runs.
fn not_failed_again(id: &str, effort: &Effort, fatal: Option<Failure>) -> Failure {
    let message = format!("{id} did not fail in the same way again in {} runs", effort.runs);
    let help = match effort.budget.has_ended() {
        true => "the violation stands, but a run did not end in time; raise --time-limit",
        false => "the violation stands, but it is rare; raise --time-limit",
    };
    let other = fatal.or_else(|| effort.budget.is_interrupted().then(interrupted));
    other.unwrap_or_else(|| Failure::new(Status::Unknown, message, help))
}

/// Reason why steps may have been left untried. Shows the error that has ended the runs.
fn why_stopped(context: &Context, effort: &Effort, fatal: Option<Failure>) -> &'static str {
    fatal.map_or(effort.budget.why_over(), |failure| {
        context.observer.failure(&failure);
        "the harness failed"
    })
}

fn interrupted() -> Failure {
    Failure::new(Status::Interrupted, "interrupted before a smaller run failed", "start it again")
}

/// Error for a run that recorded no violation; `None` if it recorded one, expected or not.
fn nothing_to_shrink(stored: &StoredRun, context: &Context) -> Option<Failure> {
    let trial = &stored.trial;
    if trial.verdict == Verdict::Invalid || !trial.expected.is_empty() {
        return None;
    }
    let id = stored.folder.id();
    let message = format!("{id} found no violation, so there is nothing to shrink");
    let (program, store) = (&context.command, store_flag(&context.store));
    let help = format!(
        "name a failing run; `{program} list runs --verdict invalid{store}` lists failed runs"
    );
    Some(Failure::new(Status::Usage, message, help))
}

/// Test that repeats the recorded run.
///
/// # Errors
/// If the run's folder was modified, or its plan cannot be run.
fn original_test(
    context: &Context,
    settings: Settings,
    stored: &StoredRun,
) -> Result<PreparedTest, Failure> {
    let bundle = stored.bundle()?;
    if bundle.as_ref().is_some_and(|bundle| !bundle.is_as_sealed()) {
        let place = stored.folder.path().join(BUNDLE_FILE);
        let message = format!("{}: it was changed since the run", place.display());
        return Err(Failure::new(Status::History, message, "restore the file that the run wrote"));
    }
    let plan = stored.run_plan(bundle.as_ref())?;
    let stop_on_violation = bundle.is_some_and(|bundle| bundle.stop_on_violation);
    let settings = Settings { stop_on_violation, ..settings };
    let prepared = prepare_from(&settings, Some(plan.clone()), context)?;
    let (mut plan, _) = plan.to_released();
    // One warning of a changed folder is enough.
    plan.system_digest = prepared.plan.system_digest;
    Ok(PreparedTest { plan, ..prepared })
}

/// Warning if the run fails now in a way that its `run.json` does not contain.
fn changed_failure(kind: &FailureKind, stored: &StoredRun) -> Option<String> {
    let recorded = [failure_kinds(&stored.trial), expected_failure_kinds(&stored.trial)].concat();
    if recorded.contains(kind) {
        return None;
    }
    let words: Vec<String> = recorded.iter().map(ToString::to_string).collect();
    let words = if words.is_empty() { "no failure".to_owned() } else { words.join("; ") };
    let id = stored.folder.id();
    Some(format!("simulated again, {id} fails by {kind}, but its run.json contains {words}"))
}
