//! Estimates a failure rate from a few runs.

use serde::Serialize;
use tribunal_reports::{rate_interval, rate_words};

/// Number of events in a number of runs, with the 95 % confidence interval of the true rate.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub(super) struct Rate {
    /// Number of runs with the event.
    pub count: u64,
    /// Number of all runs.
    pub of: u64,
    /// Lower end of the interval, from 0 to 1.
    pub from: f64,
    /// Upper end of the interval, from 0 to 1.
    pub to: f64,
}

impl Rate {
    /// Rate with the interval of [`rate_interval`]. `count` is at most `of`.
    pub(super) fn of(count: u64, of: u64) -> Rate {
        let (from, to) = rate_interval(count, of);
        Rate { count, of, from, to }
    }

    /// Formats the rate as `7 of 20 runs: 35 % (95 %: 18 to 57 %)`.
    pub(super) fn describe(&self) -> String {
        let Rate { count, of, .. } = *self;
        let noun = if of == 1 { "run" } else { "runs" };
        format!("{count} of {of} {noun}: {}", rate_words(count, of))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_interval_matches_published_values() {
        // The first four rows are from Newcombe (Statistics in Medicine 17, 1998, table I, method
        // 3).
        for (count, of, from, to) in [
            (81, 263, 0.2553, 0.3662),
            (15, 148, 0.0624, 0.1605),
            (0, 20, 0.0, 0.1611),
            (1, 29, 0.0061, 0.1718),
            (20, 20, 0.8389, 1.0),
            (7, 20, 0.1812, 0.5671),
        ] {
            let rate = Rate::of(count, of);
            let near = |one: f64, other: f64| (one - other).abs() < 5e-5;
            assert!(near(rate.from, from) && near(rate.to, to), "{count} of {of}: {rate:?}");
        }
    }

    #[test]
    fn the_interval_contains_the_rate_and_narrows_with_runs() {
        for of in 1..=60 {
            for count in 0..=of {
                let rate = Rate::of(count, of);
                let share = count as f64 / of as f64;
                assert!(0.0 <= rate.from && rate.from <= share, "{rate:?}");
                assert!(share <= rate.to && rate.to <= 1.0, "{rate:?}");
                let more = Rate::of(count * 4, of * 4);
                assert!(more.to - more.from < rate.to - rate.from, "{rate:?} {more:?}");
            }
        }
    }

    #[test]
    fn a_rate_is_formatted_with_its_interval() {
        assert_eq!(Rate::of(7, 20).describe(), "7 of 20 runs: 35 % (95 %: 18 to 57 %)");
        assert_eq!(Rate::of(1, 1).describe(), "1 of 1 run: 100 % (95 %: 21 to 100 %)");
        assert_eq!(Rate::of(0, 100).describe(), "0 of 100 runs: 0 % (95 %: 0 to 3.7 %)");
        assert_eq!(Rate::of(0, 0).describe(), "0 of 0 runs: no rate");
    }
}
