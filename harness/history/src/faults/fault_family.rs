//! Families of faults.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A family of faults. The option `--nemesis` and the claims of systems name faults by family.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum FaultFamily {
    /// Links between nodes are cut.
    Partition,
    /// Links between clients and nodes are cut, or replies are lost.
    Client,
    /// Processes are killed and restarted.
    Kill,
    /// Processes are paused and continued.
    Pause,
    /// Clocks jump, drift or stand still.
    Clock,
    /// Machines lose power: processes are killed and unsynced data is lost.
    Power,
    /// Packets are delayed, lost, duplicated, reordered or throttled.
    Packet,
    /// The disk is slow, full, damaged or returns errors, but no durable data is lost.
    Disk,
    /// The disk loses or changes durable data, and the node continues without noticing.
    DiskLoss,
    /// Nodes join and leave.
    Membership,
}

impl FaultFamily {
    /// All families, in the order of reports.
    pub const ALL: &[FaultFamily] = &[
        FaultFamily::Partition,
        FaultFamily::Client,
        FaultFamily::Kill,
        FaultFamily::Pause,
        FaultFamily::Clock,
        FaultFamily::Power,
        FaultFamily::Packet,
        FaultFamily::Disk,
        FaultFamily::DiskLoss,
        FaultFamily::Membership,
    ];

    /// Name in flags, files and reports.
    pub const fn as_str(self) -> &'static str {
        match self {
            FaultFamily::Partition => "partition",
            FaultFamily::Client => "client",
            FaultFamily::Kill => "kill",
            FaultFamily::Pause => "pause",
            FaultFamily::Clock => "clock",
            FaultFamily::Power => "power",
            FaultFamily::Packet => "packet",
            FaultFamily::Disk => "disk",
            FaultFamily::DiskLoss => "disk-loss",
            FaultFamily::Membership => "membership",
        }
    }
}

impl fmt::Display for FaultFamily {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
