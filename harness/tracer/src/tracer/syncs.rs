//! Reports of `sync` and `syncfs` to the file system. A thread of its own makes them, because the
//! file system may hold one while the rest of the node goes on.

use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;
use std::thread::{self, Thread};

use nix::errno::Errno;

/// Name whose lookup in the root of the mount makes everything durable.
const NAME: &str = ".tribunal-sync";

#[derive(Default)]
struct Counters {
    requested: AtomicU64,
    durable: AtomicU64,
}

pub(super) struct Syncs {
    counters: Arc<Counters>,
    reporter: Thread,
}

impl Syncs {
    pub(super) fn start() -> io::Result<Self> {
        let counters = Arc::<Counters>::default();
        let shared = Arc::clone(&counters);
        Ok(Self { counters, reporter: super::spawn(Box::new(move || report(&shared)))? })
    }

    /// Asks for a report, and returns its number.
    pub(super) fn request(&self) -> u64 {
        let number = self.counters.requested.fetch_add(1, SeqCst) + 1;
        self.reporter.unpark();
        number
    }

    /// Number of the latest request whose data is durable.
    pub(super) fn durable(&self) -> u64 {
        self.counters.durable.load(SeqCst)
    }
}

fn report(counters: &Counters) {
    loop {
        let requested = counters.requested.load(SeqCst);
        if requested == counters.durable.load(SeqCst) {
            thread::park();
        } else if matches!(nix::sys::stat::lstat(NAME), Ok(_) | Err(Errno::ENOENT)) {
            counters.durable.store(requested, SeqCst);
            super::wake();
        } else {
            // The power is being cut, so no sync may return any more.
            return;
        }
    }
}
