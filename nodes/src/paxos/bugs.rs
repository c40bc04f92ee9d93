//! Bugs that can be planted in Paxos.

use tribunal_history::BugInfo;

use crate::Config;
use crate::bugs::{ACK_BEFORE_FSYNC, WARM_RESTART};

const NO_PERSIST_VOTE: BugInfo = BugInfo {
    name: "paxos.no_persist_vote",
    about: "acceptors keep their votes only in memory",
    nemesis: "restart-storm",
    workload: "consensus",
    options: &[],
    flags: &[],
    seen_in: "AtlasDB #1504, found by Jepsen: acceptors restarted without their logs, and timestamps began at 0 again",
};

const NO_PERSIST_PROMISE: BugInfo = BugInfo {
    name: "paxos.no_persist_promise",
    about: "acceptors do not write the promises that they give to other nodes",
    nemesis: "restart-storm",
    workload: "consensus",
    // A request of the lower ballot must be under way for longer than a restart takes.
    options: &["transport=datagram", "delay=slow"],
    flags: &["--nodes 3"],
    seen_in: "a trap of the textbooks: Paxos Made Simple, section 2.2, requires stable storage",
};

const REUSE_BALLOT: BugInfo = BugInfo {
    name: "paxos.reuse_ballot",
    about: "a restarted proposer uses the ballots of its earlier proposals again",
    nemesis: "restart-storm",
    workload: "consensus",
    options: &[],
    flags: &[],
    seen_in: "asked in PhxPaxos #145, whose proposers start above the promise of their own acceptor",
};

const FORGETS_STATE: BugInfo = BugInfo {
    name: "paxos.forgets_state",
    about: "acceptors delete promise and vote of a key two seconds after the last change",
    nemesis: "client-cut",
    workload: "consensus",
    options: &[],
    flags: &[],
    seen_in: "ScyllaDB #6149: the state of Paxos expired, and conflicting updates were committed",
};

const ANY_ACCEPTED: BugInfo = BugInfo {
    name: "paxos.any_accepted",
    about: "a proposer takes over the first vote that it hears of, not that of the highest ballot",
    nemesis: "partition",
    workload: "consensus",
    // Messages overtake each other, so acceptors vote in different ballots.
    options: &["transport=datagram", "delay=jitter"],
    flags: &[],
    seen_in: "a trap of the textbooks: Paxos Made Simple, section 2.2, takes the highest-numbered proposal",
};

const ACCEPT_LOWER: BugInfo = BugInfo {
    name: "paxos.accept_lower",
    about: "an acceptor votes in a ballot below the one that it has promised",
    nemesis: "packet",
    workload: "consensus",
    options: &["transport=datagram", "delay=jitter"],
    flags: &[],
    seen_in: "a trap of the textbooks: Paxos Made Simple, section 2.2, forbids it",
};

const IGNORES_VOTES: BugInfo = BugInfo {
    name: "paxos.ignores_votes",
    about: "a proposer proposes its own value although acceptors have voted for another",
    nemesis: "partition",
    workload: "consensus",
    options: &[],
    flags: &[],
    seen_in: "a trap of the textbooks: Paxos Made Simple, section 2.2, takes the highest-numbered proposal",
};

const FEW_PROMISES: BugInfo = BugInfo {
    name: "paxos.small_quorum",
    about: "a proposer goes on with one promise less than a majority",
    nemesis: "partition",
    workload: "consensus",
    options: &[],
    flags: &[],
    seen_in: "a risk of flexible quorums, which are safe only if those of both phases intersect",
};

/// Every bug that can be planted in this protocol.
pub(super) const BUGS: &[BugInfo] = &[
    NO_PERSIST_VOTE,
    NO_PERSIST_PROMISE,
    REUSE_BALLOT,
    FORGETS_STATE,
    ANY_ACCEPTED,
    ACCEPT_LOWER,
    IGNORES_VOTES,
    FEW_PROMISES,
    BugInfo { workload: "consensus", ..ACK_BEFORE_FSYNC },
    BugInfo { workload: "consensus", ..WARM_RESTART },
];

/// Flags of the planted bugs, read once from the configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Planted {
    pub(super) no_persist_vote: bool,
    pub(super) no_persist_promise: bool,
    pub(super) reuse_ballot: bool,
    pub(super) forgets_state: bool,
    pub(super) any_accepted: bool,
    pub(super) accept_lower: bool,
    pub(super) ignores_votes: bool,
    pub(super) few_promises: bool,
}

impl Planted {
    pub(super) fn of(config: &Config) -> Planted {
        Planted {
            no_persist_vote: config.bugs.has(NO_PERSIST_VOTE.name),
            no_persist_promise: config.bugs.has(NO_PERSIST_PROMISE.name),
            reuse_ballot: config.bugs.has(REUSE_BALLOT.name),
            forgets_state: config.bugs.has(FORGETS_STATE.name),
            any_accepted: config.bugs.has(ANY_ACCEPTED.name),
            accept_lower: config.bugs.has(ACCEPT_LOWER.name),
            ignores_votes: config.bugs.has(IGNORES_VOTES.name),
            few_promises: config.bugs.has(FEW_PROMISES.name),
        }
    }
}
