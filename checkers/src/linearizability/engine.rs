//! Searches for a legal order of the operations of any model.
//!
//! Every search places one operation after another and backtracks where none is legal. The problem
//! is NP-complete, so each search needs exponential time in the worst case and stops when its
//! [`Budget`] ends. `space` contains the rules that keep the searches short, with proofs.
//!
//! The files, in the order in which to read them:
//!
//! 1. `wing_gong_lowe` is the plain search: the algorithm of Wing and Gong (1993), which visits no
//!    configuration twice (Lowe 2017). It uses `event_list` (the operations not yet placed) and
//!    `visited_set` (the configurations already tried). The plain search is used only to check and
//!    measure the other one.
//! 2. `timeline` prepares a history for the *just-in-time* search (Lowe 2017, §4), which decides
//!    where no near-linear algorithm does ([`search`]). `timeline` divides the operations into
//!    *items*, which have an end, and *crashed* operations, which have none.
//! 3. `configuration` is one point of the search: the events passed, the state, and the open items
//!    placed. `window` lists the items that are open at an event.
//! 4. `space` contains the rules: which steps lead from a configuration to the next. `lookahead`
//!    prepares rule J7.
//! 5. `depth_first` and `breadth_first` are the two orders in which configurations are tried.
//!    `antichain` stores the configurations that need not be visited again, and `trail` records the
//!    operations placed.
//! 6. `race` runs several searches in turns, and `refinement` starts the race and reads its result.
//!    `nearby` looks for a short contradiction where the race is stuck.
//! 7. `states`, `crash_counts` and `index` store each state and each count of crashed operations
//!    once, and number them. `input_numbers` does the same for inputs. `meter` counts states and
//!    bytes against the budget.
//!
//! The just-in-time search is known to be slow in three cases:
//!
//! - Among crashed writes of few values, only a rare choice much earlier explains a late read.
//!   Depth first changes its latest choices first.
//! - Appended tokens repeat, and many open puts may all have taken effect in between.
//! - The model has no look-ahead hints, as for queues with repeated values, and a dozen operations
//!   are open at a time.

mod antichain;
mod breadth_first;
mod configuration;
mod crash_counts;
mod depth_first;
mod event_list;
mod index;
mod input_numbers;
mod lookahead;
mod meter;
mod nearby;
mod race;
mod refinement;
mod space;
mod states;
#[cfg(test)]
mod tests;
mod timeline;
mod trail;
mod visited_set;
mod window;
mod wing_gong_lowe;

use crate::Budget;
use crate::linearizability::operations::{Operations, spans};
use meter::Meter;
use race::Entrant;
use space::Space;
use timeline::{OPERATIONS_MAX, Timeline};

pub(crate) use states::{StateTable, States};

/// Number of operations up to which a failed search returns the longest order that it found.
const RECORDED_MAX: usize = 1_024;

/// Whether a search that fails on `count` operations returns the longest order it found.
pub(crate) const fn is_recorded(count: usize) -> bool {
    count <= RECORDED_MAX
}

/// Results that a search must have if no order is legal. Each further one can cost as much again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Aim {
    /// Only that there is none. [`Stuck::blocked`] ends some prefix without a legal order.
    Stretch,
    /// As [`Aim::Stretch`], but a stretch of the history may show it (**J8**).
    Verdict,
    /// Also the shortest prefix without one.
    Prefix,
    /// Also the longest legal order.
    Order,
}

/// Algorithm that searches for a legal order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Engine {
    /// The default: just-in-time linearization (Lowe 2017, §4) with further rules that leave out
    /// steps without losing a legal order.
    #[default]
    JustInTime,
    /// The search of Wing and Gong, which visits no configuration twice (Lowe 2017, §3), with three
    /// rules that make reads and crashed operations cheap.
    WingGongLowe,
    /// As [`Engine::WingGongLowe`], but without the three rules, like the searches of Porcupine and
    /// Knossos. For comparison only.
    PlainWingGongLowe,
}

impl Engine {
    /// Searches for a legal order of `operations`. The order contains every operation with an end
    /// once, within its interval; it may leave out operations without an end.
    pub(crate) fn search(
        self,
        operations: &dyn Operations,
        budget: &Budget<'_>,
        aim: Aim,
    ) -> Outcome {
        match self {
            Engine::JustInTime => just_in_time(operations, budget, &Entrant::ALL, aim),
            Engine::WingGongLowe => {
                wing_gong_lowe::search(operations, budget, wing_gong_lowe::Rules::ALL)
            }
            Engine::PlainWingGongLowe => {
                wing_gong_lowe::search(operations, budget, wing_gong_lowe::Rules::NONE)
            }
        }
    }
}

/// Searches for a legal order with [`Engine::JustInTime`]; see [`Engine::search`].
///
/// If the answer is [`Answer::Impossible`], the shortest prefix of the history without a legal
/// order ends with the end of the operation [`Stuck::blocked`]. If the budget ends while the search
/// looks for that prefix, the operation ends a longer prefix without a legal order.
pub(crate) fn search(operations: &dyn Operations, budget: &Budget<'_>) -> Outcome {
    Engine::JustInTime.search(operations, budget, Aim::Order)
}

fn just_in_time(
    operations: &dyn Operations,
    budget: &Budget<'_>,
    entrants: &[Entrant],
    aim: Aim,
) -> Outcome {
    let mut meter = Meter::new(budget);
    let exhausted = |what| Answer::Exhausted(what, Stuck::default());
    if operations.len() > OPERATIONS_MAX {
        return Outcome { answer: exhausted(Exhausted::Bytes), states: 0, bytes: 0 };
    }
    let spans = spans(operations);
    let timeline = Timeline::new(operations, &spans);
    if let Err(what) = meter.allocate(timeline.bytes()) {
        let bytes = timeline.bytes() as u64;
        return Outcome { answer: exhausted(what), states: 0, bytes };
    }
    let mut space = Space::new(operations, spans, timeline, meter, aim);
    let answer = refinement::refine(&mut space, entrants);
    Outcome { answer, states: space.meter.states(), bytes: space.meter.peak() }
}

/// Answer of a search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    /// A legal order, as positions among the operations searched.
    Legal(Vec<usize>),
    /// No order is legal.
    Impossible(Stuck),
    /// The budget ended before the search did.
    Exhausted(Exhausted, Stuck),
}

/// Point at which a search failed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Stuck {
    /// The operation that the search could not place before its end. The operations that ended
    /// earlier have a legal order, except as [`search`] describes. `None` if the budget ended
    /// before the first configuration.
    pub blocked: Option<usize>,
    /// Longest legal order found of the operations up to the end of `blocked`; empty if the history
    /// is too long for [`is_recorded`].
    pub order: Vec<usize>,
}

/// Part of the budget that ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exhausted {
    /// The limit of states.
    States,
    /// The limit of bytes.
    Bytes,
    /// The caller stopped the search through [`Budget::stop`].
    Stopped,
}

/// Answer of a search, and its cost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Outcome {
    pub answer: Answer,
    /// Number of states explored.
    pub states: u64,
    /// Largest number of bytes in use at a time.
    pub bytes: u64,
}
