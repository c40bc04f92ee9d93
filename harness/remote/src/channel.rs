//! Many streams of bytes over one pair of pipes.
//!
//! Each stream has its own window, so one that nobody reads delays no other. Both ends send a
//! heartbeat, and end the channel when they hear nothing for [`LEASE`].

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::io::{
    AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader, DuplexStream, duplex, split,
};
use tokio::sync::{Semaphore, mpsc};
use tokio::time::{sleep, timeout};

/// Silence after which the other end counts as gone. An agent then has three seconds to heal.
pub(crate) const LEASE: Duration = Duration::from_secs(12);
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);
const FRAME_BYTES_MAX: usize = 16 << 10;
/// Number of frames of one stream that may be under way.
const WINDOW: usize = 32;
/// Number of frames that one [`CREDIT`] acknowledges.
const CREDIT_FRAMES: usize = WINDOW / 2;

// Kinds of frames.
const OPEN: u8 = 0;
/// Bytes of a stream. A frame without bytes ends this direction.
const DATA: u8 = 1;
const CREDIT: u8 = 2;
/// The receiver has dropped the stream.
const UNWANTED: u8 = 3;
const HEARTBEAT: u8 = 4;

/// One stream. The other end reads its end when it is shut down or dropped, or the channel ends.
pub(crate) type Stream = DuplexStream;
pub(crate) type Reader = Box<dyn AsyncRead + Send + Unpin>;
pub(crate) type Writer = Box<dyn AsyncWrite + Send + Unpin>;
/// Frames to send. The windows bound their number.
pub(crate) type Outbox = mpsc::UnboundedReceiver<Vec<u8>>;

/// One end of a channel. Only the controller opens streams.
pub(crate) struct Channel {
    frames: mpsc::UnboundedSender<Vec<u8>>,
    streams: Mutex<BTreeMap<u32, Port>>,
    last_id: AtomicU32,
}

struct Port {
    received: mpsc::Sender<Vec<u8>>,
    window: Arc<Semaphore>,
}

impl Drop for Port {
    fn drop(&mut self) {
        self.window.close();
    }
}

impl Channel {
    pub(crate) fn new() -> (Arc<Channel>, Outbox) {
        let (frames, outbox) = mpsc::unbounded_channel();
        (Arc::new(Channel { frames, streams: Mutex::default(), last_id: 0.into() }), outbox)
    }

    /// Opens a stream without waiting for the other end, which gets `request` with it.
    pub(crate) fn open(self: &Arc<Self>, request: &[u8]) -> Stream {
        let id = self.last_id.fetch_add(1, Ordering::Relaxed);
        let stream = self.attach(id);
        if request.len() > FRAME_BYTES_MAX || !self.send(id, OPEN, request) {
            self.streams().remove(&id);
        }
        stream
    }

    /// Carries frames until the channel ends, and returns the reason. `accept` gets the streams
    /// that the other end opens.
    pub(crate) async fn run(
        self: &Arc<Self>,
        (reader, mut writer): (Reader, Writer),
        mut outbox: Outbox,
        accept: &(dyn Fn(&[u8], Stream) + Sync),
    ) -> String {
        let write = async {
            while let Some(mut bytes) = outbox.recv().await {
                while bytes.len() < FRAME_BYTES_MAX
                    && let Ok(more) = outbox.try_recv()
                {
                    bytes.extend(more);
                }
                if writer.write_all(&bytes).await.is_err() {
                    break;
                }
            }
            // The reader still gets what was sent before the end.
            std::future::pending().await
        };
        let beat = async {
            loop {
                self.send(0, HEARTBEAT, &[]);
                sleep(HEARTBEAT_INTERVAL).await;
            }
        };
        let reason = tokio::select! {
            reason = self.read(reader, accept) => reason,
            never = write => never,
            never = beat => never,
        };
        drop(outbox);
        self.end_streams();
        reason
    }

    /// Ends all streams. Call it after dropping the future of [`Channel::run`].
    pub(crate) fn end_streams(&self) {
        self.streams().clear();
    }

    async fn read(
        self: &Arc<Self>,
        from: Reader,
        accept: &(dyn Fn(&[u8], Stream) + Sync),
    ) -> String {
        const GARBLED: &str = "something else wrote to the connection";
        let mut from = BufReader::with_capacity(4 * FRAME_BYTES_MAX, from);
        loop {
            let frame = async {
                let (id, kind) = (from.read_u32().await?, from.read_u8().await?);
                let mut bytes = vec![0; from.read_u16().await?.into()];
                from.read_exact(&mut bytes).await.map(|_| (id, kind, bytes))
            };
            let (id, kind, bytes) = match timeout(LEASE, frame).await {
                Ok(Ok(frame)) => frame,
                Ok(Err(_)) => return "the connection has ended".into(),
                Err(_) => return format!("the connection was silent for {} s", LEASE.as_secs()),
            };
            if kind == OPEN {
                accept(&bytes, self.attach(id));
                continue;
            }
            match (kind, self.streams().get(&id)) {
                (DATA, Some(port)) if port.received.capacity() == 0 => return GARBLED.into(),
                (DATA, Some(port)) => drop(port.received.try_send(bytes)),
                (CREDIT, Some(port)) => port.window.add_permits(CREDIT_FRAMES),
                (UNWANTED, Some(port)) => port.window.close(),
                (..=HEARTBEAT, _) => {}
                _ => return GARBLED.into(),
            }
        }
    }

    fn attach(self: &Arc<Self>, id: u32) -> Stream {
        let (stream, ours) = duplex(4 * FRAME_BYTES_MAX);
        let (received, mut inbox) = mpsc::channel::<Vec<u8>>(WINDOW + 1);
        let (window, channel) = (Arc::new(Semaphore::new(WINDOW)), Arc::clone(self));
        self.streams().insert(id, Port { received, window: Arc::clone(&window) });
        tokio::spawn(async move {
            let (mut from, mut to) = split(ours);
            let send = async {
                let mut bytes = vec![0; FRAME_BYTES_MAX];
                while let Ok(count @ 1..) = from.read(&mut bytes).await
                    && let Ok(permit) = window.acquire().await
                {
                    permit.forget();
                    channel.send(id, DATA, &bytes[..count]);
                }
                channel.send(id, DATA, &[]);
            };
            let receive = async {
                let mut count = 0_usize;
                while let Some(bytes) = inbox.recv().await.filter(|bytes| !bytes.is_empty()) {
                    if to.write_all(&bytes).await.is_err() {
                        channel.send(id, UNWANTED, &[]);
                        break;
                    }
                    count += 1;
                    if count.is_multiple_of(CREDIT_FRAMES) {
                        channel.send(id, CREDIT, &[]);
                    }
                }
                let _ = to.shutdown().await;
            };
            tokio::join!(send, receive);
            channel.streams().remove(&id);
        });
        stream
    }

    /// Queues a frame. Returns false if the channel has ended.
    fn send(&self, id: u32, kind: u8, bytes: &[u8]) -> bool {
        let length = (bytes.len() as u16).to_be_bytes();
        self.frames.send([&id.to_be_bytes()[..], &[kind], &length, bytes].concat()).is_ok()
    }

    fn streams(&self) -> MutexGuard<'_, BTreeMap<u32, Port>> {
        self.streams.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use tokio::task::JoinHandle;

    use super::*;

    /// An end of a channel that sends back what it gets.
    fn echoing(pipe: DuplexStream) -> (Arc<Channel>, JoinHandle<()>) {
        let ((channel, outbox), (reader, writer)) = (Channel::new(), split(pipe));
        let echo = |_: &[u8], stream| {
            let (mut from, mut to) = split(stream);
            tokio::spawn(async move { drop(tokio::io::copy(&mut from, &mut to).await) });
        };
        let own = Arc::clone(&channel);
        let pipes: (Reader, Writer) = (Box::new(reader), Box::new(writer));
        (channel, tokio::spawn(async move { drop(own.run(pipes, outbox, &echo).await) }))
    }

    #[tokio::test]
    async fn a_stream_that_nobody_reads_delays_no_other() {
        let (near, far) = duplex(4_096);
        let ((channel, _), _far) = (echoing(near), echoing(far));
        let sent: Vec<u8> = (0..3_000_000_u32).map(|it| (it % 251) as u8).collect();
        let (mut unread, (mut from, mut to)) = (channel.open(b""), split(channel.open(b"")));
        let mut back = Vec::new();
        let send = async { to.write_all(&sent).await.and(to.shutdown().await) };
        tokio::select! {
            _ = unread.write_all(&sent) => panic!("the window does not hold the sender back"),
            ends = async { tokio::try_join!(send, from.read_to_end(&mut back)) } => ends.unwrap(),
        };
        assert!(back == sent);
    }

    #[tokio::test]
    async fn old_and_new_streams_end_with_the_channel() {
        let (near, far) = duplex(4_096);
        let (channel, task) = echoing(near);
        let old = channel.open(b"");
        drop(far);
        task.await.unwrap();
        for mut stream in [old, channel.open(b"")] {
            assert_eq!(stream.read(&mut [0]).await.unwrap(), 0);
        }
    }
}
