//! The plain search for a legal order: the algorithm of Wing and Gong, with Lowe's rule that no
//! configuration is visited twice.
//!
//! The search places one operation after another. Any operation may come next that began before the
//! first end among those not placed (*Wing and Gong 1993*). The search never visits a configuration
//! twice, that is, the same state with the same operations placed (*Lowe 2017, §3*). The caller
//! judges each key separately (*Horn and Kroening 2015*). The worst case is exponential in the
//! number of operations open at a time.
//!
//! Three further rules make reads and crashed operations cheap. They lose no legal order; the
//! proofs are those of J1, J3 and J4 in `space.rs`:
//!
//! - An operation that changes no state is placed as soon as it is legal, without trying
//!   alternatives.
//! - Crashed operations with equal inputs form a class. A class is used in the order in which its
//!   operations began, so the search only counts them.
//! - Of two configurations that differ only in these counts, the one with the lower counts makes
//!   the other superfluous ([`VisitedSet`]).
//!
//! A configuration is stored as the position of the first operation not placed and the words of a
//! bitset from there on. It takes tens of bytes, however long the history is.

use std::cmp::Reverse;

use super::event_list::EventList;
use super::input_numbers::InputNumbers;
use super::meter::Meter;
use super::states::States;
use super::visited_set::{Visit, VisitedSet};
use super::{Answer, Exhausted, Outcome, Stuck, is_recorded};
use crate::Budget;
use crate::linearizability::interval::NEVER;
use crate::linearizability::operations::{Operations, Span, spans};

/// Number of states between two calls of [`Budget::stop`].
const STOP_INTERVAL: u64 = 4_096;

/// Budget of the table of states. The search counts their bytes itself.
const UNLIMITED: Budget<'static> = Budget { bytes: u64::MAX, ..Budget::DEFAULT };

/// Rules that the search follows in addition to those of Wing, Gong and Lowe.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rules {
    /// Places an operation that changes no state as soon as it is legal.
    pub pure_first: bool,
    /// Groups crashed operations by input, uses them in the order in which they began, and skips a
    /// configuration if one with lower counts was visited.
    pub classes: bool,
}

impl Rules {
    pub(super) const ALL: Rules = Rules { pure_first: true, classes: true };
    /// The search as published.
    pub(super) const NONE: Rules = Rules { pure_first: false, classes: false };
}

/// Searches for a legal order of `operations`. The order contains every operation with an end once,
/// within its interval; it may leave out operations without an end.
pub(super) fn search(operations: &dyn Operations, budget: &Budget<'_>, rules: Rules) -> Outcome {
    Search::new(operations, budget, rules).run()
}

/// A placed operation, with the values that backtracking restores.
struct Step {
    placed: Placed,
    /// State before the operation.
    before: u32,
    /// Value of `Search::high` before the operation.
    high_before: u32,
    /// Next alternative to try after the operation is taken back; `None` if it had no alternative.
    resume: Option<Cursor>,
}

#[derive(Clone, Copy)]
enum Placed {
    Definite(usize),
    Crashed(usize),
}

/// Next alternative to try in a configuration: an entry of the event list, or a class of crashed
/// operations.
#[derive(Clone, Copy)]
enum Cursor {
    Entry(u32),
    Class(usize),
}

struct Search<'a> {
    budget: &'a Budget<'a>,
    spans: Vec<Span>,
    /// Positions of the operations that have an end, in the order in which they began.
    definite: Vec<usize>,
    pure: Vec<bool>,
    list: EventList,
    /// Positions of the crashed operations, grouped by input; each class in the order in which its
    /// operations began.
    classes: Vec<Vec<usize>>,
    used: Vec<u32>,
    placed: Vec<u32>,
    /// One more than the highest index in `definite` that is placed; 0 if none is.
    high: u32,
    states: Box<dyn States + 'a>,
    unlimited: Meter<'static>,
    /// Number of states that `state_bytes` includes.
    counted: u32,
    state_bytes: usize,
    state: u32,
    path: Vec<Step>,
    visited: VisitedSet,
    key: Vec<u32>,
    explored: u64,
    next_stop: u64,
    crashed: usize,
    furthest: (u64, usize, Reverse<usize>),
    stuck: Stuck,
}

impl<'a> Search<'a> {
    fn new(operations: &'a dyn Operations, budget: &'a Budget<'a>, rules: Rules) -> Self {
        let spans = spans(operations);
        let mut order: Vec<usize> = (0..spans.len()).collect();
        order.sort_by_key(|&at| spans[at].begin);
        let (definite, crashed): (Vec<usize>, Vec<usize>) =
            order.into_iter().partition(|index| !spans[*index].is_pending());
        let intervals: Vec<(u64, u64)> =
            definite.iter().map(|index| (spans[*index].begin, spans[*index].end)).collect();
        let pure: Vec<_> =
            definite.iter().map(|index| rules.pure_first && operations.is_pure(*index)).collect();
        let classes = match rules.classes {
            true => classes(operations, &crashed),
            false => crashed.iter().map(|index| vec![*index]).collect::<Vec<_>>(),
        };
        Search {
            budget,
            spans,
            list: EventList::new(&intervals),
            placed: vec![0; definite.len().div_ceil(32)],
            definite,
            pure,
            used: vec![0; classes.len()],
            classes,
            high: 0,
            states: operations.states(),
            unlimited: Meter::new(&UNLIMITED),
            counted: 0,
            state_bytes: 0,
            state: 0,
            path: Vec::new(),
            visited: VisitedSet::new(rules.classes),
            key: Vec::new(),
            explored: 0,
            next_stop: STOP_INTERVAL,
            crashed: 0,
            furthest: (0, 0, Reverse(0)),
            stuck: Stuck::default(),
        }
    }

    fn run(mut self) -> Outcome {
        let initial = self.states.initial(&mut self.unlimited);
        self.state = initial.expect("invariant: the table has no limit of bytes");
        self.count_bytes(self.state);
        let mut arrived = self.arrive();
        loop {
            let mut cursor = match arrived {
                Ok(cursor) => cursor,
                Err(answer) => return self.finish(answer),
            };
            while cursor.and_then(|cursor| self.advance(cursor)).is_none() {
                cursor = self.backtrack();
                if cursor.is_none() {
                    let stuck = std::mem::take(&mut self.stuck);
                    return self.finish(Answer::Impossible(stuck));
                }
            }
            arrived = self.arrive();
        }
    }

    fn finish(self, answer: Answer) -> Outcome {
        Outcome { answer, states: self.explored, bytes: self.bytes() as u64 }
    }

    /// Enters a new configuration: places the operations that change no state, and returns the
    /// first alternative to try. `None` if the configuration was visited before. The error is the
    /// answer of the whole search.
    fn arrive(&mut self) -> Result<Option<Cursor>, Answer> {
        self.place_pure();
        let Some(first) = self.list.first() else {
            return Err(Answer::Legal(self.order()));
        };
        self.record_progress();
        self.explored += 1;
        match self.remember(first) {
            Visit::Known(compared) => {
                self.explored += compared / 64;
                self.check_budget().map(|()| None)
            }
            Visit::New(compared) => {
                self.explored += compared / 64;
                self.check_budget().map(|()| Some(Cursor::Entry(first)))
            }
            Visit::Full => Err(self.exhausted(Exhausted::Bytes)),
        }
    }

    /// Places every operation that may come next and changes no state. This loses no legal order:
    /// in any order of the remaining operations, such an operation can move to the front.
    fn place_pure(&mut self) {
        let mut entry = self.list.first();
        while let Some(at) = entry
            && let Some(index) = EventList::begins(at)
        {
            entry = self.list.after(at);
            if self.pure[index] && self.states.is_legal(self.state, self.definite[index]) {
                self.place(Placed::Definite(index), self.state, None);
                // The placed operation may have had the first end, so further operations may come
                // next.
                entry = self.list.first();
            }
        }
    }

    /// Tries the alternatives from `cursor` on and places the first legal one.
    fn advance(&mut self, mut cursor: Cursor) -> Option<()> {
        while let Cursor::Entry(entry) = cursor {
            let Some(index) = EventList::begins(entry) else {
                cursor = Cursor::Class(0);
                break;
            };
            cursor = Cursor::Entry(
                self.list.after(entry).expect("invariant: an end follows every beginning"),
            );
            if let Some(state) = self.outcome(self.definite[index]) {
                self.place(Placed::Definite(index), state, Some(cursor));
                return Some(());
            }
        }
        let Cursor::Class(mut class) = cursor else { return None };
        let first_to_end = self.list.first_to_end()?;
        let limit = self.spans[self.definite[first_to_end]].end;
        while class < self.classes.len() {
            if let Some(state) = self.crashed_outcome(class, limit) {
                self.place(Placed::Crashed(class), state, Some(Cursor::Class(class + 1)));
                return Some(());
            }
            class += 1;
        }
        None
    }

    /// State after the next crashed operation of a class. `None` if the class has no such operation
    /// that began before `limit`, or if it is not legal or changes nothing: then it can be left
    /// out.
    fn crashed_outcome(&mut self, class: usize, limit: u64) -> Option<u32> {
        let next = *self.classes[class].get(self.used[class] as usize)?;
        if self.spans[next].begin > limit {
            return None;
        }
        self.outcome(next).filter(|state| *state != self.state)
    }

    fn outcome(&mut self, operation: usize) -> Option<u32> {
        let after = self.states.after(self.state, operation, &mut self.unlimited);
        let after =
            after.expect("invariant: the visited set is full before the table of states")?;
        self.count_bytes(after);
        Some(after)
    }

    fn place(&mut self, placed: Placed, after: u32, resume: Option<Cursor>) {
        self.path.push(Step { placed, before: self.state, high_before: self.high, resume });
        self.state = after;
        match placed {
            Placed::Definite(index) => {
                self.list.lift(index);
                self.placed[index / 32] |= 1 << (index % 32);
                self.high = self.high.max(index as u32 + 1);
            }
            Placed::Crashed(class) => {
                self.used[class] += 1;
                self.crashed += 1;
            }
        }
    }

    /// Takes back operations until one had an alternative, and returns that alternative; `None` if
    /// no operation had one.
    fn backtrack(&mut self) -> Option<Cursor> {
        loop {
            let step = self.path.pop()?;
            self.state = step.before;
            self.high = step.high_before;
            match step.placed {
                Placed::Definite(index) => {
                    self.list.unlift(index);
                    self.placed[index / 32] &= !(1 << (index % 32));
                }
                Placed::Crashed(class) => {
                    self.used[class] -= 1;
                    self.crashed -= 1;
                }
            }
            if step.resume.is_some() {
                return step.resume;
            }
        }
    }

    /// Adds the configuration to the visited set, unless it need not be visited. Its key consists
    /// of the state, the first operation not placed, and the words of the bitset from there to the
    /// last one placed.
    fn remember(&mut self, first: u32) -> Visit {
        let gap = first / 2;
        self.key.clear();
        self.key.extend([self.state, gap]);
        if self.high > gap {
            let (from, to) = (gap as usize / 32, self.high as usize);
            self.key.extend_from_slice(&self.placed[from..to.div_ceil(32)]);
        }
        self.visited.visit(&self.key, &self.used)
    }

    /// Counts the bytes of a state if it is new.
    fn count_bytes(&mut self, state: u32) {
        if state == self.counted {
            self.counted += 1;
            // A generous estimate, with the table's index and spare room.
            self.state_bytes += 2 * self.states.bytes(state) + 16;
        }
    }

    fn bytes(&self) -> usize {
        self.visited.bytes()
            + self.state_bytes
            + self.list.bytes()
            + self.path.capacity() * size_of::<Step>()
    }

    fn check_budget(&mut self) -> Result<(), Answer> {
        if self.explored > self.budget.states {
            return Err(self.exhausted(Exhausted::States));
        }
        if self.bytes() as u64 > self.budget.bytes {
            return Err(self.exhausted(Exhausted::Bytes));
        }
        if self.explored >= self.next_stop {
            self.next_stop = self.explored + STOP_INTERVAL;
            if (self.budget.stop)() {
                return Err(self.exhausted(Exhausted::Stopped));
            }
        }
        Ok(())
    }

    fn exhausted(&mut self, what: Exhausted) -> Answer {
        Answer::Exhausted(what, std::mem::take(&mut self.stuck))
    }

    /// Stores the configuration if it is the furthest so far: the one in which the first end of a
    /// remaining operation is latest, then with the most operations placed that have an end, then
    /// with the fewest crashed ones.
    fn record_progress(&mut self) {
        let Some(first_to_end) = self.list.first_to_end() else { return };
        let end = self.spans[self.definite[first_to_end]].end;
        assert!(end != NEVER);
        let progress = (end, self.path.len() - self.crashed, Reverse(self.crashed));
        if progress <= self.furthest && self.stuck.blocked.is_some() {
            return;
        }
        self.furthest = progress;
        self.stuck.blocked = Some(self.definite[first_to_end]);
        if is_recorded(self.spans.len()) {
            self.stuck.order = self.order();
        }
    }

    /// The operations placed, in order.
    fn order(&self) -> Vec<usize> {
        let mut used = vec![0; self.classes.len()];
        self.path
            .iter()
            .map(|step| match step.placed {
                Placed::Definite(index) => self.definite[index],
                Placed::Crashed(class) => {
                    used[class] += 1;
                    self.classes[class][used[class] - 1]
                }
            })
            .collect()
    }
}

/// Groups crashed operations by input. Classes are in the order of their first members.
fn classes(operations: &dyn Operations, crashed: &[usize]) -> Vec<Vec<usize>> {
    let mut classes: Vec<Vec<usize>> = Vec::new();
    let mut numbers = InputNumbers::new(operations);
    for index in crashed {
        let class = numbers.of(*index) as usize;
        if class == classes.len() {
            classes.push(Vec::new());
        }
        classes[class].push(*index);
    }
    classes
}
