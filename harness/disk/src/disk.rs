//! The controller's handle of a node's disk.

use std::path::Path;
use std::sync::{Arc, MutexGuard};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
use std::{fmt, io};

use nix::errno::Errno;
use tribunal_history::{Action, CrashPoint, DiskFault, FaultId, Seed};

use crate::control::{Control, Supervised, lock};
use crate::fuse::Server;
use crate::{Cut, Damage, Deferrals, Deferred, DiskOptions, Gap, Totals};

/// Disk of one node for a whole run, with the thread that serves it.
///
/// Only `sync_all`, `settle`, `damage`, `repair` and dropping wait for I/O. Dropping keeps all
/// data, and fails all calls on a mount that still exists.
pub struct Disk {
    pub(crate) server: Arc<Server>,
    thread: Option<JoinHandle<()>>,
}

impl Disk {
    /// Listens in `folder` for calls of [`mount`](crate::mount), and serves one after the other.
    ///
    /// The files are in `backing`. Others may change them between [`Disk::settle`] and the next
    /// mount. Whoever can reach `folder` can mount, so a parent of it must be private.
    ///
    /// # Errors
    /// If the directories, the socket or the thread cannot be created.
    pub fn open(
        backing: &Path,
        folder: &Path,
        options: DiskOptions,
        seed: Seed,
    ) -> io::Result<Disk> {
        let server = Arc::new(Server::new(backing, folder, options, seed)?);
        let served = server.clone();
        let thread = thread::Builder::new().name("disk".to_owned()).spawn(move || served.run())?;
        Ok(Disk { server, thread: Some(thread) })
    }

    fn control(&self) -> MutexGuard<'_, Control> {
        lock(&self.server.control)
    }

    /// Tells `listener` each sync and rename that succeeds, with its path. It must not block.
    pub fn listen(&self, listener: impl Fn(Action, &str) + Send + 'static) {
        self.listen_to_all(move |action, path| {
            if action != Action::BeforeSync {
                listener(action, path);
            }
        });
    }

    /// As [`Disk::listen`], and also tells each sync that begins.
    pub fn listen_to_all(&self, listener: impl Fn(Action, &str) + Send + 'static) {
        self.control().listener = Some(Box::new(listener));
    }

    /// Takes the times of files from `clock`, in nanoseconds since 1970, instead of the host's.
    pub fn use_clock(&self, clock: impl Fn() -> i64 + Send + 'static) {
        self.control().clock = Some(Box::new(clock));
    }

    /// Follows the virtual time of a supervisor, and leaves all waiting to it. Call it before the
    /// first mount.
    pub fn follow(&self, elapsed: impl Fn() -> Duration + Send + 'static) {
        let origin = Instant::now();
        let now = Box::new(move || origin + elapsed());
        self.control().supervised =
            Some(Supervised { now, deferred: None, has_mapped_writes: false });
    }

    /// Handle for that supervisor.
    pub fn deferrals(&self) -> Deferrals {
        Deferrals(Arc::downgrade(&self.server.control))
    }

    /// Gives a deferred call its effect, and returns its result. `None` while it is held.
    pub fn finish(&self, deferred: Deferred) -> Option<Result<(), Errno>> {
        self.server.finish(deferred)
    }

    /// Serves the requests for which no thread waits, such as those of closed files. The effect of
    /// the next order then does not depend on the speed of the disk's thread.
    pub fn catch_up(&self) {
        self.server.catch_up();
    }

    /// Makes all changes so far durable.
    pub fn sync_all(&self) {
        self.server.sync_all();
    }

    /// Begins a power cut: from now on, syncs wait and make nothing durable.
    pub fn hold_syncs(&self) {
        let now = self.control().now();
        self.control().holds.cut_at.get_or_insert(now);
    }

    /// Fails held and delayed calls until [`Disk::settle`], so that killed processes can end. Call
    /// it after SIGKILL. A call fails once its caller has had a signal, or after half a second.
    pub fn release(&self) {
        let now = self.control().now();
        self.control().holds.released_at.get_or_insert(now);
        self.server.wake();
    }

    /// Ends the mount's session, if any, and all holds. Call it after the node's processes ended.
    ///
    /// A power cut loses unsynced changes by the seed, and all that remains is durable. Otherwise
    /// they stay unsynced, except for what others change before the next mount or cut.
    ///
    /// # Errors
    /// If the backing directory fails. That is also a fatal gap.
    pub fn settle(&self, is_power_cut: bool) -> io::Result<Cut> {
        self.server.settle(is_power_cut)
    }

    /// Lets another seed decide later power cuts and damage.
    #[doc(hidden)]
    pub fn reseed(&self, seed: Seed) {
        self.server.reseed(seed);
    }

    /// Holds the `count`-th write or sync from now, counted from 1. A held write has reached the
    /// cache. A held sync has no effect, and all other syncs wait behind it.
    pub fn hold_at(&self, point: CrashPoint, count: u32) {
        self.control().holds.armed = Some((point, count));
    }

    /// Describes the call that [`Disk::hold_at`] has caught, such as `sync of wal/0.wal`.
    pub fn held(&self) -> Option<String> {
        self.control().holds.held.as_ref().map(|(_, call)| call.clone())
    }

    /// Cancels [`Disk::hold_at`] and [`Disk::hold_syncs`]. Held calls complete normally.
    pub fn disarm(&self) {
        let holds = &mut self.control().holds;
        (holds.armed, holds.held, holds.cut_at) = (None, None, None);
        self.server.wake();
    }

    /// Sets all faults in force. They outlive mounts, and one that stays keeps its state. Only
    /// `SyncError`, `WriteError`, `ReadError`, `NoSpace` and `Slow` have an effect.
    pub fn set_faults(&self, faults: &[(FaultId, DiskFault)]) {
        self.control().faults.set(faults);
    }

    /// Number of errors, short writes or delays that a fault has caused; 0 unless it is in force.
    pub fn delivered(&self, id: FaultId) -> u64 {
        self.control().faults.delivered(id)
    }

    /// Number of errors and short writes that all faults have caused.
    pub fn errors(&self) -> u64 {
        self.control().faults.errors
    }

    /// Damages data that the node wrote, by the seed. Returns a line with file and offset for each
    /// flip or truncation; none if there is nothing to damage.
    ///
    /// # Errors
    /// If the disk is mounted, or the backing directory fails.
    pub fn damage(&self, damage: Damage) -> io::Result<Vec<String>> {
        self.server.damage(damage)
    }

    /// Undoes flips in bytes, and truncations of files, that the node has not changed since.
    /// Returns true if that was all damage since the last repair.
    ///
    /// # Errors
    /// If the disk is mounted, or the backing directory fails.
    pub fn repair(&self) -> io::Result<bool> {
        self.server.repair()
    }

    /// Counts of the successful calls so far.
    pub fn totals(&self) -> Totals {
        self.control().totals
    }

    /// Calls that the disk refused or could not follow, in the order of their first occurrence.
    pub fn gaps(&self) -> Vec<Gap> {
        self.control().gaps.clone()
    }
}

impl fmt::Debug for Disk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Disk").finish_non_exhaustive()
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        self.control().is_closed = true;
        self.server.wake();
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}
