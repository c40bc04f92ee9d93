//! Performs a whole run of a system that is not part of Tribunal. This system has one server with
//! registers in memory, an asynchronous client, and no admin channel.
//!
//! The server is this test program, started with arguments that only run [`serve`].

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _};
use tribunal_cluster::NodeContext;
use tribunal_history::{Claim, FaultFamily, Function, Operation, Outcome, Promise, Value, Verdict};
use tribunal_runner::{Client, ClientError, Servers, Test};

/// Environment variable with the address of the server.
const ADDRESS_VARIABLE: &str = "STAND_IN_ADDRESS";

fn server(context: &NodeContext) -> Command {
    let mut command = Command::new(std::env::current_exe().expect("this program"));
    command.args(["--ignored", "--exact", "foreign::serve", "--nocapture"]);
    command.env(ADDRESS_VARIABLE, context.addresses.client.to_string());
    command
}

/// Client that sends each operation as a line of JSON and reads the result.
struct LineClient(tokio::io::BufReader<tokio::net::TcpStream>);

async fn connect(address: SocketAddr) -> Result<LineClient, ClientError> {
    Ok(LineClient(tokio::io::BufReader::new(tokio::net::TcpStream::connect(address).await?)))
}

impl Client for LineClient {
    async fn invoke(&mut self, operation: &Operation) -> Result<Outcome, ClientError> {
        self.0.write_all((serde_json::to_string(operation)? + "\n").as_bytes()).await?;
        let mut answer = String::new();
        self.0.read_line(&mut answer).await?;
        Ok(Outcome::Ok(serde_json::from_str(&answer)?))
    }
}

type Contents = Arc<Mutex<BTreeMap<Value, Value>>>;

#[test]
#[ignore = "the server of the foreign system"]
fn serve() {
    let Ok(address) = std::env::var(ADDRESS_VARIABLE) else { return };
    let listener = TcpListener::bind(address).unwrap();
    let contents = Contents::default();
    for stream in listener.incoming().flatten() {
        let contents = Arc::clone(&contents);
        std::thread::spawn(move || answer(stream, &contents));
    }
}

fn answer(mut stream: TcpStream, contents: &Contents) {
    let lines = BufReader::new(stream.try_clone().unwrap()).lines();
    for line in lines.map_while(Result::ok) {
        let Operation { function, key, value } = serde_json::from_str(&line).unwrap();
        let mut contents = contents.lock().unwrap();
        let current = contents.get(&key).cloned().unwrap_or_default();
        let answer = match (function, value.as_pair()) {
            (Function::Cas, Some((expected, new))) => {
                if current == *expected {
                    contents.insert(key, new.clone());
                }
                Value::pair(current, new.clone())
            }
            (Function::Write, _) => {
                contents.insert(key, value.clone());
                value
            }
            _ => current,
        };
        let line = serde_json::to_string(&answer).unwrap() + "\n";
        if stream.write_all(line.as_bytes()).is_err() {
            return;
        }
    }
}

/// Performs a whole run: nodes, clients, faults, record and verdict.
pub(crate) fn a_foreign_system_is_judged(cluster: &str) {
    let store = tempfile::tempdir().unwrap();
    let claim = Claim::one(vec![FaultFamily::Pause, FaultFamily::Client], Promise::Linearizable);
    let test = Test::new(Servers::new("registers", server, connect).claim(claim))
        .cluster(cluster)
        .nemesis("pause,clock:freeze")
        .nodes(1)
        .concurrency(12)
        .rate(100)
        .time_limit(Duration::from_secs(4))
        .set("operation-timeout", "500ms")
        .seed(1)
        .store(store.path())
        .program(env!("CARGO_BIN_EXE_tribunal"));
    let run = test.run().unwrap();
    let (trial, record) = (run.trial(), run.record());
    assert_eq!(trial.harness_error, None);
    assert!(record.faults.iter().any(|fault| fault.is_installed()));
    for fault in &record.faults {
        assert_eq!(fault.is_installed(), fault.planned.family == FaultFamily::Pause, "{fault:?}");
    }
    let mut failed = trial.gates.iter().filter(|gate| gate.passed == Some(false));
    assert!(failed.all(|gate| gate.name.contains("clock")), "{run}");
    assert!(trial.findings.iter().all(|finding| finding.verdict == Verdict::Valid), "{run}");
    assert!(trial.findings.iter().any(|finding| finding.checker == "linearizable"), "{run}");
    assert!(record.history.len() > 200);
}
