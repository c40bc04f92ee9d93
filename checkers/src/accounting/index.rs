//! Numbers values consecutively, so that a vector can store data about each value.

use std::collections::HashMap;

use foldhash::fast::FixedState;
use tribunal_history::ValueId;

use super::unknown_reason::UnknownReason;

/// Upper bound of the memory for one value in the index and in all tables that use its number.
const ENTRY_BYTES: u64 = 128;

/// Distinct values in order of their first appearance, each with its number. A look-up is O(1).
pub(crate) struct Index {
    numbers: HashMap<ValueId, u32, FixedState>,
    ids: Vec<ValueId>,
    bytes_max: u64,
}

impl Index {
    /// Returns an empty index. The index and the tables that use its numbers may use at most
    /// `bytes_max` bytes.
    pub(crate) fn new(bytes_max: u64) -> Index {
        let numbers = HashMap::with_hasher(FixedState::with_seed(0x6163_636f));
        Index { numbers, ids: Vec::new(), bytes_max }
    }

    /// Returns the number of a value, and adds the value if it is new.
    ///
    /// # Errors
    /// If the tables would exceed `bytes_max`.
    pub(crate) fn number(&mut self, id: ValueId) -> Result<usize, UnknownReason> {
        if let Some(number) = self.numbers.get(&id) {
            return Ok(*number as usize);
        }
        let next = self.ids.len();
        if next as u64 >= self.bytes_max / ENTRY_BYTES || next >= u32::MAX as usize {
            return Err(UnknownReason::Bytes(self.bytes_max));
        }
        self.numbers.insert(id, next as u32);
        self.ids.push(id);
        Ok(next)
    }

    /// Number of a value; `None` if the index lacks it.
    pub(crate) fn find(&self, id: ValueId) -> Option<usize> {
        self.numbers.get(&id).map(|number| *number as usize)
    }

    pub(crate) fn id(&self, number: usize) -> ValueId {
        self.ids[number]
    }

    pub(crate) const fn len(&self) -> usize {
        self.ids.len()
    }

    /// Upper bound of the memory of the index and of the tables that use its numbers.
    pub(crate) const fn bytes(&self) -> u64 {
        self.ids.len() as u64 * ENTRY_BYTES
    }
}
