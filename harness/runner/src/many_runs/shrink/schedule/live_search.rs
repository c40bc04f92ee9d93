//! Tries several steps at a time on live clusters.
//!
//! There are no rounds: each free place gets the most useful run, and each result is used at once.
//! When a candidate is accepted, the runs of other steps go on. Those steps that fail too are then
//! tried together, which removes several faults in the time of two runs.
//!
//! The search has three phases:
//!
//! 1. It tries guesses that keep only the faults nearest to the violation, until one fails. The
//!    last guess is the unchanged plan.
//! 2. It removes faults, the farthest first, and then idle time, clients and keys. A free place
//!    goes to removals first, then to other steps, then to a second test of each remaining fault.
//! 3. Fresh runs measure the rate. If none fails although the earlier rate made a failure almost
//!    certain, the search returns to the previous plan.
//!
//! Few runs decide each step, so by bad luck a needless fault can stay, or the rate can fall.

use tribunal_history::RunPlan;

use super::evidence::ExpectedRate;
use super::first_candidates;
use super::steps::{self, ScheduleStep};
use super::tries::{Outcome, Purpose, Tries, Try};
use crate::many_runs::shrink::needs::Needed;
use crate::many_runs::shrink::numbering::{numbers_in, renumbered};
use crate::many_runs::shrink::oracle::{Count, FailedRun, Oracle, Stopped};

/// Share of the budget after which no further step begins. The rest measures the result.
const SEARCH_SHARE: f64 = 0.7;
/// Largest number of runs that measure a result.
const MEASURED_MAX: u64 = 10;
/// Largest number of runs of one guess.
const GUESSED_MAX: u64 = 50;
/// Number of tests whether a single fault is needed, and that number at a low rate of failure.
const CHANCES: usize = 2;
const CHANCES_MAX: usize = 4;

/// Result of the search.
pub(in crate::many_runs::shrink) struct Smallest {
    pub candidate: RunPlan,
    /// Runs of the candidate after it was chosen. Those that chose it would overstate its rate.
    pub fresh: Count,
    pub needed: Needed,
    /// Whether every step was tried.
    pub is_complete: bool,
}

/// Shrinks a plan whose run has `failed`. `None` if no run failed again.
pub(in crate::many_runs::shrink) fn shrink_live(
    oracle: &mut dyn Oracle,
    original: &RunPlan,
    failed: &FailedRun,
) -> Option<Smallest> {
    let guesses = (0..2).flat_map(|round| first_candidates::of_round(original, failed, round));
    let mut search = LiveSearch {
        oracle,
        guesses: guesses.map(|guess| (guess, 0)).collect(),
        accepted: Vec::new(),
        open: Vec::new(),
        tries: Tries::default(),
        tickets: 0,
        rate: ExpectedRate::default(),
    };
    // After a stop, the smallest plan so far is the result.
    let _ = search.run();
    let Accepted { plan, measured, rejected, .. } = search.accepted.pop()?;
    let fresh = search.tries.fresh();
    let (candidate, fresh) = match fresh.failed > 0 || measured == plan {
        true => (measured, fresh),
        false => (plan.clone(), Count::default()),
    };
    let is_needed = |id| rejected.iter().any(|step| step.removes_only(id, &plan));
    let has_crash_model = rejected.contains(&ScheduleStep::UsualCrashModel);
    let needed = Needed { faults: numbers_in(&candidate, &plan, is_needed), has_crash_model };
    Some(Smallest { candidate, fresh, needed, is_complete: search.open.is_empty() })
}

/// Candidate that has failed often enough.
struct Accepted {
    plan: RunPlan,
    failed: FailedRun,
    origin: Purpose,
    /// Steps that change the plan.
    steps: Vec<ScheduleStep>,
    /// Steps that lost the failure, in this plan or a larger one.
    rejected: Vec<ScheduleStep>,
    /// The plan with its faults numbered from 1, unless that has lost the failure.
    measured: RunPlan,
}

impl Accepted {
    /// Plan for a run of a step that has had `earlier` runs. A removal mostly also closes the gaps
    /// that it leaves, but not always, because the failure may need that time.
    fn candidate(&self, step: &ScheduleStep, earlier: usize) -> RunPlan {
        let plain = step.of(&self.plan, &self.failed);
        let needs_gaps = self.rejected.contains(&ScheduleStep::ClosedGaps);
        if !step.is_removal() || needs_gaps || earlier % 3 == 1 {
            return plain;
        }
        let short = ScheduleStep::ClosedGaps.of(&plain, &self.failed);
        let saves_much = short.settings.time_limit.times(4) <= plain.settings.time_limit.times(3);
        if saves_much { short } else { plain }
    }
}

/// A step gets a run only when all more urgent ones have as many as they may need.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Urgency {
    Joined,
    Removal,
    Detail,
    /// Bad luck may have kept a needless fault.
    SecondChance,
}

struct LiveSearch<'a> {
    oracle: &'a mut dyn Oracle,
    /// First candidates, each with its number of runs.
    guesses: Vec<(RunPlan, u64)>,
    /// The smallest is the last.
    accepted: Vec<Accepted>,
    /// Steps from the smallest plan that are not decided.
    open: Vec<(Urgency, ScheduleStep)>,
    tries: Tries,
    tickets: u64,
    rate: ExpectedRate,
}

impl LiveSearch<'_> {
    /// Ends when all is decided, or else with the last run that began within the budget.
    fn run(&mut self) -> Result<(), Stopped> {
        loop {
            while self.oracle.has_room()
                && self.oracle.spent() < 1.0
                && let Some((purpose, plan)) = self.next()
            {
                self.tickets += 1;
                let (ticket, outcome) = (self.tickets, Outcome::Running);
                self.oracle.start(ticket, &plan);
                self.tries.0.push(Try { ticket, purpose, plan, is_overtaken: false, outcome });
            }
            if self.tries.running(|_| true) == 0 {
                return Ok(());
            }
            if let Some((ticket, failed)) = self.oracle.wait()? {
                self.learn(ticket, failed);
            }
        }
    }

    /// The most useful run to start.
    fn next(&mut self) -> Option<(Purpose, RunPlan)> {
        let tries = &self.tries;
        let Some(best) = self.accepted.last() else {
            // No rate is known yet, so no guess can be rejected.
            let left = self.guesses.iter_mut().filter(|(_, runs)| *runs < GUESSED_MAX);
            let (guess, runs) =
                left.min_by_key(|(guess, runs)| (tries.running(|it| it.plan == *guess), *runs))?;
            *runs += 1;
            return Some((Purpose::Guess, guess.clone()));
        };
        let (rate, has_time) = (self.rate_now(), self.oracle.spent() < SEARCH_SHARE);
        let running = |step: &ScheduleStep| tries.running(|it| it.step() == Some(step));
        let wanted = self.open.iter().filter(|(_, step)| {
            has_time && running(step) < rate.passes_to_reject(tries.of_step(step))
        });
        // Details would take all the time that a rare failure leaves for its faults.
        let rank = |urgency: Urgency| match urgency {
            Urgency::SecondChance if rate.is_low() && best.plan.faults.len() > 2 => {
                Urgency::Removal
            }
            other => other,
        };
        match wanted.min_by_key(|(urgency, step)| (rank(*urgency), running(step), *urgency)) {
            Some((_, step)) => {
                let earlier = tries.0.iter().filter(|it| it.step() == Some(step)).count();
                Some((Purpose::Step(step.clone()), best.candidate(step, earlier)))
            }
            None => ((tries.for_rate().count() as u64) < MEASURED_MAX)
                .then(|| (Purpose::Rate, best.measured.clone())),
        }
    }

    fn rate_now(&self) -> ExpectedRate {
        let mut rate = self.rate;
        rate.learn(self.tries.fresh());
        rate
    }

    fn learn(&mut self, ticket: u64, failed: Option<FailedRun>) {
        let Some(ended) = self.tries.0.iter_mut().find(|it| it.ticket == ticket) else { return };
        ended.outcome = failed.map_or(Outcome::Passed, Outcome::Failed);
        let (purpose, plan) = (ended.purpose.clone(), ended.plan.clone());
        let best = self.accepted.last();
        let is_removal = best.is_some_and(|best| plan.faults.len() < best.plan.faults.len());
        let is_smaller = is_removal || !ended.is_overtaken;
        let rate = self.rate_now();
        if purpose == Purpose::Rate {
            self.review_smallest();
        } else if is_smaller
            && let Some((count, failed)) = self.tries.support(&purpose, &plan)
            && (best.is_none() || rate.accepts(count, is_removal))
        {
            self.rate.learn(count);
            self.accept(purpose, plan, failed);
        } else if let Purpose::Step(step) = purpose
            && rate.rejects(self.tries.of_step(&step))
        {
            self.give_up(|it| it.step() == Some(&step));
            self.reject(step);
        }
        self.open = self.open_steps();
        if self.open.is_empty() && !self.accepted.is_empty() {
            self.give_up(|it| it.purpose != Purpose::Rate);
        }
        let (accepted, tries) = (&self.accepted, &self.tries.0);
        self.oracle.keep_examples(&|plan| {
            accepted.iter().any(|it| it.plan == *plan) || tries.iter().any(|it| it.plan == *plan)
        });
    }

    fn accept(&mut self, origin: Purpose, plan: RunPlan, failed: FailedRun) {
        let before = self.accepted.last();
        let is_removal = before.is_some_and(|it| plan.faults.len() < it.plan.faults.len());
        let is_freed = before.is_some_and(
            |it| matches!(&origin, Purpose::Step(taken) if taken.drops_a_caused_event(&it.plan)),
        );
        let is_renewed = |step: &ScheduleStep| {
            is_removal && step.removes_idle_time() || is_freed && step.is_removal()
        };
        let mut rejected = before.map(|it| it.rejected.clone()).unwrap_or_default();
        rejected.retain(|step| !is_renewed(step));
        let is_taken = |step: &ScheduleStep| match &origin {
            Purpose::Step(taken) => taken.includes(step),
            Purpose::Guess | Purpose::Rate => false,
        };
        self.give_up(|it| {
            let may_win = it.plan.faults.len() < plan.faults.len();
            let is_slow = it.plan.settings.time_limit > plan.settings.time_limit.times(2);
            let may_teach = it.step().is_some_and(|step| {
                !is_taken(step) && !is_renewed(step) && step.changes(&plan, &failed)
            });
            !may_win && (!may_teach || is_slow && it.is_running())
        });
        self.tries.0.iter_mut().for_each(|it| it.is_overtaken = true);
        let mut steps = steps::by_gain(&plan, &failed);
        steps.retain(|step| step.changes(&plan, &failed));
        let measured = renumbered(&plan);
        self.accepted.push(Accepted { plan, failed, origin, steps, rejected, measured });
    }

    fn reject(&mut self, step: ScheduleStep) {
        if let Some(best) = self.accepted.last_mut() {
            best.rejected.push(step);
        }
    }

    /// Forgets these runs, and cancels those that have not ended.
    fn give_up(&mut self, is_needless: impl Fn(&Try) -> bool) {
        for needless in self.tries.0.extract_if(.., |it| is_needless(it)) {
            self.oracle.cancel(needless.ticket);
        }
    }

    /// Returns to an earlier plan if the smallest one failed only by luck.
    fn review_smallest(&mut self) {
        let (fresh, has_earlier) = (self.tries.fresh(), self.accepted.len() > 1);
        let Some(best) = self.accepted.last_mut() else { return };
        let is_measured = fresh.tried == MEASURED_MAX;
        let is_refuted =
            fresh.failed == 0 && (is_measured || self.rate.expects_failure_in(fresh.tried));
        let has_fallen = is_measured && self.rate.rejects(fresh);
        if best.measured != best.plan
            && (is_refuted || has_fallen && self.oracle.spent() < SEARCH_SHARE)
        {
            best.measured = best.plan.clone();
            self.give_up(|it| it.purpose == Purpose::Rate);
        } else if is_refuted && has_earlier {
            self.rate.learn(fresh);
            self.give_up(|_| true);
            if let Some(Accepted { origin: Purpose::Step(step), .. }) = self.accepted.pop() {
                // It gets no further chance.
                (0..CHANCES_MAX).for_each(|_| self.reject(step.clone()));
            }
        }
    }

    fn open_steps(&self) -> Vec<(Urgency, ScheduleStep)> {
        let Some(Accepted { plan, steps, rejected, .. }) = self.accepted.last() else {
            return Vec::new();
        };
        let rejections =
            |step: &ScheduleStep| rejected.iter().filter(|other| step.includes(other)).count();
        let promising: Vec<_> = self.tries.promising().collect();
        let joined = steps::joined(plan, steps, &promising).find(|it| rejections(it) == 0);
        let chances = if self.rate_now().is_low() { CHANCES_MAX } else { CHANCES };
        let last_removal = steps.iter().rposition(ScheduleStep::is_removal);
        let singles = steps.iter().enumerate().filter_map(|(position, step)| {
            let urgency = match (rejections(step), step) {
                // Its success would only overtake the larger step.
                _ if joined.as_ref().is_some_and(|it| it.includes(step)) => return None,
                (0, _) if Some(position) <= last_removal => Urgency::Removal,
                (0, _) => Urgency::Detail,
                (had, ScheduleStep::Without(ids)) if ids.len() == 1 && had < chances => {
                    Urgency::SecondChance
                }
                _ => return None,
            };
            Some((urgency, step.clone()))
        });
        singles.chain(joined.clone().map(|it| (Urgency::Joined, it))).collect()
    }
}
