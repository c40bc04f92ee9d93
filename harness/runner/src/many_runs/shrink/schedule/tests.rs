//! The passes against a seeded oracle whose rates are known.

mod worlds;

use tribunal_history::{
    Action, At, Fault, FaultId, FaultKind, FaultRecord, FaultSpec, Nanos, NodeId, Place,
    PlannedKind, Random, Role, Roles, RunPlan, Seed, Targets, Trigger,
};
use tribunal_nemesis::validate;

use super::live_search::Smallest;
use super::steps::ScheduleStep;
use super::*;
use crate::many_runs::shrink::numbering::renumbered;
use crate::many_runs::shrink::oracle::{Answer, Count, FailedRun, Oracle, Stopped};
use crate::one_run::context::Context;
use crate::one_run::plan::prepare;
use crate::one_run::settings::Settings;

/// Percentage of the runs that fail, by candidate and number of the run.
type Percent = fn(&RunPlan, u32) -> u64;

/// Oracle in virtual time.
struct Fake {
    percent: Percent,
    /// Duration of a run, by its candidate and its failure.
    takes: fn(&RunPlan, Option<&FailedRun>) -> Nanos,
    width: usize,
    budget: Nanos,
    random: Random,
    runs: u32,
    now: Nanos,
    /// Each run with its end.
    running: Vec<(Nanos, RunPlan, Answer)>,
    examples: Vec<RunPlan>,
    /// Time and number of faults of each failure.
    failures: Vec<(Nanos, usize)>,
}

impl Fake {
    /// A run takes 3 s more than its load, which ends at the failure.
    fn new(seed: u64, width: usize, percent: Percent) -> Fake {
        Fake {
            percent,
            takes: |plan, failed| {
                let at = failed.and_then(|it| it.at).unwrap_or(Nanos::MAX);
                at.min(plan.settings.time_limit) + seconds(3)
            },
            width,
            budget: seconds(600),
            random: Seed(seed).random(),
            runs: 0,
            now: Nanos::ZERO,
            running: Vec::new(),
            examples: Vec::new(),
            failures: Vec::new(),
        }
    }

    fn shrink(&mut self) -> Option<Smallest> {
        let mut plan = original();
        // The name of its process identifies a fault after its number has changed.
        plan.faults.iter_mut().for_each(|it| it.process = Some(it.id.0.to_string()));
        let smallest = shrink_live(self, &plan, &run_of(&plan))?;
        assert!(self.running.is_empty() && self.examples.contains(&smallest.candidate));
        Some(smallest)
    }

    /// Time of the first failure with this many faults.
    fn reached(&self, faults: usize) -> Nanos {
        self.failures.iter().find(|it| it.1 == faults).map_or(Nanos::MAX, |it| it.0)
    }
}

impl Oracle for Fake {
    fn has_room(&mut self) -> bool {
        self.running.len() < self.width
    }

    fn start(&mut self, ticket: u64, candidate: &RunPlan) {
        validate(&candidate.to_released().0.schedule, candidate.settings.nodes).unwrap();
        assert!(self.has_room() && self.now < self.budget);
        self.runs += 1;
        let fails = self.random.chance((self.percent)(candidate, self.runs), 100);
        let failed = fails.then(|| run_of(candidate));
        let end = self.now + (self.takes)(candidate, failed.as_ref());
        self.running.push((end, candidate.clone(), (ticket, failed)));
    }

    fn wait(&mut self) -> Result<Option<Answer>, Stopped> {
        self.running.sort_by_key(|it| it.0);
        let (end, candidate, answer) = self.running.remove(0);
        self.now = end;
        if answer.1.is_some() {
            self.failures.push((end, candidate.faults.len()));
            self.examples.push(candidate);
        }
        Ok(Some(answer))
    }

    fn cancel(&mut self, ticket: u64) {
        self.running.retain(|(.., answer)| answer.0 != ticket);
    }

    fn keep_examples(&mut self, is_kept: &dyn Fn(&RunPlan) -> bool) {
        self.examples.retain(is_kept);
    }

    fn spent(&self) -> f64 {
        self.now.0 as f64 / self.budget.0 as f64
    }
}

const fn seconds(count: u64) -> Nanos {
    Nanos::from_secs(count)
}

/// Run in which every fault hits the leader n2, each event takes a second, and the failure comes
/// 3 s into fault 7.
fn run_of(candidate: &RunPlan) -> FailedRun {
    let mut run = FailedRun::default();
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
    let seventh = candidate.faults.iter().find(|it| first_id(it) == 7);
    FailedRun { at: seventh.and_then(|it| run.fault(it.id)).map(|it| it.0 + seconds(3)), ..run }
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
    faults.any(|it| {
        first_id(it) == id && it.targets == Targets::Leader && it.lasts >= Some(seconds(3))
    })
}

fn ids(candidate: &RunPlan) -> Vec<u32> {
    candidate.faults.iter().map(first_id).collect()
}

/// Number of a fault in the original plan.
fn first_id(fault: &FaultSpec) -> u32 {
    fault.process.as_ref().map_or(fault.id.0, |name| name.parse().unwrap())
}

/// Results of a hundred seeds, with this many runs one after the other.
fn shrunk(runs: u64, percent: Percent) -> Vec<Smallest> {
    let one = |seed| {
        Fake { takes: |_, _| seconds(1), budget: seconds(runs), ..Fake::new(seed, 1, percent) }
            .shrink()
    };
    (0..100).filter_map(one).collect()
}

/// Results of fifty seeds with six runs at a time.
fn shrunk_in_parallel(percent: Percent) -> Vec<(Smallest, Fake)> {
    let fakes = (0..50).map(|seed| Fake::new(seed, 6, percent));
    fakes.filter_map(|mut fake| Some((fake.shrink()?, fake))).collect()
}

#[test]
fn six_runs_at_a_time_take_less_than_a_third_of_the_time() {
    let [alone, together] = [1, 6].map(|width| {
        let fake = Fake::new(1, width, |it, _| 100 * u64::from(has(it, 2) && has(it, 7)));
        let mut fake = Fake { budget: seconds(10_000), ..fake };
        let Smallest { candidate, fresh, is_complete, .. } = fake.shrink().unwrap();
        assert_eq!((ids(&candidate), fresh.failed, is_complete), (vec![2, 7], 10, true));
        fake.now
    });
    assert!(together.times(3) < alone, "{together} and {alone}");
}

#[test]
fn two_near_faults_of_a_flaky_failure_take_two_minutes() {
    let all = shrunk_in_parallel(|it, _| 50 * u64::from(has(it, 6) && has(it, 7)));
    let minimal = all.iter().filter(|(it, _)| ids(&it.candidate) == [6, 7]);
    let quick = minimal.filter(|(_, fake)| fake.reached(2) <= seconds(120)).count();
    assert!(quick >= 45, "{quick}");
    // Failing runs end first, which must not raise the rate.
    let failed: u64 = all.iter().map(|it| it.0.fresh.failed).sum();
    let tried: u64 = all.iter().map(|it| it.0.fresh.tried).sum();
    assert!(tried >= 450 && (45..=55).contains(&(100 * failed / tried)), "{failed} of {tried}");
}

#[test]
fn a_rare_failure_mostly_loses_its_needless_faults() {
    let all = shrunk_in_parallel(|it, _| 20 * u64::from(has(it, 5) && has(it, 7)));
    let minimal = all.iter().filter(|(it, _)| ids(&it.candidate) == [5, 7]).count();
    assert!(minimal >= 35, "{minimal}");
}

#[test]
fn one_of_two_equivalent_faults_stays() {
    let percent: Percent = |it, _| 100 * u64::from((has(it, 1) || has(it, 3)) && has(it, 7));
    let left = ids(&Fake::new(1, 10, percent).shrink().unwrap().candidate);
    assert!(left == [1, 7] || left == [3, 7], "{left:?}");
}

#[test]
fn faults_get_new_numbers_only_if_they_still_fail() {
    let number = |percent: Percent| {
        let Smallest { candidate, fresh, .. } = Fake::new(1, 6, percent).shrink().unwrap();
        (candidate.faults[0].id.0, fresh.failed)
    };
    assert_eq!(number(|it, _| 100 * u64::from(has(it, 7))), (1, 10));
    assert_eq!(number(|it, _| 100 * u64::from(it.faults.iter().any(|it| it.id.0 == 7))), (7, 10));
}

#[test]
fn new_numbers_keep_the_references_between_faults() {
    let mut plan = original();
    plan.faults.drain(..8);
    let after = |fault| (At::After { fault, delay: seconds(1) }, Some(Place::OtherThan(fault)));
    (plan.faults[1].at, plan.faults[1].place) = after(FaultId(9));
    let plan = renumbered(&plan);
    assert_eq!(ids(&plan), [1, 2]);
    assert_eq!((plan.faults[1].at, plan.faults[1].place), after(FaultId(1)));
}

#[test]
fn the_counterexample_and_its_node_choose_the_first_faults() {
    let whole = original();
    let pair = |run: &FailedRun| ids(&first_candidates::of_round(&whole, run, 0)[1]);
    assert_eq!(pair(&run_of(&whole)), [6, 7]);
    assert_eq!(pair(&FailedRun { moments: vec![seconds(25)], ..run_of(&whole) }), [2, 7]);
    let mut run = FailedRun { accused: vec![NodeId(3)], ..run_of(&whole) };
    run.faults[4].1.resolved.as_mut().unwrap().nodes = vec![NodeId(3)];
    assert_eq!(pair(&run), [5, 7]);
}

#[test]
fn a_background_fault_is_no_suspect_and_prolongs_no_load() {
    let mut whole = original();
    whole.faults[0].lasts = Some(seconds(118));
    let guesses = first_candidates::of_round(&whole, &run_of(&whole), 0);
    assert_eq!(ids(&guesses[1]), [6, 7]);
    assert_eq!((guesses[3].faults.len(), guesses[3].settings.time_limit), (7, seconds(94)));
}

#[test]
fn a_certain_failure_keeps_only_what_it_needs() {
    let all = shrunk(100, |it, _| {
        100 * u64::from(has(it, 2) && has(it, 7) && it.settings.concurrency > 1)
    });
    let Smallest { candidate, fresh, is_complete, needed } = &all[0];
    assert_eq!((ids(candidate), &needed.faults[..]), (vec![2, 7], &[FaultId(1), FaultId(2)][..]));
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
    let Smallest { candidate, fresh, is_complete, .. } = &shrunk(1, |_, _| 100)[0];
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
