//! The operations that are open at an event.

use super::configuration::{BITS, bit};
use super::timeline::{Event, Timeline};

/// The items open at a position of the timeline, and the crashed operations begun before it. A
/// window moves in both directions, one event at a time: a search mostly moves forward, or back
/// over events it has just passed.
pub(super) struct Window {
    /// Number of events passed.
    at: usize,
    /// Item to which each slot belongs; valid only for slots in `open`.
    holders: Vec<u32>,
    /// Slots of the open items, as marks.
    open: Vec<u64>,
    /// For each class, the number of members that have begun.
    begun: Vec<u32>,
}

impl Window {
    /// A window before the first event.
    pub(super) fn new(timeline: &Timeline) -> Window {
        let words = timeline.layout.slots();
        Window {
            at: 0,
            holders: vec![0; words * BITS],
            open: vec![0; words],
            begun: vec![0; timeline.classes.len()],
        }
    }

    /// Number of bytes that a window over this timeline occupies.
    pub(super) const fn bytes(timeline: &Timeline) -> usize {
        let words = timeline.layout.slots();
        words * (BITS * size_of::<u32>() + size_of::<u64>()) + timeline.classes.len() * 4
    }

    /// Moves to the position at which `event` events have passed.
    pub(super) fn seek(&mut self, timeline: &Timeline, event: u32) {
        let event = event as usize;
        while self.at < event {
            match timeline.events[self.at] {
                Event::Begin(item) => self.open(timeline, item),
                Event::End(item) => self.close(timeline, item),
                Event::Crash(class) => self.begun[class as usize] += 1,
            }
            self.at += 1;
        }
        while self.at > event {
            self.at -= 1;
            match timeline.events[self.at] {
                Event::Begin(item) => self.close(timeline, item),
                Event::End(item) => self.open(timeline, item),
                Event::Crash(class) => self.begun[class as usize] -= 1,
            }
        }
    }

    /// Open item to which this slot belongs.
    #[inline]
    pub(super) fn holder(&self, slot: u32) -> u32 {
        self.holders[slot as usize]
    }

    /// Slots of the open items in a word of marks.
    #[inline]
    pub(super) fn open_slots(&self, word: usize) -> u64 {
        self.open[word]
    }

    /// Number of members of a class that have begun.
    pub(super) fn begun(&self, class: u32) -> u32 {
        self.begun[class as usize]
    }

    #[inline]
    fn open(&mut self, timeline: &Timeline, item: u32) {
        let slot = timeline.items[item as usize].slot;
        self.holders[slot as usize] = item;
        self.open[slot as usize / BITS] |= bit(slot);
    }

    #[inline]
    fn close(&mut self, timeline: &Timeline, item: u32) {
        let slot = timeline.items[item as usize].slot;
        self.open[slot as usize / BITS] &= !bit(slot);
    }
}
