//! Connections of clients. The node sends a hello first; then clients send requests, and the node
//! answers them in any order.

use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::StreamExt as _;
use tokio::io::{AsyncWriteExt as _, ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_util::codec::FramedRead;

use crate::tls::{MaybeTls, Right, Security};
use crate::{Answer, ClientId, FRAME_BYTES_MAX, Response, decode_frame};

use super::accept::accept_each;
use super::framing;
use super::inbox::{ANSWERS_MAX, Input};

/// Maximum number of connected clients. Further connections are closed before the hello.
const CLIENTS_MAX: usize = 1_024;

/// Timeout for a write to a client that does not read its answers.
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);

/// Size in bytes up to which answers are collected before a write.
const WRITE_BUFFER_BYTES: usize = 64 * 1024;

/// Server for client connections.
#[derive(Debug)]
pub(super) struct Clients {
    security: Security,
    hello: Bytes,
    inbox: mpsc::Sender<Input>,
}

impl Clients {
    /// Creates a server that sends `hello` to every client and passes the requests to `inbox`.
    pub(super) fn new(security: Security, hello: Bytes, inbox: mpsc::Sender<Input>) -> Clients {
        Clients { security, hello, inbox }
    }

    /// Accepts connections until the node stops.
    pub(super) async fn run(self, listener: TcpListener) {
        let mut client = ClientId(0);
        let serve = |stream| {
            client.0 += 1;
            serve(client, stream, self.security.clone(), self.hello.clone(), self.inbox.clone())
        };
        accept_each(listener, "client", CLIENTS_MAX, serve).await;
    }
}

async fn serve(
    client: ClientId,
    stream: TcpStream,
    security: Security,
    hello: Bytes,
    inbox: mpsc::Sender<Input>,
) {
    // Ignore an error: without the option, messages only take longer.
    let _ = stream.set_nodelay(true);
    let (wire, right) = match timeout(WRITE_TIMEOUT, security.accept(stream)).await {
        Ok(Ok(accepted)) => accepted,
        Ok(Err(error)) => return tracing::debug!(%error, "refused a client"),
        Err(_) => return,
    };
    let (answers, answered) = mpsc::channel(ANSWERS_MAX);
    if inbox.send(Input::ClientOpened { client, answers }).await.is_err() {
        return;
    }
    let (read, write) = tokio::io::split(wire);
    tokio::select! {
        () = read_requests((client, right), read, &inbox) => {}
        () = write_answers(client, write, hello, answered) => {}
    }
    // Sending fails only if the node is stopping.
    let _ = inbox.send(Input::ClientClosed { client }).await;
}

async fn read_requests(
    (client, right): (ClientId, Right),
    read: ReadHalf<MaybeTls>,
    inbox: &mpsc::Sender<Input>,
) {
    let mut frames = FramedRead::new(read, framing::codec(FRAME_BYTES_MAX));
    while let Some(frame) = frames.next().await {
        let request = match frame {
            Ok(body) => decode_frame(&body),
            Err(error) => {
                tracing::debug!(client = client.0, %error, "a client's connection broke");
                return;
            }
        };
        let Some(request) = request else {
            tracing::warn!(client = client.0, "closed a connection for a malformed frame");
            return;
        };
        if inbox.send(Input::ClientAsks { client, right, request }).await.is_err() {
            return;
        }
    }
}

async fn write_answers(
    client: ClientId,
    mut write: WriteHalf<MaybeTls>,
    hello: Bytes,
    mut answered: mpsc::Receiver<Answer>,
) {
    let mut buffer = BytesMut::from(&hello[..]);
    loop {
        while !buffer.is_empty() {
            match timeout(WRITE_TIMEOUT, write.write_buf(&mut buffer)).await {
                Ok(Ok(written)) if written > 0 => {}
                _ => {
                    tracing::debug!(
                        client = client.0,
                        "closed the connection of a client that reads no answers"
                    );
                    return;
                }
            }
        }
        // With TLS, the last bytes may still be in a buffer.
        if !matches!(timeout(WRITE_TIMEOUT, write.flush()).await, Ok(Ok(()))) {
            return;
        }
        let Some(answer) = answered.recv().await else { return };
        encode(&answer, &mut buffer);
        while buffer.len() < WRITE_BUFFER_BYTES
            && let Ok(answer) = answered.try_recv()
        {
            encode(&answer, &mut buffer);
        }
    }
}

/// Encodes an answer. An answer that is too long for a frame is replaced by *unknown*.
fn encode(answer: &Answer, buffer: &mut BytesMut) {
    if !framing::encode(answer, FRAME_BYTES_MAX, buffer) {
        let unknown = Answer { id: answer.id, response: Response::Unknown };
        framing::encode(&unknown, FRAME_BYTES_MAX, buffer);
    }
}
