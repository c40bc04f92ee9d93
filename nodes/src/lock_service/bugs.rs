//! Bugs that can be planted in the lock service.

use tribunal_history::BugInfo;

pub(super) const RENEWS_ALONE: BugInfo = BugInfo {
    name: "lock.renews_alone",
    about: "a node renews a session from its own copy, without waiting for the log",
    nemesis: "isolate-leader",
    workload: "leased-lock",
    options: &[],
    flags: &[],
    seen_in: "etcd #15247: a stuck leader went on renewing leases",
};

pub(super) const NO_RECHECK: BugInfo = BugInfo {
    name: "lock.no_recheck",
    about: "a client gets a lock although its session has ended while it waited",
    nemesis: "client-cut",
    seen_in: "etcd #11456, found by Jepsen",
    ..RENEWS_ALONE
};

pub(super) const DEL_NO_OWNER: BugInfo = BugInfo {
    name: "lock.del_no_owner",
    about: "a late release frees the lock of another client",
    nemesis: "none",
    seen_in: "redis-objects #234: the lock's key was deleted without a check of its owner",
    ..RENEWS_ALONE
};

pub(super) const UNFENCED_READS: BugInfo = BugInfo {
    name: "lock.unfenced_reads",
    about: "the store checks the tokens of writes only",
    nemesis: "none",
    seen_in: "descriptions of fencing that show only writes",
    ..RENEWS_ALONE
};

pub(super) const WALL_TTL: BugInfo = BugInfo {
    name: "lock.wall_ttl",
    about: "leases end by the wall clock",
    nemesis: "clock:strobe",
    seen_in: "Redlock, as Kleppmann (2016) describes it",
    ..RENEWS_ALONE
};

pub(super) const LEASE_OF_THE_LOG: BugInfo = BugInfo {
    name: "lock.lease_of_the_log",
    about: "a new leader takes the leases that it finds for ended",
    nemesis: "kill:leader",
    seen_in: "section 2.9 of the Chubby paper: a new master must extend every lease",
    ..RENEWS_ALONE
};

pub(super) const BUGS: &[BugInfo] =
    &[RENEWS_ALONE, NO_RECHECK, DEL_NO_OWNER, UNFENCED_READS, WALL_TTL, LEASE_OF_THE_LOG];
