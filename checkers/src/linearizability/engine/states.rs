//! A table that stores each state once and numbers it.

use std::hash::BuildHasher;

use foldhash::fast::FixedState;

use super::Exhausted;
use super::index::Index;
use super::meter::Meter;
use crate::{Interval, Model, WhyNot};

/// The states met so far; equal states have equal numbers, which ascend from 0. Operations are
/// given by their positions.
pub(crate) trait States {
    fn initial(&mut self, meter: &mut Meter<'_>) -> Result<u32, Exhausted>;

    /// State after an operation; `None` if the operation is not legal.
    fn after(
        &mut self,
        state: u32,
        operation: usize,
        meter: &mut Meter<'_>,
    ) -> Result<Option<u32>, Exhausted>;

    fn is_legal(&self, state: u32, operation: usize) -> bool;

    /// See [`Model::is_lost`].
    fn is_lost(&self, state: u32, operation: usize) -> bool;

    /// Whether an operation is legal, and a crashed one with its input leads to no other state.
    /// The states differ if the answer is a part of the state, as the token of a fenced lock is.
    fn replaces_crashed(&self, state: u32, operation: usize) -> bool;

    /// See [`Model::state_bytes`].
    fn bytes(&self, state: u32) -> usize;
}

/// The [`States`] of the model `M`.
pub(crate) struct StateTable<'a, M: Model> {
    model: &'a M,
    operations: &'a [Interval<M>],
    states: Vec<M::State>,
    index: Index,
}

impl<'a, M: Model> StateTable<'a, M> {
    pub(crate) const fn new(model: &'a M, operations: &'a [Interval<M>]) -> Self {
        StateTable { model, operations, states: Vec::new(), index: Index::new() }
    }

    fn step(&self, state: u32, operation: usize) -> Result<M::State, WhyNot> {
        let (input, output) = self.operations[operation].input_output();
        self.model.step(&self.states[state as usize], input, output)
    }

    /// Number of a state, which is added if it is new.
    fn number(&mut self, state: M::State, meter: &mut Meter<'_>) -> Result<u32, Exhausted> {
        let hash = FixedState::with_seed(0x7374_6174).hash_one(&state) as u32;
        let is = |number: u32| self.states[number as usize] == state;
        if let Some(number) = self.index.find(hash, is) {
            return Ok(number);
        }
        let number = self.states.len() as u32;
        meter.allocate(self.model.state_bytes(&state).saturating_sub(size_of::<M::State>()))?;
        // Reserve first: if memory runs out here, other searches continue with this table, so the
        // list and the index must stay consistent.
        meter.reserve(&mut self.states, 1)?;
        self.index.insert(hash, number, meter)?;
        self.states.push(state);
        Ok(number)
    }
}

impl<M: Model> States for StateTable<'_, M> {
    fn initial(&mut self, meter: &mut Meter<'_>) -> Result<u32, Exhausted> {
        self.number(self.model.init(), meter)
    }

    fn after(
        &mut self,
        state: u32,
        operation: usize,
        meter: &mut Meter<'_>,
    ) -> Result<Option<u32>, Exhausted> {
        match self.step(state, operation) {
            Ok(next) if next == self.states[state as usize] => Ok(Some(state)),
            Ok(next) => self.number(next, meter).map(Some),
            Err(_) => Ok(None),
        }
    }

    fn is_legal(&self, state: u32, operation: usize) -> bool {
        self.step(state, operation).is_ok()
    }

    fn is_lost(&self, state: u32, operation: usize) -> bool {
        self.model.is_lost(&self.states[state as usize], self.operations[operation].input_output())
    }

    fn replaces_crashed(&self, state: u32, operation: usize) -> bool {
        let Ok(known) = self.step(state, operation) else { return false };
        let (state, input) = (&self.states[state as usize], &self.operations[operation].input);
        self.model.step(state, input, None).ok().is_none_or(|unknown| unknown == known)
    }

    fn bytes(&self, state: u32) -> usize {
        self.model.state_bytes(&self.states[state as usize])
    }
}
