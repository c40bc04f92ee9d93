//! Files of one boot, and the crash models. Nothing here knows FUSE or reads a clock.
//!
//! Every change goes to the backing directory at once. Until it is durable, a log for each
//! file keeps the versions of its pages, and one journal keeps the changes of names.

mod attributes;
mod backing;
mod cut;
mod damage;
mod data;
mod durability;
mod failed_sync;
mod file_log;
mod inode;
mod names;
mod page_log;
mod pages;
mod parked;
mod stored;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs::File;
use std::path::PathBuf;
use std::time::Duration;

use nix::errno::Errno;
use nix::fcntl::OFlag;

use self::backing::Backing;
pub use self::backing::POOL;
pub(crate) use self::cut::PastCuts;
pub use self::damage::Damage;
pub(crate) use self::data::FILE_BYTES_MAX;
pub(crate) use self::durability::SyncScope;
use self::inode::Inode;
pub(crate) use self::inode::{Access, Entry, Time};
use self::names::Change;
use self::page_log::Progress;
pub(crate) use self::pages::SECTOR;
pub(crate) use self::parked::Parked;
pub(crate) use self::stored::Stored;
use crate::DiskOptions;
use crate::failure::{Failure, Result};

/// Number of an inode. No number is used twice on a disk.
pub(crate) type Ino = u64;

/// Nanoseconds since the boot. Each change has a larger stamp than the one before.
type Stamp = u64;

pub(crate) const ROOT: Ino = 1;

/// Files of one boot.
pub(crate) struct Volume {
    options: DiskOptions,
    /// Owner and mode of the directory under the mount.
    mount_point: Access,
    backing: Backing,
    inodes: BTreeMap<Ino, Box<Inode>>,
    last_ino: Ino,
    /// Changes of names that are not durable, oldest first.
    journal: VecDeque<(Stamp, Change)>,
    now: Stamp,
    /// Time that changed files get.
    pub(crate) wall_time: Time,
    progress: Progress,
    /// Pages that a flush may make durable.
    unflushed_pages: BTreeSet<(Ino, u64)>,
    /// Pages that a commit may make durable.
    uncommitted_pages: BTreeSet<(Ino, u64)>,
    /// Files with edits that are not committed.
    edited_files: BTreeSet<Ino>,
    /// Upper bound of the memory of all logs.
    log_bytes: u64,
    written_pages: u64,
    names: usize,
}

impl Volume {
    fn new(backing: Backing, options: DiskOptions, mount_point: Access) -> Volume {
        Volume {
            mount_point,
            options,
            backing,
            inodes: BTreeMap::new(),
            last_ino: 0,
            journal: VecDeque::new(),
            now: 0,
            wall_time: (0, 0),
            progress: Progress::default(),
            unflushed_pages: BTreeSet::new(),
            uncommitted_pages: BTreeSet::new(),
            edited_files: BTreeSet::new(),
            log_bytes: 0,
            written_pages: 0,
            names: 0,
        }
    }

    /// Sets the time since the boot.
    pub(crate) fn advance(&mut self, elapsed: Duration) {
        self.now = self.now.max(elapsed.as_nanos() as Stamp);
    }

    fn stamp(&mut self) -> Stamp {
        self.now += 1;
        self.now
    }

    pub(crate) fn inode(&mut self, ino: Ino) -> Result<&mut Inode> {
        self.inodes.get_mut(&ino).map(|it| &mut **it).ok_or(Failure::Ordinary(Errno::ESTALE))
    }

    /// Adds an inode, with its former number if it has one that is free.
    fn add_inode(&mut self, former: Option<Ino>, inode: Inode) -> Ino {
        let ino = former.filter(|it| !self.inodes.contains_key(it)).unwrap_or(self.last_ino + 1);
        self.last_ino = self.last_ino.max(ino);
        self.written_pages += inode.metadata.written.count();
        self.inodes.insert(ino, Box::new(inode));
        ino
    }

    /// Drops `count` references, and frees the inode if it has neither references nor names.
    pub(crate) fn forget(&mut self, ino: Ino, count: u64) {
        let Ok(inode) = self.inode(ino) else { return };
        inode.references = inode.references.saturating_sub(count);
        if inode.references == 0 && inode.links == 0 {
            self.written_pages -= inode.metadata.written.count();
            self.inodes.remove(&ino);
            self.backing.free(ino);
        }
    }

    /// Path of the name that an inode got last; empty for the root.
    fn path(&self, mut ino: Ino) -> PathBuf {
        let mut names = Vec::new();
        while let Some(inode) = self.inodes.get(&ino).filter(|_| ino != ROOT) {
            names.push(&inode.entry.name);
            ino = inode.entry.directory;
        }
        names.into_iter().rev().collect()
    }

    /// Path of an inode for reports.
    pub(crate) fn describe(&self, ino: Ino) -> String {
        match self.path(ino).display().to_string() {
            _ if ino == ROOT => "the data directory".to_owned(),
            path if path.is_empty() => "a file without a name".to_owned(),
            path => path,
        }
    }

    fn open_directory(&self, ino: Ino) -> Result<File> {
        Ok(backing::open_below(&self.backing.root, &self.path(ino), OFlag::O_DIRECTORY)?)
    }

    /// Lists all names below `top`, parents first.
    fn walk(&self, top: Ino) -> Vec<(Entry, Ino)> {
        let mut found: Vec<(Entry, Ino)> = Vec::new();
        let (mut next, mut visited) = (Some(top), 0);
        while let Some(directory) = next {
            for (name, ino) in self.inodes.get(&directory).into_iter().flat_map(|it| &it.children) {
                found.push((Entry { directory, name: name.clone() }, *ino));
            }
            next = found.get(visited).map(|(_, ino)| *ino);
            visited += 1;
        }
        found
    }

    /// Finds the first path of each inode that has a name.
    fn paths(&self) -> BTreeMap<Ino, PathBuf> {
        let mut paths = BTreeMap::new();
        paths.insert(ROOT, PathBuf::new());
        for (entry, ino) in self.walk(ROOT) {
            let path = paths[&entry.directory].join(entry.name);
            paths.entry(ino).or_insert(path);
        }
        paths
    }
}
