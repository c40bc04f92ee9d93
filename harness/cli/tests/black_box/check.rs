//! Checks histories of other tools, alone and together.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use flate2::Compression;
use flate2::write::GzEncoder;

use crate::support::{Ended, Tribunal};

/// Histories with their models and exit codes.
const VERDICTS: [(&str, &str, i32); 10] = [
    ("etcd_000.log", "cas-register", 1),
    ("etcd_002.log", "register", 0),
    ("etcd_102.log", "register", 0),
    ("c01-ok.txt", "kv", 0),
    ("c01-bad.txt", "kv", 1),
    ("bad-analysis.edn", "register", 1),
    ("cas-failure.edn", "register", 1),
    ("cas-register-bug.edn", "register", 0),
    ("rethink-fail.edn", "register", 1),
    ("rethink-fail-minimal.edn", "register", 1),
];

fn foreign(name: &str) -> String {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../fixtures/histories/foreign");
    folder.canonicalize().expect("the fixtures").join(name).display().to_string()
}

fn gzip(path: &str) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(&std::fs::read(path).expect("a fixture")).expect("writing to memory");
    encoder.finish().expect("writing to memory")
}

/// Runs the program with this standard input.
fn call_with_input(tribunal: &Tribunal, args: &[&str], input: &[u8]) -> Ended {
    let mut command = tribunal.command(args);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("it starts");
    // The program may exit without reading, for example because of an invalid flag.
    let _ = child.stdin.take().expect("a pipe").write_all(input);
    let output = child.wait_with_output().expect("it ends");
    let text = |bytes| String::from_utf8(bytes).expect("UTF-8");
    Ended { code: output.status.code(), stdout: text(output.stdout), stderr: text(output.stderr) }
}

#[test]
fn histories_of_other_tools_have_their_known_verdicts() {
    let tribunal = Tribunal::new();
    for (name, model, code) in VERDICTS {
        let headline = if code == 0 { "VALID" } else { "INVALID" };
        tribunal.call(&["check", &foreign(name), "--model", model]).exits(code).prints(headline);
        // Without `--model` the program infers the model. Only `rethink-fail.edn` has times, so the
        // others get a note.
        let outcome = tribunal.call(&["check", &foreign(name)]).exits(code);
        if name != "rethink-fail.edn" {
            outcome
                .prints("note: ")
                .prints("no times in the file: line or event numbers are shown instead");
        }
    }
}

#[test]
fn several_histories_are_checked_alone_and_the_worst_decides() {
    let tribunal = Tribunal::new();
    let pattern = foreign("*.log");
    let logs = tribunal.call(&["check", &pattern]).exits(1);
    let lines: Vec<&str> = logs.stdout.lines().collect();
    assert_eq!(lines.len(), 6, "{}", logs.stdout);
    assert!(lines[1].contains("etcd_000.log") && lines[1].contains("✗ invalid"), "{}", lines[1]);
    assert!(lines[1].contains("stale read") && lines[1].contains("  85  "), "{}", lines[1]);
    assert!(lines[2].contains("✓ valid") && lines[3].contains("✓ valid"), "{}", logs.stdout);
    assert!(lines[5].starts_with("  3 histories: 1 invalid, 2 valid; 235 operations in "));

    // An unreadable history does not stop the others. It determines the exit code unless another
    // history has a violation.
    let broken = tribunal.file("broken.edn", "{:type :ok, :f :read, :process 0}\n");
    let broken = broken.to_str().expect("UTF-8");
    let (valid, invalid) = (foreign("etcd_002.log"), foreign("etcd_000.log"));
    let ended = tribunal.call(&["check", &valid, broken, "no-such-run", &valid]).exits(65);
    let ended = ended.prints("error: ").prints("line 1: process 0 completes an operation");
    let ended = ended.prints("there is no file or run 'no-such-run'").prints("! unreadable");
    ended.prints("4 histories: 2 valid, 1 unreadable, 1 not judged; 154 operations");
    tribunal.call(&["check", &valid, broken, &invalid]).exits(1);
    tribunal.call(&["check", &valid, "nothing-*.log"]).exits(64).prints("no file matches");
    tribunal.call(&["check", "nothing-*.log"]).exits(64).prints("no file matches");
}

#[test]
fn json_for_several_histories_is_a_list() {
    let tribunal = Tribunal::new();
    let pattern = foreign("etcd_00[02].log");
    let ended = tribunal.call(&["check", &pattern, "gone", "--format", "json"]).exits(1);
    let list: serde_json::Value = serde_json::from_str(&ended.stdout).expect("JSON");
    let list = list.as_array().expect("a list");
    assert_eq!(list.len(), 3);
    assert_eq!((&list[0]["verdict"], &list[0]["exit"]), (&"invalid".into(), &1.into()));
    assert_eq!(list[0]["findings"][0]["anomaly"], "stale read");
    assert_eq!((&list[1]["model"], &list[1]["operations"]), (&"register".into(), &77.into()));
    assert_eq!((&list[2]["verdict"], &list[2]["exit"]), (&serde_json::Value::Null, &64.into()));
    assert!(list[2]["error"].as_str().expect("an error").contains("no file or run 'gone'"));
    assert_eq!(
        list[0]["notes"][0],
        "no times in the file: line or event numbers are shown instead"
    );
    assert_eq!(list[0]["warnings"], serde_json::json!([]));
    // A pattern gives a list even for one file.
    let one = tribunal.call(&["check", &foreign("etcd_002.l?g"), "--format", "json"]).exits(0);
    let one: serde_json::Value = serde_json::from_str(&one.stdout).expect("JSON");
    assert_eq!(one[0]["verdict"], "valid");
}

#[test]
fn standard_input_is_a_history() {
    let tribunal = Tribunal::new();
    let packed = gzip(&foreign("etcd_000.log"));
    call_with_input(&tribunal, &["check", "-"], &packed).exits(1).prints("stale read");
    call_with_input(&tribunal, &["check", "-", "-"], &packed).exits(64).prints("given twice");
    let empty = call_with_input(&tribunal, &["check", "-"], b"").exits(65);
    empty.prints("standard input: it holds no events");
    let cut = &packed[..packed.len() / 2];
    let ended = call_with_input(&tribunal, &["check", "-"], cut);
    assert!(ended.stderr.contains("gzip data is incomplete"), "{}", ended.stderr);
}

#[test]
fn keyed_and_lenient_reading_need_their_flags() {
    let tribunal = Tribunal::new();
    // Without `--keyed`, this history is one register that returns to an overwritten value, which
    // is a violation. With `--keyed`, it is two registers with one value each.
    let event = |kind: &str, f: &str, value: &str| {
        format!("{{:type :{kind}, :f :{f}, :value {value}, :process 0}}\n")
    };
    let both = |f: &str, value: &str| event("invoke", f, value) + &event("ok", f, value);
    let keyed = both("write", "[a 1]") + &both("write", "[b 2]") + &both("read", "[a 1]");
    let file = tribunal.file("keyed.edn", &keyed);
    let file = file.to_str().expect("UTF-8");
    tribunal.call(&["check", file]).exits(2).prints("give `--keyed`");
    tribunal.call(&["check", file, "--no-keyed"]).exits(1);
    tribunal.call(&["check", file, "--keyed"]).exits(0);
    tribunal
        .call(&["check", &foreign("etcd_002.log"), "--keyed"])
        .exits(65)
        .prints("is not a pair");

    let odd = keyed.replace(":type :ok, :f :read", ":type :maybe, :f :read");
    let odd: PathBuf = tribunal.file("odd.edn", &odd);
    let odd = odd.to_str().expect("UTF-8");
    let strict = tribunal.call(&["check", odd, "--keyed"]).exits(65);
    strict.prints("line 6: type 'maybe' is not invoke, ok, fail or info");
    let lenient = tribunal.call(&["check", odd, "--keyed", "--lenient"]).exits(2);
    lenient.prints("warning: ").prints("line 6: type 'maybe'").prints("1 left out");
    tribunal.call(&["check", "latest", "--lenient"]).exits(64).prints("need a file");
}

#[test]
fn unknown_and_ambiguous_models_get_suggestions() {
    let tribunal = Tribunal::new();
    let bank = foreign("bank.json");
    let unknown = tribunal.call(&["check", &bank, "--model", "regster"]).exits(64);
    unknown.prints("unknown model 'regster'").prints("did you mean 'register'?").prints("kv");
    let ambiguous = tribunal.call(&["check", &bank]).exits(64);
    ambiguous.prints("functions: read, transfer").prints("--model: bank or bank-negative\n");
    tribunal.call(&["list", "models"]).exits(0).prints("cas-register");
    tribunal.call(&["check"]).exits(64);
    let help = tribunal.call(&["check", "--help"]).exits(0);
    assert!(help.stdout.starts_with("Examples:"), "{}", help.stdout);
}

#[test]
fn a_model_is_inferred_unless_several_fit() {
    let tribunal = Tribunal::new();
    let counter = foreign("../models/counter.valid.log");
    let outcome = tribunal.call(&["check", &counter]).exits(0);
    outcome.prints(
        "note: checked as counter, inferred from its functions and values; --model selects another",
    );
    let named = tribunal.call(&["check", &counter, "--model", "counter"]).exits(0);
    assert!(!named.stderr.contains("inferred from"), "{}", named.stderr);

    let set = "choose one with --model: set-linearizable, set, set-full or set-full-linearizable";
    tribunal.call(&["check", &foreign("set.edn")]).exits(64).prints(set);
    let registers = tribunal.call(&["check", &foreign("rw-register.edn")]).exits(1);
    registers.prints("checked as multi-register");
    let lists = tribunal.call(&["check", &foreign("paper-example.edn")]).exits(1);
    lists.prints("checked as list-append");
    let odd = tribunal.store().with_file_name("odd.edn");
    let events = "{:process 0 :type :invoke :f :txn :value [[:steal :x 1]]}\n\
                  {:process 0 :type :ok :f :txn :value [[:steal :x 1]]}\n";
    std::fs::write(&odd, events).expect("a file");
    let unsupported = tribunal.call(&["check", &odd.display().to_string()]).exits(64);
    unsupported.prints("the models that have its functions (txn) do not accept all its values");

    // The table has a column for the inferred model. An ambiguous history does not stop the others.
    let several = [&counter, &foreign("etcd_002.log"), &foreign("set.edn")];
    let ended = tribunal.call(&["check", several[0], several[1], several[2]]).exits(64);
    let lines: Vec<&str> = ended.stdout.lines().collect();
    assert!(lines[1].contains("counter") && lines[2].contains("register"), "{}", ended.stdout);
    ended.prints("several models fit its functions");
}

/// History of a queue with an unsupported operation; the test appends the last answer.
const ODD_QUEUE: &str = r#"{"type":"invoke","f":"enqueue","value":1,"process":0}
{"type":"ok","f":"enqueue","value":1,"process":0}
{"type":"invoke","f":"steal","process":1}
{"type":"ok","f":"steal","value":1,"process":1}
{"type":"invoke","f":"dequeue","process":2}
{"type":"ok","f":"dequeue","value":"#;

#[test]
fn an_unsupported_operation_is_reported_with_its_line() {
    let tribunal = Tribunal::new();
    let odd = tribunal.file("odd.jsonl", &format!("{ODD_QUEUE}1,\"process\":2}}\n"));
    let odd = odd.to_str().expect("UTF-8");
    let check = ["check", odd, "--model", "fifo-queue"];
    let strict = tribunal.call(&check).exits(65);
    strict.prints("odd.jsonl: line 3: steal is not an operation of a").prints("--lenient");
    let lenient = tribunal.call(&[&check[..], &["--lenient"]].concat()).exits(2);
    lenient.prints("warning: ").prints("line 3: steal is not an operation").prints("1 left out");
    // The unsupported operation may have enqueued 2, so the dequeue of 2 is no proven violation.
    let both = tribunal.file("both.jsonl", &format!("{ODD_QUEUE}2,\"process\":2}}\n"));
    let both = both.to_str().expect("UTF-8");
    let outcome = tribunal.call(&["check", both, "--model", "fifo-queue", "--lenient"]).exits(2);
    outcome.prints("line 3").prints("an entry that was left out may explain it");
    let list = tribunal.call(&["check", odd, both, "--model", "fifo-queue", "--lenient"]).exits(2);
    list.prints("both.jsonl").prints("2 unknown");
    let json = [&check[..], &["--lenient", "--format", "json"]].concat();
    let one = tribunal.call(&json).exits(2);
    let one: serde_json::Value = serde_json::from_str(&one.stdout).expect("JSON");
    assert_eq!((&one["verdict"], &one["model"]), (&"unknown".into(), &"fifo-queue".into()));
    assert!(one["warnings"][0].as_str().expect("a warning").starts_with("line 3: "), "{one}");
    assert_eq!(one["reasons"][0], "every entry used as it stands: 1 left out");
    // A violation of another object does not depend on the unsupported operation.
    let line = |f: &str, key: u32, process: u32| {
        let head = format!("\"f\":\"{f}\",\"key\":{key},\"process\":{process}");
        format!("{{\"type\":\"invoke\",{head}}}\n{{\"type\":\"ok\",\"value\":7,{head}}}\n")
    };
    let apart = tribunal.file("apart.jsonl", &(line("steal", 1, 0) + &line("dequeue", 2, 1)));
    let apart = ["check", apart.to_str().expect("UTF-8"), "--model", "fifo-queue", "--lenient"];
    tribunal.call(&apart[..4]).exits(1).prints("line 1: steal");
    tribunal.call(&apart).exits(1).prints("line 1: steal");
}

#[test]
fn a_truncated_history_is_unknown_or_invalid() {
    let tribunal = Tribunal::new();
    let line = |kind: &str, f: &str, value: &str, process: u32| {
        format!(r#"{{"type":"{kind}","f":"{f}","value":{value},"process":{process}}}"#) + "\n"
    };
    let good = line("invoke", "write", "1", 0) + &line("ok", "write", "1", 0);
    let cut = tribunal.file("cut.jsonl", &format!("{good}{{\"type\":\"inv"));
    let cut = cut.to_str().expect("UTF-8");
    tribunal.call(&["check", cut]).exits(2).prints("its end is missing");
    tribunal.call(&["check", cut, "--lenient"]).exits(2).prints("line 3 is unfinished and was cut");
    let bad = good + &line("invoke", "read", "null", 1) + &line("ok", "read", "7", 1) + "{\"";
    let bad = tribunal.file("bad.jsonl", &bad);
    let bad = tribunal.call(&["check", bad.to_str().expect("UTF-8")]).exits(1);
    bad.prints("✗ A  line 3 – line 4  client 1  read → 7");
}

#[test]
fn a_folder_without_a_run_is_refused_with_advice() {
    let tribunal = Tribunal::new();
    let folder = foreign("");
    let ended = tribunal.call(&["check", &folder]).exits(64);
    ended.prints("is a folder, but not that of a run").prints("give the files in it, as '");
}

#[test]
fn a_counterexample_is_printed_with_its_argument() {
    let tribunal = Tribunal::new();
    let ended = tribunal.call(&["check", &foreign("etcd_000.log")]).exits(1);
    let shown: Vec<&str> = ended.stdout.lines().map(str::trim_start).collect();
    let of = |start: &str| shown.iter().filter(|line| line.starts_with(start)).count();
    assert!(of("A  line") == 1 && of("B  line") == 1, "{}", ended.stdout);
    assert!(ended.stdout.contains("a contradiction\n"), "{}", ended.stdout);
    assert!(!ended.stdout.contains("0.000"), "{}", ended.stdout);
    let nowhere = [("sequential", 1), ("causal", 1), ("pram", 1), ("regular", 1)];
    let text =
        "{:type :invoke, :f :read, :process 0}\n{:type :ok, :f :read, :value 7, :process 0}\n";
    let file = tribunal.file("nowhere.edn", text);
    for (model, exit) in nowhere {
        let args = ["check", file.to_str().expect("UTF-8"), "--initial", "nil", "--model", model];
        let ended = tribunal.call(&args);
        ended
            .exits(exit)
            .prints("A  line 1 – line 2  client 0  read → 7")
            .prints("a contradiction");
    }
}

#[test]
fn a_report_covers_a_single_history_only() {
    let tribunal = Tribunal::new();
    let page = tribunal.file("page.html", "");
    let page = page.to_str().expect("UTF-8");
    let (a, b) = (foreign("etcd_000.log"), foreign("etcd_002.log"));
    tribunal.call(&["check", &a, &b, "--report", page]).exits(64).prints("2 are named");
    assert_eq!(std::fs::read_to_string(page).expect("a file"), "");
    tribunal.call(&["check", page, "--report", page]).exits(64).prints("would overwrite");
    tribunal.call(&["check", &a, "--report", page]).exits(1);
    assert!(std::fs::read_to_string(page).expect("a page").contains("stale read"));
}

#[test]
fn a_conflict_with_too_many_orders_is_left_to_the_search() {
    // Each crashed cas expects the value of the one before it, so the first read shows them all.
    const CHAIN: u32 = 16;
    let operation = |process: u32, function: &str, end: &str, value: String| {
        let event =
            |kind| format!("{{:process {process} :type :{kind} :f :{function} :value {value}}}\n");
        event("invoke") + &event(end)
    };
    let check = |last_read: u32| {
        let mut text = operation(0, "write", "ok", "0".to_owned());
        for new in 1..=CHAIN {
            text += &operation(new, "cas", "info", format!("[{} {new}]", new - 1));
        }
        for seen in [CHAIN, last_read] {
            text += &operation(0, "read", "ok", seen.to_string());
        }
        let tribunal = Tribunal::new();
        let file = tribunal.file("chain.edn", &text);
        tribunal.call(&["check", file.to_str().expect("UTF-8"), "--model=register", "--memory=1"])
    };
    check(CHAIN).exits(0);
    check(1).exits(1).prints("not linearizable");
}
