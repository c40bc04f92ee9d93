//! Errors, crashes and lost messages of other programs, as reports show them.

use std::fs;

use crate::support::{Ended, Tribunal, has_program};

const SYSTEM: &str = r#"
name = "talker"
nodes = { min = 2, max = 2, default = 2 }
workloads = ["unique-ids"]
ports = { client = 7000 }
client = { port = "client", program = "python3", args = ["{here}/client.py", "{env.WORD}"] }
[[process]]
program = "sh"
args = ["-c", "echo up; exec sleep 100"]
ready = { line = "up" }"#;

/// The secret lies across the place at which the text is cut.
const CLIENT: &str = r#"
import json, sys
answers = [
    {"type": "ok", "value": 1, "answered_by": "n2", "error": "unused"},
    {"type": "info", "error": "leader changed", "answered_by": "n9"},
    {"type": "fail", "error": "x" * 292 + sys.argv[1] + "y" * 9000},
]
for m in map(json.loads, sys.stdin):
    answers.append(answers.pop(0)) if m["type"] == "invoke" else None
    answer = answers[0] if m["type"] == "invoke" else {"type": "ok"}
    print(json.dumps({"id": m["id"], **answer}), flush=True)
"#;

/// Passes each value on twice, and cannot echo.
const NODE: &str = r#"
import json, sys
seen = set()
def send(dest, **body):
    print(json.dumps({"src": m["dest"], "dest": dest, "body": body}), flush=True)
for m in map(json.loads, sys.stdin):
    kind, value = m["body"]["type"], m["body"].get("message")
    if kind == "echo":
        json.loads("no json")
    seen |= {value} - {None}
    for _ in range(2 * (kind == "broadcast")):
        send("n1" if m["dest"] == "n0" else "n0", type="tell", message=value)
    if kind != "tell":
        more = {"messages": sorted(seen)} if kind == "read" else {}
        send(m["src"], type=kind + "_ok", in_reply_to=m["body"]["msg_id"], **more)
"#;

const SHORT: [&str; 7] = ["run", "--seed", "1", "--time-limit", "1s", "--recovery-limit", "1s"];

/// Content of the latest run's file whose name has this end.
fn stored(tribunal: &Tribunal, end: &str) -> String {
    let mut paths =
        fs::read_dir(tribunal.store().join("latest")).unwrap().map(|it| it.unwrap().path());
    fs::read_to_string(paths.find(|it| it.to_str().unwrap().ends_with(end)).unwrap()).unwrap()
}

fn run_node(tribunal: &Tribunal, flags: &[&str]) -> Ended {
    let program = format!("python3 {}", tribunal.file("node.py", NODE).display());
    tribunal.call(&[&SHORT[..], &["--maelstrom", &program, "--nodes", "2", "-v"], flags].concat())
}

#[test]
fn the_words_of_a_client_are_stored_masked_and_cut() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    tribunal.file("client.py", CLIENT);
    let file = tribunal.file("system.toml", SYSTEM);
    let mut command = tribunal.command(&SHORT);
    command
        .args(["--nemesis", "none", "--concurrency", "2", "--system"])
        .arg(file.parent().unwrap());
    Ended::of(command.env("WORD", "opensesame-42"))
        .exits(1)
        .prints("n2 answered")
        .prints("warning  answered_by names a node ✗ n9");
    let history = stored(&tribunal, "history.jsonl");
    assert!(history.contains(r#""error":"connection-lost","error_text":"leader changed"}"#));
    assert!(history.contains(r#""node":"n1","answered_by":"n2"}"#));
    assert!(history.contains("x[secret]…\"") && !history.contains("opens"));
    assert!(stored(&tribunal, ".html").contains(">leader changed<"));
}

#[test]
fn a_crash_shows_the_end_of_its_traceback() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let ended = run_node(&tribunal, &["--workload", "echo", "--nemesis", "none"]).exits(1);
    let ended = ended.prints("logged: json.decoder.JSONDecodeError: Expecting value");
    for text in [ended.stdout, stored(&tribunal, "summary.md"), stored(&tribunal, ".html")] {
        assert!(text.contains("  json.decoder.JSONDecodeError"), "{text}");
    }
}

#[test]
fn the_diagram_has_the_message_that_was_lost_long_before() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let schedule = r#"{"tribunal_schedule":1,"faults":[{"id":1,"family":"packet","targets":"all",
        "kind":{"packet":{"fault":{"loss-ppm":999999}}},"at":{"time":0},"lasts":500000000}]}"#;
    let file = tribunal.file("schedule.json", schedule).display().to_string();
    let ended =
        run_node(&tribunal, &["--workload", "broadcast", "--rate", "600", "--schedule", &file])
            .exits(1);
    let (before, _) = ended.stdout.split_once(" is missing").expect(&ended.stdout);
    let label = format!("tell message={}", before.rsplit(' ').next().unwrap());
    ended.prints(&format!("“{label}” from")).prints("2 times until").prints("during A");
    let page = stored(&tribunal, ".html");
    assert_eq!(page.matches("\"message-label lost\"").count(), 2);
    assert!(page.contains("A begins: ") && page.contains("B ends"));
}
