//! Changes of members and read leases, with their planted bugs.

use tribunal_sampling::sample_of;

use crate::support::Tribunal;

/// Planted bugs, each with a seed near which the command of `list bugs` finds it.
const SEEDS: &[(&str, &str)] = &[
    ("lease.from_answer", "4"),
    ("lease.wall_clock", "19"),
    ("lease.counts_learners", "3"),
    ("lease.vote_after_restart", "13"),
    ("lease.kept_at_handover", "117"),
    ("members.one_majority", "158"),
    ("members.at_apply", "1"),
    ("members.learner_refuses", "42"),
    ("members.removed_disturbs", "1"),
    ("members.prevote_stuck", "6"),
];

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_listed_commands_find_their_bugs_and_spare_correct_nodes() {
    let tribunal = Tribunal::new();
    let listed = tribunal.call(&["list", "bugs"]).exits(0).stdout;
    for (bug, seed) in sample_of(SEEDS) {
        let flag = format!(" --bug {bug} ");
        let line = listed.lines().find(|line| line.contains(&flag)).expect("it is listed");
        let command = line.trim().trim_start_matches("tribunal ");
        let command = format!("{command} --seed {seed} --fail-on invalid,harness");
        tribunal.call(&command.split(' ').collect::<Vec<_>>()).exits(1).prints("INVALID");
        let correct = command.replace(&flag, " ").replace("--runs 1000", "--runs 3");
        tribunal.call(&correct.split(' ').collect::<Vec<_>>()).exits(0);
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_stopped_clock_makes_a_stale_read_expected() {
    let command = "run --cluster sim --seed 1 --runs 12 --option reads=lease \
                   --nemesis isolate-leader,clock:freeze --overlap";
    let args: Vec<&str> = command.split(' ').collect();
    let tribunal = Tribunal::new();
    tribunal.call(&args).exits(0).prints("lease safety (expected)").prints("stale read (expected)");
    tribunal.call(&[&args[..], &["--strict-claim"]].concat()).exits(1);
}

#[test]
fn a_stale_read_of_any_object_is_expected_with_such_a_clock() {
    for (workload, seed, anomaly) in [
        ("queue", 12, "out of order"),
        ("set", 12, "lost element"),
        ("counter", 2, "count too low"),
    ] {
        let command = format!(
            "run --cluster sim --seed {seed} --runs 2 --workload {workload} --option reads=lease \
             --nemesis isolate-leader,clock:freeze --overlap"
        );
        let ended = Tribunal::new().call(&command.split(' ').collect::<Vec<_>>());
        ended.exits(0).prints(&format!("{anomaly} (expected)"));
    }
}

#[test]
fn a_lease_that_begins_after_the_next_election_is_found() {
    let run = "run --cluster sim --seed 1 --nodes 3 --rate 5 --nemesis pause:leader --fail-on \
               invalid --option reads=lease --option delay=slow --option heartbeat-ms=20";
    let (tribunal, run) = (Tribunal::new(), run.split(' ').collect::<Vec<_>>());
    tribunal.call(&run).exits(0);
    let planted = [&run[..], &["--bug", "lease.from_answer"]].concat();
    tribunal.call(&planted).exits(1).prints("Lease safety is violated");
}

/// Weaker levels of the claim have no checker for these objects.
#[test]
fn locks_and_ids_run_with_every_claim_of_raft() {
    for workload in ["lock", "unique-ids"] {
        let run = format!("run --cluster sim --seed 1 --time-limit 10s --workload {workload}");
        let call = |flags: &str| {
            Tribunal::new().call(&format!("{run} {flags}").split(' ').collect::<Vec<_>>())
        };
        call("--nemesis kill").exits(0);
        call("--nemesis kill --option reads=lease").exits(0);
        call("--nemesis wipe").exits(2).prints("does not cover these faults: disk-loss");
    }
}

#[test]
fn a_change_of_fixed_members_is_refused() {
    let args = ["run", "--cluster", "sim", "--nemesis", "membership:replace"];
    Tribunal::new().call(&args).exits(64).prints("--option membership=single");
}
