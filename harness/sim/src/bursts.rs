//! Bursts of packet loss on a link.

use std::collections::VecDeque;

use tribunal_history::{Nanos, PacketFault, Random};

use crate::conditions::Delay;

/// Bursts of packet loss on a link over time, as in the Gilbert–Elliott model. The durations of the
/// bursts and of the times between them are exponentially distributed and do not depend on traffic.
#[derive(Clone, Debug)]
pub(crate) struct Bursts {
    mean_gap: Nanos,
    mean_length: Nanos,
    random: Random,
    /// Times at which bursts begin or end: the last change in the past, then later ones.
    changes: VecDeque<Nanos>,
    /// True if the first change in `changes` begins a burst.
    first_begins_burst: bool,
}

impl Bursts {
    /// Creates the bursts that `fault` describes; no burst is active at the time `now`.
    pub(crate) fn from(now: Nanos, fault: PacketFault, random: Random) -> Bursts {
        let (mean_gap, mean_length) = (fault.burst_every, fault.burst_lasts);
        Bursts {
            mean_gap,
            mean_length,
            random,
            changes: VecDeque::from([now]),
            first_begins_burst: false,
        }
    }

    /// Returns true if the link is in a burst at the time `at`. `now` must not decrease between
    /// calls, and `at` must not precede `now`.
    #[cold]
    #[inline(never)]
    pub(crate) fn in_burst_at(&mut self, now: Nanos, at: Nanos) -> bool {
        while self.changes.back().is_none_or(|last| *last <= at) {
            self.draw_next_change();
        }
        while self.changes.get(1).is_some_and(|second| *second <= now) {
            self.changes.pop_front();
            self.first_begins_burst = !self.first_begins_burst;
        }
        let passed = self.changes.iter().take_while(|change| **change <= at).count();
        // Each change begins or ends a burst, so after an odd number of changes the link is in the
        // state that the first change began.
        passed > 0 && self.first_begins_burst == (passed % 2 == 1)
    }

    /// Draws the time of the next change.
    fn draw_next_change(&mut self) {
        let in_burst = self.first_begins_burst == (self.changes.len() % 2 == 1);
        let mean = if in_burst { self.mean_length } else { self.mean_gap };
        let wait = Delay::Exponential { min: Nanos(1), mean }.draw(&mut self.random);
        let last = self.changes.back().copied().unwrap_or_default();
        self.changes.push_back(last + wait);
    }
}

#[cfg(test)]
mod tests {
    use tribunal_history::Seed;

    use super::*;

    fn bursts() -> Bursts {
        let fault = PacketFault {
            burst_loss_ppm: 1_000_000,
            burst_every: Nanos::from_millis(900),
            burst_lasts: Nanos::from_millis(100),
            ..PacketFault::CLEAR
        };
        Bursts::from(Nanos::from_secs(5), fault, Seed(3).random())
    }

    #[test]
    fn bursts_have_the_configured_share_and_length() {
        let mut bursts = bursts();
        let (mut within, mut count, mut before) = (0_u64, 0_u64, false);
        for milli in 5_000..1_005_000 {
            let at = Nanos::from_millis(milli);
            let is = bursts.in_burst_at(at, at);
            within += u64::from(is);
            count += u64::from(is && !before);
            before = is;
        }
        assert!((80_000..120_000).contains(&within), "{within} of a million");
        assert!((800..1_150).contains(&count), "{count} bursts in a thousand seconds");
    }

    /// The order and the times of calls do not change the bursts.
    #[test]
    fn bursts_do_not_depend_on_calls() {
        let (mut one, mut other) = (bursts(), bursts());
        let mut random = Seed(9).random();
        let mut now = Nanos::from_secs(5);
        for _ in 0..5_000 {
            now = now + Nanos(random.below(50_000_000));
            let at = now + Nanos(random.below(2_000_000_000));
            let ahead = one.in_burst_at(now, at);
            assert_eq!(one.clone().in_burst_at(at, at), ahead);
            if random.chance(1, 3) {
                assert_eq!(other.in_burst_at(now, at), ahead);
            }
        }
    }
}
