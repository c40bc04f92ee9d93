//! Address at which clients join a message network. Clients exchange the same lines as nodes.

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::sleep;

use super::Router;
use super::envelope::Envelope;
use super::line_splitter::{LINE_BYTES_MAX, Line, LineSplitter};

/// Maximum number of client connections. Further ones are closed at once.
const CONNECTIONS_MAX: usize = 4_096;

/// Delay after a failed `accept`, for example when no file descriptors are left.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(10);

/// Listening socket and its connections, until it is closed or dropped.
pub(crate) struct ClientPort {
    address: SocketAddr,
    accepting: JoinHandle<()>,
}

impl ClientPort {
    /// Starts to listen on a loopback port that the system chooses.
    pub(crate) async fn open(router: Arc<Router>) -> io::Result<ClientPort> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let address = listener.local_addr()?;
        Ok(ClientPort { address, accepting: tokio::spawn(accept(listener, router)) })
    }

    pub(crate) const fn address(&self) -> SocketAddr {
        self.address
    }

    pub(crate) fn close(&self) {
        self.accepting.abort();
    }
}

impl Drop for ClientPort {
    fn drop(&mut self) {
        self.close();
    }
}

async fn accept(listener: TcpListener, router: Arc<Router>) {
    // Dropping the set ends all connections.
    let mut connections = JoinSet::new();
    loop {
        while connections.try_join_next().is_some() {}
        match listener.accept().await {
            Ok((stream, _)) if connections.len() < CONNECTIONS_MAX => {
                connections.spawn(serve(stream, Arc::clone(&router)));
            }
            Ok(_) => {}
            Err(_) => sleep(ACCEPT_RETRY_DELAY).await,
        }
    }
}

/// Serves one connection. Several clients can share it, and each gets its answers on it.
async fn serve(stream: TcpStream, router: Arc<Router>) {
    let _ = stream.set_nodelay(true);
    let (reader, writer) = stream.into_split();
    let (answers, outbox) = mpsc::channel(1_024);
    let mut writing = JoinSet::new();
    writing.spawn(write(writer, outbox));
    let mut clients = BTreeMap::new();
    read(reader, &router, &mut clients, &answers, &mut writing).await;
    for (name, number) in clients {
        router.remove(&name, number);
    }
}

async fn read(
    mut reader: OwnedReadHalf,
    router: &Arc<Router>,
    clients: &mut BTreeMap<String, u64>,
    answers: &mpsc::Sender<Vec<u8>>,
    tasks: &mut JoinSet<()>,
) {
    let mut splitter = LineSplitter::new(LINE_BYTES_MAX);
    let mut buffer = vec![0; 16 * 1024];
    while let Ok(count @ 1..) = reader.read(&mut buffer).await {
        for line in splitter.take_in(&buffer[..count]) {
            let Line::Whole(line) = line else { return };
            let line = String::from_utf8_lossy(&line);
            let Ok(envelope) = Envelope::parse(&line) else { return };
            if !clients.contains_key(&*envelope.src) {
                let (number, mut inbox) = router.register(&envelope.src);
                clients.insert(envelope.src.to_string(), number);
                let answers = answers.clone();
                tasks.spawn(async move {
                    while let Some(line) = inbox.recv().await {
                        if answers.send(line).await.is_err() {
                            return;
                        }
                    }
                });
            }
            if router.send_from_client(&envelope).is_err() {
                return;
            }
        }
    }
}

async fn write(mut writer: OwnedWriteHalf, mut outbox: mpsc::Receiver<Vec<u8>>) {
    while let Some(line) = outbox.recv().await {
        if writer.write_all(&line).await.is_err() {
            return;
        }
    }
}
