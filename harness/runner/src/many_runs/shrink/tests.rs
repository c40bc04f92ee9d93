//! Tests that the recorded plan of a run reproduces the run, and of the tries that count.

use std::sync::atomic::AtomicU32;

use tribunal_checkers::own_finding;
use tribunal_engine::RunFolder;
use tribunal_history::{PhaseSpan, Plan, Record, Verdict, jsonl};
use tribunal_nodes::in_core;

use super::oracle::failure_in;
use crate::one_run::context::Context;
use crate::one_run::plan::recorded::record_plan;
use crate::one_run::plan::{PreparedTest, prepare, run_options};
use crate::one_run::run::{JudgedRun, begun_for_tests, sim};
use crate::one_run::settings::Settings;

/// Events of a run that are visible to clients, nodes and the nemesis.
struct RunEvents {
    record: Record,
    phases: Vec<PhaseSpan>,
    lines: Vec<String>,
}

fn run(prepared: &PreparedTest) -> RunEvents {
    let (run_output, _) =
        sim::simulate_in_memory(prepared, run_options(prepared, true), None, &AtomicU32::new(0));
    let record = run_output.record;
    let mut lines: Vec<String> = Vec::new();
    for position in 0..record.history.len() as u32 {
        let mut line = Vec::new();
        jsonl::write_event(&record.history, position, &mut line);
        lines.push(String::from_utf8_lossy(&line).trim_end().to_owned());
    }
    lines.extend(record.node_events.iter().map(|event| format!("{event:?}")));
    let installed = record.faults.iter().filter(|fault| fault.installed.is_some());
    lines.extend(installed.map(|fault| {
        let (begun, healed) = (fault.installed, fault.healed);
        format!("{:?} from {begun:?} to {healed:?}: {:?}", fault.resolved, fault.injection)
    }));
    // A recorded plan has no recovery phase, so ignore findings about progress.
    let findings =
        run_output.findings.iter().filter(|finding| finding.anomaly != tribunal_engine::PROGRESS);
    lines.extend(findings.map(|finding| finding.summary.clone()));
    // A recorded plan needs no requests for the current leader, so the number of events and the
    // trace differ.
    let facts = run_output.facts.iter().filter(|(name, _)| name != "events" && name != "trace");
    lines.extend(facts.map(|(name, fact)| format!("{name}: {fact}")));
    RunEvents { record, phases: run_output.summary.phases, lines }
}

/// Describes the first difference between a run and its recorded plan; `None` if they agree.
fn difference(settings: &Settings) -> Option<String> {
    let prepared = prepare(settings, &Context::new("store".as_ref())).expect("valid settings");
    let one = run(&prepared);
    let plan = record_plan(&prepared.run_plan(), &one.record, &one.phases)?;
    // Store and parse the plan, as `tribunal shrink` does.
    let stored = serde_json::to_string(&plan.to_released().0).expect("a plan is JSON");
    let plan: Plan = serde_json::from_str(&stored).expect("it was written just now");
    let other = run(&PreparedTest { plan, ..prepared });
    let (one, other) = (one.lines, other.lines);
    let count = one.len().max(other.len());
    let number = (0..count).find(|number| one.get(*number) != other.get(*number))?;
    let (seed, bug) = (settings.seed.unwrap_or_default(), settings.bug.join(","));
    let (one, other) = (one.get(number), other.get(number));
    Some(format!("seed {seed} {bug}, line {number}: {one:?} and then {other:?}"))
}

const BUGS: [Option<&str>; 6] = [
    None,
    Some("read.local_leader"),
    Some("session.none"),
    Some("wal.ack_before_fsync"),
    Some("vote.no_persist"),
    Some("commit.prior_term_by_count"),
];

fn swarm(seed: u64, time_limit: &str) -> Settings {
    let bug = BUGS[(seed % BUGS.len() as u64) as usize];
    Settings {
        cluster: Some("sim".into()),
        swarm: true,
        seed: Some(seed),
        time_limit: Some(time_limit.into()),
        bug: bug.into_iter().map(str::to_owned).collect(),
        ..Settings::default()
    }
}

/// Settings under which runs reveal the planted bug `commit.prior_term_by_count`.
fn with_commit_bug(seed: u64, time_limit: &str) -> Settings {
    let options = [
        "batch-entries=1",
        "delay=slow",
        "transport=datagram",
        "heartbeat-ms=20",
        "election-ms=100",
    ];
    Settings {
        bug: vec!["commit.prior_term_by_count".into()],
        nodes: Some(3),
        options: options.map(str::to_owned).to_vec(),
        nemesis: Some("isolate-leader".into()),
        ..swarm(seed, time_limit)
    }
}

/// Compares each run with its recorded plan, on two threads. Fails with the number of differences
/// and the first few of them.
fn assert_plans_reproduce(runs: Vec<Settings>) {
    // Hide panics of simulated nodes, which are findings and not failures of this test.
    let default_hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |info| {
        if !in_core() {
            default_hook(info);
        }
    }));
    let half = runs.len() / 2;
    let (one, other) = runs.split_at(half);
    let different: Vec<String> = std::thread::scope(|scope| {
        let other = scope.spawn(|| other.iter().filter_map(difference).collect::<Vec<_>>());
        let mut different: Vec<String> = one.iter().filter_map(difference).collect();
        different.extend(other.join().expect("it compared"));
        different
    });
    let first: Vec<_> = different.iter().take(10).collect();
    assert!(different.is_empty(), "{} of {}: {first:#?}", different.len(), runs.len());
}

#[test]
fn recorded_plans_reproduce_their_runs() {
    let mut runs: Vec<Settings> = (1..=24).map(|seed| swarm(seed, "2s")).collect();
    runs.extend((1..=4).map(|seed| with_commit_bug(seed, "3s")));
    assert_plans_reproduce(runs);
}

/// Run this test with `just written-down`, in release mode; it takes minutes.
#[test]
#[ignore = "thousands of runs, for a release build"]
fn thousands_of_recorded_plans_reproduce_their_runs() {
    let mut runs: Vec<Settings> = (1..=3_000).map(|seed| swarm(seed, "10s")).collect();
    runs.extend((1..=200).map(|seed| with_commit_bug(seed, "10s")));
    assert_plans_reproduce(runs);
}

#[test]
fn a_node_that_left_stays_away_in_the_recorded_plan() {
    for seed in 1..4 {
        let settings = Settings {
            cluster: Some("sim".into()),
            nemesis: Some("membership".into()),
            seed: Some(seed),
            rate: Some("20".into()),
            ..Settings::default()
        };
        let prepared = prepare(&settings, &Context::new("store".as_ref())).expect("valid settings");
        let one = run(&prepared);
        let plan = record_plan(&prepared.run_plan(), &one.record, &one.phases).expect("a load");
        let (plan, _) = plan.to_released();
        assert!(plan.schedule.faults.iter().any(|fault| fault.is_departure()), "seed {seed}");
        assert_eq!(difference(&settings), None);
    }
}

#[test]
fn a_virtual_try_must_show_the_same_anomaly() {
    let store = tempfile::tempdir().unwrap();
    let folder = RunFolder::create(store.path(), "a").unwrap();
    let settings = Settings { cluster: Some("sim".into()), ..Settings::default() };
    let prepared = prepare(&settings, &Context::new(store.path())).unwrap();
    let mut trial = begun_for_tests(&folder, &prepared);
    let finding = |anomaly| own_finding("linearizable", Verdict::Invalid, anomaly, String::new());
    (trial.verdict, trial.findings) = (Verdict::Invalid, vec![finding("stale read")]);
    let record = Record::default();
    let target = JudgedRun { trial: &trial, record: &record, folder: None }.forbidden().remove(0);
    for (cluster, anomaly, counts) in [
        ("virtual", "stale read", true),
        ("virtual", "lost write", false),
        ("process", "lost write", true),
        ("process", "value from nowhere", false),
    ] {
        (trial.plan.cluster, trial.findings) = (cluster.into(), vec![finding(anomaly)]);
        let found = failure_in(
            JudgedRun { trial: &trial, record: &record, folder: None },
            &target,
            &Default::default(),
        );
        assert_eq!(found.is_some(), counts, "{cluster}: {anomaly}");
    }
}
