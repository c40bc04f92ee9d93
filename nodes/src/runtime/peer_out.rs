//! Outgoing connection to one peer, with a bounded queue of messages.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, ReadHalf, WriteHalf};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};
use tribunal_history::NodeId;

use crate::Config;
use crate::erased::AnyMessage;
use crate::tls::{MaybeTls, Security};

use super::framing::{self, PEER_FRAME_BYTES_MAX};

/// Maximum number of waiting messages for one peer; further messages are dropped.
const QUEUE_MAX: usize = 1_024;

/// Size in bytes up to which messages are encoded before the connection accepts them.
const WRITE_BUFFER_BYTES: usize = 256 * 1024;

/// First delay before another connection attempt. It doubles up to the shortest election timeout.
const RETRY_DELAY_MIN: Duration = Duration::from_millis(50);

/// Message for a peer. It is encoded only when the connection has room, because waiting messages
/// share their log entries.
pub(super) trait Framed {
    fn frame(&self) -> Vec<u8>;
}

impl Framed for AnyMessage {
    fn frame(&self) -> Vec<u8> {
        AnyMessage::frame(self)
    }
}

/// Queue into which the driver puts messages for a peer.
#[derive(Debug)]
pub(super) struct PeerQueue<M> {
    queue: mpsc::Sender<M>,
    dropped: Arc<AtomicU64>,
}

impl<M> PeerQueue<M> {
    /// Queues a message. Drops and counts it if the queue is full.
    pub(super) fn send(&self, message: M) {
        if self.queue.try_send(message).is_err() {
            self.dropped.fetch_add(1, Ordering::Relaxed);
        }
    }
}

/// Task that keeps a connection to a peer open.
#[derive(Debug)]
pub(super) struct PeerOut<M> {
    to: NodeId,
    address: SocketAddr,
    security: Security,
    hello: Bytes,
    /// Longest delay between connection attempts: the shortest election timeout.
    retry_delay_max: Duration,
    /// Timeout for connecting and for each write: the longest election timeout.
    write_timeout: Duration,
    queue: mpsc::Receiver<M>,
    dropped: Arc<AtomicU64>,
}

/// Reason why a connection ended.
enum Ended {
    /// The node is stopping.
    Stopping,
    /// The connection failed or timed out.
    Lost(io::Error),
}

impl<M: Framed> PeerOut<M> {
    /// Creates the queue to a peer and the task that sends its messages. `hello` is the first frame
    /// of every connection.
    pub(super) fn new(
        (to, address): (NodeId, SocketAddr),
        security: Security,
        hello: Bytes,
        config: &Config,
    ) -> (PeerQueue<M>, PeerOut<M>) {
        let (sender, queue) = mpsc::channel(QUEUE_MAX);
        let dropped = Arc::new(AtomicU64::new(0));
        let retry_delay_max = config.election_min.to_duration().max(RETRY_DELAY_MIN);
        let write_timeout = config.election_max.to_duration().max(retry_delay_max);
        let out = PeerOut {
            to,
            address,
            security,
            hello,
            retry_delay_max,
            write_timeout,
            queue,
            dropped: Arc::clone(&dropped),
        };
        (PeerQueue { queue: sender, dropped }, out)
    }

    /// Sends the queued messages, and reconnects after errors, until the driver drops the queue.
    pub(super) async fn run(mut self) {
        let mut retry_delay = RETRY_DELAY_MIN;
        let mut first = true;
        loop {
            let started = Instant::now();
            let error = match self.connect().await {
                Ok(stream) => {
                    // Messages queued while a connection was lost are outdated, and the core sends
                    // them again if necessary. Before the first connection they are kept, so that
                    // the first messages after the start of a cluster arrive.
                    if !std::mem::take(&mut first) {
                        self.discard_queue();
                    }
                    match self.serve(stream).await {
                        Ended::Stopping => return,
                        Ended::Lost(error) => error,
                    }
                }
                Err(error) => error,
            };
            let dropped = self.dropped.swap(0, Ordering::Relaxed);
            tracing::debug!(to = %self.to, %error, dropped, "lost or could not open the connection to a peer");
            if started.elapsed() > self.retry_delay_max {
                retry_delay = RETRY_DELAY_MIN;
            }
            sleep(retry_delay).await;
            if self.queue.is_closed() {
                return;
            }
            retry_delay = (retry_delay * 2).min(self.retry_delay_max);
        }
    }

    async fn connect(&self) -> io::Result<MaybeTls> {
        let stream = timeout(self.write_timeout, TcpStream::connect(self.address))
            .await
            .map_err(|_| io::Error::from(io::ErrorKind::TimedOut))??;
        stream.set_nodelay(true)?;
        limit_unacknowledged(&stream, self.write_timeout);
        timeout(self.write_timeout, self.security.connect(stream))
            .await
            .map_err(|_| io::Error::from(io::ErrorKind::TimedOut))?
    }

    fn discard_queue(&mut self) {
        // Removes at most the current number of messages, because the driver may add new ones
        // meanwhile.
        for _ in 0..self.queue.len() {
            if self.queue.try_recv().is_ok() {
                self.dropped.fetch_add(1, Ordering::Relaxed);
            }
        }
    }

    async fn serve(&mut self, wire: MaybeTls) -> Ended {
        let (mut read, mut write) = tokio::io::split(wire);
        let mut buffer = BytesMut::from(&self.hello[..]);
        loop {
            while buffer.len() < WRITE_BUFFER_BYTES
                && let Ok(message) = self.queue.try_recv()
            {
                self.encode(&message, &mut buffer);
            }
            if buffer.is_empty() {
                tokio::select! {
                    message = self.queue.recv() => match message {
                        Some(message) => self.encode(&message, &mut buffer),
                        None => return Ended::Stopping,
                    },
                    error = wait_for_close(&mut read) => return Ended::Lost(error),
                }
            } else if let Err(error) = self.write_some(&mut read, &mut write, &mut buffer).await {
                return Ended::Lost(error);
            }
        }
    }

    /// Writes as much as the connection accepts. Fails if it accepts nothing within
    /// `write_timeout`.
    async fn write_some(
        &self,
        read: &mut ReadHalf<MaybeTls>,
        write: &mut WriteHalf<MaybeTls>,
        buffer: &mut BytesMut,
    ) -> io::Result<()> {
        // With TLS, the written bytes may still be in a buffer.
        let write_and_flush = async {
            let written = write.write_buf(buffer).await?;
            write.flush().await.map(|()| written)
        };
        tokio::select! {
            written = timeout(self.write_timeout, write_and_flush) => match written {
                Ok(Ok(0)) => Err(io::ErrorKind::WriteZero.into()),
                Ok(written) => written.map(drop),
                Err(_) => Err(io::ErrorKind::TimedOut.into()),
            },
            error = wait_for_close(read) => Err(error),
        }
    }

    fn encode(&self, message: &M, buffer: &mut BytesMut) {
        if !framing::append(&message.frame(), PEER_FRAME_BYTES_MAX, buffer) {
            self.dropped.fetch_add(1, Ordering::Relaxed);
            tracing::warn!(to = %self.to, "dropped a message too long for a frame");
        }
    }
}

/// Waits until the connection ends, and returns the reason. A peer never sends data on this
/// connection, so any data is an error.
async fn wait_for_close(read: &mut ReadHalf<MaybeTls>) -> io::Error {
    match read.read(&mut [0; 1]).await {
        Ok(0) => io::ErrorKind::UnexpectedEof.into(),
        Ok(_) => io::ErrorKind::InvalidData.into(),
        Err(error) => error,
    }
}

/// Makes the kernel close a connection if sent data is not acknowledged within `write_timeout`.
/// Systems other than Linux use their default timeout.
fn limit_unacknowledged(stream: &TcpStream, write_timeout: Duration) {
    #[cfg(target_os = "linux")]
    {
        let millis = u32::try_from(write_timeout.as_millis()).unwrap_or(u32::MAX);
        let option = nix::sys::socket::sockopt::TcpUserTimeout;
        if let Err(error) = nix::sys::socket::setsockopt(stream, option, &millis) {
            tracing::debug!(%error, "cannot set the timeout for unacknowledged data");
        }
    }
    #[cfg(not(target_os = "linux"))]
    let _ = (stream, write_timeout);
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    const TEST_TIMEOUT: Duration = Duration::from_secs(20);

    impl<M: serde::Serialize> Framed for M {
        fn frame(&self) -> Vec<u8> {
            crate::encode_frame(self)
        }
    }

    fn config() -> Config {
        let mut config = Config::new(NodeId::all(2).collect());
        config.election_min = tribunal_history::Nanos::from_millis(60);
        config.election_max = tribunal_history::Nanos::from_millis(120);
        config
    }

    fn run(test: impl Future<Output = ()>) {
        let builder = tokio::runtime::Builder::new_current_thread().enable_all().build();
        builder.unwrap().block_on(test);
    }

    #[test]
    fn a_stalled_connection_is_replaced() {
        run(async {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let peer = (NodeId(2), listener.local_addr().unwrap());
            let (queue, task) =
                PeerOut::new(peer, Security::default(), Bytes::from_static(b"hi"), &config());
            for _ in 0..QUEUE_MAX {
                queue.send(vec![7_u8; 64 * 1024]);
            }
            let task = tokio::spawn(task.run());
            // This connection stays open but is never read.
            let _first = listener.accept().await.unwrap();
            let (mut second, _) = timeout(TEST_TIMEOUT, listener.accept()).await.unwrap().unwrap();
            let mut hello = [0; 2];
            second.read_exact(&mut hello).await.unwrap();
            assert_eq!(&hello, b"hi");
            drop(queue);
            task.abort();
        });
    }

    #[test]
    fn a_full_queue_drops_and_counts() {
        let peer = (NodeId(2), SocketAddr::from(([127, 0, 0, 1], 9)));
        let (queue, task) = PeerOut::new(peer, Security::default(), Bytes::new(), &config());
        for number in 0..QUEUE_MAX as u64 + 3 {
            queue.send(number);
        }
        assert_eq!(task.dropped.load(Ordering::Relaxed), 3);
    }

    #[test]
    fn the_task_ends_when_its_queue_is_dropped() {
        run(async {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let peer = (NodeId(2), listener.local_addr().unwrap());
            drop(listener);
            let (queue, task) =
                PeerOut::<u64>::new(peer, Security::default(), Bytes::new(), &config());
            drop(queue);
            timeout(TEST_TIMEOUT, task.run()).await.unwrap();
        });
    }
}
