//! Settings of a hunt: their check, and their defaults.

use std::time::Duration;

use tribunal_history::{Nanos, Seed};

use crate::failure::{Failure, usage};
use crate::many_runs::parallel;
use crate::one_run::clusters::{
    Abilities, NAMESPACE, PROCESS, SIM, VIRTUAL, abilities, fits, has_namespaces,
};
use crate::one_run::context::Context;
use crate::one_run::environment;
use crate::one_run::plan::{PreparedTest, prepare, whole_number};
use crate::one_run::settings::{BatchSettings, Settings, SiteSettings, keys, parse_time};
use crate::one_run::store::node_data::DataLimits;
use crate::one_run::store::shards::Shard;

const DEFAULT_BUDGET: Duration = Duration::from_secs(600);
/// Budget of a hunt that only `--runs` ends.
const BUDGET_MAX: Duration = Duration::from_secs(365 * 86_400);
/// Range of the default of `--shrink-budget`.
const SHRINK_MIN: Duration = Duration::from_secs(30);
const SHRINK_MAX: Duration = Duration::from_secs(1_800);
const RUNS_MAX: i64 = 1_000_000_000;
/// Default and largest value of `--live-runs`.
const LIVE_RUNS: &str = "5";
const LIVE_RUNS_MAX: i64 = 1_000;

/// Keys of `run` that mean nothing to a hunt.
const OTHER_KEYS: [&str; 14] = [
    "schedule",
    "fault-interval",
    "fault-length",
    "overlap",
    "swarm",
    "stop-on-violation",
    "verify",
    "threshold",
    "keep-data",
    "window",
    "compress",
    "keep-all",
    "keep-failures",
    "shrink",
];

/// Settings that only a hunt has, as they were given.
#[derive(Clone, Debug, Default)]
pub struct HuntSettings {
    /// Time for the search.
    pub budget: Option<String>,
    /// Further time for shrinking all findings.
    pub shrink_budget: Option<String>,
    /// Number of live runs for each finding of a virtual world.
    pub live_runs: Option<String>,
    /// Part of the hunt, as `2/8`.
    pub shard: Option<String>,
    /// Whether the hunt continues from the store. By default it does unless a seed is given.
    pub continues: Option<bool>,
}

impl HuntSettings {
    /// Whether a hunt takes this key of `run`.
    pub fn takes(key: &str) -> bool {
        !OTHER_KEYS.contains(&key)
    }
}

/// Hunt that has not begun.
pub(super) struct PlannedHunt {
    /// Settings that all runs share, with the cluster and without a seed.
    pub(super) fixed: Settings,
    /// Name of the system.
    pub(super) system: &'static str,
    pub(super) cluster: String,
    pub(super) seed: Seed,
    pub(super) shard: Option<Shard>,
    pub(super) budget: Duration,
    /// Part of the budget for the regression tests of earlier findings.
    pub(super) retest_budget: Duration,
    pub(super) shrink_budget: Duration,
    pub(super) runs: u64,
    /// Number of simulations at a time.
    pub(super) jobs: u64,
    /// Number of live runs at a time, if the user has fixed it.
    pub(super) live_jobs: Option<i64>,
    /// Cluster and number of the runs that try a virtual finding in real time, if there are any.
    pub(super) live_cluster: Option<&'static str>,
    pub(super) live_runs: i64,
    pub(super) keep_going: bool,
    pub(super) continues: bool,
}

impl PlannedHunt {
    /// Checks the settings that the search does not check.
    ///
    /// # Errors
    /// If one is invalid.
    pub(super) fn new(
        context: &Context,
        settings: &Settings,
        own: &HuntSettings,
    ) -> Result<PlannedHunt, Failure> {
        let flags = settings.clone().into_flags();
        let other = flags.iter().map(|flag| key_of(flag)).find(|key| !HuntSettings::takes(key));
        if let Some(key) = other.or_else(|| settings.faults.as_ref().map(|_| "schedule")) {
            return Err(usage(format!("a hunt takes no --{key}"), "leave it out"));
        }
        DataLimits::of(settings)?;
        let budget = time("--budget", own.budget.as_deref())?;
        if budget == Some(Duration::ZERO) {
            return Err(usage("--budget 0 leaves no time for a run", "give a time such as 10m"));
        }
        let half = (budget.unwrap_or(DEFAULT_BUDGET) / 2).clamp(SHRINK_MIN, SHRINK_MAX);
        let BatchSettings { runs, jobs, keep_going, .. } = settings.batch;
        let shard = own.shard.as_deref().map(|text| {
            let message = format!("--shard {text} is not a part of a hunt");
            text.parse().map_err(|failure| Failure { message, ..failure })
        });
        let (plain, cluster) = test_and_cluster(context, settings)?;
        let live_runs = live_runs(own, &cluster)?;
        let live_cluster = (live_runs > 0).then(|| {
            if has_namespaces(context.program.as_deref(), &*plain.system) {
                NAMESPACE
            } else {
                PROCESS
            }
        });
        Ok(PlannedHunt {
            fixed: Settings {
                cluster: Some(cluster.clone()),
                seed: None,
                batch: BatchSettings::default(),
                ..settings.clone()
            },
            system: plain.system.name(),
            cluster,
            // At most eight digits, which are easy to copy by hand.
            seed: Seed(settings.seed.unwrap_or(environment::random_bits()? % 100_000_000)),
            shard: shard.transpose()?,
            budget: budget.unwrap_or(if runs.is_some() { BUDGET_MAX } else { DEFAULT_BUDGET }),
            retest_budget: budget.unwrap_or(DEFAULT_BUDGET) / 2,
            shrink_budget: time("--shrink-budget", own.shrink_budget.as_deref())?.unwrap_or(half),
            runs: whole_number("--runs", &runs.unwrap_or(RUNS_MAX).to_string(), 1, RUNS_MAX)?
                as u64,
            jobs: parallel::jobs(jobs)?,
            live_jobs: jobs,
            live_cluster,
            live_runs,
            keep_going,
            continues: own.continues.unwrap_or(settings.seed.is_none()),
        })
    }

    pub(super) fn abilities(&self) -> Abilities {
        abilities(&self.cluster)
    }

    pub(super) fn is_virtual(&self) -> bool {
        self.cluster == VIRTUAL
    }

    /// Seed of the search, which differs between shards.
    pub(super) fn search_seed(&self) -> Seed {
        self.shard.map_or(self.seed, |shard| self.seed.child_at("shard", shard.number as u64))
    }

    /// Flags that hunts must share to continue each other. The system is there by its name, so its
    /// folder may move and change; the machines may change too.
    pub(super) fn subject(&self) -> Vec<String> {
        let (system, sites) = (Some(self.system.to_owned()), SiteSettings::default());
        let mut flags = Settings { system, sites, ..self.fixed.clone() }.into_flags();
        flags.retain(|flag| keys::named(key_of(flag)).is_ok_and(|key| key.changes_run));
        flags.sort();
        flags
    }
}

/// Key of a flag such as `--nodes=3`.
fn key_of(flag: &str) -> &str {
    flag.split_once('=').map_or(flag, |(key, _)| key).trim_start_matches('-')
}

fn time(flag: &str, text: Option<&str>) -> Result<Option<Duration>, Failure> {
    let parsed = text.map(|text| parse_time(text).map(Nanos::to_duration)).transpose();
    parsed.map_err(|reason| usage(format!("{flag}: {reason}"), "give a time such as 10m"))
}

fn live_runs(own: &HuntSettings, cluster: &str) -> Result<i64, Failure> {
    match (own.live_runs.as_deref(), cluster) {
        (text, VIRTUAL) => whole_number("--live-runs", text.unwrap_or(LIVE_RUNS), 0, LIVE_RUNS_MAX),
        (None, _) => Ok(0),
        (Some(_), _) => {
            let message =
                format!("--live-runs is for virtual worlds, but the cluster is {cluster}");
            Err(usage(message, "add --cluster virtual, or leave it out"))
        }
    }
}

/// A test of the system, and the name of the cluster. Without a choice of the user or the system,
/// that is the fastest, or else the one with the most faults.
fn test_and_cluster(
    context: &Context,
    settings: &Settings,
) -> Result<(PreparedTest, String), Failure> {
    // Faults and options may need the cluster that is still to be chosen.
    let Settings { system, maelstrom, workload, cluster, sites, origins, .. } = settings.clone();
    let plain = Settings { nemesis: Some("none".into()), origins, ..Settings::default() };
    let test =
        prepare(&Settings { system, maelstrom, workload, cluster, sites, ..plain }, context)?;
    let system = &*test.system;
    let is_chosen = settings.cluster.is_some()
        || system.programs().is_some_and(|it| it.default_cluster().is_some());
    let cluster = if !is_chosen && fits(SIM, system) {
        SIM
    } else if !is_chosen && has_namespaces(context.program.as_deref(), system) {
        NAMESPACE
    } else {
        test.cluster.name
    };
    Ok((test, cluster.to_owned()))
}
