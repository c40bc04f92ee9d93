//! Yields of settings: the rare things that each value reaches, and their cost.

use serde::{Deserialize, Serialize};

use super::Candidate;

/// Largest number of values.
const VALUES_MAX: usize = 500;
/// Number of runs after which all earlier ones count half.
const HALF_LIFE: u32 = 500;
/// Largest factor by which one value is preferred or avoided, so that none is given up.
const FACTOR_MAX: f64 = 2.5;

/// Gain and cost of some runs.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Yield {
    pub(super) runs: f64,
    /// Number of runs whose checkers all had a verdict.
    pub(super) judged: f64,
    /// Things reached, each divided by the number of runs that have reached it.
    pub(super) gain: f64,
    /// Number of events. Real time would make a search unrepeatable.
    pub(super) cost: f64,
}

/// Yields of recent runs.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Yields {
    runs: u32,
    all: Yield,
    /// Name and value of a setting, with the yield of its runs; in order.
    values: Vec<(String, String, Yield)>,
}

impl Yields {
    fn position(&self, name: &str, value: &str) -> Result<usize, usize> {
        self.values.binary_search_by(|it| (it.0.as_str(), it.1.as_str()).cmp(&(name, value)))
    }

    pub(super) fn add(&mut self, candidate: &Candidate, run: Yield) {
        let add = |sum: &mut Yield| {
            *sum = Yield {
                runs: sum.runs + run.runs,
                judged: sum.judged + run.judged,
                gain: sum.gain + run.gain,
                cost: sum.cost + run.cost,
            }
        };
        add(&mut self.all);
        for (name, value) in candidate.flags.iter().chain(&candidate.options) {
            match self.position(name, value) {
                Ok(at) => add(&mut self.values[at].2),
                // A rate follows from the length of the load.
                Err(_) if name == "rate" || self.values.len() >= VALUES_MAX => {}
                Err(at) => self.values.insert(at, (name.clone(), value.clone(), run)),
            }
        }
        self.runs = self.runs.wrapping_add(1);
        if self.runs.is_multiple_of(HALF_LIFE) {
            for sum in self.values.iter_mut().map(|it| &mut it.2).chain([&mut self.all]) {
                for part in [&mut sum.runs, &mut sum.judged, &mut sum.gain, &mut sum.cost] {
                    *part /= 2.0;
                }
            }
        }
    }

    /// Expected yield of a run with these settings; 1,000 is that of all runs.
    pub(super) fn weight(&self, candidate: &Candidate) -> u64 {
        let Yield { gain, cost, .. } = self.all;
        let values = candidate.flags.iter().chain(&candidate.options);
        let known = values
            .filter_map(|(name, value)| Some(self.values[self.position(name, value).ok()?].2));
        // The added share keeps a value with few runs near the mean.
        let factors = known.map(|it| (it.gain / gain + 0.02) / (it.cost / cost + 0.02));
        let factor: f64 = factors.map(|it| it.clamp(1.0 / FACTOR_MAX, FACTOR_MAX)).product();
        ((factor * 1e3) as u64).clamp(1, 1 << 30)
    }

    /// Number of runs with this value that take as long as 1,000 of all runs.
    pub(super) fn speed(&self, name: &str, value: &str) -> u64 {
        let Ok(at) = self.position(name, value) else { return 1_000 };
        let (mean, own) = (self.all.cost / self.all.runs, self.values[at].2);
        ((1e3 * (own.runs + 1.0) / (own.cost / mean + 1.0)) as u64).clamp(50, 20_000)
    }

    /// Of 100 runs with this value, the number that get a verdict; at least 5.
    pub(super) fn judged(&self, name: &str, value: &str) -> u64 {
        let own = self.position(name, value).map(|at| self.values[at].2).unwrap_or_default();
        ((1e2 * (own.judged + 1.0) / (own.runs + 1.0)) as u64).clamp(5, 100)
    }

    /// Takes the yields of another shard, if they rest on more runs.
    pub(super) fn absorb(&mut self, other: Yields) {
        if other.runs > self.runs {
            *self = other;
        }
    }
}
