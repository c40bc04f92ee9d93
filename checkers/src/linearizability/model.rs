//! Sequential specification of an object: its behaviour as one copy with one client.

use std::hash::Hash;

use crate::linearizability::algorithm::Algorithm;
use crate::linearizability::normal::{Applied, drop_pure};
use crate::{Interval, Reductions};

/// Sequential specification of an object: the behaviour of one atomic copy (Herlihy and Wing 1990,
/// §2.2).
///
/// A model needs only [`Model::init`] and [`Model::step`]. Both must be deterministic and pure.
///
/// The *hints* make a check faster. Their defaults are always correct, but a wrong hint makes
/// verdicts wrong, so test the hints of a model against its `step`. The *portfolio* adds knowledge
/// about the object that its steps do not contain.
///
/// A model gives the reason why an operation is impossible as a [`WhyNot`], and reports print
/// that reason. So the text of a report always agrees with the model that judged the history.
pub trait Model: Sized + Send + Sync {
    /// State of the object. Keep it small, because a search keeps many states in memory.
    type State: Clone + Eq + Hash;
    /// Request of an operation. Crashed operations with equal inputs are interchangeable.
    type Input: Clone + Eq + Hash + Send + Sync;
    /// Answer of an operation.
    type Output: Clone + Eq + Hash + Send + Sync;

    /// State before the first operation.
    fn init(&self) -> Self::State;

    /// State after an operation with this output. `None` stands for any output, because the outcome
    /// of the operation is unknown. If the next state depends on the output, return for `None` a
    /// state that allows every sequence of operations that one of the others allows.
    ///
    /// # Errors
    ///
    /// If the operation cannot happen in `state` with this output.
    fn step(
        &self,
        state: &Self::State,
        input: &Self::Input,
        output: Option<&Self::Output>,
    ) -> Result<Self::State, WhyNot>;

    /// Variant of [`Model::step`] that changes the state in place, for models with large states: a
    /// replay of a million operations then keeps one state. After an error the state is
    /// unspecified.
    ///
    /// # Errors
    ///
    /// If the operation cannot happen in `state` with this output.
    fn advance(
        &self,
        state: &mut Self::State,
        input: &Self::Input,
        output: Option<&Self::Output>,
    ) -> Result<(), WhyNot> {
        *state = self.step(state, input, output)?;
        Ok(())
    }

    /// *Hint*: whether the operation leaves every state in which it may happen unchanged.
    fn is_pure(&self, _input: &Self::Input, _output: Option<&Self::Output>) -> bool {
        false
    }

    /// *Hint*: whether the operation may happen in every state, with any output or an unknown one,
    /// and always leads to the same state.
    fn is_blind(&self, _input: &Self::Input) -> bool {
        false
    }

    /// *Hint*: whether repetitions of the operation, with others in between, reach only finitely
    /// many states. A search may then ignore at first how many crashed operations of this kind the
    /// history contains.
    fn is_finite(&self, _input: &Self::Input) -> bool {
        false
    }

    /// *Hint*: whether `wanted` can be legal immediately after `operation` although it was illegal
    /// immediately before. A search ends early if no remaining operation can enable `wanted`.
    fn may_enable(
        &self,
        _operation: (&Self::Input, Option<&Self::Output>),
        _wanted: (&Self::Input, Option<&Self::Output>),
    ) -> bool {
        true
    }

    /// *Hint*: whether `wanted` is *lost* in `state`. A lost operation is illegal, and stays lost
    /// until an operation for which [`Model::may_recover`] returns true.
    fn is_lost(
        &self,
        _state: &Self::State,
        _wanted: (&Self::Input, Option<&Self::Output>),
    ) -> bool {
        false
    }

    /// *Hint*: whether `operation` can lead from a state in which `wanted` is lost to a state in
    /// which `wanted` is not lost.
    fn may_recover(
        &self,
        _operation: (&Self::Input, Option<&Self::Output>),
        _wanted: (&Self::Input, Option<&Self::Output>),
    ) -> bool {
        true
    }

    /// Size of a state in bytes, including its heap memory. Only the budget uses it.
    fn state_bytes(&self, _state: &Self::State) -> usize {
        size_of::<Self::State>()
    }

    /// *Portfolio*: parts of the operations that can be judged separately, as lists of positions.
    /// Each position belongs to exactly one part. Linearizability is local (Herlihy and Wing 1990,
    /// Theorem 1), so operations on different objects form different parts.
    fn parts(&self, operations: &[Interval<Self>]) -> Vec<Vec<usize>> {
        vec![(0..operations.len()).collect::<Vec<_>>()]
    }

    /// *Portfolio*: reduces crashed operations before the search without changing the verdict, and
    /// returns counts of the changes. The default drops the crashed operations that change no
    /// state.
    ///
    /// An implementation may assume that no operation begins at the moment at which another ends.
    /// [`crate::decide`] ensures this, and every other caller must ensure it too.
    fn normalise(&self, operations: &mut Vec<Interval<Self>>) -> Applied {
        drop_pure(self, operations)
    }

    /// *Portfolio*: exact algorithms that are faster than a search, in the order in which they are
    /// tried. They receive the operations as recorded, including crashed ones. As in
    /// [`Model::normalise`], no operation begins at the moment at which another ends.
    fn algorithms(&self) -> Vec<Algorithm<Self>> {
        Vec::new()
    }

    /// *Portfolio*: whether `all` has no legal order if `conflict` has none. This is part of the
    /// certificate of an *invalid* verdict, because no algorithm is trusted without a check.
    ///
    /// The default is correct for every model. It returns true if every operation of `conflict` is
    /// in `all`, unchanged or with unknown end and output, and if `conflict` contains every
    /// operation that began before the last end in `conflict` and may change a state.
    fn is_reduction(&self, conflict: &[Interval<Self>], all: &[Interval<Self>]) -> bool {
        crate::linearizability::certificate::is_plain_reduction(self, conflict, all)
    }

    /// *Portfolio*: rules for leaving operations out of a counterexample, in addition to the rules
    /// for all models; see [`Reductions`].
    fn reductions(&self) -> Reductions<Self> {
        Reductions::default()
    }
}

/// Reason why an operation cannot happen in a state: a phrase that follows the operation's
/// name, such as `needs another value`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WhyNot(pub &'static str);

impl WhyNot {
    /// The operation observed a value that differs from the state.
    pub const OBSERVED: WhyNot = WhyNot("saw another value");
    /// The operation appends text to a value that is not text.
    pub const NOT_TEXT: WhyNot = WhyNot("appends text to a value that is not text");
}
