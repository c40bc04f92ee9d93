//! The algorithms and parts of a model, as a trait object.

use crate::linearizability::operations::{Operations, Typed, copies};
use crate::{
    Algorithm, Applied, Attempt, Budget, Confirmation, Interval, Model, Obstacle, confirm_within,
};

/// Operations with the algorithms of their model.
pub(super) trait Portfolio {
    fn operations(&self) -> &dyn Operations;

    /// Number of [`Model::algorithms`].
    fn algorithms(&self) -> usize;

    /// Name and result of the algorithm with this number.
    fn attempt(&mut self, number: usize, budget: &Budget<'_>) -> (&'static str, Attempted);

    /// Treatment of the crashed operations, derived from a legal order: those in the order took
    /// effect; the others change no state or were not observed.
    fn applied_in_order(&self, order: &[usize]) -> Applied;

    /// See [`Model::parts`].
    fn parts(&self) -> Vec<Vec<usize>>;

    /// The operations at these positions.
    fn part(&mut self, positions: &[usize]) -> Box<dyn Portfolio + '_>;
}

/// An [`Attempt`] whose conflict has been checked.
pub(super) enum Attempted {
    Legal(Vec<usize>),
    /// Result of trying every order of the conflict.
    Conflict(Confirmation),
    /// [`Model::is_reduction`] rejects the conflict.
    NoReduction,
    Undecided,
    Inapplicable(Obstacle),
}

/// The [`Portfolio`] of the model `M`.
pub(super) struct TypedPortfolio<'a, M: Model> {
    pub operations: Typed<'a, M>,
    pub algorithms: &'a [Algorithm<M>],
    /// Operations of the last [`Attempted::Conflict`], of the whole or of a part.
    pub core: &'a mut Vec<Interval<M>>,
}

impl<M: Model> Portfolio for TypedPortfolio<'_, M> {
    fn operations(&self) -> &dyn Operations {
        &self.operations
    }

    fn algorithms(&self) -> usize {
        self.algorithms.len()
    }

    fn attempt(&mut self, number: usize, budget: &Budget<'_>) -> (&'static str, Attempted) {
        let (model, all) = (self.operations.model, &*self.operations.list);
        let Algorithm { name, attempt } = self.algorithms[number];
        let attempted = match attempt(model, all) {
            Attempt::Legal(order) => Attempted::Legal(order),
            Attempt::Impossible(conflict) if model.is_reduction(&conflict, all) => {
                *self.core = conflict;
                Attempted::Conflict(confirm_within(model, self.core, budget))
            }
            Attempt::Impossible(_) => Attempted::NoReduction,
            Attempt::Undecided => Attempted::Undecided,
            Attempt::Inapplicable(obstacle) => Attempted::Inapplicable(obstacle),
        };
        (name, attempted)
    }

    fn applied_in_order(&self, order: &[usize]) -> Applied {
        let (model, all) = (self.operations.model, &*self.operations.list);
        let (mut crashed, mut pure, mut bounded) = (0_usize, 0, 0);
        for operation in all {
            if operation.is_pending() {
                crashed += 1;
                pure += usize::from(model.is_pure(&operation.input, None));
            }
        }
        for position in order {
            bounded += usize::from(all[*position].is_pending());
        }
        let unobserved = crashed.saturating_sub(pure + bounded);
        Applied { pure, unobserved, bounded, ..Applied::default() }
    }

    fn parts(&self) -> Vec<Vec<usize>> {
        self.operations.model.parts(&self.operations.list)
    }

    fn part(&mut self, positions: &[usize]) -> Box<dyn Portfolio + '_> {
        let members = copies(&self.operations.list, positions);
        let operations = Typed::owning(self.operations.model, members);
        Box::new(TypedPortfolio { operations, algorithms: self.algorithms, core: self.core })
    }
}
