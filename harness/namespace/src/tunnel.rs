//! Carries the channel of an init through a stream of bytes, to another machine.
//!
//! Messages bring file descriptors: pipes with output, and further channels. For each, the other
//! end makes a new one of the same kind, and the tunnel carries that too.

use std::io;
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use nix::sys::socket::{Shutdown, getsockopt, shutdown, sockopt};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, Interest, ReadHalf, split};
use tokio::net::UnixStream;
use tokio::net::unix::pipe;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};

use crate::channel;

const FRAME_BYTES_MAX: u32 = 16 << 20;
const CHUNK_BYTES: usize = 16 << 10;
/// Time limit for a local reader to take a frame, and for the output after the end of the init.
const PATIENCE: Duration = Duration::from_secs(5);
/// Id of the init's own channel.
const MAIN: u32 = 0;

// Kinds of frames. A new pipe or channel belongs to the next message.
const NEW_PIPE: u8 = 0;
const NEW_CHANNEL: u8 = 1;
/// A message, or output. A frame without bytes closes its pipe or channel.
const DATA: u8 = 2;

/// Side of a tunnel. Each gives ids of its own parity.
#[derive(Clone, Copy)]
pub enum TunnelEnd {
    /// The side of the controller.
    Controller = 0,
    /// The side of the init.
    Init = 1,
}

/// Id of a local pipe or channel, with the bytes and descriptors that were read from it.
type Reading = (u32, Vec<u8>, Vec<OwnedFd>);

#[derive(Clone)]
enum Sink {
    Pipe(Arc<pipe::Sender>),
    Channel(Arc<UnixStream>),
}

/// One end of a tunnel.
pub struct Tunnel {
    readings: mpsc::Sender<Reading>,
    ports: Mutex<Ports>,
}

#[derive(Default)]
struct Ports {
    sinks: Vec<(u32, Sink)>,
    readers: JoinSet<()>,
    /// Number of readers whose end has not been sent.
    open: usize,
}

impl Tunnel {
    /// Ends of a new channel: that of the tunnel, and the standard input of an init.
    ///
    /// # Errors
    /// If no file descriptors are left.
    pub fn channel() -> io::Result<(OwnedFd, OwnedFd)> {
        channel::pair().map(|(ours, theirs)| (ours.into(), theirs))
    }

    /// Carries a channel until it has ended on one side, and all output of that side has passed.
    ///
    /// # Errors
    /// If the stream breaks within a frame, or no file descriptors are left.
    pub async fn run(end: TunnelEnd, channel: OwnedFd, stream: DuplexStream) -> io::Result<()> {
        let ((readings, mut inbox), (from, mut to)) = (mpsc::channel(1), split(stream));
        let tunnel = Tunnel { readings, ports: Default::default() };
        tunnel.add_channel(MAIN, channel)?;
        let send = async {
            let (mut last_id, mut by) = (end as u32, None);
            while tunnel.ports().open > 0 {
                let (id, bytes, files) = tokio::select! {
                    Some(reading) = inbox.recv() => reading,
                    () = sleep_until(by.unwrap_or_else(Instant::now)), if by.is_some() => break,
                };
                let mut frames = Vec::new();
                for file in files {
                    last_id += 2;
                    frames.extend(frame(tunnel.add(last_id, file)?, last_id, &[]));
                }
                frames.extend(frame(DATA, id, &bytes));
                // If the other side has ended, its last frames must still be received.
                let _ = to.write_all(&frames).await;
                if bytes.is_empty() {
                    tunnel.close(id);
                    tunnel.ports().open -= 1;
                    by = by.or((id == MAIN).then(|| Instant::now() + PATIENCE));
                }
            }
            Ok(())
        };
        tokio::select! {
            sent = send => sent,
            received = tunnel.receive(from) => received,
        }
    }

    async fn receive(&self, mut from: ReadHalf<DuplexStream>) -> io::Result<()> {
        let mut files = Vec::new();
        while let Ok(kind) = from.read_u8().await {
            let (id, length @ ..=FRAME_BYTES_MAX) =
                (from.read_u32().await?, from.read_u32().await?)
            else {
                return Err(io::ErrorKind::InvalidData.into());
            };
            let mut bytes = vec![0; length as usize];
            from.read_exact(&mut bytes).await?;
            match kind {
                NEW_PIPE => {
                    let (ours, theirs) = pipe::pipe()?;
                    self.ports().sinks.push((id, Sink::Pipe(Arc::new(ours))));
                    files.push(theirs.into_nonblocking_fd()?);
                }
                NEW_CHANNEL => {
                    let (ours, theirs) = Tunnel::channel()?;
                    self.add_channel(id, ours)?;
                    files.push(theirs);
                }
                _ if bytes.is_empty() => self.close(id),
                _ => {
                    let delivered = self.deliver(id, &bytes, std::mem::take(&mut files));
                    if !matches!(timeout(PATIENCE, delivered).await, Ok(Ok(()))) {
                        self.close(id);
                    }
                }
            }
        }
        Ok(())
    }

    async fn deliver(&self, id: u32, mut bytes: &[u8], files: Vec<OwnedFd>) -> io::Result<()> {
        let sink = self.ports().sinks.iter().find(|it| it.0 == id).map(|it| it.1.clone());
        match sink {
            Some(Sink::Channel(socket)) => {
                let files: Vec<_> = files.iter().map(AsFd::as_fd).collect();
                let send = || channel::send_bytes(&socket, bytes, &files);
                socket.async_io(Interest::WRITABLE, send).await?;
            }
            Some(Sink::Pipe(pipe)) => {
                while !bytes.is_empty() {
                    pipe.writable().await?;
                    match pipe.try_write(bytes) {
                        Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                        count => bytes = &bytes[count?..],
                    }
                }
            }
            None => {}
        }
        Ok(())
    }

    /// Lets the local reader of a pipe or channel see its end.
    fn close(&self, id: u32) {
        for (_, sink) in self.ports().sinks.extract_if(.., |it| it.0 == id) {
            if let Sink::Channel(socket) = sink {
                let _ = shutdown(socket.as_raw_fd(), Shutdown::Write);
            }
        }
    }

    /// Begins to read a descriptor of a message. Returns the kind of frame that announces it.
    fn add(&self, id: u32, file: OwnedFd) -> io::Result<u8> {
        if getsockopt(&file, sockopt::SockType).is_ok() {
            return self.add_channel(id, file).map(|()| NEW_CHANNEL);
        }
        let (mut pipe, readings) = (pipe::Receiver::from_owned_fd(file)?, self.readings.clone());
        self.read(id, async move {
            let mut bytes = vec![0; CHUNK_BYTES];
            while let Ok(count @ 1..) = pipe.read(&mut bytes).await {
                let _ = readings.send((id, bytes[..count].to_vec(), Vec::new())).await;
            }
        });
        Ok(NEW_PIPE)
    }

    fn add_channel(&self, id: u32, file: OwnedFd) -> io::Result<()> {
        let socket = std::os::unix::net::UnixStream::from(file);
        socket.set_nonblocking(true)?;
        let (socket, readings) = (Arc::new(UnixStream::from_std(socket)?), self.readings.clone());
        self.ports().sinks.push((id, Sink::Channel(Arc::clone(&socket))));
        self.read(id, async move {
            let receive = || channel::receive_bytes(socket.as_fd());
            while let Ok((bytes, files)) = socket.async_io(Interest::READABLE, receive).await {
                let _ = readings.send((id, bytes, files)).await;
            }
        });
        Ok(())
    }

    fn read(&self, id: u32, reader: impl Future<Output = ()> + Send + 'static) {
        let (mut ports, readings) = (self.ports(), self.readings.clone());
        while ports.readers.try_join_next().is_some() {}
        ports.open += 1;
        ports.readers.spawn(async move {
            reader.await;
            let _ = readings.send((id, Vec::new(), Vec::new())).await;
        });
    }

    fn ports(&self) -> MutexGuard<'_, Ports> {
        self.ports.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn frame(kind: u8, id: u32, bytes: &[u8]) -> Vec<u8> {
    [&[kind][..], &id.to_be_bytes(), &(bytes.len() as u32).to_be_bytes(), bytes].concat()
}
