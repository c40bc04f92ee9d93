//! Numbers for operations that are equal if the inputs are.

use std::collections::HashMap;
use std::hash::{Hash, Hasher};

use foldhash::fast::FixedState;

use crate::linearizability::operations::Operations;

/// Numbers from 0, in the order in which the inputs are first seen.
pub(super) struct InputNumbers<'a> {
    operations: &'a dyn Operations,
    with_outputs: bool,
    numbers: HashMap<Key<'a>, u32, FixedState>,
}

impl<'a> InputNumbers<'a> {
    pub(super) fn new(operations: &'a dyn Operations) -> Self {
        InputNumbers { operations, with_outputs: false, numbers: HashMap::default() }
    }

    /// Numbers that are equal only if the outputs are equal too.
    pub(super) fn with_outputs(operations: &'a dyn Operations) -> Self {
        InputNumbers { with_outputs: true, ..InputNumbers::new(operations) }
    }

    /// Number of the operation at this position.
    pub(super) fn of(&mut self, at: usize) -> u32 {
        let InputNumbers { operations, with_outputs, .. } = *self;
        let output_hash = if with_outputs { operations.output_hash(at) } else { 0 };
        let hash = (operations.input_hash(at) ^ output_hash) as u32;
        let next = self.numbers.len() as u32;
        *self.numbers.entry(Key { operations, at, hash, with_outputs }).or_insert(next)
    }
}

struct Key<'a> {
    operations: &'a dyn Operations,
    at: usize,
    hash: u32,
    with_outputs: bool,
}

impl Hash for Key<'_> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u32(self.hash);
    }
}

impl PartialEq for Key<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.operations.have_equal_inputs(self.at, other.at)
            && (!self.with_outputs || self.operations.have_equal_outputs(self.at, other.at))
    }
}

impl Eq for Key<'_> {}
