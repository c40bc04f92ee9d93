//! The text format of Plume.

use tribunal_history::reading::{Parsed, ReadError, ReadOptions, read_literally};

use crate::describe;

fn read(text: &str) -> Result<Parsed, ReadError> {
    read_literally(text.as_bytes(), &ReadOptions::default(), &|| false)
}

fn completions(text: &str) -> Vec<String> {
    describe(&read(text).unwrap()).into_iter().skip(1).step_by(2).collect()
}

#[test]
fn lines_of_one_transaction_are_its_steps() {
    let text = "w(1,0,0,0)\nw(1,5,0,1)\nr(2,0,1,2)\r\nw(2,9,1,-1)\n\nr(1, 5, 0, 1)\nr(1,5,1,3)";
    let expected = [
        r#"1 fail txn [["w" 2 9]]"#,
        r#"1 ok txn [["r" 2 nil]]"#,
        r#"0 ok txn [["w" 1 5] ["r" 1 5]]"#,
        r#"1 ok txn [["r" 1 5]]"#,
    ];
    assert_eq!(completions(text), expected);
    assert!(read(text).unwrap().notes.has_only_completions);
}

#[test]
fn mistakes_are_refused_with_their_lines() {
    for (text, line, reason) in [
        ("w(1,5,0,1)\nw(1,x,0,1)\n", 2, "expected r(key,value,session,transaction)"),
        ("w(1,5,0,1)\nw(1,6,0,2)\nr(1,6,0,1)\n", 3, "transaction 1 began"),
        ("w(1,18446744073709551615,0,1)\n", 1, "64-bit"),
        ("w(1,5,0,1)\nw(1,6,1,1)\n", 2, "transaction 1 began"),
        ("r(1,0,0,0)\nw(1,5,0,1)\nw(2,0,0,1)\n", 2, "writes 0, the initial value"),
    ] {
        let error = read(text).unwrap_err().to_string();
        assert!(error.contains(&format!("line {line}")) && error.contains(reason), "{error}");
    }
}

#[test]
fn transactions_of_alternating_sessions_keep_their_lines() {
    let history = read("w(1,1,0,1)\nw(1,2,1,2)\nw(2,2,1,2)\nw(1,3,1,3)\n").unwrap().history;
    let places = history.events().iter().step_by(2).map(|it| history.clock().instant(it.time));
    assert_eq!(places.collect::<Vec<_>>(), ["line 2", "line 1", "line 4"]);
}

#[test]
fn a_cut_in_the_first_transactions_is_no_error() {
    let parsed = read("w(1,1,0,0)\nr(1,1,1,1)\nr(1,").unwrap();
    assert_eq!((parsed.is_cut, parsed.history.len()), (true, 4));
}

#[test]
fn independent_keys_are_refused() {
    let options = ReadOptions { keyed: true, ..ReadOptions::default() };
    let error = read_literally(&b"w(1,1,0,0)\n"[..], &options, &|| false).unwrap_err();
    assert!(error.to_string().contains("leave out --keyed"), "{error}");
}
