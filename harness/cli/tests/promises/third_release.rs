//! Files that the third release was the first to write: `test.json`, the state of a hunt,
//! regression tests and compressed histories.

use serde_json::{Value, json};

use crate::release::THIRD;
use crate::support::Place;

/// Command of the stored hunt, without its seed. Other settings would begin another hunt.
const HUNT: &str = "hunt --bug wal.ack_before_fsync --nemesis power --nodes 3 --concurrency 3 \
                    --rate 10 --time-limit 3s -w register --runs 1 --shrink-budget 0";
const HUNT_FOLDER: &str = "store/hunts/raft-sim-fa1bea73fba401af";

fn printed(place: &Place, line: &str, code: i32) -> Value {
    let ended = place.call_line(&format!("{line} --format json")).exits(code);
    serde_json::from_str(&ended.stdout).expect("JSON")
}

#[test]
fn a_stored_plan_gets_its_triggers_from_the_test_file() {
    let (place, run) = (Place::of(&THIRD), THIRD.broken.expect("the hunt's finding"));
    // Without its triggers, this plan is valid.
    for plan in [run.to_owned(), format!("store/runs/{run}/plan.json")] {
        place
            .call_line(&format!("run --plan {plan}"))
            .exits(1)
            .prints("Election safety is violated");
    }
}

#[test]
fn a_stored_plan_gets_its_own_faults_from_the_test_file() {
    let line = format!("run --plan {} --system ./toy --dry-run", THIRD.process);
    Place::of(&THIRD).call_line(&line).exits(0).prints("#1 at 247 ms for 753 ms: compact on one");
}

#[test]
fn a_hunt_continues_with_its_stored_findings_and_memory() {
    let hunt = printed(&Place::of(&THIRD), HUNT, 1);
    let finding = &hunt["findings"][0];
    assert_eq!(finding["kind"], "invariants: election safety");
    assert_eq!(finding["state"], "again");
    assert_eq!(finding["hunt"], "2027-01-01T08-26-52Z-7-hunt");
    // The finding ends the hunt before its search, so only the memory can have these.
    assert_eq!(hunt["runs"]["made"], 0);
    assert_eq!(hunt["reached"][0], json!(["events", 14]));
    assert_eq!(hunt["kept"], 1);
}

#[test]
fn a_stored_regression_test_fails_until_its_bug_is_gone() {
    let of_shrink = format!("store/runs/{}/regression.json", THIRD.shrunk);
    let of_hunt = format!("{HUNT_FOLDER}/regressions/invariants-election-safety-19825484.json");
    // The hunt's power cuts let too few operations succeed for a pass.
    for (file, code_without_bug) in [(of_shrink, 0), (of_hunt, 2)] {
        let place = Place::empty();
        std::fs::copy(THIRD.file(&file), place.path("bug.json")).expect("a copy");
        place.call_line("run --plan bug.json").exits(1).prints("the regression test failed");
        place.call_line("run --plan bug.json --bug none").exits(code_without_bug);
    }
}

#[test]
fn a_compressed_history_is_read_with_and_without_its_run() {
    let place = Place::of(&THIRD);
    let exported = place.call_line(&format!("export {}", THIRD.simulated)).exits(0).stdout;
    assert_eq!(exported.matches(":type :invoke").count(), 52);
    let history = place.path(&format!("store/runs/{}/history.jsonl.gz", THIRD.simulated));
    std::fs::copy(history, place.path("alone.jsonl.gz")).expect("a copy");
    place.call_line("check alone.jsonl.gz --model register").exits(0).prints("52 operations");
}
