//! Calls of a node that its clocks or its disk could not follow.

use std::time::Instant;

use serde::{Deserialize, Serialize};

/// Way in which such a call can cause a violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Gap {
    /// The node may see the host's clock, which matters from the first clock fault on.
    Clock,
    /// A sync may have been missed, which matters once the disk drops unsynced data.
    Sync,
    /// A call failed, or a program ran differently, although no fault asked for that.
    Failure {
        /// Time of the first such call; `None` if it is unknown, as on another machine.
        #[serde(skip)]
        since: Option<Instant>,
    },
}
