//! Counters of a link, as evidence.

use std::ops::{Add, Sub};
use std::sync::atomic::{AtomicU64, Ordering};

macro_rules! counters {
    ($($(#[$doc:meta])* $name:ident),* $(,)?) => {
        /// Counters of a link since the start of the run, and its current load.
        ///
        /// Sums and differences saturate, so that the counters of many links can be added.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        pub struct LinkCounters {
            $($(#[$doc])* pub $name: u64,)*
            /// Longest delay of a late chunk, in nanoseconds, since the link last had no packet
            /// fault. A sum has the larger value of the two links, and a difference has the value
            /// of the later reading.
            pub delay_max: u64,
        }

        impl Add for LinkCounters {
            type Output = LinkCounters;
            fn add(self, other: LinkCounters) -> LinkCounters {
                LinkCounters {
                    $($name: self.$name.saturating_add(other.$name),)*
                    delay_max: self.delay_max.max(other.delay_max),
                }
            }
        }

        impl Sub for LinkCounters {
            type Output = LinkCounters;
            fn sub(self, other: LinkCounters) -> LinkCounters {
                LinkCounters {
                    $($name: self.$name.saturating_sub(other.$name),)*
                    delay_max: self.delay_max,
                }
            }
        }

        #[derive(Default)]
        pub(super) struct Cells {
            $(pub(super) $name: Cell,)*
            pub(super) delay_max: Cell,
        }

        impl Cells {
            pub(super) fn read(&self) -> LinkCounters {
                LinkCounters { $($name: self.$name.get(),)* delay_max: self.delay_max.get() }
            }
        }
    };
}

counters! {
    /// Accepted connections.
    connections,
    /// Connections that are open now.
    open,
    /// Accepted connections that had to wait before they were forwarded.
    delayed_connections,
    /// Connections refused by a fault, or because the node did not accept them.
    refused,
    /// Connections refused because of the harness's own limit, not because of a fault.
    over_limit,
    /// Connections reset by a fault.
    resets,
    /// Forwarded bytes.
    passed,
    /// Bytes that had to wait for a heal.
    held,
    /// Bytes that are waiting now.
    waiting,
    /// Connections on which the node's reply was discarded.
    replies_lost,
    /// Bytes of the discarded replies.
    swallowed,
    /// Chunks that were forwarded late because of a delay or a limited bandwidth. A chunk contains
    /// the bytes of one read.
    delayed,
    /// Sum of the delays of late chunks, in nanoseconds.
    delay_sum,
}

/// Counter that many connections change. Relaxed ordering is sufficient, because no decision
/// depends on the value.
#[derive(Default)]
pub(super) struct Cell(AtomicU64);

impl Cell {
    pub(super) fn add(&self, count: u64) {
        self.0.fetch_add(count, Ordering::Relaxed);
    }

    pub(super) fn subtract(&self, count: u64) {
        self.0.fetch_sub(count, Ordering::Relaxed);
    }

    pub(super) fn raise_to(&self, least: u64) {
        self.0.fetch_max(least, Ordering::Relaxed);
    }

    pub(super) fn clear(&self) {
        self.0.store(0, Ordering::Relaxed);
    }

    fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

impl LinkCounters {
    /// Number of bytes and connections that a cut stopped or delayed.
    pub const fn stopped(&self) -> u64 {
        self.held + self.delayed_connections + self.resets + self.replies_lost
    }
}
