//! Calls whose reply waits: delayed syncs, and held syncs and writes.

use std::time::{Duration, Instant};

use nix::errno::Errno;
use tribunal_history::{Action, CrashPoint};

use super::session::Session;
use super::wire::Reply;
use crate::control::{Deferred, lock};
use crate::failure::{Result, refuse};
use crate::volume::{Ino, ROOT, SyncScope};

/// Time after a kill at which a call fails although its caller has had no signal. SIGKILL reaches
/// a node's processes one after the other, and a living one must not see the error.
const SIGNAL_TIMEOUT: Duration = Duration::from_millis(500);
const SYNC_DELAY_MAX: Duration = Duration::from_secs(86_400);

/// Sync of one file or directory.
pub(super) struct FileSync {
    pub(super) ino: Ino,
    pub(super) handle: u64,
    pub(super) scope: SyncScope,
}

enum Call {
    /// A sync of one inode or of all, which takes effect at its reply.
    Sync { file: Option<FileSync>, due: Instant },
    /// A write that has taken effect.
    Write(Reply),
}

/// Call without a reply. Each blocks a thread of the node, which bounds their number.
pub(super) struct Waiting {
    id: u64,
    call: Call,
    is_signalled: bool,
}

impl Session {
    pub(super) fn begin_sync(&mut self, id: u64, file: Option<FileSync>) {
        let ino = file.as_ref().map_or(ROOT, |it| it.ino);
        self.tell_listener(Action::BeforeSync, ino);
        let mut control = lock(&self.control);
        if !control.can_wait() {
            drop(control);
            let result = self.finish_sync(file);
            return self.send(id, result);
        }
        control.strikes(CrashPoint::Sync, &|| self.volume.describe(ino));
        let delay = self.sync_delay.saturating_add(control.faults.delay_sync()).min(SYNC_DELAY_MAX);
        drop(control);
        if self.is_supervised {
            // Another thread may close and remove the file meanwhile.
            self.volume.inode(ino).into_iter().for_each(|inode| inode.references += 1);
            self.defer(Deferred { id, delay }, Reply::default());
        }
        let call = Call::Sync { file, due: Instant::now() + delay };
        self.waiting.push(Waiting { id, call, is_signalled: false });
    }

    pub(super) fn hold_write(&mut self, id: u64, mut reply: Reply) {
        if self.is_supervised {
            self.defer(Deferred { id, delay: Duration::ZERO }, std::mem::take(&mut reply));
        }
        self.waiting.push(Waiting { id, call: Call::Write(reply), is_signalled: false });
    }

    /// Answers the kernel, and leaves the waiting to the supervisor.
    fn defer(&mut self, deferred: Deferred, reply: Reply) {
        if let Some(supervised) = &mut lock(&self.control).supervised {
            supervised.deferred.iter_mut().for_each(|all| all.push(deferred));
        }
        self.send(deferred.id, Ok(reply));
    }

    /// See [`crate::Disk::finish`].
    pub(super) fn finish_deferred(&mut self, id: u64) -> Option<nix::Result<()>> {
        let Some(index) = self.waiting.iter().position(|it| it.id == id) else {
            return Some(Err(Errno::EIO));
        };
        let is_held = match self.waiting[index].call {
            Call::Sync { .. } => lock(&self.control).holds.holds_syncs(),
            Call::Write(_) => lock(&self.control).holds.holds_write(),
        };
        if is_held {
            return None;
        }
        let Call::Sync { file, .. } = self.waiting.remove(index).call else { return Some(Ok(())) };
        let ino = file.as_ref().map_or(ROOT, |it| it.ino);
        let result = self.finish_sync(file);
        self.volume.forget(ino, 1);
        Some(result.map(drop).map_err(|failure| lock(&self.control).note_failure(failure)))
    }

    /// Notes that a caller got a signal. As on a disk, that does not end the call.
    pub(super) fn interrupt(&mut self, id: u64) {
        if let Some(waiting) = self.waiting.iter_mut().find(|it| it.id == id) {
            waiting.is_signalled = true;
        }
    }

    /// Makes everything durable and returns true, unless syncs are held.
    pub(super) fn try_sync_all(&mut self) -> bool {
        self.owes_sync_all = lock(&self.control).holds.holds_syncs();
        !self.owes_sync_all && self.finish_sync(None).is_ok()
    }

    /// Answers the calls that are due. Returns the time at which the next one is.
    pub(super) fn answer_due(&mut self) -> Option<Instant> {
        if self.is_supervised {
            return None;
        }
        if self.owes_sync_all {
            self.try_sync_all();
        }
        let mut next: Option<Instant> = None;
        for waiting in std::mem::take(&mut self.waiting) {
            let (now, control) = (Instant::now(), lock(&self.control));
            let killed = control.holds.released_at;
            let due = match (killed, &waiting.call) {
                (Some(_), _) if waiting.is_signalled => Some(now),
                (Some(at), _) => Some(at + SIGNAL_TIMEOUT),
                (None, Call::Sync { due, .. }) => (!control.holds.holds_syncs()).then_some(*due),
                (None, Call::Write(_)) => (!control.holds.holds_write()).then_some(now),
            };
            drop(control);
            if due.is_none_or(|due| due > now) {
                next = next.into_iter().chain(due).min();
                self.waiting.push(waiting);
                continue;
            }
            let result = match waiting.call {
                _ if killed.is_some() => refuse(Errno::EIO),
                Call::Sync { file, .. } => self.finish_sync(file),
                Call::Write(reply) => Ok(reply),
            };
            self.send(waiting.id, result);
        }
        next
    }

    fn finish_sync(&mut self, file: Option<FileSync>) -> Result<Reply> {
        self.advance();
        if let Some(FileSync { ino, handle, ref scope }) = file {
            let failure = lock(&self.control).faults.fail_sync(ino);
            if let Some(file_system) = failure {
                self.volume.fail_sync(ino, scope, file_system)?;
                self.open_files.fail(ino);
            } else {
                self.volume.sync(ino, scope)?;
            }
            if self.open_files.take_error(ino, handle) || failure.is_some() {
                return refuse(Errno::EIO);
            }
        } else {
            self.volume.sync_all();
        }
        lock(&self.control).totals.syncs += 1;
        self.tell_listener(Action::Syncs, file.map_or(ROOT, |it| it.ino));
        Ok(Reply::default())
    }

    pub(super) fn tell_listener(&self, action: Action, ino: Ino) {
        if let Some(listener) = &lock(&self.control).listener {
            listener(action, &self.volume.describe(ino));
        }
    }
}
