//! Model checking on the command line.

use crate::support::Tribunal;

const SMALL_BOUNDS: &str = "terms=1,crashes=0,timeouts=1";

#[test]
fn complete_and_stopped_searches_print_different_results() {
    let tribunal = Tribunal::new();
    let whole = tribunal.call(&["explore", "--bound", SMALL_BOUNDS]).exits(0).prints("EXHAUSTED");
    let cut = tribunal.call(&["explore", "--bound", SMALL_BOUNDS, "--states", "100"]).exits(2);
    assert!(whole.stdout.contains("Runs beyond the bounds were not checked"));
    let cut = cut.prints("UNKNOWN").prints("nothing is proved").prints("--states");
    assert!(!cut.stdout.contains("EXHAUSTED") && !whole.stdout.contains("UNKNOWN"));
    tribunal.call(&["explore", "--bound", SMALL_BOUNDS, "--depth", "3"]).exits(2).prints("--depth");
    tribunal
        .call(&["explore", "--walks", "3"])
        .exits(2)
        .prints("3 random runs")
        .prints("nothing is");
    let json = ["explore", "--bound", SMALL_BOUNDS, "--depth", "3", "--format", "json"];
    let json: serde_json::Value = serde_json::from_str(&tribunal.call(&json).exits(2).stdout)
        .expect("nothing but JSON on standard output");
    assert_eq!((&json["ended"], &json["complete_depth"]), (&"stopped".into(), &3.into()));
}

#[test]
fn paxos_is_explored_with_a_command_by_default() {
    let args = ["explore", "--system", "paxos", "--states", "1000"];
    Tribunal::new().call(&args).exits(2).prints("--states");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_planted_bug_is_found_and_its_run_replayed() {
    let tribunal = Tribunal::new();
    let found = tribunal.call(&["explore", "--bug", "vote.no_persist"]).exits(1);
    let found = found.prints("INVALID: election safety").prints("loses power and restarts");
    let file = tribunal.store().join("explored/raft-vote.no_persist-fresh.json");
    let file = file.to_str().expect("a plain path");
    assert!(found.stdout.contains(&format!("--replay {file}")), "{}", found.stdout);
    let page = file.replace(".json", ".html");
    assert!(found.stdout.contains(&format!("page:  {page}")), "{}", found.stdout);
    let page = std::fs::read_to_string(page).expect("the page beside it");
    for part in ["election safety", "--replay", " times out", "vote yes t1", "restarts"] {
        assert!(page.contains(part), "{part}");
    }
    let again = tribunal.call(&["explore", "--replay", file]).exits(1).prints("reproduced after");
    // The search and the replay print the same table.
    let rows = |text: &str| text.lines().filter(|line| line.contains(" [")).count();
    assert_eq!(rows(&found.stdout), rows(&again.stdout));
    // Without the bug, the nodes behave differently, so the steps do not apply.
    let text = std::fs::read_to_string(file).unwrap().replace("\"vote.no_persist\"", "");
    let without = tribunal.file("without.json", &text);
    let without = without.to_str().expect("a plain path");
    tribunal.call(&["explore", "--replay", without]).exits(2).prints("it diverged at step");
    let damaged = tribunal.file("damaged.json", &text[..text.len() / 2]);
    let damaged = damaged.to_str().expect("a plain path");
    tribunal.call(&["explore", "--replay", damaged]).exits(65).prints("damaged.json");
}

#[test]
fn figure_8_is_found_from_state_c() {
    let tribunal = Tribunal::new();
    let bug = ["explore", "--bug", "commit.prior_term_by_count", "--from", "figure-8"];
    tribunal.call(&bug).exits(1).prints("INVALID: leader completeness");
}

#[test]
fn invalid_flags_are_refused() {
    let tribunal = Tribunal::new();
    for (args, prints) in [
        (&["--system", "rafd"][..], "did you mean 'raft'?"),
        (&["--system", "memory"], "has no nodes to explore"),
        (&["--system", "single", "--nodes", "3"], "takes 1 to 1"),
        (&["--bug", "vote.no_persit"], "'vote.no_persist'"),
        (&["--bug", "session.none"], "not explored"),
        (&["--bound", "terms"], "is not a bound"),
        (&["--bound", "losses=1"], "known bounds: terms"),
        (&["--nodes", "9"], "nodes"),
        (&["--nodes", "5", "--from", "figure-8"], "three"),
        (&["--time-limit", "soon"], "--time-limit"),
        (&["--states", "0"], "at least 1"),
        (&["--walks", "2", "--depth", "3"], "--depth"),
    ] {
        tribunal.call(&[&["explore"], args].concat()).exits(64).prints(prints);
    }
    assert!(!tribunal.store().exists(), "an invalid flag leaves no files");
}
