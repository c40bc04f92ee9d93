//! The commands that `list bugs` gives for planted bugs.

use crate::support::Tribunal;

/// Planted bugs, each with a seed near which the command of `list bugs` finds it.
const SEEDS: &[(&str, u32)] = &[
    ("vote.no_log_check", 3),
    ("vote.index_before_term", 12),
    ("vote.counts_old_terms", 33),
    ("match.trust_stale_ack", 16),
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
    ("3pc.returns_as_if_never_away", 14),
    ("3pc.split_in_commit", 18),
    ("3pc.rolls_back_prepared", 4),
    ("3pc.ignores_epoch", 13),
    ("discovery.comes_back", 1),
    ("discovery.ttl_needs_agent", 1),
    ("discovery.never_expires", 1),
    ("watch.skips_events", 1),
    ("balance.black_hole", 1),
    ("swim.no_revival", 1),
    ("swim.incarnation_reset", 5),
    ("crdt.reuse_replica_id", 1),
    ("gcounter.sum_merge", 1),
    ("orset.forgets_removals", 1),
    ("lww.no_tiebreak", 1),
    ("task.commits_twice", 1),
    ("task.endless_lease", 1),
    ("task.early_output", 1),
    ("snapshot.last_term_zero", 11),
    ("snapshot.keeps_members", 53),
    ("forward.stale_answer", 5),
    ("stepdown.refuses_pending", 3),
    ("commit.counts_unsynced_self", 10),
    ("snapshot.drops_votes", 2),
    ("paxos.promises_compacted", 2),
    ("pb.stays_ready", 26),
    ("2pc.checkpoint_drops_commits", 8),
    ("crdt.sends_before_durable", 3),
];

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_listed_commands_find_their_bugs_and_spare_correct_nodes() {
    try_listed_commands(5);
}

#[test]
#[ignore = "takes minutes; the nightly runs it"]
fn all_listed_commands_find_their_bugs() {
    try_listed_commands(1);
}

/// Runs the command of one in `share` bugs, with the bug and without it.
fn try_listed_commands(share: usize) {
    let tribunal = Tribunal::new();
    let call = |command: &str| tribunal.call(&command.split_whitespace().collect::<Vec<_>>());
    let listed = call("list bugs").exits(0).stdout;
    for (bug, seed) in SEEDS.iter().step_by(share) {
        let flag = format!(" --bug {bug} ");
        let line = listed.lines().find(|line| line.contains(&flag)).expect("it is listed");
        let command = line.trim().trim_start_matches("tribunal ");
        let command = format!("{command} --seed {seed} --fail-on invalid,harness");
        call(&command).exits(1).prints("INVALID");
        let once = command.replace("--runs 1000", "").replace("--runs 30000", "");
        call(&once.replace(&flag, " ")).exits(0);
    }
}

#[test]
#[ignore = "takes minutes; the nightly runs it"]
fn all_listed_commands_of_rare_bugs_have_enough_runs() {
    let tribunal = Tribunal::new();
    let listed = tribunal.call(&["list", "bugs"]).exits(0).stdout;
    let line = listed.lines().find(|line| line.contains("--bug match.trust_stale_ack"));
    // The first thousand runs from this seed pass.
    let command = format!("{} --seed 20501", line.expect("it is listed"));
    let words: Vec<_> = command.split_whitespace().skip(1).collect();
    tribunal.call(&words).exits(1).prints("INVALID");
}

#[test]
fn random_walks_find_the_promise_that_paxos_does_not_write() {
    let tribunal = Tribunal::new();
    let listed = tribunal.call(&["list", "bugs"]).exits(0).stdout;
    let line = listed.lines().find(|line| line.contains("--bug paxos.no_persist_promise"));
    let command: Vec<_> = line.expect("it is listed").split_whitespace().skip(1).collect();
    tribunal.call(&command).exits(1).prints("has another decision");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_correct_nodes_pass_the_plans_that_hunts_found() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../fixtures/regressions");
    let files: Vec<_> = std::fs::read_dir(folder).unwrap().map(|it| it.unwrap().path()).collect();
    assert!(!files.is_empty());
    for file in files {
        let args = ["run", "--plan", file.to_str().unwrap(), "--fail-on", "invalid,harness"];
        Tribunal::new().call(&args).exits(0);
    }
}
