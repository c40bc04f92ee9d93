//! Several searches that take turns; the first one to finish decides.
//!
//! No search is fastest on every history. Depth first with the item that ends next finds most
//! orders at once, depth first with the oldest item finds others, and breadth first soon shows that
//! there is no order. A turn is measured in states, not in time, so that the result is the same on
//! every machine.

use super::breadth_first::BreadthFirst;
use super::depth_first::DepthFirst;
use super::nearby::Nearby;
use super::space::{Preference, Space};
use super::timeline::Timeline;
use super::trail::Step;
use super::{Aim, Exhausted};

/// Number of states in a turn.
const TURN_STATES: u64 = 1_000;

/// Number of states after which the race looks whether it is stuck (**J8**).
const SLICE_STATES: u64 = 40;

/// Result of a search that has finished.
pub(super) enum Ended {
    /// The goal was reached with these steps.
    AtGoal(Vec<Step>),
    /// No sequence of steps leads past this event.
    Blocked(u32),
}

/// A search that can run in turns.
pub(super) trait Search {
    /// Explores about `states` states; returns `None` if the search has not finished by then.
    fn run(&mut self, space: &mut Space<'_>, states: u64) -> Result<Option<Ended>, Exhausted>;

    fn bytes(&self, timeline: &Timeline) -> usize;
}

/// A search that takes part in the race.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Entrant {
    pub strategy: Strategy,
    /// Whether the search counts the crashed operations of every class, or only those in
    /// [`Space::counted`] (**J5**).
    pub is_exact: bool,
}

/// Order in which a search tries configurations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Strategy {
    /// Depth first; tries the item that ends next before the other items.
    Target,
    /// Depth first; tries the item that began first before the other items.
    Oldest,
    Breadth,
}

impl Entrant {
    /// All searches, in the order in which they start.
    pub(super) const ALL: [Entrant; 5] = [
        Entrant { strategy: Strategy::Target, is_exact: true },
        Entrant { strategy: Strategy::Breadth, is_exact: false },
        Entrant { strategy: Strategy::Target, is_exact: false },
        Entrant { strategy: Strategy::Breadth, is_exact: true },
        Entrant { strategy: Strategy::Oldest, is_exact: true },
    ];

    fn start(self, space: &mut Space<'_>) -> Result<Box<dyn Search>, Exhausted> {
        space.is_exact = self.is_exact;
        Ok(match self.strategy {
            Strategy::Target => Box::new(DepthFirst::new(space, Preference::Target)?),
            Strategy::Oldest => Box::new(DepthFirst::new(space, Preference::Oldest)?),
            Strategy::Breadth => Box::new(BreadthFirst::new(space)?),
        })
    }
}

/// The searches that take part, and the current turn.
pub(super) struct Race {
    /// Searches that have not started; the last entry starts next.
    waiting: Vec<Entrant>,
    running: Vec<(Entrant, Box<dyn Search>)>,
    /// Index in `running` of the search whose turn it is.
    at: usize,
    /// Number of states that each search may explore in its turn in the current round.
    states: u64,
    nearby: Nearby,
}

impl Race {
    /// A race in which no search has started. The first turn is longer by one state for each item:
    /// this is enough for the first search to finish a history that needs no backtracking.
    pub(super) fn new(space: &Space<'_>, entrants: impl Iterator<Item = Entrant>) -> Race {
        let mut waiting: Vec<Entrant> = entrants.collect();
        waiting.reverse();
        let states = TURN_STATES + space.timeline.items.len() as u64;
        Race { waiting, running: Vec::new(), at: 0, states, nearby: Nearby::default() }
    }

    /// Runs the searches in turns until one finishes, and returns its result. One search starts in
    /// each round, so the first one runs alone in the first round.
    ///
    /// When memory runs out, the search that uses the most memory is dropped and the others
    /// continue. The interrupted search starts again, because its last step is incomplete.
    ///
    /// # Errors
    /// Returns the part of the budget that ended.
    pub(super) fn run(&mut self, space: &mut Space<'_>) -> Result<Ended, Exhausted> {
        loop {
            if self.at == 0
                && let Some(entrant) = self.waiting.pop()
            {
                match entrant.start(space) {
                    Ok(search) => self.running.push((entrant, search)),
                    Err(Exhausted::Bytes) if !self.running.is_empty() => {}
                    Err(exhausted) => return Err(exhausted),
                }
            }
            while self.at < self.running.len() {
                let (entrant, search) = &mut self.running[self.at];
                space.is_exact = entrant.is_exact;
                match turn(&mut **search, space, self.states, &mut self.nearby) {
                    Ok(Some(ended)) => return Ok(ended),
                    Ok(None) => self.at += 1,
                    Err(Exhausted::Bytes) if self.running.len() > 1 => self.free_memory(space),
                    Err(exhausted) => return Err(exhausted),
                }
            }
            (self.at, self.states) = (0, TURN_STATES);
        }
    }

    /// Stops the searches that `is_selected` selects. They start again later, unless `is_final` is
    /// true.
    pub(super) fn restart(
        &mut self,
        space: &mut Space<'_>,
        is_final: bool,
        is_selected: impl Fn(Entrant) -> bool,
    ) {
        for at in (0..self.running.len()).rev() {
            let (entrant, search) = &self.running[at];
            if is_selected(*entrant) {
                release_memory(space, &**search);
                self.waiting.push(*entrant);
                self.running.remove(at);
            }
        }
        self.waiting.retain(|entrant| !(is_final && is_selected(*entrant)));
        self.at = 0;
    }

    /// Stops all searches and returns their memory to the budget.
    pub(super) fn end(self, space: &mut Space<'_>) {
        self.running.iter().for_each(|(_, search)| release_memory(space, &**search));
    }

    /// Drops the search that uses the most memory, after memory ran out in the current turn. If the
    /// turn belongs to another search, that search is stopped too, and starts again later.
    fn free_memory(&mut self, space: &mut Space<'_>) {
        let interrupted = self.at;
        let sizes = self.running.iter().map(|(_, search)| search.bytes(&space.timeline));
        let largest = sizes.enumerate().max_by_key(|(_, bytes)| *bytes).map_or(0, |(at, _)| at);
        if largest != interrupted {
            self.waiting.push(self.running[interrupted].0);
        }
        let (first, second) = (interrupted.max(largest), interrupted.min(largest));
        release_memory(space, &*self.running.remove(first).1);
        if second != first {
            release_memory(space, &*self.running.remove(second).1);
        }
        self.at = second;
    }
}

/// Runs a search for about `states` states, unless a contradiction nearby ends the race.
fn turn(
    search: &mut dyn Search,
    space: &mut Space<'_>,
    states: u64,
    nearby: &mut Nearby,
) -> Result<Option<Ended>, Exhausted> {
    if space.aim != Aim::Verdict {
        return search.run(space, states);
    }
    let end = space.meter.states() + states;
    while space.meter.states() < end {
        let ended = search.run(space, SLICE_STATES)?;
        let ended = ended.or_else(|| nearby.blocking_end(space).map(Ended::Blocked));
        if ended.is_some() {
            return Ok(ended);
        }
    }
    Ok(None)
}

fn release_memory(space: &mut Space<'_>, search: &dyn Search) {
    space.meter.release(search.bytes(&space.timeline));
}
