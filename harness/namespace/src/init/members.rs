//! Processes that belong to an init: all of its pid namespace or, without one, its descendants.

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tribunal_cluster::launching::{Stat, every_pid};

use crate::unsafe_calls::reap;

/// Number of searches for new processes before a kill.
const SCANS_MAX: usize = 100;

fn has_namespace() -> bool {
    std::process::id() == 1
}

fn every_process() -> impl Iterator<Item = (u32, Stat)> {
    every_pid().into_iter().filter_map(|pid| Some((pid, Stat::read(pid)?)))
}

/// Children of this process, with zombies.
pub(super) fn children() -> impl Iterator<Item = (u32, Stat)> {
    let own = std::process::id();
    every_process().filter(move |(_, stat)| stat.parent == own)
}

/// All processes of the node, with zombies.
pub(super) fn members() -> Vec<u32> {
    if has_namespace() {
        return every_pid().into_iter().filter(|pid| *pid != 1).collect::<Vec<_>>();
    }
    let mut others: Vec<_> = every_process().collect();
    let (mut found, mut next) = (vec![std::process::id()], 0);
    while let Some(&parent) = found.get(next) {
        found.extend(others.extract_if(.., |(_, stat)| stat.parent == parent).map(|it| it.0));
        next += 1;
    }
    found.split_off(1)
}

/// Sends SIGKILL to all. They are stopped first, so that none reacts to the end of another.
pub(super) fn kill_all() {
    // This fails only if the process has ended.
    let send = |pid, signal| _ = kill(Pid::from_raw(pid), signal);
    if has_namespace() {
        // The kernel allows no fork meanwhile. Anywhere else, -1 means all processes of the user.
        return [Signal::SIGSTOP, Signal::SIGKILL].into_iter().for_each(|it| send(-1, it));
    }
    let mut stopped = Vec::new();
    for _ in 0..SCANS_MAX {
        let mut new = members();
        new.retain(|pid| !stopped.contains(pid));
        if new.is_empty() {
            break;
        }
        new.iter().for_each(|pid| send(pid.cast_signed(), Signal::SIGSTOP));
        stopped.extend(new);
    }
    stopped.iter().for_each(|pid| send(pid.cast_signed(), Signal::SIGKILL));
}

/// Reaps a child, and returns its id and raw status; `None` if none is left. Kills all before it
/// waits, because a scan may miss a process.
pub(super) fn reap_killed() -> Option<(u32, i32)> {
    reap(-1, libc::WNOHANG).or_else(|| {
        kill_all();
        reap(-1, 0)
    })
}
