//! Complete input of a run.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{BugSet, Digest, Nanos, Schedule, Script, Seed, UserMix};

/// Value of [`Plan::rate`] for no limit: clients invoke operations as fast as they can.
pub const RATE_MAX: u64 = 0;

/// All inputs that determine a run; `run --plan` repeats the run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "crate::released::plan_file::Fields")]
pub struct Plan {
    /// Version of this format.
    pub tribunal_plan: u32,
    /// Name of the system under test.
    pub system: String,
    /// Digest of the folder that describes the system; `None` for built-in systems. A plan does not
    /// contain the folder's path, so `run --plan` needs the path again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub system_digest: Option<Digest>,
    /// The workload's definition, if the system's folder defines it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mix: Option<UserMix>,
    /// Options of the system and the workload, by name.
    pub options: BTreeMap<String, String>,
    /// Bugs planted in the nodes.
    pub bugs: BugSet,
    /// Name of the workload, which generates the operations.
    pub workload: String,
    /// Nemesis specification from which the schedule was generated, such as `partition,kill`.
    pub nemesis: String,
    /// Kind of cluster.
    pub cluster: String,
    /// Number of nodes.
    pub nodes: u16,
    /// Number of clients.
    pub concurrency: u32,
    /// Operations per second of all clients together; [`RATE_MAX`] for no limit.
    pub rate: u64,
    /// Duration of the load.
    pub time_limit: Nanos,
    /// Time after which an unanswered operation ends with `info`.
    pub operation_timeout: Nanos,
    /// Time after the last heal in which every node must answer `ok` again.
    pub recovery_limit: Nanos,
    /// Seed of all random choices in the run.
    pub seed: Seed,
    /// The planned faults.
    pub schedule: Schedule,
    /// Whether the system must keep every promise of its claim under every fault.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub strict_claim: bool,
    /// Recorded operations to repeat. With a script the workload generates no operations, and the
    /// run ends after the load without recovery and final reads.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub script: Option<Script>,
}

impl Plan {
    /// Version of the format that this code writes and reads.
    pub const VERSION: u32 = 1;
}
