//! Connections of the server, with their limits.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;

use super::answers::{Answers, Refusal};
use super::body::Body;
use super::guard;

/// Maximum number of open connections. Further ones wait in the kernel's queue.
const CONNECTIONS_MAX: usize = 64;
/// Maximum size of the request line and the headers together, in bytes. Browsers send the cookies
/// of all other servers on this host too.
const HEAD_BYTES_MAX: usize = 32 << 10;
/// Maximum number of bytes that a connection buffers.
const BUFFER_BYTES_MAX: usize = 128 << 10;
/// Time in which a client must send its request.
const HEAD_TIMEOUT: Duration = Duration::from_secs(10);
/// Time after which a connection is closed, also if the client has not read the whole answer.
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(300);
/// Wait after a failed `accept`, which would fail again at once if descriptors are lacking.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);

/// Answers connections until the future is dropped.
pub(super) async fn accept(listener: TcpListener, answers: Answers) -> Infallible {
    let (answers, free) = (Arc::new(answers), Arc::new(Semaphore::new(CONNECTIONS_MAX)));
    loop {
        let permit = Arc::clone(&free).acquire_owned().await;
        let Ok((stream, _)) = listener.accept().await else {
            tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
            continue;
        };
        let answers = Arc::clone(&answers);
        tokio::spawn(async move {
            let _permit = permit;
            // An error or a timeout concerns only this client, who sees the connection close.
            let _ = tokio::time::timeout(CONNECTION_TIMEOUT, converse(stream, answers)).await;
        });
    }
}

/// Answers the one request of a connection. Without keep-alive, idle browsers hold no connection.
async fn converse(stream: TcpStream, answers: Arc<Answers>) -> hyper::Result<()> {
    let service = service_fn(move |request| respond(request, Arc::clone(&answers)));
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(HEAD_TIMEOUT)
        .max_header_size(HEAD_BYTES_MAX)
        .max_buf_size(BUFFER_BYTES_MAX)
        .keep_alive(false)
        .half_close(true)
        .serve_connection(TokioIo::new(stream), service);
    connection.await
}

async fn respond(
    request: Request<Incoming>,
    answers: Arc<Answers>,
) -> Result<Response<Body>, Infallible> {
    let (head, _) = request.into_parts();
    let answer = move || guard::check(&head).and_then(|()| answers.answer(&head.uri));
    let answer = spawn_blocking(answer).await.unwrap_or_else(|_| {
        let sentence = "This is a bug in tribunal; please report it with the server's output";
        Err(Refusal::new(StatusCode::INTERNAL_SERVER_ERROR, sentence))
    });
    Ok(guard::with_security_headers(answer.unwrap_or_else(Refusal::into_response)))
}
