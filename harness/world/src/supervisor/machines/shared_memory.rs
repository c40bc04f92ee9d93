//! Shared memory of one node, which a power cut removes. All nodes have the same `/dev/shm` and
//! the same System V segments, so it must be told from that of the others.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::{DirEntryExt, MetadataExt};
use std::path::{Path, PathBuf};

use nix::unistd::Pid;

use crate::layout::SHARED_MEMORY;
use crate::sys::segments;

/// Largest number of files, and of processes, that are noted in one boot.
const NOTED_MAX: usize = 1 << 16;

#[derive(Default)]
pub(super) struct SharedMemory {
    /// Inodes of the files that the node has opened. `sem_open` names its file only afterwards.
    files: BTreeSet<u64>,
    /// Processes that may have created a segment.
    processes: BTreeSet<i32>,
}

impl SharedMemory {
    pub(super) fn note_process(&mut self, process: Pid) {
        if self.processes.len() < NOTED_MAX {
            self.processes.insert(process.as_raw());
        }
    }

    pub(super) fn has_file(&self, inode: u64) -> bool {
        self.files.contains(&inode)
    }

    /// Returns the inode of the file if it is shared memory.
    pub(super) fn note_file(&mut self, thread: Pid, fd: i64) -> Option<u64> {
        let link = format!("/proc/{thread}/fd/{fd}");
        if self.files.len() < NOTED_MAX
            && fs::read_link(&link).is_ok_and(|path| path.starts_with(SHARED_MEMORY))
            && let Ok(status) = fs::metadata(link)
            && Some(status.dev()) == device(SHARED_MEMORY.as_ref())
        {
            self.files.insert(status.ino());
            return Some(status.ino());
        }
        None
    }

    pub(super) fn remove_all(&mut self) {
        let SharedMemory { files, processes } = std::mem::take(self);
        let (own, mut folders) =
            (device(SHARED_MEMORY.as_ref()), vec![PathBuf::from(SHARED_MEMORY)]);
        while let Some(folder) = folders.pop() {
            // An entry on another device is the user's, and was only kept visible.
            let entries = fs::read_dir(folder).into_iter().flatten().flatten();
            for entry in entries.filter(|it| device(&it.path()) == own) {
                if entry.file_type().is_ok_and(|it| it.is_dir()) {
                    folders.push(entry.path());
                } else if files.contains(&entry.ino()) {
                    let _ = fs::remove_file(entry.path());
                }
            }
        }
        for line in fs::read_to_string("/proc/sysvipc/shm").unwrap_or_default().lines() {
            let fields: Vec<_> = line.split_whitespace().map(str::parse::<i32>).collect();
            if let [_key, Ok(id), _mode, _size, Ok(creator), ..] = &fields[..]
                && processes.contains(creator)
            {
                segments::remove(*id);
            }
        }
    }
}

fn device(path: &Path) -> Option<u64> {
    fs::symlink_metadata(path).ok().map(|status| status.dev())
}
