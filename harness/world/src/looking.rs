//! Ways to watch a world without changing it. All times are those of the history.

use std::ops::RangeInclusive;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use tribunal_history::{Nanos, NodeId};

/// Things to record, and the place at which to stop. The default watches nothing.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Looking {
    /// Span whose last messages and syncs are recorded.
    pub traffic: Option<RangeInclusive<Nanos>>,
    /// File that gets the packets from this time on, as pcap.
    pub packets: Option<(PathBuf, Nanos)>,
    /// Node whose system calls are listed from this time on.
    pub calls: Option<(NodeId, Nanos)>,
    /// Place at which the world stops for good.
    pub until: Option<Until>,
    /// Empty folder that gets a copy of the nodes' data at that place.
    pub files: Option<PathBuf>,
}

impl Looking {
    /// Whether nothing is watched, so that there will be no [`Sights`](crate::Sights).
    pub const fn is_idle(&self) -> bool {
        let Looking { traffic, packets, calls, until, .. } = self;
        traffic.is_none() && packets.is_none() && calls.is_none() && until.is_none()
    }
}

/// Place in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Until {
    /// After everything that happens up to this time.
    Time(Nanos),
    /// In the call that has this number in the trace, from 1.
    Call(u64),
}
