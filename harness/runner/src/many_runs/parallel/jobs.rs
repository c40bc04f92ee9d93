//! `--jobs`, and the number of runs at a time that a test allows.

use tribunal_history::Nanos;
use tribunal_systems::Foreign;

use crate::failure::{Failure, usage};
use crate::one_run::clusters::Driver;
use crate::one_run::environment::processors;
use crate::one_run::plan::PreparedTest;
use crate::one_run::settings::Settings;

/// Largest value of `--jobs`.
const JOBS_MAX: i64 = 1_024;
/// Largest number of live runs at a time.
const LIVE_MAX: usize = 128;
/// The same in Docker, whose usual address pools have about thirty networks.
const DOCKER_MAX: usize = 8;
/// Largest number of live runs for each processor, without `--jobs`.
const RUNS_PER_PROCESSOR: usize = 6;
/// Longest load that gets company without `--jobs`. The start of a longer run says too little about
/// the memory that it will need.
const LOAD_MAX: Nanos = Nanos::from_secs(600);
const DECLARE: &str = "if its runs share no file, port or service, write `parallel = true` at \
                       the top of system.toml";

/// Number of simulations to run in parallel.
///
/// # Errors
/// If `--jobs` is out of range.
pub(crate) fn jobs(given: Option<i64>) -> Result<u64, Failure> {
    match given {
        None => Ok(processors() as u64),
        Some(jobs @ 1..=JOBS_MAX) => Ok(jobs as u64),
        Some(jobs) => Err(usage(
            format!("--jobs {jobs} is out of range"),
            format!("give a whole number from 1 to {JOBS_MAX}"),
        )),
    }
}

/// Refuses the flag `--jobs` for a pool that has one run at a time. The key of a project file is
/// ignored there, so that one profile serves every cluster.
///
/// # Errors
/// If the flag is out of range, or asks for several such runs.
pub(crate) fn refuse_jobs(settings: &Settings, first: &PreparedTest) -> Result<(), Failure> {
    let given = settings.batch.jobs;
    let asks_for_more = jobs(given)? > 1 && given.is_some() && !settings.origins.has("jobs");
    let (reason, help) = match obstacle(first).filter(|_| asks_for_more) {
        None => return Ok(()),
        Some(Obstacle::Undeclared) => ("the folder does not say that it allows them", DECLARE),
        Some(Obstacle::Shared) => ("they would share their nodes or machines", "leave --jobs out"),
        Some(Obstacle::Simulated) => (
            "simulations with --keep-all, --verify or a regression test follow each other",
            "leave --jobs out",
        ),
    };
    Err(usage(format!("--jobs asks for runs in parallel, but {reason}"), help))
}

/// Advice for a folder that could probably have runs in parallel.
pub(super) fn hint(first: &PreparedTest) -> Option<String> {
    let is_silent = first.system.folder().is_some_and(|it| it.allows_parallel_runs().is_none());
    (is_silent && obstacle(first) == Some(Obstacle::Undeclared))
        .then(|| format!("hint: this system gets one run at a time; {DECLARE}"))
}

/// Reason why the runs of a pool must follow each other.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Obstacle {
    Undeclared,
    Shared,
    Simulated,
}

fn obstacle(test: &PreparedTest) -> Option<Obstacle> {
    let system = &test.system;
    match test.cluster.driver {
        Driver::Hosts | Driver::Pods | Driver::Own(_) => Some(Obstacle::Shared),
        _ if system.is_in_process() || system.programs().and_then(Foreign::existing).is_some() => {
            Some(Obstacle::Shared)
        }
        Driver::Simulator => Some(Obstacle::Simulated),
        // A world has its own ports and temporary files, and reaches no service.
        Driver::World => {
            (system.folder()?.allows_parallel_runs() == Some(false)).then_some(Obstacle::Undeclared)
        }
        Driver::Processes | Driver::Namespaces | Driver::Containers => {
            (system.folder()?.allows_parallel_runs() != Some(true)).then_some(Obstacle::Undeclared)
        }
    }
}

/// Number of live runs at a time.
#[derive(Clone, Copy, Debug)]
pub(super) struct Width {
    pub(super) most: usize,
    /// Whether a busy machine gets fewer.
    pub(super) adapts: bool,
}

impl Width {
    pub(super) fn of(given: Option<i64>, test: &PreparedTest) -> Result<Width, Failure> {
        let jobs = jobs(given)? as usize;
        let limit = match test.cluster.driver {
            _ if obstacle(test).is_some() => 1,
            Driver::Containers => DOCKER_MAX,
            _ => LIVE_MAX,
        };
        // A world never waits, and a busy machine does not change it.
        if test.cluster.is_virtual() {
            return Ok(Width { most: jobs.min(limit), adapts: false });
        }
        // A caller's own parts and programs for Maelstrom have no place to say what they share.
        let is_declared = test.context.own.is_empty()
            && (test.system.folder().is_some() || test.system.programs().is_none());
        // Other runs would change the figures that thresholds judge.
        let adapts = given.is_none()
            && limit > 1
            && is_declared
            && test.thresholds.is_empty()
            && test.plan.time_limit <= LOAD_MAX;
        let wanted = if adapts { jobs * RUNS_PER_PROCESSOR } else { given.map_or(1, |_| jobs) };
        Ok(Width { most: wanted.min(limit), adapts })
    }
}
