//! Normal form of operations: fewer crashed operations, and the same verdict.

use crate::{Interval, Model};

/// Numbers of crashed operations that the normal form of a key dropped, gave an end, or kept
/// unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Applied {
    /// Number of crashed operations dropped because they change no state.
    pub pure: usize,
    /// Number of crashed operations dropped because no other operation observed them.
    pub unobserved: usize,
    /// Number of crashed operations given an end, because another operation observed them.
    pub bounded: usize,
    /// Number of crashed operations kept unchanged.
    pub kept: usize,
    /// Reason why crashed operations were kept, with the position of a call that shows it.
    pub why_kept: Option<(String, usize)>,
}

/// Drops crashed operations that change no state: rule **N2** in `models/cell/normal.rs`.
///
/// Adding or removing such an operation in an order does not affect the others. O(n).
pub fn drop_pure<M: Model>(model: &M, operations: &mut Vec<Interval<M>>) -> Applied {
    let before = operations.len();
    operations
        .retain(|operation| !operation.is_pending() || !model.is_pure(&operation.input, None));
    let kept = operations.iter().filter(|operation| operation.is_pending()).count();
    Applied { pure: before - operations.len(), kept, ..Applied::default() }
}
