//! State that the controller and the server share: holds, faults and evidence. Nobody does I/O
//! while it is locked, so the controller never waits for the host's disk.

mod deferrals;
mod faults;
mod holds;

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use nix::errno::Errno;
use nix::sys::time::TimeValLike;
use nix::time::ClockId;
use tribunal_history::{Action, CrashPoint};

pub(crate) use self::deferrals::Supervised;
pub use self::deferrals::{Deferrals, Deferred};
use self::faults::Faults;
use self::holds::Holds;
use crate::failure::Failure;
use crate::volume::Time;
use crate::{Gap, Totals};

/// Largest number of different gaps that are named, for fatal ones and for others.
const GAPS_MAX: usize = 16;

/// Receiver of syncs and renames, each with the path of its file.
pub(crate) type Listener = Box<dyn Fn(Action, &str) + Send>;

/// Holds, faults and evidence of a disk.
#[derive(Default)]
pub(crate) struct Control {
    pub(crate) holds: Holds,
    pub(crate) faults: Faults,
    pub(crate) totals: Totals,
    pub(crate) gaps: Vec<Gap>,
    pub(crate) is_closed: bool,
    pub(crate) listener: Option<Listener>,
    /// The node's wall clock, in nanoseconds since 1970.
    pub(crate) clock: Option<Box<dyn Fn() -> i64 + Send>>,
    /// `None` in real time.
    pub(crate) supervised: Option<Supervised>,
}

impl Control {
    pub(crate) fn now(&self) -> Instant {
        self.supervised.as_ref().map_or_else(Instant::now, |it| (it.now)())
    }

    /// Whether the call in progress can be held or delayed.
    pub(crate) fn can_wait(&self) -> bool {
        self.supervised.as_ref().is_none_or(|it| it.deferred.is_some())
    }

    /// Counts a call that can wait, and returns true if it is the one to hold.
    pub(crate) fn strikes(&mut self, point: CrashPoint, file: &dyn Fn() -> String) -> bool {
        self.can_wait() && self.holds.strikes(point, file)
    }

    pub(crate) fn wall_time(&self) -> Time {
        const SECOND: i64 = 1_000_000_000;
        let of_host = || ClockId::CLOCK_REALTIME.now().map_or(0, |it| it.num_nanoseconds());
        let nanos = self.clock.as_ref().map_or_else(of_host, |clock| clock());
        (nanos.div_euclid(SECOND), nanos.rem_euclid(SECOND) as u32)
    }

    pub(crate) fn note_gap(&mut self, mut what: String, is_fatal: bool) {
        let is_full = self.gaps.iter().filter(|gap| gap.is_fatal == is_fatal).count() >= GAPS_MAX;
        if is_full && !self.gaps.iter().any(|gap| gap.what == what) {
            what = "other calls in the data directory failed".to_owned();
        }
        match self.gaps.iter_mut().find(|gap| gap.what == what && gap.is_fatal == is_fatal) {
            Some(gap) => gap.count += 1,
            None => self.gaps.push(Gap { what, count: 1, is_fatal, since: Instant::now() }),
        }
    }

    /// Notes a failure if it is a gap, and returns the error for the node.
    pub(crate) fn note_failure(&mut self, failure: Failure) -> Errno {
        match failure {
            Failure::Ordinary(errno) => errno,
            Failure::Unsupported(errno, what) => {
                self.note_gap(format!("the data directory does not support {what}"), false);
                errno
            }
            Failure::Limit(what) => {
                self.note_gap(what, true);
                Errno::ENOSPC
            }
            Failure::Backing(error) => {
                self.note_gap(format!("the data directory failed on the host: {error}"), true);
                // Other errors could mislead: after `ENOSYS` the kernel reports success.
                if error.raw_os_error() == Some(libc::ENOSPC) { Errno::ENOSPC } else { Errno::EIO }
            }
        }
    }
}

/// Locks a mutex, also after a panic of the server, which is a fatal gap.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
