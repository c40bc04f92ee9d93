//! Simulated file: cached and durable content.

use std::collections::BTreeMap;

use tribunal_history::Random;

use super::device::{BLOCK_BYTES, Block, DeviceFile, extend};
use super::failpoint::SyncFailure;

/// Simulated file.
///
/// Files only grow at the end and get truncated, so the unsynced part is always the end of the
/// file, from `clean` on.
#[derive(Clone, Debug, Default)]
pub(super) struct SimFile {
    /// Content that reads return.
    pub(super) cache: Vec<u8>,
    /// Offset of the first unsynced byte.
    pub(super) clean: usize,
    pub(super) device: DeviceFile,
    /// Blocks that are marked clean but differ on the device. If the unsynced part begins within
    /// such a block, the next sync writes the whole block.
    pub(super) mismatches: BTreeMap<usize, Mismatch>,
    /// True if the next sync must fail again.
    pub(super) report_again: bool,
    /// Length that a lying sync reported as durable.
    pub(super) claimed: usize,
    /// Length on the device before the last sync that extended the file.
    pub(super) settled: usize,
    /// Offsets of bytes with flipped bits, with their original value, until they are written again.
    pub(super) flipped: BTreeMap<usize, u8>,
}

/// Reason why a block that is marked clean differs on the device.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mismatch {
    /// A sync failed and returned an error.
    FailedSync,
    /// A fault of the device that no error reported.
    Silent,
}

/// Block that a sync leaves out although it reports success.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Skip {
    /// Write all blocks.
    None,
    /// Do not write this block.
    Block(usize),
}

impl SimFile {
    /// File with the device's content, nothing unsynced.
    pub(super) fn cold(device: DeviceFile) -> SimFile {
        let (cache, len) = (device.load(), device.len());
        SimFile { cache, clean: len, device, settled: len, ..SimFile::default() }
    }

    pub(super) fn unsynced(&self) -> usize {
        self.cache.len() - self.clean
    }

    pub(super) fn is_dirty(&self) -> bool {
        self.unsynced() > 0 || self.cut_pending()
    }

    /// Returns true if the device does not have the latest truncation.
    pub(super) fn cut_pending(&self) -> bool {
        self.device.len() > self.clean
    }

    /// Blocks with unsynced bytes.
    pub(super) fn dirty_blocks(&self) -> std::ops::Range<usize> {
        match self.unsynced() {
            0 => 0..0,
            _ => self.clean / BLOCK_BYTES..DeviceFile::blocks_of(self.cache.len()),
        }
    }

    /// Cached bytes of a block; the last block of a file may be shorter.
    pub(super) fn page(&self, block: usize) -> &[u8] {
        let start = (block * BLOCK_BYTES).min(self.cache.len());
        &self.cache[start..(start + BLOCK_BYTES).min(self.cache.len())]
    }

    pub(super) fn append(&mut self, bytes: &[u8]) {
        extend(&mut self.cache, bytes);
    }

    pub(super) fn truncate(&mut self, len: usize) {
        if len >= self.cache.len() {
            return;
        }
        self.cache.truncate(len);
        self.clean = self.clean.min(len);
        self.claimed = self.claimed.min(len);
        self.settled = self.settled.min(len);
        self.mismatches.retain(|at, _| *at < DeviceFile::blocks_of(len));
        self.flipped.retain(|at, _| *at < len);
    }

    /// Writes the unsynced part to the device, except the block to skip. Returns the length of the
    /// unsynced part.
    pub(super) fn flush(&mut self, skip: Skip) -> usize {
        let len = self.cache.len();
        if !self.is_dirty() {
            return 0;
        }
        if len > self.device.len() {
            self.settled = self.device.len();
        }
        let mut from = self.clean;
        if !self.mismatches.is_empty() && self.mismatches.contains_key(&(from / BLOCK_BYTES)) {
            from -= from % BLOCK_BYTES;
        }
        let first = from / BLOCK_BYTES;
        for block in first..DeviceFile::blocks_of(len) {
            if skip == Skip::Block(block) {
                self.mismatches.insert(block, Mismatch::Silent);
                continue;
            }
            let start = if block == first { from % BLOCK_BYTES } else { 0 };
            let end = ((block + 1) * BLOCK_BYTES).min(len);
            self.device.put(block, start, &self.cache[block * BLOCK_BYTES + start..end]);
            if !self.mismatches.is_empty() {
                self.mismatches.remove(&block);
            }
        }
        match skip {
            Skip::Block(block) if block == len / BLOCK_BYTES => self.device.set_len(len),
            _ => self.device.resize(len),
        }
        self.clean = len;
        self.claimed = 0;
        if !self.flipped.is_empty() {
            self.flipped.retain(|at, _| *at < from);
        }
        len - from
    }

    /// Restores bytes with flipped bits, unless they were written again after the flip. Returns the
    /// number of restored bytes.
    pub(super) fn repair(&mut self) -> u64 {
        let mut repaired = 0;
        for (offset, was) in std::mem::take(&mut self.flipped) {
            if offset < self.device.len() && self.device.byte(offset) != was {
                self.device.flip(offset, self.device.byte(offset) ^ was);
                self.reread(offset / BLOCK_BYTES);
                repaired += 1;
            }
        }
        repaired
    }

    /// Applies a failed sync: marks the unsynced part as clean, or on Btrfs replaces it by the
    /// device's content.
    pub(super) fn fail_sync(&mut self, failure: SyncFailure) {
        if failure == SyncFailure::Btrfs {
            self.revert();
            return;
        }
        for block in self.dirty_blocks() {
            self.mismatches.entry(block).or_insert(Mismatch::FailedSync);
        }
        if self.cut_pending() {
            self.device.set_len(self.clean);
        }
        self.clean = self.cache.len();
        self.claimed = 0;
        if failure == SyncFailure::Ext4 {
            self.device.set_len(self.clean);
        }
    }

    /// Replaces the unsynced part by the device's content.
    fn revert(&mut self) {
        self.cache.truncate(self.clean);
        let (from, to) = (self.clean, self.device.len());
        for block in from / BLOCK_BYTES..DeviceFile::blocks_of(to.max(from)) {
            let (start, end) = (block * BLOCK_BYTES, ((block + 1) * BLOCK_BYTES).min(to));
            let content = self.device.block(block);
            let cached = self.cache.len();
            if cached < end {
                self.cache.extend_from_slice(&content[cached - start..end - start]);
            }
        }
        self.clean = self.cache.len();
        self.claimed = 0;
    }

    /// Copies a block that changed on the device to the cache, unless the block is unsynced.
    pub(super) fn reread(&mut self, block: usize) {
        if self.dirty_blocks().contains(&block) {
            self.mismatches.insert(block, Mismatch::Silent);
            return;
        }
        self.mismatches.remove(&block);
        let content: Block = self.device.block(block);
        let start = (block * BLOCK_BYTES).min(self.cache.len());
        let end = (start + BLOCK_BYTES).min(self.cache.len());
        self.cache[start..end].copy_from_slice(&content[..end - start]);
    }

    /// Records that a block changed on the device while the cache still contains the old content.
    pub(super) fn changed_below(&mut self, block: usize) {
        if block < DeviceFile::blocks_of(self.cache.len()) {
            self.mismatches.insert(block, Mismatch::Silent);
        }
    }

    /// Cached block, padded with zeros after the end of the file.
    pub(super) fn whole_page(&self, block: usize) -> Block {
        let mut whole = [0; BLOCK_BYTES];
        let page = self.page(block);
        whole[..page.len()].copy_from_slice(page);
        whole
    }

    /// Clean blocks of which the device has a previous version.
    pub(super) fn stale_blocks(&self) -> std::ops::Range<usize> {
        let all = self.device.stored_blocks().min(DeviceFile::blocks_of(self.cache.len()));
        let dirty = self.dirty_blocks();
        0..if dirty.is_empty() { all } else { all.min(dirty.start) }
    }

    /// Content with the previous version of one random clean block.
    pub(super) fn read_stale(&self, random: &mut Random) -> Vec<u8> {
        let mut bytes = self.cache.clone();
        let blocks = self.stale_blocks().len() as u64;
        let block = random.below(blocks.max(1)) as usize;
        if let Some(before) = self.device.block_before(block) {
            let start = block * BLOCK_BYTES;
            let end = (start + BLOCK_BYTES).min(bytes.len());
            bytes[start..end].copy_from_slice(&before[..end - start]);
        }
        bytes
    }

    /// Resets the cache to the device's content, as after a boot.
    pub(super) fn reload(&mut self) {
        let as_cached = self.mismatches.is_empty() && self.device.len() == self.cache.len();
        if !as_cached || self.is_dirty() {
            self.cache = self.device.load();
        }
        self.clean = self.cache.len();
        self.mismatches.clear();
        self.report_again = false;
        self.claimed = 0;
    }
}
