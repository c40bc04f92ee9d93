//! Number of passes after which a failure counts as gone.
//!
//! A rate is a pair: the number of runs that failed, and the number of all runs.

use tribunal_reports::rate_interval;

/// Accepted probability that all runs miss a bug that is still there.
const MISS: f64 = 0.01;
/// Largest number of repetitions. It suffices for rates from 0.05 %.
pub(crate) const REPETITIONS_MAX: u64 = 10_000;
/// Number of failures from which the repetitions of a plan measure its rate by themselves.
const MEASURED_MIN: u64 = 3;

/// Number of runs that all pass with a probability of at most [`MISS`], if the true rate is the
/// lower end of the 95 % interval of the observed one.
pub(crate) fn repetitions((failed, tried): (u64, u64)) -> u64 {
    // The run that showed the failure counts, even if no repetition failed.
    let (failed, tried) = if failed == 0 { (1, tried.saturating_add(1)) } else { (failed, tried) };
    let (lowest, _) = rate_interval(failed, tried.max(failed));
    ((MISS.ln() / (-lowest).ln_1p()).ceil() as u64).clamp(1, REPETITIONS_MAX)
}

/// Rate of a plan that a search found in its run number `searched`, and whose fresh repetitions had
/// this rate. Until these show otherwise, the plan may fail no more often than any other run.
pub(crate) fn pooled_rate(searched: u64, (failed, tried): (u64, u64)) -> (u64, u64) {
    if failed >= MEASURED_MIN {
        return (failed, tried);
    }
    (failed + 1, tried.saturating_add(searched.max(1)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rare_and_uncertain_failures_get_more_runs() {
        // The lower ends are 20.7 %, 4.56 %, 72.2 % and 46.9 %.
        assert_eq!([(1, 1), (1, 4), (10, 10), (500, 1_000)].map(repetitions), [20, 99, 4, 8]);
        assert_eq!(repetitions((0, 3)), 99);
        assert_eq!(repetitions((1, u64::MAX)), REPETITIONS_MAX);
    }

    #[test]
    fn the_runs_of_the_search_count_until_the_plan_has_its_own_rate() {
        let rates = [(0, 0), (2, 5), (3, 5)].map(|fresh| pooled_rate(40, fresh));
        assert_eq!(rates, [(1, 40), (3, 45), (3, 5)]);
    }
}
