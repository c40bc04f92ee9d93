//! Files that the fourth release was the first to write or read: virtual runs and hunts, known
//! findings, archives, profiles of logs, and folders with assertions, test commands or failpoints.
//!
//! The folders run in virtual time, so a busy machine changes no verdict.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};

use crate::prerequisites::is_met;
use crate::release::FOURTH;
use crate::stored::{json, lacks};
use crate::support::{Ended, Place, program};

/// Virtual run of `journal`, which loses its log.
const VIRTUAL: &str = "2027-01-03T17-41-44Z-503";
/// Live run of `orders`, whose last command misses an order.
const COMMANDS: &str = "2027-01-03T17-41-52Z-504";
/// Command of the stored hunt, without its seed. Other settings would begin another hunt.
const HUNT: &str = "hunt --system ./journal --option loses=index --cluster virtual --nemesis kill \
                    --time-limit 2s --concurrency 1 --runs 1 --live-runs 0 --shrink-budget 0";
const REGRESSION: &str = "store/hunts/journal-virtual-864e9b0339b46fd0/regressions/\
                          assertion-the-index-exists-failed-assertion-e684a8ff-87838047.json";

const LOST_LOG: &str = "Assertion 'the log exists' failed in n1";
const LOST_INDEX: &str = "Assertion 'the index exists' failed in n1";
const LOST_ORDER: &str = "Command 'audit' on n1 ended with exit status 1";

/// Working folder with the release's files; `None` unless this machine allows virtual worlds.
fn with_worlds() -> Option<Place> {
    // A world needs both prerequisites, so only both variables together demand it.
    let variable = match std::env::var_os("TRIBUNAL_REQUIRE_TRACER") {
        Some(_) => "TRIBUNAL_REQUIRE_NAMESPACES",
        None => "TRIBUNAL_REQUIRE_TRACER",
    };
    is_met(variable, tribunal_world::probe(&program())).then(|| Place::of(&FOURTH))
}

/// Moves the known findings to where commands find them. There they would affect all other tests.
fn accept_known(place: &Place) {
    let name = "known-findings.toml";
    fs::rename(place.path("known").join(name), place.path(name)).expect("the file");
}

/// Asserts that a document has the fields that `fields.json` lists for an output of a world.
#[track_caller]
fn assert_fields(name: &str, document: &Value) {
    let missing = lacks(document, &json(&FOURTH.file("fields.json"))["virtual"][name]);
    assert!(missing.is_empty(), "{name} lacks {missing:?}");
}

fn printed(ended: &Ended) -> Value {
    serde_json::from_str(&ended.stdout).unwrap_or_else(|_| panic!("{ended:?}"))
}

/// Replays the virtual run, which may differ only because of a change that the program names.
fn replay(place: &Place, flags: &[&str]) -> Value {
    let replay = ["replay", VIRTUAL, "--system", "./journal", "--format", "json"];
    let ended = place.call(&[&replay, flags].concat());
    let result = printed(&ended);
    if ended.code != Some(0) {
        ended.exits(2).prints("was not reproduced").prints("has changed");
    }
    result
}

/// Runs the program in the unpacked archive, away from all other files of the release.
fn call_in_archive(line: &str) -> Ended {
    let (place, archive) = (Place::empty(), FOURTH.file("lost-index.tar.gz"));
    Ended::of(Command::new("tar").arg("-xzf").arg(archive).current_dir(place.path(""))).exits(0);
    let mut command = place.command(&line.split(' ').collect::<Vec<_>>());
    Ended::of(command.current_dir(place.path("lost-index")))
}

#[test]
fn stored_assertions_and_commands_keep_their_findings() {
    let place = Place::of(&FOURTH);
    for (run, texts) in [
        (VIRTUAL, [LOST_LOG, "not met: 'the log is compacted'", "the same 1,231 system calls"]),
        (COMMANDS, [LOST_ORDER, "order 17", "browse passed 14 of 14"]),
    ] {
        for (command, code) in [("show", 0), ("check", 1)] {
            texts.into_iter().fold(place.call(&[command, run]).exits(code), Ended::prints);
        }
    }
}

#[test]
fn a_page_shows_when_a_stored_failure_became_inevitable() {
    let place = Place::of(&FOURTH);
    place.call(&["report", VIRTUAL, "--output", "page.html"]).exits(0);
    let page = fs::read_to_string(place.path("page.html")).expect("a page");
    assert!(page.contains("came with every timing"));
}

#[test]
fn stored_logs_are_compared_with_stored_profiles() {
    let ended = Place::of(&FOURTH).call(&["logs", VIRTUAL, "--clues"]).exits(0);
    ended.prints("cannot open the log").prints("first at 0.619 s; in 0 of 11 passing runs");
}

#[test]
fn a_virtual_run_is_reproduced_or_explained() {
    let Some(place) = with_worlds() else { return };
    let result = replay(&place, &[]);
    assert!(result.to_string().contains("assertion 'the log exists'"), "{result}");
    assert_fields("replay", &result);
}

#[test]
fn a_virtual_run_can_be_stopped() {
    let Some(place) = with_worlds() else { return };
    let result = replay(&place, &["--until", "1s", "--calls", "n1", "--pcap", "packets.pcap"]);
    assert_eq!(result["stop"]["processes"][0]["node"], "n1");
    assert_fields("replay --until", &result);
}

#[test]
fn a_virtual_hunt_continues_with_its_findings_and_memory() {
    let Some(place) = with_worlds() else { return };
    accept_known(&place);
    let hunt = printed(&place.call_line(&format!("{HUNT} --format json")).exits(1));
    let finding = &hunt["findings"][0];
    assert_eq!(finding["kind"], "assertion 'the index exists': failed assertion");
    assert_eq!(finding["state"], "again");
    assert_eq!(finding["hunt"], "2027-01-03T17-41-54Z-7-hunt");
    // The finding ends the hunt before its search, so only the memory can have these.
    assert_eq!(hunt["runs"]["made"], 0);
    assert_eq!(hunt["reached"][0], json!(["events", 9]));
    assert_eq!(hunt["kept"], 1);
    assert_fields("hunt", &hunt);
}

#[test]
fn a_virtual_regression_test_fails_until_its_bug_is_gone() {
    let Some(place) = with_worlds() else { return };
    fs::rename(place.path(REGRESSION), place.path("bug.json")).expect("the test");
    fs::remove_dir_all(place.path("store")).expect("the store");
    let run = "run --plan bug.json --system ./journal";
    place.call_line(run).exits(1).prints(LOST_INDEX).prints("failed in its exact run");
    let repaired = place.call_line(&format!("{run} --option loses=nothing --runs 1"));
    repaired.exits(0).prints("the regression test passed").prints("the option loses");
}

#[test]
fn a_known_stale_read_passes_and_another_anomaly_fails() {
    let (place, run) = (Place::of(&FOURTH), format!("run --plan {}", FOURTH.stale));
    accept_known(&place);
    place.call_line(&run).exits(0).prints("INVALID").prints("ticket 411");
    let other = "run --cluster sim --bug txn.outside_snapshot --workload list-append --nodes 3 \
                 --nemesis partition --concurrency 3 --rate 30 --time-limit 2s --seed 1";
    place.call_line(other).exits(1).prints("New finding: raft");
}

#[test]
fn a_known_assertion_passes_and_another_fails() {
    let Some(place) = with_worlds() else { return };
    accept_known(&place);
    let run = format!("run --plan {VIRTUAL} --system ./journal");
    place.call_line(&run).exits(0).prints(LOST_LOG).prints("ticket 412");
    place.call_line(&format!("{run} --option loses=index")).exits(1).prints(LOST_INDEX);
}

#[test]
fn an_archive_opens() {
    call_in_archive("show run").exits(0).prints(LOST_INDEX);
    call_in_archive("check run").exits(1).prints(LOST_INDEX);
    call_in_archive("report run --output page.html").exits(0);
    call_in_archive("logs run").exits(0).prints("cannot open the index");
}

#[test]
fn an_archive_fails_with_the_command_of_its_readme() {
    if with_worlds().is_some() {
        let run = "run --no-project --plan regression.json --system ./system/journal";
        call_in_archive(run).exits(1).prints(LOST_INDEX).prints("the regression test failed");
    }
}

#[test]
fn a_folder_with_assertions_finds_its_defect() {
    let Some(place) = with_worlds() else { return };
    let ended = place.call_line(&format!("run --plan {VIRTUAL} --system ./journal")).exits(1);
    ended.prints(LOST_LOG).prints("place: node.sh:5").prints("not met: 'the log is compacted'");
    assert_fields("assertions.json", &json(&place.path("store/latest/assertions.json")));
}

#[test]
fn a_folder_with_test_commands_finds_its_defect() {
    let Some(place) = with_worlds() else { return };
    let run = format!("run --plan {COMMANDS} --system ./orders --cluster virtual");
    place.call_line(&run).exits(1).prints(LOST_ORDER).prints("order 17");
    let calm = place.call_line(&format!("{run} --nemesis none"));
    calm.exits(0).prints("anytime_addresses passed").prints("browse passed");
}

#[test]
fn a_stored_plan_has_its_failpoint_without_the_test_file() {
    let place = Place::of(&FOURTH);
    let plan = place.path(&format!("store/runs/{}/plan.json", FOURTH.process));
    fs::rename(plan, place.path("alone.json")).expect("the plan");
    let ended = place.call_line("run --plan alone.json --system ./toy --dry-run --format json");
    let fault = &printed(&ended.exits(0))["test"]["faults"]["1"];
    assert_eq!(fault["own"], "failpoint");
    assert_eq!(fault["argument"], "afterSave");
}

#[test]
fn a_stored_plan_keeps_its_branches_and_holds() {
    let Some(place) = with_worlds() else { return };
    let ended = place.call_line("run --plan timing/plan.json --system ./journal");
    ended.exits(1).prints("Held threads");
    let timing = &json(&place.path("store/latest/plan.json"))["test"]["timing"];
    assert_eq!(timing["branches"][0]["seed"], 7);
    assert_eq!(timing["holds"][0]["duration"], 5_000_000);
}
