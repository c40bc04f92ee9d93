//! The search in virtual worlds, where the plan alone decides whether a run fails.

use tribunal_history::{HeldCall, Hold, HoldOrigin, HoldPlace, HoldSide};

use super::super::world_search::Smallest;
use super::super::world_steps::{WorldStep, for_any_timing};
use super::*;
use crate::one_run::plan::CRASH_MODEL;
use crate::one_run::plan::regression_file::digest_of;

/// The pauses, with a branch before fault 2 and a hold 1 s into each of the faults 3, 7 and 9.
fn timed(seed: u64) -> RunPlan {
    let mut plan = original();
    plan.settings.seed = Seed(seed);
    plan.faults.iter_mut().for_each(|it| it.process = Some(it.id.0.to_string()));
    plan.timing.branch(seconds(20), Seed(5));
    let (place, duration) = (HoldPlace::Call(HeldCall::Sync, HoldSide::Before), seconds(1));
    let hold = |at| Hold {
        at: seconds(at),
        from: HoldOrigin::History,
        node: None,
        place: place.clone(),
        nth: 1,
        duration,
    };
    plan.timing.holds = [37, 85, 109].map(hold).into();
    plan
}

fn has_held_fault(plan: &RunPlan) -> bool {
    let start = plan.faults.iter().find(|it| first_id(it) == 7).and_then(FaultSpec::start);
    plan.timing.holds.iter().any(|it| Some(it.at.since(seconds(1))) == start)
}

/// Whether the timing of a plan suits the failure, which has a chance of 1 in `one_in`.
fn is_lucky(plan: &RunPlan, one_in: u64) -> bool {
    Seed(digest_of(plan).0).random().chance(1, one_in)
}

fn shrink(seed: u64, width: usize, percent: Percent) -> Smallest {
    let mut oracle = Fake { budget: seconds(100_000), ..Fake::new(0, width, percent) };
    let smallest = shrink_in_worlds(&mut oracle, &timed(seed), &run_of(&timed(seed)));
    assert!(oracle.running.is_empty());
    assert!(smallest.candidate.iter().all(|it| oracle.examples.contains(it)));
    smallest
}

#[test]
fn only_the_needed_fault_and_its_hold_remain() {
    let smallest = shrink(1, 2, |plan, _| 100 * u64::from(has_held_fault(plan)));
    let plan = smallest.candidate.unwrap();
    assert_eq!((ids(&plan), plan.timing.holds.len(), plan.timing.branches.len()), (vec![7], 1, 0));
    assert_eq!((plan.settings.concurrency, plan.settings.rate), (1, 1));
    assert!(plan.settings.time_limit < seconds(6) && smallest.is_complete);
    assert_eq!(smallest.fresh, Count { failed: 10, tried: 10 });
}

#[test]
fn the_number_of_jobs_does_not_change_the_result() {
    let percent: Percent = |plan, _| 100 * u64::from(has_held_fault(plan) && is_lucky(plan, 3));
    for seed in 0..3 {
        let [alone, parallel] = [1, 7].map(|width| shrink(seed, width, percent));
        assert_eq!((&alone.candidate, alone.fresh), (&parallel.candidate, parallel.fresh));
        assert!(alone.candidate.unwrap().faults.len() <= 2);
    }
}

#[test]
fn a_plan_that_needs_its_seed_is_not_the_one_to_search() {
    let smallest = shrink(1, 2, |plan, _| {
        let suits = plan.settings.concurrency > 1 || plan.settings.seed == Seed(1);
        100 * u64::from(has_held_fault(plan) && suits)
    });
    assert_eq!(smallest.candidate.unwrap().settings.concurrency, 1);
    assert_eq!(smallest.around.plan.settings.concurrency, original().settings.concurrency);
    assert_eq!((ids(&smallest.around.plan), smallest.fresh.failed), (vec![7], 10));
}

#[test]
fn further_tries_branch_where_the_plan_changes() {
    let (plan, seed) = (timed(1), Seed(9));
    for (step, at) in [
        (WorldStep::Schedule(ScheduleStep::Without(vec![FaultId(5)])), 60),
        (WorldStep::Schedule(ScheduleStep::HalvedFault(FaultId(5))), 64),
        (WorldStep::WithoutHolds(vec![plan.timing.holds[1].clone()]), 85),
    ] {
        let tried = step.attempt((&plan, &run_of(&plan)), 1, seed);
        let branches: Vec<_> = tried.timing.branches.iter().map(|it| (it.at, it.seed)).collect();
        assert_eq!(branches, [(seconds(20), Seed(5)), (seconds(at), seed)]);
        assert_eq!((tried.settings.seed, &tried.faults[..4]), (Seed(1), &plan.faults[..4]));
    }
}

#[test]
fn a_fault_at_a_call_does_not_wait_for_roles_in_other_runs() {
    let mut plan = timed(1);
    plan.faults[0].on = Some(Trigger::new(Action::BeforeSync, ""));
    let aimed = for_any_timing(&plan, &run_of(&plan)).faults;
    assert_eq!([&aimed[0].targets, &aimed[1].targets], [&Targets::One, &Targets::Leader]);
}

#[test]
fn a_fault_that_only_caused_an_event_goes_with_the_wait() {
    let mut plan = timed(1);
    plan.faults[6].on = Some(Trigger::new(Action::Starts, ""));
    let percent: Percent = |plan, _| {
        let fault = |id| plan.faults.iter().find(|it| first_id(it) == id);
        100 * u64::from(fault(7).is_some_and(|it| it.on.is_none() || fault(6).is_some()))
    };
    let mut oracle = Fake { budget: seconds(100_000), ..Fake::new(0, 1, percent) };
    let smallest = shrink_in_worlds(&mut oracle, &plan, &run_of(&plan));
    assert_eq!(ids(&smallest.candidate.unwrap()), [7]);
}

#[test]
fn a_search_without_failures_ends_with_its_time() {
    let mut oracle = Fake::new(0, 2, |_, _| 0);
    let smallest = shrink_in_worlds(&mut oracle, &timed(1), &run_of(&timed(1)));
    assert!(smallest.candidate.is_none() && !smallest.is_complete);
    assert_eq!(smallest.around.plan.faults.len(), 10);
}

#[test]
fn only_a_fault_whose_removal_passed_counts_as_needed() {
    let percent: Percent = |plan, _| 100 * u64::from(has_held_fault(plan));
    assert_eq!(shrink(1, 2, percent).needed.faults, [FaultId(1)]);
    let mut oracle = Fake { budget: seconds(200), ..Fake::new(0, 1, percent) };
    let hurried = shrink_in_worlds(&mut oracle, &timed(1), &run_of(&timed(1)));
    assert!(!hurried.is_complete && hurried.needed.faults.is_empty());
}

#[test]
fn the_crash_model_stays_only_if_the_failure_needs_it() {
    let [always, with_model]: [Percent; 2] =
        [|_, _| 100, |plan, _| 100 * u64::from(plan.settings.options.contains_key(CRASH_MODEL))];
    let mut plan = timed(1);
    plan.settings.options.insert(CRASH_MODEL.into(), "names".into());
    for (percent, stays) in [(always, false), (with_model, true)] {
        let mut oracle = Fake { budget: seconds(100_000), ..Fake::new(0, 1, percent) };
        let Smallest { candidate, needed, .. } =
            shrink_in_worlds(&mut oracle, &plan, &run_of(&plan));
        assert_eq!(candidate.unwrap().settings.options.contains_key(CRASH_MODEL), stays);
        assert_eq!(needed.has_crash_model, stays);
    }
    let mut oracle = Fake { budget: seconds(200), ..Fake::new(0, 1, with_model) };
    assert!(!shrink_in_worlds(&mut oracle, &plan, &run_of(&plan)).needed.has_crash_model);
}
