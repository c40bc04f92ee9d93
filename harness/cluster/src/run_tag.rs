//! Number by which a run finds the descendants of its test commands.
//!
//! Such a process may have left its parent and session, cleared its environment and closed its
//! files. It still has its resource limits. Linux has ignored `RLIMIT_LOCKS` since 2.4.25, and
//! shows it to all users, so that limit carries the number.

use std::os::unix::process::CommandExt;
use std::process::Command;

use nix::sys::resource::{Resource, getrlimit, setrlimit};
use tribunal_history::Digest;

use crate::RunOwner;

/// Digest of a [`RunOwner`], far from all limits that people set.
#[derive(Clone, Copy)]
pub(crate) struct RunTag(u64);

impl RunTag {
    pub(crate) fn of(owner: &RunOwner) -> RunTag {
        RunTag((Digest::of(owner.to_value().as_bytes()).0 >> 2) | (1 << 62))
    }

    /// Tags the process of this command, unless a hard limit forbids that.
    pub(crate) fn attach(self, command: &mut Command) {
        let Ok((_, hard)) = getrlimit(Resource::RLIMIT_LOCKS) else { return };
        // SAFETY: the closure makes one plain system call, and allocates nothing.
        unsafe {
            command.pre_exec(move || setrlimit(Resource::RLIMIT_LOCKS, self.0, hard).or(Ok(())));
        }
    }

    pub(crate) fn is_on(self, pid: u32) -> bool {
        let limits = std::fs::read_to_string(format!("/proc/{pid}/limits")).unwrap_or_default();
        let row = limits.lines().find_map(|line| line.strip_prefix("Max file locks"));
        row.and_then(|it| it.split_whitespace().next()?.parse().ok()) == Some(self.0)
    }
}
