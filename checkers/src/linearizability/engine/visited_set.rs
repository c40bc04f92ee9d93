//! Configurations that the plain search need not visit again.

use std::hash::BuildHasher;

use foldhash::fast::FixedState;

/// Link that marks the end of a chain.
const END: u32 = u32::MAX;

/// Configurations visited, packed into arrays of words.
///
/// A configuration consists of a key (state and operations placed) and, for each class of crashed
/// operations, the number used. Of two configurations with equal keys, the one with no higher
/// number in any class *dominates* the other: it can imitate every continuation. Each key keeps a
/// chain of counts of which none dominates another; a configuration counts as visited if a chain
/// entry dominates it.
pub(crate) struct VisitedSet {
    /// Hash table with open addressing: position of a key in `keys` plus one; 0 if empty.
    slots: Vec<u32>,
    filled: usize,
    /// For each key: first link of its chain, number of its words, and the words.
    keys: Vec<u32>,
    /// For each link of a chain: the next link, then one count for each class.
    chains: Vec<u32>,
    /// Whether a configuration also counts as visited if another one dominates it.
    dominance: bool,
}

/// Result of [`VisitedSet::visit`]; the numbers count the links compared.
pub(crate) enum Visit {
    /// The configuration is new.
    New(u64),
    /// The configuration need not be visited.
    Known(u64),
    /// The arrays have reached the limit of 32-bit positions.
    Full,
}

impl VisitedSet {
    /// An empty set. Without `dominance`, only equal configurations count as visited.
    pub(crate) fn new(dominance: bool) -> VisitedSet {
        VisitedSet {
            slots: vec![0; 64],
            filled: 0,
            keys: Vec::new(),
            chains: Vec::new(),
            dominance,
        }
    }

    pub(crate) const fn bytes(&self) -> usize {
        (self.slots.capacity() + self.keys.capacity() + self.chains.capacity()) * size_of::<u32>()
    }

    /// Adds a configuration, unless a visited one equals or dominates it.
    pub(crate) fn visit(&mut self, key: &[u32], used: &[u32]) -> Visit {
        let room = u32::MAX as usize - 64 - key.len() - used.len();
        if self.keys.len() >= room || self.chains.len() >= room {
            return Visit::Full;
        }
        if (self.filled + 1) * 2 > self.slots.len() {
            self.grow();
        }
        let slot = self.find(key);
        if self.slots[slot] == 0 {
            self.slots[slot] = self.keys.len() as u32 + 1;
            self.filled += 1;
            let head = self.link(END, used);
            self.keys.extend([head, key.len() as u32]);
            self.keys.extend_from_slice(key);
            return Visit::New(0);
        }
        let entry = self.slots[slot] as usize - 1;
        self.visit_chain(entry, used)
    }

    fn visit_chain(&mut self, entry: usize, used: &[u32]) -> Visit {
        let (mut link, mut compared) = (self.keys[entry], 0);
        while link != END {
            compared += 1;
            let start = link as usize + 1;
            let kept = &mut self.chains[start..start + used.len()];
            if kept == used {
                return Visit::Known(compared);
            }
            if !self.dominance {
                link = self.chains[link as usize];
                continue;
            }
            if kept.iter().zip(used).all(|(old, new)| old <= new) {
                return Visit::Known(compared);
            }
            if kept.iter().zip(used).all(|(old, new)| old >= new) {
                // The new counts dominate the old ones and replace them.
                kept.copy_from_slice(used);
                return Visit::New(compared);
            }
            link = self.chains[link as usize];
        }
        self.keys[entry] = self.link(self.keys[entry], used);
        Visit::New(compared)
    }

    fn link(&mut self, next: u32, used: &[u32]) -> u32 {
        let link = self.chains.len() as u32;
        self.chains.push(next);
        self.chains.extend_from_slice(used);
        link
    }

    /// Slot of `key`, or the empty slot in which to store it.
    fn find(&self, key: &[u32]) -> usize {
        let mask = self.slots.len() - 1;
        let mut slot = hash(key) as usize & mask;
        while self.slots[slot] != 0 && self.key(self.slots[slot]) != key {
            slot = (slot + 1) & mask;
        }
        slot
    }

    fn key(&self, slot: u32) -> &[u32] {
        let entry = slot as usize - 1;
        &self.keys[entry + 2..entry + 2 + self.keys[entry + 1] as usize]
    }

    fn grow(&mut self) {
        let old = std::mem::take(&mut self.slots);
        self.slots = vec![0; old.len() * 2];
        for entry in old.into_iter().filter(|entry| *entry != 0) {
            let mask = self.slots.len() - 1;
            let mut slot = hash(self.key(entry)) as usize & mask;
            while self.slots[slot] != 0 {
                slot = (slot + 1) & mask;
            }
            self.slots[slot] = entry;
        }
    }
}

fn hash(key: &[u32]) -> u64 {
    FixedState::with_seed(0x7365_656e).hash_one(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_new(seen: &mut VisitedSet, key: &[u32], used: &[u32]) -> bool {
        matches!(seen.visit(key, used), Visit::New(_))
    }

    #[test]
    fn a_configuration_is_new_once() {
        let mut seen = VisitedSet::new(true);
        for number in 0..5_000 {
            assert!(is_new(&mut seen, &[number, 7], &[]));
        }
        for number in 0..5_000 {
            assert!(!is_new(&mut seen, &[number, 7], &[]));
            assert!(is_new(&mut seen, &[number], &[]), "shorter keys are other keys");
        }
    }

    #[test]
    fn lower_counts_dominate_higher_ones() {
        let mut seen = VisitedSet::new(true);
        assert!(is_new(&mut seen, &[1], &[1, 1]));
        assert!(!is_new(&mut seen, &[1], &[2, 1]));
        assert!(is_new(&mut seen, &[1], &[2, 0]));
        assert!(is_new(&mut seen, &[1], &[0, 0]));
        assert!(!is_new(&mut seen, &[1], &[1, 0]));
        assert!(is_new(&mut seen, &[2], &[1, 0]));
    }
}
