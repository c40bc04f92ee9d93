//! Result of a live run.

use serde::{Deserialize, Serialize};
use tribunal_history::{Check, Finding, LogExcerpt, Nanos, Record};

use super::OnlineViolation;
use crate::run::RunSummary;

/// Result of a live run.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct RunOutput {
    /// Record of the run. It is not serialized, because the run's folder has it.
    #[serde(skip)]
    pub record: Record,
    /// Summary of the run: counts, gates and phases.
    pub summary: RunSummary,
    /// Checks of the harness that the driver performs.
    pub health: Vec<Check>,
    /// Errors outside the interpreter: of the store, of healing or of removing the cluster.
    pub harness_errors: Vec<String>,
    /// Longest time in which this process was not scheduled.
    pub longest_gap: Nanos,
    /// True if the run had nodes.
    pub has_nodes: bool,
    /// True if a second interrupt ended the run at once.
    pub cut_short: bool,
    /// Last lines of the nodes' logs.
    pub logs: Vec<LogExcerpt>,
    /// Facts about the environment of the nodes.
    pub facts: Vec<(String, String)>,
    /// Names and durations of the steps that belong to no phase, such as the tear-down.
    pub timings: Vec<(String, Nanos)>,
    /// First violation that a monitor reported during the run.
    pub violation: Option<OnlineViolation>,
    /// Findings of observers of the nodes. The driver returns none; the caller may add them.
    pub findings: Vec<Finding>,
}
