//! No guess decides a verdict, and the ordinary files of other tools are read.

use std::fs;
use std::process::Stdio;

use serde_json::{Value, json};

use crate::support::{Ended, Tribunal};

/// History in EDN of operations that run one after the other. Each is `process f argument => type
/// result`; without `=>` it ends `ok` with its argument. Further fields may follow a value.
fn history(operations: &[&str]) -> String {
    let entries = |operation: &&str| {
        let (process, rest) = operation.split_once(' ').expect("a process");
        let (f, rest) = rest.split_once(' ').expect("a function");
        let (argument, end) = match rest.split_once(" => ") {
            Some((argument, end)) => (argument, end.split_once(' ').expect("a type")),
            None => (rest, ("ok", rest)),
        };
        [("invoke", argument), end]
            .map(|(kind, value)| {
                format!("{{:process {process} :type :{kind} :f :{f} :value {value}}}\n")
            })
            .concat()
    };
    operations.iter().map(entries).collect()
}

fn check_text(text: &str, flags: &str) -> Ended {
    let tribunal = Tribunal::new();
    let file = tribunal.file("history.edn", text);
    let words = ["check", file.to_str().expect("UTF-8")];
    tribunal.call(&words.into_iter().chain(flags.split_whitespace()).collect::<Vec<_>>())
}

fn check(operations: &[&str], flags: &str) -> Ended {
    check_text(&history(operations), flags)
}

/// Asserts that a guess would decide: the verdict is unknown and names both flags, of which one
/// makes the history valid and the other invalid.
#[track_caller]
fn needs_a_flag(operations: &[&str], given: &str, [valid, invalid]: [&str; 2]) {
    let ended = check(operations, given).exits(2);
    for flag in [valid, invalid] {
        assert!(ended.stdout.contains(&format!("`{flag}`")), "no {flag} in {}", ended.stdout);
    }
    check(operations, &format!("{given} {valid}")).exits(0);
    check(operations, &format!("{given} {invalid}")).exits(1);
}

#[test]
fn an_acknowledged_write_wrote_its_argument() {
    for answer in ["\"OK\"", ":ok", "true", "1"] {
        let (first, second) =
            (format!("0 write 3 => ok {answer}"), format!("0 write 5 => ok {answer}"));
        let writes = [&first, "1 cas [3 5]", &second, "1 cas [5 3]", &second];
        check(&[&writes[..], &["2 read nil => ok 5"]].concat(), "").exits(0);
        check(&[&writes[..], &["2 read nil => ok 3"]].concat(), "").exits(1);
    }
    let deleted = ["0 write 3 => ok :ok", "0 write nil => ok :ok", "1 read nil => ok nil"];
    check(&deleted, "").exits(0);
    let keyed =
        ["0 write [1 3] => ok :ok", "0 write [2 4] => ok :ok", "1 read [1 nil] => ok [1 3]"];
    check(&keyed, "").exits(0);
    check(&keyed, "--keyed").exits(0);
}

#[test]
fn an_answer_that_may_be_the_value_needs_a_flag() {
    let flags = ["--written answer", "--written argument"];
    needs_a_flag(&["0 write 2", "0 write 9 => ok 2", "1 read nil => ok 2"], "", flags);
    let ignored = ["0 write 2", "0 write 5 => ok 6", "1 read nil => ok 5"];
    needs_a_flag(&ignored, "--initial nil", [flags[1], flags[0]]);
    // Both meanings give the same verdict.
    check(&["0 write 2", "0 write 9 => ok 2", "1 read nil => ok nil"], "").exits(1);
}

#[test]
fn a_revision_belongs_to_the_value_of_a_plain_register() {
    check(&["0 write 7 => ok [7 1]", "1 read nil => ok [7 1]"], "--model register").exits(0);
}

#[test]
fn keys_may_be_lists() {
    let writes = ["0 write [[:a 1] 3]", "0 write [[:a 2] 4]"];
    for (result, code) in [("3", 0), ("4", 1)] {
        let read = format!("1 read [[:a 1] nil] => ok [[:a 1] {result}]");
        check(&[writes[0], writes[1], &read], "").exits(code).prints("values are split");
    }
}

#[test]
fn pairs_that_may_hold_keys_need_a_flag() {
    let pairs = ["0 write [:a 1]", "0 write [:b 2]", "1 read [:a 1]"];
    needs_a_flag(&pairs, "", ["--keyed", "--no-keyed"]);
    let damaged = ["0 write [1 3]", "0 write 4", "1 read [1 nil] => ok [1 3]"];
    check(&damaged, "").exits(2).prints("line 3 lacks its key");
    check(&damaged, "--no-keyed").exits(1);
}

#[test]
fn a_key_under_another_name_proves_no_violation() {
    let two_keys = ["0 write 1 :k 1", "1 read nil :k 2"];
    check(&two_keys, "").exits(2).prints("the field 'k' should be named 'key'");
    check(&two_keys, "--no-keyed").exits(1);
}

#[test]
fn guesses_are_weighed_together() {
    // Illegal with keys, and illegal from 7; legal only with both.
    let pairs = ["1 read [:a 7]", "1 read [:b 7]"];
    check(&pairs, "--model register").exits(2).prints("`--keyed`");
    check(&pairs, "--model register --keyed --initial 7").exits(0);
}

#[test]
fn the_kind_of_a_lock_needs_a_flag_if_it_decides() {
    let again = ["0 acquire nil", "0 acquire nil"];
    needs_a_flag(&again, "", ["--model reentrant-mutex", "--model mutex"]);
    let by_another = ["0 acquire nil", "1 release nil"];
    needs_a_flag(&by_another, "", ["--model semaphore", "--model mutex"]);
    check(&["0 acquire nil", "1 acquire nil"], "").exits(1);
}

#[test]
fn a_stale_read_does_not_pass_as_a_long_fork_test() {
    let stale = ["0 write [[:w 1 1]]", "1 read [[:r 1 nil] [:r 2 nil]]"];
    needs_a_flag(&stale, "", ["--model long-fork", "--model rw-register"]);
}

#[test]
fn initial_values_need_a_flag_in_each_direction() {
    let own = ["0 read [1 nil] => ok [1 5]", "0 read [2 nil] => ok [2 6]"];
    needs_a_flag(&own, "--model register", ["--initial-from-history", "--initial nil"]);
    let zeros = ["0 txn [[:r 1 nil] [:w 1 4]] => ok [[:r 1 0] [:w 1 4]]"];
    needs_a_flag(&zeros, "--consistency-model serializable", ["--initial 0", "--initial nil"]);
}

#[test]
fn json_lists_each_guess_with_its_alternatives() {
    let ended = check(&["0 write 2", "0 write 9 => ok 2", "1 read nil => ok 2"], "--format json");
    let row: Value = serde_json::from_str(&ended.exits(2).stdout).unwrap();
    let guesses = row["guesses"].as_array().unwrap();
    let topics: Vec<_> = guesses.iter().map(|guess| guess["about"].clone()).collect();
    assert_eq!(topics, ["written", "initial", "model"]);
    let other = &guesses[0]["alternatives"][0];
    assert_eq!(guesses[0]["flag"], "--written answer");
    assert_eq!([&other["flag"], &other["verdict"]], ["--written argument", "invalid"]);
    assert_eq!(guesses[2]["alternatives"], json!([]));
}

#[test]
fn transactions_may_be_labelled_read_or_write() {
    for (step, none, one) in [(":w", "nil", "1"), (":append", "[]", "[1]")] {
        let write = format!("0 write [[{step} :x 1] [{step} :y 1]]");
        for (y, code) in [(one, 0), (none, 1)] {
            let read =
                format!("1 read [[:r :x nil] [:r :y nil]] => ok [[:r :x {one}] [:r :y {y}]]");
            for flags in ["", "--consistency-model read-atomic"] {
                check(&[&write, &read], flags).exits(code);
            }
        }
    }
    // These have the form of a test for long forks, but that model cannot compare the reads.
    let overlapping = ["1 read [[:r 1 nil] [:r 2 nil]]", "1 read [[:r 2 nil] [:r 3 nil]]"];
    check(&[overlapping[0], overlapping[1], "0 write [[:w 1 1]]", "1 read []"], "").exits(0);
    let repeated = ["0 write [[:w 1 1] [:w 2 1]]", "0 write [[:w 1 1] [:w 2 2]]"];
    check(&repeated, "").exits(0).prints("checked as multi-register");
}

#[test]
fn independent_transactions_are_judged_at_a_level() {
    let writes = ["0 txn [1 [[:w :x 1] [:w :y 1]]]", "0 txn [2 [[:w :x 1] [:w :y 2]]]"];
    for (y, code) in [("2", 0), ("nil", 1)] {
        let read = format!("1 txn [2 [[:r :x nil] [:r :y nil]]] => ok [2 [[:r :x 1] [:r :y {y}]]]");
        check(&[writes[0], writes[1], &read], "--consistency-model read-atomic").exits(code);
    }
}

#[test]
fn errors_and_crashes_need_no_key() {
    let operations = [
        "0 write [1 3]",
        "1 write [1 4] => info :timed-out",
        "2 read [1 nil] => fail :crash",
        "3 crash nil => info nil",
        "4 read [1 nil] => ok [1 4]",
    ];
    for flags in ["", "--keyed"] {
        check(&operations, flags).exits(0);
    }
}

#[test]
fn a_crash_ends_the_positions_of_a_consumer_in_transactions() {
    let send = "0 txn [[:send :k 5]] => ok [[:send :k [0 5]]]";
    let poll = "1 txn [[:poll]] => ok [[:poll {:k [[0 5]]}]]";
    check(&[send, poll, poll], "--model log").exits(1).prints("nonmonotonic poll");
    check(&[send, poll, "1 crash nil", poll], "--model log").exits(0);
}

const TWO_SENDS: &str =
    "0 send [[:send :k 5] [:send :k 6]] => ok [[:send :k [0 5]] [:send :k [1 6]]]";

#[test]
fn a_rebalance_moves_a_consumer_within_a_transaction() {
    let twice = "1 poll [[:poll] [:poll]] => ok [[:poll {:k [[0 5]]}] [:poll {:k [[0 5] [1 6]]}]]";
    for (partition, code) in [(":k", 0), (":other", 1)] {
        let poll = format!("{twice} :rebalance-log [{{:type :revoked :keys [{partition}]}}]");
        check(&[TWO_SENDS, "1 subscribe [:k]", &poll], "--model log").exits(code);
    }
}

#[test]
fn a_consumer_that_seeks_to_the_beginning_polls_from_there() {
    let seek = "1 assign [:k] :seek-to-beginning? true";
    let all = "1 poll [[:poll]] => ok [[:poll {:k [[0 5] [1 6]]}]]";
    check(&[TWO_SENDS, all, seek, all], "--model log").exits(0);
    check(&[TWO_SENDS, all, &seek.replace("true", "false"), all], "--model log").exits(1);
    let (blind, second) = ("2 poll [[:poll]] => info nil", all.replace("[0 5] ", ""));
    check(&[TWO_SENDS, blind, seek, &second], "--model log").exits(1).prints("lost write");
    // The message was there, and has vanished before the final polls.
    check(&[TWO_SENDS, all, "1 crash nil", seek, &second], "--model log").exits(1);
}

#[test]
fn a_poll_that_failed_delivers_no_message() {
    let failed = "1 poll [[:poll]] => fail [[:poll {:k [[0 5]]}]]";
    let second = "2 poll [[:poll]] => ok [[:poll {:k [[1 6]]}]]";
    check(&[TWO_SENDS, failed, second], "--model log").exits(2).prints("operations that failed");
}

#[test]
fn completions_suffice_for_levels_without_real_time() {
    let entry = |value: &str| format!("{{:type :ok :value {value}}}\n");
    let skew = entry("[[:r :x nil] [:append :y 1]]") + &entry("[[:r :y nil] [:append :x 1]]");
    check_text(&skew, "--consistency-model snapshot-isolation").exits(0).prints("no invocations");
    check_text(&skew, "--consistency-model serializable").exits(1).prints("G2-item");
    for flags in [
        "",
        "--consistency-model strong-read-committed",
        "--consistency-model serializable --infer linearizable-keys",
    ] {
        check_text(&skew, flags).exits(65).prints("line 1: the file has no invocations");
    }
    let mixed = skew.replace(":type", ":process 0 :type") + &history(&["1 txn [[:append :x 2]]"]);
    check_text(&mixed, "--consistency-model serializable").exits(65).prints("never invoked");
}

#[test]
fn maelstroms_counters_and_sets_are_judged_at_the_end() {
    for (change, early, all, model) in [
        ("add", "0", "4", "pn-counter"),
        ("add", "[]", "[4]", "set-full"),
        ("broadcast", "[]", "[4]", "set-full"),
    ] {
        let (change, stale) = (format!("0 {change} 4"), format!("1 read nil => ok {early}"));
        for (last, code) in [(all, 0), (early, 1)] {
            let last = format!("1 read nil :final? true => ok {last} :final? true");
            check(&[&change, &stale, &last], "").exits(code).prints(&format!("as {model}"));
        }
    }
}

#[test]
fn maelstroms_echo_is_judged() {
    for (payload, code) in [("ping", 0), ("pong", 1)] {
        let echo = format!("0 echo ping => ok {{:type \"echo_ok\" :echo {payload} :msg_id 3}}");
        check(&[&echo], "").exits(code).prints("checked as echo");
    }
}

#[test]
fn the_folder_of_a_jepsen_run_stands_for_its_history() {
    let tribunal = Tribunal::new();
    let folder = tribunal.store().with_file_name("run");
    fs::create_dir_all(folder.join("n1")).unwrap();
    let stale = history(&["0 write 1", "1 read nil"]);
    let files = [("history.edn", &*stale), ("results.edn", "{:valid? false}"), ("rate.png", "?")];
    for (name, text) in files.into_iter().chain([("n1/server.log", "up"), ("jepsen.log", "up")]) {
        fs::write(folder.join(name), text).unwrap();
    }
    let at = |name: &str| folder.join(name).display().to_string();
    tribunal.call(&["check", &at("")]).exits(1).prints("stale read");
    let by_shell = ["history.edn", "jepsen.log", "n1", "rate.png", "results.edn"].map(at);
    for words in [&by_shell[..], &[at("*")], &[at("**")], &[at("../ru?")]] {
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let ended = tribunal.call(&[&["check", "--format", "json"], &words[..]].concat()).exits(1);
        let rows: Value = serde_json::from_str(&ended.stdout).unwrap();
        assert_eq!(rows.as_array().map(Vec::len), Some(1), "{words:?}: {rows}");
    }
    tribunal.call(&["check", &at("results.edn")]).exits(65).prints("Jepsen's results");
}

#[test]
fn foreign_faults_are_named_by_their_words_or_as_unknown() {
    for (f, value, name, heading) in [
        ("start", "{:latency 90}", "packet #1", "× packet"),
        ("start", "nil", "unknown fault #1", "× unknown faults"),
        ("shuffle-shards", "nil", "unknown fault #1", "× unknown faults"),
        ("slow-disk", "nil", "disk #1", "× disk"),
    ] {
        let tribunal = Tribunal::new();
        let fault = format!("{{:process :nemesis :type :info :f :{f} :value {value}}}\n");
        let file =
            tribunal.file("h.edn", &(fault + &history(&["0 write 1", "1 read nil => ok 1"])));
        let page = tribunal.file("page.html", "");
        let args = ["check", file.to_str().unwrap(), "--report", page.to_str().unwrap()];
        tribunal.call(&args).exits(0).prints(heading);
        let page = fs::read_to_string(page).unwrap();
        assert!(page.contains(name), "{f} {value}");
        for wrong in ["partition #", "no faults", "50.0 ms"] {
            assert!(!page.contains(wrong), "{f} {value}: {wrong}");
        }
    }
}

#[test]
fn the_time_limit_ends_the_wait_for_a_silent_writer() {
    let tribunal = Tribunal::new();
    let mut command = tribunal.command(&["check", "-", "--time-limit", "50ms", "--format", "json"]);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut child = command.spawn().unwrap();
    let _open = child.stdin.take();
    crate::support::wait_until("the check ends", || child.try_wait().unwrap().is_some());
    let output = child.wait_with_output().unwrap();
    let row: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!((output.status.code(), &row["verdict"]), (Some(2), &json!("unknown")));
}

#[test]
fn a_read_needs_its_key_only_if_it_has_a_result() {
    for flags in ["", "--keyed"] {
        for (bare, seen, code) in [("fail", 3, 0), ("info", 3, 0), ("fail", 4, 1)] {
            let (bare, read) =
                (format!("2 read nil => {bare} nil"), format!("1 read [1 nil] => ok [1 {seen}]"));
            check(&[&bare, "0 write [1 4]", "0 write [1 3]", &read], flags).exits(code);
        }
    }
    let answered = ["0 write [1 3]", "2 read nil", "1 read [1 nil] => ok [1 3]"];
    check(&answered, "").exits(2).prints("line 3 lacks its key");
    check(&answered, "--keyed").exits(65).prints("line 3");
    let set = ["0 add [1 3]", "2 read nil => fail nil", "1 read [1 nil] => ok [1 [3]]"];
    check(&set, "--model set").exits(0);
}

#[test]
fn plain_writes_stand_beside_predicates() {
    let steps = ["0 txn [[:w 2 6]]", "1 txn [[:rp true nil]] => ok [[:rp true [[2 6]]]]"];
    check(&steps, "--consistency-model serializable").exits(0);
}

#[test]
fn a_cut_file_is_invalid_unless_its_end_can_explain_the_anomaly() {
    let fractured = "1 txn [[:r 1 nil] [:r 2 nil]] => ok [[:r 1 5] [:r 2 nil]]";
    let early = "1 txn [[:r 1 nil]] => ok [[:r 1 9]]";
    let missed = "1 txn [[:rp true nil]] => ok [[:rp true [[1 5]]]]";
    for (read, without_real_time) in [(fractured, 1), (early, 2), (missed, 2)] {
        let text = history(&["0 txn [[:w 1 5] [:w 2 6]]", read]) + "{:process 0 :ty";
        check_text(&text, "--initial nil --consistency-model serializable")
            .exits(without_real_time);
        check_text(&text, "--initial nil --consistency-model strict-serializable").exits(1);
    }
}
