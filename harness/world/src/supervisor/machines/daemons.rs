//! Ends of daemons: processes of a node's program that the supervisor has inherited.

use nix::unistd::Pid;

use crate::Member;
use crate::ids::{SECOND, Time};
use crate::supervisor::World;

/// Time for which the failure of a daemon counts as the cause if its program ends. Its workers may
/// outlive it, and their statuses say less.
const FAILURE_MEMORY: Time = 10 * SECOND;

#[derive(Clone, Copy)]
pub(super) struct DaemonEnd {
    time: Time,
    status: i32,
}

impl World {
    /// Notes the raw status of any process that has ended.
    pub(in crate::supervisor) fn note_end(&mut self, member: Member, parent: Pid, status: i32) {
        let (ends, end) = (&mut self.machines.daemon_ends, DaemonEnd { time: self.now, status });
        let is_cause = |it: &DaemonEnd| it.status != 0 && end.time < it.time + FAILURE_MEMORY;
        if parent == self.first {
            // Only the daemons that outlive the started process stand for it.
            ends.remove(&member);
        } else if parent == Pid::this() && !ends.get(&member).is_some_and(is_cause) {
            ends.insert(member, end);
        }
    }

    /// Forgets the failures that the programs of these processes have survived.
    pub(in crate::supervisor) fn expect_kills(&mut self, processes: &[Pid]) {
        for process in processes.iter().filter_map(|id| self.processes.get(id)) {
            self.machines.daemon_ends.remove(&process.member);
        }
    }

    /// Raw status of a program's daemons; `None` while one runs.
    pub(in crate::supervisor) fn end_of_daemons(&self, member: Member) -> Option<i32> {
        let status = self.machines.daemon_ends.get(&member).map_or(0, |end| end.status);
        self.processes_of(member.host, Some(member.program)).is_empty().then_some(status)
    }
}
