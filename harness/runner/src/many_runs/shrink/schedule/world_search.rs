//! Takes the steps in virtual worlds.
//!
//! A run repeats, so one failing try accepts a step. Tries run side by side but count in the order
//! of their starts, so the speed of a processor does not choose among them.
//!
//! Faults and holds are removed first, then clients, keys and lengths, and last the branches and
//! the end of the load. Operations go only with time, clients and rate, never singly.
//!
//! The smallest plan may fail only with its seed, and its faults are only just long enough. After a
//! change of the programs, the regression test therefore searches with the plan from the end of the
//! removals, without branches and aimed at roles. If that seldom fails with new seeds, and no more
//! often than the original, it takes the original. With fewer than three failures among the
//! measuring runs, all tries count as passes too; the rate is then a guess, and may still be too
//! high.

use std::collections::VecDeque;

use tribunal_history::{RunPlan, Seed};

use super::steps::ScheduleStep;
use super::world_steps::{self, WorldStep, for_any_timing, with_seed};
use crate::many_runs::shrink::needs::Needed;
use crate::many_runs::shrink::numbering::{numbers_in, renumbered};
use crate::many_runs::shrink::oracle::{Count, FailedRun, Oracle, Stopped};
use crate::one_run::plan::fix_faults;

/// Shares of the budget at which removals, details, last steps and the choice of a plan end. The
/// rest measures that plan.
const REMOVALS_SHARE: f64 = 0.6;
const DETAILS_SHARE: f64 = 0.7;
const STEPS_SHARE: f64 = 0.75;
const CHOICE_SHARE: f64 = 0.85;
/// Number of tries of a step.
const TRIES: u64 = 4;
/// The same for the removal of one fault or hold, and while more than [`FEW`] of them remain.
const REMOVAL_TRIES: u64 = 12;
const REMOVAL_TRIES_MAX: u64 = 48;
const FEW: usize = 3;
/// Tries in each round of a step that keeps few faults. They are short, and gain the most.
const FEW_FAULTS_PACE: u64 = 3;
/// Number of runs by which a plan is chosen for other timings.
const CHOICE_RUNS: u64 = 8;
/// Numbers of failures and of runs at which the measurement ends.
const MEASURED_FAILURES: u64 = 10;
const MEASURED_MAX: u64 = 300;

/// Plan, and its run that failed.
type Failing = (RunPlan, FailedRun);

/// Result of the search.
pub(in crate::many_runs::shrink) struct Smallest {
    /// `None` if no try has failed.
    pub candidate: Option<RunPlan>,
    pub around: Around,
    /// Runs of that plan with new seeds, after it was chosen.
    pub fresh: Count,
    pub needed: Needed,
    /// Whether every step was tried.
    pub is_complete: bool,
}

/// Plan around which a regression test searches after a change.
pub(in crate::many_runs::shrink) struct Around {
    pub plan: RunPlan,
    pub effective_faults: usize,
}

impl Around {
    pub(in crate::many_runs::shrink) fn of(plan: &RunPlan, failed: &FailedRun) -> Around {
        let effective_faults = failed.faults.iter().filter(|(_, it)| it.is_effective()).count();
        Around { plan: for_any_timing(plan, failed), effective_faults }
    }
}

/// Shrinks a plan whose run has `failed`.
pub(in crate::many_runs::shrink) fn shrink_in_worlds(
    oracle: &mut dyn Oracle,
    original: &RunPlan,
    failed: &FailedRun,
) -> Smallest {
    let mut first = (original.clone(), failed.clone());
    fix_faults(&mut first.0);
    let mut search = WorldSearch {
        runs: InOrder { oracle, tickets: 0, is_stopped: false },
        best: first.clone(),
        passed: Vec::new(),
        seed: original.settings.seed.child("shrink"),
    };
    let mut is_complete = search.take(world_steps::removals, REMOVALS_SHARE);
    // Details leave faults that are only just long enough for these programs.
    let with_its_load = search.best.clone();
    is_complete &= search.take(world_steps::details, DETAILS_SHARE);
    is_complete &= search.take(world_steps::last_steps, STEPS_SHARE);
    let numbered = search.best.0.clone();
    search.renumber();
    let is_needed = |id| search.has_passed(&|step| step.removes_only(id, &numbered));
    let needed = Needed {
        faults: numbers_in(&search.best.0, &numbered, is_needed),
        has_crash_model: search.has_passed(&|step| *step == ScheduleStep::UsualCrashModel),
    };
    let around = search.most_failing([&with_its_load, &first]);
    let fresh = search.count(&around.plan, (MEASURED_FAILURES, MEASURED_MAX), 1.0);
    let candidate = Some(search.best.0).filter(|it| *it != first.0);
    Smallest { candidate, around, fresh, needed, is_complete }
}

struct WorldSearch<'a> {
    runs: InOrder<'a>,
    best: Failing,
    /// Step of each try that did not fail, in this plan or a larger one.
    passed: Vec<WorldStep>,
    seed: Seed,
}

impl WorldSearch<'_> {
    /// Takes steps until all have used up their tries. Returns false if the time ends before.
    fn take(&mut self, steps: fn(&RunPlan, &FailedRun) -> Vec<WorldStep>, share: f64) -> bool {
        // This ends, because every step makes the plan smaller.
        loop {
            let (seed, (plan, failed)) = (self.next_seed(), &self.best);
            let tries = self.open_tries(steps(plan, failed));
            let mut plans = tries.iter().zip(0..).map(|((number, step), position)| {
                step.attempt((plan, failed), *number, seed.child_at("try", position))
            });
            let (count, found) = self.runs.until(&mut plans, 1, share, plan);
            let (passed, rest) = tries.split_at((count.tried - count.failed) as usize);
            self.passed.extend(passed.iter().map(|(_, step)| step.clone()));
            let Some((smaller, (_, taken))) = found.zip(rest.first()) else {
                return rest.is_empty();
            };
            let is_removal = smaller.0.faults.len() < plan.faults.len();
            let is_freed =
                matches!(taken, WorldStep::Schedule(it) if it.drops_a_caused_event(plan));
            self.passed.retain(|step| match step {
                WorldStep::Schedule(it) if is_freed && it.is_removal() => false,
                WorldStep::Schedule(it) if is_removal && it.removes_idle_time() => false,
                _ => step != taken && !step.follows_the_failure(),
            });
            self.best = smaller;
        }
    }

    /// Remaining tries with their numbers, in rounds through all steps.
    fn open_tries(&self, steps: Vec<WorldStep>) -> Vec<(u64, WorldStep)> {
        let (plan, failed) = &self.best;
        let has_few = plan.faults.len() + plan.timing.holds.len() <= FEW;
        let (mut seen, mut tries) = (Vec::new(), Vec::new());
        for step in steps {
            let most = match step.removes_one() {
                true if has_few => REMOVAL_TRIES,
                true => REMOVAL_TRIES_MAX,
                false if matches!(step, WorldStep::Only(_)) => REMOVAL_TRIES,
                false => TRIES,
            };
            if !seen.contains(&step) && step.of(plan, failed) != *plan {
                let had = self.passed.iter().filter(|it| **it == step).count() as u64;
                tries.extend((had..most).map(|number| (number, step.clone())));
                seen.push(step);
            }
        }
        tries.sort_by_key(|(number, step)| match step {
            WorldStep::Only(_) => number / FEW_FAULTS_PACE,
            _ => *number,
        });
        tries
    }

    /// Whether such a step has lost the failure several times.
    fn has_passed(&self, is_meant: &dyn Fn(&ScheduleStep) -> bool) -> bool {
        let is_meant = |step: &&WorldStep| matches!(step, WorldStep::Schedule(it) if is_meant(it));
        self.passed.iter().filter(is_meant).count() as u64 >= TRIES
    }

    fn renumber(&mut self) {
        let mut plans = Some(renumbered(&self.best.0)).filter(|it| *it != self.best.0).into_iter();
        if let (_, Some(found)) = self.runs.until(&mut plans, 1, CHOICE_SHARE, &self.best.0) {
            self.best = found;
        }
    }

    /// The first plan of which half the runs with new seeds fail, or else the one that fails most.
    /// Luck has chosen the smaller one, so the later wins among equals.
    fn most_failing(&mut self, plans: [&Failing; 2]) -> Around {
        let mut plans = Vec::from(plans.map(|(plan, failed)| Around::of(plan, failed)));
        plans.dedup_by(|one, other| one.plan == other.plan);
        let (mut chosen, mut most, enough) = (0, 0, CHOICE_RUNS / 2);
        for (position, around) in plans.iter().enumerate() {
            let is_only_hope = most == 0 && position + 1 == plans.len();
            let runs = if is_only_hope || most == enough { 0 } else { CHOICE_RUNS };
            let failed = self.count(&around.plan, (enough, runs), CHOICE_SHARE).failed;
            if failed >= most {
                (chosen, most) = (position, failed);
            }
        }
        plans.swap_remove(chosen)
    }

    /// Runs a plan with new seeds. A changed program keeps nothing of a run's timing either.
    fn count(&mut self, plan: &RunPlan, (failures, runs): (u64, u64), share: f64) -> Count {
        let seed = self.next_seed();
        let mut plans = (0..runs).map(|it| with_seed(plan.clone(), seed.child_at("rate", it)));
        self.runs.until(&mut plans, failures, share, &self.best.0).0
    }

    fn next_seed(&mut self) -> Seed {
        self.seed = self.seed.child("next");
        self.seed
    }
}

/// Oracle whose answers come in the order of the questions.
struct InOrder<'a> {
    oracle: &'a mut dyn Oracle,
    tickets: u64,
    is_stopped: bool,
}

/// Run that has started, but is not counted yet.
struct Uncounted {
    ticket: u64,
    plan: RunPlan,
    has_ended: bool,
    failed: Option<FailedRun>,
}

impl InOrder<'_> {
    /// Runs plans until this number of them has failed, or this share of the time is spent. Also
    /// returns the last failure. Of earlier runs, only that of the `best` plan keeps its folder.
    fn until(
        &mut self,
        plans: &mut dyn Iterator<Item = RunPlan>,
        failures: u64,
        share: f64,
        best: &RunPlan,
    ) -> (Count, Option<Failing>) {
        self.oracle.keep_examples(&|plan| plan == best);
        let (mut count, mut last) = (Count::default(), None);
        let mut open = VecDeque::<Uncounted>::new();
        while count.failed < failures && !self.is_stopped {
            let uncounted = open.iter().filter(|it| it.failed.is_some()).count() as u64;
            if open.front().is_some_and(|it| it.has_ended)
                && let Some(Uncounted { plan, failed, .. }) = open.pop_front()
            {
                count.add(failed.is_some());
                last = failed.map(|failed| (plan, failed)).or(last);
            } else if count.failed + uncounted < failures
                && self.oracle.has_room()
                && self.oracle.spent() < share
                && let Some(plan) = plans.next()
            {
                self.tickets += 1;
                let ticket = self.tickets;
                self.oracle.start(ticket, &plan);
                open.push_back(Uncounted { ticket, plan, has_ended: false, failed: None });
            } else if open.is_empty() {
                break;
            } else {
                self.wait(&mut open);
            }
        }
        open.iter().for_each(|it| self.oracle.cancel(it.ticket));
        (count, last)
    }

    fn wait(&mut self, open: &mut VecDeque<Uncounted>) {
        match self.oracle.wait() {
            Ok(Some((ticket, failed))) => {
                if let Some(run) = open.iter_mut().find(|it| it.ticket == ticket) {
                    (run.has_ended, run.failed) = (true, failed);
                }
            }
            Ok(None) => {}
            Err(Stopped) => self.is_stopped = true,
        }
    }
}
