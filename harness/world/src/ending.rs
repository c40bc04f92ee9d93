//! Report of a supervisor about its world.

use std::collections::BTreeSet;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use tribunal_history::{HoldSide, Nanos, NodeId};

use crate::{Divergence, HostId};

/// Report about a world that has ended.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Ending {
    /// Raw wait status of the first process, if it ended by itself.
    pub status: Option<i32>,
    /// Reason why the supervisor gave up. It never counts against the system.
    pub failure: Option<String>,
    /// Things that the world did not model, in the order of their first occurrence.
    pub gaps: Vec<Gap>,
    /// Unix sockets through which one node has reached another.
    pub bypasses: BTreeSet<tribunal_cluster::Bypass>,
    /// Number of calls in the trace.
    pub calls: u64,
    /// Digest of these calls.
    pub digest: u64,
    /// Virtual time at the end.
    pub virtual_ns: i64,
    /// First difference from the expected trace.
    pub divergence: Option<Divergence>,
    /// Files that were executed or mapped as code.
    pub programs: BTreeSet<PathBuf>,
    /// Description of the timing that the seed chose.
    pub timing: String,
    /// Holds that took effect, in order of time.
    pub holds: Vec<HeldThread>,
}

/// Thread that a hold kept waiting.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldThread {
    /// Node of the thread.
    pub node: NodeId,
    /// Its id in the world.
    pub thread: i32,
    /// Name of its system call.
    pub call: String,
    /// Side of the call on which it waited.
    pub side: HoldSide,
    /// Time of the history at which the wait began.
    pub began: Nanos,
    /// Length of the wait. A kill or the end of the load shortens it.
    pub lasted: Nanos,
}

/// Thing that a program did and the world does not model.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gap {
    /// Host of the program.
    pub host: HostId,
    /// Consequence for the run.
    pub kind: GapKind,
    /// Description, such as `the system call io_uring_setup`.
    pub what: String,
    /// Number of occurrences.
    pub count: u64,
    /// Time of the history from which it can have had an effect.
    pub first: Nanos,
    /// Time of its last occurrence.
    pub last: Nanos,
    /// Whether it concerns something that all hosts share, such as `/tmp`.
    pub is_shared: bool,
    /// Whether it is a refusal that common runtimes get at every start, and do without.
    pub is_routine: bool,
    /// Whether it is the failure of a process soon after a refusal.
    pub is_failure: bool,
}

/// Consequence of a [`Gap`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum GapKind {
    /// The program got the error of a kernel without the feature.
    Refused,
    /// The world may have behaved unlike Linux, which could explain a violation.
    Inexact,
    /// Real time had an effect, so the run may not repeat.
    Unrepeatable,
}
