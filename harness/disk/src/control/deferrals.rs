//! Calls that wait at a supervisor instead of in the kernel.
//!
//! In virtual time one thread runs at a time, so the disk must answer each request at once. It
//! *defers* a sync: the kernel gets its reply, but the sync takes effect only when the supervisor
//! finishes it. Until then the supervisor keeps the thread from returning.

use std::sync::{Mutex, Weak};
use std::time::{Duration, Instant};

use super::{Control, lock};

/// State of a disk that follows a supervisor.
pub(crate) struct Supervised {
    /// Virtual time. Only its differences have a meaning.
    pub(crate) now: Box<dyn Fn() -> Instant + Send>,
    /// Deferred parts of the call in progress; `None` if its thread cannot wait.
    pub(crate) deferred: Option<Vec<Deferred>>,
    /// Whether the kernel has written pages of a mapped file.
    pub(crate) has_mapped_writes: bool,
}

/// Sync or held write that waits for [`Disk::finish`](crate::Disk::finish).
#[derive(Clone, Copy, Debug)]
pub struct Deferred {
    pub(crate) id: u64,
    /// Time that it must take at least.
    pub delay: Duration,
}

/// Handle by which a supervisor marks the calls whose threads can wait. It uses no descriptor.
#[derive(Clone)]
pub struct Deferrals(pub(crate) Weak<Mutex<Control>>);

impl Deferrals {
    /// Makes a call, and also returns its deferred parts in their order.
    pub fn during<T>(&self, call: impl FnOnce() -> T) -> (T, Vec<Deferred>) {
        self.with(|it| it.deferred = Some(Vec::new()));
        let result = call();
        (result, self.with(|it| it.deferred.take()).flatten().unwrap_or_default())
    }

    /// Whether the kernel has written pages of a mapped file since the last question. It may do so
    /// at a real time of its own choice.
    pub fn take_mapped_writes(&self) -> bool {
        self.with(|it| std::mem::take(&mut it.has_mapped_writes)).unwrap_or(false)
    }

    fn with<T>(&self, change: impl FnOnce(&mut Supervised) -> T) -> Option<T> {
        let control = self.0.upgrade()?;
        lock(&control).supervised.as_mut().map(change)
    }
}
