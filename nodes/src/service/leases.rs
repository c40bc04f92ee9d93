//! Timers for the leases of a state machine.
//!
//! A renewal is a log entry that raises the lease's version. The leader notes when it first sees a
//! version, and after the lease's time asks the log to end *that version*. The holder counts from
//! when it asked for the renewal, which is earlier. So even a deposed leader ends no lease early,
//! and a new leader that has not timed them begins with a full lease for every holder.

use std::collections::BTreeMap;

use tribunal_history::Nanos;

/// Time after which the end of a lease is asked for again.
const REPEAT_INTERVAL: Nanos = Nanos::from_millis(100);

/// Version of a lease in a state machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Lease {
    pub(crate) id: u64,
    pub(crate) version: u64,
    pub(crate) lasts: Nanos,
}

/// Version and deadline of each lease, by the clock of one node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct LeaseTimers {
    deadlines: BTreeMap<u64, (u64, Nanos)>,
}

impl LeaseTimers {
    /// Starts the timers of new versions, and forgets leases that are not among `leases`. Returns
    /// the leases whose time is over.
    pub(crate) fn due(&mut self, now: Nanos, leases: &[Lease]) -> Vec<Lease> {
        let before = std::mem::take(&mut self.deadlines);
        let mut due = Vec::new();
        for lease in leases {
            let mut deadline = match before.get(&lease.id) {
                Some((version, deadline)) if *version == lease.version => *deadline,
                _ => now + lease.lasts,
            };
            if deadline <= now {
                due.push(*lease);
                deadline = now + REPEAT_INTERVAL;
            }
            self.deadlines.insert(lease.id, (lease.version, deadline));
        }
        due
    }

    /// Starts the timer of a lease again at the next call of [`LeaseTimers::due`].
    pub(crate) fn restart(&mut self, id: u64) {
        self.deadlines.remove(&id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lease_is_due_a_full_time_after_its_last_version() {
        let mut timers = LeaseTimers::default();
        let mut is_due = |millis, version| {
            let lease = Lease { id: 7, version, lasts: Nanos::from_secs(1) };
            !timers.due(Nanos::from_millis(millis), &[lease]).is_empty()
        };
        assert!(!is_due(5_000, 1), "a lease that was never seen begins now");
        assert!(!is_due(5_900, 2) && !is_due(6_899, 2));
        assert!(is_due(6_900, 2));
        assert!(!is_due(6_950, 2) && is_due(7_000, 2), "the request is repeated after a while");
    }
}
