//! Options of two-phase and three-phase commit.

use serde::{Deserialize, Serialize};
use tribunal_history::Nanos;

use crate::NodeOption;

/// Way in which participants of three-phase commit end a transaction without its coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Termination {
    /// A backup coordinator decides by the participants that answer in time.
    Backup,
    /// Each participant decides alone: commit after a pre-commit, otherwise abort.
    Timeouts,
    /// A backup coordinator decides by a majority of the participants.
    Quorum,
}

/// Configuration of atomic commitment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct CommitConfig {
    /// Termination protocol of three-phase commit; `None` selects two-phase commit.
    pub termination: Option<Termination>,
    /// Whether each shard is a Raft group on all nodes, instead of one node.
    pub is_replicated: bool,
    /// Points of each shard on the hash ring.
    pub virtual_nodes: u32,
    /// Time for which a coordinator waits for answers.
    pub timeout: Nanos,
    /// Number of timer events in one timeout. Nodes count these events and read no clock.
    pub ticks: u32,
    /// Number of the shard that a log's state machine is; `None` if it is an object.
    pub shard: Option<u16>,
}

impl CommitConfig {
    /// Two-phase commit with one shard on each node.
    pub const DEFAULT: CommitConfig = CommitConfig {
        termination: None,
        is_replicated: false,
        virtual_nodes: 100,
        timeout: Nanos::from_millis(200),
        ticks: 5,
        shard: None,
    };
}

/// Default timeout with Raft groups, in which each step of a transaction takes several messages.
const REPLICATED_TIMEOUT: Nanos = Nanos::from_millis(600);

pub(super) const SHARDS: NodeOption = NodeOption::words(
    "shards",
    "a shard is one node, or a Raft group on all nodes",
    &["single", "raft"],
    |config, word| {
        config.commit.is_replicated = word == 1;
        if config.commit.is_replicated && config.commit.timeout == CommitConfig::DEFAULT.timeout {
            config.commit.timeout = REPLICATED_TIMEOUT;
        }
    },
);

pub(super) const VIRTUAL_NODES: NodeOption = NodeOption::new(
    "virtual-nodes",
    "points of each shard on the hash ring",
    (1, 1_000),
    |config, points| config.commit.virtual_nodes = points,
);

pub(super) const TIMEOUT: NodeOption = NodeOption::new(
    "timeout-ms",
    "milliseconds that a coordinator waits for answers; participants wait twice as long for it",
    (10, 60_000),
    |config, millis| config.commit.timeout = Nanos::from_millis(millis.into()),
);

pub(super) const TERMINATION: NodeOption = NodeOption::words(
    "termination",
    "way in which participants end a transaction without its coordinator",
    &["backup", "timeouts", "quorum"],
    |config, word| {
        let all = [Termination::Backup, Termination::Timeouts, Termination::Quorum];
        config.commit.termination = all.get(word as usize).copied();
    },
);
