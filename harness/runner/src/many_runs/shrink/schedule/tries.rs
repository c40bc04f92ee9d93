//! Live runs that still matter to the search, in the order of their starts.
//!
//! A run that fails ends early. Counting runs as they end would therefore overstate every rate.

use tribunal_history::RunPlan;

use super::steps::ScheduleStep;
use crate::many_runs::shrink::oracle::{Count, FailedRun};

/// Question that a run answers.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum Purpose {
    Guess,
    Step(ScheduleStep),
    /// The rate of the smallest plan.
    Rate,
}

pub(super) enum Outcome {
    Running,
    Passed,
    Failed(FailedRun),
}

/// One run of a candidate.
pub(super) struct Try {
    pub(super) ticket: u64,
    pub(super) purpose: Purpose,
    pub(super) plan: RunPlan,
    /// Whether another plan has become the smallest since its start.
    pub(super) is_overtaken: bool,
    pub(super) outcome: Outcome,
}

impl Try {
    pub(super) const fn is_running(&self) -> bool {
        matches!(self.outcome, Outcome::Running)
    }

    pub(super) const fn failure(&self) -> Option<&FailedRun> {
        if let Outcome::Failed(failed) = &self.outcome { Some(failed) } else { None }
    }

    pub(super) const fn step(&self) -> Option<&ScheduleStep> {
        if let Purpose::Step(step) = &self.purpose { Some(step) } else { None }
    }
}

#[derive(Default)]
pub(super) struct Tries(pub(super) Vec<Try>);

impl Tries {
    pub(super) fn running(&self, is_meant: impl Fn(&Try) -> bool) -> u64 {
        self.0.iter().filter(|it| it.is_running() && is_meant(it)).count() as u64
    }

    /// Runs of a candidate up to its last failure, and that failure. Those that still run count as
    /// passes.
    pub(super) fn support(&self, purpose: &Purpose, plan: &RunPlan) -> Option<(Count, FailedRun)> {
        let is_meant = |it: &Try| it.purpose == *purpose && it.plan == *plan;
        let last = self.0.iter().rposition(|it| is_meant(it) && it.failure().is_some())?;
        let count = count(self.0[..=last].iter().filter(|it| is_meant(it)));
        Some((count, self.0[last].failure()?.clone()))
    }

    /// Ended runs of a step. What never failed in a larger plan will hardly fail in a smaller one,
    /// so such overtaken runs count too.
    pub(super) fn of_step(&self, step: &ScheduleStep) -> Count {
        let ended = || self.0.iter().filter(|it| it.step() == Some(step) && !it.is_running());
        let has_failed_before = ended().any(|it| it.is_overtaken && it.failure().is_some());
        count(ended().filter(|it| !(it.is_overtaken && has_failed_before)))
    }

    /// Steps whose runs failed, but were overtaken.
    pub(super) fn promising(&self) -> impl Iterator<Item = &ScheduleStep> {
        self.0.iter().filter(|it| it.is_overtaken && it.failure().is_some()).filter_map(Try::step)
    }

    pub(super) fn for_rate(&self) -> impl Iterator<Item = &Try> {
        self.0.iter().filter(|it| it.purpose == Purpose::Rate)
    }

    /// Runs for the rate, up to the first that still runs.
    pub(super) fn fresh(&self) -> Count {
        count(self.for_rate().take_while(|it| !it.is_running()))
    }
}

fn count<'a>(tries: impl Iterator<Item = &'a Try>) -> Count {
    let mut count = Count::default();
    tries.for_each(|it| count.add(it.failure().is_some()));
    count
}
