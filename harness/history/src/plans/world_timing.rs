//! Changes to the timing that a virtual world draws from the plan's seed.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{Nanos, NodeId, Seed};

/// Branches and holds of a virtual run. Their times are those of the history.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct WorldTiming {
    /// Branches, in any order. Of those with equal times, the last counts.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub branches: Vec<Branch>,
    /// Holds, in any order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub holds: Vec<Hold>,
    /// Parts that the nodes get even if no fault needs them. Each changes a run from its start, so
    /// it must outlast the removal of its faults.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub equipment: BTreeSet<MachinePart>,
}

/// Part of a node's machine that only some faults need.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MachinePart {
    /// Disk that can fail, and lose unsynced data.
    Disk,
    /// Wall clock of its own.
    WallClock,
    /// Monotonic clock of its own.
    MonotonicClock,
}

/// Moment from which a world draws from another seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Branch {
    /// Time before which the run is the one without this branch.
    pub at: Nanos,
    /// Source of the order of threads, of delays, of random bytes and of the disks' draws.
    pub seed: Seed,
}

/// Order to keep one thread at a system call while the others go on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Hold {
    /// Time from which calls are counted.
    pub at: Nanos,
    /// Node whose calls are counted; `None` for those of all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<NodeId>,
    /// Kind of the counted calls.
    pub call: HeldCall,
    /// Number of the call whose thread is held, from 1.
    pub nth: u32,
    /// Side of the call on which the thread waits.
    pub side: HoldSide,
    /// Length of the wait.
    pub duration: Nanos,
}

/// Kind of system call at which a thread can be held.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum HeldCall {
    /// Write to a file in the node's data directory.
    Write,
    /// `fsync`, `fdatasync` or one of their relatives.
    Sync,
    /// Write to a socket of TCP or UDP.
    Send,
}

/// Side of a system call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum HoldSide {
    /// The call has had no effect yet.
    Before,
    /// The call has had its effect, but has not returned.
    After,
}

impl WorldTiming {
    /// Largest number of branches, and of holds.
    pub const COUNT_MAX: usize = 1_000;

    /// Whether there is nothing to store.
    pub fn is_empty(&self) -> bool {
        self.branches.is_empty() && self.holds.is_empty() && self.equipment.is_empty()
    }

    /// Words for what other clusters leave out; `None` without branches and holds.
    pub fn left_out(&self) -> Option<String> {
        let what = match (self.branches.len(), self.holds.len()) {
            (0, 0) => return None,
            (_, 0) => "branches",
            (0, _) => "holds",
            _ => "branches and holds",
        };
        Some(format!("the plan's {what}: only --cluster virtual has them"))
    }

    /// Lets `seed` decide everything from `at` on. This removes later branches, but no holds.
    pub fn branch(&mut self, at: Nanos, seed: Seed) {
        self.branches.retain(|it| it.at < at);
        self.branches.push(Branch { at, seed });
    }

    /// Checks that a world with this number of nodes can follow.
    ///
    /// # Errors
    /// With the first thing that is wrong.
    pub fn validate(&self, nodes: u16) -> Result<(), String> {
        if self.branches.len().max(self.holds.len()) > Self::COUNT_MAX {
            return Err(format!("it has more than {} branches or holds", Self::COUNT_MAX));
        }
        for (number, hold) in (1..).zip(&self.holds) {
            let flaw = match hold.node {
                Some(node) if !(1..=nodes).contains(&node.0) => {
                    format!("names {node}, but the last node is n{nodes}")
                }
                _ if hold.nth == 0 => "has nth 0, but the first call is 1".to_owned(),
                _ if hold.duration == Nanos::ZERO || hold.duration > Hold::DURATION_MAX => {
                    format!("needs a duration above 0 and at most {}", Hold::DURATION_MAX)
                }
                _ => continue,
            };
            return Err(format!("hold {number} {flaw}"));
        }
        Ok(())
    }
}

impl Hold {
    /// Longest hold.
    pub const DURATION_MAX: Nanos = Nanos::from_secs(60);
    /// Longest time that a busy machine may take from a thread. More than that is a pause.
    pub const BRIEF_MAX: Nanos = Nanos::from_millis(10);
}

impl fmt::Display for Hold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Hold { at, node, call, nth, side, duration } = self;
        let node = node.map_or_else(|| "any node".to_owned(), |it| it.to_string());
        write!(f, "hold {node} for {duration} {side} {call} {nth} from {at}")
    }
}

impl fmt::Display for HeldCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            HeldCall::Write => "write",
            HeldCall::Sync => "sync",
            HeldCall::Send => "send",
        })
    }
}

impl fmt::Display for HoldSide {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            HoldSide::Before => "before",
            HoldSide::After => "after",
        })
    }
}
