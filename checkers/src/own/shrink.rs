//! Counterexamples for a model without hints.
//!
//! The usual reductions need to know which operations only read, and which overwrite the state.
//! Here a complete search of the shortest illegal prefix supplies such facts: if that prefix had a
//! legal order, the search would have taken every step of one. So these reductions are monotone:
//!
//! - drop an operation that changed no state in any of its steps;
//! - drop the operations that ended before some moment, weaken those that were open then, and start
//!   in any state in which one of the others was tried.
//!
//! Operations without an outcome stay until the contradiction is established.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use tribunal_history::Value;

use super::state_sets::{STATES_MAX, StateSets};
use crate::linearizability::engine::{Aim, Answer};
use crate::linearizability::notation::Shrunk;
use crate::linearizability::operations::Typed;
use crate::{Budget, Engine, Interval};

/// Number of recent states from which a counterexample starts, although fewer may be possible. It
/// then contains the operations that rule the others out, which explain the violation.
const RECENT_STATES: usize = 50;
/// Maximum number of states for one candidate.
const CANDIDATE_STATES: u64 = 20_000;
/// Maximum number of states and operations of all candidates.
const TOTAL_COST: u64 = 1_000_000;

type Operation = Interval<StateSets>;

/// Steps that a search took with completed operations, which are known by their ends.
#[derive(Default)]
pub(super) struct Visits {
    /// Each state, with the last operation that was tried in it.
    states: BTreeMap<Value, u64>,
    changing: BTreeSet<u64>,
}

impl Visits {
    pub(super) fn add(&mut self, end: u64, state: &Value, next: &[Value]) {
        let last = self.states.entry(state.clone()).or_insert(end);
        *last = end.max(*last);
        if next.iter().any(|next| next != state) {
            self.changing.insert(end);
        }
    }

    fn changes_nothing(&self, operation: &Operation) -> bool {
        !operation.is_pending() && !self.changing.contains(&operation.end)
    }

    /// All states that are possible at a moment, and some before it.
    fn states_at(&self, moment: u64) -> Arc<[Value]> {
        let mut lasts: Vec<u64> = self.states.values().copied().collect();
        lasts.sort_unstable();
        let recent = lasts.get(lasts.len().saturating_sub(RECENT_STATES));
        let since = recent.map_or(moment, |recent| moment.min(*recent));
        let states = self.states.iter().filter(|(_, last)| **last >= since);
        states.map(|(state, _)| state.clone()).collect()
    }
}

/// Shrinks operations that have no legal order; `None` if the budget ends before the first result.
pub(super) fn shrink(
    model: &StateSets,
    all: &[Operation],
    budget: &Budget<'_>,
) -> Option<Shrunk<StateSets>> {
    let mut judge = Judge { budget, states: 0, left: TOTAL_COST, gave_up: false };
    let (prefix, last) = judge.shortest_prefix(model, all)?;
    let visits = judge.visits(model, &prefix, last)?;
    let mut notes = Vec::new();
    let late = judge.late_start(model, &prefix, &visits);
    if late.is_some() {
        notes.push(
            "the counterexample begins in any state that earlier operations can leave".into(),
        );
    }
    let (model, mut operations) = late.unwrap_or_else(|| (model.clone(), prefix));
    judge.reduce(&mut operations, &|it| visits.changes_nothing(it), &|judge, rest| {
        judge.is_legal(&model, rest) == Some(false)
    });
    // Without such an operation there are only fewer orders. It is shown if it explains another.
    let count = operations.len();
    judge.reduce(&mut operations, &Operation::is_pending, &|judge, rest| {
        judge.is_legal(&model, &cut(rest, last - 1)) == Some(true)
    });
    if count > operations.len() {
        let open = count - operations.len();
        notes.push(format!("open operations that cannot resolve it are not shown: {open}"));
    }
    Some(Shrunk { model, operations, is_minimal: !judge.gave_up, states: judge.states, notes })
}

struct Judge<'a> {
    budget: &'a Budget<'a>,
    states: u64,
    left: u64,
    gave_up: bool,
}

impl Judge<'_> {
    fn search(&mut self, model: &StateSets, operations: &[Operation], states: u64) -> Answer {
        let budget = Budget { states, ..*self.budget };
        let found = Engine::JustInTime.search(&Typed::new(model, operations), &budget, Aim::Prefix);
        self.states += found.states;
        found.answer
    }

    fn is_spent(&mut self) -> bool {
        let is_spent = self.left == 0 || (self.budget.stop)();
        self.gave_up |= is_spent;
        is_spent
    }

    fn is_legal(&mut self, model: &StateSets, candidate: &[Operation]) -> Option<bool> {
        let (before, size) = (self.states, candidate.len() as u64);
        let answer = self.search(model, candidate, CANDIDATE_STATES + 2 * size);
        self.left = self.left.saturating_sub(self.states - before + size);
        let is_decided = !matches!(answer, Answer::Exhausted(..));
        self.gave_up |= !is_decided;
        is_decided.then_some(matches!(answer, Answer::Legal(_)))
    }

    /// Shortest prefix without a legal order, and its last moment.
    fn shortest_prefix(
        &mut self,
        model: &StateSets,
        all: &[Operation],
    ) -> Option<(Vec<Operation>, u64)> {
        let most = self.budget.states;
        let Answer::Impossible(stuck) = self.search(model, all, most) else { return None };
        // The search may have used the results of operations that were still open at that end.
        let blocked = all[stuck.blocked?].end;
        let open =
            all.iter().filter(|it| !it.is_pending() && (it.begin..=it.end).contains(&blocked));
        let possible = blocked..=open.map(|it| it.end).max()?;
        let mut ends: Vec<u64> = all.iter().map(|it| it.end).collect();
        ends.retain(|end| possible.contains(end));
        ends.sort_unstable();
        let first = ends.partition_point(|end| {
            !matches!(self.search(model, &cut(all, *end), most), Answer::Impossible(_))
        });
        ends.get(first).map(|end| (cut(all, *end), *end))
    }

    /// Steps of the prefix, and of a legal order up to its `last` end. Every candidate keeps that
    /// order and that operation, so that no earlier result gets the blame.
    fn visits(&mut self, model: &StateSets, prefix: &[Operation], last: u64) -> Option<Visits> {
        let mut named = prefix.to_vec();
        for Operation { output, end, .. } in &mut named {
            output.iter_mut().for_each(|reply| reply.end = *end);
        }
        let visits = Arc::new(Mutex::default());
        let watched = StateSets { visits: Some(Arc::clone(&visits)), ..model.clone() };
        let answer = self.search(&watched, &named, self.budget.states);
        self.search(&watched, &cut(&named, last - 1), self.budget.states);
        let mut visits: Visits =
            std::mem::take(&mut *visits.lock().unwrap_or_else(PoisonError::into_inner));
        visits.changing.insert(last);
        matches!(answer, Answer::Impossible(_)).then_some(visits)
    }

    /// Tries ever longer ends of the prefix, until one has no legal order from any possible state.
    fn late_start(
        &mut self,
        model: &StateSets,
        prefix: &[Operation],
        visits: &Visits,
    ) -> Option<(StateSets, Vec<Operation>)> {
        let mut length = 1;
        while length < prefix.len() && !self.is_spent() {
            let moment = prefix[prefix.len() - length].begin;
            length += 1 + length / 32;
            let late = StateSets { start: visits.states_at(moment), ..model.clone() };
            if late.start.len() > STATES_MAX / 2 {
                break;
            }
            let stays = |it: &&Operation| {
                it.begin >= moment || it.end > moment && !visits.changes_nothing(it)
            };
            let mut rest: Vec<_> = prefix.iter().filter(stays).cloned().collect();
            rest.iter_mut().filter(|it| it.begin < moment).for_each(Operation::weaken);
            // Reads that only contradict each other would seem to show a value from nowhere.
            let changes = rest.iter().filter(|it| !visits.changes_nothing(it)).count();
            if (changes > 1 || rest.len() == 1) && self.is_legal(&late, &rest) == Some(false) {
                return Some((late, rest));
            }
        }
        None
    }

    /// Leaves out operations that `may_go`, as long as the rest `is_enough`: first all together,
    /// then halves, and finally single ones.
    fn reduce(
        &mut self,
        operations: &mut Vec<Operation>,
        may_go: &dyn Fn(&Operation) -> bool,
        is_enough: &dyn Fn(&mut Self, &[Operation]) -> bool,
    ) {
        let mut width = usize::MAX;
        while width > 1 {
            let calls: Vec<_> =
                operations.iter().filter(|it| may_go(it)).map(|it| it.call).collect();
            width = width.div_ceil(2).min(calls.len()).max(1);
            for part in calls.chunks(width) {
                if self.is_spent() {
                    return;
                }
                let mut rest = operations.clone();
                rest.retain(|it| part.binary_search(&it.call).is_err());
                if is_enough(self, &rest) {
                    *operations = rest;
                }
            }
        }
    }
}

/// Operations that began before `until`, with later ends unknown and without reads that lack one.
fn cut(all: &[Operation], until: u64) -> Vec<Operation> {
    let mut prefix: Vec<_> = all.iter().filter(|it| it.begin < until).cloned().collect();
    prefix.iter_mut().filter(|it| it.end > until).for_each(Operation::weaken);
    prefix.retain(|it| !(it.is_pending() && it.input.is_read));
    prefix
}
