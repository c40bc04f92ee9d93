//! Bugs of counters that can be planted in the single node.

use tribunal_history::BugInfo;

pub(super) const READ_THEN_WRITE: BugInfo = BugInfo {
    name: "counter.read_then_write",
    about: "an add reads the counter and writes the sum, so it overwrites a concurrent add",
    nemesis: "none",
    workload: "counter",
    options: &[],
    flags: &[],
    seen_in: "the lost update, P4 in Berenson et al., A Critique of ANSI SQL Isolation Levels (1995)",
};

pub(super) const REPLAY_TWICE: BugInfo = BugInfo {
    name: "apply.replay_twice",
    about: "after a restart the last command on the disk is applied a second time",
    nemesis: "restart-storm",
    seen_in: "a risk of every state machine that is stored apart from its position in the log",
    ..READ_THEN_WRITE
};
