//! Transactions: histories of other tools, and runs of the workloads.

use crate::support::Tribunal;

/// Write skew, in Elle's form.
const SKEW: &str = "\
{:process 0, :type :invoke, :f :txn, :value [[:r :x nil] [:append :y 1]]}
{:process 1, :type :invoke, :f :txn, :value [[:r :y nil] [:append :x 1]]}
{:process 0, :type :ok, :f :txn, :value [[:r :x []] [:append :y 1]]}
{:process 1, :type :ok, :f :txn, :value [[:r :y nil] [:append :x 1]]}
";

fn words(command: &str) -> Vec<&str> {
    command.split(' ').collect()
}

#[test]
fn a_history_is_recognised_and_judged_at_the_chosen_level() {
    let tribunal = Tribunal::new();
    let registers = SKEW.replace(":append", ":w").replace("[]", "nil");
    for (model, text) in [("list-append", SKEW), ("rw-register", &registers)] {
        let file = tribunal.file("history.edn", text);
        let check = |flags: &[&str]| {
            tribunal.call(&[&["check", file.to_str().expect("UTF-8")], flags].concat())
        };
        let strict = check(&[]).exits(1).prints(&format!("checked as {model}"));
        let strict = strict.prints("write skew (G2-item)").prints("B < A, because B read");
        strict.prints("strongest levels that hold: strong-snapshot-isolation");
        check(&["--consistency-model", "snapshot-isolation"]).exits(0);
        check(&["--consistency-model", "serialisable"]).exits(64).prints("serializable");
        check(&["--memory", "0"]).exits(2).prints("bytes were not enough");
    }
}

#[test]
fn the_report_draws_the_cycle() {
    let tribunal = Tribunal::new();
    let (file, report) = (tribunal.file("history.edn", SKEW), tribunal.file("report.html", ""));
    let [file_name, report_name] = [&file, &report].map(|path| path.to_str().expect("UTF-8"));
    tribunal.call(&["check", file_name, "--report", report_name]).exits(1);
    let page = std::fs::read_to_string(report).unwrap();
    assert!(page.contains("id=\"cycle-1\"") && page.contains(">rw key "), "{page}");
}

#[test]
fn a_repeated_append_is_an_error_with_its_line() {
    let tribunal = Tribunal::new();
    let file = tribunal.file("history.edn", &SKEW.replace(":append :x", ":append :y"));
    let checked = tribunal.call(&["check", file.to_str().expect("UTF-8")]);
    checked.exits(65).prints("line 2").prints("no other write gives to the same key");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_reads_outside_the_snapshot_are_found_and_shrunk() {
    let tribunal = Tribunal::new();
    let run = "run --cluster sim --seed 1 --time-limit 5s --nemesis none --workload";
    for workload in ["list-append", "rw-register", "long-fork", "monotonic"] {
        tribunal.call(&words(&format!("{run} {workload}"))).exits(0);
        let planted = format!("{run} {workload} --bug txn.outside_snapshot");
        tribunal.call(&words(&planted)).exits(1).prints("Strict-serializable does not hold");
    }
    tribunal.call(&words("shrink latest --time-limit 5s")).prints("does not hold");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_reads_outside_the_snapshot_are_found_on_processes() {
    let run = "run --nodes 3 --seed 1 --time-limit 3s --nemesis none --workload list-append";
    let planted = format!("{run} --bug txn.outside_snapshot");
    Tribunal::new().call(&words(&planted)).exits(1).prints("Strict-serializable does not hold");
}

#[test]
fn an_async_failover_may_lose_transactions() {
    let run = "run --cluster sim --seed 1 --runs 5 --system primary-backup-async \
               --nemesis isolate-leader --workload list-append";
    Tribunal::new().call(&words(run)).exits(0).prints("(expected)");
}
