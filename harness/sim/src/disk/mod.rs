//! Simulated disk below the store of every simulated node.
//!
//! [`SimDisk`] models a page cache over a device. Written data stays in the cache until a sync of
//! the file, changed names until a sync of the directory. A crash keeps all, none or a
//! random part of the unsynced changes. In addition, the disk injects faults of real devices and
//! file systems: errors, failed and lying syncs, lost and misdirected writes, stale reads, flipped
//! bits and rollbacks to an older image. [`Atlas`] decides which faults a cluster can have without
//! exceeding its claim.
//!
//! # Randomness
//!
//! The disk has no clock and no seed. Immediate events (a crash, flipped bits) take a [`Random`]
//! argument. Faults of later operations wait in a [`Failpoint`]; their random choices are a
//! function of its key and the ordinal of the operation.
//!
//! # Cost
//!
//! An append costs time in proportion to its bytes, a sync to the bytes since the last sync. An
//! image copies the durable bytes.
//!
//! # Limits
//!
//! Operations take no virtual time; a driver can derive their duration from [`DiskCounts`]. Files
//! support only the operations of the store: append and truncate, not overwrite. Names and lengths
//! are journaled metadata, so a crash keeps a prefix of their changes, each of them complete.
//!
//! [`Random`]: tribunal_history::Random

mod atlas;
mod counts;
mod crash;
mod device;
mod failpoint;
mod file;
mod image;
mod names;
mod operations;
mod sim_disk;
mod survivability;
mod triggered_fault;

pub use atlas::{Atlas, Limits, Refusal};
pub use counts::DiskCounts;
pub use crash::{CrashMode, CrashReport};
pub use device::{BLOCK_BYTES, SECTOR_BYTES};
pub use failpoint::{Failpoint, InjectedFault, SyncFailure};
pub use image::DiskImage;
pub use sim_disk::{CrashPoint, FileFacts, SimDisk};
pub use survivability::{FaultKind, Survivability};
pub use triggered_fault::{TRIGGERED_MAX, TriggeredFault};

#[cfg(test)]
mod tests;
