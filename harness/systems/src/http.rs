//! HTTP/1.1 over one connection, for readiness checks and for etcd's JSON gateway.

use std::io::{Error, ErrorKind};
use std::net::SocketAddr;

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

/// Maximum number of bytes of a header line, and of all header lines together.
const HEADER_BYTES_MAX: usize = 16 << 10;
/// Maximum number of bytes of a body.
const BODY_BYTES_MAX: usize = 4 << 20;

/// Connection to a server. A broken connection is not opened again.
pub(crate) struct Connection {
    stream: BufReader<TcpStream>,
    host: SocketAddr,
}

impl Connection {
    /// Connects to a server.
    ///
    /// # Errors
    /// If the server does not accept the connection.
    pub(crate) async fn open(address: SocketAddr) -> std::io::Result<Connection> {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        Ok(Connection { stream: BufReader::new(stream), host: address })
    }

    /// Sends a request and returns status and body of the answer.
    ///
    /// # Errors
    /// If the connection breaks, or the answer is not HTTP. The connection must then be dropped.
    pub(crate) async fn request(
        &mut self,
        method: &str,
        path: &str,
        body: &[u8],
    ) -> std::io::Result<(u16, Vec<u8>)> {
        let head = format!(
            "{method} {path} HTTP/1.1\r\nHost: {}\r\nContent-Type: application/json\r\n\
             Content-Length: {}\r\n\r\n",
            self.host,
            body.len()
        );
        let request = [head.as_bytes(), body].concat();
        self.stream.get_mut().write_all(&request).await?;
        let status = self.line().await?;
        let status = status.split(' ').nth(1).and_then(|code| code.parse().ok());
        let status = status.ok_or_else(|| invalid("the first line has no status"))?;
        let (mut length, mut is_chunked, mut bytes) = (None, false, 0);
        loop {
            let line = self.line().await?;
            bytes += line.len();
            if line.is_empty() {
                break;
            }
            if bytes > HEADER_BYTES_MAX {
                return Err(invalid("the header is too long"));
            }
            let (name, value) = line.split_once(':').unwrap_or((&line, ""));
            match name.to_ascii_lowercase().as_str() {
                "content-length" => length = value.trim().parse().ok(),
                "transfer-encoding" => is_chunked = value.trim().eq_ignore_ascii_case("chunked"),
                _ => {}
            }
        }
        let body = match (is_chunked, length) {
            (true, _) => self.chunks().await?,
            (false, Some(length)) => self.exactly(length).await?,
            (false, None) => self.rest().await?,
        };
        Ok((status, body))
    }

    async fn line(&mut self) -> std::io::Result<String> {
        let mut line = Vec::new();
        let limit = HEADER_BYTES_MAX as u64;
        (&mut self.stream).take(limit).read_until(b'\n', &mut line).await?;
        if line.pop() != Some(b'\n') {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        if line.last() == Some(&b'\r') {
            line.pop();
        }
        String::from_utf8(line).map_err(|_| invalid("the header is not text"))
    }

    async fn exactly(&mut self, length: usize) -> std::io::Result<Vec<u8>> {
        if length > BODY_BYTES_MAX {
            return Err(invalid("the body is too long"));
        }
        let mut body = vec![0; length];
        self.stream.read_exact(&mut body).await?;
        Ok(body)
    }

    async fn rest(&mut self) -> std::io::Result<Vec<u8>> {
        let mut body = Vec::new();
        (&mut self.stream).take(BODY_BYTES_MAX as u64).read_to_end(&mut body).await?;
        Ok(body)
    }

    async fn chunks(&mut self) -> std::io::Result<Vec<u8>> {
        let mut body = Vec::new();
        loop {
            let line = self.line().await?;
            let size = line.split(';').next().unwrap_or_default().trim();
            let size =
                usize::from_str_radix(size, 16).map_err(|_| invalid("a chunk has no size"))?;
            if body.len().saturating_add(size) > BODY_BYTES_MAX {
                return Err(invalid("the body is too long"));
            }
            if size == 0 {
                // Trailers end with an empty line.
                while !self.line().await?.is_empty() {}
                return Ok(body);
            }
            body.extend(self.exactly(size).await?);
            self.line().await?;
        }
    }
}

fn invalid(what: &str) -> Error {
    Error::new(ErrorKind::InvalidData, format!("no valid HTTP answer: {what}"))
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    /// Result of a request that a server answers with `answer`.
    fn answered(answer: &'static str) -> std::io::Result<(u16, Vec<u8>)> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let address = listener.local_addr().unwrap();
            let server = async {
                let (mut stream, _) = listener.accept().await.unwrap();
                let mut request = vec![0; 1024];
                let count = stream.read(&mut request).await.unwrap();
                stream.write_all(answer.as_bytes()).await.unwrap();
                String::from_utf8_lossy(&request[..count]).into_owned()
            };
            let client =
                async { Connection::open(address).await?.request("POST", "/a", b"{}").await };
            let (request, result) = tokio::join!(server, client);
            assert!(request.starts_with("POST /a HTTP/1.1\r\n"), "{request}");
            assert!(request.ends_with("\r\n\r\n{}"), "{request}");
            result
        })
    }

    #[test]
    fn bodies_of_all_kinds_are_read() {
        let ok = |answer| answered(answer).unwrap();
        let body = b"abc".to_vec();
        assert_eq!(ok("HTTP/1.1 200 OK\r\ncontent-length: 3\r\n\r\nabc"), (200, body.clone()));
        assert_eq!(ok("HTTP/1.0 503 No\r\n\r\nabc"), (503, body.clone()));
        let chunked =
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n1;x\r\nc\r\n0\r\n\r\n";
        assert_eq!(ok(chunked), (200, body));
    }

    #[test]
    fn an_answer_that_is_not_http_is_an_error() {
        for answer in ["", "hello\r\n", "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nabc"] {
            assert!(answered(answer).is_err(), "{answer}");
        }
        assert!(answered("HTTP/1.1 200 OK\r\nContent-Length: 99999999999\r\n\r\n").is_err());
    }

    #[test]
    fn mutated_answers_give_a_body_or_an_error() {
        let examples = [
            "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 3\r\n\r\nabc",
            "HTTP/1.0 503 No\r\n\r\nabc",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n1;x\r\nc\r\n0\r\n\r\n",
        ];
        let server = crate::mock_server::MockServer::new();
        crate::mutator::mutate(&examples, 500, |bytes| {
            let ask = async |at| Connection::open(at).await?.request("GET", "/", b"").await;
            server.sends(bytes, ask).inspect(|(_, body)| assert!(body.len() < bytes.len())).is_ok()
        });
    }
}
