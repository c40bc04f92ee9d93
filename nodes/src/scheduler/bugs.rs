//! Bugs that can be planted in the scheduler.

use tribunal_history::BugInfo;

pub(super) const COMMITS_TWICE: BugInfo = BugInfo {
    name: "task.commits_twice",
    about: "the output of a task is added again when a second attempt commits",
    nemesis: "none",
    workload: "word-count",
    options: &[],
    flags: &[],
    seen_in: "section 3.3 of the MapReduce paper: the master must ignore a second completion",
};

pub(super) const ENDLESS_LEASE: BugInfo = BugInfo {
    name: "task.endless_lease",
    about: "the lease of a silent worker never ends",
    nemesis: "kill",
    seen_in: "section 3.3 of the MapReduce paper: the tasks of a failed worker must be reset",
    ..COMMITS_TWICE
};

pub(super) const EARLY_OUTPUT: BugInfo = BugInfo {
    name: "task.early_output",
    about: "the output of an attempt is visible before its task is committed",
    seen_in: "section 3.3 of the MapReduce paper: attempts write to private files",
    ..COMMITS_TWICE
};

pub(super) const BUGS: &[BugInfo] = &[COMMITS_TWICE, ENDLESS_LEASE, EARLY_OUTPUT];
