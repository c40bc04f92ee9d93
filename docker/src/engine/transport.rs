//! Carries requests to the engine, each on a connection of its own, so none is sent twice.

use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::PathBuf;

use bollard::BollardRequest;
use bollard::errors::Error;
use hyper::Response;
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper::header::{HOST, HeaderValue};
use hyper_util::rt::TokioIo;
use tokio::net::{TcpStream, UnixStream};
use tokio_util::either::Either;

/// Socket on which an engine listens.
#[derive(Clone, Debug, PartialEq, Eq)]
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
        Ok(Transport::Tcp(addresses?.collect::<Vec<_>>()))
    }

    /// Waits for the head of the answer. The caller limits the time.
    pub(super) async fn send(
        self,
        mut request: BollardRequest,
    ) -> Result<Response<Incoming>, Error> {
        let socket = match &self {
            Transport::Unix(path) => Either::Left(UnixStream::connect(path).await?),
            Transport::Tcp(addresses) => Either::Right(TcpStream::connect(&addresses[..]).await?),
        };
        let (mut sender, connection) = http1::handshake(TokioIo::new(socket)).await?;
        // The task ends when the answer ends or is dropped. Its error also fails the answer.
        tokio::spawn(async { drop(connection.with_upgrades().await) });
        // Only requests to a proxy have the whole URL in their first line.
        if let Some(path) = request.uri().path_and_query() {
            *request.uri_mut() = path.clone().into();
        }
        request.headers_mut().insert(HOST, HeaderValue::from_static("localhost"));
        Ok(sender.send_request(request).await?)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::UnixListener;

    use super::*;

    #[test]
    fn an_address_may_lack_its_port_or_end_with_a_slash() {
        for (given, meant) in [("127.0.0.1", "127.0.0.1:80"), ("[::1]:2375/", "[::1]:2375")] {
            assert_eq!(
                Transport::tcp(given).unwrap(),
                Transport::Tcp(vec![meant.parse().unwrap()])
            );
        }
        assert!(Transport::tcp("localhost:port").is_err());
    }

    #[tokio::test]
    async fn an_abandoned_request_closes_its_connection() {
        const SENT: &[u8] = b"GET /wait?a=1 HTTP/1.1\r\nhost: localhost\r\n\r\n";
        for has_head in [false, true] {
            let folder = tempfile::tempdir().unwrap();
            let path = folder.path().join("socket");
            let listener = UnixListener::bind(&path).unwrap();
            let request = hyper::Request::get("http://localhost/wait?a=1");
            let request = request.body(bollard::body_full("".into())).unwrap();
            let answer = tokio::spawn(Transport::Unix(path).send(request));
            let served = async {
                let (mut engine, mut sent) = (listener.accept().await.unwrap().0, [0; SENT.len()]);
                engine.read_exact(&mut sent).await.unwrap();
                assert_eq!(sent, SENT);
                if has_head {
                    engine
                        .write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n")
                        .await
                        .unwrap();
                    assert_eq!(answer.await.unwrap().unwrap().status(), 200);
                } else {
                    answer.abort();
                }
                engine.read(&mut sent).await.unwrap()
            };
            assert_eq!(tokio::time::timeout(Duration::from_secs(20), served).await, Ok(0));
        }
    }
}
