//! Facts about syncs that FUSE does not deliver. The tracer sends them as lookups of
//! [`SYNC_NAME`] with further words.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::ops::Range;

use crate::SYNC_NAME;
use crate::volume::Ino;

/// Largest number of threads whose next sync has a range. A thread that dies leaves its entry.
const RANGES_MAX: usize = 4096;

/// Message of the tracer.
pub(super) enum Notice {
    /// `sync` or `syncfs`.
    SyncAll,
    /// `sync_file_range` has sent these bytes to the device.
    Sent(Ino, Range<u64>),
    /// This thread is about to call `msync`.
    Range(u32, Ino, Range<u64>),
    /// That call has failed.
    Whole(u32),
}

impl Notice {
    pub(super) fn parse(name: &OsStr) -> Option<Notice> {
        let rest = name.to_str()?.strip_prefix(SYNC_NAME)?;
        if rest.is_empty() {
            return Some(Notice::SyncAll);
        }
        let mut words = rest.strip_prefix(' ')?.split(' ');
        let verb = words.next()?;
        let numbers: Vec<u64> = words.map(|it| it.parse().ok()).collect::<Option<_>>()?;
        match (verb, &numbers[..]) {
            ("sent", &[ino, start, end]) => Some(Notice::Sent(ino, start..end)),
            ("range", &[thread, ino, start, end]) => {
                Some(Notice::Range(thread.try_into().ok()?, ino, start..end))
            }
            ("whole", &[thread]) => Some(Notice::Whole(thread.try_into().ok()?)),
            _ => None,
        }
    }
}

/// File and bytes of the next sync of each thread that is in `msync` or a synchronous write.
#[derive(Default)]
pub(super) struct SyncRanges(BTreeMap<u32, (Ino, Range<u64>)>);

impl SyncRanges {
    /// Adds bytes to the thread's next sync. The kernel splits a large write.
    pub(super) fn add(&mut self, thread: u32, ino: Ino, mut range: Range<u64>) {
        if let Some(earlier) = self.take(thread, ino) {
            range = earlier.start.min(range.start)..earlier.end.max(range.end);
        }
        // All threads outside the mount's pid namespace have the id 0.
        if thread != 0 && self.0.len() < RANGES_MAX {
            self.0.insert(thread, (ino, range));
        }
    }

    pub(super) fn remove(&mut self, thread: u32) {
        self.0.remove(&thread);
    }

    pub(super) fn take(&mut self, thread: u32, ino: Ino) -> Option<Range<u64>> {
        self.0.remove(&thread).filter(|it| it.0 == ino).map(|it| it.1)
    }
}
