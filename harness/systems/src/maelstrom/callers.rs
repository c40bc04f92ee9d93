//! Clients of nodes that speak Maelstrom's protocol.

use std::io::{Error, ErrorKind};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use serde::Deserialize;
use serde_json::{Value as Json, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tribunal_cluster::{Body, BoxFuture, parse_json};
use tribunal_history::sorted::SortedSet;
use tribunal_history::{ErrorClass, NodeId, Operation, Outcome, ProcessId};

use super::name_of;
use super::request::error_text;
use super::workload::MaelstromWorkload;
use crate::Remark;
use crate::foreign::{Caller, Callers};

/// Maximum number of different errors in a report.
const ERRORS_MAX: usize = 10;

/// Time limit for the requests after an operation.
const FOLLOW_UPS_TIMEOUT: Duration = Duration::from_millis(200);

type Errors = Arc<Mutex<SortedSet<String>>>;

/// Makes the clients of one run.
#[derive(Debug)]
pub(super) struct MaelstromCallers {
    workload: &'static MaelstromWorkload,
    /// Number of the first client. Clients with lower numbers send the first messages to the nodes.
    first: u32,
    errors: Errors,
}

impl MaelstromCallers {
    pub(super) fn new(workload: &'static MaelstromWorkload, nodes: u16) -> MaelstromCallers {
        MaelstromCallers { workload, first: u32::from(nodes), errors: Errors::default() }
    }
}

impl Callers for MaelstromCallers {
    fn caller(&self, process: ProcessId, node: NodeId, endpoint: SocketAddr) -> Box<dyn Caller> {
        Box::new(MaelstromCaller {
            workload: self.workload,
            client: format!("c{}", self.first + process.0),
            node: name_of(node),
            endpoint,
            connection: None,
            follow_up: None,
            remark: Remark::default(),
            errors: Arc::clone(&self.errors),
        })
    }

    fn close(&self) -> BoxFuture<'_, Vec<String>> {
        let errors =
            std::mem::take(&mut *self.errors.lock().unwrap_or_else(PoisonError::into_inner));
        Box::pin(std::future::ready(errors.into_iter().collect()))
    }
}

struct MaelstromCaller {
    workload: &'static MaelstromWorkload,
    client: String,
    node: String,
    endpoint: SocketAddr,
    connection: Option<Connection>,
    /// Task that sends requests which belong to no operation, and returns the connection.
    follow_up: Option<JoinHandle<Option<Connection>>>,
    errors: Errors,
    remark: Remark,
}

impl Caller for MaelstromCaller {
    fn invoke<'a>(&'a mut self, operation: &'a Operation) -> BoxFuture<'a, Outcome> {
        Box::pin(async move {
            // Keep the connection only after an answer. If this future is dropped earlier, the
            // connection may have read a part of a line.
            let returned = match self.follow_up.take() {
                Some(task) => task.await.ok().flatten(),
                None => self.connection.take(),
            };
            let connection = match returned {
                Some(connection) => Ok(connection),
                None => Connection::open(self.endpoint, self.client.clone()).await,
            };
            let mut connection = match connection {
                Ok(connection) => connection,
                Err(error) => {
                    return self
                        .remark
                        .explain(Outcome::Fail(ErrorClass::ConnectionRefused), &error);
                }
            };
            let request = self.workload.request(operation);
            let answer = match connection.ask(&self.node, request).await {
                Ok(answer) => answer,
                Err(error) => {
                    return self.remark.explain(Outcome::Info(ErrorClass::ConnectionLost), &error);
                }
            };
            self.remark.error_text = error_text(&answer);
            let outcome = self.workload.outcome(operation, &answer).unwrap_or_else(|error| {
                report(&self.errors, &error);
                self.remark.explain(Outcome::Info(ErrorClass::Protocol), &Error::other(error))
            });
            let follow_ups = match &outcome {
                Outcome::Ok(result) => self.workload.follow_ups(operation, result),
                _ => Vec::new(),
            };
            if follow_ups.is_empty() {
                self.connection = Some(connection);
            } else {
                // The outcome is known, so the operation must not wait for these answers.
                let (node, errors) = (self.node.clone(), Arc::clone(&self.errors));
                let asked = follow_up(connection, node, follow_ups, errors);
                let limited = async { timeout(FOLLOW_UPS_TIMEOUT, asked).await.ok().flatten() };
                self.follow_up = Some(tokio::spawn(limited));
            }
            outcome
        })
    }

    fn take_remark(&mut self) -> Remark {
        std::mem::take(&mut self.remark)
    }
}

/// Sends requests that belong to no operation. Returns the connection if it still works.
async fn follow_up(
    mut connection: Connection,
    node: String,
    asked: Vec<Body>,
    errors: Errors,
) -> Option<Connection> {
    for request in asked {
        let answer = connection.ask(&node, request.clone()).await.ok()?;
        if let Err(error) = MaelstromWorkload::check_follow_up(&request, &answer) {
            report(&errors, &error);
        }
    }
    Some(connection)
}

fn report(errors: &Errors, error: &str) {
    let mut errors = errors.lock().unwrap_or_else(PoisonError::into_inner);
    if errors.len() < ERRORS_MAX {
        errors.insert(format!("the nodes break the protocol: {error}"));
    }
}

/// Connection of one client to the network of the nodes.
pub(super) struct Connection {
    stream: BufReader<TcpStream>,
    client: String,
    /// Id of the latest request.
    last_id: u64,
}

/// A message that arrived.
#[derive(Deserialize)]
struct Arrived {
    body: Body,
}

impl Connection {
    pub(super) async fn open(endpoint: SocketAddr, client: String) -> std::io::Result<Connection> {
        let stream = TcpStream::connect(endpoint).await?;
        stream.set_nodelay(true)?;
        Ok(Connection { stream: BufReader::new(stream), client, last_id: 0 })
    }

    /// Sends a request to a node and waits for the answer.
    pub(super) async fn ask(&mut self, node: &str, mut body: Body) -> std::io::Result<Body> {
        self.last_id += 1;
        body.insert("msg_id".into(), json!(self.last_id));
        let message = json!({ "src": self.client, "dest": node, "body": body });
        self.stream.get_mut().write_all(format!("{message}\n").as_bytes()).await?;
        loop {
            let mut line = Vec::new();
            if self.stream.read_until(b'\n', &mut line).await? == 0 {
                return Err(ErrorKind::UnexpectedEof.into());
            }
            let arrived: Arrived = parse_json(&line).map_err(Error::other)?;
            // Ignore all other messages, such as a repeated answer to an earlier request.
            if arrived.body.get("in_reply_to").and_then(Json::as_u64) == Some(self.last_id) {
                return Ok(arrived.body);
            }
        }
    }
}
