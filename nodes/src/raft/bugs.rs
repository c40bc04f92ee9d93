//! Bugs that can be planted in Raft.

use tribunal_history::BugInfo;

use crate::Config;
use crate::bugs::{
    ACK_BEFORE_FSYNC, ANY_AUTHORITY, LOCAL_LEADER, NO_SESSIONS, OUTSIDE_SNAPSHOT,
    UNCHECKED_FORWARDS, WARM_RESTART,
};

/// Options under which leaders change quickly.
const SHORT_TIMEOUTS: &[&str] = &["heartbeat-ms=20", "election-ms=100"];
/// Options under which leaders change quickly, while followers lag behind by different amounts.
const LAGGING_FOLLOWERS: &[&str] =
    &["delay=slow", "transport=datagram", "heartbeat-ms=20", "election-ms=100", "batch-entries=1"];

/// A crash loses the node's term and vote.
const NO_PERSIST: BugInfo = BugInfo {
    name: "vote.no_persist",
    about: "term and vote are not kept on disk, so a restarted node votes twice in one term",
    nemesis: "crash-at-sync",
    workload: "register",
    // Slow messages and short election timeouts, so that nodes restart during an election.
    options: &["delay=slow", "heartbeat-ms=50", "election-ms=150"],
    flags: &[],
    seen_in: "NodeDB #161: term and vote never made durable",
};

/// A leader commits entries of earlier terms by counting replicas, as in figure 8 of the Raft
/// paper.
const PRIOR_TERM_BY_COUNT: BugInfo = BugInfo {
    name: "commit.prior_term_by_count",
    about: "a leader commits entries of earlier terms by counting replicas (figure 8)",
    nemesis: "leader-kill-cycle",
    workload: "register",
    options: &[],
    flags: &[],
    seen_in: "figure 8 of the Raft paper; PySyncObj #169, LogCabin #44",
};

/// A leader never repairs a follower's conflicting log.
const NO_BACKOFF: BugInfo = BugInfo {
    name: "append.no_backoff",
    about: "a leader repeats a refused append at the same index, so a follower with a conflicting log never catches up",
    nemesis: "kill",
    workload: "register",
    options: &[],
    flags: &[],
    seen_in: "section 5.3 of the Raft paper requires a leader to decrement nextIndex and retry",
};

/// A node votes for a candidate with any log.
const NO_LOG_CHECK: BugInfo = BugInfo {
    name: "vote.no_log_check",
    about: "a node votes without comparing the candidate's log with its own",
    nemesis: "restart-storm",
    workload: "register",
    // A node that lags must be the first to time out.
    options: LAGGING_FOLLOWERS,
    flags: &["--nodes 3", "--rate 100", "--time-limit 10s"],
    seen_in: "hydro #3082",
};

/// A long log of an old term wins against a shorter one of a newer term.
const INDEX_BEFORE_TERM: BugInfo = BugInfo {
    name: "vote.index_before_term",
    about: "a node prefers the longer log to the one with the newer term",
    nemesis: "isolate-leader,leader-kill-cycle",
    workload: "register",
    // An isolated leader must append more entries than its successor.
    options: SHORT_TIMEOUTS,
    flags: &["--nodes 3", "--concurrency 40", "--rate 500", "--time-limit 10s", "--overlap"],
    seen_in: "hashicorp/raft #95, databendlabs/openraft a48a3282",
};

/// A late answer to an append counts in a later term.
const STALE_ACK: BugInfo = BugInfo {
    name: "match.trust_stale_ack",
    about: "a leader counts answers to the appends of its earlier terms",
    nemesis: "partition:one-way,swizzle-clog",
    workload: "register",
    // While an answer is held, the leader must lose its entry to another leader and lead again.
    options: &[
        "transport=datagram",
        "delay=tail",
        "loss-ppm=200000",
        "heartbeat-ms=10",
        "election-ms=20",
        "batch-entries=1",
    ],
    flags: &["--rate 150", "--overlap"],
    seen_in: "a trap of the Raft paper, section 5.1: messages of earlier terms are ignored",
};

/// A late vote counts in the next election.
const OLD_VOTES: BugInfo = BugInfo {
    name: "vote.counts_old_terms",
    about: "a candidate counts votes that were granted in an earlier term",
    nemesis: "packet:reorder,packet:delay",
    workload: "register",
    // A vote must be under way for longer than an election timeout.
    options: &["delay=slow", "transport=datagram", "heartbeat-ms=10", "election-ms=40"],
    flags: &["--nodes 3", "--rate 25", "--time-limit 10s", "--overlap"],
    seen_in: "Xraft #33, akka-raft #47",
};

/// Two copies count as a majority, also of five nodes.
const ONE_FOLLOWER: BugInfo = BugInfo {
    name: "commit.small_quorum",
    about: "a leader commits an entry as soon as one follower has stored it",
    nemesis: "partition",
    workload: "register",
    options: &[],
    flags: &[],
    seen_in: "databendlabs/openraft d60f1e85: a quorum was one node too small",
};

/// A follower commits entries that the leader has not compared with its own.
const UNMATCHED_TAIL: BugInfo = BugInfo {
    name: "commit.unmatched_tail",
    about: "a heartbeat commits a follower's entries although they may differ from the leader's",
    nemesis: "isolate-leader",
    workload: "register",
    options: &[],
    flags: &[],
    seen_in: "WRaft, found by SandTable",
};

/// A late append removes entries that the follower has confirmed.
const ALWAYS_TRUNCATES: BugInfo = BugInfo {
    name: "append.always_truncates",
    about: "a follower removes all entries after those of an append, also without a conflict",
    nemesis: "packet:reorder,kill:leader",
    workload: "register",
    options: &["transport=datagram"],
    flags: &[],
    seen_in: "RaftOS #26, databendlabs/openraft 9540c904",
};

/// A follower keeps a conflicting entry in front of new ones.
const NO_TERM_CHECK: BugInfo = BugInfo {
    name: "append.no_term_check",
    about: "a follower checks that it has the entry before an append, but not its term",
    nemesis: "leader-kill-cycle",
    workload: "register",
    // Leaders must leave entries behind that the next one replaces.
    options: LAGGING_FOLLOWERS,
    flags: &["--nodes 3", "--rate 100", "--time-limit 10s"],
    seen_in: "section 5.3 of the Raft paper requires both",
};

/// A power cut loses entries that a follower has confirmed.
const EARLY_ANSWER: BugInfo = BugInfo {
    name: "append.ack_before_durable",
    about: "a follower confirms entries before they are durable",
    nemesis: "disk:slow,power-majority",
    workload: "register",
    // The power must fail during a long sync.
    options: SHORT_TIMEOUTS,
    flags: &["--nodes 3", "--rate 100", "--time-limit 10s", "--overlap"],
    seen_in: "c5 #263",
};

/// A read relies on heartbeats from before its arrival.
const OLD_ROUND: BugInfo = BugInfo {
    name: "read.before_quorum",
    about: "a leader answers a read after a round of heartbeats that began before the read",
    nemesis: "clock:freeze,isolate-leader",
    workload: "register",
    // An isolated leader steps down in time, unless its clock has stopped.
    options: SHORT_TIMEOUTS,
    flags: &["--nodes 3", "--rate 100", "--time-limit 10s", "--overlap"],
    seen_in: "d-engine #381",
};

/// A new leader reads before it knows which entries are committed.
const BEFORE_NOOP: BugInfo = BugInfo {
    name: "read.before_noop",
    about: "a new leader answers reads before it has committed an entry of its own term",
    nemesis: "restart-storm",
    workload: "register",
    // A read must be confirmed before the first entry of the term is committed.
    options: &["delay=slow", "transport=datagram", "heartbeat-ms=20", "election-ms=100"],
    flags: &["--nodes 3", "--rate 100", "--time-limit 10s"],
    seen_in: "etcd #12762",
};

/// A lease lasts longer than the followers refuse to vote for another node.
const LONG_LEASE: BugInfo = BugInfo {
    name: "lease.too_long",
    about: "a lease lasts longer than the followers refuse to vote for another leader",
    nemesis: "isolate-leader",
    workload: "register",
    options: &["reads=lease"],
    flags: &[],
    seen_in: "section 6.4.1 of Ongaro's thesis (2014) requires the opposite",
};

/// A lease begins when the answers arrive, which may be long after the followers sent them.
const LEASE_FROM_ANSWER: BugInfo = BugInfo {
    name: "lease.from_answer",
    about: "a lease counts from the arrival of the answers instead of the question",
    nemesis: "pause:leader,partition:halves",
    workload: "register",
    // Answers are always in flight, so some wait until the pause ends.
    options: &["reads=lease", "delay=slow", "heartbeat-ms=20"],
    flags: &["--overlap"],
    seen_in: "section 6.4.1 of Ongaro's thesis (2014) counts from the start of the heartbeats",
};

/// A lease is measured with a clock that can be set back.
const LEASE_WALL_CLOCK: BugInfo = BugInfo {
    name: "lease.wall_clock",
    about: "a lease is measured with the wall clock, which can jump back",
    nemesis: "isolate-leader,clock:strobe",
    workload: "register",
    options: &["reads=lease"],
    flags: &["--overlap"],
    seen_in: "sofastack/sofa-jraft #34",
};

/// Learners keep a leader in office, although the voters can elect another one.
const LEASE_COUNTS_LEARNERS: BugInfo = BugInfo {
    name: "lease.counts_learners",
    about: "answers of learners, which have no vote, extend a leader's lease",
    nemesis: "membership:rejoin,partition:halves",
    workload: "register",
    // Snapshots take long, so learners stay learners.
    options: &[
        "reads=lease",
        "membership=single",
        "delay=slow",
        "compact-entries=10",
        "chunk-bytes=16",
    ],
    flags: &["--overlap"],
    seen_in: "hashicorp/raft 6e41709",
};

/// A restart lets a follower break its promise to the leader.
const VOTE_AFTER_RESTART: BugInfo = BugInfo {
    name: "lease.vote_after_restart",
    about: "a restarted follower votes at once, although it may have granted a lease",
    nemesis: "partition:bridge,restart-storm:followers",
    workload: "register",
    // A restart fits into a lease. Few writes, so that the log of a cut-off node can win.
    options: &["reads=lease", "election-ms=1200", "heartbeat-ms=390"],
    flags: &["--concurrency 2", "--rate 1", "--time-limit 120s", "--overlap"],
    seen_in: "tikv/tikv #15035",
};

/// A leader reads by lease while its successor is elected.
const LEASE_KEPT_AT_HANDOVER: BugInfo = BugInfo {
    name: "lease.kept_at_handover",
    about: "a leader keeps its lease when it hands over to another node",
    nemesis: "membership:handover",
    workload: "register",
    // The old leader sometimes learns late of the next term.
    options: &["reads=lease", "membership=single", "delay=tail"],
    flags: &[],
    seen_in: "databendlabs/openraft #1747",
};

/// A leader changes the members before it has committed an entry of its own term.
const CHANGE_BEFORE_NOOP: BugInfo = BugInfo {
    name: "members.before_noop",
    about: "a new leader changes the members before it has committed an entry of its own term",
    nemesis: "membership:rejoin,partition",
    workload: "register",
    options: &["membership=single"],
    flags: &[],
    seen_in: "the first version of Ongaro's single-server changes; atomix/copycat #23",
};

/// Several voters change at once without joint consensus.
const ONE_MAJORITY: BugInfo = BugInfo {
    name: "members.one_majority",
    about: "a joint change is committed by a majority of the new voters alone",
    nemesis: "membership:rejoin,partition",
    workload: "register",
    // Slow messages and several new voters at once, so that a partition often divides a change.
    options: &["membership=joint", "joiners=2", "delay=slow"],
    flags: &["--overlap"],
    seen_in: "databendlabs/openraft 6c0ccaf3: only one half of a joint configuration counted",
};

/// A node decides with old members until it learns that their change is committed.
const AT_APPLY: BugInfo = BugInfo {
    name: "members.at_apply",
    about: "a change of members takes effect when it is applied instead of appended",
    nemesis: "membership:rejoin,restart-storm,partition",
    workload: "register",
    // A restarted node has applied nothing yet, so it uses the members of its snapshot.
    options: &["membership=single", "joiners=2"],
    flags: &["--overlap"],
    seen_in: "etcd #7625",
};

/// A promoted learner that has not received its promotion blocks every election.
const LEARNER_REFUSES: BugInfo = BugInfo {
    name: "members.learner_refuses",
    about: "a node refuses its vote unless its own log says that it is a voter",
    nemesis: "crash-at-write",
    workload: "register",
    // The only voter crashes while it promotes the first learner.
    options: &["membership=single", "joiners=2", "delay=slow"],
    flags: &["--nodes 3", "--time-limit 4s"],
    seen_in: "tikv/raft-rs #57",
};

/// A removed node hears no leader, so it starts one election after the other.
const REMOVED_DISTURBS: BugInfo = BugInfo {
    name: "members.removed_disturbs",
    about: "without pre-vote and without loyalty to a leader, a removed node deposes every leader",
    nemesis: "membership:remove",
    workload: "register",
    options: &["membership=single"],
    flags: &[],
    seen_in: "LogCabin #56",
};

/// The node with the longer log never learns the higher term of the other.
const PREVOTE_STUCK: BugInfo = BugInfo {
    name: "members.prevote_stuck",
    about: "a refused pre-vote does not update the term, so nodes can block each other",
    nemesis: "disk:slow,restart-storm",
    workload: "register",
    // Two voters, as after removals. A slow disk delays a vote until the voter starts an election
    // itself, and the other node must be killed before it hears of that.
    options: &["membership=single", "joiners=0", "election-ms=40", "heartbeat-ms=10"],
    flags: &["--nodes 2", "--concurrency 2", "--rate 2", "--time-limit 5m", "--overlap"],
    seen_in: "databendlabs/openraft #1796",
};

/// A node without entries after its snapshot votes for a candidate that lacks its entries.
const LAST_TERM_ZERO: BugInfo = BugInfo {
    name: "snapshot.last_term_zero",
    about: "a voter whose whole log is in its snapshot takes 0 for its last term",
    nemesis: "restart-storm,isolate-leader",
    workload: "register",
    // A compaction after fewer than four entries keeps no applied entry in the log.
    options: &["heartbeat-ms=20", "election-ms=100", "compact-entries=3", "delay=slow"],
    flags: &["--nodes 3", "--time-limit 10s", "--overlap"],
    seen_in: "RedisLabs/raft #2: the last term of the log was 0 after a snapshot",
};

/// A follower misses the changes of members that a snapshot covers.
const KEEPS_MEMBERS: BugInfo = BugInfo {
    name: "snapshot.keeps_members",
    about: "a follower that replaces its log by a snapshot keeps the members that it knew",
    nemesis: "membership:rejoin,partition",
    workload: "register",
    options: &["membership=single", "joiners=2", "compact-entries=10"],
    flags: &["--overlap"],
    seen_in: "databendlabs/openraft #1808: stale members survived a snapshot",
};

/// A client gets the answer to a request that its node forwarded before a restart.
const STALE_ANSWER: BugInfo = BugInfo {
    name: "forward.stale_answer",
    about: "a follower answers a new request with the answer to one from before its restart",
    nemesis: "restart-storm:followers,packet:replay",
    workload: "register",
    // An old answer must arrive while a new request with the same number waits.
    options: &["transport=datagram", "delay=slow"],
    flags: &["--nodes 3", "--overlap"],
    seen_in: "a risk of every proxy that numbers its requests from 1 after a restart",
};

/// A command takes effect although its client heard that it failed.
const REFUSES_PENDING: BugInfo = BugInfo {
    name: "stepdown.refuses_pending",
    about: "a leader that steps down refuses waiting commands, which may still be committed",
    nemesis: "partition:one-way",
    workload: "register",
    options: &[],
    flags: &[],
    seen_in: "a risk of every server that reports an unknown outcome as a failure",
};

/// A power cut of the leader leaves a committed entry on a minority.
const UNSYNCED_SELF: BugInfo = BugInfo {
    name: "commit.counts_unsynced_self",
    about: "a leader counts its own copy of an entry before that is durable",
    nemesis: "disk:slow,crash-at-sync,partition",
    workload: "register",
    // The next leader must be elected without the only follower that has the entry.
    options: &["heartbeat-ms=10", "election-ms=40"],
    flags: &["--nodes 3", "--rate 100", "--time-limit 10s", "--overlap"],
    seen_in: "a risk of every leader that writes in parallel with its followers",
};

/// Every bug that can be planted in this protocol.
pub(super) const BUGS: &[BugInfo] = &[
    LOCAL_LEADER,
    NO_SESSIONS,
    ACK_BEFORE_FSYNC,
    WARM_RESTART,
    NO_PERSIST,
    PRIOR_TERM_BY_COUNT,
    NO_BACKOFF,
    NO_LOG_CHECK,
    INDEX_BEFORE_TERM,
    OLD_VOTES,
    STALE_ACK,
    ONE_FOLLOWER,
    UNMATCHED_TAIL,
    ALWAYS_TRUNCATES,
    NO_TERM_CHECK,
    EARLY_ANSWER,
    OLD_ROUND,
    BEFORE_NOOP,
    LONG_LEASE,
    LEASE_FROM_ANSWER,
    LEASE_WALL_CLOCK,
    LEASE_COUNTS_LEARNERS,
    VOTE_AFTER_RESTART,
    LEASE_KEPT_AT_HANDOVER,
    CHANGE_BEFORE_NOOP,
    ONE_MAJORITY,
    AT_APPLY,
    LEARNER_REFUSES,
    REMOVED_DISTURBS,
    PREVOTE_STUCK,
    ANY_AUTHORITY,
    UNCHECKED_FORWARDS,
    OUTSIDE_SNAPSHOT,
    LAST_TERM_ZERO,
    KEEPS_MEMBERS,
    STALE_ANSWER,
    REFUSES_PENDING,
    UNSYNCED_SELF,
];

/// Flags of the bugs that are planted in the core, read once from the configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Planted {
    pub(super) local_leader: bool,
    pub(super) no_persist: bool,
    pub(super) prior_term_by_count: bool,
    pub(super) no_backoff: bool,
    pub(super) no_log_check: bool,
    pub(super) index_before_term: bool,
    pub(super) old_votes: bool,
    pub(super) stale_ack: bool,
    pub(super) one_follower: bool,
    pub(super) unmatched_tail: bool,
    pub(super) always_truncates: bool,
    pub(super) no_term_check: bool,
    pub(super) early_answer: bool,
    pub(super) old_round: bool,
    pub(super) before_noop: bool,
    pub(super) long_lease: bool,
    pub(super) lease_from_answer: bool,
    pub(super) lease_wall_clock: bool,
    pub(super) lease_counts_learners: bool,
    pub(super) vote_after_restart: bool,
    pub(super) lease_kept_at_handover: bool,
    pub(super) early_change: bool,
    pub(super) one_majority: bool,
    pub(super) at_apply: bool,
    pub(super) learner_refuses: bool,
    pub(super) removed_disturbs: bool,
    pub(super) prevote_stuck: bool,
    pub(super) last_term_zero: bool,
    pub(super) keeps_members: bool,
    pub(super) stale_answer: bool,
    pub(super) refuses_pending: bool,
    pub(super) unsynced_self: bool,
}

impl Planted {
    pub(super) fn of(config: &Config) -> Planted {
        let has = |bug: BugInfo| config.bugs.has(bug.name);
        Planted {
            local_leader: has(LOCAL_LEADER),
            no_persist: has(NO_PERSIST),
            prior_term_by_count: has(PRIOR_TERM_BY_COUNT),
            no_backoff: has(NO_BACKOFF),
            no_log_check: has(NO_LOG_CHECK),
            index_before_term: has(INDEX_BEFORE_TERM),
            old_votes: has(OLD_VOTES),
            stale_ack: has(STALE_ACK),
            one_follower: has(ONE_FOLLOWER),
            unmatched_tail: has(UNMATCHED_TAIL),
            always_truncates: has(ALWAYS_TRUNCATES),
            no_term_check: has(NO_TERM_CHECK),
            early_answer: has(EARLY_ANSWER),
            old_round: has(OLD_ROUND),
            before_noop: has(BEFORE_NOOP),
            long_lease: has(LONG_LEASE),
            lease_from_answer: has(LEASE_FROM_ANSWER),
            lease_wall_clock: has(LEASE_WALL_CLOCK),
            lease_counts_learners: has(LEASE_COUNTS_LEARNERS),
            vote_after_restart: has(VOTE_AFTER_RESTART),
            lease_kept_at_handover: has(LEASE_KEPT_AT_HANDOVER),
            early_change: has(CHANGE_BEFORE_NOOP),
            one_majority: has(ONE_MAJORITY),
            at_apply: has(AT_APPLY),
            learner_refuses: has(LEARNER_REFUSES),
            removed_disturbs: has(REMOVED_DISTURBS),
            prevote_stuck: has(PREVOTE_STUCK),
            last_term_zero: has(LAST_TERM_ZERO),
            keeps_members: has(KEEPS_MEMBERS),
            stale_answer: has(STALE_ANSWER),
            refuses_pending: has(REFUSES_PENDING),
            unsynced_self: has(UNSYNCED_SELF),
        }
    }
}
