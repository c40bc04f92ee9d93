//! Set of keys that a workload uses at the same time. Each key is replaced after a limited number
//! of uses.

/// Key that no slot ever uses.
pub(crate) const UNUSED_KEY: i64 = -1;

/// Fixed number of slots with one key each. When a key reaches its limit of uses, its slot
/// continues with an unused key. This bounds the history of each key, and keeps the uses of a key
/// close together in time.
///
/// The n-th key of slot s is `n · slots + s`, so the keys of a slot do not depend on how fast the
/// other slots replace their keys.
#[derive(Clone, Debug)]
pub(crate) struct KeySlots {
    slots: Vec<Slot>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Slot {
    generation: u64,
    uses: u32,
}

impl KeySlots {
    pub(crate) fn new(count: u32) -> KeySlots {
        KeySlots { slots: vec![Slot::default(); count as usize] }
    }

    pub(crate) fn count(&self) -> usize {
        self.slots.len()
    }

    /// Current key of this slot.
    pub(crate) fn key(&self, slot: usize) -> u64 {
        self.slots[slot].generation * self.slots.len() as u64 + slot as u64
    }

    /// Number of uses of the slot's current key.
    pub(crate) fn uses(&self, slot: usize) -> u32 {
        self.slots[slot].uses
    }

    /// Slot whose current key is `key`; `None` if the key was replaced or is not in use yet.
    pub(crate) fn slot_of(&self, key: u64) -> Option<usize> {
        let slot = usize::try_from(key % self.slots.len() as u64).ok()?;
        (self.key(slot) == key).then_some(slot)
    }

    /// Counts a use of the slot's key. If the key has now reached `limit` uses, replaces it and
    /// returns true.
    pub(crate) fn count_use(&mut self, slot: usize, limit: u32) -> bool {
        let slot = &mut self.slots[slot];
        slot.uses += 1;
        if slot.uses < limit {
            return false;
        }
        *slot = Slot { generation: slot.generation + 1, uses: 0 };
        true
    }

    /// All keys used so far, ascending. `touched` returns whether the current key of a slot was
    /// used.
    pub(crate) fn used(&self, touched: impl Fn(usize) -> bool) -> Vec<u64> {
        let count = self.slots.len() as u64;
        let mut keys: Vec<u64> = Vec::new();
        for (index, slot) in self.slots.iter().enumerate() {
            let current = u64::from(touched(index));
            keys.extend((0..slot.generation + current).map(|turn| turn * count + index as u64));
        }
        keys.sort_unstable();
        keys
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_replaced_at_its_limit_and_never_comes_back() {
        let mut slots = KeySlots::new(3);
        assert_eq!((slots.count(), slots.key(1), slots.slot_of(1)), (3, 1, Some(1)));
        assert!(!slots.count_use(1, 2));
        assert!(slots.count_use(1, 2));
        assert_eq!((slots.key(1), slots.slot_of(1), slots.slot_of(4)), (4, None, Some(1)));
        assert_eq!(slots.slot_of(7), None, "not used yet");
        assert_eq!(slots.used(|_| false), [1]);
        assert_eq!(slots.used(|slot| slot != 2), [0, 1, 4]);
    }
}
