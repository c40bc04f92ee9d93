//! Changes to the timing that a virtual world draws from the plan's seed.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::{Hold, Nanos, Seed};

/// Branches and holds of a virtual run.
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

/// Part of a node's machine that only some runs have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MachinePart {
    /// Disk that can fail, and lose unsynced data.
    Disk,
    /// Wall clock of its own.
    WallClock,
    /// Monotonic clock of its own.
    MonotonicClock,
    /// Several processors, so that a runtime such as Go's goes on beside a held thread.
    Processors,
}

/// Moment from which a world draws from another seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Branch {
    /// Time of the history before which the run is the one without this branch.
    pub at: Nanos,
    /// Source of the order of threads, of delays, of random bytes and of the disks' draws.
    pub seed: Seed,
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
        let flaw = |(number, hold): (u32, &Hold)| Some((number, hold.flaw(nodes)?));
        let first = (1..).zip(&self.holds).find_map(flaw);
        first.map_or(Ok(()), |(number, flaw)| Err(format!("hold {number} {flaw}")))
    }
}
