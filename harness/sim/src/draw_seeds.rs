//! Random choices keyed by event.
//!
//! Each choice is a pure function of the seed and a key: place, incarnation, time, and ordinal at
//! that time. Removing an event from a run therefore leaves all other choices unchanged, which lets
//! a failing run shrink.

use tribunal_history::{Nanos, Random, Seed};

use crate::conditions::Delay;

/// Seeds of the random choices, one for each purpose.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DrawSeeds {
    fate: Seed,
    entropy: Seed,
    sync: Seed,
    crash: Seed,
    resume: Seed,
    start: Seed,
    disk: Seed,
    burst: Seed,
    damage: Seed,
    replay: Seed,
    delay: Seed,
}

/// Key of a random choice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DrawKey {
    /// Index of a link or slot of a node.
    pub(crate) place: u64,
    /// Incarnation of the node; 0 for links.
    pub(crate) incarnation: u64,
    pub(crate) at: Nanos,
    /// Distinguishes the choices at one place and time.
    pub(crate) ordinal: u64,
}

impl DrawSeeds {
    pub(crate) fn new(seed: Seed) -> DrawSeeds {
        let seed = seed.child("sim");
        DrawSeeds {
            fate: seed.child("fate"),
            entropy: seed.child("entropy"),
            sync: seed.child("sync"),
            crash: seed.child("crash"),
            resume: seed.child("resume"),
            start: seed.child("start"),
            disk: seed.child("disk"),
            burst: seed.child("burst"),
            damage: seed.child("damage"),
            replay: seed.child("replay"),
            delay: seed.child("delay"),
        }
    }

    /// Seeds for the delay or loss of a link's packets.
    pub(crate) fn fates(&self, link: usize) -> PlaceSeeds {
        PlaceSeeds::new(self.fate, link as u64, 0)
    }

    /// Random numbers that a protocol core receives with its events.
    pub(crate) fn entropy(&self, slot: usize, incarnation: u32) -> PlaceSeeds {
        PlaceSeeds::new(self.entropy, slot as u64, incarnation.into())
    }

    /// Randomness for the duration of a sync.
    pub(crate) fn sync(&self, key: DrawKey) -> Random {
        derive_seed(self.sync, key).random()
    }

    /// Randomness for the data that survives a crash.
    pub(crate) fn crash(&self, key: DrawKey) -> Random {
        derive_seed(self.crash, key).random()
    }

    /// Randomness for the order of events that waited for a paused node.
    pub(crate) fn resume(&self, key: DrawKey) -> Random {
        derive_seed(self.resume, key).random()
    }

    /// Randomness for the duration of a start.
    pub(crate) fn start(&self, key: DrawKey) -> Random {
        derive_seed(self.start, key).random()
    }

    /// Randomness for the bursts of loss on a link.
    pub(crate) fn burst(&self, key: DrawKey) -> Random {
        derive_seed(self.burst, key).random()
    }

    /// Randomness for flipped bits in a frame.
    pub(crate) fn damage(&self, key: DrawKey) -> Random {
        derive_seed(self.damage, key).random()
    }

    /// Randomness for replayed messages.
    pub(crate) fn replay(&self, key: DrawKey) -> Random {
        derive_seed(self.replay, key).random()
    }

    /// Distribution of one link's delays, for a network whose links differ.
    pub(crate) fn delay(&self, link: usize) -> Delay {
        let key = DrawKey { place: link as u64, incarnation: 0, at: Nanos::ZERO, ordinal: 0 };
        Delay::draw_for_link(&mut derive_seed(self.delay, key).random())
    }

    /// Seed for the random choices of a disk fault.
    pub(crate) fn disk(&self, key: DrawKey) -> Seed {
        derive_seed(self.disk, key)
    }
}

/// Seeds of one purpose, place and incarnation. Links and nodes keep them, because they draw for
/// every event.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct PlaceSeeds(u64);

impl PlaceSeeds {
    const fn new(seed: Seed, place: u64, incarnation: u64) -> PlaceSeeds {
        PlaceSeeds(mix(mix(seed.0, place), incarnation))
    }

    /// Seed of the choice with this time and ordinal.
    pub(crate) const fn at(self, at: Nanos, ordinal: u64) -> Seed {
        Seed(mix(mix(self.0, at.0), ordinal))
    }
}

/// Derives the seed of one random choice.
const fn derive_seed(seed: Seed, key: DrawKey) -> Seed {
    PlaceSeeds::new(seed, key.place, key.incarnation).at(key.at, key.ordinal)
}

/// Mixes one number of a key into `state` with the finalizer of MurmurHash3 (Appleby).
const fn mix(state: u64, part: u64) -> u64 {
    let mut mixed = (state ^ part).wrapping_add(0x9e37_79b9_7f4a_7c15);
    mixed = (mixed ^ (mixed >> 33)).wrapping_mul(0xff51_afd7_ed55_8ccd);
    mixed = (mixed ^ (mixed >> 33)).wrapping_mul(0xc4ce_b9fe_1a85_ec53);
    mixed ^ (mixed >> 33)
}

/// Counter of events that restarts at every instant.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Ordinal {
    at: Nanos,
    next: u64,
}

impl Ordinal {
    /// Number that the next call of `take` returns.
    pub(crate) fn peek(&self, now: Nanos) -> u64 {
        if self.at == now { self.next } else { 0 }
    }

    /// Returns the next number; the first one at each instant is 0.
    pub(crate) fn take(&mut self, now: Nanos) -> u64 {
        if self.at != now {
            *self = Ordinal { at: now, next: 0 };
        }
        self.next += 1;
        self.next - 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_depend_only_on_seed_and_key() {
        let keys = DrawSeeds::new(Seed(7));
        let key = DrawKey { place: 1, incarnation: 2, at: Nanos(3), ordinal: 4 };
        let others = [
            DrawKey { place: 2, ..key },
            DrawKey { incarnation: 1, ..key },
            DrawKey { at: Nanos(4), ..key },
            DrawKey { ordinal: 3, ..key },
        ];
        assert_eq!(keys.disk(key), DrawSeeds::new(Seed(7)).disk(key));
        for other in others {
            assert_ne!(keys.disk(key), keys.disk(other), "{other:?}");
        }
        assert_ne!(keys.disk(key), DrawSeeds::new(Seed(8)).disk(key));
        assert_ne!(keys.crash(key), keys.sync(key));
    }

    #[test]
    fn ordinals_restart_at_every_instant() {
        let mut ordinal = Ordinal::default();
        let taken = [0, 0, 5, 5, 6].map(|at| ordinal.take(Nanos(at)));
        assert_eq!(taken, [0, 1, 0, 1, 0]);
    }
}
