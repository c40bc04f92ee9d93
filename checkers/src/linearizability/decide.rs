//! Decides whether the operations of one key have a legal order: the model's near-linear algorithms
//! first, the search last.

mod parts;
mod spaced_moments;
#[cfg(test)]
mod tests;

use tribunal_history::Cost;

use crate::linearizability::algorithm::{Attempt, Obstacle};
use crate::linearizability::certificate::{Confirmation, confirm_within, is_linearization};
use crate::linearizability::engine::{Aim, Answer, Engine, Exhausted};
use crate::linearizability::interval::NEVER;
use crate::linearizability::normal::Applied;
use crate::{Budget, Interval, Model};

pub(crate) use spaced_moments::SpacedMoments;

/// Name of the search in [`Decision::decided_by`].
pub(crate) const SEARCH: &str = "search";

/// Result of judging operations, with the algorithm that decided and the cost.
pub struct Decision<M: Model> {
    /// Whether the operations have a legal order.
    pub ruling: Ruling<M>,
    /// Name of the algorithm that decided, or `search`.
    pub decided_by: &'static str,
    /// Algorithms that did not apply, with their reasons.
    pub obstacles: Vec<(&'static str, Obstacle)>,
    /// Effect of the normal form on the crashed operations.
    pub applied: Applied,
    /// Cost of the search; zero if an algorithm decided.
    pub cost: Cost,
}

/// Answer to the question whether operations have a legal order.
pub enum Ruling<M: Model> {
    /// This order is legal; a replay has confirmed it.
    Legal(Vec<usize>),
    /// No order is legal.
    Impossible(Ground<M>),
    /// Not decided.
    Unknown(Doubt),
}

/// Proof that no order is legal.
pub enum Ground<M: Model> {
    /// A few operations that have no legal order by themselves; every order was tried. If the
    /// moments given to [`decide`] are not distinct odd numbers, the moments here are other numbers
    /// in the same order.
    Core(Vec<Interval<M>>),
    /// The search found no legal order of the operations up to this moment; no certificate confirms
    /// it. The operations that ended earlier have a legal order, unless the budget ended while the
    /// search looked for the first such moment.
    Until(u64),
    /// As [`Ground::Until`], but for the operations at these positions only: one of the parts that
    /// [`Model::parts`] returns.
    Part(Vec<usize>, u64),
}

/// Reason why nothing was decided.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Doubt {
    /// The budget ended. The operations that ended before the end of the operation at this position
    /// have a legal order; `None` if no such operation is known.
    Exhausted(Exhausted, Option<usize>),
    /// The answer of this algorithm failed its check. This is a defect of the checker.
    Certificate(&'static str),
}

/// Decides whether `operations` have a legal order.
///
/// The first of the model's algorithms that applies decides. If none applies, each part of the
/// operations ([`Model::parts`]) is decided in the same way. A part to which no algorithm applies
/// is brought into normal form and searched within `budget`.
///
/// Every answer is checked: a legal order is replayed, and for the few operations with which an
/// algorithm proves *impossible*, every order is tried. Positions refer to `operations`, which must
/// be sorted by [`Interval::call`].
///
/// # Panics
/// If an operation ends before it begins, if its beginning is [`NEVER`], or if calls do not ascend.
pub fn decide<M: Model>(model: &M, operations: &[Interval<M>], budget: &Budget<'_>) -> Decision<M> {
    match SpacedMoments::of(operations) {
        Some(spaced) => {
            spaced.restore(decide_spaced(model, &spaced.operations, budget, Aim::Prefix))
        }
        None => decide_spaced(model, operations, budget, Aim::Prefix),
    }
}

/// As [`decide`], for operations whose moments are distinct odd numbers, like those of a recorded
/// history. With [`Aim::Verdict`], the moment of a [`Ground`] need not be the first.
pub(crate) fn decide_spaced<M: Model>(
    model: &M,
    operations: &[Interval<M>],
    budget: &Budget<'_>,
    aim: Aim,
) -> Decision<M> {
    let mut obstacles = Vec::new();
    if let Some(decision) = run_algorithms(model, operations, budget, &mut obstacles) {
        return decision;
    }
    let parts = model.parts(operations);
    if parts.len() > 1 {
        return parts::decide_parts(model, operations, parts, (budget, aim), obstacles);
    }
    run_search(model, operations, budget, (Engine::JustInTime, aim), obstacles)
}

/// Decides one of the parts that [`Model::parts`] returns.
fn decide_part<M: Model>(
    model: &M,
    operations: &[Interval<M>],
    budget: &Budget<'_>,
    aim: Aim,
) -> Decision<M> {
    let mut obstacles = Vec::new();
    run_algorithms(model, operations, budget, &mut obstacles).unwrap_or_else(|| {
        run_search(model, operations, budget, (Engine::JustInTime, aim), obstacles)
    })
}

/// Result of the first of the model's algorithms that decides; `None` if none does. Adds the
/// reasons of those that do not apply to `obstacles`.
fn run_algorithms<M: Model>(
    model: &M,
    operations: &[Interval<M>],
    budget: &Budget<'_>,
    obstacles: &mut Vec<(&'static str, Obstacle)>,
) -> Option<Decision<M>> {
    for algorithm in model.algorithms() {
        let ruling = match (algorithm.attempt)(model, operations) {
            Attempt::Undecided => continue,
            Attempt::Inapplicable(obstacle) => {
                obstacles.push((algorithm.name, obstacle));
                continue;
            }
            Attempt::Legal(order) => check_order(model, operations, order, algorithm.name),
            Attempt::Impossible(conflict) => {
                check_conflict(model, operations, conflict, budget, algorithm.name)
            }
        };
        let applied = match &ruling {
            Ruling::Legal(order) => applied_in_order(model, operations, order),
            Ruling::Impossible(_) => applied_by_normal_form(model, operations),
            Ruling::Unknown(_) => Applied::default(),
        };
        let (decided_by, cost) = (algorithm.name, Cost::default());
        let obstacles = std::mem::take(obstacles);
        return Some(Decision { ruling, decided_by, obstacles, applied, cost });
    }
    None
}

/// As [`decide`], but with the search `engine` only and without the model's algorithms. For
/// comparison.
///
/// # Panics
/// If an operation ends before it begins, if its beginning is [`NEVER`], or if calls do not ascend.
pub fn decide_with<M: Model>(
    model: &M,
    operations: &[Interval<M>],
    budget: &Budget<'_>,
    engine: Engine,
) -> Decision<M> {
    let decide = |operations: &[Interval<M>]| {
        run_search(model, operations, budget, (engine, Aim::Prefix), Vec::new())
    };
    match SpacedMoments::of(operations) {
        Some(spaced) => spaced.restore(decide(&spaced.operations)),
        None => decide(operations),
    }
}

/// Treatment of the crashed operations, derived from a legal order: those in the order took effect;
/// the others change no state or were not observed.
fn applied_in_order<M: Model>(model: &M, operations: &[Interval<M>], order: &[usize]) -> Applied {
    let crashed = || operations.iter().filter(|operation| operation.is_pending());
    let pure = crashed().filter(|operation| model.is_pure(&operation.input, None)).count();
    let bounded = order.iter().filter(|index| operations[**index].is_pending()).count();
    let unobserved = crashed().count().saturating_sub(pure + bounded);
    Applied { pure, unobserved, bounded, ..Applied::default() }
}

/// Treatment of the crashed operations if no order is legal, as the normal form counts them.
/// `why_kept` is `None`, because it explains the cost of a search, and there was no search.
fn applied_by_normal_form<M: Model>(model: &M, operations: &[Interval<M>]) -> Applied {
    if !operations.iter().any(Interval::is_pending) {
        return Applied::default();
    }
    Applied { why_kept: None, ..model.normalise(&mut operations.to_vec()) }
}

fn check_order<M: Model>(
    model: &M,
    operations: &[Interval<M>],
    order: Vec<usize>,
    by: &'static str,
) -> Ruling<M> {
    if is_linearization(model, operations, &order) {
        Ruling::Legal(order)
    } else {
        Ruling::Unknown(Doubt::Certificate(by))
    }
}

fn check_conflict<M: Model>(
    model: &M,
    operations: &[Interval<M>],
    conflict: Vec<Interval<M>>,
    budget: &Budget<'_>,
    by: &'static str,
) -> Ruling<M> {
    if !model.is_reduction(&conflict, operations) {
        return Ruling::Unknown(Doubt::Certificate(by));
    }
    match confirm_within(model, &conflict, budget) {
        Confirmation::Confirmed => Ruling::Impossible(Ground::Core(conflict)),
        Confirmation::Refuted => Ruling::Unknown(Doubt::Certificate(by)),
        Confirmation::TooLarge => {
            let what = if (budget.stop)() { Exhausted::Stopped } else { Exhausted::Bytes };
            Ruling::Unknown(Doubt::Exhausted(what, None))
        }
    }
}

fn run_search<M: Model>(
    model: &M,
    operations: &[Interval<M>],
    budget: &Budget<'_>,
    (engine, aim): (Engine, Aim),
    obstacles: Vec<(&'static str, Obstacle)>,
) -> Decision<M> {
    let mut normal = operations.to_vec();
    let applied = model.normalise(&mut normal);
    let outcome = engine.search(model, &normal, budget, aim);
    let positions = positions(&normal, operations);
    let ruling = match outcome.answer {
        Answer::Legal(order) => {
            check_order(model, operations, translate(order, &positions), SEARCH)
        }
        Answer::Impossible(stuck) => {
            let until = stuck.blocked.map_or(NEVER, |blocked| normal[blocked].end);
            Ruling::Impossible(Ground::Until(until))
        }
        Answer::Exhausted(what, stuck) => {
            Ruling::Unknown(Doubt::Exhausted(what, stuck.blocked.map(|blocked| positions[blocked])))
        }
    };
    let cost = Cost { states: outcome.states, bytes: outcome.bytes, ..Cost::default() };
    Decision { ruling, decided_by: SEARCH, obstacles, applied, cost }
}

/// Position in `all` of each operation of `normal`. The normal form removes and changes operations,
/// but keeps their order.
fn positions<M: Model>(normal: &[Interval<M>], all: &[Interval<M>]) -> Vec<usize> {
    let mut positions = Vec::with_capacity(normal.len());
    let mut at = 0;
    for operation in normal {
        while all[at].call != operation.call {
            at += 1;
        }
        positions.push(at);
    }
    positions
}

fn translate(mut order: Vec<usize>, positions: &[usize]) -> Vec<usize> {
    order.iter_mut().for_each(|index| *index = positions[*index]);
    order
}
