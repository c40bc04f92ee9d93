//! Parts that the nodes of a run need for its faults.

use std::path::{Path, PathBuf};
use std::time::Duration;

use tribunal_disk::DiskOptions;
use tribunal_history::{CrashPoint, DiskFault, FaultKind, NodeId, Seed};
use tribunal_tracer::Needs;

use crate::{Equipment, THIS_PROGRAM};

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

    /// The options as words, without the program.
    #[doc(hidden)]
    pub fn to_text(&self) -> String {
        let Needs { clocks, syncs, sends } = self.needs;
        let DiskOptions { model, sync_delay, bytes_max } = self.disk.unwrap_or_default();
        let (seed, micros) = (self.seed.0, sync_delay.as_micros());
        format!("{seed} {clocks} {syncs} {sends} {model} {micros} {bytes_max}")
    }

    /// Reads these words. The program is that of the process which starts the node.
    #[doc(hidden)]
    pub fn from_text(text: &str) -> Option<MachineOptions> {
        let words: Vec<&str> = text.split(' ').collect();
        let [seed, clocks, syncs, sends, model, micros, bytes_max] = words[..] else { return None };
        let [clocks, syncs, sends] = [clocks, syncs, sends].map(|word| word == "true");
        let [seed, micros, bytes_max] = [seed, micros, bytes_max].map(|word| word.parse().ok());
        let sync_delay = Duration::from_micros(micros?);
        let disk = DiskOptions { model: model.parse().ok()?, sync_delay, bytes_max: bytes_max? };
        let (needs, disk) = (Needs { clocks, syncs, sends }, syncs.then_some(disk));
        Some(MachineOptions { program: THIS_PROGRAM.into(), seed: Seed(seed?), needs, disk })
    }

    pub(super) fn equipment(&self, run: &Path, node: NodeId) -> Equipment {
        Equipment {
            program: self.program.clone(),
            folder: run.join(super::FOLDER).join(node.to_string()),
            has_disk: self.has_disk(),
            files: crate::launching::data_folder(run, node),
        }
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
