//! Decides from few runs whether a candidate fails often enough.
//!
//! This is Wald's sequential probability ratio test. One hypothesis is that the candidate fails as
//! often as those before it, the other that it fails a quarter as often.

use crate::many_runs::shrink::oracle::Count;

/// Factor between the rates of the two hypotheses.
const LOSS: f64 = 4.0;
/// Odds that accept fewer faults: one failure at the first try.
const ODDS_FOR_REMOVAL: f64 = 3.0;
/// Odds that accept any other step, which gains less and often lowers the rate: two failures.
const ODDS_FOR_OTHERS: f64 = 8.0;
const ODDS_FOR_REJECTION: f64 = 0.2;
/// Largest number of runs for one candidate.
const RUNS_MAX: u64 = 12;
/// Largest expected rate, so that one run without a failure rejects nothing.
const RATE_MAX: f64 = 0.75;

/// Rate of failure of the accepted candidates together.
#[derive(Clone, Copy, Default)]
pub(super) struct ExpectedRate(Count);

impl ExpectedRate {
    pub(super) const fn learn(&mut self, count: Count) {
        self.0.failed += count.failed;
        self.0.tried += count.tried;
    }

    /// The counts end with a failure, which overstates the rate; one more run corrects for that.
    fn rate(&self) -> f64 {
        (self.0.failed as f64 / (self.0.tried + 1) as f64).min(RATE_MAX)
    }

    /// Whether at most every second run is expected to fail.
    pub(super) fn is_low(&self) -> bool {
        self.rate() <= 0.5
    }

    fn odds(&self, Count { failed, tried }: Count) -> f64 {
        let of_pass = (1.0 - self.rate()) / (1.0 - self.rate() / LOSS);
        LOSS.powi(failed as i32) * of_pass.powi((tried - failed) as i32)
    }

    /// Whether a candidate with these runs is accepted.
    pub(super) fn accepts(&self, count: Count, is_removal: bool) -> bool {
        // Waiting for a second rare failure would leave no time for other removals.
        let is_near =
            self.is_low() && 2.0 * count.failed as f64 >= self.rate() * count.tried as f64;
        is_removal && is_near
            || self.odds(count) >= if is_removal { ODDS_FOR_REMOVAL } else { ODDS_FOR_OTHERS }
    }

    /// Whether a candidate that these runs have not accepted gets no further one.
    pub(super) fn rejects(&self, count: Count) -> bool {
        self.odds(count) <= ODDS_FOR_REJECTION || count.tried >= RUNS_MAX
    }

    /// Number of further passes that reject a candidate; at least 1. More runs at a time would
    /// mostly be wasted.
    pub(super) fn passes_to_reject(&self, count: Count) -> u64 {
        let rejects = |more: &u64| self.rejects(Count { tried: count.tried + more, ..count });
        (1..RUNS_MAX).find(rejects).unwrap_or(RUNS_MAX)
    }

    /// Whether this number of runs has a failure with a probability of 98 %.
    pub(super) fn expects_failure_in(&self, runs: u64) -> bool {
        (1.0 - self.rate()).powi(runs as i32) <= 0.02
    }
}
