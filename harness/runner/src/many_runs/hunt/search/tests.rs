use std::sync::atomic::AtomicU32;

use tribunal_history::{BugSet, FaultFamily, Nanos, Plan};

use super::yields::{Yield, Yields};
use super::*;
use crate::one_run::run::repeat_simulation;

fn search(flags: &str, memory: Memory) -> Search {
    let words: Vec<String> =
        flags.split(' ').chain(["--cluster", "sim"]).map(str::to_owned).collect();
    let settings = Settings::of_words(&words).unwrap();
    Search::new(&Context::new("store".as_ref()), &settings, Seed(1), memory).unwrap()
}

fn simulate(test: &PreparedTest) -> Reach {
    let run = repeat_simulation(test, &AtomicU32::new(0));
    Reach::of(test, &run.trial, &run.record)
}

/// Performs a run, and returns the number of new things.
fn learn(search: &mut Search, number: u64) -> usize {
    let (candidate, test) = search.propose(number).unwrap();
    search.learn(candidate, simulate(&test))
}

fn experienced(flags: &str) -> Search {
    let mut search = search(flags, Memory::default());
    (0..8).for_each(|number| _ = learn(&mut search, number));
    search
}

fn plans(search: &Search) -> Vec<Plan> {
    (100..160).map(|number| search.propose(number).unwrap().1.plan).collect()
}

#[test]
fn a_planted_bug_changes_no_proposal() {
    let correct = experienced("--system raft");
    let mut planted = plans(&search("--bug vote.no_persist", correct.memory.clone()));
    planted.iter_mut().for_each(|plan| plan.bugs = BugSet::default());
    assert_eq!(planted, plans(&correct));
}

#[test]
fn given_settings_are_never_varied_and_the_others_are() {
    let given = "--nodes 4 --workload set --nemesis pause --option reads=lease --time-limit 2s";
    let plans = plans(&experienced(given));
    for plan in &plans {
        assert_eq!((plan.nodes, &*plan.workload, plan.time_limit), (4, "set", Nanos::from_secs(2)));
        assert_eq!(plan.options["reads"], "lease");
        assert!(plan.schedule.faults.iter().all(|fault| fault.family == FaultFamily::Pause));
    }
    for variant in ["fixed", "single", "joint"] {
        assert!(plans.iter().any(|plan| plan.options["membership"] == variant), "{variant}");
    }
}

#[test]
fn all_faults_of_a_run_belong_to_one_level_of_the_claim() {
    for system in ["three-phase-commit", "bully", "single"] {
        let search = search(&format!("--system {system}"), Memory::default());
        for number in 0..60 {
            let (candidate, test) = search.propose(number).unwrap();
            let level = &test.claim().rungs[candidate.level];
            let families = test.plan.schedule.families();
            assert!(families.iter().all(|it| level.faults.contains(it)), "{system} {number}");
        }
    }
}

#[test]
fn faults_wait_only_for_events_that_earlier_runs_had() {
    let triggers = |search: &Search| -> Vec<String> {
        let steps = (100..140).flat_map(|number| search.propose(number).unwrap().0.steps.0);
        steps.filter_map(|step| Some(step.fault.on?.what)).collect()
    };
    assert_eq!(triggers(&search("--system paxos", Memory::default())), [""; 0]);
    assert!(triggers(&experienced("--system paxos")).iter().any(|it| it.starts_with("promise")));
}

#[test]
fn faults_wait_for_no_event_of_another_variant() {
    let mut search = search("--system raft", Memory::default());
    let (candidate, test) = search.propose(0).unwrap();
    let known = candidate.variant;
    search.learn(candidate, simulate(&test));
    let runs = (100..160).map(|number| search.propose(number).unwrap().0);
    let waiting = runs.filter(|run| run.steps.iter().any(|step| step.fault.on.is_some()));
    let variants: Vec<u32> = waiting.map(|run| run.variant).collect();
    assert!(!variants.is_empty() && variants.iter().all(|it| *it == known), "{variants:?}");
}

#[test]
fn storms_have_valid_schedules_and_many_elections() {
    for nodes in [2, 3, 5] {
        let fixed =
            format!("--nodes {nodes} --rate 1 --option reads=ask --option membership=fixed");
        let search = experienced(&fixed);
        // `propose` would draw again after an invalid schedule.
        let runs = (0..30).map(|number| search.draw(number, &mut Seed(number).random()).unwrap());
        let storms = runs.filter(|(run, _)| run.flags["load"].starts_with("Storm"));
        let events = storms.flat_map(|(_, test)| simulate(&test).events);
        let most = events.filter(|it| it.shape == "leader").map(|it| it.times).max();
        assert!(most >= Some(6), "{nodes} nodes: {most:?}");
    }
}

#[test]
fn loads_without_verdicts_become_rare_but_are_not_given_up() {
    let (mut yields, mut thin) = (Yields::default(), Candidate::default());
    thin.set("load", &"thin");
    (0..200).for_each(|_| yields.add(&thin, Yield { runs: 1.0, ..Yield::default() }));
    assert_eq!([yields.judged("load", "thin"), yields.judged("load", "untried")], [5, 100]);
}

#[test]
fn a_run_is_kept_only_if_it_reaches_something_new() {
    let mut search = search("--system raft", Memory::default());
    let [first, second] = [0, 0].map(|number| search.propose(number).unwrap());
    assert!(search.learn(first.0, simulate(&first.1)) > 10);
    assert_eq!(search.learn(second.0, simulate(&second.1)), 0);
    assert_eq!(search.memory.kept(), 1);
}

#[test]
fn most_branches_reach_their_point_again() {
    let search = experienced("--nodes 3 --option reads=ask --option membership=fixed");
    let (mut branches, mut reached) = (0, 0);
    for number in 0..40 {
        let (kept, point) = search.memory.choose(0, &mut Seed(number).random()).unwrap();
        let varied = search.vary(0, &mut Seed(number).random()).unwrap().unwrap();
        if varied.seed == kept.seed {
            assert_ne!(varied.steps, kept.steps);
            let points = simulate(&search.prepared(&varied).unwrap()).points;
            branches += 1;
            reached +=
                points.iter().filter(|it| (it.thing, it.time) == (point.thing, point.time)).count();
        }
    }
    assert!(branches >= 10 && 2 * reached > branches, "{reached} of {branches}");
}

#[test]
fn a_memory_survives_storing_and_joining_itself() {
    let memory = experienced("--system raft").memory;
    let text = serde_json::to_vec(&memory).unwrap();
    let mut read: Memory = serde_json::from_slice(&text).unwrap();
    assert_eq!(read.reached(), memory.reached());
    read.absorb(memory);
    assert_eq!(serde_json::to_vec(&read).unwrap(), text);
}

#[test]
fn cheap_and_fruitful_values_are_preferred_but_none_is_given_up() {
    let mut yields = Yields::default();
    let runs = [(3, 9.0, 100.0), (5, 9.0, 900.0), (7, 0.0, 900.0)].map(|(nodes, gain, cost)| {
        let mut candidate = Candidate::default();
        candidate.set("nodes", &nodes);
        yields.add(&candidate, Yield { runs: 1.0, judged: 1.0, gain, cost });
        candidate
    });
    let [cheap, costly, barren] = runs.map(|candidate| yields.weight(&candidate));
    assert!(cheap > costly && costly > barren && 10 * barren > cheap, "{cheap} {costly} {barren}");
    assert!(yields.speed("nodes", "3") > yields.speed("nodes", "5"));
}

#[test]
fn nodes_that_run_already_get_only_named_faults() {
    let words = "--system etcd --cluster kubernetes --context a --namespace b --selector app=db \
                 --agent-image c";
    let words: Vec<String> = words.split(' ').map(str::to_owned).collect();
    let (context, settings) = (Context::new("store".as_ref()), Settings::of_words(&words).unwrap());
    let refusal = Search::new(&context, &settings, Seed(1), Memory::default()).err().unwrap();
    assert!(refusal.message.starts_with("these nodes run already"), "{refusal}");
}

#[test]
fn drawn_faults_stay_within_the_limits_of_the_claim() {
    // Locks have no weaker level for clocks that leases do not survive.
    let search = search("--system raft --workload lock --option reads=lease", Memory::default());
    for number in 0..200 {
        let (_, test) = search.propose(number).unwrap();
        assert!(test.claim().rung(&FaultProfile::planned(&test.plan.schedule.faults)).is_some());
    }
}
