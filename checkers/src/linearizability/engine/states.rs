//! A table that stores each state once and numbers it.

use std::hash::BuildHasher;

use foldhash::fast::FixedState;

use super::Exhausted;
use super::index::Index;
use super::meter::Meter;
use crate::Model;

/// The states met so far; equal states have equal numbers.
pub(super) struct States<M: Model> {
    states: Vec<M::State>,
    index: Index,
}

impl<M: Model> States<M> {
    pub(super) const fn new() -> States<M> {
        States { states: Vec::new(), index: Index::new() }
    }

    pub(super) fn get(&self, number: u32) -> &M::State {
        &self.states[number as usize]
    }

    /// Number of a state, which is added if it is new.
    pub(super) fn number(
        &mut self,
        model: &M,
        state: M::State,
        meter: &mut Meter<'_>,
    ) -> Result<u32, Exhausted> {
        let hash = FixedState::with_seed(0x7374_6174).hash_one(&state) as u32;
        let is = |number: u32| self.states[number as usize] == state;
        if let Some(number) = self.index.find(hash, is) {
            return Ok(number);
        }
        let number = self.states.len() as u32;
        meter.allocate(model.state_bytes(&state).saturating_sub(size_of::<M::State>()))?;
        // Reserve first: if memory runs out here, other searches continue with this table, so the
        // list and the index must stay consistent.
        meter.reserve(&mut self.states, 1)?;
        self.index.insert(hash, number, meter)?;
        self.states.push(state);
        Ok(number)
    }
}
