//! State of one file or directory.

use std::collections::BTreeMap;
use std::ffi::OsString;

use super::damage::Repair;
use super::file_log::FileLog;
use super::pages::Pages;
use super::{Ino, Stamp};

/// Name in a directory.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Entry {
    pub(crate) directory: Ino,
    pub(crate) name: OsString,
}

/// Type, permissions and owner as the node sees them.
#[derive(Clone, Copy, Default)]
pub(crate) struct Access {
    pub(crate) mode: u32,
    pub(crate) uid: u32,
    pub(crate) gid: u32,
}

impl Access {
    pub(crate) fn kind(self) -> u32 {
        self.mode & libc::S_IFMT
    }

    pub(crate) fn is_directory(self) -> bool {
        self.kind() == libc::S_IFDIR
    }

    /// Type of the backing file. A node must not create devices on the host.
    pub(super) fn kind_on_host(self) -> u32 {
        match self.kind() {
            libc::S_IFBLK | libc::S_IFCHR => libc::S_IFREG,
            other => other,
        }
    }

    /// Permissions of the backing file, which the controller must be able to use.
    pub(super) fn on_host(self) -> nix::sys::stat::Mode {
        let own = if self.is_directory() { 0o700 } else { 0o600 };
        nix::sys::stat::Mode::from_bits_truncate(self.mode & 0o777 | own)
    }
}

/// Seconds since 1970, and nanoseconds.
pub(crate) type Time = (i64, u32);

/// Times of an inode by the node's clock.
#[derive(Clone, Copy, Default)]
pub(crate) struct Times {
    pub(crate) read: Time,
    pub(crate) written: Time,
    pub(crate) changed: Time,
}

/// Facts about an inode that outlive a mount, and that its backing file does not hold.
#[derive(Clone, Default)]
pub(crate) struct Metadata {
    pub(crate) access: Access,
    pub(crate) times: Times,
    /// Number of the device that a device file names. The mount does not let anybody open it.
    pub(crate) device: u32,
    /// Extended attributes, as names and values.
    pub(crate) xattrs: Vec<(OsString, Vec<u8>)>,
    /// Pages that the node wrote.
    pub(super) written: Pages,
    /// End of the preallocated space, which may lie beyond the end of the file.
    pub(super) reserved: u64,
    pub(super) was_synced: bool,
    /// Damage that the node has not overwritten, oldest first.
    pub(super) repairs: Vec<Repair>,
}

/// File, directory, symbolic link, FIFO, socket or device file.
#[derive(Default)]
pub(crate) struct Inode {
    pub(crate) metadata: Metadata,
    pub(crate) size: u64,
    /// Name that the inode got last.
    pub(crate) entry: Entry,
    pub(crate) children: BTreeMap<OsString, Ino>,
    pub(super) subdirectories: u32,
    pub(super) links: u32,
    /// Number of references of the kernel and of the journal.
    pub(crate) references: u64,
    pub(super) log: FileLog,
    pub(super) last_sync: Option<Stamp>,
}

impl Inode {
    pub(crate) fn is_directory(&self) -> bool {
        self.metadata.access.is_directory()
    }

    /// Offset up to which writes need no further space.
    pub(crate) fn space(&self) -> u64 {
        self.size.max(self.metadata.reserved)
    }

    pub(crate) fn link_count(&self) -> u32 {
        if self.is_directory() && self.links > 0 { 2 + self.subdirectories } else { self.links }
    }
}
