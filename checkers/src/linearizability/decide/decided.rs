//! A [`Decision`] without the types of its model, for code that is compiled once for all models.

use tribunal_history::Cost;

use super::{Decision, Doubt, Ground, Ruling};
use crate::{Applied, Interval, Model, Obstacle};

/// Algorithms that did not apply, with their reasons.
pub(crate) type Obstacles = Vec<(&'static str, Obstacle)>;

/// As [`Decision`].
pub(crate) struct Decided {
    pub found: Found,
    pub decided_by: &'static str,
    pub obstacles: Obstacles,
    pub applied: Applied,
    pub cost: Cost,
}

/// As [`Ruling`].
pub(crate) enum Found {
    Legal(Vec<usize>),
    Impossible(Proof),
    Unknown(Doubt),
}

/// As [`Ground`]. The operations of a core are kept apart.
pub(crate) enum Proof {
    Core,
    Until(u64),
    Part(Vec<usize>, u64),
}

impl Decided {
    /// Result of an algorithm, which has no cost.
    pub(super) fn by(decided_by: &'static str, found: Found, obstacles: Obstacles) -> Decided {
        Decided { found, decided_by, obstacles, applied: Applied::default(), cost: Cost::default() }
    }

    pub(super) fn with_core<M: Model>(self, core: Vec<Interval<M>>) -> Decision<M> {
        let Decided { found, decided_by, obstacles, applied, cost } = self;
        let ruling = match found {
            Found::Legal(order) => Ruling::Legal(order),
            Found::Impossible(Proof::Core) => Ruling::Impossible(Ground::Core(core)),
            Found::Impossible(Proof::Until(until)) => Ruling::Impossible(Ground::Until(until)),
            Found::Impossible(Proof::Part(part, until)) => {
                Ruling::Impossible(Ground::Part(part, until))
            }
            Found::Unknown(doubt) => Ruling::Unknown(doubt),
        };
        Decision { ruling, decided_by, obstacles, applied, cost }
    }
}
