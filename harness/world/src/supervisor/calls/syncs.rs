//! Syncs, and the changes of files that a disk may delay or hold.

use nix::sys::stat::{fstat, stat};

use crate::ids::Time;
use crate::layout::SHARED_MEMORY;
use crate::supervisor::World;
use crate::supervisor::call::{Call, DONE, Handled, Outcome};

impl World {
    /// Handles `fsync`, `fdatasync`, `msync`, `sync_file_range`, `sync` and `syncfs`.
    pub(in crate::supervisor) fn sync_call(&mut self, call: &Call) -> Handled {
        let is_on_disk = self.has_disk(call.host) || self.waits_for_disk(call);
        match call.number {
            libc::SYS_sync | libc::SYS_syncfs => self.sync_everything(call, is_on_disk),
            _ if is_on_disk => self.disk_call(call),
            libc::SYS_msync if call.int(2) & libc::MS_SYNC == 0 => Ok(Outcome::Pass),
            libc::SYS_sync_file_range => Ok(Outcome::Pass),
            _ if self.delay(call, self.sync_time(call)) => Ok(Outcome::Wait),
            _ => Ok(Outcome::Pass),
        }
    }

    /// The kernel never gets these calls, because it would also sync the disks of the other nodes
    /// and of the machine.
    fn sync_everything(&mut self, call: &Call, is_on_disk: bool) -> Handled {
        if call.is_first && call.number == libc::SYS_syncfs {
            self.execute(call, libc::SYS_fcntl, &[call.args[0], libc::F_GETFD as u64])?;
            let device = fstat(self.copy_descriptor(call, call.int(0))?)?.st_dev;
            if stat(SHARED_MEMORY).is_ok_and(|it| it.st_dev == device) {
                return DONE;
            }
        }
        if self.delay(call, self.sync_time(call)) {
            return Ok(Outcome::Wait);
        }
        if is_on_disk { self.sync_disk(call) } else { DONE }
    }

    /// Handles a write to a regular file, or a rename.
    pub(in crate::supervisor) fn change_file(&mut self, call: &Call) -> Handled {
        match self.has_disk(call.host) || self.waits_for_disk(call) {
            true => self.disk_call(call),
            false => Ok(Outcome::Pass),
        }
    }

    /// Whether a sync that begins now takes effect before its duration, instead of after it. It
    /// then misses what other threads write meanwhile. A disk may do either, and each hides bugs.
    pub(in crate::supervisor) fn sync_acts_at_once(&self) -> bool {
        self.seed.child_at("early sync", self.now as u64).random().chance(1, 2)
    }

    /// Duration of a sync that begins now: from half to one and a half of the typical one.
    pub(in crate::supervisor) fn sync_time(&self, call: &Call) -> Time {
        if self.threads.get(&call.thread).is_none_or(|thread| thread.is_controller) {
            return 0;
        }
        let mut random = self.seed.child_at("sync", self.now as u64).random();
        self.timing.sync / 2 + random.below(self.timing.sync as u64) as Time
    }
}
