//! Verdicts of logs.

#[path = "../../../../../checkers/tests/accounting/log/defects.rs"]
mod defects;
#[path = "../../../../../checkers/tests/accounting/log/operation.rs"]
mod operation;
#[path = "../../../../../checkers/tests/accounting/log/world.rs"]
mod world;

use tribunal_history::{EventKind, Seed, Value};

use self::defects::{DEFECTS, plant};
use self::operation::{Notation, Op, list};
use self::world::{Setup, simulate};
use crate::support::{Ended, Tribunal, has_program};

/// First member of a list that stands for a map.
const MAP: &str = "map";

/// Text of a value in JSON, or else in EDN.
fn written(value: &Value, is_json: bool) -> String {
    let Value::List(items) = value else {
        return if value.is_nil() && is_json { "null".to_owned() } else { value.to_string() };
    };
    if items.first() != Some(&Value::text(MAP)) {
        let items: Vec<String> = items.iter().map(|item| written(item, is_json)).collect();
        return format!("[{}]", items.join(", "));
    }
    let entries = items.iter().filter_map(Value::as_pair).map(|(name, value)| match is_json {
        true => format!("\"{}\": {}", name.to_string().trim_matches('"'), written(value, true)),
        false => format!("{name} {}", written(value, false)),
    });
    format!("{{{}}}", entries.collect::<Vec<_>>().join(", "))
}

/// Checks the operations. `style` chooses the format and the names of the partitions.
fn check_ops(ops: &[Op], style: u64) -> Ended {
    let names: [fn(usize) -> Value; 3] = [
        |partition| Value::Int(partition as i64),
        |partition| Value::text(partition.to_string()),
        |partition| Value::text(format!("topic-{partition}")),
    ];
    let map = |entries: Vec<Value>| list([Value::text(MAP)].into_iter().chain(entries));
    let (notation, is_json) = (Notation { name: names[style as usize % 3], map }, style & 1 == 0);
    let lines = notation.events(ops).into_iter().map(|(process, kind, function, key, value)| {
        let kind = match kind {
            EventKind::Invoke => "invoke",
            EventKind::Ok => "ok",
            EventKind::Fail => "fail",
            EventKind::Info => "info",
        };
        let [process, kind, function] =
            [Value::Int(process.into()), Value::text(kind), Value::text(function)];
        let fields =
            [("process", process), ("type", kind), ("f", function), ("key", key), ("value", value)];
        let fields = fields.map(|(name, value)| match is_json {
            true => format!("\"{name}\": {}", written(&value, true)),
            false => format!(":{name} {}", written(&value, false)),
        });
        format!("{{{}}}", fields.join(", "))
    });
    check(if is_json { "log.jsonl" } else { "log.edn" }, &lines.collect::<Vec<_>>().join("\n"))
}

fn check(name: &str, text: &str) -> Ended {
    let tribunal = Tribunal::new();
    let file = tribunal.file(name, text).display().to_string();
    tribunal.call(&["check", &file, "--model", "log"])
}

#[test]
fn a_correct_log_is_valid_in_every_notation() {
    for number in 0..18 {
        let mut random = Seed(1).child_at("log", number).random();
        let setup =
            Setup { operations: 60, is_linearizable: number >= 12, repeats_values: number >= 15 };
        check_ops(&simulate(&mut random, setup), number).exits(0).prints("Not judged by log");
    }
}

#[test]
fn a_log_with_a_planted_defect_is_never_valid() {
    for (style, defect) in (0..).zip(DEFECTS) {
        let mut runs = (0..100).filter_map(|number| {
            let mut random = Seed(style).child_at("defect", number).random();
            let mut ops = simulate(&mut random, Setup { operations: 8, ..Setup::default() });
            plant(&mut ops, defect).then_some(ops)
        });
        let ended = check_ops(&runs.next().expect("a run has a place for it"), style);
        match defect.0 {
            "" => ended.exits(2).prints("may be late or lost"),
            anomaly => ended.exits(1).prints(anomaly),
        };
    }
}

#[test]
fn a_failed_transaction_leaves_the_position_as_it_was() {
    let history = |last: &str| {
        format!(
            "{{:process 0 :type :invoke :f :send :value [[:send :k 5] [:send :k 6] [:send :k 7]]}}
             {{:process 0 :type :ok :f :send
               :value [[:send :k [0 5]] [:send :k [1 6]] [:send :k [2 7]]]}}
             {{:process 1 :type :invoke :f :poll :value [[:poll]]}}
             {{:process 1 :type :ok :f :poll :value [[:poll {{:k [[0 5]]}}]]}}
             {{:process 1 :type :invoke :f :txn :value [[:poll]]}}
             {{:process 1 :type :fail :f :txn :value [[:poll {{:k [[1 6]]}}]]}}
             {{:process 1 :type :invoke :f :poll :value [[:poll]]}}
             {{:process 1 :type :ok :f :poll :value [[:poll {{:k [{last}]}}]]}}"
        )
    };
    check("log.edn", &history("[1 6] [2 7]")).exits(0);
    check("log.edn", &history("[2 7]")).exits(1).prints("poll skip");
}

const SYSTEM: &str = r#"
name = "journal"
nodes = { min = 1, max = 1, default = 1 }
workloads = ["log"]
ports = { client = 7000 }
options = { flaw = "none" }

[[process]]
program = "python3"
args = ["{here}/server.py", "{listen.client.host}", "{listen.client.port}", "{option.flaw}"]

[client]
port = "client"
program = "python3"
args = ["{here}/client.py"]

[[claim]]
promise = "nothing-lost"
# A stall of a busy machine counts as a pause.
faults = ["pause"]
"#;

/// Log with gaps between its offsets, whose polls are short and do not show the newest messages.
const SERVER: &str = r#"
import json, socketserver, sys, threading, time
from typing import Any

host, port, flaw = sys.argv[1:]
logs: dict[int, list[tuple[int, int, float]]] = {}
skipped: set[int] = set()
lock = threading.Lock()

def answer(request: dict[str, Any]) -> Any:
    log = logs.setdefault(request["key"], [])
    if request["f"] == "send":
        log.append((2 * len(log), request["value"], time.monotonic() + 0.2))
        return log[-1][0]
    first, most = request["value"] or (0, 7)
    found = [entry[:2] for entry in log if entry[0] >= first and entry[2] < time.monotonic()]
    if flaw == "skip" and len(found) > 1 and request["key"] not in skipped:
        skipped.add(request["key"])
        found = found[1:]
    if flaw == "hide":
        found = [entry for entry in found if entry[0] != 2]
    if flaw == "late" and first <= 4:
        found = []
    return found[:most]

class Handler(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        for line in self.rfile:
            with lock:
                self.wfile.write(json.dumps(answer(json.loads(line))).encode() + b"\n")

socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer((host, int(port)), Handler).serve_forever()
"#;

const CLIENT: &str = r#"
import json, socket, sys

for line in sys.stdin:
    request = json.loads(line)
    reply = {"id": request["id"], "type": "ok"}
    if request["type"] == "open":
        host, port = request["endpoint"].rsplit(":", 1)
        server = socket.create_connection((host, int(port))).makefile("rw")
    elif request["type"] == "invoke":
        server.write(line)
        server.flush()
        reply["value"] = json.loads(server.readline())
    print(json.dumps(reply), flush=True)
"#;

fn run(flaw: &str, recovery_limit: &str) -> Ended {
    let tribunal = Tribunal::new();
    tribunal.file("server.py", SERVER);
    tribunal.file("client.py", CLIENT);
    let file = tribunal.file("system.toml", SYSTEM);
    let folder = file.parent().expect("a folder").display().to_string();
    let fixed = ["run", "--system", &folder, "--nemesis", "none", "--time-limit", "2s"];
    let option = format!("flaw={flaw}");
    let flags = ["--concurrency", "2", "--option", &option, "--recovery-limit", recovery_limit];
    tribunal.call(&[&fixed[..], &flags, &["--seed", "3"]].concat())
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_live_log_with_late_and_short_polls_is_valid() {
    if has_program("python3") {
        run("none", "30s").exits(0);
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_live_log_that_serves_nothing_in_time_has_lost_it() {
    if has_program("python3") {
        run("late", "1s").exits(1).prints("no node serves it after the recovery");
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_live_log_that_skips_or_hides_a_message_is_invalid() {
    if has_program("python3") {
        run("skip", "30s").exits(1).prints("poll skip");
        run("hide", "1s").exits(1).prints("Lost write");
    }
}
