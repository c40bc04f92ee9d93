//! Reduces a failing simulation to a small one.
//!
//! Shrinking first records the run as an explicit plan, with all operations and with the targets of
//! all faults. It then removes parts of the plan. It simulates and checks each candidate, and
//! accepts only those that fail in the same way.

mod ddmin;
mod oracle;
mod passes;
mod plan_parts;
mod size;
mod step;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use tribunal_history::{Nanos, Plan, RunLine, Schedule, Setting, Span, Status, Verdict};

use crate::clusters;
use crate::commands::{store_flag, system_flag};
use crate::context::Context;
use crate::failure::Failure;
use crate::observer::{Activity, Observer};
use crate::plan::recorded::record_plan;
use crate::plan::{PreparedTest, prepare_with, with_absolute_paths};
use crate::run::{FailureKind, FinishedRun, attempt, expected_failure_kinds, failure_kinds};
use crate::settings::Settings;
use crate::store::bundle::BUNDLE_FILE;
use crate::store::stored::StoredRun;
use crate::store::{find_run, run_log};
use oracle::{Oracle, StopReason};
use size::Size;

/// Largest number of other kinds of failure that the result lists.
const OTHERS_MAX: usize = 5;

/// Result of shrinking: a new run.
pub struct Shrunk {
    /// The small run.
    pub run: FinishedRun,
    /// Its line in the store's log.
    pub line: RunLine,
    /// Whether the system's claim allows its failure.
    pub is_expected: bool,
}

/// Shrinks the run with this name or folder. Tries no further candidate after `budget`.
///
/// # Errors
/// If the run does not exist, was not a simulation, was modified, or does not fail.
pub fn shrink(context: &Context, name: &str, budget: Duration) -> Result<Shrunk, Failure> {
    let (folder, trial) = find_run(&context.store, name)?;
    let stored = StoredRun { folder, trial };
    // Refuse before the plan is prepared, which would ask for a folder that `shrink` cannot take.
    if stored.trial.plan.system_digest.is_some() {
        return Err(not_simulated(&stored, context));
    }
    let prepared = original_settings(&stored, context)?;
    let folder = &stored.folder;
    if prepared.plan.cluster != clusters::SIM || prepared.system.is_in_process() {
        return Err(not_simulated(&stored, context));
    }
    let Some(mut shrinker) = Shrinker::new(prepared, budget)? else {
        return Err(nothing_to_shrink(&stored, context).unwrap_or_else(|| {
            let message = "the run does not fail when it is simulated again";
            let help = "another version may behave differently; see `version` in its run.json";
            Failure::new(Status::Usage, message, help)
        }));
    };
    let kind = &shrinker.oracle.target_failure;
    if let Some(words) = changed_failure(kind, &stored) {
        context.say(format!("warning: {words}"));
    }
    context.say(format!("{} fails: {kind}; shrinking", folder.id()));
    let is_expected = kind.is_expected;
    shrinker.shrink();
    let (mut prepared, result) = shrinker.into_result();
    prepared.settings.push(shrink_setting("shrunk from", folder.id()));
    context.say(&result);
    let done = attempt(prepared, None)?;
    // Log a command with `--plan`, because the seed alone would give a different run.
    let repeating = Settings { plan: Some(done.trial.run_id.clone()), ..Settings::default() };
    let repeating = with_absolute_paths(&repeating, &context.store).unwrap_or(repeating);
    let line = run_log::append_run(context, &repeating, &done);
    Ok(Shrunk { run: done, line, is_expected })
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
        "name a failing simulation; `{program} list runs --verdict invalid{store}` lists failed runs"
    );
    Some(Failure::new(Status::Usage, message, help))
}

/// Error for a run of real processes.
fn not_simulated(stored: &StoredRun, context: &Context) -> Failure {
    nothing_to_shrink(stored, context).unwrap_or_else(|| {
        let (id, program) = (stored.folder.id(), &context.command);
        let message = format!("{id} was not a simulation, so it cannot be shrunk");
        let system = system_flag(&stored.trial.settings);
        let help = if context.own.system.is_some() {
            "servers cannot be simulated; for a shorter run, set stop-on-violation".to_owned()
        } else if system.is_empty() {
            "run it with --cluster sim, where a failure can be shrunk".to_owned()
        } else {
            format!(
                "your own programs cannot be simulated; for a shorter run, use `{program} run \
                 --plan {id}{system}{} --stop-on-violation`",
                store_flag(&context.store)
            )
        };
        Failure::new(Status::Usage, message, help)
    })
}

/// Settings for repeating the recorded run.
///
/// # Errors
/// If the run's folder was modified, or its plan cannot be run.
fn original_settings(stored: &StoredRun, context: &Context) -> Result<PreparedTest, Failure> {
    let bundle = stored.bundle()?;
    if bundle.as_ref().is_some_and(|bundle| !bundle.is_as_sealed()) {
        let place = stored.folder.path().join(BUNDLE_FILE);
        let message = format!("{}: it was changed since the run", place.display());
        return Err(Failure::new(Status::History, message, "restore the file that the run wrote"));
    }
    let plan = stored.plan(bundle.as_ref())?;
    let stop_on_violation = bundle.is_some_and(|bundle| bundle.stop_on_violation);
    let settings = Settings { stop_on_violation, ..Settings::default() };
    let prepared = prepare_with(&settings, Some(plan.clone()), context)?;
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

/// Shrinking in progress.
struct Shrinker {
    oracle: Oracle,
    /// Smallest failing plan so far, with explicit operations and faults.
    plan: Plan,
    /// Faults of the original plan, whose targets are not yet resolved to nodes.
    original_schedule: Schedule,
    before: Size,
    observer: Arc<dyn Observer>,
}

impl Shrinker {
    /// Simulates the run again; `None` if it does not fail.
    fn new(prepared: PreparedTest, budget: Duration) -> Result<Option<Shrinker>, Failure> {
        let (original, context) = (prepared.plan.clone(), prepared.context.clone());
        let Some((mut oracle, examined)) = Oracle::new(prepared, budget)? else {
            return Ok(None);
        };
        if oracle.target_failure.is_about_recovery() {
            let message = "the run fails only because nodes do not recover after the last heal";
            let help =
                "such a failure cannot be shrunk, because shrunk plans have no recovery phase";
            return Err(Failure::new(Status::Usage, message, help));
        }
        let Some(plan) = record_plan(&original, &examined.record, &examined.phases) else {
            let message = "the run fails before its load starts, so there is nothing to remove";
            return Err(Failure::new(Status::Usage, message, "see its report"));
        };
        // Check the recorded plan regardless of the time limit, because all steps depend on it.
        let fails = oracle.fails_now(&plan);
        if oracle.stop_reason() == Some(StopReason::Interrupted) {
            let message = "interrupted before shrinking started";
            return Err(Failure::new(Status::Interrupted, message, "start it again"));
        }
        if !fails {
            return Err(context.not_repeated(
                "the run no longer fails when its recorded operations and faults are repeated",
            ));
        }
        Ok(Some(Shrinker {
            oracle,
            before: Size::of(&plan),
            plan,
            original_schedule: original.schedule,
            observer: context.observer,
        }))
    }

    /// Accepts the candidate if it fails in the same way. Returns false without a test when the
    /// time is up.
    fn try_plan(&mut self, plan: Plan) -> bool {
        let is_accepted = self.oracle.fails(&plan);
        if is_accepted {
            self.plan = plan;
        }
        self.show_progress();
        is_accepted
    }

    fn show_progress(&self) {
        let Size { operations, faults, .. } = Size::of(&self.plan);
        let candidates = self.oracle.candidates;
        self.observer.activity(Activity::Shrinking { operations, faults, candidates });
    }

    fn random_spans(&self) -> Option<&[Span]> {
        self.plan.script.as_ref().and_then(|script| script.weather.as_deref())
    }

    /// The smallest plan, ready to run, and a description of the result.
    fn into_result(self) -> (PreparedTest, String) {
        let over = match self.oracle.stop_reason() {
            Some(StopReason::Time) => "; the time limit was reached, so a smaller run may exist",
            Some(StopReason::Interrupted) => "; interrupted, so a smaller run may exist",
            None => "",
        };
        let delays = match self.random_spans() {
            None => "random delays kept".to_owned(),
            Some([]) => "no random delays".to_owned(),
            Some(spans) => format!("random delays in {} spans", spans.len()),
        };
        let mut result = format!(
            "shrunk {}\n  {}   {delays}\n  {} candidates in {}{over}",
            self.oracle.target_failure,
            self.before.to(Size::of(&self.plan)),
            self.oracle.candidates,
            self.oracle.took(),
        );
        for (other, count) in self.oracle.others.iter().take(OTHERS_MAX) {
            result.push_str(&format!("\n  {count} candidates failed in another way: {other}"));
        }
        let target_failure = self.oracle.target_failure.to_string();
        let mut prepared = self.oracle.into_prepared(self.plan);
        restate(&mut prepared);
        prepared.settings.push(shrink_setting("shrunk by", target_failure));
        (prepared, result)
    }
}

fn shrink_setting(name: &str, value: String) -> Setting {
    Setting { name: name.to_owned(), value, origin: "shrink".to_owned() }
}

/// Updates the settings that shrinking changed.
fn restate(prepared: &mut PreparedTest) {
    let PreparedTest { plan, settings, .. } = prepared;
    let is_gone = |name: &str| {
        name.strip_prefix("option ").is_some_and(|option| !plan.options.contains_key(option))
    };
    settings.retain(|setting| !is_gone(&setting.name));
    for (name, value) in [
        ("nodes", plan.nodes.to_string()),
        ("seed", plan.seed.to_string()),
        ("time-limit", plan.time_limit.to_string()),
    ] {
        settings.retain(|setting| setting.name != name);
        settings.push(shrink_setting(name, value));
    }
}

/// Longest duration of a run with this plan, including recovery.
fn longest_duration(plan: &Plan) -> Nanos {
    plan.time_limit + Nanos::from_secs(30)
}
