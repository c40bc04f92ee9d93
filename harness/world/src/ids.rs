//! Time and places in a world.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Virtual nanoseconds since the world began, or a span of them.
pub(crate) type Time = i64;

pub(crate) const MICROSECOND: Time = 1_000;
pub(crate) const MILLISECOND: Time = 1_000_000;
pub(crate) const SECOND: Time = 1_000_000_000;

/// Virtual machine with its own name, addresses and clocks. Node `nK` runs on host K.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct HostId(pub u16);

impl HostId {
    /// Host of the controller and the clients.
    pub const CONTROLLER: HostId = HostId(0);
}

impl fmt::Display for HostId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            HostId::CONTROLLER => f.write_str("controller"),
            HostId(node) => write!(f, "n{node}"),
        }
    }
}

/// Owner of a process. Children inherit it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Member {
    /// Host on which the process runs.
    pub host: HostId,
    /// Number that the controller gave to the program which the process descends from.
    pub program: u32,
}
