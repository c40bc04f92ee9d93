//! Orders to the tracer and the disk of a node. They are data, so both may be on another machine.

use serde::{Deserialize, Serialize};
use tribunal_history::{CrashPoint, DiskFault, FaultId, FaultKind, NodeId, NodeReading};

use crate::BoxFuture;
use crate::observations::Observations;

/// Place of a node's tracer and disk.
pub trait MachinePlace: Send + Sync {
    /// Gives an order. It takes effect also if the future is dropped, and before later orders.
    fn order(&self, order: Order) -> BoxFuture<'static, Result<Answer, String>>;

    /// State at the latest answer, or later.
    fn state(&self) -> MachineState;

    /// Reports syncs and renames, if the disk is in this process.
    fn report_files(&self, _to: &Observations) {}
}

/// Order to a tracer and a disk. Those to the disk are named after its methods.
#[derive(Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Order {
    /// Changes nothing; the state is fresh afterwards.
    Look,
    /// Installs a clock fault, which is one of the faults in force. Counts the readings so far.
    Skew(FaultKind, Vec<FaultKind>),
    /// Heals a clock fault, while these stay in force. Counts the readings so far.
    Correct(FaultKind, Vec<FaultKind>),
    /// Holds the call of this kind and number from now.
    HoldAt(CrashPoint, u32),
    /// Begins a power cut. Describes the call that is held, if any.
    HoldSyncs,
    /// Cancels the holds; a held call completes.
    Disarm,
    /// Fails the held calls of processes that have got SIGKILL, because they wait for them.
    Release,
    /// Makes all data durable.
    SyncAll,
    /// Sets all disk faults. Counts the calls that were struck by those which end.
    SetFaults(Vec<(FaultId, DiskFault)>),
    /// Ends a mount, after a power cut if true. Describes the lost data.
    Settle(bool),
    /// Flips this number of bits, and describes each.
    Flip(u32),
    /// Truncates a file, and describes that.
    Truncate,
    /// Undoes flips and truncations.
    Repair,
}

/// Things that an [`Order`] has counted, read or described.
#[derive(Default, Serialize, Deserialize)]
pub struct Answer {
    pub(in crate::live) count: u64,
    pub(in crate::live) reading: Option<NodeReading>,
    pub(in crate::live) lines: Vec<String>,
    /// Kind of state that a power cut left; empty for other orders.
    pub(in crate::live) crash_state: String,
}

/// State of a tracer and a disk.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct MachineState {
    /// Whether a call is held.
    pub(in crate::live) is_holding: bool,
    /// Whether a fault has ever made a call fail.
    pub(in crate::live) has_failed: bool,
    /// Number of writes and other changes in the data directory.
    pub(in crate::live) disk_changes: u64,
    pub(in crate::live) disk_syncs: u64,
    /// Disk faults in force that have struck a call.
    pub(in crate::live) struck: Vec<FaultId>,
    /// See [`crate::DiskUse::data_elsewhere`].
    pub(in crate::live) data_elsewhere: Vec<String>,
    pub(in crate::live) facts: Vec<(String, String)>,
    /// Calls that were not followed, and could explain a violation.
    pub(in crate::live) gaps: Vec<(String, Vec<crate::Gap>)>,
}

impl MachineState {
    /// State of a machine that cannot be asked. It could explain any violation.
    pub fn unknown(node: NodeId, reason: &dyn std::fmt::Display) -> MachineState {
        let text = format!("{node}: the state of its clocks and disk is unknown ({reason})");
        let gaps = vec![(text, vec![crate::Gap::Failure { since: None }])];
        MachineState { gaps, ..MachineState::default() }
    }
}
