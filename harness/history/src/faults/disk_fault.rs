//! Faults of a node's disk.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{FaultFamily, Nanos};

/// File systems, which differ in their treatment of data that a failed sync did not write.
///
/// All three mark the unwritten blocks as clean, so the next sync succeeds without writing them
/// (Rebello et al., *Can Applications Recover from fsync Failures?*, USENIX ATC 2020).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum FileSystem {
    /// The page cache keeps the data; the file's new length reaches the disk, but the data does
    /// not.
    Ext4,
    /// The page cache keeps the data; the file's length on disk does not change.
    Xfs,
    /// The data in the page cache reverts to its state at the last sync.
    Btrfs,
}

impl fmt::Display for FileSystem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            FileSystem::Ext4 => "ext4",
            FileSystem::Xfs => "XFS",
            FileSystem::Btrfs => "Btrfs",
        })
    }
}

/// A fault of a node's disk.
///
/// `skip` is the number of calls of the affected kind that succeed before the fault strikes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum DiskFault {
    /// One sync fails with `EIO`. The node stops and its machine loses power, because after a
    /// failed sync the page cache shows data that the device does not have. The node restarts at
    /// the heal.
    SyncError {
        /// File system whose behaviour after a failed sync is simulated.
        file_system: FileSystem,
        /// True if the next sync of the file reports the error again.
        #[serde(default)]
        again: bool,
        /// Number of syncs that succeed before the fault.
        #[serde(default)]
        skip: u32,
    },
    /// One write fails with `EIO` after writing a part of its data. The node stops and restarts at
    /// the heal.
    WriteError {
        /// Number of writes that succeed before the fault.
        #[serde(default)]
        skip: u32,
    },
    /// Every read fails with `EIO`. The node restarts at the beginning of the fault, and again at
    /// the heal.
    ReadError,
    /// The disk has space for `room` more bytes. The node stops when a write does not fit, and
    /// restarts at the heal.
    NoSpace {
        /// Free space in bytes.
        room: u64,
    },
    /// Every sync takes longer.
    Slow {
        /// Additional time per sync, in nanoseconds.
        by: Nanos,
    },
    /// Bits of durable data flip while the node is down. The node is started on the damaged data;
    /// at the heal the bits are restored and the node restarts. Only data followed by later writes
    /// is damaged, because those writes prove that the data was durable.
    BitRot {
        /// Number of flipped bits.
        bits: u32,
    },
    /// Syncs report success without writing; at the heal the machine loses power.
    LyingSync,
    /// A sync reports success, but one of its blocks does not reach the device; at the heal the
    /// machine loses power.
    LostWrite {
        /// Number of correct syncs before the fault. Syncs without data to write do not count.
        #[serde(default)]
        skip: u32,
    },
    /// One block is written to the place of another block; at the heal the machine loses power.
    MisdirectedWrite {
        /// Number of correct syncs before the fault. Syncs without data to write do not count.
        #[serde(default)]
        skip: u32,
    },
    /// The node is restarted, and one read returns a block in its state before the last write.
    StaleRead,
    /// At the heal the machine loses power, and its disk reverts to its state at the beginning of
    /// the fault.
    Rollback,
    /// The node restarts with an empty disk as the same member. It has lost term, vote and log
    /// without knowing. (Replacing a node by a new member is a membership change instead.)
    Wipe,
    /// Nodes restart with each other's disks and must refuse them; at the heal each node gets its
    /// own disk back.
    Swap,
}

impl DiskFault {
    /// Names of the kinds that a claim may list in the place of `disk`. Each is also a nemesis.
    #[doc(hidden)]
    pub const KINDS: [&str; 6] = [
        "disk:fsync-fails",
        "disk:write-error",
        "disk:read-error",
        "disk:no-space",
        "disk:slow",
        "disk:rot",
    ];

    /// Name among [`DiskFault::KINDS`]; `None` unless the nemesis `disk` draws such faults.
    #[doc(hidden)]
    pub const fn kind_name(self) -> Option<&'static str> {
        let [sync, write, read, space, slow, rot] = DiskFault::KINDS;
        match self {
            DiskFault::TRUNCATION => None,
            DiskFault::SyncError { .. } => Some(sync),
            DiskFault::WriteError { .. } => Some(write),
            DiskFault::ReadError => Some(read),
            DiskFault::NoSpace { .. } => Some(space),
            DiskFault::Slow { .. } => Some(slow),
            DiskFault::BitRot { .. } => Some(rot),
            _ => None,
        }
    }

    /// Family of the fault: [`FaultFamily::Disk`] if all durable data is present after the fault,
    /// [`FaultFamily::DiskLoss`] if a node may continue without some of the data and not notice.
    pub const fn family(self) -> FaultFamily {
        match self {
            DiskFault::TRUNCATION => FaultFamily::DiskLoss,
            DiskFault::SyncError { .. }
            | DiskFault::WriteError { .. }
            | DiskFault::ReadError
            | DiskFault::NoSpace { .. }
            | DiskFault::Slow { .. }
            | DiskFault::BitRot { .. }
            | DiskFault::Swap => FaultFamily::Disk,
            DiskFault::LyingSync
            | DiskFault::LostWrite { .. }
            | DiskFault::MisdirectedWrite { .. }
            | DiskFault::StaleRead
            | DiskFault::Rollback
            | DiskFault::Wipe => FaultFamily::DiskLoss,
        }
    }

    /// Returns true if a node may stop because of the fault and stay down until the heal.
    pub const fn stops_nodes(self) -> bool {
        match self {
            DiskFault::SyncError { .. }
            | DiskFault::WriteError { .. }
            | DiskFault::ReadError
            | DiskFault::NoSpace { .. }
            | DiskFault::BitRot { .. }
            | DiskFault::Swap => true,
            DiskFault::Slow { .. }
            | DiskFault::LyingSync
            | DiskFault::LostWrite { .. }
            | DiskFault::MisdirectedWrite { .. }
            | DiskFault::StaleRead
            | DiskFault::Rollback
            | DiskFault::Wipe => false,
        }
    }
}

/// Short description, such as `sync fails as on ext4`.
impl fmt::Display for DiskFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DiskFault::SyncError { file_system, again, .. } => {
                write!(f, "sync fails as on {file_system}")?;
                f.write_str(if *again { ", twice" } else { "" })
            }
            DiskFault::WriteError { .. } => f.write_str("write fails"),
            DiskFault::ReadError => f.write_str("reads fail"),
            DiskFault::NoSpace { room } => write!(f, "disk full after {room} bytes"),
            DiskFault::Slow { by } => write!(f, "syncs {by} slower"),
            &DiskFault::TRUNCATION => f.write_str("file truncated"),
            DiskFault::BitRot { bits: 1 } => f.write_str("1 bit flipped"),
            DiskFault::BitRot { bits } => write!(f, "{bits} bits flipped"),
            DiskFault::LyingSync => f.write_str("syncs write nothing"),
            DiskFault::LostWrite { .. } => f.write_str("write lost"),
            DiskFault::MisdirectedWrite { .. } => f.write_str("write misdirected"),
            DiskFault::StaleRead => f.write_str("stale read"),
            DiskFault::Rollback => f.write_str("disk rolled back"),
            DiskFault::Wipe => f.write_str("disk wiped"),
            DiskFault::Swap => f.write_str("disks swapped"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_have_a_description_and_survive_json() {
        let file_system = FileSystem::Xfs;
        let faults = [
            (
                DiskFault::SyncError { file_system, again: true, skip: 3 },
                "sync fails as on XFS, twice",
            ),
            (DiskFault::WriteError { skip: 0 }, "write fails"),
            (DiskFault::ReadError, "reads fail"),
            (DiskFault::NoSpace { room: 10 }, "disk full after 10 bytes"),
            (DiskFault::Slow { by: Nanos::from_millis(20) }, "syncs 20.0 ms slower"),
            (DiskFault::BitRot { bits: 2 }, "2 bits flipped"),
            (DiskFault::LyingSync, "syncs write nothing"),
            (DiskFault::LostWrite { skip: 1 }, "write lost"),
            (DiskFault::MisdirectedWrite { skip: 1 }, "write misdirected"),
            (DiskFault::StaleRead, "stale read"),
            (DiskFault::Rollback, "disk rolled back"),
            (DiskFault::Wipe, "disk wiped"),
            (DiskFault::Swap, "disks swapped"),
        ];
        for (fault, description) in faults {
            assert_eq!(fault.to_string(), description);
            let json = serde_json::to_string(&fault).unwrap();
            assert_eq!(serde_json::from_str::<DiskFault>(&json).unwrap(), fault, "{json}");
            // A node that lost data continues without noticing, so such a fault does not count as
            // stopping it.
            assert!(!fault.stops_nodes() || fault.family() == FaultFamily::Disk);
        }
        let text = r#"{"sync-error":{"file_system":"ext4"}}"#;
        assert!(serde_json::from_str::<DiskFault>(text).is_ok());
    }
}
