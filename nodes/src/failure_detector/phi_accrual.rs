//! The φ-accrual failure detector (Hayashibara, Défago, Yared and Katayama, *The φ Accrual Failure
//! Detector*, SRDS 2004).
//!
//! φ = −log₁₀ P(a heartbeat still arrives after this silence), where the intervals between
//! heartbeats are taken for normally distributed with the mean and the standard deviation of the
//! last [`WINDOW`] intervals. So φ = 8 means that one of 10⁸ heartbeats comes this late.
//!
//! **Method.** φ reaches a threshold t when the silence reaches *mean + z(t) · deviation*, where
//! z(t) is the quantile of the standard normal distribution that is exceeded with probability 10⁻ᵗ.
//! z comes from a table and the rest is integer arithmetic, because `exp` and `log` differ between
//! platforms, and a simulation must be the same on all of them.
//!
//! **Error.** The table has four decimals, so the limit differs from the exact one by at most
//! 0.00005 deviations and 10 ns. With a deviation of 100 ms that is 5 µs.

use std::collections::VecDeque;

use tribunal_history::Nanos;

use super::NO_FLOOR;
use crate::Config;

/// Number of intervals from which mean and deviation are computed.
const WINDOW: usize = 100;

/// Minimum deviation in the formula, even if the measured one is smaller; a longer heartbeat
/// interval raises the minimum. With a deviation of 0, a single late heartbeat would count as a
/// crash.
const DEVIATION_MIN: Nanos = Nanos::from_millis(100);

/// Longest limit, in minimum deviations. Each outage that is just too short for a suspicion raises
/// the limit, so without a bound a server that crashes often would no longer be suspected.
const LIMIT_DEVIATIONS_MAX: u64 = 17;

/// z(t) for the thresholds 1, 2, …, in units of 1/10,000.
const QUANTILES: [u64; 16] = [
    12_816, 23_263, 30_902, 37_190, 42_649, 47_534, 51_993, 56_120, 59_978, 63_613, 67_060, 70_345,
    73_488, 76_506, 79_413, 82_221,
];

/// Largest threshold.
pub(super) const PHI_MAX: u32 = QUANTILES.len() as u32;

/// Intervals between the heartbeats of a server, and the silence at which φ reaches the threshold.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct PhiAccrual {
    /// Quantile z(t) of the threshold t, in units of 1/10,000.
    quantile: u64,
    /// Minimum deviation in the formula.
    floor: Nanos,
    /// Last intervals, oldest first; at most [`WINDOW`].
    intervals: VecDeque<Nanos>,
    /// Time of the last heartbeat; `None` if the next heartbeat ends no interval.
    last: Option<Nanos>,
    limit: Nanos,
    limit_max: Nanos,
}

impl PhiAccrual {
    /// Creates a detector with a threshold from 1 to [`PHI_MAX`]; larger ones count as the largest.
    pub(super) fn new(config: &Config, phi: u32) -> PhiAccrual {
        let quantile = QUANTILES[phi.clamp(1, PHI_MAX) as usize - 1];
        let floor = config.heartbeat.max(DEVIATION_MIN);
        PhiAccrual {
            quantile,
            // The planted bug `fd.no_floor`: there is no minimum deviation.
            floor: if config.bugs.has(NO_FLOOR.name) { Nanos::ZERO } else { floor },
            intervals: VecDeque::new(),
            last: None,
            // Until an interval is measured, the configured heartbeat interval is the best
            // estimate.
            limit: silence(config.heartbeat, floor, quantile),
            limit_max: floor.times(LIMIT_DEVIATIONS_MAX),
        }
    }

    /// Silence at which the server is suspected.
    pub(super) fn limit(&self) -> Nanos {
        self.limit
    }

    pub(super) fn heartbeat(&mut self, now: Nanos) {
        let Some(last) = self.last.replace(now) else { return };
        let interval = now.since(last);
        // Leave out an interval that ended a suspicion. It shows how long the server was away, not
        // how regular its heartbeats are, and would delay the detection of the next crash.
        if interval >= self.limit {
            return;
        }
        if self.intervals.len() == WINDOW {
            self.intervals.pop_front();
        }
        self.intervals.push_back(interval);
        let (mean, deviation) = mean_and_deviation(&self.intervals);
        self.limit = silence(mean, deviation.max(self.floor), self.quantile).min(self.limit_max);
    }

    /// Makes the next heartbeat begin an interval without ending one.
    pub(super) fn interrupt(&mut self) {
        self.last = None;
    }
}

/// Silence after which φ reaches the threshold with this quantile.
fn silence(mean: Nanos, deviation: Nanos, quantile: u64) -> Nanos {
    mean + Nanos(deviation.times(quantile).0 / 10_000)
}

/// Mean and standard deviation, rounded down. O(intervals).
fn mean_and_deviation(intervals: &VecDeque<Nanos>) -> (Nanos, Nanos) {
    let count = intervals.len().max(1) as u128;
    let sum: u128 = intervals.iter().map(|interval| u128::from(interval.0)).sum();
    let mean = (sum / count) as u64;
    let square = |interval: &Nanos| u128::from(interval.0.abs_diff(mean)).pow(2);
    let variance = intervals.iter().map(square).sum::<u128>() / count;
    (Nanos(mean), Nanos(variance.isqrt() as u64))
}

#[cfg(test)]
mod tests {
    use tribunal_history::{BugSet, NodeId};

    use super::*;

    fn config(bug: Option<&str>) -> Config {
        let bugs = BugSet::new(bug, &[NO_FLOOR]).unwrap();
        Config { bugs, ..Config::new(vec![NodeId(1)]) }
    }

    /// Detector after heartbeats with these intervals in milliseconds.
    fn detector_after(
        bug: Option<&str>,
        phi: u32,
        intervals: impl Iterator<Item = u64>,
    ) -> PhiAccrual {
        let mut detector = PhiAccrual::new(&config(bug), phi);
        let mut now = Nanos::ZERO;
        detector.heartbeat(now);
        for interval in intervals {
            now = now + Nanos::from_millis(interval);
            detector.heartbeat(now);
        }
        detector
    }

    #[test]
    fn limits_are_those_of_the_normal_distribution() {
        let rounded = |silence: Nanos| (silence + Nanos::from_micros(500)).as_millis();
        let mean = Nanos::from_millis(100);
        for (deviation, limits) in [
            (Nanos::from_micros(100), [100, 100, 101, 101]),
            (Nanos::from_millis(10), [113, 131, 156, 170]),
            (Nanos::from_millis(100), [228, 409, 661, 803]),
        ] {
            let limit = |phi: usize| rounded(silence(mean, deviation, QUANTILES[phi - 1]));
            assert_eq!([1, 3, 8, 12].map(limit), limits, "{deviation}");
        }
    }

    #[test]
    fn mean_and_deviation_are_exact_for_whole_numbers() {
        let intervals = [2, 4, 4, 4, 5, 5, 7, 9].map(Nanos).into();
        assert_eq!(mean_and_deviation(&intervals), (Nanos(5), Nanos(2)));
        let longest = [Nanos::MAX; WINDOW].into();
        assert_eq!(mean_and_deviation(&longest), (Nanos::MAX, Nanos::ZERO));
        assert_eq!(mean_and_deviation(&VecDeque::new()), (Nanos::ZERO, Nanos::ZERO));
    }

    #[test]
    fn irregular_heartbeats_raise_the_limit() {
        let regular = detector_after(None, 8, std::iter::repeat_n(100, 300));
        assert_eq!(regular.limit().as_millis(), 661);
        assert_eq!(regular.intervals.len(), WINDOW);
        let irregular = detector_after(None, 8, [20, 500].into_iter().cycle().take(300));
        assert_eq!(irregular.limit().as_millis(), 260 + 1_346);
    }

    #[test]
    fn short_outages_raise_the_limit_only_up_to_its_bound() {
        let flapping = detector_after(None, 8, [100, 600, 1_600, 4_000].into_iter());
        assert_eq!(flapping.limit().as_millis(), 1_700);
    }

    #[test]
    fn the_end_of_a_suspicion_does_not_change_the_limit() {
        let crashed = detector_after(None, 8, [100, 100, 60_000, 100].into_iter());
        assert_eq!(crashed.limit(), detector_after(None, 8, [100, 100, 100].into_iter()).limit());
    }

    #[test]
    fn without_a_floor_regular_heartbeats_have_no_tolerance() {
        let detector = detector_after(Some(NO_FLOOR.name), 8, std::iter::repeat_n(100, 9));
        assert_eq!(detector.limit(), Nanos::from_millis(100));
    }
}
