//! Report of a supervisor about its world.

use std::collections::BTreeSet;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use tribunal_history::{Hold, Nanos, NodeId};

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
    /// Functions that holds name.
    pub functions: NamedFunctions,
    /// Latest kills and power cuts that met a native program at a sync, a rename or a send.
    pub crash_places: Vec<CrashPlace>,
    /// Times in which the world has slowed a thread on its own, in their order.
    pub delays: Vec<Delay>,
    /// Real use of the processor by each program of each host, largest first.
    pub usage: Vec<ProcessorUse>,
    /// Real processor time of the supervisor.
    pub supervisor_time: Nanos,
    /// Whether the machine's processor cannot trap `cpuid`, so that programs find its random
    /// numbers.
    pub shows_random_numbers: bool,
}

/// Dense rests by which the world has slowed one thread.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delay {
    /// Id of the thread in the world.
    pub thread: i32,
    /// Its program and host, such as `etcd on n2`.
    pub program: String,
    /// Its node; `None` for a client.
    pub node: Option<NodeId>,
    /// Reason for the rests.
    pub cause: DelayCause,
    /// Time of the history at which the first began.
    pub began: Nanos,
    /// Length of all together.
    pub lasted: Nanos,
}

/// Behaviour for which a thread gets a [`Delay`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DelayCause {
    /// Its calls achieved nothing.
    Polling,
    /// It called nothing but `sched_yield`.
    Yielding,
    /// It computed for seconds without a call.
    Computing,
}

/// Real cost of all processes of one program on one host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessorUse {
    /// Program and host, such as `etcd on n2`.
    pub program: String,
    /// Processor time, without that of the supervisor.
    pub time: Nanos,
    /// Number of calls that have stopped. The supervisor's time grows with it.
    pub calls: u64,
    /// Thread that has used most of that time, if one has: its time, its id and its name.
    pub busiest: Option<(Nanos, i32, String)>,
}

/// Outcome of the holds at functions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamedFunctions {
    /// Holds that have met a thread, each as one that waits only in that moment. They give the
    /// same run.
    pub met: Vec<Hold>,
    /// No program of the load has these among its own.
    pub missing: BTreeSet<String>,
    /// The first instructions of these have ruled out a hold.
    pub unfit: BTreeSet<String>,
}

/// Thread that a hold kept waiting.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldThread {
    /// Node of the thread.
    pub node: NodeId,
    /// Its id in the world.
    pub thread: i32,
    /// Words for the place at which it waited, such as `before fsync`.
    pub place: String,
    /// Time of the history at which the wait began.
    pub began: Nanos,
    /// Length of the wait. A kill or the end of the load shortens it.
    pub lasted: Nanos,
    /// Sum of the holds that its process had just before a pause. To the program they and this one
    /// are one wait.
    pub before_pause: Nanos,
    /// Whether another thread of its node computed for a long real time meanwhile. One that spins
    /// for a lock takes that for the length of the wait.
    pub has_spinner: bool,
}

/// Place in a program's code at which a fault has crashed its node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CrashPlace {
    /// The node.
    pub node: NodeId,
    /// Time of the history.
    pub time: Nanos,
    /// Name of the system call.
    pub call: String,
    /// Whether the call had taken effect.
    pub has_effect: bool,
    /// Function that tells this call from others like it, and its caller if that is known.
    pub functions: Vec<String>,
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
    /// Two nodes have used one file or socket, which separate machines could not.
    Shared,
    /// A program has read a file that an earlier run left under the same `{run}`. That could
    /// explain any violation.
    Leftover,
    /// A program has read a certificate that is valid today, but not at the world's date. That too
    /// could explain any violation.
    Expired,
}
