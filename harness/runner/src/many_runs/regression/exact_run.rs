//! First part of a virtual regression test: the run that failed.
//!
//! Its failure decides the test. Its pass never does, because something must have changed, and any
//! change can move a race without removing it. The digests only explain the pass, so a change that
//! they miss cannot cause a wrong verdict.

use std::collections::BTreeSet;
use std::fmt;

use serde::Serialize;
use tribunal_history::{RunLine, Status};

use super::runs::{ends_test, keep};
use crate::failure::Failure;
use crate::observer::BatchPosition;
use crate::one_run::plan::regression_file::{ExactFacts, ExactRun, Regression, digest_of};
use crate::one_run::plan::{PreparedTest, Purpose, prepare_from};
use crate::one_run::run::known::has_entries;
use crate::one_run::run::world::WorldFile;
use crate::one_run::run::{FinishedRun, attempt};
use crate::one_run::settings::Settings;
use crate::text::without_controls;

/// Largest number of changes in a sentence.
const NAMED_MAX: usize = 5;

/// Differences between the stored run and its repetition.
#[derive(Default, Serialize)]
pub(super) struct Comparison {
    /// `None` if the run was not made, or did not reach its end.
    same_history: Option<bool>,
    changed: Vec<String>,
}

/// Result of the exact run.
pub(super) struct Repeated {
    /// The run, if it ends the test.
    pub(super) failed: Option<(FinishedRun, RunLine)>,
    /// The run, if it does not.
    pub(super) passed: Option<FinishedRun>,
    pub(super) comparison: Comparison,
}

/// Repeats the exact run of a file, whose own plan is `prepared`. `None` if it has none for this
/// cluster.
///
/// # Errors
/// If the run cannot start.
pub(super) fn repeat(
    file: &Regression,
    prepared: &PreparedTest,
    settings: &Settings,
) -> Result<Option<Repeated>, Failure> {
    let Some(ExactRun { plan, facts }) =
        file.exact.as_ref().filter(|_| prepared.cluster.is_virtual())
    else {
        return Ok(None);
    };
    let mut repeated = Repeated { failed: None, passed: None, comparison: Comparison::default() };
    if facts.belongs_to != digest_of(&file.plan) {
        repeated.comparison.changed.push("the plan in the file".into());
        return Ok(Some(repeated));
    }
    let (context, mut plan) = (&prepared.context, plan.clone());
    // One warning of a changed folder is enough.
    plan.settings.system_digest = prepared.plan.system_digest;
    let mut exact = prepare_from(settings, Some(plan.clone()), context)?;
    if exact.plan.schedule == plan.to_released().0.schedule {
        facts.pacing.apply(&mut exact);
    }
    exact.stop_on_violation = facts.stop_on_violation;
    exact.purpose = Purpose::Try(BatchPosition { number: 1, of: 1, failed: 0 });
    exact.may_have_new_programs = true;
    let done = attempt(exact, settings)?;
    if let Some(now) = WorldFile::in_folder(&done.folder)
        && done.status() != Status::Interrupted
    {
        let now = now.exact_run(&file.head.options_to_give);
        repeated.comparison = Comparison::of(facts, &now.facts);
        if repeated.comparison.same_history == Some(false) && has_entries(prepared) {
            repeated
                .comparison
                .changed
                .push("perhaps the end, as known findings stop no run".into());
        }
    }
    if ends_test(&done.result(), &done.trial) {
        repeated.failed = Some(keep(context, settings, done));
    } else {
        repeated.passed = Some(done);
    }
    Ok(Some(repeated))
}

impl Comparison {
    fn of(before: &ExactFacts, now: &ExactFacts) -> Comparison {
        let [old, new] = [&before.depends_on, &now.depends_on];
        let names: BTreeSet<_> = old.keys().chain(new.keys()).collect();
        let changed = names.into_iter().filter(|name| old.get(*name) != new.get(*name));
        Comparison {
            same_history: Some(before.history == now.history),
            changed: changed.cloned().collect(),
        }
    }
}

impl fmt::Display for Comparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (named, more) = self.changed.split_at(self.changed.len().min(NAMED_MAX));
        let names = without_controls(&named.join(", "), false).to_string();
        match self.same_history {
            _ if !more.is_empty() => write!(f, "changed: {names} and {} more", more.len()),
            _ if !named.is_empty() => write!(f, "changed: {names}"),
            Some(true) => f.write_str("the same programs gave the same history"),
            Some(false) => f.write_str("the history differs for an unseen reason"),
            None => f.write_str("it did not reach its end"),
        }
    }
}
