//! Time within which a service promises to end the lease of a dead holder.

use tribunal_history::{Nanos, Promise};

/// Time in milliseconds that the claim allows besides the lease: for the last renewal to be
/// committed, for the timers, and for the commit of the expiry.
const COMMIT_MILLIS: u64 = 500;

/// Part of [`COMMIT_MILLIS`] that is for [`CATCH_UP_HEARTBEATS`] of the default length.
const CATCH_UP_MILLIS: u64 = 300;

/// Heartbeats for which a commit may wait for a restarted follower: one until the leader hears of
/// it, and two until the leader sends again what was lost.
const CATCH_UP_HEARTBEATS: u64 = 3;

/// The promise for leases of length `lease`, on a log with this `heartbeat`.
pub(crate) fn expiry_promise(lease: Nanos, heartbeat: Nanos) -> Promise {
    let catch_up = CATCH_UP_HEARTBEATS * heartbeat.as_millis();
    let millis = lease.as_millis() + COMMIT_MILLIS + catch_up.saturating_sub(CATCH_UP_MILLIS);
    Promise::ListedWithin(millis.try_into().unwrap_or(u16::MAX))
}
