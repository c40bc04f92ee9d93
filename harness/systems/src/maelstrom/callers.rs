//! Clients of nodes that speak Maelstrom's protocol.

use std::collections::BTreeMap;
use std::io::{Error, ErrorKind};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};

use serde::Deserialize;
use serde_json::{Value as Json, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tribunal_cluster::{Body, BoxFuture, parse_json};
use tribunal_history::{ErrorClass, Function, NodeId, Operation, Outcome, ProcessId};

use super::name_of;
use super::request::error_text;
use super::workload::MaelstromWorkload;
use crate::Remark;
use crate::foreign::{Caller, Callers};

/// For each function, the first error in its answers; `None` after an answer in the right form. As
/// in Maelstrom, a malformed answer only makes the outcome of its operation unknown.
type Errors = Arc<Mutex<BTreeMap<Function, Option<String>>>>;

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
            last_id: 0,
            remark: Remark::default(),
            errors: Arc::clone(&self.errors),
        })
    }

    fn close(&self) -> BoxFuture<'_, Vec<String>> {
        let errors =
            std::mem::take(&mut *self.errors.lock().unwrap_or_else(PoisonError::into_inner));
        Box::pin(std::future::ready(errors.into_values().flatten().collect::<Vec<_>>()))
    }
}

struct MaelstromCaller {
    workload: &'static MaelstromWorkload,
    client: String,
    node: String,
    endpoint: SocketAddr,
    connection: Option<Connection>,
    /// Id of the latest request, on any connection.
    last_id: u64,
    errors: Errors,
    remark: Remark,
}

impl Caller for MaelstromCaller {
    fn invoke<'a>(&'a mut self, operation: &'a Operation) -> BoxFuture<'a, Outcome> {
        Box::pin(async move {
            // Keep the connection only after an answer. If this future is dropped earlier, the
            // connection may have read a part of a line.
            let connection = match self.connection.take() {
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
            self.last_id += 1;
            let answer = match connection.ask(&self.node, self.last_id, request).await {
                Ok(answer) => answer,
                Err(error) => {
                    return self.remark.explain(Outcome::Info(ErrorClass::ConnectionLost), &error);
                }
            };
            self.remark.error_text = error_text(&answer);
            self.connection = Some(connection);
            let outcome = self.workload.outcome(operation, &answer);
            let mut errors = self.errors.lock().unwrap_or_else(PoisonError::into_inner);
            if let Ok(Outcome::Ok(_)) = outcome {
                errors.insert(operation.function, None);
            }
            outcome.unwrap_or_else(|error| {
                let text = format!("the nodes break the protocol: {error}");
                errors.entry(operation.function).or_insert(Some(text));
                self.remark.explain(Outcome::Info(ErrorClass::Protocol), &Error::other(error))
            })
        })
    }

    fn take_remark(&mut self) -> Remark {
        std::mem::take(&mut self.remark)
    }
}

/// Connection of one client to the network of the nodes.
pub(super) struct Connection {
    stream: BufReader<TcpStream>,
    client: String,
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
        Ok(Connection { stream: BufReader::new(stream), client })
    }

    /// Sends a request to a node and waits for the answer.
    pub(super) async fn ask(
        &mut self,
        node: &str,
        id: u64,
        mut body: Body,
    ) -> std::io::Result<Body> {
        body.insert("msg_id".into(), json!(id));
        let message = json!({ "src": self.client, "dest": node, "body": body });
        self.stream.get_mut().write_all(format!("{message}\n").as_bytes()).await?;
        loop {
            let mut line = Vec::new();
            if self.stream.read_until(b'\n', &mut line).await? == 0 {
                return Err(ErrorKind::UnexpectedEof.into());
            }
            let arrived: Arrived = parse_json(&line).map_err(Error::other)?;
            // Ignore all other messages, such as a repeated answer to an earlier request.
            if arrived.body.get("in_reply_to").and_then(Json::as_u64) == Some(id) {
                return Ok(arrived.body);
            }
        }
    }
}
