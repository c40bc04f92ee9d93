//! Workloads, models and checkers that are programs. The tests skip on a machine without Python.

use std::fs;
use std::path::Path;

use crate::support::{Ended, Tribunal, has_program, wait_until};

const SEATS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../systems/seats");
const GENERATOR: &str = "generator = [\"python3\", \"{here}/workload.py\"]\n";
const MODEL: &str = "model = [\"python3\", \"{here}/model.py\"]\n";

/// A hold without an outcome, which the look shows, and a second hold of the same seat.
const HELD_TWICE: &str = r#"{"process":0,"type":"invoke","f":"hold","key":1,"value":{"by":0}}
{"process":1,"type":"invoke","f":"look","key":1}
{"process":1,"type":"ok","f":"look","key":1,"value":{"sold":false,"by":0}}
{"process":1,"type":"invoke","f":"hold","key":1,"value":{"by":1}}
{"process":1,"type":"ok","f":"hold","key":1,"value":true}
"#;

/// Workload, model and checker in one, with the defect that its argument names.
const BROKEN: &str = r#"
import json, os, signal, sys
for line in sys.stdin:
    message = json.loads(line)
    n, defect = message["id"], sys.argv[1] if message["type"] != "start" else ""
    print("my last words", file=sys.stderr, flush=True)
    if defect == "hangs":
        open(sys.argv[0] + ".pid", "w").write(str(os.getpid()))
        signal.pause()
    if defect == "dies":
        sys.exit(7)
    answer = {"id": n, "state": 0, "functions": ["look"], "probe": {"f": "look"}}
    if defect == "wavers":
        answer.update(states=[n], findings=[{"anomaly": "odd", "summary": str(n)}])
    if defect == "needs-results":
        answer.update(states=[1] if "result" in message else [])
    print("hello" if defect == "babbles" else json.dumps(answer), flush=True)
"#;

/// Copies the seats beside the store, with other keys in `[[workload]]`.
fn seats_with(tribunal: &Tribunal, keys: &str) -> String {
    let folder = tribunal.store().with_file_name("seats");
    fs::create_dir_all(&folder).unwrap();
    for name in ["system.toml", "server.py", "client.py", "workload.py", "model.py"] {
        let text = fs::read_to_string(Path::new(SEATS).join(name)).unwrap();
        fs::write(folder.join(name), text.replace(&[GENERATOR, MODEL].concat(), keys)).unwrap();
    }
    fs::write(folder.join("broken.py"), BROKEN).unwrap();
    folder.display().to_string()
}

fn run(tribunal: &Tribunal, folder: &str, flags: &[&str]) -> Ended {
    let fixed = "run --seed 1 --nemesis none --concurrency 3 --rate 100 --operation-timeout 10s";
    let fixed: Vec<&str> = fixed.split(' ').chain(["--system", folder]).collect();
    tribunal.call(&[&fixed, flags].concat())
}

/// Checks a history with a program that has this text and argument.
fn check(history: &str, kind: &str, (text, argument): (&str, &str)) -> Ended {
    let tribunal = Tribunal::new();
    let command = format!("python3 {} {argument}", tribunal.file("own.py", text).display());
    let file = tribunal.file("events", history).display().to_string();
    tribunal.call(&["check", &file, &format!("--{kind}-program"), &command])
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_correct_seats_are_valid_but_only_with_their_model() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    run(&tribunal, SEATS, &["--time-limit", "2s"]).exits(0);
    let stored = |name| fs::read_to_string(tribunal.store().join("latest").join(name)).unwrap();
    let summary = stored("summary.md");
    assert!(
        summary.lines().any(|it| it.contains(" check ") && it.contains("--system")),
        "{summary}"
    );
    assert!(stored("history.jsonl").contains(r#""f":"hold","key":"1A","value":{"by":"#));
    assert!(!["plan.json", "test.json", "run.json"].map(stored).concat().contains("model.py"));
    tribunal.call(&["check", "latest", "--system", SEATS]).exits(0);
    let copy = tribunal.file("copy.jsonl", &stored("history.jsonl")).display().to_string();
    for target in [&["latest"][..], &["latest", "--model", "register"], &[&copy]] {
        tribunal.call(&[&["check"], target].concat()).exits(2).prints("needs its own model");
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_the_planted_bug_ends_the_load_and_is_found_again() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let flags = ["--option", "confirm-any=1", "--stop-on-violation", "--time-limit", "2m"];
    run(&tribunal, SEATS, &flags).exits(1).prints("confirm \"").prints("{by: ");
    let trial = fs::read_to_string(tribunal.store().join("latest/run.json")).unwrap();
    assert!(trial.contains("violation at "));
    tribunal.call(&["check", "latest"]).exits(1).prints("needs its own model");
    tribunal.call(&["replay", "latest", "--times", "1", "--system", SEATS]).prints("1 of 1");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_model_judges_files_in_json_and_edn() {
    if !has_program("python3") {
        return;
    }
    let model = fs::read_to_string(Path::new(SEATS).join("model.py")).unwrap();
    let edn = HELD_TWICE.replace("\":", "\" ").replace("{\"process\"", "{:process");
    for history in [HELD_TWICE, &edn] {
        check(history, "model", (&model, "")).exits(1).prints("must return false");
        check(&history.replace("true", "false"), "model", (&model, "")).exits(0);
        check(&history.replace("true", "\"false\""), "model", (&model, "")).exits(1);
    }
}

#[test]
fn the_checker_of_the_manual_shows_its_operations() {
    if !has_program("python3") {
        return;
    }
    let manual = include_str!("../../docs/own-operations.md");
    let checker = manual.split("```python").nth(2).unwrap().split("```").next().unwrap();
    check(HELD_TWICE, "checker", (checker, "")).exits(0);
    check(&HELD_TWICE.replace("hold", "confirm"), "checker", (checker, ""))
        .exits(1)
        .prints("sold to a stranger")
        .prints("confirm 1 {by: 1} → true");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_built_in_object_takes_a_generator_or_a_model_alone() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let run_with = |keys: &str, name: &str, program: &str| {
        let folder = seats_with(&tribunal, &format!("object = 'register'\n{keys}"));
        let text = format!("from tribunal_operations import *\n{program}");
        fs::write(Path::new(&folder).join(name), text).unwrap();
        run(&tribunal, &folder, &["--time-limit", "1s"])
    };
    // The box office answers every read with null.
    let reads = "w = Workload()\nw.functions, w.probe = ['read'], operation('read', 1)\n\
        w.next = lambda *_: w.probe\nserve_workload(w)";
    run_with(GENERATOR, "workload.py", reads).exits(0);
    tribunal.call(&["check", "latest"]).exits(0);
    let sevens = "m = Model()\nm.step = lambda *_: [(None, 7)]\nserve_model(m)";
    let keys = format!("functions = {{ read = 1 }}\n{MODEL}");
    run_with(&keys, "model.py", sevens).exits(1).prints("must return 7");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_broken_program_is_an_error_of_the_harness() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let fails = |ended: Ended, kind: &str, why: &str| {
        ended.exits(3).prints(&format!("{kind} `python3 ")).prints(why).prints("my last words")
    };
    let broken =
        |key: &str, defect: &str| format!("{key} = ['python3', 'broken.py', '{defect}']\n");
    for (defect, why) in [("dies", "it ended"), ("babbles", "`hello`"), ("omits", "is no answer")] {
        for kind in ["model", "checker"] {
            fails(check(HELD_TWICE, kind, (BROKEN, defect)), kind, why);
        }
        let folder = seats_with(&tribunal, &(broken("generator", defect) + MODEL));
        fails(run(&tribunal, &folder, &["--dry-run"]), "workload", why);
    }
    for kind in ["model", "checker"] {
        fails(check(HELD_TWICE, kind, (BROKEN, "wavers")), kind, "answers differently");
    }
    fails(check(HELD_TWICE, "model", (BROKEN, "needs-results")), "model", "result is unknown");
    let folder = seats_with(&tribunal, &(broken("generator", "hangs") + MODEL + "within = '1s'\n"));
    fails(run(&tribunal, &folder, &[]), "workload", "did not answer within 1s");
    let keys =
        broken("model", "hangs") + &broken("checker", "hangs") + GENERATOR + "within = '2s'\n";
    let ended = run(&tribunal, &seats_with(&tribunal, &keys), &["--time-limit", "500ms"]);
    fails(fails(ended, "model", "did not answer within 2s"), "checker", "");
}

#[test]
fn a_hanging_model_ends_with_a_killed_check() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let (model, file) = (tribunal.file("own.py", BROKEN), tribunal.file("events", HELD_TWICE));
    let command = format!("python3 {} hangs", model.display());
    let mut check =
        tribunal.command(&["check", "--model-program", &command]).arg(file).spawn().unwrap();
    let pid = || fs::read_to_string(model.with_extension("py.pid")).unwrap_or_default();
    wait_until("the model hangs", || !pid().is_empty());
    check.kill().unwrap();
    check.wait().unwrap();
    let line = || fs::read(format!("/proc/{}/cmdline", pid())).unwrap_or_default();
    wait_until("the model ends", || line().is_empty());
}

#[test]
fn keys_that_do_not_fit_together_are_refused() {
    let tribunal = Tribunal::new();
    for (keys, why) in [
        (GENERATOR, "nothing would judge it"),
        (MODEL, "or a `generator`"),
        ("generator = []\nmodel = ['m']\n", "a command is empty"),
        ("generator = ['g']\nmodel = 'model.py'\n", "a program is a list"),
        ("generator = ['g']\nmodel = 7\n", "the name of a model, or a command"),
    ] {
        run(&tribunal, &seats_with(&tribunal, keys), &[])
            .exits(64)
            .prints("system.toml")
            .prints(why);
    }
}

#[test]
fn a_model_program_needs_a_change_and_a_read() {
    if !has_program("python3") {
        return;
    }
    let model = fs::read_to_string(Path::new(SEATS).join("model.py")).unwrap();
    let unnamed = model.replace("reads =", "unused =");
    let held = "{:by 0 :sold false}";
    for (hold, look, seen, code) in [
        ("fail", "ok", "nil", 2),
        ("info", "ok", "nil", 2),
        ("ok", "fail", "nil", 2),
        ("info", "ok", held, 0),
    ] {
        let history = format!(
            "[0 :invoke :hold {{:by 0}}] [0 :{hold} :hold true]\n\
             [1 :invoke :look nil] [1 :{look} :look {seen}]\n"
        );
        for model in [&model, &unnamed] {
            check(&history, "model", (model, "")).exits(code);
        }
    }
}

#[test]
fn a_counterexample_keeps_the_write_of_a_late_value() {
    if !has_program("python3") {
        return;
    }
    let model = r#"
import json, sys
for request in map(json.loads, sys.stdin):
    state = request.get("state")
    if request["type"] == "start":
        answer = {"state": None, "reads": ["read"]}
    elif request["f"] == "write":
        answer = {"states": [state, request["value"]]}
    else:
        answer = {"states": [state] * (request.get("result", state) == state)}
    print(json.dumps(answer | {"id": request["id"]}), flush=True)
"#;
    let steps = [("write", "7", "7"), ("read", "null", "null"), ("read", "null", "7")];
    let lines = steps.map(|(f, argument, result)| {
        let line =
            |kind, value| format!(r#"{{"process":0,"type":"{kind}","f":"{f}","value":{value}}}"#);
        line("invoke", argument) + "\n" + &line("ok", result) + "\n"
    });
    let tribunal = Tribunal::new();
    let command = format!("python3 {}", tribunal.file("model.py", model).display());
    let file = tribunal.file("history.jsonl", &lines.concat());
    tribunal
        .call(&["check", file.to_str().unwrap(), "--model-program", &command])
        .exits(1)
        .prints("  write ");
}
