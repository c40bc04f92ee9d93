//! Bugs that can be planted in primary-backup replication.

use tribunal_history::BugInfo;

use crate::bugs::{ACK_BEFORE_FSYNC, NO_SESSIONS, WARM_RESTART};
use crate::{Config, failure_detector};

const ALONE_IF_SILENT: BugInfo = BugInfo {
    name: "pb.alone_if_silent",
    about: "a primary goes on without backups that do not answer, and the manager does not know it",
    nemesis: "isolate-leader",
    workload: "register",
    options: &[],
    flags: &[],
    seen_in: "MySQL: semi-synchronous replication becomes asynchronous after rpl_semi_sync_master_timeout",
};

const NO_READY: BugInfo = BugInfo {
    name: "pb.no_ready",
    about: "the manager promotes a server that does not have the primary's state yet",
    nemesis: "restart-storm",
    workload: "register",
    options: &[],
    flags: &[],
    seen_in: "CloudNativePG #1688: an outdated replica was promoted despite synchronous replication",
};

const SHOWS_UNREPLICATED: BugInfo = BugInfo {
    name: "pb.shows_unreplicated",
    about: "reads see changes that only the primary has",
    nemesis: "isolate-leader",
    workload: "register",
    options: &["transport=datagram", "loss-ppm=100000"],
    flags: &[],
    seen_in: "Patroni #1414: a change that no replica had was visible, and lost after the failover",
};

const TRUNCATE_TO_COMMITTED: BugInfo = BugInfo {
    name: "pb.truncate_to_hw",
    about: "a restarted server removes the entries that it does not know to be committed",
    nemesis: "restart-storm",
    workload: "register",
    options: &[],
    flags: &[],
    seen_in: "Kafka KIP-101: replicas truncated their logs to the high watermark after a restart",
};

const NO_NEWEST_LOG: BugInfo = BugInfo {
    name: "pb.no_newest_log",
    about: "an elected server leads with its own log, and does not look for a newer one",
    nemesis: "isolate-leader",
    workload: "register",
    options: &[],
    flags: &[],
    seen_in: "Redis Sentinel ranks replicas by priority before replication offset",
};

const STAYS_READY: BugInfo = BugInfo {
    name: "pb.stays_ready",
    about: "a backup that was ready in an earlier view can be promoted before it catches up",
    nemesis: "restart-storm,partition",
    workload: "register",
    // The primary must fail while a returned backup catches up.
    options: &["heartbeat-ms=20", "election-ms=100", "delay=slow", "batch-entries=1"],
    flags: &["--time-limit 10s", "--overlap"],
    seen_in: "a risk of every manager whose list of current replicas outlives a view",
};

/// Every bug that can be planted in `primary-backup`, the synchronous form.
pub(super) const BUGS: &[BugInfo] = &[
    ALONE_IF_SILENT,
    NO_READY,
    SHOWS_UNREPLICATED,
    TRUNCATE_TO_COMMITTED,
    failure_detector::NO_FLOOR,
    NO_SESSIONS,
    ACK_BEFORE_FSYNC,
    WARM_RESTART,
    STAYS_READY,
];

/// Bugs of the variants that lose changes by design. Their claims allow the effects of all other
/// bugs.
pub(crate) const LOSSY_BUGS: &[BugInfo] = &[NO_SESSIONS, ACK_BEFORE_FSYNC, WARM_RESTART];

/// Bugs of the variant that elects the server with the newest log.
pub(crate) const NEWEST_LOG_BUGS: &[BugInfo] =
    &[NO_NEWEST_LOG, NO_SESSIONS, ACK_BEFORE_FSYNC, WARM_RESTART];

/// Flags of the planted bugs, read once from the configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Planted {
    pub(super) alone_if_silent: bool,
    pub(super) no_ready: bool,
    pub(super) shows_unreplicated: bool,
    pub(super) truncate_to_committed: bool,
    pub(super) no_newest_log: bool,
    pub(super) stays_ready: bool,
}

impl Planted {
    pub(super) fn of(config: &Config) -> Planted {
        Planted {
            alone_if_silent: config.bugs.has(ALONE_IF_SILENT.name),
            no_ready: config.bugs.has(NO_READY.name),
            shows_unreplicated: config.bugs.has(SHOWS_UNREPLICATED.name),
            truncate_to_committed: config.bugs.has(TRUNCATE_TO_COMMITTED.name),
            no_newest_log: config.bugs.has(NO_NEWEST_LOG.name),
            stays_ready: config.bugs.has(STAYS_READY.name),
        }
    }
}
