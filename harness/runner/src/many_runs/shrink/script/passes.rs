//! Order of the steps that make a failing plan smaller.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::{FaultSpec, Nanos, RunPlan, ScriptedOperation, Seed, Span};

use super::ddmin::ddmin;
use super::plan_parts::{distinct_keys, length, spans, window};
use super::step::ScriptStep;
use super::{ScriptPasses, longest_duration, step};
use crate::one_run::plan::recorded::{record_plan, until};

/// Largest number of rounds over all steps.
const ROUNDS_MAX: u32 = 12;
/// Largest number of simulated events for testing one candidate with other seeds.
const EVENTS_PER_CANDIDATE_MAX: u64 = 400_000;
/// Smallest and largest number of seeds for one candidate.
const SEEDS_PER_CANDIDATE: (u64, u64) = (12, 300);
/// Plans with more faults than this are thinned out, or else searched for a short window.
const WINDOW_SEARCH_FAULTS: usize = 12;
/// Largest number of candidates of delta debugging before the search in windows.
const THINNING_CANDIDATES_MAX: u64 = 100;
/// Largest number of simulated events for the search in windows.
const WINDOW_SEARCH_EVENTS_MAX: u64 = 100_000_000;
/// Lengths of the time windows that are searched for the failure.
const WINDOW_LENGTHS: [Nanos; 3] = [Nanos::from_secs(2), Nanos::from_secs(4), Nanos::from_secs(8)];
/// Time for which the load continues after the failure.
const LOAD_AFTER_FAILURE: Nanos = Nanos::from_millis(10);

impl ScriptPasses<'_> {
    /// Applies all steps in rounds, until none succeeds, the time is up, or [`ROUNDS_MAX`] rounds
    /// are done.
    pub(in crate::many_runs::shrink) fn shrink(&mut self) {
        self.shorten_load();
        if self.plan.faults.len() > WINDOW_SEARCH_FAULTS {
            let (whole, failed) = (self.plan.clone(), self.oracle.failed_at);
            self.thin_out_faults();
            self.search_windows(&whole, failed);
        }
        self.shorten_load();
        self.remove_random_delays();
        for round in 0..ROUNDS_MAX {
            let before = self.plan.clone();
            self.remove_faults(u64::MAX);
            self.remove_operations_by(|operation| operation.operation.key.clone());
            self.remove_operations_by(|operation| operation.process);
            self.remove_single_operations();
            self.shorten_load();
            if round > 0 || before == self.plan {
                self.random_steps();
            }
            self.remove_random_delays();
            if round > 0 && before == self.plan || self.oracle.is_over() {
                break;
            }
        }
    }

    /// Removes many faults with few candidates: whole families, the largest first, and all but the
    /// last ones before the failure. The search in windows may take half of the time in vain.
    fn thin_out_faults(&mut self) {
        let mut counts = BTreeMap::<String, usize>::new();
        for fault in &self.plan.faults {
            *counts.entry(fault.name().to_owned()).or_default() += 1;
        }
        let mut families = Vec::from_iter(counts);
        families.sort_by_key(|(_, count)| Reverse(*count));
        for (name, _) in families {
            self.try_with_faults(|fault| fault.name() != name);
        }
        let mut starts: Vec<_> = self.plan.faults.iter().map(FaultSpec::start).collect();
        starts.sort_by_key(|start| Reverse(*start));
        let mut kept = 1;
        while kept < starts.len() && !self.try_with_faults(|it| it.start() >= starts[kept - 1]) {
            kept *= 2;
        }
        self.shorten_load();
        self.remove_faults(THINNING_CANDIDATES_MAX);
    }

    fn try_with_faults(&mut self, is_kept: impl Fn(&FaultSpec) -> bool) -> bool {
        let mut plan = self.plan.clone();
        plan.faults.retain(is_kept);
        self.try_plan(plan)
    }

    /// Searches short windows of a long run for the same failure, with other seeds and with the
    /// original fault targets, such as the current leader. Continues with the recorded plan of the
    /// first window that fails with no more faults than are left.
    fn search_windows(&mut self, base: &RunPlan, failed: Option<Nanos>) {
        let Some(failed) = failed else { return };
        if self.plan.faults.len() <= WINDOW_SEARCH_FAULTS {
            return;
        }
        let (failed_at, events_before) = (self.oracle.failed_at, self.oracle.simulated_events);
        for number in 1.. {
            if self.oracle.effort.budget.spent() > 0.5
                || self.oracle.simulated_events - events_before > WINDOW_SEARCH_EVENTS_MAX
            {
                break;
            }
            let seed = base.settings.seed.child_at("afresh", number);
            let lasts = WINDOW_LENGTHS[number as usize % WINDOW_LENGTHS.len()];
            let latest = failed.since(lasts);
            // Every second window ends at the failure; the others are random.
            let from =
                if number % 2 == 0 { latest } else { Nanos(seed.random().below(latest.0 + 1)) };
            let part = window(&with_seed(base, seed), &self.original_faults, from, lasts);
            let examined = self.oracle.simulate(&part);
            self.show_progress();
            if let Some(it) = examined
                && let Some(written) = record_plan(&part, &it.record, &it.trial.phases)
                && written.faults.len() <= self.plan.faults.len()
                && self.try_plan(written)
            {
                return;
            }
        }
        // `simulate` stored the time of the failure in a window, which does not apply to the whole
        // plan.
        self.oracle.failed_at = failed_at;
    }

    /// Applies steps that change the random choices of the simulation, and therefore may need
    /// another seed.
    fn random_steps(&mut self) {
        for steps in [
            step::fewer_faults,
            step::merged_faults,
            step::fewer_operations,
            step::fewer_nodes,
            step::fewer_targets,
            step::without_random_delays,
            step::fewer_options,
            step::simpler_kinds,
            step::shorter_faults,
            step::shorter_gaps,
        ] {
            self.apply_steps(steps);
            self.shorten_load();
        }
    }

    /// Applies all possible steps of one kind.
    fn apply_steps(&mut self, steps: fn(&RunPlan) -> Vec<ScriptStep>) {
        let mut number = 0;
        // Skip a refused step in this round. An accepted step changes the list, so continue at the
        // same position.
        while let Some(step) = steps(&self.plan).get(number)
            && !self.oracle.is_over()
        {
            if !self.try_with_other_seeds(&step.of(&self.plan)) {
                number += 1;
            }
        }
    }

    /// Accepts the candidate if it fails in the same way with its own seed or with another one.
    /// Tests more seeds if the simulation has fewer events.
    fn try_with_other_seeds(&mut self, plan: &RunPlan) -> bool {
        let first = plan.settings.seed;
        let seeds = (EVENTS_PER_CANDIDATE_MAX / self.oracle.events.max(1))
            .clamp(SEEDS_PER_CANDIDATE.0, SEEDS_PER_CANDIDATE.1);
        (0..seeds).any(|number| {
            let seed = if number == 0 { first } else { first.child_at("shrink", number) };
            !self.oracle.is_over() && self.try_plan(with_seed(plan, seed))
        })
    }

    /// Ends the load shortly after the failure. If the plan then no longer fails, ends the load
    /// when the last operation must have ended and the last fault is healed.
    fn shorten_load(&mut self) {
        let failed = self.oracle.failed_at.map(|at| at + LOAD_AFTER_FAILURE);
        for end in failed.into_iter().chain([length(&self.plan)]) {
            if end < self.plan.settings.time_limit && self.try_plan(until(&self.plan, end)) {
                return;
            }
        }
    }

    /// Replaces random durations of messages, syncs and starts by their usual values, in as many
    /// spans as possible.
    fn remove_random_delays(&mut self) {
        let all = match self.random_spans() {
            Some([]) => return,
            Some(spans) => spans.to_vec(),
            None => spans(longest_duration(&self.plan)),
        };
        let base = self.plan.clone();
        let with = |some: &[Span]| {
            let mut plan = base.clone();
            if let Some(script) = &mut plan.settings.script {
                script.weather = Some(some.to_vec());
            }
            plan
        };
        ddmin(&all, |some| self.try_in_time(with(some)));
    }

    fn remove_faults(&mut self, candidates_max: u64) {
        let mut candidates = 0..candidates_max;
        let base = self.plan.clone();
        let with = |some: &[FaultSpec]| RunPlan { faults: some.to_vec(), ..base.clone() };
        // `try_plan` stores each accepted plan at once, so the progress is kept when the time is
        // up.
        ddmin(&base.faults, |some| candidates.next().and_then(|_| self.try_in_time(with(some))));
    }

    /// Removes as many groups of operations as possible. Operations with an equal `key` form a
    /// group.
    fn remove_operations_by<K: Ord + Clone>(&mut self, key: impl Fn(&ScriptedOperation) -> K) {
        let base = self.plan.clone();
        let with = |some: &[K]| {
            let some: BTreeSet<&K> = some.iter().collect();
            let mut plan = base.clone();
            if let Some(script) = &mut plan.settings.script {
                script.operations.retain(|operation| some.contains(&key(operation)));
            }
            plan
        };
        ddmin(&distinct_keys(&base, &key), |some| self.try_in_time(with(some)));
    }

    fn remove_single_operations(&mut self) {
        let base = self.plan.clone();
        let Some(script) = &base.settings.script else { return };
        let with = |some: &[ScriptedOperation]| {
            let mut plan = base.clone();
            if let Some(script) = &mut plan.settings.script {
                script.operations = some.to_vec();
            }
            plan
        };
        ddmin(&script.operations, |some| self.try_in_time(with(some)));
    }
}

fn with_seed(plan: &RunPlan, seed: Seed) -> RunPlan {
    let mut plan = plan.clone();
    plan.settings.seed = seed;
    plan
}
