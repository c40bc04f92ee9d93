//! Atomic commitment, the services on a log, and gossip: their classic violations. Also the planted
//! bugs of these systems and of Raft.

use crate::support::{Ended, Tribunal};

/// Planted bugs, each with a seed near which the command of `list bugs` finds it.
const SEEDS: &[(&str, u32)] = &[
    ("vote.no_log_check", 3),
    ("vote.index_before_term", 12),
    ("vote.counts_old_terms", 33),
    ("commit.small_quorum", 1),
    ("commit.unmatched_tail", 1),
    ("append.always_truncates", 11),
    ("append.no_term_check", 1),
    ("append.ack_before_durable", 30),
    ("read.before_quorum", 2),
    ("read.before_noop", 4),
    ("counter.read_then_write", 1),
    ("apply.replay_twice", 1),
    ("lock.renews_alone", 4),
    ("lock.no_recheck", 5),
    ("lock.del_no_owner", 1),
    ("lock.unfenced_reads", 6),
    ("lock.wall_ttl", 1),
    ("lock.lease_of_the_log", 3),
    ("2pc.decide_before_log", 25),
    ("2pc.ack_before_durable", 4),
    ("2pc.prepare_in_memory", 1),
    ("2pc.recovery_races_prepare", 96),
    ("2pc.reads_pass_prepared", 1),
    ("2pc.unilateral_abort", 6),
    ("2pc.forget_early", 1),
    ("ring.first", 1),
    ("ring.copy_first", 18),
    ("ring.drops_prepared", 1),
    ("ring.no_epoch", 4),
    ("3pc.timeouts_only", 8),
    ("3pc.returns_as_if_never_away", 13),
    ("3pc.split_in_commit", 18),
    ("3pc.rolls_back_prepared", 4),
    ("3pc.ignores_epoch", 27),
    ("discovery.comes_back", 1),
    ("discovery.ttl_needs_agent", 1),
    ("discovery.never_expires", 1),
    ("watch.skips_events", 1),
    ("balance.black_hole", 1),
    ("swim.no_revival", 1),
    ("swim.incarnation_reset", 5),
    ("crdt.reuse_replica_id", 1),
    ("gcounter.sum_merge", 4),
    ("orset.forgets_removals", 1),
    ("lww.no_tiebreak", 1),
    ("task.commits_twice", 1),
    ("task.endless_lease", 1),
    ("task.early_output", 1),
];

fn call(tribunal: &Tribunal, command: &str) -> Ended {
    tribunal.call(&command.split_whitespace().collect::<Vec<_>>())
}

fn simulate(tribunal: &Tribunal, flags: &str) -> Ended {
    call(tribunal, &format!("run --cluster sim --time-limit 10s {flags}"))
}

#[test]
fn listed_commands_find_their_bugs_and_spare_correct_nodes() {
    let tribunal = Tribunal::new();
    let listed = call(&tribunal, "list bugs").exits(0).stdout;
    for (bug, seed) in SEEDS {
        let flag = format!(" --bug {bug} ");
        let line = listed.lines().find(|line| line.contains(&flag)).expect("it is listed");
        let command = line.trim().trim_start_matches("tribunal ");
        let command = format!("{command} --seed {seed} --fail-on invalid,harness");
        call(&tribunal, &command).exits(1).prints("INVALID");
        call(&tribunal, &command.replace(&flag, " ").replace("--runs 1000", "")).exits(0);
    }
}

#[test]
fn classic_violations_are_expected_unless_the_claim_is_strict() {
    for (flags, anomaly) in [
        ("--system two-phase-commit --nemesis kill --runs 20", "blocked"),
        (
            "--system three-phase-commit --workload list-append --nemesis partition --runs 8",
            "atomicity",
        ),
        ("--system lock-service --nemesis none --option tokens=none --runs 2", "lost update"),
        ("--system discovery --nemesis kill:leader --runs 5", "listed after failover"),
    ] {
        let (tribunal, flags) = (Tribunal::new(), format!("{flags} --seed 1"));
        simulate(&tribunal, &flags).exits(0).prints(&format!("{anomaly} (expected)"));
        simulate(&tribunal, &format!("{flags} --strict-claim")).exits(1);
    }
}

#[test]
fn losses_that_a_claim_allows_are_expected() {
    for (flags, anomaly) in [
        ("--system paxos --nemesis disk:lying-sync --seed 1001", "progress"),
        ("--system two-phase-commit --nemesis membership --seed 1000", "progress"),
        ("--system discovery --nemesis clock:freeze --seed 2000", "black hole"),
        // The network delays heartbeats, so the primary changes without a fault.
        (
            "--system primary-backup-async --workload set --nemesis none --seed 1 \
             --option delay=tail --option heartbeat-ms=20 --option election-ms=60",
            "lost element",
        ),
    ] {
        simulate(&Tribunal::new(), &format!("{flags} --fail-on invalid,harness"))
            .exits(0)
            .prints(&format!("{anomaly} (expected)"));
    }
}

#[test]
fn services_work_on_every_log() {
    for system in ["lock-service", "discovery", "scheduler"] {
        for log in ["multi-paxos", "primary-backup-elected"] {
            let flags = format!("--system {system} --option log={log} --nemesis kill:one --seed 1");
            simulate(&Tribunal::new(), &flags).exits(0).prints("VALID");
        }
    }
}

/// In these runs, messages overtake each other, or a node misses a change of the ring.
#[test]
fn shards_in_raft_groups_recover_after_they_moved() {
    let flags = "--system two-phase-commit --workload rebalance --option shards=raft --swarm";
    for seed in [15, 22, 38] {
        simulate(&Tribunal::new(), &format!("{flags} --seed {seed}")).exits(0);
    }
}

#[test]
fn gossip_reports_its_traffic_and_the_time_to_converge() {
    let tribunal = Tribunal::new();
    let flags = "--system gossip --workload broadcast --seed 1";
    simulate(&tribunal, &format!("{flags} --runs 3")).exits(0).prints("without a loss in 3 of 3");
    simulate(&tribunal, flags).exits(0).prints("All 5 nodes agreed");
    let page = tribunal.store().join("latest/report-broadcast-partition,kill-1.html");
    assert!(std::fs::read_to_string(page).unwrap().contains("traffic for each operation"));
}
