//! Configurations: the points of a search.

use std::ops::Range;

use super::Exhausted;
use super::meter::{Meter, bytes};

/// Number of bits in a word of marks.
pub(super) const BITS: usize = u64::BITS as usize;

/// Layout of the marks of a configuration, in words.
///
/// The marks are bitsets over *slots*. An item is an operation with an end. It has a slot only
/// while it is open, so the number of marks depends on how many items are open at a time, not on
/// the length of the history. Each kind of item fills whole words: first *mutators*, which are
/// neither pure nor blind; then *pure* items, which change no state; then *blind* items, which are
/// legal in every state and overwrite it. These words mark *placed* items. The words after them
/// mark *absorbed* items: blind items that may have taken effect just before another blind
/// operation, which hides their effect.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Layout {
    pub mutators: usize,
    pub pure: usize,
    pub blind: usize,
}

impl Layout {
    /// Number of words with marks of placed items.
    pub(super) const fn slots(self) -> usize {
        self.mutators + self.pure + self.blind
    }

    /// Number of words with marks of placed and of absorbed items.
    pub(super) const fn words(self) -> usize {
        self.slots() + self.blind
    }

    /// Words of the pure items.
    pub(super) const fn pure_words(self) -> Range<usize> {
        self.mutators..self.mutators + self.pure
    }

    /// Words of the blind items, as placed.
    pub(super) const fn blind_words(self) -> Range<usize> {
        self.mutators + self.pure..self.slots()
    }
}

/// The part of a configuration that has a fixed size.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Head {
    /// Number of events passed.
    pub event: u32,
    /// Number of the state in `States`.
    pub state: u32,
    /// Crashed operations used, as the number of a multiset in `CrashCounts`.
    pub used: u32,
    /// As `used`, but only for the classes that the search counts (**J5**).
    pub counted: u32,
    /// Number of crashed operations used.
    pub crashed: u32,
    /// Last step that led to this configuration, as its number in the trail.
    pub tip: u32,
    /// Whether the last step was a blind operation and no pure item was placed after it.
    pub is_unobserved: bool,
    /// Whether more crashed operations of a class were used than had begun by then.
    pub is_overused: bool,
}

/// A configuration: events passed, state, and items placed.
#[derive(Clone, Debug, Default)]
pub(super) struct Configuration {
    pub head: Head,
    /// Open items that were placed or absorbed, as bits in the order of [`Layout`].
    pub marks: Vec<u64>,
}

impl Configuration {
    /// Copies another configuration of the same search, without allocating.
    pub(super) fn copy_from(&mut self, other: &Configuration) {
        self.head = other.head;
        self.marks.copy_from_slice(&other.marks);
    }

    /// Whether the item with this slot was placed.
    #[inline]
    pub(super) fn is_placed(&self, slot: u32) -> bool {
        self.marks[slot as usize / BITS] & bit(slot) != 0
    }

    #[inline]
    pub(super) fn place(&mut self, slot: u32) {
        self.marks[slot as usize / BITS] |= bit(slot);
    }

    /// Removes the mark of a placed item.
    pub(super) fn lift(&mut self, slot: u32) {
        self.marks[slot as usize / BITS] &= !bit(slot);
    }

    /// Whether the blind item with this slot was absorbed.
    pub(super) fn is_absorbed(&self, slot: u32, layout: Layout) -> bool {
        self.marks[slot as usize / BITS + layout.blind] & bit(slot) != 0
    }

    /// Removes the mark of an absorbed item.
    pub(super) fn unabsorb(&mut self, slot: u32, layout: Layout) {
        self.marks[slot as usize / BITS + layout.blind] &= !bit(slot);
    }

    /// Number of marks: open items placed, plus open items absorbed.
    pub(super) fn settled(&self) -> u32 {
        self.marks.iter().map(|word| word.count_ones()).sum()
    }
}

/// Bit of a slot in its word.
pub(super) const fn bit(slot: u32) -> u64 {
    1 << (slot as usize % BITS)
}

/// Slots of the bits that are set in a word.
pub(super) fn slots(word: usize, mut bits: u64) -> impl Iterator<Item = u32> {
    std::iter::from_fn(move || {
        let bit = (bits != 0).then(|| bits.trailing_zeros())?;
        bits &= bits - 1;
        Some((word * BITS) as u32 + bit)
    })
}

/// A list of configurations, stored in two blocks of memory.
#[derive(Default)]
pub(super) struct ConfigurationList {
    pub heads: Vec<Head>,
    marks: Vec<u64>,
}

impl ConfigurationList {
    pub(super) const fn len(&self) -> usize {
        self.heads.len()
    }

    pub(super) fn push(
        &mut self,
        configuration: &Configuration,
        meter: &mut Meter<'_>,
    ) -> Result<(), Exhausted> {
        meter.extend(&mut self.marks, &configuration.marks)?;
        meter.push(&mut self.heads, configuration.head)
    }

    /// Copies the configuration at a position into an existing one.
    #[inline]
    pub(super) fn load(&self, at: usize, into: &mut Configuration) {
        into.head = self.heads[at];
        let words = into.marks.len();
        into.marks.copy_from_slice(&self.marks[at * words..(at + 1) * words]);
    }

    /// Keeps the first `count` configurations.
    pub(super) fn truncate(&mut self, count: usize) {
        if count < self.heads.len() {
            self.marks.truncate(self.marks.len() / self.heads.len() * count);
            self.heads.truncate(count);
        }
    }

    pub(super) const fn bytes(&self) -> usize {
        bytes(&self.heads) + bytes(&self.marks)
    }
}
