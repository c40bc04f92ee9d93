//! Transport for `bollard`, whose own transports read answers of any size into memory.

use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::PathBuf;
use std::pin::Pin;
use std::task::{Context, Poll};

use bollard::errors::Error;
use bollard::{BollardRequest, ClientVersion};
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper::header::{CONTENT_TYPE, HOST, HeaderValue, UPGRADE};
use hyper::http::uri::PathAndQuery;
use hyper::{Response, StatusCode};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf, Take};
use tokio::net::{TcpStream, UnixStream};

/// Largest size of an answer, with its head.
const ANSWER_BYTES_MAX: u64 = 64 << 20;

/// API of Docker 20.10, which `bollard` writes into each path.
pub(super) const OLDEST_VERSION: ClientVersion =
    ClientVersion { major_version: 1, minor_version: 41 };

/// Socket on which an engine listens.
#[derive(Clone, Debug)]
pub(super) enum Transport {
    Unix(PathBuf),
    /// The addresses are tried in order.
    Tcp(Vec<SocketAddr>),
}

impl Transport {
    /// Resolves `host:port`, or `host` with the port of HTTP.
    pub(super) fn tcp(address: &str) -> io::Result<Transport> {
        let addresses = match address.contains(':') {
            true => address.trim_end_matches('/').to_socket_addrs(),
            false => (address, 80).to_socket_addrs(),
        };
        Ok(Transport::Tcp(addresses?.collect()))
    }

    /// Sends a request on a new connection, and waits for the head of the answer. The caller limits
    /// the time.
    pub(super) async fn send(self, request: BollardRequest) -> Result<Response<Incoming>, Error> {
        match self {
            Transport::Unix(path) => exchange(UnixStream::connect(path).await?, request).await,
            Transport::Tcp(all) => exchange(TcpStream::connect(&all[..]).await?, request).await,
        }
    }
}

async fn exchange(
    socket: impl AsyncRead + AsyncWrite + Send + 'static,
    mut request: BollardRequest,
) -> Result<Response<Incoming>, Error> {
    // An upgraded connection streams the output of a program for as long as that runs.
    let limit = if request.headers().contains_key(UPGRADE) { u64::MAX } else { ANSWER_BYTES_MAX };
    // The limit is on the socket, because the library accepts no other body than `Incoming`.
    let (reader, writer) = tokio::io::split(socket);
    let socket = tokio::io::join(LimitedReader(reader.take(limit)), writer);
    let (mut sender, connection) = http1::handshake(TokioIo::new(socket)).await?;
    // The task ends when the answer ends or is dropped. Its error also fails the answer.
    tokio::spawn(connection.with_upgrades());
    // Only requests to a proxy have the whole URL in their first line. No version of the API suits
    // all engines, and without one each answers in its own.
    if let Some(path) = request.uri().path_and_query().map(PathAndQuery::as_str) {
        let path = path.strip_prefix(&format!("/v{OLDEST_VERSION}")).unwrap_or(path);
        *request.uri_mut() = path.parse()?;
    }
    request.headers_mut().insert(HOST, HeaderValue::from_static("localhost"));
    let is_log = request.uri().path().ends_with("/logs");
    let mut answer = sender.send_request(request).await?;
    // Our containers have no terminal, so their output has frames. Old engines do not say so, and
    // `bollard` would then inspect the container, which fails for some of Podman's states.
    if answer.status() == StatusCode::SWITCHING_PROTOCOLS || is_log && answer.status().is_success()
    {
        let framed = HeaderValue::from_static("application/vnd.docker.multiplexed-stream");
        answer.headers_mut().insert(CONTENT_TYPE, framed);
    }
    Ok(answer)
}

/// Reader that fails at its limit, where [`Take`] alone would report the end of the answer.
struct LimitedReader<R>(Take<R>);

impl<R: AsyncRead + Unpin> AsyncRead for LimitedReader<R> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.0.limit() == 0 {
            let message = format!("the answer is longer than {} MiB", ANSWER_BYTES_MAX >> 20);
            return Poll::Ready(Err(io::Error::other(message)));
        }
        Pin::new(&mut self.0).poll_read(context, buffer)
    }
}

#[cfg(test)]
mod tests {
    use futures_util::TryStreamExt;

    use super::ANSWER_BYTES_MAX;
    use crate::engine::{error_text, fake};

    #[tokio::test]
    async fn an_answer_that_is_too_long_is_refused() {
        let body: &str = (" ".repeat(ANSWER_BYTES_MAX as usize) + "{}").leak();
        for status in [200, 500] {
            let (engine, _) = fake::connected(vec![("GET /info", status, body)]).await;
            let text = error_text(&engine.info().await.unwrap_err());
            assert!(text.ends_with("the answer is longer than 64 MiB"), "{text}");
        }
    }

    #[tokio::test]
    async fn the_output_of_a_container_may_be_longer() {
        // The head of a frame with 1 MiB of standard output.
        let frame = "\x01\0\0\0\0\x10\0\0".to_owned() + &" ".repeat(1 << 20);
        let body = frame.repeat(65).leak();
        let (engine, _) = fake::connected(vec![("POST /containers/a/attach", 101, body)]).await;
        let output = engine.docker().attach_container("a", None).await.unwrap().output;
        let bytes = output.try_fold(0, |sum, it| async move { Ok(sum + it.into_bytes().len()) });
        assert_eq!(bytes.await.unwrap(), 65 << 20);
    }
}
