//! Tests through the kernel. Each mounts in a mount namespace of its own thread, which needs root.

mod calls;
mod ext4;
mod faults;
mod holds;
mod rig;
mod sessions;
