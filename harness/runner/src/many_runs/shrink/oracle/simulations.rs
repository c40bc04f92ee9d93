//! Oracle that simulates candidates in memory.

use tribunal_history::{Nanos, RunPlan};

use super::{Count, Effort, FailedRun, load_start};
use crate::many_runs::shrink::numbering::renumbered;
use crate::observer::Activity;
use crate::one_run::plan::PreparedTest;
use crate::one_run::plan::seed_of_run;
use crate::one_run::run::{Repeated, repeat_simulation};

/// Largest number of other seeds for the rate of the result, and of their events together.
const RATE_SEEDS_MAX: u64 = 100;
const RATE_EVENTS_MAX: u64 = 200_000;
/// Share of the budget after which no further seed is tried.
const RATE_SPENT_MAX: f64 = 1.1;
/// Number of further seeds for a plan that new numbers of its faults keep from failing.
const NUMBERING_SEEDS: u64 = 12;

/// Simulates and checks candidates.
pub(in crate::many_runs::shrink) struct Simulations {
    pub prepared: PreparedTest,
    pub effort: Effort,
    /// Time of the failure in the last accepted candidate, since the start of its load.
    pub failed_at: Option<Nanos>,
    /// Number of events in the last accepted candidate.
    pub events: u64,
    /// Number of events in all candidates.
    pub simulated_events: u64,
}

impl Simulations {
    /// `events` are those of the original run.
    pub(in crate::many_runs::shrink) const fn new(
        prepared: PreparedTest,
        effort: Effort,
        events: u64,
    ) -> Simulations {
        Simulations { prepared, effort, failed_at: None, events, simulated_events: 0 }
    }

    pub(in crate::many_runs::shrink) fn is_over(&self) -> bool {
        self.effort.budget.is_over()
    }

    /// Simulates a candidate, regardless of the time limit. Returns its record if it fails in the
    /// same way. `None` after an interrupt, which may have cut the simulation short.
    pub(in crate::many_runs::shrink) fn simulate(&mut self, plan: &RunPlan) -> Option<Repeated> {
        self.effort.runs += 1;
        self.prepared.set_run_plan(plan);
        let examined = repeat_simulation(&self.prepared, self.effort.budget.interrupts());
        self.simulated_events += examined.details.events;
        if self.effort.budget.is_interrupted() {
            return None;
        }
        let known = &self.prepared.context.known;
        if let Some(again) = examined.judged().repetition_of(&self.effort.target, known) {
            let load = load_start(&examined.trial.phases);
            self.failed_at = again.finding.at.map(|at| at.since(load));
            self.events = examined.details.events;
            return Some(examined);
        }
        if let Some(other) = examined.judged().failures(known).first() {
            *self.effort.others.entry(other.title_beside(&self.effort.target)).or_default() += 1;
        }
        None
    }

    pub(in crate::many_runs::shrink) fn show_progress(&self, operations: usize, plan: &RunPlan) {
        let (faults, candidates) = (plan.faults.len(), self.effort.runs);
        let observer = &self.prepared.context.observer;
        observer.activity(Activity::Shrinking { operations, faults, candidates });
    }

    /// Counts the failures of the prepared plan with other seeds. A change of the nodes' code acts
    /// like another seed, so a regression test needs this rate.
    pub(in crate::many_runs::shrink) fn count_with_other_seeds(&self) -> Count {
        let (mut other, mut count) = (self.prepared.clone(), Count::default());
        let Effort { budget, target, .. } = &self.effort;
        let seeds = (RATE_EVENTS_MAX / self.events.max(1)).min(RATE_SEEDS_MAX);
        for number in (1..=seeds).take_while(|_| budget.spent() < RATE_SPENT_MAX) {
            other.plan.seed = seed_of_run(self.prepared.plan.seed, number);
            let examined = repeat_simulation(&other, budget.interrupts());
            if budget.is_interrupted() {
                break;
            }
            count.add(examined.judged().repetition_of(target, &other.context.known).is_some());
        }
        count
    }

    /// The candidate with the first of this many seeds that fails in time. Its own is the first.
    pub(in crate::many_runs::shrink) fn try_seeds(
        &mut self,
        mut candidate: RunPlan,
        seeds: u64,
    ) -> Option<(RunPlan, FailedRun)> {
        for _ in 0..seeds {
            if self.is_over() {
                break;
            }
            if let Some(Repeated { record, trial, .. }) = self.simulate(&candidate) {
                self.show_progress(record.history.len() / 2, &candidate);
                return Some((candidate, FailedRun::new(self.failed_at, &record, &trial.phases)));
            }
            candidate.settings.seed = candidate.settings.seed.child("shrink");
        }
        None
    }

    /// Prepares the result: this plan, with its faults numbered from 1 if it then still fails.
    pub(in crate::many_runs::shrink) fn settle_on(&mut self, smallest: RunPlan) {
        let mut plan = renumbered(&smallest);
        if plan != smallest && self.simulate(&plan).is_none() {
            plan.settings.seed = plan.settings.seed.child("numbering");
            plan = self.try_seeds(plan, NUMBERING_SEEDS).map_or(smallest, |(plan, _)| plan);
        }
        self.prepared.set_run_plan(&plan);
    }
}
