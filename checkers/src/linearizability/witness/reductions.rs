//! Rules by which a model leaves operations out of a conflict.

use crate::linearizability::normal::drop_pure;
use crate::linearizability::operations::{Operations, Typed, copies};
use crate::{Interval, Model};

type List<M> = Vec<Interval<M>>;

/// Rules of a model for making a counterexample smaller; see [`Model::reductions`].
///
/// Each rule is *monotone*: if the given operations have a legal order, the returned ones have one
/// too. So if the result has no legal order, the given operations have none either.
///
/// The default contains only [`start_at_blind`]. Cutting, weakening and leaving out pure operations
/// are correct for every model, so they need no rule here.
#[expect(clippy::type_complexity, reason = "a table of functions, each documented")]
pub struct Reductions<M: Model> {
    /// Small candidates to try first, sorted by size.
    pub guesses: fn(&M, &[Interval<M>]) -> Vec<List<M>>,
    /// Numbers of the units that can be left out: values, elements, keys, or clients of a lock.
    pub units: fn(&M, &[Interval<M>]) -> Vec<u64>,
    /// Operations without these units: a part of the list that `units` returned, in the same order.
    pub without: fn(&M, &[Interval<M>], &[u64]) -> List<M>,
    /// Operations without those that ended before the operation with this call number began; `None`
    /// if they must stay, or if there are none.
    pub start_at: fn(&M, &[Interval<M>], usize) -> Option<List<M>>,
    /// Drops crashed operations whose absence does not change the verdict.
    pub drop_needless: fn(&M, &mut List<M>),
    /// Whether the operation observes nothing: it may happen, with this answer, in every state that
    /// the other operations can reach. If shrinking made the end of such an operation unknown, the
    /// end is restored afterwards.
    pub is_silent: fn(&M, &Interval<M>) -> bool,
}

impl<M: Model> Default for Reductions<M> {
    fn default() -> Self {
        Reductions {
            guesses: |_, _| Vec::new(),
            units: |_, _| Vec::new(),
            without: |_, operations, _| operations.to_vec(),
            start_at: start_at_blind,
            drop_needless: |model, operations| drop(drop_pure(model, operations)),
            is_silent: |model, operation| model.is_blind(&operation.input),
        }
    }
}

/// Leaves out the operations that ended before the operation with the number `call` began. `None`
/// if this operation is not completed or not blind, if a completed operation that overlaps it is
/// not blind, or if nothing would be left out.
///
/// *Monotone*: in a legal order, three kinds of operations precede the blind one. Those that ended
/// earlier are left out. Crashed ones may be left out as well. Completed blind ones may happen in
/// any state. After the blind operation, no state depends on the earlier ones.
pub fn start_at_blind<M: Model>(
    model: &M,
    operations: &[Interval<M>],
    call: usize,
) -> Option<List<M>> {
    Some(copies(operations, &from_blind(&Typed::new(model, operations), call)?))
}

/// Positions of the operations that [`start_at_blind`] keeps.
fn from_blind(operations: &dyn Operations, call: usize) -> Option<Vec<usize>> {
    let all = 0..operations.len();
    let start = all.clone().find(|at| operations.span(*at).call == call)?;
    let first = operations.span(start);
    if first.is_pending() || !operations.is_blind(start) {
        return None;
    }
    let mut kept = Vec::new();
    for at in all {
        let other = operations.span(at);
        if other.precedes(&first) {
            continue;
        }
        if !other.is_pending() && !first.precedes(&other) && !operations.is_blind(at) {
            return None;
        }
        kept.push(at);
    }
    (kept.len() < operations.len()).then_some(kept)
}
