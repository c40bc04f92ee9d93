//! File system that loses unsynced data and returns errors.
//!
//! The controller opens a [`Disk`] for each node. At each start, a process in the node's mount
//! namespace calls [`mount`]. A power cut is [`Disk::hold_syncs`], SIGKILL, [`Disk::release`], and
//! [`Disk::settle`] once the node's processes have ended. `docs/design/disk-model.md` defines the
//! crash models.
//!
//! `volume` has the files and the crash models, `control` decides which calls wait or fail, and
//! `fuse` connects both to the kernel.
//!
//! The clusters use this crate. Its items may change in any release.

#![deny(unsafe_code)]

mod control;
mod disk;
mod evidence;
mod failure;
mod fuse;
mod options;
mod volume;

#[doc(hidden)]
pub use control::{Deferrals, Deferred};
pub use disk::Disk;
pub use evidence::{Cut, Discarded, Gap, MissingSync, Totals};
pub use fuse::{Refusal, mount, probe_device};
pub use options::{CrashModel, DiskOptions};
pub use volume::Damage;
#[doc(hidden)]
pub use volume::POOL;

/// Name in the root of a mount whose lookup stands for `sync` and `syncfs`, which FUSE does not
/// deliver. The lookup makes everything durable and fails with `ENOENT`; while syncs are held, it
/// has no effect and fails with `EIO`. With further words, it tells the ranges of other syncs.
pub const SYNC_NAME: &str = ".tribunal-sync";
