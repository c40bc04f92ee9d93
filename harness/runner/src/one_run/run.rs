//! One run, live or simulated, from its plan to the verdict.

mod assertions;
mod attempt;
mod causes;
pub(crate) mod claims;
mod grades;
pub(crate) mod known;
mod live_cluster;
pub(crate) mod logs;
pub(crate) mod memory;
mod message_diagram;
mod post_run;
mod recovery;
mod recovery_time;
mod repetition;
pub(crate) mod run_log;
pub(crate) mod sim;
pub(crate) mod sim_summary;
mod told_roles;
mod trial;
mod violations;
mod watchdog;
pub(crate) mod world;

pub(crate) use attempt::{attempt_once, require_programs};
pub use post_run::report_page;
pub(crate) use recovery::Patience;
pub(crate) use repetition::attempt;
pub(crate) use sim_summary::{Repeated, SimSummary, repeat_simulation, sim_summary};
pub use told_roles::told_record;
pub(crate) use violations::{
    FailureKind, JudgedRun, Violation, expected_failure_kinds, failure_kinds,
};

use std::path::PathBuf;

use tribunal_engine::{RunFolder, StoreError};
use tribunal_history::{Nanos, Plan, RunLine, RunResult, Status, Trial, View};
use tribunal_reports::{junit, summary_markdown};

use crate::failure::Failure;
use crate::one_run::context::Context;
use crate::one_run::plan::{PreparedTest, batch_flags, prepare, with_absolute_paths};
use crate::one_run::run::claims::warn_of_unknown_anomalies;
use crate::one_run::settings::{FullStatus, Settings};
use crate::one_run::store::node_data::DataLimits;
use crate::one_run::store::{discard, report_name};

/// Checks the settings of a single run. Also returns them with absolute paths.
///
/// # Errors
/// If a setting is invalid, or belongs to a batch.
pub fn prepare_run(
    context: &Context,
    settings: &Settings,
) -> Result<(PreparedTest, Settings), Failure> {
    // A missing plan comes first, because a regression test would accept some flags of batches.
    let settings = with_absolute_paths(settings, &context.store)?;
    batch_flags::refuse_flags(&settings)?;
    DataLimits::of(&settings)?;
    let prepared = prepare(&settings, context)?;
    warn_of_unknown_anomalies(&prepared);
    Ok((prepared, settings))
}

/// Performs one run, and appends its line to the store's log.
///
/// # Errors
/// If a setting is invalid, or the run cannot start.
pub fn run(context: &Context, settings: &Settings) -> Result<(FinishedRun, RunLine), Failure> {
    let (prepared, settings) = prepare_run(context, settings)?;
    let prepared = world::begin_as_stored(&prepared, &settings).unwrap_or(prepared);
    let done = attempt(prepared, &settings)?;
    let line = run_log::append_run(context, &settings, &done);
    Ok((done, line))
}

/// Finished run.
pub struct FinishedRun {
    /// Description with the findings and the verdict.
    pub trial: Trial,
    /// History, faults and node events.
    pub record: tribunal_history::Record,
    pub(crate) folder: RunFolder,
    /// Path of the report.
    pub report: PathBuf,
    /// Digest of all events; `None` unless the run is a completed simulation.
    pub trace: Option<u64>,
    /// Error in writing the files of the run.
    pub unsaved: Option<String>,
    /// Error that prevented the setup, or a panic of tribunal.
    pub failure: Option<Failure>,
    /// Failure of `--verify`: the repeated simulation differed or could not be completed.
    pub unverified: Option<Failure>,
    /// Real time of the run, including the checkers and the report.
    pub took: Nanos,
    /// Missing recovery, which counts only if more time does not explain it.
    pub(crate) unrecovered: Option<tribunal_history::Finding>,
}

impl FinishedRun {
    /// Status for the run, considering all errors.
    pub fn status(&self) -> Status {
        self.result().status(View::ALONE)
    }

    /// Everything on which the status depends.
    pub(crate) fn result(&self) -> RunResult<'_> {
        let mut result = RunResult::of(&self.trial);
        result.trouble.instead = self.failure.as_ref().map(|failure| failure.status);
        result.trouble.unverified = self.unverified.as_ref().map(|failure| failure.status);
        result.trouble.is_unsaved = self.unsaved.is_some();
        result
    }

    /// Removes the run's folder.
    pub(crate) fn discard(&self, context: &Context) {
        discard(context, &self.trial.run_id);
    }

    /// Replaces the files that show the run's description, after a change to it. The bundle has
    /// the digest of none of them.
    pub(crate) fn write_again(&self) -> Result<(), StoreError> {
        let FinishedRun { trial, record, folder, .. } = self;
        folder.replace_json("run.json", trial)?;
        folder.replace(&report_name(trial), report_page(folder, trial, record).as_bytes())?;
        folder.replace("junit.xml", junit(trial, record).as_bytes())?;
        folder.replace("summary.md", summary_markdown(trial, &self.told_record()).as_bytes())
    }
}

/// Workload and nemesis of a plan, as `register × partition,kill`.
pub fn workload_and_nemesis(plan: &Plan) -> String {
    let nemesis = if plan.nemesis == "none" { "no faults" } else { plan.nemesis.as_str() };
    format!("{} × {nemesis}", plan.workload)
}

impl FullStatus {
    pub(crate) fn of_run(done: &FinishedRun) -> FullStatus {
        FullStatus::of_result(done, View::APART)
    }

    /// As [`FullStatus::of_run`], where a batch judges the shared gates of a known finding.
    pub(crate) fn in_batch(done: &FinishedRun) -> FullStatus {
        FullStatus::of_result(done, View::APART_IN_BATCH)
    }

    fn of_result(done: &FinishedRun, apart: View) -> FullStatus {
        let result = done.result();
        FullStatus {
            status: result.status(View::ALONE),
            known: result.has_only_known().then(|| result.status(apart)),
            is_unsearched: known::unsearched(&done.trial).is_some(),
            is_missed: result.misses_threshold,
            has_violation: done.trial.forbidden_violations().next().is_some(),
        }
    }

    pub(crate) const fn of_summary(run: &SimSummary) -> FullStatus {
        FullStatus {
            status: run.status,
            known: if run.is_known { Some(run.status) } else { None },
            is_unsearched: run.unsearched.is_some(),
            is_missed: run.is_missed,
            has_violation: run.has_violation,
        }
    }
}

/// Description of a run at its start, for tests.
#[cfg(test)]
pub(crate) fn begun_for_tests(
    folder: &tribunal_engine::RunFolder,
    prepared: &crate::one_run::plan::PreparedTest,
) -> Trial {
    trial::begun(folder.id(), "2026-11-20T02:14:07Z", prepared)
}
