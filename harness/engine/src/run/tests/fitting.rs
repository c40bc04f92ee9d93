//! Live runs that fit their faults and their length to the system.

use tribunal_history::{At, Check, FaultRecord, Group, Nanos, NodeId, Plan, Record, Seed, Targets};
use tribunal_nemesis::{generate_with, validate};
use tribunal_systems::Failover;

use super::primary_and_backups::Model;
use super::scripted_cluster::drive_timed;
use crate::example_run::{options, plan};
use crate::{Fitting, Run};

const fn secs(count: u64) -> Nanos {
    Nanos::from_secs(count)
}

fn slow() -> Model {
    Model { failover: Some(secs(12)), ..Model::default() }
}

/// Plan and freedom of a run, with a time limit in seconds if the user gave one.
fn drawn(nemesis: &str, seed: u64, limit: Option<u64>) -> (Plan, Fitting) {
    let (seed, time_limit) = (Seed(seed), secs(limit.unwrap_or(20)));
    let spec = nemesis.parse().unwrap();
    let (schedule, nemeses) =
        generate_with(&spec, seed, time_limit, &Default::default(), Default::default());
    let plan = Plan { nodes: 3, rate: 50, seed, time_limit, schedule, ..plan(nemesis) };
    (plan, Fitting { nemeses, is_open_ended: limit.is_none(), ..Fitting::default() })
}

#[derive(Debug)]
struct Ended {
    /// The plan that really ran.
    plan: Plan,
    failed: Vec<Check>,
    passed: Vec<Check>,
    unjudged: usize,
    failovers: u64,
    faults: Vec<FaultRecord>,
}

impl Ended {
    fn failed(&self) -> Vec<&str> {
        self.failed.iter().map(|gate| gate.name.as_str()).collect()
    }

    fn lengths(&self) -> impl Iterator<Item = Nanos> {
        self.faults.iter().filter_map(|it| Some(it.healed? - it.installed?))
    }
}

const NONE: [&str; 0] = [];

fn run(mut model: Model, (mut plan, fitting): (Plan, Fitting)) -> Ended {
    let mut run = Run::with_test(options(plan.clone()), &fitting.test).fitted(fitting.clone());
    if !model.hides_roles {
        run.sample_roles();
    }
    let (run, ..) = drive_timed(run, &mut |now, command| model.react(now, command), None);
    let (summary, faults) = (run.summary(), run.faults.entries.iter().map(|it| it.record.clone()));
    let record = Record { faults: faults.collect(), ..Record::default() };
    fitting.amend(&mut plan, &record, &summary.phases);
    validate(&plan.schedule, plan.nodes).unwrap();
    let unjudged = summary.gates.iter().filter(|gate| gate.passed.is_none()).count();
    let judged = summary.gates.into_iter().filter(|gate| gate.passed.is_some());
    let (passed, failed) = judged.partition(|gate| gate.passed == Some(true));
    Ended {
        plan,
        failed,
        passed,
        unjudged,
        failovers: run.live.unwrap().roles.failovers,
        faults: record.faults,
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_slow_system_fails_over_and_its_stored_plan_does_too() {
    for (seed, nemesis) in (0..40).zip(["partition", "partition,kill", "pause"].iter().cycle()) {
        let model = Model { acknowledges_alone: seed % 2 == 0, ..slow() };
        let (plan, fitting) = drawn(nemesis, seed, None);
        assert_eq!(run(model.clone(), (plan.clone(), Fitting::default())).failovers, 0);
        let ended = run(model.clone(), (plan, fitting));
        assert!(ended.failovers > 0 && ended.failed.is_empty(), "{ended:#?}");
        let again = run(model, (ended.plan.clone(), Fitting::default()));
        assert_eq!((again.failovers, &again.plan), (ended.failovers, &ended.plan));
        assert_eq!(again.failed(), NONE);
    }
}

#[test]
fn a_fast_system_needs_no_longer_load() {
    for seed in 0..20 {
        let ended =
            run(Model { failover: Some(secs(1)), ..slow() }, drawn("partition,kill", seed, None));
        assert!(ended.plan.time_limit == secs(20) && ended.failed.is_empty(), "{ended:#?}");
    }
}

#[test]
fn sequences_fail_no_gate_and_need_no_longer_load() {
    let mut sequences = 0;
    for seed in 0..30 {
        let (plan, fitting) = drawn("partition,kill", seed, None);
        let fitting = Fitting { draws_sequences: true, ..fitting };
        let ended = run(Model { failover: Some(secs(1)), ..slow() }, (plan, fitting));
        assert!(ended.plan.time_limit == secs(20) && ended.failed.is_empty(), "{ended:#?}");
        for added in &ended.faults {
            let At::After { fault, .. } = added.planned.at else { continue };
            let first = &ended.faults[fault.0 as usize - 1];
            assert!(added.is_installed() && (first.installed..first.healed).contains(&added.begun));
            sequences += 1;
        }
    }
    assert!(sequences >= 10, "{sequences}");
}

#[test]
fn lengths_lie_around_the_measured_failover() {
    let ended = run(slow(), drawn("isolate-leader", 1, Some(600)));
    for (low, high) in [(0, 2), (8, 12), (13, 20), (24, 40)] {
        assert!(ended.lengths().any(|it| (secs(low)..secs(high)).contains(&it)), "{low}");
    }
}

#[test]
fn the_next_fault_waits_for_recovery() {
    let (plan, mut stated) = drawn("kill", 1, None);
    stated.times.recovery = Some(secs(9));
    for ended in [
        run(Model { recovery: secs(9), ..slow() }, drawn("kill", 1, None)),
        run(slow(), (plan, stated)),
    ] {
        assert!(ended.faults[1].installed.unwrap() >= ended.faults[0].healed.unwrap() + secs(9));
    }
}

#[test]
fn a_fixed_limit_stays_and_each_family_gets_its_fault() {
    for seed in 0..20 {
        let model = Model { acknowledges_alone: true, ..slow() };
        let ended = run(model.clone(), drawn("partition,kill,pause", seed, Some(12)));
        assert_eq!((ended.failed(), ended.plan.time_limit), (vec!["leader replaced"], secs(12)));
        assert!(ended.faults.iter().all(|it| it.healed < Some(secs(13))));
        assert!(ended.failed[0].remedy.starts_with("leave --time-limit out"));
        assert_eq!(run(model, drawn("partition,kill,pause", seed, None)).failed(), NONE);
    }
}

#[test]
fn a_given_length_stays() {
    let (plan, fitting) = drawn("isolate-leader", 1, None);
    let ended = run(slow(), (plan, Fitting { has_fixed_lengths: true, ..fitting }));
    assert!(ended.lengths().all(|it| it < secs(3)) && ended.failed().contains(&"leader replaced"));
    assert!(ended.failed.iter().all(|it| it.remedy.starts_with("raise --fault-length")));
}

#[test]
fn a_leader_that_is_never_replaced_needs_a_statement() {
    let ended = run(Model::default(), drawn("isolate-leader,kill:leader", 1, None));
    assert_eq!(ended.failed(), ["leader replaced"]);
    assert!(ended.failed[0].remedy.contains("failover = \"never\""));
    assert_eq!(ended.lengths().filter(|it| *it > secs(9)).count(), 2);
    for (failover, passes) in [(Failover::Never, true), (Failover::After(secs(20)), false)] {
        let (plan, mut fitting) = drawn("isolate-leader", 1, None);
        fitting.times.failover = failover;
        let ended = run(Model::default(), (plan, fitting));
        assert_eq!((ended.failed.is_empty(), ended.plan.time_limit == secs(20)), (passes, passes));
    }
}

#[test]
fn a_system_without_roles_is_waited_for_too() {
    let runs =
        (0..10).map(|seed| run(Model { hides_roles: true, ..slow() }, drawn("kill", seed, None)));
    let longest = runs.map(|ended| {
        assert_eq!(ended.failed(), NONE);
        ended.lengths().max().unwrap()
    });
    assert!(longest.max() > Some(secs(12)));
}

#[test]
fn clients_that_always_fail_under_faults_fail_a_gate() {
    // The system claims to serve by electing a leader, or by stating a time.
    for (hides_roles, failover) in [(false, Failover::Unstated), (true, Failover::After(secs(12)))]
    {
        let (plan, mut fitting) = drawn("kill", 1, None);
        fitting.times.failover = failover;
        let ended = run(Model { fails_under_faults: true, hides_roles, ..slow() }, (plan, fitting));
        assert_eq!(ended.failed(), ["operations under kill"]);
        assert!(ended.plan.time_limit <= secs(320));
    }
}

#[test]
fn clients_of_the_leader_must_succeed_under_cuts_of_followers() {
    let following = Model { clients_follow_leader: true, ..slow() };
    for (fails_under_faults, failed) in [(false, &[][..]), (true, &["operations under client"])] {
        let (mut plan, _) = drawn("lose-reply", 1, None);
        for (fault, turn) in plan.schedule.faults.iter_mut().zip(0..) {
            fault.targets = Targets::Turn(turn);
        }
        let model = Model { fails_under_faults, ..following.clone() };
        let ended = run(model, (plan, Fitting::default()));
        assert_eq!(ended.failed(), failed);
        let says_why = |gate: &Check| gate.figure.ends_with(" 0 ok; clients use only the leader");
        assert_eq!(ended.passed.iter().any(says_why), !fails_under_faults);
    }
}

#[test]
fn a_fault_that_met_nothing_is_repeated_three_times() {
    for (misses, failed) in [(4, &[][..]), (5, &["partition faults installed"])] {
        let ended = run(Model { misses, hides_roles: true, ..slow() }, drawn("partition", 1, None));
        assert_eq!((&ended.failed()[..], ended.plan.schedule.faults.len()), (failed, 5));
    }
    let bypassed = run(Model { misses: 99, ..slow() }, drawn("partition", 1, None));
    assert_eq!(bypassed.failed(), ["partition faults installed", "leader replaced"]);
}

#[test]
fn a_few_operations_under_faults_are_not_enough() {
    for (rate, is_enough) in [(1, false), (50, true)] {
        let (plan, fitting) = drawn("kill:all", 1, Some(6));
        let ended = run(slow(), (Plan { rate, concurrency: 1, ..plan }, fitting));
        assert_eq!(!ended.failed().contains(&"operations under kill"), is_enough);
        assert_eq!(ended.unjudged, usize::from(is_enough), "no fault left a majority");
    }
}

#[test]
fn followers_may_refuse_only_if_they_always_do() {
    let refusing = Model { followers_refuse: true, ..slow() };
    for nemesis in ["none", "partition,kill"] {
        assert_eq!(run(refusing.clone(), drawn(nemesis, 1, None)).failed(), NONE);
    }
    let hidden = run(Model { hides_roles: true, ..refusing }, drawn("none", 1, None));
    assert!(hidden.failed[0].remedy.ends_with("let the client tell roles"), "{hidden:#?}");
    let stuck =
        run(Model { stuck: vec![NodeId(2), NodeId(3)], ..slow() }, drawn("clock", 1, Some(100)));
    assert!(stuck.failed().contains(&Check::RECOVERY));
}

#[test]
fn a_primary_must_fail_over_to_replicas_in_another_group() {
    for (seed, nemesis) in (0..4).zip(["partition", "kill"].iter().cycle()) {
        let split = |limit| {
            let (plan, mut fitting) = drawn(nemesis, seed, limit);
            fitting.test.groups = vec![
                Group::new("primary", vec![NodeId(1)]),
                Group::new("replica", vec![NodeId(2), NodeId(3)]),
            ];
            (plan, fitting)
        };
        let ended = run(slow(), split(None));
        assert!(ended.failovers > 0 && ended.failed.is_empty(), "{ended:#?}");
        assert!(ended.faults[0].survivable);
        assert!(run(slow(), split(Some(10))).failed().contains(&"leader replaced"));
    }
}

#[test]
fn a_fault_too_early_for_a_failover_is_tried_again() {
    let ended = run(Model { misses_first_failover: true, ..slow() }, drawn("pause", 1, None));
    assert!(ended.failovers > 0 && ended.failed.is_empty(), "{ended:#?}");
}

#[test]
fn a_failover_after_a_kill_is_none_under_a_partition() {
    let quick = Model { failover: Some(secs(1)), ..Model::default() };
    for (seed, nemesis) in (0..4).zip(["partition,kill", "kill,partition"].iter().cycle()) {
        assert_eq!(run(quick.clone(), drawn(nemesis, seed, None)).failed(), NONE);
        let ended = run(Model { ignores_cuts: true, ..quick.clone() }, drawn(nemesis, seed, None));
        assert!(ended.failovers > 0 && ended.failed().contains(&"leader replaced"), "{ended:#?}");
    }
}

#[test]
fn the_first_fault_waits_for_a_change() {
    let start = Nanos::from_millis(1_500);
    for seed in 0..10 {
        let ended = run(Model { start, ..slow() }, drawn("kill", seed, Some(6)));
        assert!(ended.faults[0].installed > Some(start), "{ended:#?}");
    }
}

#[test]
fn power_cuts_meet_every_group() {
    for seed in 0..4 {
        let (mut plan, mut fitting) = drawn("power", seed, None);
        plan.schedule.faults.truncate(1);
        fitting.nemeses.truncate(1);
        fitting.test.groups =
            NodeId::all(3).map(|node| Group::new(&format!("of-{node}"), vec![node])).collect();
        let faults = run(Model { hides_roles: true, ..Model::default() }, (plan, fitting)).faults;
        let struck: Vec<_> = faults.iter().flat_map(|it| &it.resolved).collect();
        assert!(NodeId::all(3).all(|node| struck.iter().any(|it| it.nodes.contains(&node))));
    }
}

#[test]
fn a_fault_of_each_family_outlasts_the_stated_time_to_notice() {
    let with_notice = |limit| {
        let (plan, mut fitting) = drawn("partition,kill", 1, limit);
        fitting.times.notice = Some(secs(20));
        run(Model { failover: Some(secs(1)), ..slow() }, (plan, fitting))
    };
    let ended = with_notice(None);
    assert_eq!(ended.failed(), NONE);
    assert_eq!(ended.lengths().filter(|it| *it >= secs(30)).count(), 2, "{ended:#?}");
    let short = with_notice(Some(20));
    assert!(short.failed().contains(&"kill outlasts times.notice"), "{short:#?}");
    assert!(short.failed.iter().all(|it| it.remedy.starts_with("leave --time-limit out")));
}
