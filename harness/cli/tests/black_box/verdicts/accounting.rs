//! Verdicts of sets, queues, counters, banks and convergence.

use crate::ended::Ended;
use crate::support::Tribunal;

/// Checks a history whose operations do not overlap. Each line is `process function argument`, then
/// `->` and a result in EDN, `fail` or `info`. A line that begins with `!` is marked as final.
fn check(flags: &str, script: &str) -> Ended {
    let mut text = String::new();
    for line in script.lines().map(str::trim) {
        let mark = if line.starts_with('!') { ", :final? true" } else { "" };
        let (call, outcome) = line.trim_start_matches('!').split_once(" -> ").unwrap();
        let parts: Vec<&str> = call.splitn(3, ' ').collect();
        let argument = parts.get(2).copied().unwrap_or("nil");
        let end = match outcome {
            "fail" | "info" => (outcome, argument),
            result => ("ok", result),
        };
        for (kind, value) in [("invoke", argument), end] {
            let (process, f) = (parts[0], parts[1]);
            text +=
                &format!("{{:process {process}, :type :{kind}, :f :{f}, :value {value}{mark}}}\n");
        }
    }
    let tribunal = Tribunal::new();
    let file = tribunal.file("history.edn", &text);
    let args = ["check", file.to_str().unwrap(), "-v"].into_iter().chain(flags.split(' '));
    tribunal.call(&args.collect::<Vec<_>>())
}

#[test]
fn a_set_is_unknown_until_a_read_follows_its_last_add() {
    let unread = "0 add 4 -> 4\n1 read -> [4]\n0 add 6 -> 6";
    check("--model set", unread).exits(2).prints("no read shows 1 element");
    check("--model set", &format!("{unread}\n1 read -> info")).exits(2);
    check("--model set", &format!("{unread}\n1 read -> [4]")).exits(1);
    let read = format!("{unread}\n1 read -> [6 4]");
    check("--model set", &read).exits(0).prints("1 earlier read");
}

#[test]
fn every_marked_read_of_a_set_is_judged() {
    check("--model set", "0 add 4 -> 4\n!1 read -> []\n!0 read -> [4]").exits(1);
}

#[test]
fn nil_is_an_empty_set_or_queue() {
    for model in ["--model set", "--model set-full"] {
        check(model, "1 read -> nil\n0 add 4 -> 4\n1 read -> [4]").exits(0);
        check(model, "0 add 4 -> 4\n1 read -> nil").exits(1);
    }
    check("--model total-queue", "0 enqueue 4 -> 4\n1 dequeue -> 4\n1 drain -> nil").exits(0);
}

#[test]
fn a_delivery_does_not_stand_for_a_later_enqueue() {
    let script = "0 enqueue 8 -> info\n1 dequeue -> 8\n1 enqueue 8 -> 8\n1 drain -> []";
    check("--model total-queue", script).exits(1).prints("lost");
    let repeated = "0 enqueue 8 -> 8\n1 dequeue -> 8\n1 dequeue -> 8\n0 enqueue 8 -> 8";
    check("--model total-queue --option delivery=at-least-once", repeated).exits(2);
}

#[test]
fn the_last_read_of_a_crashed_client_decides_nothing() {
    for (model, change) in [("pn-counter", "add"), ("convergence", "write")] {
        let stale = format!("0 {change} 9 -> 9\n1 read -> nil");
        let rest = "2 read -> 9\n0 read -> 9";
        let flags = format!("--model {model}");
        check(&flags, &format!("{stale}\n{rest}")).exits(1);
        let crashed = format!("{stale}\n1 read -> info\n{rest}");
        check(&flags, &crashed).exits(2).prints("final-reads=last");
        check(&format!("{flags} --option final-reads=last"), &crashed).exits(1);
        check(&format!("{flags} --option final-reads=undisputed"), &crashed).exits(0);
        check(&format!("{flags} --option final-reads=all"), &crashed).exits(64);
    }
}

#[test]
fn a_read_before_a_change_timed_out_decides_nothing() {
    for (model, change, last) in [("pn-counter", "add", 3), ("convergence", "write", 2)] {
        // Process 1 reads while the second change is in progress.
        let line = |process, kind: &str, f: &str, value: &str| {
            format!("{{:process {process} :type :{kind} :f :{f} :value {value}}}\n")
        };
        let read = |process, value: &str| {
            line(process, "invoke", "read", "nil") + &line(process, "ok", "read", value)
        };
        for (outcome, code) in [("ok", 0), ("info", 2)] {
            let text = [
                line(0, "invoke", change, "1") + &line(0, "ok", change, "1"),
                line(0, "invoke", change, "2") + &read(1, "nil") + &line(0, outcome, change, "2"),
                read(2, &last.to_string()) + &read(3, &last.to_string()),
            ];
            let tribunal = Tribunal::new();
            let file = tribunal.file("history.edn", &text.concat());
            tribunal.call(&["check", file.to_str().unwrap(), "--model", model]).exits(code);
        }
    }
}

#[test]
fn marked_reads_are_the_final_ones() {
    for (model, change) in [("pn-counter", "add"), ("convergence", "write")] {
        let (flags, start) = (format!("--model {model}"), format!("0 {change} 9 -> 9"));
        check(&flags, &format!("{start}\n1 read -> nil\n!2 read -> 9\n!0 read -> 9")).exits(0);
        check(&flags, &format!("{start}\n!1 read -> nil\n1 read -> 9\n!0 read -> 9")).exits(1);
    }
}

#[test]
fn a_failed_operation_changes_no_verdict() {
    let wrong = "0 add 2 -> 2\n1 read -> 5\n2 read -> 2";
    for failed in ["1 read -> fail", "3 add 1 -> fail"] {
        check("--model pn-counter", &format!("{wrong}\n{failed}")).exits(1);
    }
    let keyed = "0 add [1 2] -> [1 2]\n0 read [1 nil] -> [1 [2]]\n0 add [7 2] -> fail";
    check("--model set --keyed", keyed).exits(0);
}

#[test]
fn convergence_judges_every_read_and_no_crashed_cas() {
    let ending = "1 read -> 3\n2 read -> 3";
    check("--model convergence --initial nil", &format!("0 write 3 -> 3\n1 read -> 70\n{ending}"))
        .exits(1);
    let chain = format!("0 write 1 -> 1\n3 cas [5 6] -> info\n4 cas [6 3] -> info\n{ending}");
    check("--model convergence --initial nil", &chain).exits(1);
    check("--model convergence", "0 cas [5 6] -> info\n1 read -> nil").exits(2);
}

#[test]
fn a_guess_about_a_bank_decides_nothing() {
    let transfer = "1 transfer {:from 4, :to 5, :amount 2} -> {:from 4, :to 5, :amount 2}";
    let paid = format!("0 read -> {{4 9}}\n{transfer}\n0 read -> {{4 7, 5 2}}");
    check("--model bank", &paid).exits(0).prints("whether the first read shows the right total");
    check("--model bank --option accounts=4", &paid).exits(1);
    let empty = "0 read -> {4 9}\n0 read -> {4 9, 6 0}";
    check("--model bank", empty).exits(2).prints("accounts=");
    check("--model bank --option accounts=4,6", empty).exits(0);
    check("--model bank", "0 read -> {4 9}\n0 read -> {4 7, 6 2}").exits(1);
    let once = format!("{transfer}\n0 read -> {{4 7, 5 0}}");
    check("--model bank", &once).exits(2).prints("total=");
    check("--model bank --option total=9", &once).exits(1);
}
