//! A small system whose client can be told to fail.

use std::process::Command;

use crate::support::{Ended, Tribunal};

/// Client that makes ids by itself, unless `FAILS` is true. `is_whole()` asks all nodes.
const CLIENT: &str = r#"
import json, os, socket, sys
here = os.path.dirname(__file__)
def answers(endpoint):
    try:
        with socket.create_connection(tuple(endpoint.split(":")), 0.5) as connection:
            return connection.recv(1)
    except OSError:
        return False
def is_whole():
    return all(answers(open(f"{here}/n{node}").read()) for node in (1, 2, 3))
for message in map(json.loads, sys.stdin):
    kind = "fail" if message["type"] != "open" and (FAILS) else "ok"
    value = f"{os.getpid()} {message['id']}"
    print(json.dumps({"id": message["id"], "type": kind, "value": value}), flush=True)
"#;

/// Server with 17 MiB of data. It talks to the first node at an address that no cut affects.
const SERVER: &str = r#"
import os, socket, sys
node, listen, data = sys.argv[1:]
here = os.path.dirname(__file__)
open(f"{data}/table", "w").truncate(17 << 20)
if not os.path.exists(f"{here}/{node}") or open(f"{here}/{node}").read() != listen:
    open(f"{here}/{node}", "w").write(listen)
host, port = listen.split(":")
with socket.create_server((host, int(port))) as listener:
    listener.settimeout(0.05)
    while True:
        try:
            if node != "n1":
                first = open(f"{here}/n1").read().split(":")[0]
                socket.create_connection((first or host, port)).close()
        except OSError:
            pass
        try:
            listener.accept()[0].send(b"y")
        except OSError:
            pass
"#;

/// Keys for nodes that the run starts.
pub(super) const STARTED: &str = r#"
port = "main"
[ports]
main = 7411
[nodes]
min = 1
max = 3
default = 1
[[process]]
program = "python3"
args = ["-S", "{here}/server.py", "{node}", "{listen.main}", "{data}"]
"#;

/// Writes the system beside a new store. `fails` is a Python expression.
pub(super) fn probe(nodes: &str, fails: &str) -> Tribunal {
    let tribunal = Tribunal::new();
    tribunal.file("client.py", &CLIENT.replace("FAILS", fails));
    tribunal.file("server.py", SERVER);
    let head = "name = 'probe'\nworkloads = ['unique-ids']\n[client]\nprogram = 'python3'\n\
                args = ['-S', '{here}/client.py']\n";
    // The commands of a `[[node]]` have no placeholders.
    let nodes = nodes.replace("{here}/", &tribunal.store().with_file_name("").to_string_lossy());
    tribunal.file("system.toml", &format!("{head}{nodes}"));
    tribunal
}

/// Command of these words, in the folder that has the store.
pub(super) fn command(tribunal: &Tribunal, words: &str) -> Command {
    let mut command = tribunal.command(&words.split_whitespace().collect::<Vec<_>>());
    command.current_dir(tribunal.store().with_file_name(""));
    command
}

/// Runs [`command`] to its end.
pub(super) fn call(tribunal: &Tribunal, words: &str) -> Ended {
    Ended::of(&mut command(tribunal, words))
}
