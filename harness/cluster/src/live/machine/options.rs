//! Parts that the nodes of a run need for its faults.

use std::path::PathBuf;

use tribunal_disk::DiskOptions;
use tribunal_history::{CrashPoint, DiskFault, FaultKind, Seed};
use tribunal_tracer::Needs;

/// Tracer and disk for the unmodified programs of a run.
#[derive(Clone, Debug)]
pub struct MachineOptions {
    pub(super) program: PathBuf,
    pub(super) seed: Seed,
    pub(super) needs: Needs,
    pub(super) disk: Option<DiskOptions>,
}

impl MachineOptions {
    /// Options for a run with these faults; `None` if none of them needs tracer or disk. `program`
    /// is the executable `tribunal`.
    pub fn for_faults(
        kinds: &[FaultKind],
        program: PathBuf,
        seed: Seed,
        disk: DiskOptions,
    ) -> Option<MachineOptions> {
        let any = |is: fn(FaultKind) -> bool| kinds.iter().copied().any(is);
        let needs = Needs {
            clocks: any(MachineOptions::is_of_clocks),
            syncs: any(MachineOptions::is_of_disk),
            sends: any(|it| matches!(it, FaultKind::CrashAt { point: CrashPoint::Send, .. })),
        };
        let disk = needs.syncs.then_some(disk);
        (needs.clocks || needs.syncs).then_some(MachineOptions { program, seed, needs, disk })
    }

    /// Whether the tracer can make this fault.
    pub const fn is_of_clocks(kind: FaultKind) -> bool {
        use FaultKind::*;
        matches!(kind, ClockJump { .. } | ClockDrift { .. } | ClockStrobe { .. })
    }

    /// Whether the disk can make this fault.
    pub const fn is_of_disk(kind: FaultKind) -> bool {
        use DiskFault::*;
        match kind {
            FaultKind::Disk(SyncError { .. } | WriteError { .. } | ReadError) => true,
            FaultKind::Disk(NoSpace { .. } | Slow { .. } | BitRot { .. }) => true,
            other => matches!(other, FaultKind::Power | FaultKind::CrashAt { .. }),
        }
    }

    /// Whether the nodes get a disk.
    pub const fn has_disk(&self) -> bool {
        self.disk.is_some()
    }

    /// Whether nodes with these options can take the fault.
    pub const fn covers(&self, kind: FaultKind) -> bool {
        self.needs.clocks && MachineOptions::is_of_clocks(kind)
            || self.has_disk() && MachineOptions::is_of_disk(kind)
    }
}
