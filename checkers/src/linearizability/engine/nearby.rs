//! Rule **J8**: a contradiction among the operations near the point at which a search is stuck.
//!
//! To show that no order is legal, a search must try every order of the whole history before that
//! point. Most contradictions need only the last few operations, whose orders are soon tried.

use super::race::Entrant;
use super::space::Space;
use super::timeline::Event;
use super::{Aim, Answer, just_in_time};
use crate::Budget;
use crate::linearizability::operations::{Operations, Selection, Span};

/// Numbers of items before the stuck point after which a stretch begins, in the order of trying.
const STRETCHES: [usize; 4] = [8, 24, 72, 216];

/// Number of items before the stuck point among which the open ones are looked for.
const OPEN_MAX: usize = 128;

/// Number of states for a stretch, besides four for each of its operations.
const STRETCH_STATES: u64 = 50;

/// Attempts of one search.
#[derive(Default)]
pub(super) struct Nearby {
    /// Furthest event when the search last asked.
    seen: Option<u32>,
    /// Furthest event at the last attempt.
    tried: Option<u32>,
    /// Number of states of all attempts.
    states: u64,
}

impl Nearby {
    /// An end that no legal order passes, if the search has not advanced since it last asked and a
    /// stretch shows one. The attempts take at most about a third of the search's states.
    pub(super) fn blocking_end(&mut self, space: &mut Space<'_>) -> Option<u32> {
        let furthest = space.furthest.as_ref()?.event;
        let is_stuck = self.seen.replace(furthest) == Some(furthest);
        if !is_stuck || self.tried == Some(furthest) || 3 * self.states > space.meter.states() {
            return None;
        }
        self.tried = Some(furthest);
        let before = space.meter.states();
        let found = attempt(space, furthest);
        self.states += space.meter.states() - before;
        found
    }
}

fn attempt(space: &mut Space<'_>, furthest: u32) -> Option<u32> {
    let (timeline, spans) = (&space.timeline, &space.spans);
    let begun =
        timeline.events[..furthest as usize].iter().rev().find_map(|event| match event {
            Event::Begin(item) => Some(*item as usize + 1),
            Event::End(_) | Event::Crash(_) => None,
        })?;
    // Look-ahead stops a search before the operation that is to blame ends, so include all open
    // ones.
    let last =
        timeline.items[begun.saturating_sub(OPEN_MAX)..begun].iter().max_by_key(|it| it.end)?;
    let until = spans[last.position as usize].end;
    let mut earlier = begun;
    for length in STRETCHES {
        let before = &timeline.items[..earlier.min(begun.checked_sub(length)?)];
        earlier = before.iter().rposition(|item| timeline.is_blind(item.slot))?;
        if begun - earlier > 2 * STRETCHES[STRETCHES.len() - 1] {
            return None;
        }
        let first = &spans[before[earlier].position as usize];
        let stretch = space.operations.select(&stretch(space.operations, spans, first, until));
        let states = STRETCH_STATES + 4 * stretch.len() as u64;
        let budget = Budget { states, ..space.meter.rest() };
        let outcome = just_in_time(&*stretch, &budget, &Entrant::ALL, Aim::Stretch);
        space.meter.work(spans.len());
        space.meter.add_states(outcome.states);
        if matches!(outcome.answer, Answer::Impossible(_)) {
            return Some(last.end);
        }
    }
    None
}

/// The operations from the blind operation `first` to the moment `until`. Those that end later are
/// weakened, and so are those that overlap `first` and are not blind.
///
/// *Monotone*: if all operations have a legal order, the stretch has one. Take that order from
/// `first` on, up to the last operation that ends by `until`, and put in front of it the completed
/// blind operations of the stretch that came before `first`. They are legal in every state, and
/// `first` leaves the same state after them. All others that are missing have no end.
pub(super) fn stretch(
    operations: &dyn Operations,
    spans: &[Span],
    first: &Span,
    until: u64,
) -> Selection {
    let mut stretch = Selection::default();
    for (at, span) in spans.iter().enumerate() {
        if span.begin <= until && !span.precedes(first) {
            let may_come_before = !first.precedes(span) && !operations.is_blind(at);
            stretch.keep(at, span.end > until || may_come_before);
        }
    }
    stretch
}
