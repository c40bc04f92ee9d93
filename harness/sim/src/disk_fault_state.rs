//! Disk faults in force on one node, and their effects.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::{DiskFault, FaultId, Nanos, Seed};

use crate::disk::{DiskImage, FaultKind, TriggeredFault};

#[derive(Debug, Default)]
pub(crate) struct DiskFaultState {
    /// True if the node stopped because of its disk. The node then stays down while a disk fault is
    /// in force.
    pub(crate) stopped: bool,
    /// True if durable data is permanently lost.
    pub(crate) is_lost: bool,
    active: BTreeMap<FaultId, ActiveDiskFault>,
    /// Number of times that each kind of fault took effect.
    triggered: BTreeMap<FaultKind, u64>,
}

/// Disk fault in force.
#[derive(Debug)]
pub(crate) struct ActiveDiskFault {
    pub(crate) fault: DiskFault,
    /// Identifies the fault's failpoint and seeds its random choices.
    pub(crate) key: Seed,
    /// Number of times that this kind of fault took effect before this fault was installed.
    pub(crate) before: u64,
    /// Capacity limit that the fault sets, in bytes.
    pub(crate) capacity: Option<u64>,
    /// Image of the disk from the start of a rollback fault; the heal restores it.
    pub(crate) image: Option<DiskImage>,
    /// Number of syncs that the fault slowed.
    pub(crate) slowed: u64,
    /// True if the node refused to start while the fault was in force.
    pub(crate) refused: bool,
}

/// Kind of the fault in an [`Atlas`](crate::disk::Atlas); `None` for slow and swapped disks, which
/// have no kind there.
pub(crate) const fn atlas_kind(fault: DiskFault) -> Option<FaultKind> {
    Some(match fault {
        DiskFault::SyncError { .. } => FaultKind::SyncError,
        DiskFault::WriteError { .. } => FaultKind::WriteError,
        DiskFault::ReadError => FaultKind::ReadError,
        DiskFault::NoSpace { .. } => FaultKind::NoSpace,
        DiskFault::Slow { .. } | DiskFault::Swap => return None,
        DiskFault::BitRot { .. } => FaultKind::BitRot,
        DiskFault::LyingSync => FaultKind::LyingSync,
        DiskFault::LostWrite { .. } => FaultKind::LostWrite,
        DiskFault::MisdirectedWrite { .. } => FaultKind::MisdirectedWrite,
        DiskFault::StaleRead => FaultKind::StaleRead,
        DiskFault::Rollback => FaultKind::Rollback,
        DiskFault::Wipe => FaultKind::Wipe,
    })
}

impl DiskFaultState {
    /// Adds a fault. Only effects from now on count for the new fault, not those of earlier faults
    /// of its kind.
    pub(crate) fn begin(
        &mut self,
        id: FaultId,
        fault: DiskFault,
        key: Seed,
    ) -> &mut ActiveDiskFault {
        let before = atlas_kind(fault).map_or(0, |kind| self.triggered(kind));
        let (capacity, image, slowed, refused) = (None, None, 0, false);
        let active = ActiveDiskFault { fault, key, before, capacity, image, slowed, refused };
        self.active.remove(&id);
        self.active.entry(id).or_insert(active)
    }

    /// Removes a fault.
    pub(crate) fn end(&mut self, id: FaultId) -> Option<ActiveDiskFault> {
        self.active.remove(&id)
    }

    /// True if the node must not start.
    pub(crate) fn keeps_node_down(&self) -> bool {
        self.stopped && !self.active.is_empty()
    }

    /// True if a disk fault is in force.
    pub(crate) fn is_active(&self) -> bool {
        !self.active.is_empty()
    }

    /// True if the node has the disk of another node.
    pub(crate) fn is_swapped(&self) -> bool {
        self.active.values().any(|active| active.fault == DiskFault::Swap)
    }

    /// True if durable data is lost, or can be lost by a fault in force.
    pub(crate) fn may_be_damaged(&self) -> bool {
        self.is_lost || self.active.values().any(|active| can_damage(active.fault))
    }

    /// Smallest capacity limit of the faults in force.
    pub(crate) fn capacity(&self) -> Option<u64> {
        self.active.values().filter_map(|active| active.capacity).min()
    }

    /// Additional duration of a sync that begins now. Counts the sync as an effect of each
    /// slow-disk fault in force.
    pub(crate) fn slow_down(&mut self) -> Nanos {
        let mut most = Nanos::ZERO;
        for active in self.active.values_mut() {
            if let DiskFault::Slow { by } = active.fault {
                active.slowed += 1;
                most = most.max(by);
            }
        }
        most
    }

    /// Records that the node refused to start, as an effect of each disk fault in force.
    pub(crate) fn refused(&mut self) {
        self.active.values_mut().for_each(|active| active.refused = true);
    }

    /// Number of times that this kind of fault took effect.
    pub(crate) fn triggered(&self, kind: FaultKind) -> u64 {
        self.triggered.get(&kind).copied().unwrap_or(0)
    }

    /// Counts the triggered faults and returns their kinds.
    pub(crate) fn count(&mut self, triggered: Vec<TriggeredFault>) -> BTreeSet<FaultKind> {
        for entry in &triggered {
            *self.triggered.entry(entry.kind).or_default() += 1;
        }
        triggered.into_iter().map(|entry| entry.kind).collect()
    }

    /// Number of times that the fault took effect while it was in force.
    pub(crate) fn effect_count(&self, active: &ActiveDiskFault) -> u64 {
        match (active.fault, atlas_kind(active.fault)) {
            (DiskFault::Slow { .. }, _) => active.slowed,
            // Flipped bits and a foreign disk have an effect only if the node detects them at a
            // start.
            (DiskFault::BitRot { .. } | DiskFault::Swap, _) => u64::from(active.refused),
            (_, Some(kind)) => self.triggered(kind) - active.before,
            (_, None) => 0,
        }
    }
}

/// Returns true if the fault can damage durable data, even temporarily.
const fn can_damage(fault: DiskFault) -> bool {
    match fault {
        DiskFault::SyncError { .. }
        | DiskFault::WriteError { .. }
        | DiskFault::ReadError
        | DiskFault::NoSpace { .. }
        | DiskFault::Slow { .. }
        | DiskFault::Swap => false,
        DiskFault::BitRot { .. }
        | DiskFault::LyingSync
        | DiskFault::LostWrite { .. }
        | DiskFault::MisdirectedWrite { .. }
        | DiskFault::StaleRead
        | DiskFault::Rollback
        | DiskFault::Wipe => true,
    }
}
