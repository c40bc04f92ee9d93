//! Checks whether the processes of a node are ready.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tribunal_cluster::private_network::{self, Dialler};
use tribunal_cluster::{BoxFuture, Probe, ReadyQuestion};

use super::description::Ready;
use super::template::Values;
use crate::http;

/// Time limit for one question.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

/// Time for which a process without a sign must run. One that refuses its settings has then failed
/// to start, and has not crashed.
const SETTLING_TIME: Duration = Duration::from_secs(1);

/// Maximum number of bytes that are read from an answer.
const ANSWER_BYTES_MAX: u64 = 64 << 10;

/// Probe for a process of the node to which `values` belong.
pub(super) fn probe(ready: &Ready, values: &Values<'_>) -> Probe {
    match ready {
        Ready::ClientPort => Probe::ClientPort,
        Ready::Started => Probe::Question(ReadyQuestion(Arc::new(|| Box::pin(has_settled())))),
        Ready::Line(line) => Probe::Line(line.clone()),
        Ready::Printed(text) => Probe::printed(text),
        // The cluster gets the command with the steps.
        Ready::Command(_) => question(|| Box::pin(std::future::ready(true))),
        Ready::Tcp(address) => {
            let address = address.fill(values);
            question(move || Box::pin(accepts(address.clone())))
        }
        Ready::Ask { address, line, contains } => {
            let (address, line, contains) = (address.fill(values), line.clone(), contains.clone());
            question(move || Box::pin(answers(address.clone(), line.clone(), contains.clone())))
        }
        Ready::Http { url, contains } => {
            let (url, contains) = (url.fill(values), contains.clone());
            question(move || Box::pin(serves(url.clone(), contains.clone())))
        }
    }
}

fn question(ask: impl Fn() -> BoxFuture<'static, bool> + Send + Sync + 'static) -> Probe {
    let bounded = move || -> BoxFuture<'static, bool> {
        let asked = timeout(ANSWER_TIMEOUT, ask());
        Box::pin(async move { asked.await.unwrap_or(false) })
    };
    Probe::Question(ReadyQuestion(Arc::new(bounded)))
}

async fn connect(address: &str) -> std::io::Result<TcpStream> {
    match address.parse() {
        Ok(address) => private_network::connect(Dialler::Controller, address).await,
        Err(_) => TcpStream::connect(address).await,
    }
}

async fn has_settled() -> bool {
    tokio::time::sleep(SETTLING_TIME).await;
    true
}

async fn accepts(address: String) -> bool {
    connect(&address).await.is_ok()
}

/// Sends a line and returns whether the answer contains a text. Reads only until the text has
/// arrived, because the server may keep the connection open.
async fn answers(address: String, line: String, contains: String) -> bool {
    let exchange = async {
        let mut stream = connect(&address).await?;
        stream.write_all(format!("{line}\n").as_bytes()).await?;
        let (mut stream, mut answer) = (stream.take(ANSWER_BYTES_MAX), Vec::new());
        loop {
            let count = stream.read_buf(&mut answer).await?;
            let is_found = String::from_utf8_lossy(&answer).contains(&contains);
            if is_found || count == 0 {
                return Ok::<_, std::io::Error>(is_found);
            }
        }
    };
    exchange.await.unwrap_or(false)
}

/// Whether a URL answers with status 200 and a body that contains a text.
async fn serves(url: String, contains: String) -> bool {
    let Some(rest) = url.strip_prefix("http://") else { return false };
    let (address, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let Ok(address) = address.parse::<SocketAddr>() else { return false };
    let path = if path.is_empty() { "/" } else { path };
    let Ok(mut connection) = http::Connection::open_as(Dialler::Controller, address).await else {
        return false;
    };
    let answer = connection.request("GET", path, b"").await;
    answer.is_ok_and(|(status, body)| {
        status == 200 && String::from_utf8_lossy(&body).contains(&contains)
    })
}
