//! Exact algorithms that decide faster than a search. Each applies only under its own condition.

use crate::{Interval, Model};

/// Exact decision algorithm of a model, tried before the search; see [`Model::algorithms`].
pub struct Algorithm<M: Model> {
    /// Name of the algorithm in findings, such as `blocks of written values`.
    pub name: &'static str,
    /// Function that judges the operations in near-linear time. [`Attempt::Legal`] and
    /// [`Attempt::Impossible`] are exact results.
    pub attempt: fn(&M, &[Interval<M>]) -> Attempt<M>,
}

/// Result of an [`Algorithm`].
pub enum Attempt<M: Model> {
    /// A legal order of the operations, as their positions. Crashed operations may be missing.
    Legal(Vec<usize>),
    /// No legal order exists. The operations given here have no legal order by themselves, and
    /// [`Model::is_reduction`] confirms that the whole history then has none either.
    Impossible(Vec<Interval<M>>),
    /// The algorithm found neither a legal order nor a contradiction, or leaves this kind of
    /// history to another algorithm. Reports do not mention this.
    Undecided,
    /// The condition of the algorithm does not hold.
    Inapplicable(Obstacle),
}

/// Reason why an [`Algorithm`] does not apply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Obstacle {
    /// Condition that does not hold, such as `values are not unique: 2 operations write one`.
    pub why: String,
    /// Position of an operation that violates the condition.
    pub example: Option<usize>,
}

impl Obstacle {
    /// Obstacle with its reason and the position of an example.
    pub fn new(why: impl Into<String>, example: Option<usize>) -> Obstacle {
        Obstacle { why: why.into(), example }
    }
}
