//! Use of a node's disk, as far as the verdict or a hunt depends on it.

use std::collections::BTreeSet;
use std::time::Instant;

/// Use of one node's disk in all its starts.
#[derive(Clone, Debug, Default)]
pub struct DiskUse {
    /// Whether the node changed anything in its data directory.
    pub has_written: bool,
    /// Whether Tribunal flipped bits of its files or truncated one.
    pub is_damaged: bool,
    /// Absolute paths of files outside that directory which the node treats as data.
    pub data_elsewhere: Vec<String>,
    /// Kinds of state that its power cuts left.
    pub crash_states: BTreeSet<String>,
    /// `None` unless the node's last start was such a one.
    pub failed_start: Option<FailedStart>,
}

/// Start after disk errors that ended by itself, although it got no error of its own.
#[derive(Clone, Debug)]
pub struct FailedStart {
    /// Time of the start.
    pub began: Instant,
    /// Time of the end.
    pub ended: Instant,
    /// Description of the end.
    pub status: String,
    /// Last lines of the node's output.
    pub last_lines: String,
}
