//! Choice of the moments from which a run is continued. It depends only on earlier results.
//!
//! The search fits one rise of the share of failures to all results, by maximum likelihood. If a
//! neighbour of that step may belong to the other side, it gets more runs. Otherwise two new
//! moments cut the gap into thirds. The last quarter of the budget goes to the moments around the
//! step.
//!
//! The jump is the closest pair of moments around the step whose Wilson intervals do not overlap,
//! and whose shares differ by half of the rise. It spans every step that explains the results
//! nearly as well as the best, so that a few lucky runs do not place it.

use tribunal_history::Nanos;
use tribunal_reports::inevitable::Moment;

/// Number of runs that a moment gets in one round.
pub(super) const BATCH: u64 = 4;
/// Number of parts into which the first round cuts the time before the violation.
const FIRST_PARTS: u64 = 4;
/// Smallest budget: the first round, and one more.
pub(super) const RUNS_MIN: u64 = (FIRST_PARTS + 3) * BATCH;
/// Number of runs that each end of a jump gets.
const CONFIRMING: u64 = 16;
/// Logarithm of the odds, about 20 to 1, with which a moment must belong to its side of the step.
const CLEAR: f64 = 3.0;
/// The same, about 1,000 to 1, with which the ends of a jump must differ if later runs escape.
/// The search picks them among many, so on a slow rise some intervals are apart by chance.
const DISTINCT: f64 = 7.0;

pub(super) struct Search {
    /// In order of time. All times are whole milliseconds.
    pub(super) moments: Vec<Moment>,
    /// Milliseconds just after the violation, and after the run.
    violation: u64,
    end: u64,
    budget: u64,
}

/// Single rise of the share that explains the results best.
struct Step {
    /// Position of the first moment after it.
    position: usize,
    low: f64,
    high: f64,
    /// Whether all runs after it failed.
    is_final: bool,
}

impl Search {
    pub(super) fn new(violation: Option<Nanos>, end: Nanos, budget: u64) -> Search {
        let [violation, end] =
            [violation.unwrap_or(end).min(end), end].map(|it| it.as_millis() + 1);
        Search { moments: Vec::new(), violation, end, budget }
    }

    pub(super) fn runs(&self) -> u64 {
        self.moments.iter().map(|it| it.runs).sum()
    }

    pub(super) fn moment(&mut self, at: Nanos) -> &mut Moment {
        let position = self.moments.binary_search_by_key(&at, |it| it.at).unwrap_or_else(|free| {
            self.moments.insert(free, Moment { at, ..Moment::default() });
            free
        });
        &mut self.moments[position]
    }

    /// Times that get a batch each; empty when the search is over.
    pub(super) fn next_round(&self) -> Vec<Nanos> {
        let left = self.budget.saturating_sub(self.runs());
        let mut millis = self.wanted(left);
        millis.dedup();
        millis.into_iter().take((left / BATCH) as usize).map(Nanos::from_millis).collect()
    }

    fn wanted(&self, left: u64) -> Vec<u64> {
        let (Some(first), Some(last)) = (self.moments.first(), self.moments.last()) else {
            return (0..=FIRST_PARTS).map(|part| self.violation * part / FIRST_PARTS).collect();
        };
        // Operations after the time of a violation may be needed to prove it.
        if last.same < last.runs && last.at.as_millis() < self.end {
            return vec![self.end];
        }
        let Some(step) = self.step() else {
            return Vec::from_iter((first.runs < 2 * CONFIRMING).then_some(0));
        };
        let (before, after) = (&self.moments[step.position - 1], &self.moments[step.position]);
        let (from, to) = (before.at.as_millis(), after.at.as_millis());
        // The last runs must be left to confirm what the others have found.
        if to - from > 1 && left > (self.budget / 4).max(2 * CONFIRMING) {
            let lean = |it: &Moment| likelihood(it, step.high) - likelihood(it, step.low);
            let ends = [(before, -lean(before)), (after, lean(after))].into_iter();
            let unclear = ends.filter(|(it, odds)| *odds < CLEAR && it.runs < CONFIRMING);
            let unclear: Vec<u64> = unclear.map(|(it, _)| it.at.as_millis()).collect();
            let third = ((to - from) / 3).max(1);
            return if unclear.is_empty() { vec![from + third, to - third] } else { unclear };
        }
        if before.runs.min(after.runs) >= CONFIRMING && step.is_between(before, after) {
            return Vec::new();
        }
        let (earlier, later) = self.moments.split_at(step.position);
        [neediest(earlier.iter().rev()), neediest(later.iter())].into_iter().flatten().collect()
    }

    fn step(&self) -> Option<Step> {
        self.steps().max_by(|a, b| a.0.total_cmp(&b.0)).map(|it| it.1)
    }

    /// Each possible rise, with the logarithm of the probability that it gives the results.
    fn steps(&self) -> impl Iterator<Item = (f64, Step)> {
        (1..self.moments.len()).filter_map(|position| {
            let (earlier, later) = self.moments.split_at(position);
            let sides = [earlier, later].map(pooled);
            // Few runs never prove a share of exactly 0 or 1.
            let [low, high] = sides.map(|it| (it.same as f64 + 0.5) / (it.runs as f64 + 1.0));
            let fit = likelihood(&sides[0], low) + likelihood(&sides[1], high);
            let step = Step { position, low, high, is_final: sides[1].same == sides[1].runs };
            (sides[0].share() < sides[1].share()).then_some((fit, step))
        })
    }

    /// The closest two moments around the step whose own runs show it.
    pub(super) fn jump(&self) -> Option<(Moment, Moment)> {
        let step = self.step()?;
        // A few lucky runs must not place the jump, so it spans every rise that fits about as well.
        let best = self.steps().map(|it| it.0).fold(f64::MIN, f64::max);
        let plausible = || self.steps().filter(|it| it.0 > best - CLEAR).map(|it| it.1.position);
        let (earlier, later) =
            (&self.moments[..plausible().min()?], &self.moments[plausible().max()?..]);
        let pairs = earlier.iter().flat_map(|before| later.iter().map(|after| (*before, *after)));
        pairs.filter(|it| step.is_between(&it.0, &it.1)).min_by_key(|it| it.1.at.since(it.0.at))
    }
}

impl Step {
    /// Whether two moments clearly differ, and have half of the rise between them.
    fn is_between(&self, before: &Moment, after: &Moment) -> bool {
        let fit = |it: &Moment| likelihood(it, it.share().clamp(f64::EPSILON, 1.0 - f64::EPSILON));
        let odds = fit(before) + fit(after) - fit(&pooled(&[*before, *after]));
        before.interval().1 < after.interval().0
            && (self.is_final || odds >= DISTINCT)
            && after.share() - before.share() >= (self.high - self.low) / 2.0
    }
}

/// Moment of one side, nearest first, that gets more runs. A slow rise shows only between distant
/// moments, so these get some too.
fn neediest<'a>(side: impl Iterator<Item = &'a Moment>) -> Option<u64> {
    let ranked = (1_u64..).zip(side).filter(|(rank, _)| rank.is_power_of_two());
    let load = |(rank, it): &(u64, &Moment)| it.runs * if *rank == 1 { 1 } else { 3 };
    ranked.min_by_key(load).map(|(_, it)| it.at.as_millis())
}

fn pooled(moments: &[Moment]) -> Moment {
    let (runs, same) = moments.iter().fold((0, 0), |sum, it| (sum.0 + it.runs, sum.1 + it.same));
    Moment { runs, same, ..Moment::default() }
}

/// Logarithm of the probability of a moment's results, if this share of all continuations fails.
fn likelihood(moment: &Moment, share: f64) -> f64 {
    moment.same as f64 * share.ln() + (moment.runs - moment.same) as f64 * (1.0 - share).ln()
}

#[cfg(test)]
mod tests {
    use tribunal_history::Seed;

    use super::*;

    /// Jumps that 100 searches find in a run of 20 s with a violation at 15 s, in milliseconds.
    fn jumps(percent_at: fn(u64) -> u64) -> Vec<(u64, u64)> {
        let search = |seed| {
            let mut random = Seed(seed).random();
            let mut search = Search::new(Some(Nanos::from_secs(15)), Nanos::from_secs(20), 200);
            while let round @ [_, ..] = &search.next_round()[..] {
                for at in round.repeat(BATCH as usize) {
                    let moment = search.moment(at);
                    moment.runs += 1;
                    moment.same += u64::from(random.below(100) < percent_at(at.as_millis()));
                }
            }
            assert!(search.runs() <= 200);
            search.jump().map(|(from, to)| (from.at.as_millis(), to.at.as_millis()))
        };
        (0..100).filter_map(search).collect()
    }

    #[test]
    fn a_clear_jump_is_narrowed_to_a_millisecond() {
        assert_eq!(jumps(|at| if at > 6_283 { 100 } else { 5 }), [(6_283, 6_284); 100]);
    }

    #[test]
    fn a_jump_after_the_time_of_the_violation_is_found() {
        assert_eq!(jumps(|at| if at > 17_000 { 100 } else { 0 }), [(17_000, 17_001); 100]);
    }

    #[test]
    fn the_span_of_a_weak_jump_contains_it() {
        let found = jumps(|at| if at > 6_283 { 100 } else { 50 });
        let right = found.iter().filter(|it| (it.0..it.1).contains(&6_283)).count();
        assert!(right >= 90 && found.len() - right <= 5, "{found:?}");
    }

    #[test]
    fn a_jump_that_leaves_escapes_is_found() {
        let found = jumps(|at| if at > 6_283 { 85 } else { 5 });
        assert!(found.iter().filter(|it| (it.0..it.1).contains(&6_283)).count() >= 90, "{found:?}");
    }

    #[test]
    fn a_slow_rise_seldom_looks_like_a_sudden_jump() {
        let found = jumps(|at| at / 150);
        assert!(found.iter().filter(|it| it.1 - it.0 < 1_000).count() <= 10, "{found:?}");
    }

    #[test]
    fn a_chance_low_among_many_failures_is_no_jump() {
        let found = jumps(|at| if at > 6_283 { 100 } else { 80 });
        let wrong = found.iter().filter(|it| !(it.0..it.1).contains(&6_283)).count();
        assert!(wrong <= 5, "{found:?}");
    }

    #[test]
    fn a_failure_with_every_timing_has_no_jump() {
        assert_eq!(jumps(|_| 100), []);
    }
}
