//! Order of a hunt's runs: drawn, targeted, storage and site runs take turns.

use super::RunningHunt;
use super::search::{Candidate, Search, SiteTurn, StorageTurn, Target};
use crate::failure::Failure;
use crate::one_run::plan::PreparedTest;

/// Number of runs in worlds before the first targeted one. These reach much of the claim anyway,
/// and find more.
const UNTARGETED_WORLDS: u64 = 16;

/// Run of a hunt, with the number that gives its seed.
pub(super) enum Turn {
    Drawn(u64),
    Targeted(u64, Target),
    Storage(u64, StorageTurn),
    Site(u64, Box<SiteTurn>),
}

impl Turn {
    pub(super) fn propose(&self, search: &Search) -> Result<(Candidate, PreparedTest), Failure> {
        match self {
            Turn::Drawn(number) => search.propose(*number),
            Turn::Targeted(number, target) => search.propose_targeted(*number, target),
            Turn::Storage(number, turn) => search.propose_storage(*number, *turn),
            Turn::Site(number, turn) => search.propose_at_site(*number, turn),
        }
    }

    pub(super) const fn target(&self) -> Option<&Target> {
        if let Turn::Targeted(_, target) = self { Some(target) } else { None }
    }
}

/// Position in that order.
pub(super) struct Turns {
    /// Number of turns of this hunt so far.
    pub(super) taken: u64,
    /// Number of the next drawn run.
    next: u64,
    is_targeted: bool,
}

impl Turns {
    pub(super) const fn new(next: u64, is_targeted: bool) -> Turns {
        Turns { taken: 0, next, is_targeted }
    }

    /// Runs of the next round; at least one. Targeted rounds alternate with those of the search, as
    /// long as the hunt lacks a workload or a fault. Storage runs and site runs have fixed places
    /// between them.
    pub(super) fn next_round(
        &mut self,
        hunt: &mut RunningHunt<'_>,
        running: &[&Target],
    ) -> Vec<Turn> {
        let round = self.choose(hunt, running);
        self.taken += round.len() as u64;
        match round[0] {
            Turn::Drawn(_) => {
                (self.next, self.is_targeted) = (self.next + round.len() as u64, true)
            }
            Turn::Targeted(..) => self.is_targeted = false,
            Turn::Storage(..) | Turn::Site(..) => {}
        }
        round
    }

    fn choose(&self, hunt: &mut RunningHunt<'_>, running: &[&Target]) -> Vec<Turn> {
        let Turns { taken, next, is_targeted } = *self;
        // Even the shortest hunts leave a quarter of their runs for a targeted round.
        let spared = if taken == 0 { hunt.planned.runs / 4 } else { 0 };
        let size = hunt.search.round_size().min(hunt.planned.runs - taken - spared);
        // Topics that an earlier hunt tried in vain come first.
        if let Some(turn) = hunt.search.storage_turn(taken).filter(|_| taken > 0 || !is_targeted) {
            return vec![Turn::Storage(next + taken, turn)];
        }
        if let Some(turn) = hunt.search.site_turn(taken) {
            return vec![Turn::Site(next + taken, turn)];
        }
        let is_early = hunt.planned.is_virtual()
            && (1..UNTARGETED_WORLDS.min(hunt.planned.runs / 2)).contains(&taken);
        if is_targeted && !is_early {
            let evidence = &hunt.counts.tallies.evidence;
            let urgent = hunt.policy.tried_in_vain(evidence);
            let targets = hunt.scope.next_targets(evidence, &urgent, running, size);
            if !targets.is_empty() {
                let numbered = (next + taken..).zip(targets);
                return numbered.map(|(number, target)| Turn::Targeted(number, target)).collect();
            }
        }
        (next..next + size).map(Turn::Drawn).collect()
    }
}
