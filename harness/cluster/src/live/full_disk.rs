//! Tells whether a node ended because a disk of the machine is full. Unless a fault asked for
//! that, this end says nothing about the system.

use std::path::Path;

/// Words in the description of such an end, and so in the run's harness error.
pub const DISK_IS_FULL: &str = "the disk is full";

/// Free bytes below which a disk counts as full.
const ROOM_MIN: u64 = 1 << 20;

/// Free bytes in the file system of a folder; `None` if they cannot be determined.
pub fn room(folder: &Path) -> Option<u64> {
    let stat = nix::sys::statvfs::statvfs(folder).ok()?;
    Some(stat.blocks_available() as u64 * stat.fragment_size() as u64)
}

/// Whether the disk of the run's folder is full, or the node's last lines say so of its own disk.
pub(super) fn is_full(folder: &Path, last_lines: &str) -> bool {
    room(folder).is_some_and(|room| room < ROOM_MIN)
        // Linux has the same error for the limit of inotify's watches.
        || last_lines.to_ascii_lowercase().lines().any(|line| {
            line.contains("no space left on device") && !line.contains("inotify")
        })
}
