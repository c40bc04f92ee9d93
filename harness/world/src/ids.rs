//! Time and places in a world.

use std::fmt;

use serde::{Deserialize, Serialize};
use tribunal_history::{Nanos, NodeId};

/// Virtual nanoseconds since the world began, or a span of them.
pub(crate) type Time = i64;

pub(crate) const MICROSECOND: Time = 1_000;
pub(crate) const MILLISECOND: Time = 1_000_000;
pub(crate) const SECOND: Time = 1_000_000_000;

/// Time of the world at which that of the history is 0.
#[derive(Clone, Copy, Default)]
pub(crate) struct Origin(Time);

impl Origin {
    pub(crate) const fn before(now: Time, elapsed: Nanos) -> Origin {
        Origin(now.saturating_sub_unsigned(elapsed.0))
    }

    pub(crate) const fn world_time(self, time: Nanos) -> Time {
        self.0.saturating_add_unsigned(time.0)
    }

    pub(crate) fn history_time(self, time: Time) -> Nanos {
        Nanos((time - self.0).max(0).unsigned_abs())
    }
}

/// Virtual machine with its own name, addresses and clocks. Node `nK` runs on host K.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct HostId(pub u16);

impl HostId {
    /// Host of the controller and the clients.
    pub const CONTROLLER: HostId = HostId(0);

    pub(crate) fn node(self) -> Option<NodeId> {
        (self != HostId::CONTROLLER).then_some(NodeId(self.0))
    }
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
