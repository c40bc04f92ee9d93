//! Checks of verdicts (*certificates*). The code is short and independent of the algorithms that
//! reach the verdicts.

use std::collections::HashSet;

use foldhash::fast::FixedState;

use crate::linearizability::interval::NEVER;
use crate::linearizability::operations::{Operations, Span, Typed, spans};
use crate::{Budget, Interval, Model};

/// Maximum number of operations in a conflict. The orders of a larger one are not tried.
const CONFLICT_MAX: usize = 128;

/// Maximum number of configurations tried to confirm a conflict.
const CONFIGURATIONS_MAX: usize = 2_000_000;

/// Number of configurations between two calls of `budget.stop`.
const STOP_INTERVAL: usize = 4_096;

/// Whether `order` is a linearization of `operations`: the certificate of a *valid* verdict.
///
/// The order must contain every operation that has an end, and no operation twice. It must keep
/// real time: an operation that ended before another one began comes first. Each operation must be
/// legal in the state that the earlier ones leave. O(n).
pub fn is_linearization<M: Model>(model: &M, operations: &[Interval<M>], order: &[usize]) -> bool {
    let mut missing: Vec<bool> = vec![true; operations.len()];
    let (mut state, mut latest) = (model.init(), 0);
    for index in order {
        let Some(operation) = operations.get(*index) else { return false };
        latest = operation.begin.max(latest);
        if model.advance(&mut state, &operation.input, operation.output.as_ref()).is_err() {
            return false;
        }
        if operation.end < latest || !std::mem::replace(&mut missing[*index], false) {
            return false;
        }
    }
    operations.iter().zip(missing).all(|(operation, missing)| !missing || operation.is_pending())
}

/// Result of trying every order of a conflict, that is, of a few operations that should have no
/// legal order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Confirmation {
    /// No order is legal, which confirms the *invalid* verdict.
    Confirmed,
    /// A legal order exists, so the *invalid* verdict is wrong: a defect of the checker.
    Refuted,
    /// The conflict was too large for the limits, or `budget.stop` ended the attempt.
    TooLarge,
}

/// Result of trying every order of `conflict` within the default budget; see [`confirm_within`].
pub fn confirm<M: Model>(model: &M, conflict: &[Interval<M>]) -> Confirmation {
    confirm_within(model, conflict, &Budget::DEFAULT)
}

/// Result of trying every order of `conflict`: the certificate of an *invalid* verdict.
///
/// A configuration is the set of placed operations with the state. The function tries no
/// configuration twice. Among operations of unknown outcome with equal inputs, it places the one
/// that began first. The cost is exponential in the number of concurrent operations. It is limited
/// to 128 operations, 2,000,000 configurations, `budget.bytes` and `budget.stop`.
pub fn confirm_within<M: Model>(
    model: &M,
    conflict: &[Interval<M>],
    budget: &Budget<'_>,
) -> Confirmation {
    if conflict.len() > CONFLICT_MAX {
        return Confirmation::TooLarge;
    }
    let mut turns = Turns::new(&Typed::new(model, conflict));
    let mut tried = HashSet::with_hasher(FixedState::with_seed(0x636f_6e66));
    let mut open = vec![(0_u128, model.init())];
    let mut bytes = 0_u64;
    while let Some((placed, state)) = open.pop() {
        let is_stopped = tried.len().is_multiple_of(STOP_INTERVAL) && (budget.stop)();
        if tried.len() > CONFIGURATIONS_MAX || bytes > budget.bytes || is_stopped {
            return Confirmation::TooLarge;
        }
        let Some(allowed) = turns.after(placed) else { return Confirmation::Refuted };
        for &index in allowed {
            let Interval { input, output, .. } = &conflict[index];
            if let Ok(next) = model.step(&state, input, output.as_ref()) {
                let next = (placed | 1 << index, next);
                if tried.insert(next.clone()) {
                    // `tried` and `open` each contain a copy of the configuration.
                    bytes += 2 * (16 + model.state_bytes(&next.1)) as u64;
                    open.push(next);
                }
            }
        }
    }
    Confirmation::Confirmed
}

/// Rule for which operations of a conflict may come next, whatever the state is.
struct Turns {
    spans: Vec<Span>,
    equals: Vec<Option<usize>>,
    allowed: Vec<usize>,
}

impl Turns {
    fn new(conflict: &dyn Operations) -> Turns {
        Turns { spans: spans(conflict), equals: equals_before(conflict), allowed: Vec::new() }
    }

    /// Operations that may follow the placed ones; `None` if all that have an end are placed.
    fn after(&mut self, placed: u128) -> Option<&[usize]> {
        let Turns { spans, equals, allowed } = self;
        let unplaced = || (0..spans.len()).filter(|index| placed & (1 << index) == 0);
        let first_end =
            unplaced().map(|index| spans[index].end).filter(|end| *end != NEVER).min()?;
        allowed.clear();
        for index in unplaced() {
            let is_turn = equals[index].is_none_or(|equal| placed & (1 << equal) != 0);
            if spans[index].begin <= first_end && is_turn {
                allowed.push(index);
            }
        }
        Some(allowed)
    }
}

/// For each operation without an end and an answer, the last such operation that began earlier and
/// has the same input. The earlier one must be placed first. *Sound*: the two have the same effect,
/// so the earlier one can take the place of the later one in any legal order.
fn equals_before(conflict: &dyn Operations) -> Vec<Option<usize>> {
    let mut order: Vec<usize> = (0..conflict.len()).collect();
    order.sort_by_key(|&at| conflict.span(at).begin);
    let mut equals = vec![None; conflict.len()];
    let is_open = |at: usize| conflict.span(at).is_pending() && !conflict.has_output(at);
    for (place, index) in order.iter().enumerate() {
        let mut earlier = order[..place].iter().rev().copied();
        let is_equal =
            |other: &usize| is_open(*other) && conflict.have_equal_inputs(*other, *index);
        equals[*index] = if is_open(*index) { earlier.find(is_equal) } else { None };
    }
    equals
}

/// Whether `all` has no legal order if `conflict` has none, by an argument that is valid for every
/// model.
///
/// Every operation of `conflict` must be in `all`, unchanged or weakened. Every operation of `all`
/// that began before the last end in `conflict` and may change a state must be in `conflict`. O(n
/// log conflict).
///
/// *Sound*: three steps lead from `all` to `conflict`, and each keeps a linearizable history
/// linearizable. Cut `all` at that last end, so that later operations disappear and later ends
/// become unknown; drop operations that change no state; weaken some of the others.
pub(crate) fn is_plain_reduction<M: Model>(
    model: &M,
    conflict: &[Interval<M>],
    all: &[Interval<M>],
) -> bool {
    let until = conflict.iter().map(|operation| operation.end).filter(|end| *end != NEVER).max();
    let mut calls: Vec<usize> = conflict.iter().map(|operation| operation.call).collect();
    calls.sort_unstable();
    let once = calls.windows(2).all(|pair| pair[0] < pair[1]);
    let mut known = 0;
    once && all.iter().all(|operation| {
        if calls.binary_search(&operation.call).is_ok() {
            known += 1;
            return conflict
                .iter()
                .filter(|kept| kept.call == operation.call)
                .all(|kept| kept.is_weaker_form_of(operation));
        }
        Some(operation.begin) > until || model.is_pure(&operation.input, operation.output.as_ref())
    }) && known == conflict.len()
}
