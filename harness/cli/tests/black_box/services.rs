//! Atomic commitment, the services on a log, and gossip: their classic violations.

use crate::support::{Ended, Tribunal};

fn call(tribunal: &Tribunal, command: &str) -> Ended {
    tribunal.call(&command.split_whitespace().collect::<Vec<_>>())
}

fn simulate(tribunal: &Tribunal, flags: &str) -> Ended {
    call(tribunal, &format!("run --cluster sim --time-limit 10s {flags}"))
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_classic_violations_are_expected_unless_the_claim_is_strict() {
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
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_losses_that_a_claim_allows_are_expected() {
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
        simulate(&Tribunal::new(), &format!("{flags} --fail-on invalid,harness -v"))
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
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_shards_in_raft_groups_recover_after_they_moved() {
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

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_seeds_that_once_found_bugs_of_correct_nodes_are_valid() {
    for (system, seed) in [
        // Two leaders outbid each other forever.
        ("bully-textbook", "50210"),
        // A slow answer counted as worse than a refusal.
        ("discovery", "50429"),
        ("discovery", "50518"),
        // A restarted manager replaced a primary that was still connecting.
        ("primary-backup-async", "50355"),
    ] {
        let fixed = ["run", "--cluster", "sim", "--swarm", "--time-limit", "10s"];
        Tribunal::new()
            .call(&[&fixed[..], &["--system", system, "--seed", seed]].concat())
            .exits(0);
    }
}

#[test]
fn repeated_ends_of_leases_do_not_flood_a_slow_log() {
    let flags = "--system lock-service --seed 2 --nodes 4 --concurrency 40 --rate 100 \
                 --nemesis client-cut,isolate-leader --option log=primary-backup-elected \
                 --option transport=datagram --option delay=slow --option batch-entries=1";
    simulate(&Tribunal::new(), &format!("{flags} --fail-on invalid,harness")).exits(0);
}

#[test]
fn votes_that_cannot_come_in_time_are_no_lack_of_progress() {
    let run = "run --cluster sim --system two-phase-commit --seed 9 --nodes 3 --time-limit 2s \
               --nemesis none --option shards=raft --option timeout-ms=100 --option delay=uneven";
    call(&Tribunal::new(), run).exits(2).prints("Not every node served after the load");
}

#[test]
fn a_backup_copies_a_long_tail_although_updates_are_lost() {
    let run = "run --cluster sim --system primary-backup-bully --seed 1 --nodes 3 --rate 100 \
               --concurrency 40 --workload rw-register --nemesis isolate-leader --time-limit 15s \
               --option transport=datagram --option delay=jitter --option batch-entries=1 \
               --option loss-ppm=20000 --fail-on invalid,harness";
    call(&Tribunal::new(), run).exits(0);
}
