//! Shrinks the schedule and the load of a run whose operations the workload generates.
//!
//! A budget holds only tens of live runs, and each fails only with some probability. So the boldest
//! candidates come first, and each gets only the runs that its decision needs.

mod edits;
mod evidence;
mod first_candidates;
mod steps;
#[cfg(test)]
mod tests;

use tribunal_history::RunPlan;

use super::oracle::{Count, FailedRun, Oracle, Stopped};
use evidence::ExpectedRate;
use steps::ScheduleStep;

/// Share of the budget after which no further step begins. The rest measures the result.
const SEARCH_SHARE: f64 = 0.7;
/// Largest number of runs that measure a result.
const MEASURED_MAX: u64 = 10;
/// Largest number of rounds over the first candidates.
const FIRST_ROUNDS_MAX: u64 = 100;
/// Number of seeds for a candidate of an exact oracle, in the second round.
const SEEDS: u64 = 12;

/// Result of the passes.
pub(super) struct Smallest {
    pub(super) candidate: RunPlan,
    /// Runs of the candidate after it was chosen. Those that chose it would overstate its rate.
    pub(super) fresh: Count,
    /// Whether every step was tried.
    pub(super) is_complete: bool,
}

/// Shrinks a candidate whose run has `failed`. `None` if no run failed again.
pub(super) fn shrink(
    oracle: &mut dyn Oracle,
    original: &RunPlan,
    failed: &FailedRun,
) -> Option<Smallest> {
    let mut passes = SchedulePasses { oracle, accepted: Vec::new(), rate: ExpectedRate::default() };
    if passes.oracle.is_exact() {
        passes.accepted.push((original.clone(), failed.clone()));
    }
    let is_complete =
        passes.try_first_candidates(original, failed).and_then(|()| passes.reduce()).is_ok();
    let fresh = passes.measure();
    let (candidate, _) = passes.accepted.pop()?;
    Some(Smallest { candidate, fresh, is_complete })
}

struct SchedulePasses<'a> {
    oracle: &'a mut dyn Oracle,
    /// Candidates that have failed, each with such a run; the smallest is the last.
    accepted: Vec<(RunPlan, FailedRun)>,
    rate: ExpectedRate,
}

impl SchedulePasses<'_> {
    /// Gives the first candidates one run each, in rounds, until one fails. No rate is known yet,
    /// so none of them can be rejected.
    fn try_first_candidates(
        &mut self,
        original: &RunPlan,
        failed: &FailedRun,
    ) -> Result<(), Stopped> {
        let rounds = if self.oracle.is_exact() { 1 } else { FIRST_ROUNDS_MAX };
        let mut tried = Vec::new();
        for round in 0..rounds {
            for candidate in first_candidates::of_round(original, failed, round) {
                tried.push(candidate.clone());
                if let Some(failed) = self.oracle.run(&candidate)? {
                    let tried = tried.iter().filter(|it| **it == candidate).count() as u64;
                    self.rate.learn(Count { failed: 1, tried });
                    self.accepted.push((candidate, failed));
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// Takes steps until each is rejected. It ends, because every step makes the candidate smaller.
    fn reduce(&mut self) -> Result<(), Stopped> {
        let mut rejected: Vec<ScheduleStep> = Vec::new();
        let (is_exact, mut is_second_round) = (self.oracle.is_exact(), false);
        while let Some((best, failed)) = self.accepted.last() {
            let mut untried = steps::by_gain(best, failed)
                .into_iter()
                .filter(|step| !rejected.iter().any(|other| step.includes(other)))
                .map(|step| (step.of(best, failed), step));
            let Some((candidate, step)) = untried.find(|(candidate, _)| candidate != best) else {
                if is_second_round {
                    break;
                }
                // Bad luck may have kept a needless fault.
                rejected.retain(|step| {
                    !is_exact && !matches!(step, ScheduleStep::Without(ids) if ids.len() == 1)
                });
                is_second_round = true;
                continue;
            };
            let accepted = match is_exact {
                true => self.try_seeds(candidate, if is_second_round { SEEDS } else { 1 })?,
                false => self.try_runs(candidate, &step)?,
            };
            if accepted.is_some() && matches!(step, ScheduleStep::Without(_)) {
                // The removed faults leave new idle time.
                rejected.retain(|step| {
                    ![ScheduleStep::EarlierEnd, ScheduleStep::ClosedGaps].contains(step)
                });
            }
            match accepted {
                Some(accepted) => self.accepted.push(accepted),
                None => rejected.push(step),
            }
        }
        Ok(())
    }

    fn try_seeds(
        &mut self,
        mut candidate: RunPlan,
        seeds: u64,
    ) -> Result<Option<(RunPlan, FailedRun)>, Stopped> {
        for _ in 0..seeds {
            if let Some(failed) = self.oracle.run(&candidate)? {
                return Ok(Some((candidate, failed)));
            }
            candidate.settings.seed = candidate.settings.seed.child("shrink");
        }
        Ok(None)
    }

    /// Runs a candidate until the sequential test decides.
    fn try_runs(
        &mut self,
        candidate: RunPlan,
        step: &ScheduleStep,
    ) -> Result<Option<(RunPlan, FailedRun)>, Stopped> {
        let (mut count, mut last) = (Count::default(), None);
        while self.oracle.spent() < SEARCH_SHARE {
            let failed = self.oracle.run(&candidate)?;
            count.add(failed.is_some());
            last = failed.or(last);
            match self.rate.accepts(count, matches!(step, ScheduleStep::Without(_))) {
                Some(true) => {
                    self.rate.learn(count);
                    return Ok(last.map(|failed| (candidate, failed)));
                }
                Some(false) => {
                    self.oracle.forget(&candidate);
                    return Ok(None);
                }
                None => {}
            }
        }
        Err(Stopped)
    }

    /// Counts the failures of the smallest candidate in fresh runs. If it failed only by luck,
    /// returns to the one before it.
    fn measure(&mut self) -> Count {
        let mut count = Count::default();
        while !self.oracle.is_exact()
            && count.tried < MEASURED_MAX
            && let Some((best, _)) = self.accepted.last()
            && let Ok(failed) = self.oracle.run(best)
        {
            count.add(failed.is_some());
            let is_refuted =
                count.tried == MEASURED_MAX || self.rate.expects_failure_in(count.tried);
            if count.failed == 0 && is_refuted && self.accepted.len() > 1 {
                self.rate.learn(std::mem::take(&mut count));
                self.accepted.pop();
            }
        }
        count
    }
}
