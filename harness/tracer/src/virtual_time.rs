//! Time of a supervisor, which stands in for the host's clocks.

use std::sync::atomic::AtomicI64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use crate::Clock;

/// True time of a virtual world, in nanoseconds.
#[derive(Debug)]
pub struct VirtualTime {
    /// Reading of each [`Clock`] when the world began.
    origins: [i64; 2],
    elapsed: AtomicI64,
}

impl VirtualTime {
    /// Time of a world whose clocks began with these readings.
    pub fn new(origin: impl Fn(Clock) -> i64) -> Self {
        Self { origins: [Clock::Wall, Clock::Monotonic].map(origin), elapsed: AtomicI64::new(0) }
    }

    /// Sets the time since the world began.
    #[inline]
    pub fn set(&self, elapsed: i64) {
        self.elapsed.store(elapsed, Relaxed);
    }

    /// Time since the world began.
    pub fn elapsed(&self) -> Duration {
        Duration::from_nanos(self.elapsed.load(Relaxed).unsigned_abs())
    }

    pub(crate) fn now(&self, clock: Clock) -> i64 {
        self.origins[clock as usize].saturating_add(self.elapsed.load(Relaxed))
    }
}
