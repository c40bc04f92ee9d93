//! Random disk faults.

use tribunal_history::{DiskFault, FaultSpec, FileSystem, Nanos, PlannedKind, Random, Targets};

/// Kind of a disk fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DiskForm {
    SyncError,
    WriteError,
    ReadError,
    NoSpace,
    Slow,
    BitRot,
    Truncation,
    LyingSync,
    LostWrite,
    MisdirectedWrite,
    StaleRead,
    Rollback,
    Wipe,
    Swap,
}

/// Faults under which every replicated log must keep its promises. A failed sync is listed twice
/// and so drawn more often, because programs most often mishandle this error.
const SURVIVABLE: &[DiskForm] = &[
    DiskForm::SyncError,
    DiskForm::SyncError,
    DiskForm::WriteError,
    DiskForm::ReadError,
    DiskForm::NoSpace,
    DiskForm::Slow,
    DiskForm::BitRot,
];

/// Limit for the number of calls that succeed before the fault. A node that answers a hundred
/// requests per second reaches this number during the fault.
const SKIP_MAX: u64 = 60;

/// Draws a fault of this kind. Without a kind, draws one of [`SURVIVABLE`].
pub(crate) fn draw(form: Option<DiskForm>, random: &mut Random) -> FaultSpec {
    let form =
        form.unwrap_or_else(|| *random.pick(SURVIVABLE).expect("invariant: the list is not empty"));
    let fault = form.draw(random);
    FaultSpec::new(PlannedKind::Disk(fault), form.targets(random))
}

impl DiskForm {
    fn draw(self, random: &mut Random) -> DiskFault {
        let mut skip = || if random.chance(1, 2) { 0 } else { random.below(SKIP_MAX) as u32 };
        match self {
            DiskForm::SyncError => {
                let skip = skip();
                let systems = [FileSystem::Ext4, FileSystem::Xfs, FileSystem::Btrfs];
                let file_system = *random.pick(&systems).expect("invariant: there are three");
                DiskFault::SyncError { file_system, again: random.chance(1, 2), skip }
            }
            DiskForm::WriteError => DiskFault::WriteError { skip: skip() },
            DiskForm::ReadError => DiskFault::ReadError,
            DiskForm::NoSpace => DiskFault::NoSpace { room: random.below(8_000) },
            // 5 to 160 ms, with equal probability for each doubling. A majority still answers
            // within a second.
            DiskForm::Slow => {
                let low = 5_u64 << random.below(5);
                DiskFault::Slow { by: Nanos::from_millis(random.between(low, 2 * low)) }
            }
            DiskForm::BitRot => DiskFault::BitRot { bits: random.between(1, 20) as u32 },
            DiskForm::Truncation => DiskFault::TRUNCATION,
            DiskForm::LyingSync => DiskFault::LyingSync,
            DiskForm::LostWrite => DiskFault::LostWrite { skip: skip() },
            DiskForm::MisdirectedWrite => DiskFault::MisdirectedWrite { skip: skip() },
            DiskForm::StaleRead => DiskFault::StaleRead,
            DiskForm::Rollback => DiskFault::Rollback,
            DiskForm::Wipe => DiskFault::Wipe,
            DiskForm::Swap => DiskFault::Swap,
        }
    }

    /// Draws the targets. Faults that damage durable data affect one disk only, because the cluster
    /// tolerates only one bad copy that is not detected yet.
    fn targets(self, random: &mut Random) -> Targets {
        let several = match self {
            DiskForm::SyncError
            | DiskForm::WriteError
            | DiskForm::ReadError
            | DiskForm::NoSpace => Targets::Minority,
            DiskForm::Slow => Targets::All,
            DiskForm::Swap => return Targets::Minority,
            DiskForm::BitRot
            | DiskForm::Truncation
            | DiskForm::LyingSync
            | DiskForm::LostWrite
            | DiskForm::MisdirectedWrite
            | DiskForm::StaleRead
            | DiskForm::Rollback
            | DiskForm::Wipe => Targets::Follower,
        };
        match random.below(3) {
            0 => Targets::One,
            1 => Targets::Leader,
            _ => several,
        }
    }
}
