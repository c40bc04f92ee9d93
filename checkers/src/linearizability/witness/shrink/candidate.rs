//! Operations with the reductions of their model, as a trait object.

use std::cell::Cell;

use crate::linearizability::operations::{Operations, Selection, Typed};
use crate::{Interval, Model, Reductions};

/// Operations that may become the counterexample.
pub(super) type Candidate<'a> = Box<dyn Reducible<'a> + 'a>;

/// Operations with their [`Reductions`]. A method with the name of a rule applies that rule.
pub(super) trait Reducible<'a> {
    fn operations(&self) -> &dyn Operations;
    fn select(&self, selection: &Selection) -> Candidate<'a>;
    fn guesses(&self) -> Vec<Candidate<'a>>;
    fn units(&self) -> Vec<u64>;
    fn without(&self, units: &[u64]) -> Candidate<'a>;
    fn start_at(&self, call: usize) -> Option<Candidate<'a>>;
    fn drop_needless(&mut self);

    /// Stores the operations in [`Candidates::chosen`].
    fn choose(&self);
}

/// Data that all candidates of one shrinker share.
pub(super) struct Candidates<'a, M: Model> {
    pub model: &'a M,
    pub reductions: Reductions<M>,
    pub chosen: Cell<Vec<Interval<M>>>,
}

impl<M: Model> Candidates<'_, M> {
    pub(super) fn of(&self, list: Vec<Interval<M>>) -> Candidate<'_> {
        Box::new(TypedCandidate { all: self, operations: Typed::owning(self.model, list) })
    }
}

struct TypedCandidate<'a, M: Model> {
    all: &'a Candidates<'a, M>,
    operations: Typed<'a, M>,
}

impl<'a, M: Model> Reducible<'a> for TypedCandidate<'a, M> {
    fn operations(&self) -> &dyn Operations {
        &self.operations
    }

    fn select(&self, selection: &Selection) -> Candidate<'a> {
        self.all.of(selection.apply(&self.operations.list))
    }

    fn guesses(&self) -> Vec<Candidate<'a>> {
        let mut guesses = Vec::new();
        for guess in (self.all.reductions.guesses)(self.all.model, &self.operations.list) {
            guesses.push(self.all.of(guess));
        }
        guesses
    }

    fn units(&self) -> Vec<u64> {
        (self.all.reductions.units)(self.all.model, &self.operations.list)
    }

    fn without(&self, units: &[u64]) -> Candidate<'a> {
        self.all.of((self.all.reductions.without)(self.all.model, &self.operations.list, units))
    }

    fn start_at(&self, call: usize) -> Option<Candidate<'a>> {
        let rest = (self.all.reductions.start_at)(self.all.model, &self.operations.list, call)?;
        Some(self.all.of(rest))
    }

    fn drop_needless(&mut self) {
        (self.all.reductions.drop_needless)(self.all.model, self.operations.list.to_mut());
    }

    fn choose(&self) {
        self.all.chosen.set(self.operations.list.to_vec());
    }
}
