//! Part of the log in memory: the entries after the last compaction.

use std::collections::VecDeque;

use super::{Entry, Position};
use crate::digest::chain;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Slot {
    entry: Entry,
    digest: u64,
}

/// Log whose first entries may be compacted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Log {
    /// Position of the last compacted entry.
    base: Position,
    slots: VecDeque<Slot>,
}

impl Log {
    /// Creates an empty log that continues after `base`.
    pub(crate) fn starting_at(base: Position) -> Log {
        Log { base, slots: VecDeque::new() }
    }

    /// Position of the last compacted entry.
    pub(crate) fn base(&self) -> Position {
        self.base
    }

    /// Position of the last entry.
    pub(crate) fn last(&self) -> Position {
        match self.slots.back() {
            None => self.base,
            Some(slot) => Position {
                index: self.base.index + self.slots.len() as u64,
                term: slot.entry.term,
                digest: slot.digest,
            },
        }
    }

    /// Entry at `index`; `None` if it was compacted or does not exist yet.
    pub(crate) fn entry(&self, index: u64) -> Option<&Entry> {
        self.slot(index).map(|slot| &slot.entry)
    }

    /// Position at `index`; `None` if the entry was compacted or does not exist yet. The position
    /// of the last compacted entry is still available.
    pub(crate) fn position(&self, index: u64) -> Option<Position> {
        if index == self.base.index {
            return Some(self.base);
        }
        let slot = self.slot(index)?;
        Some(Position { index, term: slot.entry.term, digest: slot.digest })
    }

    /// Term of the entry at `index`; available in the same cases as [`Log::position`].
    pub(crate) fn term(&self, index: u64) -> Option<u64> {
        self.position(index).map(|position| position.term)
    }

    /// First index of the consecutive entries up to `index` that have the same term as the entry at
    /// `index`.
    pub(crate) fn first_of_term_at(&self, index: u64) -> u64 {
        let term = self.term(index);
        let mut first = index;
        while first > self.base.index + 1 && self.term(first - 1) == term {
            first -= 1;
        }
        first
    }

    /// Last index, not above `index`, of an entry with this term.
    pub(crate) fn last_of_term(&self, term: u64, index: u64) -> Option<u64> {
        let from = index.min(self.last().index);
        (self.base.index..=from)
            .rev()
            .map(|index| (index, self.term(index)))
            // Terms never decrease along a log, so a lower term ends the search.
            .take_while(|(_, found)| found.is_some_and(|found| found >= term))
            .find(|(_, found)| *found == Some(term))
            .map(|(index, _)| index)
    }

    /// Appends an entry and returns the position of the new end.
    pub(crate) fn push(&mut self, entry: Entry) -> Position {
        let digest = chain(self.last().digest, entry.term, &entry.payload);
        self.slots.push_back(Slot { entry, digest });
        self.last()
    }

    /// Removes the entry at `from` and all later ones.
    pub(crate) fn truncate(&mut self, from: u64) {
        let kept = from.saturating_sub(self.base.index + 1);
        self.slots.truncate(kept as usize);
    }

    /// Removes all entries up to `index`, which must be in the log.
    pub(crate) fn compact(&mut self, index: u64) {
        let Some(base) = self.position(index) else { return };
        self.slots.drain(..(index - self.base.index) as usize);
        self.base = base;
    }

    /// Entries from index `from` on: at most `count`, and at most `bytes` bytes in total. Always
    /// includes the first entry, even if it is larger.
    pub(crate) fn batch(&self, from: u64, count: u32, bytes: u32) -> Vec<Entry> {
        let count = (self.last().index + 1).saturating_sub(from).min(count.max(1).into()) as usize;
        let mut batch = Vec::with_capacity(count);
        let mut total = 0;
        for entry in (from..).map_while(|index| self.entry(index)).take(count) {
            total += entry.bytes();
            if !batch.is_empty() && total > bytes as usize {
                break;
            }
            batch.push(entry.clone());
        }
        batch
    }

    /// All entries with their indices.
    pub(crate) fn entries(&self) -> impl Iterator<Item = (u64, &Entry)> {
        (self.base.index + 1..).zip(self.slots.iter().map(|slot| &slot.entry))
    }

    fn slot(&self, index: u64) -> Option<&Slot> {
        let offset = index.checked_sub(self.base.index + 1)?;
        self.slots.get(usize::try_from(offset).ok()?)
    }
}
