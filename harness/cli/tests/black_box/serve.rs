//! `tribunal serve`, and the same pages as files from `tribunal index`.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::symlink;
use std::process::{Child, Stdio};
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::json;

use crate::list_runs::with_old_store;
use crate::support::{Tribunal, wait_until};

/// Runs of the first release's store.
const VALID: &str = "runs/2026-12-19T22-22-43Z-3";
const INVALID: &str = "runs/2026-12-19T22-22-55Z-280";
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);
/// Limit of the server.
const CONNECTIONS_MAX: usize = 64;

/// Process that is killed when the test ends.
struct Process(Child);

impl Process {
    fn start(tribunal: &Tribunal, args: &str) -> Process {
        let mut command = tribunal.command(&args.split(' ').collect::<Vec<_>>());
        Process(command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("it starts"))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

struct Server {
    process: Process,
    /// Address with the port, such as `127.0.0.1:40000`.
    host: String,
}

struct Answer {
    status: u16,
    /// Status line and headers, in lower case.
    head: String,
    body: String,
}

impl Answer {
    #[track_caller]
    fn shows(self, text: &str) -> Answer {
        let content = self.body.rsplit("</style>").next().unwrap_or_default();
        assert!(content.contains(text), "no '{text}' in\n{}\n{content}", self.head);
        self
    }

    /// Addresses of the links, without those within the page.
    fn links(&self) -> Vec<String> {
        links(&self.body)
    }
}

fn links(page: &str) -> Vec<String> {
    let all = page.split(" href=\"").skip(1).filter_map(|rest| rest.split('"').next());
    let all = all.filter(|link| !link.starts_with('#'));
    all.map(|link| link.replace("&#38;", "&").replace("&amp;", "&")).collect()
}

impl Server {
    fn start(tribunal: &Tribunal) -> Server {
        let mut process = Process::start(tribunal, "serve --port 0");
        let mut url = String::new();
        let stdout = process.0.stdout.as_mut().expect("it is piped");
        BufReader::new(stdout).read_line(&mut url).expect("a line");
        assert!(url.starts_with("http://127.0.0.1:"), "{url}");
        Server { process, host: url["http://".len()..].trim_end_matches(['/', '\n']).to_owned() }
    }

    fn connect(&self) -> TcpStream {
        let stream = TcpStream::connect(&self.host).expect("the server listens");
        stream.set_read_timeout(Some(ANSWER_TIMEOUT)).expect("a timeout");
        stream
    }

    /// Sends a request line with headers.
    fn send(&self, request: &str) -> Answer {
        let mut stream = self.connect();
        stream.write_all(format!("{request}\r\n\r\n").as_bytes()).expect("the server reads");
        let mut bytes = Vec::new();
        // A server that closes without reading the whole request resets the connection.
        let _ = stream.read_to_end(&mut bytes);
        let text = String::from_utf8(bytes).expect("UTF-8");
        let (head, body) = text.split_once("\r\n\r\n").expect("an answer");
        let status = head["HTTP/1.1 ".len()..][..3].parse().expect("a status");
        Answer { status, head: head.to_lowercase(), body: body.to_owned() }
    }

    #[track_caller]
    fn get(&self, address: &str, status: u16) -> Answer {
        let answer = self.send(&format!("GET {address} HTTP/1.1\r\nHost: {}", self.host));
        assert_eq!(answer.status, status, "{address}");
        answer
    }
}

#[test]
fn a_store_of_the_first_release_opens() {
    let tribunal = with_old_store();
    let server = Server::start(&tribunal);
    server.get("/", 200).shows("<h1>8 runs").shows("3 invalid");
    server.get("/?anomaly=stale-read&system=raft", 200).shows("<h1>2 of 8 runs");
    server.get("/batches", 200).shows("raft: register × restart-storm").shows("280 of 400");
    server.get("/trends", 200).shows("found in 281 runs and at least 23.0 ms");
    server.get("/trends", 200).shows("3 of 4 runs passed, 2 of 2 planted bugs found");
    server.get(&format!("/{INVALID}/"), 200).shows("Election safety").shows("history.jsonl");
    let both = server.get(&format!("/compare?run={VALID}&run={INVALID}"), 200);
    both.shows("A is valid, B is invalid").shows("≠</span>nemesis");
    server.get(&format!("/compare?run={VALID}"), 200).shows("the run that you select below");
}

#[test]
fn a_batch_that_records_its_bug_can_miss_it() {
    let tribunal = Tribunal::new();
    let id = "2026-11-20T02-14-07Z-1-x50";
    let passed = json!({"tribunal_passed": 1, "batch": id, "runs": 50, "operations": 9, "faults": 9, "took": 0});
    let mut batch = json!({"title": "kv × kill, seeds 1–50", "asked": 50, "exit": 0, "runs": []});
    let folder = tribunal.store().join("batches").join(id);
    std::fs::create_dir_all(&folder).expect("a folder");
    std::fs::write(tribunal.store().join("runs.jsonl"), format!("{passed}\n")).expect("a log");
    std::fs::write(folder.join("batch.json"), batch.to_string()).expect("a file");
    let server = Server::start(&tribunal);
    server.get("/trends?workload=kv", 200).shows("50 of 50 runs passed");
    server.get("/trends?system=raft", 200).shows("leaves out 50 passed simulations");
    batch["tested"] = json!({"system": "raft", "cluster": "sim", "bugs": ["a"]});
    std::fs::write(folder.join("batch.json"), batch.to_string()).expect("a file");
    server.get("/trends?system=raft", 200).shows("2026-11-20: 0 of 1 planted bug found");
}

#[test]
fn wrong_addresses_get_a_page_with_the_reason() {
    let tribunal = with_old_store();
    let server = Server::start(&tribunal);
    server.get("/?verdict=bad", 400).shows("give one of valid");
    server.get("/compare", 400).shows("select two");
    server.get(&format!("/compare?run={VALID}&run=runs/x"), 404).shows("no run runs/x");
    server.get("/runs/x/run.json", 404).shows("Cannot read runs/x/run.json");
    server.get("/nothing", 404);
}

#[test]
fn only_reading_requests_to_loopback_are_answered() {
    let tribunal = with_old_store();
    let server = Server::start(&tribunal);
    for (request, status) in [
        ("GET / HTTP/1.1\r\nHost: localhost:9", 200),
        ("GET / HTTP/1.1\r\nHost: strange.invalid", 403),
        ("GET / HTTP/1.1\r\nHost: localhost\r\nHost: strange.invalid", 403),
        ("GET http://strange.invalid/ HTTP/1.1\r\nHost: localhost", 403),
        ("GET / HTTP/1.0", 403),
        ("POST / HTTP/1.1\r\nHost: localhost", 405),
        ("DELETE /runs/2026-12-19T22-22-43Z-3/run.json HTTP/1.1\r\nHost: localhost", 405),
        ("nonsense", 400),
        (&format!("GET / HTTP/1.1\r\nHost: localhost\r\nCookie: {}", "x".repeat(40_000)), 431),
    ] {
        let answer = server.send(request);
        assert_eq!(answer.status, status, "{request:.80}");
        assert_eq!(answer.body.contains("22-22-43Z"), status == 200, "{request:.80}");
    }
    let page = server.get("/", 200);
    for header in ["nosniff", "frame-ancestors 'none'", "script-src 'sha256-", "no-store"] {
        assert!(page.head.contains(header), "{}", page.head);
    }
    let head = server.send("HEAD / HTTP/1.1\r\nHost: localhost");
    assert!(head.body.is_empty());
    assert!(head.head.contains(&format!("content-length: {}", page.body.len())), "{}", head.head);
}

#[test]
fn node_data_and_links_are_never_served() {
    let tribunal = with_old_store();
    let (store, outside) = (tribunal.store(), tribunal.file("run.json", "private"));
    std::fs::remove_file(store.join(VALID).join("summary.md")).expect("ours");
    symlink(&outside, store.join(VALID).join("summary.md")).expect("a link");
    symlink(outside.parent().expect("a folder"), store.join("runs/link")).expect("a link");
    let server = Server::start(&tribunal);
    assert!(server.get(&format!("/{VALID}/run.json"), 200).head.contains("sandbox"));
    for file in ["nodes/n1/data/node.json", "nodes/n1/stderr.log", "ledger.jsonl", "summary.md"] {
        assert!(store.join(VALID).join(file).is_file());
        server.get(&format!("/{VALID}/{file}"), 404);
    }
    for address in ["/runs/link/run.json", "/runs/../../run.json", "/runs/..%2F../run.json"] {
        assert!(!server.get(address, 404).body.contains("private"));
    }
    assert!(!server.get(&format!("/{VALID}/"), 200).body.contains("summary.md"));
    // The lists, too, show nothing that is behind a link.
    let moved = outside.with_file_name("moved");
    std::fs::create_dir(&moved).expect("a folder");
    for name in ["runs.jsonl", "runs"] {
        std::fs::rename(store.join(name), moved.join(name)).expect("ours");
        symlink(moved.join(name), store.join(name)).expect("a link");
    }
    server.get("/", 200).shows("<h1>0 runs").shows("runs.jsonl: it is a symbolic link");
    server.get(&format!("/{VALID}/run.json"), 404);
    tribunal.call(&["list", "runs"]).exits(0).prints("restart-storm");
}

#[test]
fn a_big_file_is_streamed_while_other_clients_stall() {
    let tribunal = with_old_store();
    let text: String = (0..100_000).map(|number| format!("{number}\n")).collect();
    std::fs::write(tribunal.store().join(VALID).join("history.jsonl"), &text).expect("ours");
    let huge = std::fs::File::create(tribunal.store().join(INVALID).join("history.jsonl"));
    huge.and_then(|file| file.set_len(1 << 36)).expect("a sparse file");
    let server = Server::start(&tribunal);
    let (_silent, mut slow) = (server.connect(), server.connect());
    write!(slow, "GET /{INVALID}/history.jsonl HTTP/1.1\r\nHost: localhost\r\n\r\n").expect("sent");
    let mut start = [0; 2_000];
    slow.read_exact(&mut start).expect("the start of 64 GiB");
    assert!(String::from_utf8_lossy(&start).contains("content-length: 68719476736"));
    assert!(server.get(&format!("/{VALID}/history.jsonl"), 200).body == text);
}

#[test]
fn a_connection_beyond_the_limit_waits_until_another_one_ends() {
    let tribunal = with_old_store();
    let huge = std::fs::File::create(tribunal.store().join(VALID).join("history.jsonl"));
    huge.and_then(|file| file.set_len(1 << 36)).expect("a sparse file");
    let server = Server::start(&tribunal);
    let ask = |file: &str| {
        let mut stream = server.connect();
        write!(stream, "GET /{VALID}/{file} HTTP/1.1\r\nHost: localhost\r\n\r\n").expect("sent");
        stream
    };
    // The first byte shows that the server has accepted the connection. It keeps it for 5 minutes.
    let stalled = |_| {
        let mut stream = ask("history.jsonl");
        stream.read_exact(&mut [0]).expect("an answer within the limit");
        stream
    };
    let mut open: Vec<TcpStream> = (0..CONNECTIONS_MAX).map(stalled).collect();
    let mut waiting = ask("plan.json");
    // A slow machine can only make this part pass without reason, never fail.
    waiting.set_read_timeout(Some(Duration::from_millis(300))).expect("a timeout");
    let error = waiting.read(&mut [0]).expect_err("no answer beyond the limit");
    assert_eq!(error.kind(), std::io::ErrorKind::WouldBlock);
    open.pop();
    waiting.set_read_timeout(Some(ANSWER_TIMEOUT)).expect("a timeout");
    assert!(std::io::read_to_string(waiting).expect("an answer").contains("tribunal_plan"));
}

#[test]
fn every_link_works_for_batches_and_campaigns() {
    let tribunal = Tribunal::new();
    let server = Server::start(&tribunal);
    server.get("/", 200).shows("The store has no runs yet");
    assert!(!tribunal.store().exists(), "the server writes nothing");
    let text = "name = \"night\"\n[defaults]\ntime-limit = \"1s\"\nruns = 2\n[[matrix]]\n\
                systems = [\"single\"]\nnemeses = [\"none\"]\nclusters = [\"sim\"]\n";
    let file = tribunal.file("night.toml", text);
    // The second start replaces the campaign's record of the first one.
    for seed in ["1", "5"] {
        tribunal.call(&["campaign", file.to_str().expect("UTF-8"), "--seed", seed]).exits(0);
    }
    tribunal.call(&["index"]).exits(0).prints("No violation found in 4 runs");
    let run = "run --cluster sim --time-limit 1s --nemesis none --runs 1 --keep-all --seed 1";
    tribunal.call(&run.split(' ').collect::<Vec<_>>()).exits(0);
    server.get("/?system=single", 200).shows("4 more simulations");
    server.get("/trends", 200).shows("passed").shows(" ok/s in 1 run");
    let batches = server.get("/batches", 200).shows("3 batches").shows("1 of 1 combination ended");
    let mut open = [batches.links(), server.get("/", 200).links()].concat();
    let mut seen = std::collections::BTreeSet::new();
    while let Some(link) = open.pop() {
        if seen.insert(link.clone()) {
            open.extend(
                server.get(&link, 200).links().into_iter().filter(|it| it.starts_with('/')),
            );
        }
    }
    assert!(seen.contains("/campaigns/night/result/index.html"), "{seen:?}");
    assert!(seen.iter().any(|link| link.contains("/report-")), "{seen:?}");

    tribunal.call(&["index"]).exits(0).prints("trends.html");
    let folder = tribunal.store().join("index");
    for (name, text) in [("runs", "/report-"), ("batches", "/result/"), ("trends", " ok/s")] {
        let page = std::fs::read_to_string(folder.join(format!("{name}.html"))).expect("a page");
        assert!(page.contains(text), "{name}");
        links(&page).iter().for_each(|link| assert!(folder.join(link).is_file(), "{link}"));
    }
}

#[test]
fn several_processes_can_write_the_index_of_one_store() {
    let tribunal = with_old_store();
    for _ in 0..5 {
        std::thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| tribunal.call(&["index"]).exits(0));
            }
        });
    }
}

#[test]
fn a_batch_and_its_run_are_running_until_they_are_killed() {
    let tribunal = Tribunal::new();
    let server = Server::start(&tribunal);
    let batch =
        Process::start(&tribunal, "run --system single --nemesis none --time-limit 60s --runs 2");
    wait_until("the run has events", || server.get("/", 200).body.contains("Running for "));
    server.get("/", 200).shows("Running batches").shows("≥ 0 of 2");
    tribunal.call(&["list", "runs", "--verdict", "running"]).exits(0).prints("RUNNING");
    drop(batch);
    wait_until("nothing runs", || !server.get("/", 200).body.contains("RUNNING"));
    server.get("/", 200).shows("1 killed");
    server.get("/batches", 200).shows("KILLED");
}

#[test]
fn a_taken_port_is_an_error_and_ctrl_c_is_none() {
    let tribunal = Tribunal::new();
    let mut server = Server::start(&tribunal);
    let port = server.host.rsplit(':').next().expect("a port");
    tribunal.call(&["serve", "--port", port]).exits(69).prints("give another --port");
    let _open = server.connect();
    let child = &mut server.process.0;
    kill(Pid::from_raw(child.id() as i32), Signal::SIGINT).expect("SIGINT");
    wait_until("the server ends", || child.try_wait().expect("a child").is_some());
    assert_eq!(child.wait().expect("it has ended").code(), Some(0));
}
