//! Connection of a volume to the kernel.
//!
//! The server reads `/dev/fuse` itself, because it must end a session whose mount it cannot reach.
//! The loop of the crate `fuser` ends only with the mount.

mod attribute_calls;
mod data_calls;
mod dispatch;
mod handover;
mod mount;
mod name_calls;
mod notices;
mod open_files;
mod server;
mod session;
mod waiting;
mod wire;

pub use mount::{Refusal, mount, probe_device};
pub(crate) use server::Server;
