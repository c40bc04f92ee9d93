//! Verdicts that depend on a true record of a run. Servers and clients are Python programs, so most
//! of these tests skip on a machine without Python.

mod links;
mod log_clues;
mod node_logs;
mod other_programs;
mod secrets;

use std::path::Path;
use std::process::Command;

use crate::support::{Ended, Tribunal};

/// Client that keeps the registers itself, so it needs `--concurrency 1`. It calls `change` with
/// each message and its answer.
const CLIENT: &str = r#"
import json, os, sys
def change(message, answer): pass
CHANGE
registers = {}
for message in map(json.loads, sys.stdin):
    answer = {"id": message["id"], "type": "ok"}
    function, key, value = (message.get(name) for name in ("f", "key", "value"))
    seen = registers.get(key)
    if function == "write" or function == "cas" and seen == value[0]:
        registers[key] = value if function == "write" else value[1]
    if function in ("read", "cas"):
        answer["value"] = seen if function == "read" else [seen, value[1]]
    change(message, answer)
    print(json.dumps(answer), flush=True)
"#;

/// Server that only accepts connections, after it has run `BEFORE`.
const SERVER: &str = r#"
import json, os, socket, sys
host, port = sys.argv[1].split(":")
BEFORE
with socket.create_server((host, int(port))) as listener:
    while True:
        listener.accept()[0].close()
"#;

/// System of one node. `PROCESS` and `CLIENT` stand for further keys.
const SYSTEM: &str = r#"
name = "probe"
workloads = ["register", "unique-ids"]
nodes = { min = 1, max = 3, default = 1 }
ports = { main = 7411 }
[[process]]
program = "python3"
args = ["{here}/server.py", "{listen.main}", "{first.main}"]
PROCESS
[client]
port = "main"
program = "python3"
args = ["{here}/client.py"]
CLIENT
"#;

/// Writes a system beside the store. Each part has its keys for `system.toml` and its Python code.
fn write_system(tribunal: &Tribunal, server: (&str, &str), client: (&str, &str)) {
    tribunal.file("server.py", &SERVER.replace("BEFORE", server.1));
    tribunal.file("client.py", &CLIENT.replace("CHANGE", client.1));
    tribunal.file("system.toml", &SYSTEM.replace("PROCESS", server.0).replace("CLIENT", client.0));
}

/// Command for a run of the system beside the store. Without other `flags`, the run is short and
/// has one client and no faults.
fn run(tribunal: &Tribunal, flags: &str) -> Command {
    let folder = tribunal.store().parent().map(Path::to_path_buf).unwrap();
    let mut args = vec!["run", "--seed", "3", "--system", folder.to_str().unwrap()];
    args.extend(flags.split_whitespace());
    let usual = [
        ["--time-limit", "1s"],
        ["--recovery-limit", "5s"],
        ["--concurrency", "1"],
        ["--operation-timeout", "4s"],
        ["--nemesis", "none"],
    ];
    args.extend(usual.into_iter().filter(|[flag, _]| !flags.contains(flag)).flatten());
    tribunal.command(&args)
}

/// Text of a file of the latest run.
fn stored(tribunal: &Tribunal, file: &str) -> String {
    std::fs::read_to_string(tribunal.store().join("latest").join(file)).unwrap()
}

#[test]
fn a_backtrace_does_not_hide_a_failed_allocation() {
    // One large allocation fails, so enough memory is left to print the backtrace.
    let script = r#"ulimit -v 450000; awk 'BEGIN {
        v = "x"; for (i = 0; i < 15; i++) v = v v
        printf "{:process 0 :type :invoke :f :write :value \""
        for (i = 0; i < 2 ^ 15; i++) printf "%s", v
    }' | "$0" check - --model register"#;
    let mut shell = Command::new("sh");
    shell.args(["-c", script]).arg(Tribunal::new().command(&[]).get_program());
    Ended::of(shell.env("RUST_BACKTRACE", "1")).exits(69).prints("tribunal is out of memory");
}
