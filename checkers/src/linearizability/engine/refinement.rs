//! Runs the race. Some of its searches do not count crashed operations, except where this matters
//! (**J5**).
//!
//! *Counterexample-guided refinement* (Clarke, Grumberg, Jha, Lu, Veith 2000): a search that may
//! use the crashed operations of a class any number of times has fewer configurations, because they
//! do not contain the number used. If this search finds no order, there is none. If it finds an
//! order that never uses more operations of a class than have begun, that order is legal. Otherwise
//! the overused classes are counted from then on, and the search starts again, at most once for
//! each class.
//!
//! To find the shortest prefix without a legal order, the search has a *goal*, at first the end of
//! the history. Look-ahead (J7) considers only the items that end before the goal. If no
//! configuration reaches the goal, the latest end that stopped one becomes the new goal, and the
//! search starts again. This repeats until a configuration reaches the goal.

use super::race::{Ended, Entrant, Race};
use super::space::Space;
use super::timeline::Event;
use super::trail::order;
use super::{Aim, Answer, Exhausted, Stuck};

/// Number of states that the search for the longest order may visit in any case.
const LONGEST_STATES: u64 = 10_000;

/// Decides whether there is a legal order. If there is none, finds the shortest prefix of the
/// history without a legal order.
pub(super) fn refine(space: &mut Space<'_>, entrants: &[Entrant]) -> Answer {
    let end = space.goal;
    // If every class is counted anyway, searches that refine would only repeat the exact ones.
    let may_refine = !space.counted.iter().all(|is_counted| *is_counted);
    let has_exact = entrants.iter().any(|entrant| entrant.is_exact);
    let entrants =
        entrants.iter().filter(|entrant| entrant.is_exact || may_refine || !has_exact).copied();
    let mut race = Race::new(space, entrants.clone());
    let found = loop {
        let ended = match race.run(space) {
            Ok(ended) => ended,
            Err(exhausted) => break Err(exhausted),
        };
        match ended {
            Ended::AtGoal(steps) => match order(&space.timeline, &space.spans, &steps) {
                Ok(order) if space.goal == end => break Ok(Found::Order(order)),
                Ok(_) => break Ok(Found::Blocked(space.goal)),
                Err(overused) => {
                    overused.into_iter().for_each(|class| space.counted[class as usize] = true);
                    let is_all = space.counted.iter().all(|is_counted| *is_counted);
                    race.restart(space, is_all && has_exact, |entrant| !entrant.is_exact);
                }
            },
            Ended::Blocked(blocking_end) => {
                let is_reached = space.furthest.as_ref().is_some_and(|it| it.event == blocking_end);
                if is_reached || space.aim <= Aim::Verdict {
                    break Ok(Found::Blocked(blocking_end));
                }
                // No order with the crashed operations available is known to reach this event:
                // look-ahead stopped the search earlier, or the configurations there overuse a
                // class. Search again with this event as the goal, because items that end there or
                // later need not be legal.
                space.goal = blocking_end;
                race.restart(space, false, |_| true);
            }
        }
    };
    race.end(space);
    match found {
        Ok(Found::Order(order)) => Answer::Legal(order),
        Ok(Found::Blocked(blocking_end)) => {
            find_longest_order(space, entrants, blocking_end);
            Answer::Impossible(stuck(space, Some(blocking_end)))
        }
        Err(exhausted) if space.goal == end => {
            let at = space.furthest.as_ref().map(|furthest| furthest.event);
            Answer::Exhausted(exhausted, stuck(space, at))
        }
        // It is certain that no order passes the goal, even if the budget ended before an order was
        // found that reaches it.
        Err(_) => Answer::Impossible(stuck(space, Some(space.goal))),
    }
}

/// Result of all races.
enum Found {
    /// A legal order.
    Order(Vec<usize>),
    /// No order passes this event, and some order reaches it.
    Blocked(u32),
}

/// Searches for the longest order up to the event `blocking_end`, without look-ahead and with all
/// classes counted. The order known so far may be shorter, because a configuration that overuses a
/// class may have dominated a longer one, or because look-ahead left a longer one out.
fn find_longest_order(
    space: &mut Space<'_>,
    entrants: impl Iterator<Item = Entrant>,
    blocking_end: u32,
) {
    if space.records_order() {
        space.looks_ahead = false;
        space.goal = blocking_end + 1;
        space.meter.limit_further_states(space.meter.states().max(LONGEST_STATES));
        let exact = entrants.map(|entrant| Entrant { is_exact: true, ..entrant });
        let mut race = Race::new(space, exact.take(1));
        // If the budget ends first, the order known so far is reported.
        let _: Result<_, Exhausted> = race.run(space);
        race.end(space);
    }
}

/// Operation that ends at this event, and the longest order known up to the event.
fn stuck(space: &mut Space<'_>, at: Option<u32>) -> Stuck {
    let Some(Event::End(item)) = at.and_then(|at| space.timeline.events.get(at as usize)) else {
        return Stuck::default();
    };
    let blocked = Some(space.timeline.items[*item as usize].position as usize);
    let steps = space.furthest.take().map(|furthest| furthest.steps).unwrap_or_default();
    let order = order(&space.timeline, &space.spans, &steps).unwrap_or_default();
    Stuck { blocked, order }
}
