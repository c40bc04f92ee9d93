//! The passes against a seeded oracle whose rates are known.

use tribunal_history::{
    Action, At, Fault, FaultId, FaultKind, FaultRecord, FaultSpec, Nanos, NodeId, Place,
    PlannedKind, Random, Role, Roles, RunPlan, Seed, Targets, Trigger,
};
use tribunal_nemesis::validate;

use super::*;
use crate::context::Context;
use crate::plan::prepare;
use crate::settings::Settings;

/// Oracle whose budget is a number of runs.
struct Fake {
    /// Percentage of the runs that fail, by candidate and number of the run.
    percent: fn(&RunPlan, u32) -> u64,
    random: Random,
    runs: u32,
    budget: u32,
}

impl Oracle for Fake {
    fn run(&mut self, candidate: &RunPlan) -> Result<Option<FailedRun>, Stopped> {
        validate(&candidate.to_released().0.schedule, candidate.settings.nodes).unwrap();
        if self.runs == self.budget {
            return Err(Stopped);
        }
        self.runs += 1;
        let fails = self.random.chance((self.percent)(candidate, self.runs), 100);
        Ok(fails.then(|| run_of(candidate)))
    }

    fn is_exact(&self) -> bool {
        false
    }

    fn spent(&self) -> f64 {
        f64::from(self.runs) / f64::from(self.budget)
    }
}

const fn seconds(count: u64) -> Nanos {
    Nanos::from_secs(count)
}

/// Run in which every fault hits the leader n2, each event takes a second, and the failure comes
/// 3 s into fault 7.
fn run_of(candidate: &RunPlan) -> FailedRun {
    let mut run = FailedRun { at: None, faults: Vec::new() };
    let mut roles = Roles::unknown(candidate.settings.nodes);
    (roles.nodes[1].role, roles.nodes[1].up) = (Some(Role::Leader), true);
    for (planned, aim) in candidate.faults.iter().flat_map(FaultSpec::to_released) {
        let due = match planned.at {
            At::Time(at) => at,
            At::After { fault, delay } => run.fault(fault).unwrap().0 + delay,
            At::Mark { .. } => unreachable!(),
        };
        let (id, mut record) = (planned.id, FaultRecord::planned(planned));
        record.resolved =
            Some(Fault { id, kind: FaultKind::Pause, links: Vec::new(), nodes: vec![NodeId(2)] });
        record.observed = Some(roles.clone());
        run.faults.push((due + seconds(aim.on.is_some().into()), record));
    }
    FailedRun { at: run.fault(FaultId(7)).map(|it| it.0 + seconds(3)), ..run }
}

/// Ten pauses of 8 s, one every 12 s.
fn original() -> RunPlan {
    let settings =
        Settings { seed: Some(1), time_limit: Some("130s".into()), ..Settings::default() };
    let mut candidate = prepare(&settings, &Context::new("store".as_ref())).unwrap().run_plan();
    let pause = |id| {
        let fault =
            FaultSpec { id: FaultId(id), ..FaultSpec::new(PlannedKind::Pause, Targets::One) };
        fault.timed(seconds(12 * u64::from(id)), Some(seconds(8)))
    };
    candidate.faults = (1..=10).map(pause).collect();
    candidate
}

/// Whether the candidate has this fault, on the leader and for at least 3 s.
fn has(candidate: &RunPlan, id: u32) -> bool {
    let mut faults = candidate.faults.iter();
    faults.any(|it| it.id.0 == id && it.targets == Targets::Leader && it.lasts >= Some(seconds(3)))
}

fn ids(candidate: &RunPlan) -> Vec<u32> {
    candidate.faults.iter().map(|fault| fault.id.0).collect()
}

/// Results of a hundred seeds.
fn shrunk(budget: u32, percent: fn(&RunPlan, u32) -> u64) -> Vec<Smallest> {
    let original = original();
    let one = |seed| {
        let mut oracle = Fake { percent, random: Seed(seed).random(), runs: 0, budget };
        shrink(&mut oracle, &original, &run_of(&original))
    };
    (0..100).filter_map(one).collect()
}

#[test]
fn a_certain_failure_keeps_only_what_it_needs() {
    let all = shrunk(100, |it, _| {
        100 * u64::from(has(it, 2) && has(it, 7) && it.settings.concurrency > 1)
    });
    let Smallest { candidate, fresh, is_complete } = &all[0];
    assert_eq!(ids(candidate), [2, 7]);
    let plan = &candidate.settings;
    assert!(candidate.faults.iter().all(|it| it.lasts <= Some(seconds(5))), "{candidate:?}");
    assert!(plan.time_limit <= seconds(15), "{plan:?}");
    assert_eq!((plan.concurrency, plan.options["keys"].as_str()), (2, "1"));
    assert!(*is_complete && *fresh == Count { failed: 10, tried: 10 });
}

#[test]
fn forty_runs_mostly_find_the_faults_and_the_true_rate() {
    let all = shrunk(40, |it, _| 50 * u64::from(has(it, 6) && has(it, 7)));
    let minimal = all.iter().filter(|it| ids(&it.candidate) == [6, 7]).count();
    assert!(minimal >= 70, "{minimal}");
    let failed: u64 = all.iter().map(|it| it.fresh.failed).sum();
    let tried: u64 = all.iter().map(|it| it.fresh.tried).sum();
    assert!(tried >= 900 && (45..=55).contains(&(100 * failed / tried)), "{failed} of {tried}");
}

#[test]
fn a_fault_that_raises_the_rate_much_mostly_stays() {
    let all = shrunk(60, |it, _| if has(it, 7) { 80 } else { 5 });
    let good = all.iter().filter(|it| has(&it.candidate, 7)).count();
    assert!(good >= 90, "{good}");
}

#[test]
fn a_candidate_that_failed_by_luck_is_given_up() {
    let all = shrunk(100, |it, run| 100 * u64::from(has(it, 7) || run == 2 && ids(it).is_empty()));
    assert_eq!(ids(&all[0].candidate), [7]);
    assert_eq!(all[0].fresh, Count { failed: 10, tried: 10 });
}

#[test]
fn a_short_budget_keeps_the_best_so_far_or_nothing() {
    let Smallest { candidate, fresh, is_complete } = &shrunk(1, |_, _| 100)[0];
    assert_eq!((ids(candidate), fresh.tried, *is_complete), (vec![7], 0, false));
    assert_eq!(candidate.faults[0].at, At::Time(seconds(2)));
    assert!(shrunk(10, |_, _| 0).is_empty());
}

#[test]
fn a_long_fault_is_shortened_with_the_gap_under_it() {
    let mut whole = original();
    whole.faults[0].lasts = Some(seconds(83));
    let plan = &first_candidates::of_round(&whole, &run_of(&whole), 0)[0];
    let times: Vec<_> = plan.faults.iter().map(|it| (it.at, it.lasts)).collect();
    let expected =
        [(2, 13), (4, 8)].map(|(at, lasts)| (At::Time(seconds(at)), Some(seconds(lasts))));
    assert_eq!((&times[..], plan.settings.time_limit), (&expected[..], seconds(17)));
}

#[test]
fn a_sequence_keeps_its_times_and_nodes_without_its_head() {
    let mut whole = original();
    let first = FaultId(1);
    for (id, place) in [(1, Place::Node), (2, Place::SameAs(first)), (3, Place::OtherThan(first))] {
        let fault = whole.fault_mut(FaultId(id)).unwrap();
        (fault.place, fault.on) = (Some(place), Some(Trigger::new(Action::Becomes, "leader")));
    }
    whole.faults[1].at = At::After { fault: first, delay: seconds(2) };
    let run = run_of(&whole);
    let rest = ScheduleStep::Without(vec![first]).of(&whole, &run);
    let second = &rest.faults[0];
    assert_eq!((second.at, &second.targets), (At::Time(seconds(15)), &Targets::Leader));
    let places: Vec<_> = rest.to_released().1.faults.values().map(|aim| aim.place).collect();
    assert_eq!(places, [None, Some(Place::OtherThan(FaultId(2)))]);
    let timed = ScheduleStep::WithoutOn(first).of(&whole, &run);
    assert_eq!(timed.faults[0].at, At::Time(seconds(13)));
    assert!(!timed.to_released().1.faults.contains_key(&first));
}
