//! The passes against a seeded oracle whose rates are known.

use tribunal_history::{
    Action, At, Fault, FaultFamily, FaultId, FaultKind, FaultRecord, Nanos, NodeId, Place,
    PlannedFault, PlannedKind, Random, Role, Roles, Seed, Targets, Trigger,
};
use tribunal_nemesis::validate;

use super::*;
use crate::context::Context;
use crate::plan::prepare;
use crate::settings::Settings;

/// Oracle whose budget is a number of runs.
struct Fake {
    /// Percentage of the runs that fail, by candidate and number of the run.
    percent: fn(&Candidate, u32) -> u64,
    random: Random,
    runs: u32,
    budget: u32,
}

impl Oracle for Fake {
    fn run(&mut self, candidate: &Candidate) -> Result<Option<FailedRun>, Stopped> {
        validate(&candidate.plan.schedule, candidate.plan.nodes).unwrap();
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
fn run_of(candidate: &Candidate) -> FailedRun {
    let mut run = FailedRun { at: None, faults: Vec::new() };
    let mut roles = Roles::unknown(candidate.plan.nodes);
    (roles.nodes[1].role, roles.nodes[1].up) = (Some(Role::Leader), true);
    for planned in &candidate.plan.schedule.faults {
        let due = match planned.at {
            At::Time(at) => at,
            At::After { fault, delay } => run.fault(fault).unwrap().0 + delay,
            At::Mark { .. } => unreachable!(),
        };
        let (id, mut record) = (planned.id, FaultRecord::planned(planned.clone()));
        record.resolved =
            Some(Fault { id, kind: FaultKind::Pause, links: Vec::new(), nodes: vec![NodeId(2)] });
        record.observed = Some(roles.clone());
        run.faults.push((due + seconds(candidate.test.aim(id).on.is_some().into()), record));
    }
    FailedRun { at: run.fault(FaultId(7)).map(|it| it.0 + seconds(3)), ..run }
}

/// Ten pauses of 8 s, one every 12 s.
fn original() -> Candidate {
    let settings =
        Settings { seed: Some(1), time_limit: Some("130s".into()), ..Settings::default() };
    let mut candidate =
        Candidate::of(&prepare(&settings, &Context::new("store".as_ref())).unwrap());
    let pause = |id| PlannedFault {
        id: FaultId(id),
        family: FaultFamily::Pause,
        kind: PlannedKind::Pause,
        targets: Targets::One,
        at: At::Time(seconds(12 * u64::from(id))),
        lasts: Some(seconds(8)),
    };
    candidate.plan.schedule.faults = (1..=10).map(pause).collect();
    candidate
}

/// Whether the candidate has this fault, on the leader and for at least 3 s.
fn has(candidate: &Candidate, id: u32) -> bool {
    let mut faults = candidate.plan.schedule.faults.iter();
    faults.any(|it| it.id.0 == id && it.targets == Targets::Leader && it.lasts >= Some(seconds(3)))
}

fn ids(candidate: &Candidate) -> Vec<u32> {
    candidate.plan.schedule.faults.iter().map(|fault| fault.id.0).collect()
}

/// Results of a hundred seeds.
fn shrunk(budget: u32, percent: fn(&Candidate, u32) -> u64) -> Vec<Smallest> {
    let original = original();
    let one = |seed| {
        let mut oracle = Fake { percent, random: Seed(seed).random(), runs: 0, budget };
        shrink(&mut oracle, &original, &run_of(&original))
    };
    (0..100).filter_map(one).collect()
}

#[test]
fn a_certain_failure_keeps_only_what_it_needs() {
    let all =
        shrunk(100, |it, _| 100 * u64::from(has(it, 2) && has(it, 7) && it.plan.concurrency > 1));
    let Smallest { candidate, fresh, is_complete } = &all[0];
    assert_eq!(ids(candidate), [2, 7]);
    let plan = &candidate.plan;
    assert!(plan.schedule.faults.iter().all(|it| it.lasts <= Some(seconds(5))), "{plan:?}");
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
    assert_eq!(candidate.plan.schedule.faults[0].at, At::Time(seconds(2)));
    assert!(shrunk(10, |_, _| 0).is_empty());
}

#[test]
fn a_long_fault_is_shortened_with_the_gap_under_it() {
    let mut whole = original();
    whole.plan.schedule.faults[0].lasts = Some(seconds(83));
    let plan = &openings::of_round(&whole, &run_of(&whole), 0)[0].plan;
    let times: Vec<_> = plan.schedule.faults.iter().map(|it| (it.at, it.lasts)).collect();
    let expected =
        [(2, 13), (4, 8)].map(|(at, lasts)| (At::Time(seconds(at)), Some(seconds(lasts))));
    assert_eq!((&times[..], plan.time_limit), (&expected[..], seconds(17)));
}

#[test]
fn a_sequence_keeps_its_times_and_nodes_without_its_head() {
    let mut whole = original();
    let first = FaultId(1);
    for (id, place) in [(1, Place::Node), (2, Place::SameAs(first)), (3, Place::OtherThan(first))] {
        let aim = whole.test.faults.entry(FaultId(id)).or_default();
        (aim.place, aim.on) = (Some(place), Some(Trigger::new(Action::Becomes, "leader")));
    }
    whole.plan.schedule.faults[1].at = At::After { fault: first, delay: seconds(2) };
    let run = run_of(&whole);
    let rest = Step::Without(vec![first]).of(&whole, &run);
    let second = &rest.plan.schedule.faults[0];
    assert_eq!((second.at, &second.targets), (At::Time(seconds(15)), &Targets::Leader));
    let places: Vec<_> = rest.test.faults.values().map(|aim| aim.place).collect();
    assert_eq!(places, [None, Some(Place::OtherThan(FaultId(2)))]);
    let timed = Step::WithoutOn(first).of(&whole, &run);
    assert_eq!(timed.plan.schedule.faults[0].at, At::Time(seconds(13)));
    assert!(!timed.test.faults.contains_key(&first));
}
