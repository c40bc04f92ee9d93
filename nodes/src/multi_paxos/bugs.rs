//! Bugs that can be planted in multi-Paxos.

use tribunal_history::BugInfo;

use crate::Config;
use crate::bugs::{ACK_BEFORE_FSYNC, LOCAL_LEADER, NO_SESSIONS, WARM_RESTART};

const NOOP_FILL: BugInfo = BugInfo {
    name: "paxos.noop_fill",
    about: "a new leader fills gaps in its own log with no-ops, although other nodes may have voted for a value",
    nemesis: "leader-kill-cycle",
    workload: "register",
    options: LOSSY_LINKS,
    flags: &[],
    seen_in: "a trap of the textbooks: Paxos Made Simple, section 3, fills only gaps without votes",
};

const MERGE_OFFSET: BugInfo = BugInfo {
    name: "paxos.merge_offset",
    about: "a candidate assigns the votes of others to slots from its own first slot on, ignoring gaps",
    nemesis: "isolate-leader",
    workload: "register",
    options: LOSSY_LINKS,
    flags: &[],
    seen_in: "OCons #21, found by Jepsen: logs merged from a wrong offset",
};

const BEFORE_RECOVERY: BugInfo = BugInfo {
    name: "read.before_recovery",
    about: "a new leader answers reads before the values that it took over are chosen",
    nemesis: "leader-kill-cycle",
    workload: "register",
    options: LOSSY_LINKS,
    flags: &[],
    seen_in: "etcd #12762: a new leader's read index was too low",
};

const NO_SESSIONS_IN_SNAPSHOT: BugInfo = BugInfo {
    name: "snapshot.no_sessions",
    about: "snapshots lack the sessions, so a restored node refuses commands that others apply",
    nemesis: "restart-storm",
    workload: "kv-append",
    options: &["compact-entries=100"],
    flags: &[],
    seen_in: "section 6.3 of Ongaro's thesis (2014) requires sessions in snapshots",
};

const DROPS_VOTES: BugInfo = BugInfo {
    name: "snapshot.drops_votes",
    about: "a checkpoint omits the votes for slots that are not applied yet",
    nemesis: "kill:all",
    workload: "register",
    options: &["compact-entries=10", "delay=slow"],
    flags: &["--nodes 3"],
    seen_in: "a risk of every checkpoint that replaces the whole log",
};

const PROMISES_COMPACTED: BugInfo = BugInfo {
    name: "paxos.promises_compacted",
    about: "an acceptor promises although it has compacted votes that the candidate needs",
    nemesis: "restart-storm,isolate-leader",
    workload: "register",
    // A node that lags must become a candidate before it receives a snapshot.
    options: &["heartbeat-ms=20", "election-ms=100", "compact-entries=10", "delay=slow"],
    flags: &["--nodes 3", "--time-limit 10s", "--overlap"],
    seen_in: "a risk of every acceptor for which a compacted slot looks like an empty one",
};

/// Options for a lossy network: lost messages leave gaps in the votes of single nodes.
const LOSSY_LINKS: &[&str] = &["transport=datagram", "loss-ppm=100000"];

/// Every bug that can be planted in this protocol.
pub(super) const BUGS: &[BugInfo] = &[
    NOOP_FILL,
    MERGE_OFFSET,
    BEFORE_RECOVERY,
    NO_SESSIONS_IN_SNAPSHOT,
    LOCAL_LEADER,
    NO_SESSIONS,
    ACK_BEFORE_FSYNC,
    WARM_RESTART,
    DROPS_VOTES,
    PROMISES_COMPACTED,
];

/// Flags of the planted bugs, read once from the configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Planted {
    pub(super) noop_fill: bool,
    pub(super) merge_offset: bool,
    pub(super) before_recovery: bool,
    pub(super) no_sessions_in_snapshot: bool,
    pub(super) local_leader: bool,
    pub(super) drops_votes: bool,
    pub(super) promises_compacted: bool,
}

impl Planted {
    pub(super) fn of(config: &Config) -> Planted {
        Planted {
            noop_fill: config.bugs.has(NOOP_FILL.name),
            merge_offset: config.bugs.has(MERGE_OFFSET.name),
            before_recovery: config.bugs.has(BEFORE_RECOVERY.name),
            no_sessions_in_snapshot: config.bugs.has(NO_SESSIONS_IN_SNAPSHOT.name),
            local_leader: config.bugs.has(LOCAL_LEADER.name),
            drops_votes: config.bugs.has(DROPS_VOTES.name),
            promises_compacted: config.bugs.has(PROMISES_COMPACTED.name),
        }
    }
}
