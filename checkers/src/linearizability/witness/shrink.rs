//! Reduction of thousands of operations to a few that have no legal order.
//!
//! Every reduction is *monotone*: it turns a linearizable history into a linearizable one. So if
//! the result has no legal order, the original had none, and the small history is a proof about the
//! large one. The reductions are:
//!
//! - *cut*: keep the operations that began before some moment, and make later ends unknown;
//! - *drop* an operation that changes no state;
//! - *weaken* an operation: its end and its answer become unknown;
//! - *leave out units* that the model defines: values, elements, keys, clients of a lock;
//! - *start at a write*: drop the operations that ended before the write began, after weakening
//!   those that overlap the write and observe something;
//! - the normal form, which is exact.
//!
//! A cut is monotone because a legal order, up to the last operation that had ended, is a legal
//! order of the operations that remain. Those in it that end later count as crashed. A legal order
//! also stays legal if an operation is weakened; a refused cas is then left out of it. The other
//! reductions have their proofs at their functions.
//!
//! No reduction drops a single write, because a read may need it. Each candidate is judged again.

mod candidate;

use crate::linearizability::decide::Proof;
use crate::linearizability::engine::{Aim, Answer, Engine, Outcome};
use crate::linearizability::interval::{Interval, NEVER};
use crate::linearizability::operations::{Operations, Selection, Span, copies, spans};
use crate::{Budget, Model};
use candidate::{Candidate, Candidates};

/// Largest conflict of an algorithm, in operations, that is shown without being shrunk.
const UNSHRUNK_MAX: usize = 8;

/// Number of states that a candidate may take in the first pass, besides two for each of its
/// operations. Most candidates need far fewer, and an expensive one is rarely a good step.
const FIRST_CANDIDATE_STATES: u64 = 100;

/// Factor by which each further pass raises the states of a candidate.
const PASS_FACTOR: u64 = 16;

/// Maximum number of states for one candidate.
const CANDIDATE_STATES_MAX: u64 = 100_000;

/// States and operations of all candidates together: so many for each state and operation of the
/// verdict, within these bounds.
const COST_FACTOR: u64 = 64;
const TOTAL_COST: std::ops::RangeInclusive<u64> = 200_000..=3_000_000;

/// Maximum size of a history of which every possible start is tried.
const EVERY_START_MAX: usize = 256;

/// Number of operations in the first window at the end of a larger history; each next window has
/// twice as many.
const WINDOW_MIN: usize = 8;

/// Maximum number of starts tried in each window.
const STARTS_PER_WINDOW_MAX: usize = 4;

/// Operations that have no legal order.
pub(crate) struct Conflict<M: Model> {
    /// The operations, sorted by their beginnings. A weakened operation has no end.
    pub operations: Vec<Interval<M>>,
    /// Whether no reduction makes the conflict smaller; false if the budget ended first, or if some
    /// candidate was too expensive to judge.
    pub minimal: bool,
    /// Number of states explored.
    pub states: u64,
}

/// Small conflict among `all` operations, from a decision that took `states` states.
pub(crate) fn conflict<M: Model>(
    model: &M,
    all: &[Interval<M>],
    (proof, core): (&Proof, &[Interval<M>]),
    states: u64,
    budget: &Budget<'_>,
) -> Conflict<M> {
    match proof {
        // The algorithm has chosen these operations to be easy to read.
        Proof::Core if core.len() <= UNSHRUNK_MAX => {
            Conflict { operations: core.to_vec(), minimal: true, states: 0 }
        }
        Proof::Core => shrink(model, core, (NEVER, states), budget),
        Proof::Until(until) => shrink(model, all, (*until, states), budget),
        Proof::Part(part, until) => shrink(model, &copies(all, part), (*until, states), budget),
    }
}

/// Shrinks `operations`, which have no legal order. The part up to `until` is known to have none
/// already. Finding that out took `states` states; the cost of shrinking is in proportion.
fn shrink<M: Model>(
    model: &M,
    original: &[Interval<M>],
    (until, states): (u64, u64),
    budget: &Budget<'_>,
) -> Conflict<M> {
    let begins: Vec<u64> = original.iter().map(|operation| operation.begin).collect();
    let original = copies(original, &ascending_order(&begins));
    let candidates =
        Candidates { model, reductions: model.reductions(), chosen: Default::default() };
    let (minimal, states) = choose_smallest(candidates.of(original.clone()), until, states, budget);
    let mut operations = candidates.chosen.into_inner();
    restore(model, &mut operations, &original);
    Conflict { operations, minimal, states }
}

/// Positions of `moments` from the earliest to the latest. Not generic, so that the sort is not
/// compiled for each model.
fn ascending_order(moments: &[u64]) -> Vec<usize> {
    let mut order: Vec<usize> = (0..moments.len()).collect();
    order.sort_by_key(|&at| moments[at]);
    order
}

/// Chooses the smallest candidate found. Returns [`Conflict::minimal`] and [`Conflict::states`].
fn choose_smallest<'a>(
    original: Candidate<'a>,
    until: u64,
    states: u64,
    budget: &'a Budget<'a>,
) -> (bool, u64) {
    let cost =
        states.saturating_add(original.operations().len() as u64).saturating_mul(COST_FACTOR);
    // Moments of events are odd. `until` may be the even moment just before an event, which `| 1`
    // includes.
    let best = original.select(&cut(&spans(original.operations()), until | 1));
    let mut shrinker = Shrinker {
        budget,
        spans: spans(best.operations()),
        best,
        candidate_states: FIRST_CANDIDATE_STATES,
        left: cost.clamp(*TOTAL_COST.start(), *TOTAL_COST.end()),
        states: 0,
        gave_up: false,
    };
    // Late starts come first, because they are cheap however long the history is. An accepted one
    // also shows that the cut has no legal order, which otherwise needs a search.
    if !shrinker.start_in_windows() {
        let cut = shrinker.replace(original);
        shrinker.candidate_states += states;
        shrinker.accept(cut);
        shrinker.candidate_states -= states;
    }
    loop {
        shrinker.pass();
        if !shrinker.gave_up
            || shrinker.is_spent()
            || shrinker.candidate_states >= CANDIDATE_STATES_MAX
        {
            break;
        }
        shrinker.candidate_states =
            CANDIDATE_STATES_MAX.min(shrinker.candidate_states * PASS_FACTOR);
        shrinker.start_in_windows();
    }
    shrinker.best.choose();
    (!shrinker.is_spent() && !shrinker.gave_up, shrinker.states)
}

/// Restores the ends and answers of weakened operations that observe nothing, so that they are
/// shown as recorded.
///
/// *Sound*: an end only excludes orders, so the operations still have none. A silent operation does
/// not influence any other reduction, so the same reductions without weakening it give this result.
/// Other operations stay weakened, because the operations that explain them may be gone.
fn restore<M: Model>(model: &M, operations: &mut [Interval<M>], original: &[Interval<M>]) {
    let is_silent = model.reductions().is_silent;
    for operation in operations.iter_mut().filter(|operation| operation.is_pending()) {
        if let Ok(index) = original.binary_search_by_key(&operation.call, |o| o.call)
            && original[index].input == operation.input
            && is_silent(model, &original[index])
        {
            *operation = original[index].clone();
        }
    }
}

struct Shrinker<'a> {
    budget: &'a Budget<'a>,
    /// The smallest operations so far that have no legal order, and their spans.
    best: Candidate<'a>,
    spans: Vec<Span>,
    /// Number of states that a candidate may take, besides two for each of its operations.
    candidate_states: u64,
    /// Number of states and operations that may still be examined.
    left: u64,
    states: u64,
    /// Whether a candidate of the last round was too expensive to judge.
    gave_up: bool,
}

impl<'a> Shrinker<'a> {
    fn replace(&mut self, best: Candidate<'a>) -> Candidate<'a> {
        self.spans = spans(best.operations());
        std::mem::replace(&mut self.best, best)
    }

    /// Size that every accepted candidate reduces: the number of operations, and of those that must
    /// happen.
    fn size(&self) -> (usize, usize) {
        let definite = self.spans.iter().filter(|operation| !operation.is_pending()).count();
        (self.spans.len(), definite)
    }

    fn is_spent(&self) -> bool {
        self.left == 0 || (self.budget.stop)()
    }

    /// Applies all reductions in rounds, until none makes the conflict smaller.
    fn pass(&mut self) {
        self.try_guesses();
        loop {
            let before = self.size();
            self.gave_up = false;
            self.reduce(&self.best.units(), |it, units| it.best.without(units));
            self.reduce(&self.pure(), |it, calls| it.best.select(&without(&it.spans, calls)));
            self.reduce(&self.completed(), |it, calls| it.best.select(&weakened(&it.spans, calls)));
            self.cut_at_blocking_end();
            self.start_late();
            if self.size() == before || self.is_spent() {
                return;
            }
        }
    }

    fn judge(&mut self, candidate: &dyn Operations, aim: Aim) -> Answer {
        let (normal, _) = candidate.normal_form();
        let states = self.candidate_states + 2 * candidate.len() as u64;
        let budget = Budget { states, ..*self.budget };
        let Outcome { answer, states, .. } = Engine::JustInTime.search(&*normal, &budget, aim);
        self.states += states;
        self.left = self.left.saturating_sub(states + candidate.len() as u64);
        match answer {
            Answer::Impossible(mut stuck) => {
                // The normal form changes positions, so `blocked` becomes the call number of its
                // operation.
                stuck.blocked = stuck.blocked.map(|wall| normal.span(wall).call);
                Answer::Impossible(stuck)
            }
            other => other,
        }
    }

    /// Accepts the candidate if it has no legal order.
    fn accept(&mut self, mut candidate: Candidate<'a>) -> bool {
        candidate.drop_needless();
        if self.is_spent() {
            return false;
        }
        match self.judge(candidate.operations(), Aim::Verdict) {
            Answer::Impossible(_) => {
                self.replace(candidate);
                true
            }
            Answer::Exhausted(..) => {
                self.gave_up = true;
                false
            }
            Answer::Legal(_) => false,
        }
    }

    /// Tries to leave out `units`: first all together, then halves, quarters and finally single
    /// ones (after Zeller and Hildebrandt 2002).
    fn reduce<U: Clone>(&mut self, units: &[U], apply: fn(&Self, &[U]) -> Candidate<'a>) {
        let mut units = units.to_vec();
        let mut width = units.len();
        while width > 0 {
            let mut from = 0;
            while from < units.len() {
                if self.is_spent() {
                    return;
                }
                let to = (from + width).min(units.len());
                let candidate = apply(self, &units[from..to]);
                if self.accept(candidate) {
                    units.drain(from..to);
                } else {
                    from = to;
                }
            }
            width = if width == 1 { 0 } else { width.div_ceil(2) };
        }
    }

    /// Accepts the first candidate of the model that has no legal order.
    fn try_guesses(&mut self) {
        for guess in self.best.guesses() {
            if self.accept(guess) {
                return;
            }
        }
    }

    fn cut_at_blocking_end(&mut self) {
        let copy = self.best.select(&without(&self.spans, &[]));
        if let Answer::Impossible(stuck) = self.judge(copy.operations(), Aim::Prefix)
            && let Some(wall) = stuck.blocked
            && let Some(wall) = self.spans.iter().find(|operation| operation.call == wall)
            && !wall.is_pending()
        {
            self.accept(self.best.select(&cut(&self.spans, wall.end)));
        }
    }

    /// Searches for a late start in windows at the end, each twice as long as the one before. Most
    /// contradictions need few earlier operations, and small candidates are judged quickly.
    /// Returns whether one was found.
    fn start_in_windows(&mut self) -> bool {
        let starts = self.starts();
        let (mut width, mut tried) = (WINDOW_MIN, usize::MAX);
        while width < self.spans.len() {
            let before = self.spans.len() - width;
            let late = starts.partition_point(|(place, _)| *place <= before);
            for (place, call) in starts[..late].iter().rev().take(STARTS_PER_WINDOW_MAX) {
                // An earlier window may have tried this start.
                if *place < tried && self.start_at(*call) {
                    return true;
                }
                tried = tried.min(*place);
            }
            width *= 2;
        }
        false
    }

    /// Starts at the latest operation for which the remaining operations have no legal order.
    fn start_late(&mut self) {
        if self.spans.len() > EVERY_START_MAX {
            self.start_in_windows();
            return;
        }
        for (_, call) in self.starts().into_iter().rev() {
            if self.start_at(call) {
                return;
            }
        }
    }

    /// Starts at the operation with this call number, if the rest has no legal order. If the model
    /// does not allow this start, the operations that overlap it are weakened first, so that none
    /// of them depends on earlier ones.
    fn start_at(&mut self, call: usize) -> bool {
        if let Some(candidate) = self.best.start_at(call) {
            return self.accept(candidate);
        }
        let Some(first) = self.spans.iter().find(|operation| operation.call == call) else {
            return false;
        };
        let overlaps = |o: &&Span| {
            o.call != call && !o.is_pending() && !o.precedes(first) && !first.precedes(o)
        };
        let mut calls: Vec<usize> =
            self.spans.iter().filter(overlaps).map(|operation| operation.call).collect();
        calls.sort_unstable();
        let eased = self.best.select(&weakened(&self.spans, &calls));
        eased.start_at(call).is_some_and(|candidate| self.accept(candidate))
    }

    /// Operations at which a history may start, as pairs of position and call number.
    fn starts(&self) -> Vec<(usize, usize)> {
        let operations = self.best.operations();
        let may_start = |(at, o): &(usize, &Span)| !o.is_pending() && operations.is_blind(*at);
        let starts = self.spans.iter().enumerate().filter(may_start);
        starts.map(|(place, operation)| (place, operation.call)).collect()
    }

    /// Call numbers of the operations that must happen.
    fn completed(&self) -> Vec<usize> {
        let completed = self.spans.iter().filter(|operation| !operation.is_pending());
        completed.map(|operation| operation.call).collect()
    }

    /// Call numbers of the operations that change no state.
    fn pure(&self) -> Vec<usize> {
        let operations = self.best.operations();
        let pure = (0..self.spans.len()).filter(|at| operations.is_pure(*at));
        pure.map(|at| self.spans[at].call).collect()
    }
}

/// Operations that began before `until`, with later ends made unknown.
fn cut(spans: &[Span], until: u64) -> Selection {
    let mut selection = Selection::with_capacity(spans.len());
    for (at, span) in spans.iter().enumerate() {
        if span.begin < until {
            selection.keep(at, span.end > until);
        }
    }
    selection
}

/// Operations without these calls, which change no state; `calls` must be in ascending order.
fn without(spans: &[Span], calls: &[usize]) -> Selection {
    let mut selection = Selection::with_capacity(spans.len());
    for (at, span) in spans.iter().enumerate() {
        if calls.binary_search(&span.call).is_err() {
            selection.keep(at, false);
        }
    }
    selection
}

/// All operations, with the ends and outputs of `calls` unknown; `calls` must be in ascending
/// order.
fn weakened(spans: &[Span], calls: &[usize]) -> Selection {
    let mut selection = Selection::with_capacity(spans.len());
    for (at, span) in spans.iter().enumerate() {
        selection.keep(at, !span.is_pending() && calls.binary_search(&span.call).is_ok());
    }
    selection
}

#[cfg(test)]
mod tests;
