mod worlds;

use tribunal_engine::Timeline;
use tribunal_history::{
    Action, At, FaultFamily, FaultId, FaultRecord, NodeId, Observation, PlannedFault, PlannedKind,
    Targets,
};

use super::*;
use crate::many_runs::evidence::Evidence;
use crate::many_runs::hunt::search::memory::KnownEvent;
use crate::many_runs::hunt::search::reach::Point;
use crate::many_runs::hunt::search::{Memory, Reach, Scope};
use crate::one_run::context::Context;
use crate::one_run::settings::Settings;

fn folder(name: &str) -> Settings {
    let system = format!("{}/../../systems/{name}", env!("CARGO_MANIFEST_DIR"));
    Settings { system: Some(system), cluster: Some("namespace".into()), ..Settings::default() }
}

fn search(given: &Settings) -> Search {
    Search::new(&Context::new("store".as_ref()), given, Seed(1), Memory::default()).unwrap()
}

fn runs(search: &Search, count: u64) -> Vec<PreparedTest> {
    (0..count).map(|number| search.propose(number).unwrap().1).collect()
}

fn faults(runs: &[PreparedTest]) -> impl Iterator<Item = &PlannedFault> {
    runs.iter().flat_map(|run| &run.plan.schedule.faults)
}

#[test]
fn runs_have_every_workload_and_exactly_the_claimed_families() {
    for (name, workloads) in [("etcd", 7), ("mongodb-sharded", 3), ("redis-single", 4)] {
        let runs = runs(&search(&folder(name)), 80);
        let mut calm = runs.iter().filter(|run| run.plan.schedule.faults.is_empty());
        assert_ne!(calm.next().unwrap().plan.workload, calm.next().unwrap().plan.workload);
        let names: std::collections::BTreeSet<_> =
            runs.iter().map(|it| &it.plan.workload).collect();
        assert_eq!(names.len(), workloads, "{name}");
        for family in FaultFamily::ALL {
            let is_claimed = runs[0].claim().rungs[0].faults.contains(family);
            let mut specs = runs.iter().flat_map(PreparedTest::faults);
            let is_drawn = specs.any(|it| it.family() == *family && it.own_name().is_none());
            assert_eq!(is_drawn, is_claimed, "{name} {family}");
        }
    }
}

#[test]
fn the_number_of_nodes_varies_only_if_the_folder_states_it() {
    let sizes = |given: &Settings| -> std::collections::BTreeSet<u16> {
        runs(&search(given), 40).iter().map(|run| run.plan.nodes).collect()
    };
    let (stated, silent) = (folder("etcd"), tempfile::tempdir().unwrap());
    assert_eq!(sizes(&stated), [1, 3, 5].into());
    let text = include_str!("../../../../../../../systems/etcd/system.toml");
    std::fs::write(silent.path().join("system.toml"), text.replace("\nnodes =", "\n#")).unwrap();
    std::fs::write(silent.path().join("client.py"), "").unwrap();
    let system = Some(silent.path().display().to_string());
    assert_eq!(sizes(&Settings { system, ..stated }), [3].into());
}

#[test]
fn later_runs_slow_nodes_and_cut_single_ports() {
    let runs = runs(&search(&folder("etcd")), 200);
    let partial = |runs: &[PreparedTest]| {
        let aims = || runs.iter().flat_map(|run| run.test().faults.values());
        [aims().any(|it| it.port.is_some()), aims().any(|it| it.speed.is_some())]
    };
    assert_eq!([partial(&runs[..32]), partial(&runs[32..])], [[false; 2], [true; 2]]);
}

#[test]
fn given_partitions_get_more_than_a_default_of_one_node() {
    let single = tempfile::tempdir().unwrap();
    let text = include_str!("../../../../../../../systems/etcd/system.toml");
    std::fs::write(single.path().join("system.toml"), text.replace("default = 3", "default = 1"))
        .unwrap();
    let (system, nemesis) = (Some(single.path().display().to_string()), Some("partition".into()));
    let runs = runs(&search(&Settings { system, nemesis, ..folder("etcd") }), 14);
    assert!(runs.iter().all(|run| run.plan.nodes > 1));
}

#[test]
fn topics_of_a_running_target_get_no_second_run() {
    let (mut scope, nothing) = (Scope::of(&search(&folder("etcd"))), Evidence::default());
    let all = scope.next_targets(&nothing, &[].into(), &[], 100);
    assert!(scope.next_targets(&nothing, &[].into(), &Vec::from_iter(&all), 1).is_empty());
    assert_eq!(scope.next_targets(&nothing, &[].into(), &[], 1).len(), 1);
}

#[test]
fn the_first_targeted_runs_cover_the_claim() {
    for (name, workloads) in [("etcd", 7), ("redis-single", 4)] {
        let search = search(&folder(name));
        let (mut scope, nothing) = (Scope::of(&search), Evidence::default());
        let next = || scope.next_targets(&nothing, &[].into(), &[], 1).pop();
        let targets: Vec<Target> = std::iter::from_fn(next).take(100).collect();
        assert!(targets.len() <= 3 * (10 + workloads), "attempts without evidence end");
        let runs: Vec<_> =
            targets.iter().map(|it| search.propose_targeted(0, it).unwrap().1).collect();
        for family in &runs[0].claim().rungs[0].faults {
            // Eight families and two own faults, three in each run.
            assert!(faults(&runs[..4]).any(|it| it.family == *family), "{name} {family}");
        }
        let names: std::collections::BTreeSet<_> =
            runs[..workloads].iter().map(|it| &it.plan.workload).collect();
        assert_eq!(names.len(), workloads, "{name}");
    }
}

#[test]
fn the_clients_of_a_stall_wait_until_it_ends() {
    let (_, run) = search(&folder("etcd-lock")).propose(5).unwrap();
    let is_stall =
        |it: &&PlannedFault| matches!(it.family, FaultFamily::Client | FaultFamily::Pause);
    let stalls = run.plan.schedule.faults.iter().filter(is_stall);
    let lengths: Vec<_> = stalls.filter_map(|fault| fault.lasts).collect();
    let range = Nanos::from_secs(4)..run.plan.operation_timeout;
    assert!(!lengths.is_empty() && lengths.iter().all(|it| range.contains(it)), "{lengths:?}");
}

#[test]
fn stalls_move_clocks_past_a_lease_and_hold_most_clients() {
    // A crash in a command would cut off all clients.
    let plain = tempfile::tempdir().unwrap();
    let text = include_str!("../../../../../../../systems/etcd-lock/system.toml");
    let text = text.replace(r#", "compact", "move-leader""#, "");
    std::fs::write(plain.path().join("system.toml"), text).unwrap();
    let system = Some(plain.path().display().to_string());
    let search = search(&Settings { system, ..folder("etcd-lock") });
    let runs = [5, 13, 21].map(|number| search.propose(number).unwrap().1);
    let of = |family| faults(&runs).filter(|it| it.family == family).collect::<Vec<_>>();
    let (clocks, cuts) = (of(FaultFamily::Clock), of(FaultFamily::Client));
    assert!(!clocks.is_empty() && !cuts.is_empty());
    assert!(
        clocks
            .iter()
            .all(|it| matches!(it.kind, PlannedKind::ClockJump { by_ns: 6_000_000_000.., .. }))
    );
    assert!(cuts.iter().all(|it| it.targets == Targets::Majority));
}

#[test]
fn a_strict_claim_adds_no_family() {
    let fixed = Settings { strict_claim: true, ..folder("consul") };
    assert!(faults(&runs(&search(&fixed), 21)).all(|it| it.family != FaultFamily::Disk));
}

#[test]
fn flags_pin_what_is_otherwise_varied() {
    let values = |run: &PreparedTest| {
        let plan = &run.plan;
        format!("{} {} {} {}", plan.options["snapshot-count"], plan.nodes, plan.rate, plan.workload)
    };
    let free = runs(&search(&folder("etcd")), 2);
    assert!(values(&free[0]).split(' ').zip(values(&free[1]).split(' ')).all(|(a, b)| a != b));
    let fixed = Settings {
        options: vec!["snapshot-count=7".into()],
        nodes: Some(4),
        rate: Some("9".into()),
        workload: Some("monotonic".into()),
        nemesis: Some("pause:one".into()),
        ..folder("etcd")
    };
    let pinned = runs(&search(&fixed), 12);
    assert!(pinned.iter().all(|run| values(run) == "7 4 9 monotonic"));
    assert!(faults(&pinned).all(|it| it.kind == PlannedKind::Pause && it.targets == Targets::One));
}

#[test]
fn faults_follow_the_measured_failover_and_the_seen_events() {
    let secs = Nanos::from_secs;
    let mut kill = FaultRecord::planned(PlannedFault {
        id: FaultId(1),
        family: FaultFamily::Kill,
        kind: PlannedKind::Kill,
        targets: Targets::Leader,
        at: At::Time(secs(1)),
        lasts: Some(secs(25)),
    });
    (kill.installed, kill.healed) = (Some(secs(5)), Some(secs(33)));
    let mut timeline = Timeline::default();
    timeline.add(secs(25), &Observation::new(NodeId(2), Action::Becomes, "leader"), "leader");
    let times = MeasuredTimes::of((secs(4), secs(40)), &[kill], &timeline);
    let (prints, mut search) = (Action::Prints, search(&folder("etcd")));
    let events =
        vec![KnownEvent { action: prints, shape: "saved".into(), runs: 1, times: 2, variants: 0 }];
    search.learn(Candidate::default(), Reach { times, events, ..Reach::default() });
    let mut twice = search.memory.clone();
    twice.absorb(search.memory.clone());
    assert_eq!(format!("{:?}", twice.times), format!("{:?}", search.memory.times));
    let runs = runs(&search, 42);
    assert_eq!(runs[2].plan.time_limit, secs(200));
    let first = faults(&runs[2..3]).find(|it| it.targets == Targets::Leader).unwrap();
    assert!(first.lasts > Some(secs(20)), "{first:?}");
    let triggers = runs.iter().flat_map(|run| run.test().faults.values()).flat_map(|it| &it.on);
    // A crash in a command waits for any line.
    let named = triggers.filter(|it| it.event == prints && !it.what.is_empty());
    let lines: Vec<_> = named.map(|it| &it.what).collect();
    assert!(!lines.is_empty() && lines.iter().all(|it| *it == "saved"), "{lines:?}");
}

#[test]
fn a_round_ends_with_a_variation_of_a_kept_run() {
    let mut search = search(&folder("etcd"));
    let (kept, _) = search.propose(3).unwrap();
    let point = Point { thing: 1, time: Nanos::ZERO, node: NodeId(1), peer: None };
    let began = kept.steps.iter().map(|step| (step.fault.id, Nanos::ZERO)).collect();
    search.learn(kept.clone(), Reach { points: vec![point], began, ..Reach::default() });
    let (varied, _) = search.propose(STYLES.len() as u64).unwrap();
    assert_eq!((&varied.flags, &varied.options), (&kept.flags, &kept.options));
    assert_ne!(varied.seed, kept.seed);
}

#[test]
fn the_first_five_runs_have_many_cuts_and_each_disk_error() {
    for name in ["etcd", "redis-single"] {
        let search = search(&folder(name));
        let turns = (0..5).filter_map(|made| search.storage_turn(made));
        let runs: Vec<_> = turns.map(|it| search.propose_storage(0, it).unwrap().1).collect();
        let kinds: Vec<PlannedKind> = faults(&runs).map(|it| it.kind).collect();
        for wanted in &tribunal_history::DiskFault::KINDS[..5] {
            let is_wanted = |it: &PlannedKind| match it {
                PlannedKind::Disk(it) => it.kind_name() == Some(wanted),
                _ => false,
            };
            assert!(kinds.iter().any(is_wanted), "{name} {wanted}");
        }
        assert!(kinds.iter().filter(|it| matches!(it, PlannedKind::CrashAt { .. })).count() > 50);
        assert!(kinds.windows(2).any(|it| it == [PlannedKind::Kill, PlannedKind::Power]));
    }
}

#[test]
fn a_hunt_without_disks_has_no_storage_runs() {
    let search = search(&Settings { cluster: Some("process".into()), ..folder("etcd") });
    assert!((0..10).all(|made| search.storage_turn(made).is_none()));
}
