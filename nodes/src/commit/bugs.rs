//! Bugs that can be planted in atomic commitment and in the moving of slots.

use serde::{Deserialize, Serialize};
use tribunal_history::{BugInfo, BugSet};

const DECIDE_BEFORE_LOG: BugInfo = BugInfo {
    name: "2pc.decide_before_log",
    about: "the coordinator sends commit before its decision is durable",
    nemesis: "crash-at-send",
    workload: "bank",
    options: &[],
    // A crash drops the messages of a stream that are in transit.
    flags: &["--option transport=datagram"],
    seen_in: "a risk of every coordinator that writes its log in the background",
};

const ACK_BEFORE_DURABLE: BugInfo = BugInfo {
    name: "2pc.ack_before_durable",
    about: "a participant confirms a commit before it is durable, so the coordinator forgets it",
    seen_in: "a risk of presumed abort, where no record means abort",
    ..DECIDE_BEFORE_LOG
};

const PREPARE_IN_MEMORY: BugInfo = BugInfo {
    name: "2pc.prepare_in_memory",
    about: "a participant forgets its prepared transactions when it restarts",
    nemesis: "restart-storm",
    flags: &[],
    seen_in: "a risk of every participant that keeps its locks in memory",
    ..DECIDE_BEFORE_LOG
};

const RECOVERY_RACES_PREPARE: BugInfo = BugInfo {
    name: "2pc.recovery_races_prepare",
    about: "a participant in doubt hears abort while the coordinator can still commit",
    nemesis: "pause",
    seen_in: "Citus #1030: recovery took a missing record for an abort",
    ..PREPARE_IN_MEMORY
};

const READS_PASS_PREPARED: BugInfo = BugInfo {
    name: "2pc.reads_pass_prepared",
    about: "reads ignore the locks of prepared transactions",
    nemesis: "none",
    seen_in: "Citus #3780: readers saw half of a commit",
    ..PREPARE_IN_MEMORY
};

const UNILATERAL_ABORT: BugInfo = BugInfo {
    name: "2pc.unilateral_abort",
    about: "a participant that has voted yes aborts when the coordinator is silent",
    nemesis: "partition",
    seen_in: "heuristic rollbacks in XA",
    ..PREPARE_IN_MEMORY
};

const FORGET_EARLY: BugInfo = BugInfo {
    name: "2pc.forget_early",
    about: "the coordinator forgets a commit before all participants have confirmed it",
    nemesis: "restart-storm",
    flags: &[],
    ..ACK_BEFORE_DURABLE
};

const TIMEOUTS_ONLY: BugInfo = BugInfo {
    name: "3pc.timeouts_only",
    about: "there is no termination protocol: each participant decides alone after a timeout",
    nemesis: "crash-at-send",
    seen_in: "descriptions of three-phase commit that show only its timeouts",
    ..DECIDE_BEFORE_LOG
};

const RETURNS_AS_IF_NEVER_AWAY: BugInfo = BugInfo {
    name: "3pc.returns_as_if_never_away",
    about: "a restarted participant takes part in the termination protocol with its old state",
    nemesis: "restart-storm,crash-at-send",
    flags: &["--overlap"],
    seen_in: "Skeen (1981) lets only sites take part that have not failed",
    ..PREPARE_IN_MEMORY
};

const SPLIT_IN_COMMIT: BugInfo = BugInfo {
    name: "3pc.split_in_commit",
    about: "participants without a quorum decide by themselves after a timeout",
    nemesis: "partition",
    options: &["termination=quorum"],
    seen_in: "Infinispan ISPN-5046: a partition during a commit left the sides different",
    ..PREPARE_IN_MEMORY
};

const ROLLS_BACK_PREPARED: BugInfo = BugInfo {
    name: "3pc.rolls_back_prepared",
    about: "a participant that only reads tells a backup coordinator that it never prepared",
    nemesis: "packet:loss",
    workload: "list-append",
    seen_in: "Ignite IGNITE-12956: recovery rolled back prepared transactions",
    ..SPLIT_IN_COMMIT
};

const IGNORES_EPOCH: BugInfo = BugInfo {
    name: "3pc.ignores_epoch",
    about: "a participant obeys the old coordinator after it has answered a backup",
    // A held pre-commit must arrive while a backup works. That needs slow messages, and many
    // transactions that do not conflict.
    nemesis: "clog",
    workload: "rw-register",
    options: &[
        "termination=quorum",
        "timeout-ms=150",
        "delay=jitter",
        "keys=1000",
        "key-dist=uniform",
    ],
    flags: &["--concurrency 40", "--rate 400", "--time-limit 10s"],
    seen_in: "Gray and Lamport (2006): texts omit what to do if two claim to coordinate",
};

const RING_FIRST: BugInfo = BugInfo {
    name: "ring.first",
    about: "a shard serves a slot as soon as the ring says so, before its data has arrived",
    nemesis: "none",
    workload: "rebalance",
    options: &[],
    flags: &[],
    seen_in: "Fluent #5: requests reached the new owner before the data",
};

const COPY_FIRST: BugInfo = BugInfo {
    name: "ring.copy_first",
    about: "a shard still serves a slot after it has sent the copy",
    seen_in: "LeoFS #1158: writes during a rebalance were lost",
    ..RING_FIRST
};

const DROPS_PREPARED: BugInfo = BugInfo {
    name: "ring.drops_prepared",
    about: "a slot moves without its prepared transactions",
    seen_in: "a risk of every store that copies only committed values",
    ..RING_FIRST
};

const NO_EPOCH: BugInfo = BugInfo {
    name: "ring.no_epoch",
    about: "a shard accepts the copy of a slot from an earlier move",
    nemesis: "packet:replay",
    seen_in: "a risk of every move whose messages are repeated",
    ..RING_FIRST
};

/// Not in [`Planted`], because that is part of the stored format of a shard.
pub(super) const CHECKPOINT_DROPS_COMMITS: BugInfo = BugInfo {
    name: "2pc.checkpoint_drops_commits",
    about: "a checkpoint omits the commits that not all participants have confirmed",
    nemesis: "restart-storm",
    workload: "bank",
    options: &["compact-entries=10"],
    flags: &[],
    seen_in: "a risk of presumed abort, where no record means abort",
};

pub(super) const OF_TWO_PHASES: &[BugInfo] = &[
    DECIDE_BEFORE_LOG,
    ACK_BEFORE_DURABLE,
    PREPARE_IN_MEMORY,
    RECOVERY_RACES_PREPARE,
    READS_PASS_PREPARED,
    UNILATERAL_ABORT,
    FORGET_EARLY,
    RING_FIRST,
    COPY_FIRST,
    DROPS_PREPARED,
    NO_EPOCH,
    CHECKPOINT_DROPS_COMMITS,
];

pub(super) const OF_THREE_PHASES: &[BugInfo] =
    &[TIMEOUTS_ONLY, RETURNS_AS_IF_NEVER_AWAY, SPLIT_IN_COMMIT, ROLLS_BACK_PREPARED, IGNORES_EPOCH];

/// Bugs that are planted, as flags.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Planted {
    pub(super) decide_before_log: bool,
    pub(super) ack_before_durable: bool,
    pub(super) prepare_in_memory: bool,
    pub(super) recovery_races_prepare: bool,
    pub(super) reads_pass_prepared: bool,
    pub(super) unilateral_abort: bool,
    pub(super) forget_early: bool,
    pub(super) timeouts_only: bool,
    pub(super) returns_as_if_never_away: bool,
    pub(super) split_in_commit: bool,
    pub(super) rolls_back_prepared: bool,
    pub(super) ignores_epoch: bool,
    pub(super) ring_first: bool,
    pub(super) copy_first: bool,
    pub(super) drops_prepared: bool,
    pub(super) no_epoch: bool,
}

impl Planted {
    pub(super) fn of(bugs: &BugSet) -> Planted {
        let has = |bug: BugInfo| bugs.has(bug.name);
        Planted {
            decide_before_log: has(DECIDE_BEFORE_LOG),
            ack_before_durable: has(ACK_BEFORE_DURABLE),
            prepare_in_memory: has(PREPARE_IN_MEMORY),
            recovery_races_prepare: has(RECOVERY_RACES_PREPARE),
            reads_pass_prepared: has(READS_PASS_PREPARED),
            unilateral_abort: has(UNILATERAL_ABORT),
            forget_early: has(FORGET_EARLY),
            timeouts_only: has(TIMEOUTS_ONLY),
            returns_as_if_never_away: has(RETURNS_AS_IF_NEVER_AWAY),
            split_in_commit: has(SPLIT_IN_COMMIT),
            rolls_back_prepared: has(ROLLS_BACK_PREPARED),
            ignores_epoch: has(IGNORES_EPOCH),
            ring_first: has(RING_FIRST),
            copy_first: has(COPY_FIRST),
            drops_prepared: has(DROPS_PREPARED),
            no_epoch: has(NO_EPOCH),
        }
    }
}
