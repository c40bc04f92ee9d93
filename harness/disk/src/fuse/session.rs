//! One mount: its connection to the kernel, and its volume.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::IoSlice;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use nix::errno::Errno;
use tribunal_history::Seed;

use super::dispatch::comes_at_any_time;
use super::name_calls::Listing;
use super::notices::SyncRanges;
use super::open_files::OpenFiles;
use super::server::DRAINED_MAX;
use super::waiting::Waiting;
use super::wire::{DATA_BYTES_MAX, Reply, Request};
use crate::control::{Control, lock};
use crate::failure::Result;
use crate::volume::Volume;

/// Size of the largest request, with room for its headers.
const REQUEST_BYTES_MAX: usize = DATA_BYTES_MAX as usize + 4096;
/// Size of `fuse_out_header`.
const REPLY_HEADER_BYTES: usize = 16;

/// One mount.
pub(super) struct Session {
    /// Connection to the kernel, until the mount goes. Closing it fails all calls on the mount.
    pub(super) device: Option<Arc<File>>,
    pub(super) volume: Volume,
    pub(super) control: Arc<Mutex<Control>>,
    pub(super) booted_at: Instant,
    /// Whether a supervisor keeps the time, and does the waiting.
    pub(super) is_supervised: bool,
    /// Seed of the order of listings.
    pub(super) seed: Seed,
    pub(super) sync_ranges: SyncRanges,
    pub(super) open_files: OpenFiles,
    pub(super) sync_delay: Duration,
    pub(super) waiting: Vec<Waiting>,
    /// True if a hold refused a sync of everything. It takes effect if the hold is cancelled,
    /// because `sync` cannot report an error.
    pub(super) owes_sync_all: bool,
    /// Listings by the handle of the open directory.
    pub(super) listings: BTreeMap<u64, Listing>,
    buffer: Vec<u8>,
}

impl Session {
    pub(super) fn new(
        device: File,
        volume: Volume,
        booted_at: Instant,
        seed: Seed,
        control: Arc<Mutex<Control>>,
        sync_delay: Duration,
    ) -> Session {
        let is_supervised = lock(&control).supervised.is_some();
        Session {
            device: Some(Arc::new(device)),
            volume,
            control,
            booted_at,
            is_supervised,
            seed,
            sync_ranges: SyncRanges::default(),
            open_files: OpenFiles::default(),
            sync_delay,
            waiting: Vec::new(),
            owes_sync_all: false,
            listings: BTreeMap::new(),
            buffer: vec![0; REQUEST_BYTES_MAX],
        }
    }

    /// Tells the volume the time.
    pub(super) fn advance(&mut self) {
        self.volume.advance(lock(&self.control).now().saturating_duration_since(self.booted_at));
    }

    /// Handles the queued requests.
    pub(super) fn drain(&mut self) {
        for _ in 0..DRAINED_MAX {
            if !self.serve_one() {
                break;
            }
        }
    }

    /// Handles one request. Returns false if there was none.
    pub(super) fn serve_one(&mut self) -> bool {
        let Some(device) = &self.device else { return false };
        let length = match nix::unistd::read(device, &mut self.buffer) {
            Ok(length) => length,
            Err(errno) => {
                self.handle_device_error(errno);
                return false;
            }
        };
        let buffer = std::mem::take(&mut self.buffer);
        let mut request = Request::parse(&buffer[..length]);
        if !(self.is_supervised && comes_at_any_time(request.opcode)) {
            self.advance();
        }
        if let Some(result) = self.dispatch(&mut request).transpose() {
            self.send(request.id, result);
        }
        self.buffer = buffer;
        true
    }

    pub(super) fn send(&mut self, id: u64, result: Result<Reply>) {
        let Some(device) = &self.device else { return };
        let (error, body) = match result {
            Ok(body) => (0, body),
            Err(failure) => (-(lock(&self.control).note_failure(failure) as i32), Reply::default()),
        };
        let length = (REPLY_HEADER_BYTES + body.0.len()) as u32;
        let header = Reply(Vec::with_capacity(REPLY_HEADER_BYTES));
        let header = header.u32s(&[length, error as u32]).u64s(&[id]);
        let parts = [IoSlice::new(&header.0), IoSlice::new(&body.0)];
        if let Err(errno) = nix::sys::uio::writev(device, &parts) {
            self.handle_device_error(errno);
        }
    }

    fn handle_device_error(&mut self, errno: Errno) {
        match errno {
            // There is no request, or its caller has gone.
            Errno::EAGAIN | Errno::EINTR | Errno::ENOENT => return,
            // The mount has gone.
            Errno::ENODEV | Errno::ECONNABORTED => {}
            _ => lock(&self.control).note_gap(format!("/dev/fuse failed: {errno}"), true),
        }
        self.device = None;
        self.waiting.clear();
    }
}
