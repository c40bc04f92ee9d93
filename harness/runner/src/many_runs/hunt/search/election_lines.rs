//! Lines that a program prints when it becomes leader.
//!
//! A sample of the roles comes many messages after an election, and frequent samples are costly. In
//! a world, a fault that waits for such a line meets the leader's first messages.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tribunal_engine::Timeline;
use tribunal_history::{Action, Nanos, Random};

/// Longest time from an election to the sample that shows it.
const SAMPLE_DELAY_MAX: Nanos = Nanos::from_millis(1_500);
/// Largest number of kinds of lines.
const LINES_MAX: usize = 2_000;
/// Least agreement of a line with the elections, and largest distance from the best, in percent.
const AGREEMENT_MIN: u64 = 40;
const DISTANCE_MAX: u64 = 10;

/// Counts by which the search tells these lines from the others.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct ElectionLines {
    elections: u32,
    lines: BTreeMap<String, LineCounts>,
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
struct LineCounts {
    printed: u32,
    /// Number of elections just before which the winner printed the line.
    by_winner: u32,
}

impl ElectionLines {
    /// Counts of one run, whose load began and ended at these times.
    pub(super) fn of(timeline: &Timeline, (from, to): (Nanos, Nanos)) -> ElectionLines {
        let (mut elections, mut counts) = (0, BTreeMap::<usize, LineCounts>::new());
        let mut recent = BTreeMap::<_, Vec<_>>::new();
        // The first sample shows an election that came before the load.
        let span = from + SAMPLE_DELAY_MAX..to;
        for moment in timeline.moments.iter().filter(|it| span.contains(&it.time)) {
            let (kind, own) =
                (&timeline.kinds[moment.kind], recent.entry(moment.node).or_default());
            if kind.action == Action::Prints && !kind.shape.is_empty() {
                counts.entry(moment.kind).or_default().printed += 1;
                own.push(moment);
            } else if kind.action == Action::Becomes && kind.shape == "leader" {
                elections += 1;
                let near = own.drain(..).filter(|it| it.time + SAMPLE_DELAY_MAX >= moment.time);
                for kind in near.map(|it| it.kind).collect::<BTreeSet<_>>() {
                    counts.entry(kind).or_default().by_winner += 1;
                }
            }
        }
        let lines = counts.into_iter().map(|(kind, it)| (timeline.kinds[kind].shape.clone(), it));
        ElectionLines { elections, lines: lines.collect() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    /// Adds the counts of a run.
    pub(super) fn add(&mut self, run: ElectionLines) {
        self.elections = self.elections.saturating_add(run.elections);
        for (shape, counts) in run.lines {
            if self.lines.len() < LINES_MAX || self.lines.contains_key(&shape) {
                let sums = self.lines.entry(shape).or_default();
                sums.printed = sums.printed.saturating_add(counts.printed);
                sums.by_winner = sums.by_winner.saturating_add(counts.by_winner);
            }
        }
    }

    /// Takes the counts of another shard, if they rest on more elections.
    pub(super) fn absorb(&mut self, other: ElectionLines) {
        if other.elections > self.elections {
            *self = other;
        }
    }

    /// Draws a line that comes with most elections, and seldom without one.
    pub(super) fn draw(&self, random: &mut Random) -> Option<&str> {
        let agreement = |it: &LineCounts| {
            200 * u64::from(it.by_winner) / (u64::from(it.printed) + u64::from(self.elections) + 1)
        };
        let best = self.lines.values().map(agreement).max()?;
        let distance = if random.chance(1, 4) { DISTANCE_MAX } else { 0 };
        let least = best.saturating_sub(distance).max(AGREEMENT_MIN);
        let good: Vec<_> = self.lines.iter().filter(|(_, it)| agreement(it) >= least).collect();
        random.pick(&good).map(|&(shape, _)| shape.as_str())
    }
}

#[cfg(test)]
mod tests {
    use tribunal_history::{NodeId, Observation, Seed};

    use super::*;

    /// The lines that are drawn after ten elections of n1, each preceded by these lines of nodes.
    fn drawn(lines: &[(u16, &str)]) -> BTreeSet<String> {
        let mut timeline = Timeline::default();
        for time in (0..10).map(|it| Nanos::from_secs(5 * it)) {
            for (node, line) in lines {
                timeline.add(time, &Observation::new(NodeId(*node), Action::Prints, ""), line);
            }
            timeline.add(time, &Observation::new(NodeId(1), Action::Becomes, ""), "leader");
        }
        let counts = ElectionLines::of(&timeline, (Nanos::ZERO, Nanos::MAX));
        (0..20).filter_map(|it| counts.draw(&mut Seed(it).random()).map(str::to_owned)).collect()
    }

    #[test]
    fn only_a_line_of_the_winner_alone_stands_for_an_election() {
        let lines = [(1, "new term"), (2, "new term"), (2, "voted"), (1, "took over")];
        assert_eq!(drawn(&lines), ["took over".to_owned()].into());
        assert_eq!(drawn(&[(1, "request"); 9]), BTreeSet::new());
    }
}
