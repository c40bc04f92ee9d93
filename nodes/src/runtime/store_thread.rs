//! Thread of the store: receives batches of writes and reports when they are durable.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use tokio::sync::{mpsc as tokio_mpsc, oneshot};
use tracing::Dispatch;

use crate::erased::AnyRecord;
use crate::store::{Store, StoreError};
use crate::{LossyDisk, RealDisk, WriteId, WriteOp};

/// Disk of a running node. Without the option `lossy`, `write_through` is called at the start.
pub(super) type NodeDisk = LossyDisk<RealDisk>;

/// Maximum number of requests handled with one sync.
const WRITES_PER_SYNC_MAX: usize = 256;

/// Interval between syncs with the planted bug `wal.ack_before_fsync`.
const LAZY_SYNC_INTERVAL: Duration = Duration::from_secs(1);

/// Request to the store thread.
#[derive(Debug)]
pub(super) enum StoreRequest {
    /// Writes operations durably, after all earlier writes.
    Write { id: WriteId, ops: Vec<WriteOp<Box<dyn AnyRecord>>> },
    /// Writes all unsynced changes to the disk, and keeps none in memory from now on. The answer is
    /// the number of bytes that are still unsynced.
    WriteThrough { count_sender: oneshot::Sender<u64> },
    /// Asks for the number of unsynced bytes in memory.
    Unsynced { count_sender: oneshot::Sender<u64> },
}

/// Report of the store thread.
#[derive(Debug)]
pub(super) enum StoreEvent {
    /// Every write up to and including this one is durable.
    Durable(WriteId),
    /// The disk failed, and the thread has ended.
    Failed(StoreError),
}

/// Handle of the store thread, with its two channels. The thread ends when `requests` is dropped.
#[derive(Debug)]
pub(super) struct StoreThread {
    /// Unbounded: the core already limits its pending requests, and a full channel would delay the
    /// core's heartbeats.
    pub(super) requests: mpsc::Sender<StoreRequest>,
    pub(super) events: tokio_mpsc::UnboundedReceiver<StoreEvent>,
    pub(super) thread: JoinHandle<()>,
}

impl StoreThread {
    /// Starts the thread. With `ack_before_fsync`, a planted bug, a write is reported as durable
    /// before it is synced; the sync follows within a second.
    pub(super) fn start(
        store: Store<NodeDisk>,
        ack_before_fsync: bool,
        log: Dispatch,
    ) -> std::io::Result<StoreThread> {
        let (requests, incoming) = mpsc::channel();
        let (event_sender, events) = tokio_mpsc::unbounded_channel();
        let lazy = ack_before_fsync;
        let worker =
            Worker { store, incoming, event_sender, lazy, unsynced_since: None, written: None };
        let thread = thread::Builder::new().name("store".to_owned()).spawn(move || {
            tracing::dispatcher::with_default(&log, || worker.run());
        })?;
        Ok(StoreThread { requests, events, thread })
    }
}

struct Worker {
    store: Store<NodeDisk>,
    incoming: mpsc::Receiver<StoreRequest>,
    event_sender: tokio_mpsc::UnboundedSender<StoreEvent>,
    lazy: bool,
    /// Time of the oldest unsynced write; set only with `lazy`.
    unsynced_since: Option<Instant>,
    /// Latest write that is written but not yet reported as durable.
    written: Option<WriteId>,
}

/// Reason why the waiting thread continues.
enum Wake {
    Asked(StoreRequest),
    LazySyncDue,
    End,
}

impl Worker {
    fn run(mut self) {
        if let Err(error) = self.serve() {
            tracing::error!(%error, "the disk failed");
            // Sending fails only if the node is already stopping.
            let _ = self.event_sender.send(StoreEvent::Failed(error));
        }
    }

    fn serve(&mut self) -> Result<(), StoreError> {
        loop {
            match self.wait() {
                Wake::Asked(first) => self.handle_batch(first)?,
                Wake::LazySyncDue => {
                    self.store.sync()?;
                    self.unsynced_since = None;
                }
                Wake::End => return Ok(()),
            }
        }
    }

    fn wait(&self) -> Wake {
        let Some(since) = self.unsynced_since else {
            return self.incoming.recv().map_or(Wake::End, Wake::Asked);
        };
        match self.incoming.recv_timeout(LAZY_SYNC_INTERVAL.saturating_sub(since.elapsed())) {
            Ok(ask) => Wake::Asked(ask),
            Err(RecvTimeoutError::Timeout) => Wake::LazySyncDue,
            Err(RecvTimeoutError::Disconnected) => Wake::End,
        }
    }

    /// Handles a request and the ones already waiting, then makes all their writes durable with one
    /// sync.
    fn handle_batch(&mut self, first: StoreRequest) -> Result<(), StoreError> {
        self.handle(first)?;
        for _ in 1..WRITES_PER_SYNC_MAX {
            let Ok(next) = self.incoming.try_recv() else { break };
            self.handle(next)?;
        }
        if self.lazy {
            let dirty = self.store.unsynced_records() > 0;
            self.unsynced_since = dirty.then(|| self.unsynced_since.unwrap_or_else(Instant::now));
        } else {
            self.store.sync()?;
        }
        if let Some(id) = self.written.take() {
            let _ = self.event_sender.send(StoreEvent::Durable(id));
        }
        Ok(())
    }

    fn handle(&mut self, ask: StoreRequest) -> Result<(), StoreError> {
        match ask {
            StoreRequest::Write { id, ops } => {
                self.store.write_records(&ops)?;
                self.written = Some(id);
            }
            // The requester may have ended; the request is handled anyway.
            StoreRequest::WriteThrough { count_sender } => {
                self.store.disk_mut().write_through()?;
                let _ = count_sender.send(self.store.disk().unsynced());
            }
            StoreRequest::Unsynced { count_sender } => {
                let _ = count_sender.send(self.store.disk().unsynced());
            }
        }
        Ok(())
    }
}
