//! Causes of violations, as the terminal and the page state them.

mod elements;
mod own_programs;

use crate::support::{Ended, Tribunal};

fn simulate(tribunal: &Tribunal, flags: &str) -> Ended {
    let command = format!("run --cluster sim --seed 3 -v {flags}");
    tribunal.call(&command.split(' ').collect::<Vec<_>>())
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_stale_read_names_its_rule_its_node_and_its_fault() {
    let tribunal = Tribunal::new();
    let ended = simulate(
        &tribunal,
        "--bug read.local_leader --nemesis isolate-leader --time-limit 8s --rate 400",
    )
    .exits(1);
    let ended = ended.prints("rule         linearizable: each operation takes effect once");
    let ended = ended.prints("minority side of partition #").prints("the violation goes away");
    assert!(!ended.stdout.contains("took effect more than once"), "{}", ended.stdout);
    assert!(!tribunal.call(&["check", "latest"]).stdout.contains("every fault healed"));
    tribunal.call(&["check", "latest", "-v"]).exits(1).prints("every fault healed ✓");
    tribunal.call(&["shrink", "--time-limit", "1s"]).exits(1).prints("INVALID  raft: register: ");
}

#[test]
fn a_resent_command_is_offered_as_a_guess() {
    for workload in ["register", "counter"] {
        let flags = format!(
            "--bug session.none --nemesis lose-reply --workload {workload} --time-limit 3s"
        );
        let ended = simulate(&Tribunal::new(), &flags).exits(1);
        ended.prints("guess        the first violation").prints("took effect more than once");
    }
}

#[test]
fn a_bug_that_needs_no_fault_blames_none() {
    let flags = "--bug txn.outside_snapshot --workload list-append --nemesis pause --time-limit 3s";
    simulate(&Tribunal::new(), flags).exits(1).prints("none is needed");
}

#[test]
fn a_violation_names_a_message_that_it_needs() {
    let flags = "--system primary-backup --bug wal.ack_before_fsync --nemesis power-majority --time-limit 3s";
    simulate(&Tribunal::new(), flags).exits(1).prints("message      the violation needs");
}

#[test]
fn the_terminal_the_page_and_markdown_tell_one_story() {
    let tribunal = Tribunal::new();
    let flags = "--bug read.local_leader --nemesis isolate-leader --time-limit 8s --rate 100";
    let ended = simulate(&tribunal, flags).exits(1).prints("two leaders until");
    let page = ended.stdout.lines().find_map(|it| it.strip_prefix("  report   file://")).unwrap();
    let summary = std::path::Path::new(page).with_file_name("summary.md");
    let story: Vec<&str> = ended.stdout.lines().skip(4).take(4).map(str::trim).collect();
    assert!(story[3].starts_with("In all, "), "{story:?}");
    for file in [page.into(), summary] {
        let text = std::fs::read_to_string(file).unwrap().replace('\\', "");
        assert!(story.iter().all(|sentence| text.contains(sentence)), "{story:?}");
    }
}
