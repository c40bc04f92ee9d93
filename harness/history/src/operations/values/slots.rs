//! Hash table from the hash of a value to its position in [`Values`](crate::Values).

/// Number of slots of the first table.
const SLOTS_MIN: usize = 64;

/// Table with open addressing, at most three quarters full.
///
/// A slot has a hash in its upper half, and a position plus 1 in its lower half; 0 is an empty
/// slot. The highest bits of a hash choose its slot. So growing reads no value, and passes through
/// both tables from start to end.
#[derive(Clone, Default)]
pub(super) struct Slots {
    slots: Vec<u64>,
    filled: usize,
}

impl Slots {
    /// Positions of the values with this hash.
    #[inline(always)]
    pub(super) fn positions(&self, hash: u32) -> Positions<'_> {
        Positions { slots: &self.slots, at: self.first_slot(hash), hash }
    }

    /// Brings the slots of these hashes into the processor's cache.
    pub(super) fn fetch(&self, hashes: &[u32]) {
        let slots = hashes.iter().filter_map(|hash| self.slots.get(self.first_slot(*hash)));
        std::hint::black_box(slots.fold(0, |all, slot| all ^ slot));
    }

    /// Adds a position, which must be below 2³¹.
    #[inline]
    pub(super) fn add(&mut self, hash: u32, position: u32) {
        self.filled += 1;
        if self.slots.len() * 3 < self.filled * 4 {
            self.grow();
        }
        self.place(u64::from(hash) << 32 | u64::from(position + 1));
    }

    pub(super) fn clear(&mut self) {
        self.slots.fill(0);
        self.filled = 0;
    }

    /// Memory of the table in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.slots.capacity() * size_of::<u64>()
    }

    #[inline(always)]
    fn first_slot(&self, hash: u32) -> usize {
        ((u64::from(hash) * self.slots.len() as u64) >> 32) as usize
    }

    #[inline(always)]
    fn place(&mut self, slot: u64) {
        let mut at = self.first_slot((slot >> 32) as u32);
        while self.slots[at] != 0 {
            at = (at + 1) & (self.slots.len() - 1);
        }
        self.slots[at] = slot;
    }

    #[cold]
    fn grow(&mut self) {
        // Written and not zeroed by the allocator: a zero page that is read first faults twice.
        let size = (self.slots.len() * 2).max(SLOTS_MIN);
        let mut larger = Vec::with_capacity(size);
        larger.resize(size, std::hint::black_box(0));
        let old = std::mem::replace(&mut self.slots, larger);
        old.into_iter().filter(|slot| *slot != 0).for_each(|slot| self.place(slot));
    }
}

/// Iterator of [`Slots::positions`].
pub(super) struct Positions<'a> {
    slots: &'a [u64],
    at: usize,
    hash: u32,
}

impl Iterator for Positions<'_> {
    type Item = u32;

    #[inline(always)]
    fn next(&mut self) -> Option<u32> {
        loop {
            let slot = *self.slots.get(self.at)?;
            let position = (slot as u32).checked_sub(1)?;
            self.at = (self.at + 1) & (self.slots.len() - 1);
            if (slot >> 32) as u32 == self.hash {
                return Some(position);
            }
        }
    }
}
