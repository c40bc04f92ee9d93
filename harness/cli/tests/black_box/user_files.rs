//! Histories as other programs, editors and shells write them. Each row has its expected result.

use std::path::Path;

use crate::support::Tribunal;

/// File, flags, exit code, and texts in the output.
type Row = (&'static str, &'static [&'static str], i32, &'static [&'static str]);

const ROWS: &[Row] = &[
    // Objects with initial values.
    (
        "starts-at-zero.edn",
        &[],
        2,
        &["Legal if every key began with 0: give `--initial 0`, or `--initial nil` if not"],
    ),
    ("starts-at-zero.edn", &["--initial", "0"], 0, &["VALID"]),
    ("starts-at-zero.edn", &["--initial", "nil"], 1, &["INVALID"]),
    (
        "starts-differ.edn",
        &["--model", "register"],
        2,
        &["Legal if keys had initial values (5 in key 1, 6 in key 2): give `--initial-from"],
    ),
    ("starts-differ.edn", &["--model", "register", "--initial", "nil"], 1, &["INVALID"]),
    // Numbers, maps and answers in the formats of other programs.
    ("integers-as-floats.jsonl", &["--model", "register"], 0, &["VALID"]),
    ("bank-with-cents.jsonl", &["--model", "bank"], 0, &["VALID"]),
    ("answer-with-revision.edn", &["--model", "register"], 0, &["VALID"]),
    ("hexadecimal.edn", &["--model", "stack"], 0, &["VALID"]),
    ("printed-object.edn", &[], 1, &["stale read"]),
    ("printed-object.edn", &["--lenient"], 1, &["stale read"]),
    ("keys-in-values.edn", &[], 0, &["VALID"]),
    ("revisions-of-a-store.jsonl", &[], 2, &["revision"]),
    // Histories without a usable operation.
    ("nothing-ended-ok.jsonl", &[], 2, &["No operation succeeded"]),
    ("only-a-nemesis.edn", &["--model", "register"], 2, &["no usable entry belongs to a client"]),
    // Other file layouts.
    ("without-processes.edn", &["--model", "long-fork"], 1, &["long fork"]),
    ("tuples.edn", &["--model", "register"], 0, &["VALID"]),
    ("own.jsonl", &[], 1, &["stale read", "0.045–0.046 s"]),
    ("own-after-jq.json", &[], 1, &["stale read", "0.045–0.046 s"]),
    ("own-slurped.json", &[], 1, &["stale read", "0.045–0.046 s"]),
    ("seconds.jsonl", &["--initial", "nil"], 1, &["value that no operation wrote", "2.00"]),
    ("iso-times.jsonl", &[], 0, &["VALID"]),
    // Histories near the limits of the checkers.
    ("one-crashed-dequeue.edn", &["--model", "fifo-queue"], 0, &["VALID"]),
    ("few-values.edn", &["--model", "register"], 1, &["INVALID"]),
];

fn file(name: &str) -> String {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../fixtures/histories/user-files");
    folder.canonicalize().expect("the fixtures").join(name).display().to_string()
}

#[test]
fn user_files_get_the_right_verdict() {
    let tribunal = Tribunal::new();
    let mut wrong = Vec::new();
    for (name, flags, code, words) in ROWS {
        let path = file(name);
        let ended = tribunal.call(&[&["check", path.as_str()], *flags].concat());
        let printed = format!("{}{}", ended.stdout, ended.stderr);
        let missing: Vec<_> = words.iter().filter(|words| !printed.contains(**words)).collect();
        if ended.code != Some(*code) || !missing.is_empty() {
            wrong.push(format!("{name} {flags:?}: {:?}, no {missing:?} in\n{printed}", ended.code));
        }
    }
    assert!(wrong.is_empty(), "{} of {}:\n{}", wrong.len(), ROWS.len(), wrong.join("\n"));
}

#[test]
fn times_in_seconds_and_dates_are_used() {
    let tribunal = Tribunal::new();
    for name in ["seconds.jsonl", "iso-times.jsonl", "own-after-jq.json"] {
        let ended = tribunal.call(&["check", &file(name)]);
        assert!(!ended.stderr.contains("no times"), "{name}: {}", ended.stderr);
    }
}

#[test]
fn a_foreign_nemesis_is_shown_as_a_fault() {
    let tribunal = Tribunal::new();
    let page = tribunal.file("page.html", "");
    let args = ["check", &file("with-a-partition.edn"), "--report", page.to_str().unwrap()];
    tribunal.call(&args).exits(1).prints("stale read");
    let page = std::fs::read_to_string(page).unwrap();
    assert!(page.contains("partition"), "{page}");
}

#[test]
fn results_under_another_name_get_a_note() {
    let tribunal = Tribunal::new();
    let check = |field: &str| {
        let lines = [
            r#"{"process":0,"type":"invoke","f":"write","value":1}"#,
            r#"{"process":0,"type":"ok","f":"write"}"#,
            r#"{"process":1,"type":"invoke","f":"read"}"#,
            &format!(r#"{{"process":1,"type":"ok","f":"read","{field}":1}}"#),
        ];
        let file = tribunal.file("history.jsonl", &(lines.join("\n") + "\n"));
        tribunal.call(&["check", file.to_str().unwrap()])
    };
    let note = "no ok of a read has the field 'value'";
    check("result").exits(1).prints(note);
    assert!(!check("value").exits(0).stderr.contains(note));
}

#[test]
fn a_property_in_place_of_a_model_gets_the_right_flag() {
    let check = |model| Tribunal::new().call(&["check", "-", "--model", model]).exits(64);
    check("serializable").prints("give --consistency-model serializable");
    check("linearizable").prints("name the object");
}

#[test]
fn a_schedule_may_begin_with_a_byte_order_mark() {
    let tribunal = Tribunal::new();
    let schedule = file("schedule-with-mark.json");
    let run = ["run", "--cluster", "sim", "--seed", "1", "--dry-run", "--schedule", &schedule];
    tribunal.call(&run).exits(0).prints("schedule, 1 faults");
}

#[test]
fn a_counterexample_with_few_values_is_short() {
    let tribunal = Tribunal::new();
    let args = ["check", &file("few-values.edn"), "--model", "register", "--format", "json"];
    let ended = tribunal.call(&args).exits(1);
    let row: serde_json::Value = serde_json::from_str(&ended.stdout).unwrap();
    let shown = row["findings"][0]["witness"]["operations"].as_array().unwrap().len();
    assert!((1..=12).contains(&shown), "{shown} operations: {}", ended.stdout);
}
