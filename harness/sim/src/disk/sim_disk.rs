use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use tribunal_history::{NodeId, Random, Seed};
use tribunal_nodes::DiskOperation;

use super::device::{BLOCK_BYTES, DeviceFile};
use super::failpoint::{Failpoint, InjectedFault};
use super::file::SimFile;
use super::names::{FileId, Names};
use super::triggered_fault::TriggeredLog;
use super::{CrashReport, DiskCounts, FaultKind, TriggeredFault};

/// Simulated disk: page cache, device and faults.
///
/// The store uses the disk through the trait [`tribunal_nodes::Disk`]; the driver injects faults
/// through the other methods. `Arc<Mutex<SimDisk>>` implements the trait too, so that store and
/// driver can share one disk. The disk has no separate state for a machine that is off: between a
/// crash and the next operation, the driver treats the machine as off.
#[derive(Clone, Debug, Default)]
pub struct SimDisk {
    pub(super) files: BTreeMap<FileId, SimFile>,
    pub(super) names: Names,
    pub(super) next_file: FileId,
    /// Total size of all files, for the capacity limit.
    pub(super) used: u64,
    /// True after a failed sync, which can change the size of a file without a change of `used`.
    pub(super) must_count_used: bool,
    pub(super) capacity: Option<u64>,
    pub(super) counts: DiskCounts,
    /// Number of operations so far.
    pub(super) ordinal: u64,
    failpoints: Vec<Failpoint>,
    /// Operations left until a planned crash, for writes and for syncs; 0 without a planned crash.
    pub(super) crash_at: [u64; 2],
    /// Kind of operation at which the machine crashed.
    pub(super) crashed: Option<CrashPoint>,
    pub(super) read_only: bool,
    triggered: TriggeredLog,
    /// Node that owns the disk.
    pub(super) owner: Option<NodeId>,
    pub(super) last_crash: Option<CrashReport>,
}

/// Kind of operation at which a machine can crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum CrashPoint {
    /// An append, truncation, rename or removal. The cache contains its effect.
    Write,
    /// A sync of a file or the directory. The crash decides which part is durable.
    Sync,
}

/// Facts about a file, read without a disk operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct FileFacts<'a> {
    /// Name of the file.
    pub name: &'a str,
    /// Length that reads return.
    pub len: u64,
    /// Length on the device.
    pub durable_len: u64,
    /// Length on the device before the last sync that extended the file; after a rename, the whole
    /// length. Later durable data proves that this part was once complete. Damage to this part is
    /// [`FaultKind::BitRot`], damage after it [`FaultKind::TailRot`].
    pub settled_len: u64,
}

impl SimDisk {
    /// Empty disk without a capacity limit.
    pub fn new() -> SimDisk {
        SimDisk::default()
    }

    /// Limits the total size of all files, including removed files that a crash could restore. An
    /// append beyond the limit writes the part that fits and fails with `ENOSPC`. `None` removes
    /// the limit.
    pub const fn set_capacity(&mut self, bytes: Option<u64>) {
        self.capacity = bytes;
    }

    /// Node that owns the disk, as an owner file on the disk would state; `None` for a new disk.
    pub const fn owner(&self) -> Option<NodeId> {
        self.owner
    }

    /// Sets the owner.
    pub const fn set_owner(&mut self, node: NodeId) {
        self.owner = Some(node);
    }

    /// Total size of all files in bytes.
    pub const fn used(&self) -> u64 {
        self.used
    }

    /// Adds a failpoint. If several failpoints apply to an operation, only the one added first
    /// affects it.
    pub fn arm(&mut self, failpoint: Failpoint) {
        self.failpoints.push(failpoint);
    }

    /// Removes all failpoints.
    #[cfg(test)]
    pub(super) fn disarm(&mut self) {
        self.failpoints.clear();
    }

    /// Removes the failpoints with this key.
    pub fn disarm_key(&mut self, key: Seed) {
        self.failpoints.retain(|failpoint| failpoint.key != key);
    }

    /// Failpoints that still wait for an operation.
    pub fn failpoints(&self) -> &[Failpoint] {
        &self.failpoints
    }

    /// Crashes the machine at the `number`-th operation of this kind from now, counted from 1. That
    /// operation and all later ones fail until [`SimDisk::crash`]. 0 cancels the plan. Each kind
    /// has its own counter.
    pub const fn crash_at(&mut self, point: CrashPoint, number: u64) {
        self.crash_at[point as usize] = number;
    }

    /// Returns true if the machine crashed during an operation and waits for [`SimDisk::crash`].
    pub const fn is_crashed(&self) -> bool {
        self.crashed.is_some()
    }

    /// Kind of operation at which the machine crashed, until [`SimDisk::crash`].
    pub const fn crash_point(&self) -> Option<CrashPoint> {
        self.crashed
    }

    /// Numbers of operations since the last crash.
    pub const fn counts(&self) -> DiskCounts {
        self.counts
    }

    /// Unsynced bytes of all named files.
    pub fn unsynced(&self) -> u64 {
        let shown = self.names.shown().values();
        shown.filter_map(|file| self.files.get(file)).map(|file| file.unsynced() as u64).sum()
    }

    /// Report of the last crash.
    pub const fn last_crash(&self) -> Option<CrashReport> {
        self.last_crash
    }

    /// Faults that took effect since the last [`SimDisk::take_triggered`], in order; at most the
    /// first [`super::TRIGGERED_MAX`].
    pub fn triggered(&self) -> &[TriggeredFault] {
        &self.triggered.entries
    }

    /// Removes and returns the entries of [`SimDisk::triggered`].
    pub fn take_triggered(&mut self) -> Vec<TriggeredFault> {
        std::mem::take(&mut self.triggered.entries)
    }

    /// Number of faults that took effect so far.
    pub const fn triggered_total(&self) -> u64 {
        self.triggered.total
    }

    /// Facts about all files, in order of their names. Does not count as a disk operation.
    pub fn files(&self) -> impl Iterator<Item = FileFacts<'_>> {
        self.names.shown().iter().filter_map(|(name, file)| {
            let file = self.files.get(file)?;
            Some(FileFacts {
                name,
                len: file.cache.len() as u64,
                durable_len: file.device.len() as u64,
                settled_len: file.settled.min(file.device.len()) as u64,
            })
        })
    }

    /// Flips up to `bits` different bits of a file's durable content within `region`, and drops the
    /// affected clean blocks from the cache. Returns the number of flipped bits: 0 if the file or
    /// the region does not exist. The next sync repairs an affected unsynced block.
    pub fn rot(&mut self, name: &str, region: Range<u64>, bits: u64, random: &mut Random) -> u64 {
        let Some(file) = self.names.find(name).and_then(|file| self.files.get_mut(&file)) else {
            return 0;
        };
        let region = region.start..region.end.min(file.device.len() as u64);
        if region.is_empty() {
            return 0;
        }
        let (first, count) = (region.start * 8, (region.end - region.start) * 8);
        let mut chosen = BTreeSet::new();
        while (chosen.len() as u64) < bits.min(count) {
            chosen.insert(first + random.below(count));
        }
        for bit in &chosen {
            let offset = (bit / 8) as usize;
            file.flipped.entry(offset).or_insert_with(|| file.device.byte(offset));
            file.device.flip(offset, 1 << (bit % 8));
            file.reread((bit / 8) as usize / BLOCK_BYTES);
        }
        let tail = chosen.last().is_some_and(|bit| bit / 8 >= file.settled as u64);
        let kind = if tail { FaultKind::TailRot } else { FaultKind::BitRot };
        self.log(kind, chosen.len() as u64);
        chosen.len() as u64
    }

    /// Restores all bytes with flipped bits, unless they were written again after the flip, as a
    /// repair from a second copy does. Returns the number of restored bytes.
    pub fn repair(&mut self) -> u64 {
        self.files.values_mut().map(SimFile::repair).sum()
    }

    pub(super) fn log(&mut self, kind: FaultKind, amount: u64) {
        self.triggered.push(TriggeredFault { operation: self.ordinal, kind, amount });
    }

    pub(super) fn file_or_new(&mut self, name: &str) -> &mut SimFile {
        let file = self.names.find(name).unwrap_or_else(|| {
            self.next_file += 1;
            self.names.create(name, self.next_file);
            self.next_file
        });
        self.files.entry(file).or_default()
    }

    /// Makes the names durable, and deletes the files that no crash can then bring back.
    pub(super) fn sync_names(&mut self) {
        self.names.sync(|file| {
            let freed = self.files.remove(&file).map_or(0, |file| file.cache.len() as u64);
            self.used = self.used.saturating_sub(freed);
        });
        if std::mem::take(&mut self.must_count_used) {
            self.used = self.files.values().map(|file| file.cache.len() as u64).sum();
        }
    }

    /// Fault that a failpoint injects into this operation, with the source of its random choices.
    /// Counts the operation for every matching failpoint.
    #[inline]
    pub(super) fn injected(
        &mut self,
        operation: DiskOperation,
        file: Option<&str>,
    ) -> Option<(InjectedFault, Random)> {
        if self.failpoints.is_empty() { None } else { self.trigger(operation, file) }
    }

    fn trigger(
        &mut self,
        operation: DiskOperation,
        file: Option<&str>,
    ) -> Option<(InjectedFault, Random)> {
        let has_block = file.is_some_and(|name| self.has_target(operation, name));
        let mut triggered = None;
        for failpoint in &mut self.failpoints {
            let needs_block = matches!(
                failpoint.injected,
                InjectedFault::StaleRead
                    | InjectedFault::LostWrite
                    | InjectedFault::MisdirectedWrite
            );
            if !failpoint.matches(operation, file) || (needs_block && !has_block) {
                continue;
            }
            if failpoint.skip > 0 {
                failpoint.skip -= 1;
            } else if triggered.is_none() {
                failpoint.times =
                    failpoint.times.saturating_sub(u64::from(failpoint.times < u64::MAX));
                let key: Seed = failpoint.key.child_at("disk", self.ordinal);
                triggered = Some((failpoint.injected, key.random()));
            }
        }
        self.failpoints.retain(|failpoint| failpoint.times > 0);
        triggered
    }

    /// Returns true if the file has a block that a fault of a single block can affect.
    fn has_target(&self, operation: DiskOperation, name: &str) -> bool {
        let file = self.names.find(name).and_then(|file| self.files.get(&file));
        file.is_some_and(|file| match operation {
            DiskOperation::Read => !file.stale_blocks().is_empty(),
            _ => !file.dirty_blocks().is_empty(),
        })
    }

    /// Blocks that a misdirected write can replace: all blocks of named files on the device, except
    /// the unsynced blocks of the file being written.
    pub(super) fn victims(&self, writing: FileId) -> Vec<(FileId, usize)> {
        let named = self.names.shown().values().filter_map(|id| Some((*id, self.files.get(id)?)));
        named
            .flat_map(|(id, file)| {
                let blocks = 0..DeviceFile::blocks_of(file.device.len());
                let dirty = if id == writing { file.dirty_blocks() } else { 0..0 };
                blocks.filter(move |block| !dirty.contains(block)).map(move |block| (id, block))
            })
            .collect()
    }
}
