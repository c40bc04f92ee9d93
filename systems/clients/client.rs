//! Client for Tribunal. `tribunal_client` has the loop and the deadline.
//!
//! After each change: `cargo build --target-dir _build`

#![allow(clippy::disallowed_methods, reason = "a client needs the clock and threads")]

mod tribunal_client;

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::time::Instant;

use serde_json::{Value, json};
use tribunal_client::{Client, Error, serve};

/// Connection to one node.
struct Registers(BufReader<TcpStream>);

impl Client for Registers {
    fn open(endpoint: &str, _message: &Value, by: Instant) -> Result<Registers, Error> {
        let stream = TcpStream::connect_timeout(&endpoint.parse()?, by - Instant::now())?;
        let mut client = Registers(BufReader::new(stream));
        // A fault may accept connections for a dead node, so wait for an answer of the node itself.
        client.request("GET /ready", "", by)?;
        Ok(client)
    }

    fn invoke(&mut self, f: &str, key: &Value, value: &Value, by: Instant) -> Result<Value, Error> {
        self.request("POST /", &json!({ "f": f, "key": key, "value": value }).to_string(), by)
    }
}

impl Registers {
    /// Sends a request and returns the body of the answer.
    fn request(&mut self, target: &str, body: &str, by: Instant) -> Result<Value, Error> {
        self.0.get_ref().set_read_timeout(Some(by - Instant::now()))?;
        let length = body.len();
        let request =
            format!("{target} HTTP/1.1\r\nHost: node\r\nContent-Length: {length}\r\n\r\n{body}");
        self.0.get_mut().write_all(request.as_bytes())?;
        let status = self.line()?;
        let mut length = 0;
        loop {
            let line = self.line()?.to_ascii_lowercase();
            if line.is_empty() {
                break;
            }
            if let Some(value) = line.strip_prefix("content-length:") {
                length = value.trim().parse()?;
            }
        }
        let mut body = vec![0; length];
        self.0.read_exact(&mut body)?;
        let body: Value = serde_json::from_slice(&body)?;
        match status.split(' ').nth(1) {
            Some("200") => Ok(body),
            // Only here does the server say that the operation did not happen and never will.
            Some("503") => Err(Error::Fail(body.to_string())),
            _ => Err(Error::Info(body.to_string())),
        }
    }

    fn line(&mut self) -> Result<String, Error> {
        let mut line = String::new();
        match self.0.read_line(&mut line)? {
            0 => Err(Error::Info("the server closed the connection".into())),
            _ => Ok(line.trim_end().to_owned()),
        }
    }
}

fn main() -> std::io::Result<()> {
    serve::<Registers>()
}
