//! Parts that the nodes of a run need for its faults.

use std::path::{Path, PathBuf};
use std::time::Duration;

use tribunal_disk::DiskOptions;
use tribunal_history::{ClockKind, CrashPoint, DiskFault, FaultKind, NodeId, Seed};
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
            timeouts: any(|it| MachineOptions::changes(ClockKind::Monotonic, it)),
            syncs: any(MachineOptions::is_of_disk),
            sends: any(|it| matches!(it, FaultKind::CrashAt { point: CrashPoint::Send, .. })),
        };
        let disk = needs.syncs.then_some(disk);
        (needs.clocks || needs.syncs).then_some(MachineOptions { program, seed, needs, disk })
    }

    /// The options with this disk for file times, or with none. A disk that faults need stays.
    #[doc(hidden)]
    #[must_use]
    pub fn with_optional_disk(&self, disk: Option<DiskOptions>) -> MachineOptions {
        MachineOptions { disk: if self.needs.syncs { self.disk } else { disk }, ..self.clone() }
    }

    /// Whether the nodes get a disk that no fault needs.
    #[doc(hidden)]
    pub const fn has_optional_disk(&self) -> bool {
        self.has_disk() && !self.needs.syncs
    }

    /// The options as words, without the program.
    #[doc(hidden)]
    pub fn to_text(&self) -> String {
        let (needs, has_disk) =
            (self.needs.flags().map(|it| it.to_string()).join(" "), self.has_disk());
        let DiskOptions { model, sync_delay, bytes_max } = self.disk.unwrap_or_default();
        let (seed, micros) = (self.seed.0, sync_delay.as_micros());
        format!("{seed} {needs} {has_disk} {model} {micros} {bytes_max}")
    }

    /// Reads these words. The program is that of the process which starts the node.
    #[doc(hidden)]
    pub fn from_text(text: &str) -> Option<MachineOptions> {
        let words: Vec<&str> = text.split(' ').collect();
        let [seed, ref needs @ .., has_disk, model, micros, bytes_max] = words[..] else {
            return None;
        };
        let needs = Needs::from_flags(<[_; _]>::try_from(needs).ok()?.map(|word| word == "true"));
        let [seed, micros, bytes_max] = [seed, micros, bytes_max].map(|word| word.parse().ok());
        let sync_delay = Duration::from_micros(micros?);
        let disk = DiskOptions { model: model.parse().ok()?, sync_delay, bytes_max: bytes_max? };
        let disk = (has_disk == "true").then_some(disk);
        Some(MachineOptions { program: THIS_PROGRAM.into(), seed: Seed(seed?), needs, disk })
    }

    pub(super) fn equipment(&self, run: &Path, node: NodeId) -> Equipment {
        Equipment {
            program: self.program.clone(),
            folder: run.join(super::FOLDER).join(node.to_string()),
            has_disk: self.has_disk(),
            files: crate::launching::data_folder(run, node),
            boot_id: String::new(),
            named_paths: Vec::new(),
        }
    }

    /// Whether the tracer can make this fault.
    pub const fn is_of_clocks(kind: FaultKind) -> bool {
        use FaultKind::*;
        matches!(kind, ClockJump { .. } | ClockDrift { .. } | ClockStrobe { .. })
    }

    /// Whether the tracer makes this fault by a change of this clock.
    #[doc(hidden)]
    pub fn changes(clock: ClockKind, kind: FaultKind) -> bool {
        MachineOptions::is_of_clocks(kind) && kind.clock().unwrap_or(ClockKind::Wall) == clock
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
            || self.needs.syncs && MachineOptions::is_of_disk(kind)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Options as an agent gets them.
    fn sent(kind: FaultKind, disk: Option<DiskOptions>) -> MachineOptions {
        let options = MachineOptions::for_faults(&[kind], "".into(), Seed(1), Default::default());
        MachineOptions::from_text(&options.unwrap().with_optional_disk(disk).to_text()).unwrap()
    }

    #[test]
    fn only_faults_of_the_monotonic_clock_need_timeouts() {
        let needs = |clock| sent(FaultKind::ClockDrift { clock, ppm: 1 }, None).needs;
        assert!(needs(ClockKind::Monotonic).timeouts && !needs(ClockKind::Wall).timeouts);
    }

    #[test]
    fn only_a_disk_without_faults_is_optional() {
        let jump = FaultKind::ClockJump { clock: ClockKind::Wall, by_ns: 1 };
        let options = sent(jump, Some(DiskOptions::default()));
        assert!(options.has_optional_disk() && !options.covers(FaultKind::Power));
        assert!(!options.with_optional_disk(None).has_disk());
        assert!(sent(FaultKind::Power, None).has_disk());
    }
}
