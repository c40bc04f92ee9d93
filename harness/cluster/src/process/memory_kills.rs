//! Counts of processes that the kernel killed because memory ran out.

use crate::control_groups::{self, counter};

/// Number of processes that the kernel has killed because memory ran out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct MemoryKills {
    /// Count in the control group of this process, which also contains its nodes.
    group: Option<u64>,
    /// Count on the whole machine.
    machine: Option<u64>,
}

impl MemoryKills {
    /// Reads the kernel's counters. The kernel increments them before it sends the signal.
    pub(super) fn read() -> MemoryKills {
        let read = |path: &std::path::Path| {
            counter(&std::fs::read_to_string(path).unwrap_or_default(), "oom_kill")
        };
        let files = |folder: std::path::PathBuf| {
            // Files of control groups in version 2 and in version 1.
            [folder.join("memory.events"), folder.join("memory.oom_control")]
        };
        MemoryKills {
            group: control_groups::folders("memory")
                .into_iter()
                .flat_map(files)
                .find_map(|file| read(&file)),
            machine: read("/proc/vmstat".as_ref()),
        }
    }

    /// Probable sender of a SIGKILL that this controller did not send. `self` was read before the
    /// process started, `now` after it ended.
    pub(super) fn sender(self, now: MemoryKills) -> &'static str {
        let has_risen = |before: Option<u64>, now: Option<u64>| now > before && before.is_some();
        if has_risen(self.group, now.group) {
            "the kernel killed it because memory ran out (oom_kill in memory.events rose)"
        } else if has_risen(self.machine, now.machine) {
            "probably the kernel, because memory ran out (oom_kill in /proc/vmstat rose)"
        } else {
            "the node itself or a process outside the run sent it"
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_is_blamed_only_if_a_counter_rose() {
        let kills = |group, machine| MemoryKills { group, machine };
        let before = kills(Some(1), Some(5));
        assert!(before.sender(kills(Some(2), Some(6))).contains("memory.events"));
        assert!(before.sender(kills(Some(1), Some(6))).contains("/proc/vmstat"));
        assert!(before.sender(before).contains("outside the run"));
        assert!(
            kills(None, None).sender(before).contains("outside the run"),
            "unknown counters prove nothing"
        );
    }

    #[test]
    fn the_counter_of_the_machine_is_readable() {
        assert!(MemoryKills::read().machine.is_some(), "Linux 4.13 and later");
    }
}
