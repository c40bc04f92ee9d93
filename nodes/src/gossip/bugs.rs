//! Bugs that can be planted in gossip.

use tribunal_history::BugInfo;

pub(super) const NO_REVIVAL: BugInfo = BugInfo {
    name: "swim.no_revival",
    about: "the dead are never asked again, so the sides of a partition do not meet",
    nemesis: "partition:halves",
    workload: "members",
    options: &[],
    flags: &[],
    seen_in: "the SWIM paper; memberlist #222, MetalLB #589, ringpop-go #135",
};

pub(super) const INCARNATION_RESET: BugInfo = BugInfo {
    name: "swim.incarnation_reset",
    about: "a restarted member counts its incarnations from 0, and ignores news about higher ones",
    nemesis: "kill",
    seen_in: "memberlist #311",
    ..NO_REVIVAL
};

pub(super) const REUSE_REPLICA_ID: BugInfo = BugInfo {
    name: "crdt.reuse_replica_id",
    about: "a node with an empty disk keeps its name, so others take its new updates for known",
    nemesis: "wipe",
    workload: "g-set",
    seen_in: "actor-ts #955",
    ..NO_REVIVAL
};

pub(super) const SUM_MERGE: BugInfo = BugInfo {
    name: "gcounter.sum_merge",
    about: "a counter that arrives twice is added twice",
    nemesis: "packet:duplicate",
    workload: "g-counter",
    options: &["transport=datagram"],
    seen_in: "a risk of every merge that is not idempotent",
    ..NO_REVIVAL
};

pub(super) const FORGETS_REMOVALS: BugInfo = BugInfo {
    name: "orset.forgets_removals",
    about: "a removal leaves no tombstone, so an old message adds the element again",
    nemesis: "packet:replay",
    workload: "or-set",
    seen_in: "Akka #22606",
    ..NO_REVIVAL
};

pub(super) const NO_TIEBREAK: BugInfo = BugInfo {
    name: "lww.no_tiebreak",
    about: "time stamps are whole seconds, and of two equal ones each node keeps its own",
    nemesis: "none",
    workload: "lww-register",
    seen_in: "a risk of every register whose stamps can be equal",
    ..NO_REVIVAL
};

pub(super) const SENDS_BEFORE_DURABLE: BugInfo = BugInfo {
    name: "crdt.sends_before_durable",
    about: "a node sends updates that are not durable, and reuses their numbers after a crash",
    nemesis: "disk:slow,crash-at-send",
    workload: "g-set",
    options: &["period-ms=50"],
    flags: &["--nodes 3", "--time-limit 10s", "--overlap"],
    seen_in: "a risk of every replica that numbers its updates and writes in the background",
};

pub(super) const BUGS: &[BugInfo] = &[
    NO_REVIVAL,
    INCARNATION_RESET,
    REUSE_REPLICA_ID,
    SUM_MERGE,
    FORGETS_REMOVALS,
    NO_TIEBREAK,
    SENDS_BEFORE_DURABLE,
];
