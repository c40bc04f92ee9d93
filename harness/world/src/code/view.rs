//! Request and result of a view into the nodes' code. They are too large for a world's channel, so
//! both pass through one file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use tribunal_history::{Nanos, NodeId};

/// Request to report the functions that the nodes' programs enter.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Probes {
    /// For each program, the addresses of the functions that need no report.
    pub reached: BTreeMap<PathBuf, BTreeSet<u64>>,
    /// Times since the start of the load, in order, from which every function is reported again.
    pub recounts: Vec<Nanos>,
}

/// Things that a supervisor has seen of the nodes' code.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct CodeSights {
    /// Syncs, renames and sends of native programs, in order of time.
    pub stacks: Vec<StackAtCall>,
    /// Native programs that nodes ran when the load began.
    pub programs: BTreeMap<PathBuf, ProbedProgram>,
    /// Whether any process has had a probe.
    pub has_probes: bool,
    /// Whether the kernel has refused to put probes into a program.
    pub is_refused: bool,
}

/// Program with the functions that it has entered.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct ProbedProgram {
    /// Name by which it was started, which may be that of a link.
    pub name: String,
    /// In order of time.
    pub entries: Vec<Entry>,
    /// Addresses of the functions that could get no probe, so that their entries are not known.
    pub unprobed: Vec<u64>,
}

/// Callers of one system call.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct StackAtCall {
    /// Time of the history.
    pub time: Nanos,
    /// Node of the thread.
    pub node: NodeId,
    /// Digest of the callers. It is the same in all runs of the same files.
    pub stack: u64,
}

/// First entry into a function, or the first after a recount.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Entry {
    /// See [`Function::address`](crate::Function::address).
    pub address: u64,
    /// Time of the history.
    pub time: Nanos,
    /// Node of the thread.
    pub node: NodeId,
}
