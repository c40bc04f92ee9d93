//! Clients and helpers against imitations of the programs that they talk to.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};

use super::{run, stored};
use crate::support::{Ended, Tribunal, has_program};

/// Starts a server that speaks the protocol of Redis until the tests end.
fn redis(reply: impl Fn(&[String]) -> String + Send + Sync + 'static) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let (address, reply) = (listener.local_addr().unwrap(), Arc::new(reply));
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let reply = Arc::clone(&reply);
            std::thread::spawn(move || serve(&stream, &*reply));
        }
    });
    address
}

fn serve(mut stream: &TcpStream, reply: &dyn Fn(&[String]) -> String) -> Option<()> {
    let mut lines = BufReader::new(stream).lines().map_while(Result::ok);
    loop {
        let count: usize = lines.next()?.strip_prefix('*')?.parse().ok()?;
        let words: Vec<String> = lines.by_ref().take(2 * count).skip(1).step_by(2).collect();
        stream.write_all(format!("{}\r\n", reply(&words)).as_bytes()).ok()?;
    }
}

/// Replies of a primary with registers.
fn primary() -> impl Fn(&[String]) -> String + Send + Sync {
    let registers = Mutex::new(BTreeMap::<String, String>::new());
    move |words| {
        let mut registers = registers.lock().unwrap();
        let key = match words[0].as_str() {
            "ROLE" => return "*1\r\n+master".to_owned(),
            "EVAL" => &words[3],
            _ => &words[1],
        };
        let seen = registers.get(key).cloned();
        let is_expected = || seen.as_deref().unwrap_or("null") == words[4];
        if words[0] == "SET" || (words[0] == "EVAL" && is_expected()) {
            registers.insert(key.clone(), words[words.len() - 1].clone());
        }
        seen.map_or("$-1".to_owned(), |value| format!("+{value}"))
    }
}

/// Starts a replica that names this primary and has copied nothing yet.
fn replica(host: &'static str, port: u16) -> SocketAddr {
    redis(move |words| match words[0].as_str() {
        "ROLE" => format!("*3\r\n+slave\r\n+{host}\r\n:{port}"),
        "GET" => "$-1".to_owned(),
        _ => "-READONLY this is a replica".to_owned(),
    })
}

fn run_on(nodes: &[SocketAddr]) -> Ended {
    let tribunal = Tribunal::new();
    let nodes: Vec<_> = nodes.iter().map(|it| format!("[[node]]\naddress = '{it}'\n")).collect();
    let system = "name = 'theirs'\nworkloads = ['register']\nclient = { speaks = 'redis' }\n";
    tribunal.file("system.toml", &(system.to_owned() + &nodes.concat()));
    Ended::of(&mut run(&tribunal, "--concurrency 4 --recovery-limit 2s"))
}

#[test]
fn an_error_of_a_redis_proxy_leaves_the_outcome_unknown() {
    let (server, writes) = (primary(), AtomicU32::new(0));
    let proxy = redis(move |words| {
        let reply = server(words);
        let is_lost = words[0] == "SET" && writes.fetch_add(1, Ordering::Relaxed).is_multiple_of(2);
        if is_lost { "-ERR server connection close".to_owned() } else { reply }
    });
    run_on(&[proxy]).exits(0);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_redis_client_never_stays_on_a_replica() {
    let first = redis(primary());
    let outside = redis(|_| panic!("a client has left the nodes of the run"));
    let (by_name, by_other_address) =
        (replica("localhost", first.port()), replica("127.0.0.1", outside.port()));
    run_on(&[first, by_name, by_other_address]).exits(0);
    run_on(&[by_other_address]).exits(3).prints("no node of this run is a primary");
}

#[test]
fn numbers_beyond_64_bits_keep_their_digits() {
    if !has_program("python3") {
        return;
    }
    // Each id passes through a service, the node itself and the client.
    let node = r#"
import json, sys
def send(dest, **body):
    print(json.dumps({"src": "n0", "dest": dest, "body": body}), flush=True)
waiting = {}
for count, message in enumerate(map(json.loads, sys.stdin)):
    body = message["body"]
    if body["type"] == "init":
        send(message["src"], type="init_ok", in_reply_to=body["msg_id"])
    elif body["type"] == "generate":
        waiting[count] = (message["src"], body["msg_id"])
        send("lin-kv", type="write", key=count, value=2**100 + count, msg_id=count)
    elif body["type"] == "write_ok":
        send("lin-kv", type="read", key=body["in_reply_to"], msg_id=body["in_reply_to"])
    elif body["type"] == "read_ok":
        send("n0", type="note", of=body["in_reply_to"], id=body["value"])
    elif body["type"] == "note":
        client, asked = waiting.pop(body["of"])
        send(client, type="generate_ok", in_reply_to=asked, id=body["id"])
"#;
    let tribunal = Tribunal::new();
    let program = format!("python3 {}", tribunal.file("node.py", node).display());
    let flags = "--workload unique-ids --nodes 1 --nemesis none --time-limit 1s".split(' ');
    let args: Vec<&str> = ["run", "--maelstrom", &program].into_iter().chain(flags).collect();
    tribunal.call(&args).exits(0);
    let first = ((1_u128 << 100) + 1).to_string();
    assert!(stored(&tribunal, "history.jsonl").contains(&format!("\"{first}\"")));
}

/// Runs a Python script that can import the programs of an included system.
fn python(system: &str, script: &str) -> Ended {
    let folder =
        format!("{0}/../../systems/{system}:{0}/../../systems/clients", env!("CARGO_MANIFEST_DIR"));
    Ended::of(Command::new("python3").args(["-B", "-c", script]).env("PYTHONPATH", folder))
}

#[test]
fn a_message_that_rabbitmq_returns_is_never_confirmed() {
    if !has_program("python3") {
        return;
    }
    let script = r#"
import socket, struct, threading
from client import *
socket.setdefaulttimeout(30)
listener = socket.create_server(("127.0.0.1", 0))
def broker():
    peer = Connection.__new__(Connection)
    peer.tcp = Tcp.__new__(Tcp)
    peer.tcp.socket = listener.accept()[0]
    peer.tcp.receive(8)
    peer.send(START, b"")
    answers = {START_OK: TUNE, OPEN: OPEN_OK, CHANNEL_OPEN: CHANNEL_OPEN_OK, CONFIRM: CONFIRM_OK}
    published = 0
    while published < 6:
        method, arguments = peer.method()
        if method in answers:
            peer.send(answers[method], bytes(8))
        elif method == PUBLISH:
            published += 1
            if b"missing" in arguments:
                peer.send(RETURN, b"", bytes(14), b"1")
            peer.send(NACK if b"full" in arguments else ACK, struct.pack(">QB", published, 0))
threading.Thread(target=broker, daemon=True).start()
connection = Connection(Node({"endpoint": "127.0.0.1:%d" % listener.getsockname()[1]}))
for queue in ("missing", "missing", "there", "missing", "full", "there"):
    try:
        connection.publish(queue, b"1")
        print("ok", end=" ")
    except (NoQueueError, ServerError) as error:
        print(type(error).__name__, end=" ")
"#;
    let outcomes = python("rabbitmq", script).exits(0).stdout;
    assert_eq!(outcomes, "NoQueueError NoQueueError ok NoQueueError ServerError ok ");
}

#[test]
fn the_router_of_patroni_outlives_a_silent_server() {
    if !has_program("python3") {
        return;
    }
    let script = r#"
import asyncio, socket
# As before Python 3.11, the timeout of asyncio is a class of its own.
real_error, real_wait, timeouts = asyncio.TimeoutError, asyncio.wait_for, []
asyncio.TimeoutError = type("TimeoutError", (Exception,), {})
async def wait_for(awaited, _):
    try:
        return await real_wait(awaited, 0.01)
    except real_error:
        timeouts.append(1)
        raise (asyncio.TimeoutError if len(timeouts) % 2 else EOFError)()
asyncio.wait_for = wait_for
import router
router.INTERVAL = 0
listener = socket.create_server(("127.0.0.1", 0))
silent, own = listener.getsockname(), router.Router("n1")
for watching in (own.watch(silent), own.wait_for(silent, silent)):
    try:
        asyncio.run(watching)
    except EOFError:
        print("asked again")
"#;
    assert_eq!(python("patroni", script).exits(0).stdout, "asked again\nasked again\n");
}

#[test]
fn the_router_of_patroni_serves_only_the_trusted_network() {
    if !has_program("python3") {
        return;
    }
    let script = r#"
import asyncio, contextlib, os
os.environ["TRUSTED"] = "127.0.0.0/30"
import router
async def main():
    server = await asyncio.start_server(router.Router("n1").serve, "127.0.0.1", 0)
    for own in "127.0.0.2", "127.0.0.4":
        to = server.sockets[0].getsockname()
        reader, writer = await asyncio.open_connection(*to, local_addr=(own, 0))
        writer.write(b"role\n")
        with contextlib.suppress(ConnectionError):
            if await reader.readline():
                print("served", own)
asyncio.run(main())
"#;
    let ended = python("patroni", script).exits(0).prints("served 127.0.0.2");
    assert!(!ended.prints("refused ('127.0.0.4'").stdout.contains("served 127.0.0.4"));
}
