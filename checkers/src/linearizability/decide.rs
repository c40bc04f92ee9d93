//! Decides whether the operations of one key have a legal order: the model's near-linear algorithms
//! first, the search last.

mod decided;
mod parts;
mod portfolio;
mod spaced_moments;
#[cfg(test)]
mod tests;

use tribunal_history::Cost;

use crate::linearizability::algorithm::Obstacle;
use crate::linearizability::certificate::Confirmation;
use crate::linearizability::engine::{Aim, Answer, Engine, Exhausted};
use crate::linearizability::interval::NEVER;
use crate::linearizability::normal::Applied;
use crate::linearizability::operations::{Operations, Typed};
use crate::{Budget, Interval, Model};

use decided::Obstacles;
use portfolio::{Attempted, Portfolio, TypedPortfolio};

pub(crate) use decided::{Decided, Found, Proof};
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
    let decide = |operations: &[Interval<M>]| {
        let mut core = Vec::new();
        decide_spaced(model, operations, budget, Aim::Prefix, &mut core).with_core(core)
    };
    match SpacedMoments::of(operations) {
        Some(spaced) => spaced.restore(decide(&spaced.operations)),
        None => decide(operations),
    }
}

/// As [`decide`], for operations whose moments are distinct odd numbers, like those of a recorded
/// history. With [`Aim::Verdict`], the moment of a [`Ground`] need not be the first.
/// Stores the operations of a [`Proof::Core`] in `core`.
pub(crate) fn decide_spaced<M: Model>(
    model: &M,
    operations: &[Interval<M>],
    budget: &Budget<'_>,
    aim: Aim,
    core: &mut Vec<Interval<M>>,
) -> Decided {
    decide_whole(
        &mut TypedPortfolio {
            operations: Typed::new(model, operations),
            algorithms: &model.algorithms(),
            core,
        },
        budget,
        aim,
    )
}

fn decide_whole(whole: &mut dyn Portfolio, budget: &Budget<'_>, aim: Aim) -> Decided {
    run_algorithms(whole, budget).unwrap_or_else(|obstacles| {
        let parts = whole.parts();
        if parts.len() > 1 {
            return parts::decide_parts(whole, parts, (budget, aim), obstacles);
        }
        run_search(whole.operations(), budget, (Engine::JustInTime, aim), obstacles)
    })
}

/// Decides one of the parts that [`Model::parts`] returns.
fn decide_part(part: &mut dyn Portfolio, budget: &Budget<'_>, aim: Aim) -> Decided {
    run_algorithms(part, budget).unwrap_or_else(|obstacles| {
        run_search(part.operations(), budget, (Engine::JustInTime, aim), obstacles)
    })
}

/// Result of the first of the model's algorithms that decides. If none does, the error has the
/// reasons of those that do not apply.
fn run_algorithms(
    portfolio: &mut dyn Portfolio,
    budget: &Budget<'_>,
) -> Result<Decided, Obstacles> {
    let mut obstacles = Vec::new();
    for number in 0..portfolio.algorithms() {
        let (name, attempt) = portfolio.attempt(number, budget);
        let found = match attempt {
            Attempted::Undecided => continue,
            Attempted::Inapplicable(obstacle) => {
                obstacles.push((name, obstacle));
                continue;
            }
            Attempted::Legal(order) => check_order(portfolio.operations(), order, name),
            Attempted::Conflict(Confirmation::Confirmed) => Found::Impossible(Proof::Core),
            Attempted::Conflict(Confirmation::Refuted) | Attempted::NoReduction => {
                Found::Unknown(Doubt::Certificate(name))
            }
            Attempted::Conflict(Confirmation::TooLarge) if (budget.stop)() => {
                Found::Unknown(Doubt::Exhausted(Exhausted::Stopped, None))
            }
            // The search does not try every order of crashed operations, so it may still decide.
            Attempted::Conflict(Confirmation::TooLarge) => continue,
        };
        let applied = match &found {
            Found::Legal(order) => portfolio.applied_in_order(order),
            Found::Impossible(_) => applied_by_normal_form(portfolio.operations()),
            Found::Unknown(_) => Applied::default(),
        };
        return Ok(Decided { applied, ..Decided::by(name, found, obstacles) });
    }
    Err(obstacles)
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
        decide_spaced_with(&Typed::new(model, operations), budget, engine).with_core(Vec::new())
    };
    match SpacedMoments::of(operations) {
        Some(spaced) => spaced.restore(decide(&spaced.operations)),
        None => decide(operations),
    }
}

/// As [`decide_with`], for operations whose moments are distinct odd numbers.
pub(crate) fn decide_spaced_with(
    operations: &dyn Operations,
    budget: &Budget<'_>,
    engine: Engine,
) -> Decided {
    run_search(operations, budget, (engine, Aim::Prefix), Vec::new())
}

/// Treatment of the crashed operations if no order is legal, as the normal form counts them.
/// `why_kept` is `None`, because it explains the cost of a search, and there was no search.
fn applied_by_normal_form(operations: &dyn Operations) -> Applied {
    if !(0..operations.len()).any(|at| operations.span(at).is_pending()) {
        return Applied::default();
    }
    Applied { why_kept: None, ..operations.normal_form().1 }
}

fn check_order(operations: &dyn Operations, order: Vec<usize>, by: &'static str) -> Found {
    if operations.is_linearization(&order) {
        Found::Legal(order)
    } else {
        Found::Unknown(Doubt::Certificate(by))
    }
}

fn run_search(
    operations: &dyn Operations,
    budget: &Budget<'_>,
    (engine, aim): (Engine, Aim),
    obstacles: Obstacles,
) -> Decided {
    let (normal, applied) = operations.normal_form();
    let outcome = engine.search(&*normal, budget, aim);
    let positions = positions(&*normal, operations);
    let found = match outcome.answer {
        Answer::Legal(order) => check_order(operations, translate(order, &positions), SEARCH),
        Answer::Impossible(stuck) => {
            let until = stuck.blocked.map_or(NEVER, |blocked| normal.span(blocked).end);
            Found::Impossible(Proof::Until(until))
        }
        Answer::Exhausted(what, stuck) => {
            Found::Unknown(Doubt::Exhausted(what, stuck.blocked.map(|blocked| positions[blocked])))
        }
    };
    let cost = Cost { states: outcome.states, bytes: outcome.bytes, ..Cost::default() };
    Decided { found, decided_by: SEARCH, obstacles, applied, cost }
}

/// Position in `all` of each operation of `normal`. The normal form removes and changes operations,
/// but keeps their order.
fn positions(normal: &dyn Operations, all: &dyn Operations) -> Vec<usize> {
    let mut positions = Vec::with_capacity(normal.len());
    let mut at = 0;
    for kept in 0..normal.len() {
        let call = normal.span(kept).call;
        while all.span(at).call != call {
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
