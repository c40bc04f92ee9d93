//! A caller's servers, clients and clusters.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use tribunal_runner::cluster::{Identity, ProcessCluster, ProcessOptions, ProxiedLinks};
use tribunal_runner::*;

/// The server of the example, compiled once.
pub(crate) fn example_server() -> &'static Path {
    static SERVER: LazyLock<PathBuf> = LazyLock::new(|| {
        let path = Path::new(std::env!("CARGO_TARGET_TMPDIR")).join("example-server");
        // Another process of these tests may be running the old file.
        let folder = tempfile::tempdir_in(std::env!("CARGO_TARGET_TMPDIR")).unwrap();
        let mut rustc = Command::new(Path::new(std::env!("CARGO")).with_file_name("rustc"));
        rustc.args(["--edition=2024", "example/src/main.rs", "--out-dir"]).arg(folder.path());
        assert!(rustc.status().unwrap().success());
        std::fs::rename(folder.path().join("main"), &path).unwrap();
        path
    });
    &SERVER
}

fn server(node: &NodeContext) -> Command {
    let mut command = Command::new(example_server());
    command.arg(node.addresses.client.to_string()).arg(node.addresses.peer.to_string());
    command
}

/// Client that does not use its node.
#[derive(Clone, Copy, PartialEq)]
enum Broken {
    Panics,
    Fails,
    Hangs,
    HasHung,
}

impl Client for Broken {
    async fn invoke(&mut self, _operation: &Operation) -> Result<Outcome, ClientError> {
        match std::mem::replace(self, Broken::HasHung) {
            Broken::Panics => panic!("a slip"),
            Broken::Fails => Err("wrong password".into()),
            Broken::Hangs => std::future::pending().await,
            Broken::HasHung => panic!("it was used again"),
        }
    }

    fn take_remark(&mut self) -> Remark {
        let mut remark = Remark::default();
        remark.answered_by = Some("n1".into());
        remark
    }
}

fn short(test: Test) -> Test {
    let times = [("time-limit", "1s"), ("operation-timeout", "200ms"), ("recovery-limit", "1s")];
    times.iter().fold(test.nodes(1).nemesis("none"), |test, (key, time)| test.set(key, time))
}

fn run_with(client: Broken) -> Run {
    let servers = Servers::new("broken", server, move |_| async move { Ok(client) });
    example_server();
    short(Test::new(servers.start_timeout(Duration::from_secs(2)))).run().unwrap()
}

#[test]
fn a_panic_of_a_client_is_a_harness_error() {
    let run = run_with(Broken::Panics);
    assert_eq!(run.status(), Status::Harness);
    assert!(run.to_string().contains("client panicked: a slip"), "{run}");
}

#[test]
fn a_client_with_only_errors_is_a_harness_error_that_names_one() {
    let run = run_with(Broken::Fails);
    assert_eq!(run.status(), Status::Harness);
    assert!(run.to_string().contains("only errors, first: wrong password"), "{run}");
    let lines = String::from_utf8(history::jsonl::to_bytes(&run.record().history)).unwrap();
    assert!(lines.contains(r#""error_text":"wrong password","answered_by":"n1""#), "{lines}");
}

#[test]
fn a_client_that_missed_a_deadline_is_not_used_again() {
    let run = run_with(Broken::Hangs);
    assert_eq!(run.status(), Status::Unknown, "{run}");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_killed_server_starts_again_with_its_data() {
    let test = crate::own_server::test(false).nodes(1).nemesis("kill");
    let run = test.set("time-limit", "5s").run().unwrap();
    assert!(run.record().faults.iter().any(|fault| fault.is_installed()));
    run.assert_valid();
}

#[test]
fn a_missing_server_is_named() {
    let servers =
        Servers::new("absent", |_| Command::new("./no-server"), |_| async { Ok(Broken::Fails) });
    let text = format!("{:?}", Test::new(servers).run());
    assert!(text.contains("no-server") && !text.contains("VALID"), "{text}");
}

#[tokio::test]
async fn an_own_cluster_runs_the_nodes_also_in_an_asynchronous_test() {
    let made = Arc::new(AtomicU32::new(0));
    let count = Arc::clone(&made);
    let cluster = ClusterKind::new("all-proxied", move |parts| {
        count.fetch_add(1, Ordering::Relaxed);
        let LiveParts { plan, folder, ledger, token, lossy, origin, ports, .. } = parts;
        Box::new(ProcessCluster::new(ProcessOptions {
            folder,
            ledger,
            token,
            lossy,
            all_notes: false,
            origin: origin.into(),
            seed: plan.seed,
            ports,
            messages: None,
            proxied: ProxiedLinks::ALL,
        }))
    });
    let test = crate::own_server::test(false).cluster(cluster).nemesis("none");
    test.set("time-limit", "1s").runs(2).unwrap().assert_valid();
    assert_eq!(made.load(Ordering::Relaxed), 2);
}

/// Variable with the file into which the node of [`killed_test`] writes the id of its child.
const PID_FILE: &str = "CHILD_PID_FILE";

#[test]
#[ignore = "the process that another test kills"]
fn killed_test() {
    let Some(file) = std::env::var_os(PID_FILE) else { return };
    let script = move |_: &NodeContext| {
        let mut command = Command::new("sh");
        command.args(["-c", r#"sleep 100 & echo $! >"$0"; wait"#]).arg(&file);
        command
    };
    let servers = Servers::new("script", script, |_| async { Ok(Broken::Fails) });
    drop(Test::new(servers).nodes(1).run());
}

fn wait_for<T>(what: &str, found: impl Fn() -> Option<T>) -> T {
    let deadline = Instant::now() + Duration::from_secs(30);
    loop {
        if let Some(found) = found() {
            return found;
        }
        assert!(Instant::now() < deadline, "not within 30 s: {what}");
        std::thread::park_timeout(Duration::from_millis(5));
    }
}

#[test]
fn children_of_nodes_end_when_the_test_is_killed() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--ignored", "--exact", "servers::killed_test"]).env(PID_FILE, file.path());
    let mut test = command.stdout(Stdio::null()).spawn().unwrap();
    let child = wait_for("the child starts", || {
        Identity::of(std::fs::read_to_string(&file).ok()?.trim().parse().ok()?)
    });
    test.kill().unwrap();
    test.wait().unwrap();
    wait_for("the child ends", || (!child.is_running()).then_some(()));
}
