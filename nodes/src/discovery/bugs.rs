//! Bugs that can be planted in discovery.

use tribunal_history::BugInfo;

pub(super) const COMES_BACK: BugInfo = BugInfo {
    name: "discovery.comes_back",
    about: "a renewal registers an instance again that was deregistered",
    nemesis: "none",
    workload: "discovery",
    options: &[],
    flags: &[],
    seen_in: "Consul #3703: agents registered removed services again",
};

pub(super) const TTL_NEEDS_AGENT: BugInfo = BugInfo {
    name: "discovery.ttl_needs_agent",
    about: "only an instance's own node times its TTL, so the timer dies with the node",
    nemesis: "kill",
    seen_in: "Consul #258",
    ..COMES_BACK
};

pub(super) const NEVER_EXPIRES: BugInfo = BugInfo {
    name: "discovery.never_expires",
    about: "the leader removes no instance while several are silent",
    nemesis: "kill:minority",
    seen_in: "Eureka #1073: its self-preservation kept dead instances",
    ..COMES_BACK
};

pub(super) const WATCH_SKIPS: BugInfo = BugInfo {
    name: "watch.skips_events",
    about: "a watch returns only the newest event of each node",
    seen_in: "a risk of every watch that compares states instead of reading a log",
    ..COMES_BACK
};

pub(super) const BLACK_HOLE: BugInfo = BugInfo {
    name: "balance.black_hole",
    about: "the balancer by response time takes a quick refusal for a quick answer",
    seen_in: "Envoy #39737: the host that failed fastest got all requests",
    ..COMES_BACK
};

pub(super) const BUGS: &[BugInfo] =
    &[COMES_BACK, TTL_NEEDS_AGENT, NEVER_EXPIRES, WATCH_SKIPS, BLACK_HOLE];
