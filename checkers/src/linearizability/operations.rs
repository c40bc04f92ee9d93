//! Operations with their model, as a trait object.
//!
//! Generic code is compiled again for each model. So the searches, the shrinker and the reports
//! refer to operations by position, and ask the model through [`Operations`].

use std::borrow::Cow;
use std::hash::BuildHasher;

use foldhash::fast::FixedState;

use crate::linearizability::engine::{StateTable, States};
use crate::{Applied, Interval, Model, NEVER, is_linearization};

/// The fields of an [`Interval`] that are the same for all models.
#[derive(Clone, Copy)]
pub(crate) struct Span {
    pub begin: u64,
    pub end: u64,
    pub call: usize,
}

impl Span {
    /// See [`Interval::is_pending`].
    pub(crate) const fn is_pending(&self) -> bool {
        self.end == NEVER
    }

    /// See [`Interval::precedes`].
    pub(crate) const fn precedes(&self, other: &Span) -> bool {
        self.end < other.begin
    }
}

/// Description of a list of operations that is derived from another.
#[derive(Default)]
pub(crate) struct Selection {
    /// Positions in the old list.
    kept: Vec<usize>,
    /// Positions in the new list; see [`Interval::weaken`].
    weakened: Vec<usize>,
}

impl Selection {
    pub(crate) fn with_capacity(count: usize) -> Selection {
        Selection { kept: Vec::with_capacity(count), weakened: Vec::new() }
    }

    #[inline]
    pub(crate) fn keep(&mut self, position: usize, is_weakened: bool) {
        if is_weakened {
            self.weakened.push(self.kept.len());
        }
        self.kept.push(position);
    }

    pub(crate) fn apply<M: Model>(&self, operations: &[Interval<M>]) -> Vec<Interval<M>> {
        let mut selected = copies(operations, &self.kept);
        for at in &self.weakened {
            selected[*at].weaken();
        }
        selected
    }
}

/// Copies of the operations at these positions.
pub(crate) fn copies<M: Model>(
    operations: &[Interval<M>],
    positions: &[usize],
) -> Vec<Interval<M>> {
    let mut copies = Vec::with_capacity(positions.len());
    for position in positions {
        copies.push(operations[*position].clone());
    }
    copies
}

/// List of operations of some model. A method with the name of a [`Model`] method calls that one
/// for the operations at the given positions.
pub(crate) trait Operations {
    fn len(&self) -> usize;
    fn span(&self, at: usize) -> Span;
    fn has_output(&self, at: usize) -> bool;
    fn input_hash(&self, at: usize) -> u64;
    fn output_hash(&self, at: usize) -> u64;
    fn have_equal_inputs(&self, one: usize, other: usize) -> bool;
    fn have_equal_outputs(&self, one: usize, other: usize) -> bool;
    fn is_pure(&self, at: usize) -> bool;
    fn is_blind(&self, at: usize) -> bool;
    fn is_finite(&self, at: usize) -> bool;
    fn may_enable(&self, operation: usize, wanted: usize) -> bool;
    fn may_recover(&self, operation: usize, wanted: usize) -> bool;

    /// See [`is_linearization`].
    fn is_linearization(&self, order: &[usize]) -> bool;

    /// An empty table for the states of a search.
    fn states(&self) -> Box<dyn States + '_>;

    fn select(&self, selection: &Selection) -> Box<dyn Operations + '_>;

    /// Copy after [`Model::normalise`].
    fn normal_form(&self) -> (Box<dyn Operations + '_>, Applied);
}

/// Spans of all operations.
pub(crate) fn spans(operations: &dyn Operations) -> Vec<Span> {
    (0..operations.len()).map(|at| operations.span(at)).collect()
}

/// The [`Operations`] of the model `M`.
pub(crate) struct Typed<'a, M: Model> {
    pub model: &'a M,
    pub list: Cow<'a, [Interval<M>]>,
}

impl<'a, M: Model> Typed<'a, M> {
    pub(crate) const fn new(model: &'a M, list: &'a [Interval<M>]) -> Self {
        Typed { model, list: Cow::Borrowed(list) }
    }

    pub(crate) const fn owning(model: &'a M, list: Vec<Interval<M>>) -> Self {
        Typed { model, list: Cow::Owned(list) }
    }
}

impl<M: Model> Operations for Typed<'_, M> {
    fn len(&self) -> usize {
        self.list.len()
    }

    fn span(&self, at: usize) -> Span {
        let Interval { begin, end, call, .. } = self.list[at];
        Span { begin, end, call }
    }

    fn has_output(&self, at: usize) -> bool {
        self.list[at].output.is_some()
    }

    fn input_hash(&self, at: usize) -> u64 {
        FixedState::with_seed(0x6173_6b73).hash_one(&self.list[at].input)
    }

    fn output_hash(&self, at: usize) -> u64 {
        FixedState::with_seed(0x636c_6173).hash_one(&self.list[at].output)
    }

    fn have_equal_inputs(&self, one: usize, other: usize) -> bool {
        self.list[one].input == self.list[other].input
    }

    fn have_equal_outputs(&self, one: usize, other: usize) -> bool {
        self.list[one].output == self.list[other].output
    }

    fn is_pure(&self, at: usize) -> bool {
        let (input, output) = self.list[at].input_output();
        self.model.is_pure(input, output)
    }

    fn is_blind(&self, at: usize) -> bool {
        self.model.is_blind(&self.list[at].input)
    }

    fn is_finite(&self, at: usize) -> bool {
        self.model.is_finite(&self.list[at].input)
    }

    fn may_enable(&self, operation: usize, wanted: usize) -> bool {
        self.model.may_enable(self.list[operation].input_output(), self.list[wanted].input_output())
    }

    fn may_recover(&self, operation: usize, wanted: usize) -> bool {
        self.model
            .may_recover(self.list[operation].input_output(), self.list[wanted].input_output())
    }

    fn is_linearization(&self, order: &[usize]) -> bool {
        is_linearization(self.model, &self.list, order)
    }

    fn states(&self) -> Box<dyn States + '_> {
        Box::new(StateTable::new(self.model, &self.list))
    }

    fn select(&self, selection: &Selection) -> Box<dyn Operations + '_> {
        Box::new(Typed::owning(self.model, selection.apply(&self.list)))
    }

    fn normal_form(&self) -> (Box<dyn Operations + '_>, Applied) {
        let mut normal = self.list.to_vec();
        let applied = self.model.normalise(&mut normal);
        (Box::new(Typed::owning(self.model, normal)), applied)
    }
}
