//! Speeds of a world. They differ between seeds, because each fixed choice hides some races.

use std::fmt;

use tribunal_history::{Random, Seed};

use crate::ids::{MICROSECOND, MILLISECOND, Time};

/// Time that a reading of a clock takes.
pub(super) const READING_COST: Time = 100;
/// Least time that a system call takes.
pub(super) const WORKING_CALL: Time = 2 * MICROSECOND;

pub(super) struct Timing {
    /// Time that a system call takes, with the computing before it.
    pub(super) call: Time,
    /// Time by which timeouts are late.
    pub(super) slack: Time,
    /// Typical time that a sync takes.
    pub(super) sync: Time,
    /// Longest time that a node's program needs to start.
    start: Time,
    /// Longest time for which a slow thread stands still when it loses the processor.
    stall: Time,
    /// Mean number of calls after which a thread loses the processor.
    pub(super) turn: u64,
}

impl Timing {
    pub(super) fn draw(seed: Seed) -> Timing {
        let draw =
            |name, least: Time, doublings| least << seed.child(name).random().between(0, doublings);
        Timing {
            call: draw("call", WORKING_CALL, 4),
            slack: draw("slack", 125 * MICROSECOND, 3),
            sync: draw("sync", 250 * MICROSECOND, 3),
            start: draw("start", 25 * MILLISECOND, 4),
            stall: draw("stall", 125 * MICROSECOND, 3),
            turn: draw("turn", 4, 3) as u64,
        }
    }

    pub(super) fn start_delay(&self, random: &mut Random) -> Time {
        random.below(self.start as u64) as Time
    }

    /// Stall of a new thread. One thread in eight is slow.
    pub(super) fn stall(&self, random: &mut Random) -> Time {
        if random.chance(1, 8) { random.below(self.stall as u64) as Time } else { 0 }
    }
}

impl fmt::Display for Timing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [call, sync, slack] = [self.call, self.sync, self.slack].map(|it| it / MICROSECOND);
        let start = self.start / MILLISECOND;
        write!(f, "a call takes {call} µs, a sync about {sync} µs, a start up to {start} ms; ")?;
        write!(f, "timeouts are {slack} µs late")
    }
}
