//! Durable content of a file: blocks, each with its previous version.

/// Unit of transfer between page cache and device, in bytes.
pub const BLOCK_BYTES: usize = 4096;
/// Unit that a device writes atomically, in bytes.
pub const SECTOR_BYTES: usize = 512;

pub(super) type Block = [u8; BLOCK_BYTES];

/// Durable content of a file.
///
/// Bytes after the length are zero, also within the last block. Blocks that were never written read
/// as zeros.
#[derive(Clone, Debug, Default)]
pub(super) struct DeviceFile {
    len: usize,
    /// Content from the first block on; zeros follow. Most files are far shorter than a block.
    bytes: Vec<u8>,
    /// Previous version of each block, up to the last written one.
    before: Vec<Before>,
}

/// Content that the last write to a block replaced: the bytes `old` from offset `from` on, then
/// zeros.
#[derive(Clone, Debug, Default)]
struct Before {
    from: u16,
    old: Box<[u8]>,
}

impl DeviceFile {
    pub(super) const fn len(&self) -> usize {
        self.len
    }

    /// Number of blocks for a file of this length.
    pub(super) const fn blocks_of(len: usize) -> usize {
        len.div_ceil(BLOCK_BYTES)
    }

    /// Number of stored blocks, including unwritten ones before the last written block.
    pub(super) fn stored_blocks(&self) -> usize {
        self.before.len()
    }

    /// Whole content of the file.
    pub(super) fn load(&self) -> Vec<u8> {
        let mut bytes = self.stored(0, self.len).to_vec();
        bytes.resize(self.len, 0);
        bytes
    }

    /// Content of a block; zeros if it was never written.
    pub(super) fn block(&self, index: usize) -> Block {
        let stored = self.stored(index * BLOCK_BYTES, (index + 1) * BLOCK_BYTES);
        let mut block = [0; BLOCK_BYTES];
        block[..stored.len()].copy_from_slice(stored);
        block
    }

    /// Content of a block before its last write; `None` if it was never written.
    pub(super) fn block_before(&self, index: usize) -> Option<Block> {
        let before = self.before.get(index)?;
        let mut block = self.block(index);
        let (_, rest) = block.split_at_mut(usize::from(before.from));
        let (old, zeros) = rest.split_at_mut(before.old.len());
        old.copy_from_slice(&before.old);
        zeros.fill(0);
        Some(block)
    }

    /// Writes `bytes` into a block from offset `start` on and fills the rest with zeros. Does not
    /// change the length.
    pub(super) fn put(&mut self, index: usize, start: usize, bytes: &[u8]) {
        let first = index * BLOCK_BYTES;
        let (from, valid) = (first + start, first + self.valid_bytes(index));
        let old = self.stored(from, valid).into();
        self.store_block(index);
        if from == self.bytes.len() {
            extend(&mut self.bytes, bytes);
        } else {
            let end = from + bytes.len();
            self.bytes.resize(self.bytes.len().max(end).max(valid), 0);
            self.bytes[from..end].copy_from_slice(bytes);
            self.bytes[end..valid.max(end)].fill(0);
        }
        self.before[index] = Before { from: start as u16, old };
    }

    /// Replaces a block by the block of a misdirected write. Does not change the length.
    pub(super) fn overwrite(&mut self, index: usize, page: &Block) {
        let valid = self.valid_bytes(index);
        self.put(index, 0, &page[..valid]);
    }

    /// Single byte; zero if it was never written.
    pub(super) fn byte(&self, offset: usize) -> u8 {
        self.bytes.get(offset).copied().unwrap_or(0)
    }

    /// Inverts the bits of `mask` in one byte.
    pub(super) fn flip(&mut self, offset: usize, mask: u8) {
        self.store_block(offset / BLOCK_BYTES);
        self.bytes.resize(self.bytes.len().max(offset + 1), 0);
        self.bytes[offset] ^= mask;
    }

    /// Truncates or extends the content; added bytes are zero.
    pub(super) fn set_len(&mut self, len: usize) {
        let tail = len % BLOCK_BYTES;
        if len < self.len && tail > 0 && len / BLOCK_BYTES < self.stored_blocks() {
            self.put(len / BLOCK_BYTES, tail, &[]);
        }
        self.resize(len);
    }

    /// Like [`DeviceFile::set_len`], for a caller that has already written the end of the last
    /// block.
    pub(super) fn resize(&mut self, len: usize) {
        let kept = DeviceFile::blocks_of(len);
        self.bytes.truncate(kept * BLOCK_BYTES);
        self.before.truncate(kept);
        self.len = len;
    }

    /// Copy without the previous versions.
    pub(super) fn without_history(&self) -> DeviceFile {
        let before = vec![Before::default(); self.stored_blocks()];
        DeviceFile { len: self.len, bytes: self.bytes.clone(), before }
    }

    /// Number of bytes of the block that belong to the file.
    fn valid_bytes(&self, index: usize) -> usize {
        self.len.saturating_sub(index * BLOCK_BYTES).min(BLOCK_BYTES)
    }

    /// Content between two offsets, without the zeros that are not stored.
    fn stored(&self, from: usize, to: usize) -> &[u8] {
        self.bytes.get(from..to.min(self.bytes.len())).unwrap_or_default()
    }

    fn store_block(&mut self, index: usize) {
        if index >= self.before.len() {
            self.before.resize_with(index + 1, Before::default);
        }
    }
}

/// Appends to the content of a file. Reserves a sector at first, so a small file never moves.
pub(super) fn extend(content: &mut Vec<u8>, bytes: &[u8]) {
    if content.capacity() == 0 {
        content.reserve(bytes.len().max(SECTOR_BYTES));
    }
    content.extend_from_slice(bytes);
}
