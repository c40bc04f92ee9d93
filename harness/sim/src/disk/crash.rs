//! Data that survives a crash.

use tribunal_history::Random;

use super::device::{BLOCK_BYTES, DeviceFile, SECTOR_BYTES};
use super::file::{Mismatch, SimFile};
use super::{DiskCounts, FaultKind, SimDisk};

/// Extent of a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum CrashMode {
    /// Only the process ends. The page cache survives, including unsynced data.
    Kill,
    /// Power cut that loses all unsynced data.
    LoseUnsynced,
    /// Power cut that keeps any subset of the unsynced blocks, a prefix of the name changes, and
    /// for each file a length between the old and the new length.
    Subset,
    /// Like [`CrashMode::Subset`], but some blocks keep only some of their sectors.
    Torn,
}

/// Extent of a crash, and the amounts of data that it kept and lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct CrashReport {
    /// Extent of the crash.
    pub mode: CrashMode,
    /// Unsynced bytes before the crash.
    pub unsynced_bytes: u64,
    /// Unsynced blocks that the device contains completely.
    pub blocks_kept: u64,
    /// Unsynced blocks that are completely lost.
    pub blocks_lost: u64,
    /// Unsynced blocks of which only some sectors survived.
    pub blocks_torn: u64,
    /// Lost creations, renames and removals of files.
    pub names_lost: u64,
    /// Lost blocks and name changes that a sync had reported as durable. Nonzero only after an
    /// injected fault.
    pub acknowledged_lost: u64,
    /// Blocks that a failed sync did not write but the page cache still shows. Nonzero only after
    /// [`CrashMode::Kill`].
    pub blocks_shown_unwritten: u64,
}

/// Outcome for one unsynced block.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fate {
    Kept,
    Lost,
    Torn,
}

impl SimDisk {
    /// Ends the process or cuts the power, and reports the lost data. Also restarts a machine that
    /// crashed at an operation planned by [`SimDisk::crash_at`]. Waiting failpoints, the capacity
    /// and planned crash points stay in force.
    ///
    /// Takes time in proportion to the changed blocks, and copies each file with changes.
    pub fn crash(&mut self, random: &mut Random, mode: CrashMode) -> CrashReport {
        self.crashed = None;
        self.counts = DiskCounts::default();
        let mut report = CrashReport {
            mode,
            unsynced_bytes: self.unsynced(),
            blocks_kept: 0,
            blocks_lost: 0,
            blocks_torn: 0,
            names_lost: 0,
            acknowledged_lost: 0,
            blocks_shown_unwritten: 0,
        };
        if mode == CrashMode::Kill {
            self.kill(&mut report);
        } else {
            self.cut_power(random, &mut report);
        }
        self.last_crash = Some(report);
        report
    }

    fn kill(&mut self, report: &mut CrashReport) {
        let mismatches = self.files.values().flat_map(|file| file.mismatches.values());
        let shown = mismatches.filter(|mismatch| **mismatch == Mismatch::FailedSync).count() as u64;
        report.blocks_shown_unwritten = shown;
        if shown > 0 {
            self.log(FaultKind::WarmRestart, shown);
        }
    }

    fn cut_power(&mut self, random: &mut Random, report: &mut CrashReport) {
        self.read_only = false;
        let changes = self.names.unsynced() as u64;
        let kept = match report.mode {
            CrashMode::LoseUnsynced => 0,
            _ => random.below(changes + 1),
        };
        report.names_lost = changes - kept;
        report.acknowledged_lost += self.names.crash(kept as usize) as u64;
        let reachable = self.names.reachable();
        self.files.retain(|id, file| {
            let named = reachable.contains(id);
            if !named {
                report.blocks_lost += file.dirty_blocks().len() as u64;
            }
            named
        });
        // Probability of keeping a block, in quarters: drawn once per crash, so that crashes that
        // keep all or no blocks are common for any number of blocks.
        let quarters = match report.mode {
            CrashMode::LoseUnsynced => 0,
            _ => random.below(5),
        };
        for file in self.files.values_mut() {
            file.cut_power(random, quarters, report);
        }
        self.used = self.files.values().map(|file| file.cache.len() as u64).sum();
        let lost = report.blocks_lost + report.blocks_torn;
        if lost + report.names_lost > 0 {
            self.log(FaultKind::PowerCut, lost);
        }
    }
}

impl SimFile {
    fn cut_power(&mut self, random: &mut Random, quarters: u64, report: &mut CrashReport) {
        let dirty = self.dirty_blocks();
        if report.mode == CrashMode::LoseUnsynced {
            report.blocks_lost += dirty.len() as u64;
            report.acknowledged_lost += self.lost_acknowledged_blocks(|_| true);
        } else if self.is_dirty() {
            let len = self.draw_len_after_crash(random);
            let mut lost = Vec::new();
            for block in dirty {
                let fate = match len.saturating_sub(block * BLOCK_BYTES).min(BLOCK_BYTES) {
                    0 => Fate::Lost,
                    within => {
                        self.write_surviving_part(block, within, random, (quarters, report.mode))
                    }
                };
                match fate {
                    Fate::Kept => report.blocks_kept += 1,
                    Fate::Lost => report.blocks_lost += 1,
                    Fate::Torn => report.blocks_torn += 1,
                }
                if fate != Fate::Kept {
                    lost.push(block);
                }
            }
            report.acknowledged_lost +=
                self.lost_acknowledged_blocks(|block| lost.contains(&block));
            self.device.resize(len);
        } else {
            report.acknowledged_lost += self.lost_acknowledged_blocks(|_| true);
        }
        self.reload();
        self.settled = self.settled.min(self.cache.len());
    }

    /// Number of lost blocks that a sync had reported as durable. `lost` returns whether
    /// the crash lost an unsynced block.
    fn lost_acknowledged_blocks(&self, lost: impl Fn(usize) -> bool) -> u64 {
        let dirty = self.dirty_blocks();
        let silent = self.mismatches.iter().filter(|(block, mismatch)| {
            **mismatch == Mismatch::Silent && (!dirty.contains(block) || lost(**block))
        });
        let lied = self.clean / BLOCK_BYTES..DeviceFile::blocks_of(self.claimed);
        let claimed = lied.filter(|block| !self.mismatches.contains_key(block) && lost(*block));
        (silent.count() + claimed.count()) as u64
    }

    /// Draws the file length after a crash. If an unsynced truncation survives, applies it to the
    /// device.
    fn draw_len_after_crash(&mut self, random: &mut Random) -> usize {
        let durable = self.device.len();
        if self.cut_pending() {
            if random.chance(1, 2) {
                return durable;
            }
            self.device.set_len(self.clean);
        }
        let (low, high) = (self.device.len() as u64, self.cache.len() as u64);
        let len = match random.below(4) {
            0 => low,
            1 => random.between(low, high),
            _ => high,
        };
        len as usize
    }

    /// Draws the outcome for one unsynced block and writes the surviving part to the device. Only
    /// the first `within` bytes of the block belong to the file.
    fn write_surviving_part(
        &mut self,
        block: usize,
        within: usize,
        random: &mut Random,
        (quarters, mode): (u64, CrashMode),
    ) -> Fate {
        if !random.chance(quarters, 4) {
            return Fate::Lost;
        }
        let page = self.whole_page(block);
        if mode == CrashMode::Subset || random.chance(1, 2) {
            self.device.put(block, 0, &page[..within]);
            return Fate::Kept;
        }
        let first = block * BLOCK_BYTES;
        let mut merged = self.device.block(block);
        let (mut written, mut left) = (0, 0);
        for start in (0..BLOCK_BYTES).step_by(SECTOR_BYTES) {
            let end = start + SECTOR_BYTES;
            let unsynced = first + end > self.clean && first + start < self.cache.len();
            if random.chance(1, 2) {
                merged[start..end].copy_from_slice(&page[start..end]);
                written += u32::from(unsynced);
            } else {
                left += u32::from(unsynced);
            }
        }
        self.device.put(block, 0, &merged[..within]);
        match (written, left) {
            (_, 0) => Fate::Kept,
            (0, _) => Fate::Lost,
            _ => Fate::Torn,
        }
    }
}
