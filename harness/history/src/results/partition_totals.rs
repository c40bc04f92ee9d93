//! Counts of what clients saw during partitions, which add up over the runs of a batch.

use serde::{Deserialize, Serialize};

use crate::Nanos;

/// Operations that clients began at some nodes within some time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Served {
    /// Number of operations.
    pub invoked: u64,
    /// Number of those that ended `ok` within the same time.
    pub ok: u64,
    /// Number of these that are reads whose staleness can be measured.
    pub reads: u64,
    /// Number of reads that missed a change which was acknowledged before they began.
    pub stale: u64,
    /// Longest time for which a read missed such a change.
    pub stalest: Nanos,
}

/// Operations of runs with partitions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionTotals {
    /// Number of partitions.
    pub partitions: u64,
    /// Operations while no fault was in force.
    pub outside: Served,
    /// Operations on a side with most nodes.
    pub majority: Served,
    /// Operations on the other sides.
    pub minority: Served,
    /// Operations during cuts that leave no separate sides, such as a bridge.
    pub other: Served,
    /// Number of runs with a violation of consistency during or after a partition.
    pub violations: u64,
}

impl Served {
    /// Adds further operations.
    pub fn add(&mut self, more: Served) {
        self.invoked = self.invoked.saturating_add(more.invoked);
        self.ok = self.ok.saturating_add(more.ok);
        self.reads = self.reads.saturating_add(more.reads);
        self.stale = self.stale.saturating_add(more.stale);
        self.stalest = self.stalest.max(more.stalest);
    }

    /// Share of the operations that ended `ok`; `None` without operations.
    pub fn share(self) -> Option<f64> {
        (self.invoked > 0).then(|| (self.ok as f64 / self.invoked as f64).min(1.0))
    }
}

impl PartitionTotals {
    /// Adds the totals of further runs.
    pub fn add(&mut self, more: &PartitionTotals) {
        self.partitions = self.partitions.saturating_add(more.partitions);
        self.violations = self.violations.saturating_add(more.violations);
        self.outside.add(more.outside);
        self.majority.add(more.majority);
        self.minority.add(more.minority);
        self.other.add(more.other);
    }

    /// Operations on all sides together.
    pub fn during(&self) -> Served {
        let mut all = self.majority;
        all.add(self.minority);
        all.add(self.other);
        all
    }
}
