//! Description of a model whose answers number the changes of the state.

use tribunal_history::ValueId;

use super::{Changes, Failure};
use crate::linearizability::near_linear::forced_order::Inversion;
use crate::{Interval, Model};

/// A model whose answers number the changes of the state. The number of a change is the number of
/// changes before it, so the first change has the number 0.
pub(crate) trait Numbered: Model {
    /// Whether a conflict contains both reads if they show different values of one change, and no
    /// operation can have written the second value. Otherwise it contains only the second read.
    const REPORTS_TWO_VALUES: bool;

    /// Reason why the algorithm does not apply if crashed operations can have made the same
    /// changes in several ways.
    const AMBIGUOUS: &'static str;

    /// Reason why the algorithm does not apply if the answers show `length` changes, but only
    /// `count` operations change the state.
    fn too_few_changes(count: usize, length: u64) -> String;

    /// Whether no state allows the output.
    fn is_absurd(operation: &Interval<Self>) -> bool;

    /// Effect of the operation on the state.
    fn effect(operation: &Interval<Self>) -> Effect;

    /// Number of a change that must come before the operation, although the answer does not show
    /// its value.
    fn required_change(operation: &Interval<Self>) -> Option<u64>;

    /// Changes that a read shows, with the values written.
    fn shown_changes(operation: &Interval<Self>) -> impl Iterator<Item = (u64, ValueId)>;

    /// The only change that a crashed operation can have made, if there is just one.
    fn only_change(_crashed: &Interval<Self>) -> Option<u32> {
        None
    }

    /// Conflict of two operations that real time orders differently from the numbered changes.
    fn inversion(changes: &Changes<Self>, inversion: Inversion) -> Failure<Self>;

    /// The operation in the form that a conflict contains: any number of other changes may come
    /// before it. Reads show only the changes in `kept`. `made` is a change that the operation may
    /// have made if it crashed.
    fn reduced_form(operation: &Interval<Self>, kept: &[u64], made: Option<u64>) -> Interval<Self>;
}

/// Effect of an operation on the state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    /// Writes a value. The number of the change is `None` if the operation crashed.
    Change(ValueId, Option<u64>),
    /// Changes nothing. The numbers are the minimum and the maximum of changes before the
    /// operation.
    Read(u64, u64),
    /// A crashed read, which may be left out.
    Nothing,
}

impl Effect {
    /// Value that the operation wrote, or may have written if it crashed.
    pub(super) const fn written(self) -> Option<ValueId> {
        match self {
            Effect::Change(value, _) => Some(value),
            Effect::Read(..) | Effect::Nothing => None,
        }
    }

    /// Number of the change that a completed operation made.
    pub(super) const fn number(self) -> Option<u64> {
        match self {
            Effect::Change(_, number) => number,
            Effect::Read(..) | Effect::Nothing => None,
        }
    }

    /// Minimum number of changes that have happened once the operation has taken effect.
    pub(super) const fn length(self) -> u64 {
        match self {
            Effect::Change(_, Some(number)) => number.saturating_add(1),
            Effect::Read(least, _) => least,
            Effect::Change(_, None) | Effect::Nothing => 0,
        }
    }
}
