//! Course of one hunt.

use serde::{Deserialize, Serialize};

/// Largest number of points of a curve.
const POINTS_MAX: usize = 64;
const BARS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
/// Number of characters of the plot in a terminal.
const PLOT_WIDTH: u64 = 12;

/// Course of one hunt or shard.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Night {
    /// Id of the hunt.
    pub id: String,
    /// Wall-clock time of the start, RFC 3339.
    pub started: String,
    /// Number of runs.
    pub runs: u64,
    /// Time of the search.
    pub seconds: f64,
    /// Numbers of the runs with a new finding.
    pub found: Vec<u64>,
    /// Numbers of runs, each with the number of things reached by then.
    pub curve: Vec<(u64, u64)>,
}

impl Night {
    /// Adds a point. A full curve loses the point whose neighbours are closest.
    pub fn advance(&mut self, runs: u64, reached: u64) {
        self.runs = runs;
        self.curve.pop_if(|last| last.0 == runs);
        self.curve.push((runs, reached));
        if self.curve.len() > POINTS_MAX {
            let span = |at: &usize| self.curve[at + 1].0 - self.curve[at - 1].0;
            self.curve.remove((1..POINTS_MAX).min_by_key(span).unwrap_or(1));
        }
    }

    /// Number of things reached after this number of runs, between the nearest points.
    pub(super) fn reached_at(&self, runs: u64) -> u64 {
        let next = self.curve.iter().find(|point| point.0 >= runs);
        let last = self.curve.iter().rfind(|point| point.0 < runs);
        let Some((last, next)) = last.zip(next) else { return last.or(next).map_or(0, |it| it.1) };
        let share = (runs - last.0) as f64 / (next.0 - last.0) as f64;
        last.1.saturating_add((next.1.saturating_sub(last.1) as f64 * share) as u64)
    }

    /// Number of things that this hunt reached first, until this number of runs.
    pub(super) fn new_until(&self, runs: u64) -> u64 {
        self.reached_at(runs).saturating_sub(self.reached_at(0))
    }

    /// The curve as a line of bars, from the first run to the last.
    pub(super) fn bars(&self) -> String {
        let all = self.new_until(self.runs).max(1);
        let bar = |column| {
            let new = self.new_until(self.runs.saturating_mul(column) / PLOT_WIDTH);
            BARS[(new.saturating_mul(7) / all).min(7) as usize]
        };
        (1..=PLOT_WIDTH).map(bar).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_curve_keeps_its_ends_and_its_shape() {
        let mut night = Night::default();
        (0..=6_000).for_each(|runs| night.advance(runs, 100 + runs.min(3_000)));
        assert_eq!(night.curve.len(), POINTS_MAX);
        assert_eq!((night.curve[0], night.curve[POINTS_MAX - 1]), ((0, 100), (6_000, 3_100)));
        let bars = night.bars();
        assert!(bars.starts_with("▂▃▄▅▆") && bars.ends_with("██████"), "{bars}");
        assert_eq!(Night::default().bars(), "▁".repeat(12));
    }
}
