//! Repeats a recorded run. A simulated or virtual one is reproduced byte for byte. On a live
//! cluster the schedule is repeated several times, and the failures are counted.

mod inevitable;
mod live;
mod live_plan;
pub(crate) mod look;
mod rate;
mod reproduce;
mod tally;
mod world;

pub use inevitable::find_inevitable;

use serde_json::Value;
use tribunal_history::{RunState, Status};

use crate::failure::Failure;
use crate::one_run::clusters::{VIRTUAL, abilities};
use crate::one_run::context::Context;
use crate::one_run::settings::SiteSettings;
use crate::one_run::store::find_run;
use crate::one_run::store::stored::StoredRun;

/// Default of `--times`.
const TIMES_DEFAULT: i64 = 20;
/// Largest value of `--times`.
const TIMES_MAX: i64 = 10_000;

/// Settings of a replay.
#[derive(Debug, Default)]
pub struct ReplaySettings {
    /// Name of the cluster; `None` for that of the run.
    pub cluster: Option<String>,
    /// Folder of the system, if one describes it.
    pub system: Option<String>,
    /// Program, if the run tested one that speaks Maelstrom's protocol.
    pub maelstrom: Option<String>,
    /// Number of runs on a live cluster.
    pub times: Option<i64>,
    /// Number of live runs at a time; `None` for as many as the machine bears.
    pub jobs: Option<i64>,
    /// Whether faults hit the nodes and links of the recorded run, instead of resolving the roles
    /// of the plan again.
    pub keeps_targets: Option<bool>,
    /// Machines of the replay. Those of the recorded run are never used.
    pub sites: SiteSettings,
}

/// Result of replaying a run.
pub struct Replayed {
    /// *Valid* if the run was reproduced.
    pub status: Status,
    /// The result as data.
    pub document: Value,
    /// The result as text.
    pub lines: Vec<String>,
    /// Error that explains the status, if there is one.
    pub failure: Option<Failure>,
}

impl ReplaySettings {
    /// Number of runs on a live cluster.
    ///
    /// # Errors
    /// If it is out of range, or `jobs` is.
    pub fn times(&self) -> Result<u64, Failure> {
        crate::many_runs::parallel::jobs(self.jobs)?;
        let times = self.times.unwrap_or(TIMES_DEFAULT);
        if (1..=TIMES_MAX).contains(&times) {
            return Ok(times as u64);
        }
        let message = format!("--times {times} is out of range");
        Err(Failure::new(
            Status::Usage,
            message,
            format!("give a whole number from 1 to {TIMES_MAX}"),
        ))
    }
}

/// Replays the run with this name or folder.
///
/// # Errors
/// If the run cannot be replayed with these settings.
pub fn replay(
    context: &Context,
    settings: &ReplaySettings,
    name: &str,
) -> Result<Replayed, Failure> {
    let (folder, trial) = find_run(&context.store, name)?;
    if trial.state == RunState::Running {
        let message =
            format!("run {} is still running or was killed, so it is incomplete", folder.id());
        let help = format!("`tribunal run --plan {}` repeats its plan", folder.id());
        return Err(Failure::new(Status::History, message, help));
    }
    let repeats_exactly = abilities(&trial.plan.cluster).repeats_exactly;
    let cluster = settings.cluster.clone().unwrap_or_else(|| trial.plan.cluster.clone());
    let id = folder.id();
    let stored = StoredRun { folder, trial };
    if cluster == VIRTUAL
        && stored.trial.plan.cluster == VIRTUAL
        && settings.keeps_targets.is_none()
    {
        return world::reproduce(context, settings, &stored);
    }
    if !abilities(&cluster).repeats_exactly {
        return live::play(context, settings, &stored, &cluster, settings.times()?);
    }
    if !repeats_exactly {
        let message = format!("run {id} used a live cluster, so a simulation cannot reproduce it");
        let help = format!("`tribunal run --plan {id} --cluster sim` simulates its plan");
        return Err(Failure::new(Status::Usage, message, help));
    }
    if settings.times.is_some() || settings.keeps_targets.is_some() {
        return Err(Failure::new(
            Status::Usage,
            "--times and --targets need a live cluster, because simulations are deterministic",
            "add --cluster process or --cluster docker, or leave them out",
        ));
    }
    reproduce::reproduce(context, &stored)
}
