//! The challenges of Gossip Glomers, with the command lines that the manual quotes.

use crate::support::{Ended, Tribunal, has_program};

pub(super) const SOLUTIONS: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/tests/black_box/maelstrom/course.py");

/// Each challenge with mistaken variants of the solution, and the words that name each mistake.
const MISTAKES: [(&str, &[(&str, &str)]); 14] = [
    ("1", &[("constant", "wrong echo")]),
    ("2", &[("counter", "duplicate id"), ("coordinator", "during a partition")]),
    ("3a", &[("overwrite", "lost element")]),
    ("3b", &[("silent", "copies differ in the end")]),
    ("3c", &[("no-retry", "copies differ in the end")]),
    ("3d", &[("grid", "msgs-per-op < 30")]),
    ("3e", &[("unbatched", "msgs-per-op < 20")]),
    ("4", &[("no-cas", "wrong final count"), ("stale", "wrong final count")]),
    ("5a", &[("skip", "lost write"), ("commit-all", "committed offset ahead")]),
    ("5b", &[("own-logs", "offset")]),
    ("5c", &[("lin-kv", "msgs-per-op < 2")]),
    ("6a", &[("zero", "garbage-read")]),
    ("6b", &[("synchronous", "during a partition")]),
    ("6c", &[("intermediate", "G1b")]),
];

/// Runs each line of a challenge with its limits, and returns the first failure or the last result.
fn attempt(challenge: &str, variant: &str, more: &str) -> Ended {
    let manual = include_str!("../../../docs/maelstrom.md");
    let rows = manual.lines().filter_map(|row| row.strip_prefix(&format!("| {challenge} |")));
    let mut last = None;
    for row in rows {
        let mut quoted = row.split('`').skip(1).step_by(2);
        let mut words = vec!["maelstrom", "test", "--bin", SOLUTIONS, variant];
        words.extend(quoted.next().unwrap().split(' ').chain(more.split_whitespace()));
        words.extend(quoted.flat_map(|limit| ["--threshold", limit]));
        if last.insert(Tribunal::new().call(&words)).code != Some(0) {
            break;
        }
    }
    last.expect("the manual has the challenge")
}

#[test]
#[ignore = "takes fifteen minutes, and its latencies need an idle machine"]
fn every_challenge_tells_solutions_from_mistakes() {
    for (challenge, mistakes) in MISTAKES {
        attempt(challenge, "", "").exits(0);
        for (variant, words) in mistakes {
            // Races and stale reads are a matter of chance.
            let more = if challenge == "4" { "--test-count 10 -v" } else { "-v" };
            attempt(challenge, variant, more).exits(1).prints(words);
        }
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_typed_solutions_pass() {
    if has_program("python3") {
        for challenge in ["1", "2", "3c", "4", "5b", "6c"] {
            attempt(challenge, "", "--time-limit 1 --rate 300").exits(0);
        }
        attempt("3b", "", "-w lin-kv --time-limit 1 --rate 300").exits(0);
    }
}

#[test]
fn offsets_that_nobody_committed_are_found() {
    if has_program("python3") {
        attempt("5a", "commit-all", "--time-limit 1").exits(1).prints("committed offset ahead");
    }
}

#[test]
fn waiting_for_a_peer_is_not_totally_available() {
    if has_program("python3") {
        let more = "--time-limit 2 --operation-timeout 0.5";
        attempt("6c", "synchronous", more).exits(1).prints("during a partition");
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_the_run_waits_for_values_that_no_node_shows_yet() {
    if has_program("python3") {
        attempt("3a", "slow", "--time-limit 0.5 --rate 200").exits(0);
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_an_early_read_of_a_node_that_falls_silent_proves_no_loss() {
    if has_program("python3") {
        let more = "--time-limit 0.5 --rate 200 --operation-timeout 1 --recovery-limit 3";
        attempt("3a", "stalling", more).exits(2).prints("later reads of its node timed out");
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_nodes_are_read_again_while_another_is_silent() {
    if has_program("python3") {
        let more = "--node-count 2 --time-limit 0.5 --rate 200 --recovery-limit 4";
        attempt("3b", "slow-and-mute", more).exits(2).prints("not n2");
    }
}

#[test]
fn one_malformed_answer_is_no_error_of_the_harness() {
    if has_program("python3") {
        attempt("3a", "omit-empty", "--time-limit 0.5 --rate 200").exits(0);
    }
}
