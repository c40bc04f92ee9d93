//! Raft and Multi-Paxos under conditions that each reveal certain bugs: correct nodes stay clean,
//! and every planted bug is found.

use std::collections::BTreeSet;

use tribunal_history::{
    At, ClockKind, CoverageMark, FaultFamily, FaultId, Nanos, PlannedFault, PlannedKind, Schedule,
    Seed, Targets, Verdict,
};
use tribunal_nemesis::{GenerateOptions, Medium, generate};
use tribunal_nodes::Config;
use tribunal_sampling::sample;
use tribunal_sim::{Conditions, Delay, Transport};

use crate::rig::{Outcome, Trial, run};

const SYSTEMS: [&str; 2] = ["raft", "multi-paxos"];

/// Conditions and faults of a run.
#[derive(Clone, Copy, Debug)]
struct Scenario {
    /// Kinds of faults, which may overlap.
    nemesis: &'static str,
    delay: Delay,
    sync: Delay,
    loss_ppm: u32,
    /// Additional loss of datagrams with entries, per million.
    payload_loss_ppm: u32,
    /// Changes the generated schedule of a seed.
    schedule: fn(u64, Schedule) -> Schedule,
}

const fn millis(min: u64, max: u64) -> Delay {
    Delay::Uniform { min: Nanos::from_millis(min), max: Nanos::from_millis(max) }
}

const fn scenario(nemesis: &'static str) -> Scenario {
    Scenario {
        nemesis,
        delay: millis(1, 8),
        sync: millis(1, 5),
        loss_ppm: 0,
        payload_loss_ppm: 0,
        schedule: |_seed, schedule| schedule,
    }
}

/// Many kinds of moderate faults.
const STORM: Scenario = Scenario {
    loss_ppm: 30_000,
    delay: millis(1, 30),
    sync: millis(1, 20),
    ..scenario("partition,kill,pause,clock,power,packet,lose-reply")
};
/// A partition isolates the leader, but clients still reach it.
const ISOLATED_LEADER: Scenario = scenario("isolate-leader");
/// Nodes restart repeatedly while messages are slow and leaders change often.
const RESTARTS: Scenario = Scenario { delay: millis(1, 120), ..scenario("restart-storm") };
/// New leaders replicate their entries to few nodes before they lose power; earlier leaders return.
const SHORT_LIVED_LEADERS: Scenario = Scenario {
    delay: millis(1, 20),
    loss_ppm: 1,
    payload_loss_ppm: 500_000,
    schedule: |seed, _schedule| short_lived_leaders(seed),
    ..scenario("power:leader")
};
/// Links lose messages, and partitions isolate leaders.
const LOSSY_LINKS: Scenario =
    Scenario { delay: millis(1, 20), loss_ppm: 300_000, ..scenario("isolate-leader") };
/// A majority loses power at once while disks are slow.
const POWER_CUTS: Scenario = Scenario { sync: millis(1, 80), ..scenario("power-majority") };
/// Clients lose replies.
const LOST_REPLIES: Scenario = scenario("lose-reply");
/// Leaders pause for longer than an election timeout and then handle the waiting events.
const PAUSES: Scenario = Scenario { delay: millis(1, 45), ..scenario("pause:leader,pause:one") };
/// Wall and monotonic clocks jump and drift.
const CLOCKS: Scenario = Scenario { delay: millis(1, 30), ..scenario("clock:jump,clock:drift") };
/// Single nodes lose power while their disks are slower than the network.
const SLOW_DISKS: Scenario = Scenario { sync: millis(1, 150), ..scenario("power:one") };
/// A partition isolates a leader whose clock is slow, so that it detects the isolation late.
const SLOW_LEADER: Scenario = Scenario {
    delay: millis(1, 15),
    schedule: |_seed, schedule| with_slow_clocks(schedule),
    ..scenario("isolate-leader")
};
/// Nodes lose power during elections.
const CUT_VOTES: Scenario = Scenario {
    delay: millis(1, 80),
    sync: millis(1, 80),
    ..scenario("crash-at-send,leader-kill-cycle")
};

const ALL: [Scenario; 12] = [
    STORM,
    ISOLATED_LEADER,
    RESTARTS,
    SHORT_LIVED_LEADERS,
    LOSSY_LINKS,
    POWER_CUTS,
    LOST_REPLIES,
    PAUSES,
    CLOCKS,
    SLOW_DISKS,
    SLOW_LEADER,
    CUT_VOTES,
];

/// Frequent log compaction, snapshots in many chunks and few sessions.
fn compacting(config: &mut Config) {
    config.compact_entries = 24;
    config.chunk_bytes = 200;
    config.batch_entries = 8;
    config.sessions = 12;
}

/// As [`compacting`], with short election timeouts and one entry per message, so that entries of
/// different leaders arrive separately.
fn short_timeouts(config: &mut Config) {
    compacting(config);
    config.batch_entries = 1;
    config.heartbeat = Nanos::from_millis(40);
    config.election_min = Nanos::from_millis(150);
    config.election_max = Nanos::from_millis(300);
}

const SECONDS: u64 = 7;

fn trial(system: &'static str, conditions: Scenario, seed: u64) -> Trial {
    let Scenario { nemesis, delay, sync, loss_ppm, payload_loss_ppm, schedule } = conditions;
    let transport = if loss_ppm > 0 { Transport::Datagram } else { Transport::Stream };
    let conditions = Conditions {
        transport,
        delay,
        sync,
        loss_ppm,
        payload_loss_ppm,
        duplicate_ppm: loss_ppm / 2,
        ..Conditions::LOCAL
    };
    let options =
        GenerateOptions { medium: Medium::Packets, overlap: true, ..GenerateOptions::default() };
    let spec = nemesis.parse().expect("known nemeses");
    let drawn = generate(&spec, Seed(seed), Nanos::from_secs(SECONDS), &options);
    Trial {
        system,
        nodes: 3,
        nemesis,
        secs: SECONDS,
        rate: 100,
        conditions,
        schedule: Some(schedule(seed, drawn)),
        config: compacting,
        ..Trial::new(seed)
    }
}

/// Schedule in which every leader loses power soon after its election.
fn short_lived_leaders(seed: u64) -> Schedule {
    let mut random = Seed(seed).child("leaders").random();
    let (mut at, mut faults) = (Nanos::from_millis(500), Vec::new());
    while at < Nanos::from_millis(SECONDS * 1_000 - 600) {
        faults.push(PlannedFault {
            id: FaultId(faults.len() as u32 + 1),
            family: FaultFamily::Power,
            kind: PlannedKind::Power,
            targets: Targets::Leader,
            at: At::Time(at),
            lasts: Some(Nanos::from_millis(random.between(50, 500))),
        });
        at = at + Nanos::from_millis(random.between(20, 160));
    }
    Schedule::new(faults)
}

/// Slows the leader's clock during each fault of the schedule.
fn with_slow_clocks(schedule: Schedule) -> Schedule {
    let ids = schedule.faults.len() as u32 + 1;
    let slow = (ids..).zip(&schedule.faults).map(|(id, fault)| PlannedFault {
        id: FaultId(id),
        family: FaultFamily::Clock,
        kind: PlannedKind::ClockDrift { clock: ClockKind::Monotonic, ppm: -500_000 },
        targets: Targets::Leader,
        ..fault.clone()
    });
    let slow: Vec<PlannedFault> = slow.collect();
    Schedule::new([slow, schedule.faults].concat())
}

fn is_violated(outcome: &Outcome) -> bool {
    outcome.verdict == Verdict::Invalid || outcome.simulated.violation.is_some()
}

/// Asserts that the run has no violation. Returns the number of operations that ended `ok`.
fn assert_no_violation(trial: &Trial, outcome: &Outcome) -> u64 {
    let Trial { system, seed, nodes, nemesis, .. } = trial;
    let name = format!("{system}, {nodes} nodes, {nemesis}, seed {seed}");
    assert_eq!(outcome.simulated.problem, None, "{name}");
    assert_eq!(outcome.simulated.violation, None, "{name}");
    assert_ne!(outcome.verdict, Verdict::Invalid, "{name}: {:?}", outcome.findings);
    outcome.summary.counts.ok
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_correct_nodes_survive_a_storm_and_reach_every_mark() {
    for system in SYSTEMS {
        let (mut marks, mut undecided) = (BTreeSet::new(), 0);
        for seed in 0..240 {
            let nodes = [3, 5, 3, 4, 9, 2, 7, 1][seed as usize % 8];
            let conditions = if seed % 8 == 2 { LOSSY_LINKS } else { STORM };
            let trial = Trial { nodes, ..trial(system, conditions, seed) };
            let outcome = run(&trial);
            assert!(assert_no_violation(&trial, &outcome) > 0, "{system}, seed {seed}");
            let unserved = &outcome.summary.unserved;
            assert!(unserved.is_empty(), "{system}, seed {seed}: {unserved:?} do not recover");
            marks.extend(outcome.simulated.marks);
            undecided += usize::from(outcome.verdict == Verdict::Unknown);
        }
        let known = tribunal_systems::find(system).unwrap().marks();
        let missed: Vec<&CoverageMark> =
            known.iter().filter(|mark| !marks.contains(mark)).collect();
        assert!(missed.is_empty(), "{system} never reached {missed:?}");
        assert!(undecided < 24, "{undecided} runs of {system} have the verdict unknown");
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_correct_nodes_are_clean_under_all_conditions() {
    for system in SYSTEMS {
        for conditions in ALL {
            let mut ok = 0;
            for seed in 0..sample(40) {
                let nodes = if seed % 4 < 2 { 3 } else { 5 };
                let config = if seed % 2 == 0 { compacting } else { short_timeouts };
                let trial = Trial { nodes, config, ..trial(system, conditions, seed) };
                ok += assert_no_violation(&trial, &run(&trial));
            }
            // Short-lived leaders complete few operations.
            assert!(ok > sample(400), "{system}, {}: {ok} operations ended ok", conditions.nemesis);
        }
    }
}

/// Asserts that the bug is found within `seeds` seeds, and that runs without the bug are clean.
fn assert_found(
    system: &'static str,
    bug: &'static str,
    conditions: Scenario,
    (nodes, config, seeds): (u16, fn(&mut Config), u64),
) {
    let workload = if bug == "session.none" { "kv-append" } else { "register" };
    let with =
        |bug, seed| Trial { bug, nodes, config, workload, ..trial(system, conditions, seed) };
    let found = (0..seeds).find(|seed| is_violated(&run(&with(Some(bug), *seed))));
    let found = found.unwrap_or_else(|| panic!("{system}: {bug} is not found in {seeds} seeds"));
    println!("{system}: {bug} with seed {found}");
    for seed in 0..(found + 1).max(10) {
        let trial = with(None, seed);
        assert_no_violation(&trial, &run(&trial));
    }
}

#[test]
fn local_reads_of_an_isolated_leader_are_found() {
    for system in SYSTEMS {
        assert_found(system, "read.local_leader", ISOLATED_LEADER, (3, compacting, 20));
    }
}

#[test]
fn commands_applied_twice_are_found() {
    for system in SYSTEMS {
        assert_found(system, "session.none", LOST_REPLIES, (3, compacting, 20));
    }
}

#[test]
fn replies_before_the_sync_are_found() {
    for system in SYSTEMS {
        assert_found(system, "wal.ack_before_fsync", POWER_CUTS, (3, compacting, 40));
    }
}

#[test]
fn forgotten_votes_are_found() {
    assert_found("raft", "vote.no_persist", RESTARTS, (3, short_timeouts, 200));
}

#[test]
fn commits_of_earlier_terms_by_counting_are_found() {
    assert_found(
        "raft",
        "commit.prior_term_by_count",
        SHORT_LIVED_LEADERS,
        (5, short_timeouts, 200),
    );
}

#[test]
fn gaps_filled_without_accepted_votes_are_found() {
    assert_found("multi-paxos", "paxos.noop_fill", LOSSY_LINKS, (5, compacting, 40));
}

#[test]
fn votes_merged_from_a_wrong_offset_are_found() {
    assert_found("multi-paxos", "paxos.merge_offset", LOSSY_LINKS, (5, compacting, 100));
}

#[test]
fn reads_before_recovery_are_found() {
    assert_found("multi-paxos", "read.before_recovery", LOSSY_LINKS, (5, compacting, 200));
}

#[test]
fn snapshots_without_sessions_are_found() {
    assert_found("multi-paxos", "snapshot.no_sessions", RESTARTS, (3, compacting, 20));
}

#[test]
fn equal_seeds_give_equal_runs() {
    for system in SYSTEMS {
        let trace = |seed| run(&trial(system, STORM, seed)).simulated.trace;
        assert_eq!(trace(5), trace(5));
        assert_ne!(trace(5), trace(6));
    }
}
