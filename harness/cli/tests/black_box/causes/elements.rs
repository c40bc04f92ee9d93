//! Counterexamples show the element that they are about, and what the client said.

use serde_json::{Value, json};

use crate::support::{Ended, Tribunal};

/// Checks a history in which one client performs these operations: function, argument, result.
fn check(model: &str, operations: impl Iterator<Item = (&'static str, Value, Value)>) -> Ended {
    let line = |kind, f, value| json!({"process": 0, "type": kind, "f": f, "value": value});
    let lines = operations.map(|(f, argument, result)| {
        format!("{}\n{}\n", line("invoke", f, argument), line("ok", f, result))
    });
    check_text(model, &lines.collect::<String>())
}

fn check_text(model: &str, text: &str) -> Ended {
    let tribunal = Tribunal::new();
    let file = tribunal.file("history.jsonl", text);
    tribunal
        .call(&["check", "-v", file.to_str().unwrap(), "--model", model, "--initial", "nil"])
        .exits(1)
}

/// The numbers from 1 to 200, with `instead` in place of 116.
fn list(instead: &[i64]) -> Vec<i64> {
    (1..116).chain(instead.iter().copied()).chain(117..=200).collect()
}

fn fill_and_read(model: &str, [add, read]: [&'static str; 2], instead: &[i64]) -> Ended {
    let adds = (1..=200).map(|it| (add, json!(it), json!(it)));
    check(model, adds.chain([(read, Value::Null, json!(list(instead)))]))
}

#[test]
fn a_read_of_a_set_says_which_element_is_missing_or_extra() {
    for model in ["set", "set-full", "set-linearizable"] {
        fill_and_read(model, ["add", "read"], &[]).prints("199 in all], 116 is missing");
        fill_and_read(model, ["add", "read"], &[116, 777]).prints("… 116 777 117 …");
    }
}

#[test]
fn a_long_list_shows_the_element_from_nowhere() {
    for model in ["total-queue", "fifo-queue"] {
        fill_and_read(model, ["enqueue", "drain"], &[116, 777]).prints("… 116 777 117 …");
    }
    fill_and_read("append-list", ["append", "read"], &[116, 777]).prints("… 116 777 117 …");
}

#[test]
fn long_lists_of_transactions_show_where_they_differ() {
    let appends = list(&[116, 777]).into_iter().map(|it| json!([["append", 1, it]]));
    let read = |it| ("txn", json!([["r", 1, null]]), json!([["r", 1, list(&[it])]]));
    let all = appends.map(|it| ("txn", it.clone(), it)).chain([116, 777].map(read));
    check("list-append", all).prints("… 115 116 117 …").prints("… 115 777 117 …");
}

#[test]
fn an_operation_has_its_error_and_the_node_that_answered() {
    let text = r#"{"process":0,"type":"invoke","f":"add","value":7,"node":"n1"}
        {"process":0,"type":"fail","f":"add","error_text":"leader\u001b changed"}
        {"process":1,"type":"invoke","f":"read","node":"n2"}
        {"process":1,"type":"ok","f":"read","value":[7],"answered_by":"n3"}"#;
    check_text("set-full", text)
        .prints("via n1 “leader\\u{1b} changed”")
        .prints("via n2, answered by n3")
        .prints("n3 answered B");
}

#[test]
fn a_long_drain_says_how_it_differs_from_the_queue() {
    fill_and_read("fifo-queue", ["enqueue", "drain"], &[]).prints(": 116 is missing");
    let puts = list(&[116, 777]).into_iter().map(|it| ("enqueue", json!(it), json!(it)));
    let all = puts.chain([("drain", Value::Null, json!(list(&[777, 116])))]);
    check("fifo-queue", all).prints(": 777 came in place of 116");
}

#[test]
fn a_wrong_count_shows_where_it_fell_instead_of_all_adds() {
    let adds = |count| (0..count).map(|_| ("add", json!(1), json!(1)));
    let read = |count: i64| [("read", Value::Null, json!(count))];
    let operations = adds(30).chain(read(30)).chain(read(23)).chain(adds(30)).chain(read(53));
    let ended = check("pn-counter", operations).prints("B saw less than A").prints("make 60");
    assert_eq!(ended.stdout.matches("  add 1").count(), 1, "{}", ended.stdout);
}

#[test]
fn the_earliest_of_two_wrong_keys_is_explained() {
    let lines = [7, 2].map(|key| {
        let line = |kind, value| json!({"process": 0, "type": kind, "f": "read", "key": key, "value": value});
        format!("{}\n{}\n", line("invoke", Value::Null), line("ok", json!(99)))
    });
    check_text("register", &lines.concat()).prints("read 7 → 99").prints("key 7 ✗");
}
