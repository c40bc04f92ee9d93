//! Settings of a test, and their layers.
//!
//! The first layer that has a value decides: the caller (flags, a row of a campaign, or the methods
//! of `Test`), the profiles of the project file, a stored plan or the swarm, the default.
//! [`Settings::over`] adds the profiles. `plan` adds the rest, which depend on system and seed.

mod fail_on;
pub(crate) mod file;
pub(crate) mod keys;
mod layers;
mod origins;
mod sites;
pub(crate) mod threshold;
mod words;

pub use fail_on::{FailOn, FullStatus, counts};
pub use layers::Entry;
pub use origins::Origins;
pub use sites::SiteSettings;
pub(crate) use sites::{KUBERNETES, SSH};

use std::path::PathBuf;
use std::sync::Arc;

use tribunal_history::Nanos;

use crate::input::Pipes;
use crate::released::schedule_file::WrittenSchedule;

/// Name of the cluster whose unmodified programs run in virtual time.
pub(crate) const VIRTUAL: &str = "virtual";

/// Settings as they were given. Their ranges are checked when the test is prepared.
#[derive(Clone, Debug, Default)]
pub struct Settings {
    /// Name or folder of the system.
    pub system: Option<String>,
    /// Program that speaks Maelstrom's protocol, instead of a system.
    pub maelstrom: Option<String>,
    /// Name of the workload.
    pub workload: Option<String>,
    /// Names of nemeses, separated by commas.
    pub nemesis: Option<String>,
    /// Name of the kind of cluster.
    pub cluster: Option<String>,
    /// Number of nodes.
    pub nodes: Option<i64>,
    /// Number of clients, as `6`, or `2n` for two for each node.
    pub concurrency: Option<String>,
    /// Operations per second, or `max`.
    pub rate: Option<String>,
    /// Duration of the load.
    pub time_limit: Option<String>,
    /// Time after which an operation ends as `info`.
    pub operation_timeout: Option<String>,
    /// Time after the last heal within which every node must answer.
    pub recovery_limit: Option<String>,
    /// Seed of the run, or of the first run of a batch.
    pub seed: Option<u64>,
    /// Names of planted bugs.
    pub bug: Vec<String>,
    /// Options as `NAME=VALUE`.
    pub options: Vec<String>,
    /// Isolation levels, separated by commas, that replace the claimed one.
    pub consistency_model: Option<String>,
    /// Whether every promise is required, whatever the faults.
    pub strict_claim: bool,
    /// Time between the starts of two faults.
    pub fault_interval: Option<String>,
    /// Duration of a fault.
    pub fault_length: Option<String>,
    /// Whether faults overlap.
    pub overlap: bool,
    /// Whether settings without a value are drawn from the seed.
    pub swarm: bool,
    /// File with the fault schedule.
    pub schedule: Option<PathBuf>,
    /// Run or file whose plan gives the settings without a value.
    pub plan: Option<String>,
    /// Whether the load ends at the first violation.
    pub stop_on_violation: bool,
    /// Whether a simulation is repeated and compared.
    pub verify: bool,
    /// Results that count as failures; empty for all.
    pub fail_on: Vec<FailOn>,
    /// Limits for figures.
    pub threshold: Vec<String>,
    /// Largest size of the node data that a passed run keeps, or `all`.
    pub keep_data: Option<String>,
    /// The same for every other run.
    pub keep_failed_data: Option<String>,
    /// Number of operations from which a live run drops those that no longer matter; 0 for never.
    pub window: Option<i64>,
    /// Whether the history is stored with gzip.
    pub compress: bool,
    /// Whether the caller opens the report.
    pub open: bool,
    /// Fault schedule as a value, instead of a file.
    pub faults: Option<WrittenSchedule>,
    /// Settings that name other machines.
    pub sites: SiteSettings,
    /// Settings of batches.
    pub batch: BatchSettings,
    /// Values above that are from the project file.
    pub origins: Arc<Origins>,
    /// Texts of the plan and the schedule, if they came from pipes.
    pub pipes: Pipes,
}

/// Settings of batches. All others need `runs`.
#[derive(Clone, Debug, Default)]
pub struct BatchSettings {
    /// Number of runs.
    pub runs: Option<i64>,
    /// Number of runs in parallel.
    pub jobs: Option<i64>,
    /// Whether the batch continues after a failed run.
    pub keep_going: bool,
    /// Whether runs that passed keep their folders.
    pub keep_all: bool,
    /// Number of failed runs that keep their folders.
    pub keep_failures: Option<i64>,
    /// Whether one run of each kind of violation is shrunk.
    pub shrink: bool,
}

/// Parses a duration with units, or a number of seconds such as `60` or `0.5`.
///
/// # Errors
/// As [`parse_time_with_unit`].
pub fn parse_time(text: &str) -> Result<Nanos, String> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
    let is_digits = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    if matches!(text, "" | ".") || !is_digits(whole) || !is_digits(fraction) {
        return parse_time_with_unit(text);
    }
    parse_time_with_unit(&format!("0{whole}s {fraction:0<9.9}ns"))
        .map_err(|_| format!("{text} seconds are longer than a year"))
}

/// Parses a duration such as `90s`, `1m 30s` or `500ms`.
///
/// # Errors
/// If `text` is not a duration, is negative, or is longer than a year.
pub fn parse_time_with_unit(text: &str) -> Result<Nanos, String> {
    let duration = humantime::parse_duration(text)
        .map_err(|error| format!("'{text}' is not a duration such as 20s or 1m30s: {error}"))?;
    let nanos = Nanos::from(duration);
    if nanos > Nanos::from_secs(365 * 86_400) {
        return Err(format!("'{text}' is longer than a year"));
    }
    Ok(nanos)
}
