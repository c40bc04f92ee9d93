//! Shrinks a run of a virtual world, and checks that the result repeats.

use tribunal_history::{RunPlan, Status};

use super::oracle::{Effort, FailedRun, LiveRuns, failure_in};
use super::result::{InWorld, Reduced};
use super::schedule::shrink_in_worlds;
use super::{not_failed_again, why_stopped};
use crate::failure::Failure;
use crate::one_run::context::Context;
use crate::one_run::plan::prepare_from;
use crate::one_run::plan::regression_file::ExactRun;
use crate::one_run::run::world::WorldFile;
use crate::one_run::run::{FinishedRun, attempt};
use crate::one_run::settings::Settings;
use crate::one_run::store::stored::StoredRun;

/// Run to shrink.
pub(super) struct Original<'a> {
    pub(super) stored: &'a StoredRun,
    pub(super) plan: RunPlan,
    pub(super) failed: FailedRun,
    pub(super) operations: usize,
}

/// # Errors
/// If neither a try nor the original fails again.
pub(super) fn shrink(
    context: &Context,
    settings: &Settings,
    mut oracle: LiveRuns<'_>,
    Original { stored, plan, failed, operations }: Original<'_>,
) -> Result<Reduced, Failure> {
    let smallest = shrink_in_worlds(&mut oracle, &plan, &failed);
    let (mut run, mut fatal, mut effort) = oracle.finish(smallest.candidate.as_ref());
    let file = match &run {
        Some(run) => WorldFile::in_folder(&run.folder),
        None => WorldFile::in_folder(&stored.folder),
    };
    let mut has_passed = false;
    if let Some(file) = file.filter(|_| !effort.budget.has_ended()) {
        let mut exact = file.exact_run(&[]);
        exact.plan.settings.system_digest = plan.settings.system_digest;
        match fail_again(context, settings, exact, &mut effort) {
            Ok(Some(again)) => {
                if let Some(tried) = run.replace(again) {
                    tried.discard(context);
                }
            }
            Ok(None) => has_passed = true,
            Err(_) if effort.budget.has_ended() => {}
            Err(failure) => fatal = Some(failure),
        }
    }
    let Some(run) = run else {
        // The discarded repetition was `latest`.
        let _ = stored.folder.make_latest(&context.store);
        let mut failure = not_failed_again(&stored.folder.id(), &effort, fatal);
        if has_passed && failure.status == Status::Unknown {
            failure.help = "the run itself no longer repeats; `tribunal replay` says why".into();
        }
        return Err(failure);
    };
    let stopped = (!smallest.is_complete).then(|| why_stopped(context, &effort, fatal));
    let (before, timing) = (plan.to_released().0, plan.timing);
    let world = Some(InWorld { around: smallest.around, operations, timing, has_passed });
    let (fresh, needed) = (smallest.fresh, Some(smallest.needed));
    Ok(Reduced { run, before, effort, fresh, needed, stopped, world })
}

/// Repeats a try as an ordinary run, which has a second run and a full report. `None` if it passes.
fn fail_again(
    context: &Context,
    settings: &Settings,
    ExactRun { plan, facts }: ExactRun,
    effort: &mut Effort,
) -> Result<Option<FinishedRun>, Failure> {
    let mut prepared = prepare_from(settings, Some(plan), &effort.budget.timed(context)?)?;
    facts.pacing.apply(&mut prepared);
    prepared.stop_on_violation = facts.stop_on_violation;
    let done = attempt(prepared, &Settings::default())?;
    effort.runs += 1;
    let is_whole = !effort.budget.has_ended();
    if is_whole && failure_in(done.judged(), &effort.target, &context.known).is_some() {
        return Ok(Some(done));
    }
    done.discard(context);
    match done.status() {
        Status::Valid | Status::Invalid | Status::Unknown if is_whole => Ok(None),
        status => {
            let error = done.trial.harness_error.or(done.unsaved).unwrap_or_default();
            Err(done.failure.unwrap_or_else(|| Failure::new(status, error, "shrink it again")))
        }
    }
}
