//! Controller's side of a node's admin channel.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::{SinkExt, StreamExt};
use tokio::net::TcpStream;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tokio_util::codec::{Framed, LinesCodec};
use tribunal_history::NodeId;
use tribunal_history::admin::{Ask, FromNode, Reply, Request};

use crate::{Connection, DriverEvent, DriverEvents, Handshake};

/// Maximum length of a line from a node.
const LINE_BYTES_MAX: usize = 64 * 1024;

/// Maximum number of queued requests. Further requests fail at once.
const QUEUED_MAX: usize = 64;

/// Delay before the next connection attempt.
const RETRY_DELAY: Duration = Duration::from_millis(10);

/// Time limit for a node to accept the connection and answer `Hello`.
const HELLO_TIMEOUT: Duration = Duration::from_secs(1);

/// Handle to the admin channel of one incarnation of a node. The channel closes when the last
/// handle is dropped.
#[derive(Clone)]
pub(super) struct Admin {
    requests: mpsc::Sender<PendingRequest>,
}

/// Options of an admin channel.
pub(super) struct AdminOptions {
    pub(super) node: NodeId,
    pub(super) address: SocketAddr,
    pub(super) handshake: Option<Handshake>,
    pub(super) token: String,
    pub(super) all_notes: bool,
    pub(super) driver_events: DriverEvents,
}

struct PendingRequest {
    ask: Ask,
    by: Instant,
    answer: oneshot::Sender<Reply>,
}

type Lines = Framed<Box<dyn Connection>, LinesCodec>;

impl Admin {
    /// Starts a task that connects to the node. It retries until it succeeds or every handle is
    /// dropped.
    pub(super) fn open(options: AdminOptions) -> (Admin, JoinHandle<()>) {
        let (requests, pending_requests) = mpsc::channel(QUEUED_MAX);
        (Admin { requests }, tokio::spawn(run_channel(options, pending_requests)))
    }

    /// Sends a request and waits for the reply until `by`; returns `None` if there is no reply. A
    /// request is not sent if its caller has stopped waiting.
    pub(super) async fn ask(&self, ask: Ask, by: Instant) -> Option<Reply> {
        let (answer, answered) = oneshot::channel();
        self.requests.try_send(PendingRequest { ask, by, answer }).ok()?;
        timeout_at(by, answered).await.ok()?.ok()
    }
}

async fn run_channel(options: AdminOptions, mut pending_requests: mpsc::Receiver<PendingRequest>) {
    while !pending_requests.is_closed() {
        if let Ok(Some(lines)) = timeout(HELLO_TIMEOUT, connect(&options)).await {
            serve_requests(&options, lines, &mut pending_requests).await;
        }
        sleep(RETRY_DELAY).await;
    }
}

/// Connects and sends `Hello`. Returns the connection if the expected node answers.
async fn connect(options: &AdminOptions) -> Option<Lines> {
    let stream = TcpStream::connect(options.address).await.ok()?;
    stream.set_nodelay(true).ok()?;
    let stream: Box<dyn Connection> = match &options.handshake {
        Some(Handshake(secure)) => secure(stream).await?,
        None => Box::new(stream),
    };
    let mut lines = Framed::new(stream, LinesCodec::new_with_max_length(LINE_BYTES_MAX));
    let token = options.token.clone();
    let ask = Ask::Hello { token, all_notes: options.all_notes };
    lines.send(to_line(&Request { number: 0, ask })).await.ok()?;
    loop {
        match parse(&lines.next().await?.ok()?)? {
            FromNode::Reply { number: 0, reply: Reply::Hello { node, .. } } => {
                return (node == options.node).then_some(lines);
            }
            FromNode::Reply { .. } => return None,
            other => report_event(options, other),
        }
    }
}

/// Sends requests and delivers replies until the connection breaks or the last handle is dropped.
async fn serve_requests(
    options: &AdminOptions,
    mut lines: Lines,
    pending_requests: &mut mpsc::Receiver<PendingRequest>,
) {
    let mut open: BTreeMap<u64, oneshot::Sender<Reply>> = BTreeMap::new();
    for number in 1.. {
        let pending = loop {
            tokio::select! {
                pending = pending_requests.recv() => match pending {
                    Some(pending) => break pending,
                    None => return,
                },
                line = lines.next() => {
                    let Some(Ok(line)) = line else { return };
                    match parse(&line) {
                        Some(FromNode::Reply { number, reply }) => {
                            if let Some(answer) = open.remove(&number) {
                                // Ignore an error: the caller may have stopped waiting.
                                let _ = answer.send(reply);
                            }
                        }
                        Some(other) => report_event(options, other),
                        None => return,
                    }
                }
            }
        };
        open.retain(|_, answer| !answer.is_closed());
        if pending.answer.is_closed() || pending.by <= Instant::now() {
            continue;
        }
        let line = to_line(&Request { number, ask: pending.ask });
        open.insert(number, pending.answer);
        if !matches!(timeout_at(pending.by, lines.send(line)).await, Ok(Ok(()))) {
            return;
        }
    }
}

fn report_event(options: &AdminOptions, from_node: FromNode) {
    let node = options.node;
    let event = match from_node {
        FromNode::Note { note } => DriverEvent::Note { node, note },
        FromNode::NotesDropped { count } => DriverEvent::NotesDropped { node, count },
        FromNode::Reply { .. } => return,
    };
    // Ignore an error: the receiver is dropped only when the run is over.
    let _ = options.driver_events.send(event);
}

fn parse(line: &str) -> Option<FromNode> {
    serde_json::from_str(line).ok()
}

fn to_line(request: &Request) -> String {
    serde_json::to_string(request).expect("invariant: a request is JSON")
}
