//! A volume whose node is down while its machine runs: what was unsynced stays so.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::backing::{self, POOL};
use super::{Change, Stored, Volume};
use crate::failure::Result;

/// Inode, mode, and for a file its size and time of change, as the host has them.
type Status = (u64, u32, Option<(u64, i64, i64)>);

/// Volume between two mounts.
pub(crate) struct Parked {
    volume: Volume,
    tree: BTreeMap<PathBuf, Status>,
}

impl Volume {
    /// Ends a mount. The pool moves to `folder`, so that others find an ordinary tree.
    pub(crate) fn park(mut self, folder: &Path) -> io::Result<Parked> {
        self.backing.move_pool(folder.join(POOL))?;
        Ok(Parked { tree: self.host_tree(), volume: self })
    }

    /// Drops the references of a kernel whose mount has ended.
    pub(crate) fn forget_all(&mut self) {
        self.inodes.values_mut().for_each(|inode| inode.references = 0);
        for (_, change) in &self.journal {
            if let Change::Removed(_, ino) | Change::Moved { replaced: Some(ino), .. } = change {
                self.inodes.entry(*ino).and_modify(|inode| inode.references += 1);
            }
        }
        Vec::from_iter(self.inodes.keys().copied()).into_iter().for_each(|it| self.forget(it, 0));
    }

    /// Lists the entries of the volume's directories, as far as the host still has these.
    fn host_tree(&self) -> BTreeMap<PathBuf, Status> {
        let status = |it: std::fs::Metadata| {
            (it.ino(), it.mode(), (!it.is_dir()).then(|| (it.len(), it.ctime(), it.ctime_nsec())))
        };
        let Ok(root) = File::open(&self.backing.path) else { return BTreeMap::new() };
        let mut tree = BTreeMap::from_iter(root.metadata().map(|it| (PathBuf::new(), status(it))));
        for (_, path) in self.paths().iter().filter(|(ino, _)| self.inodes[*ino].is_directory()) {
            let entries = backing::Directory::open(&root, path).and_then(|it| it.list());
            tree.extend(entries.into_iter().flatten().map(|it| (path.join(it.0), status(it.1))));
        }
        tree
    }
}

impl Parked {
    /// Returns the volume. If others have changed the tree, its names and the changed files are
    /// durable, because their logs would not fit.
    pub(crate) fn resume(self, stored: &Stored) -> Result<Volume> {
        let Parked { volume: mut old, tree } = self;
        let (found, pool) = (old.host_tree(), old.backing.path.join(POOL));
        if found == tree && old.backing.move_pool(pool).is_ok() {
            return Ok(old);
        }
        old.commit(old.now);
        let mut new = stored.load(old.options, old.mount_point)?;
        (new.now, new.progress, new.log_bytes) = (old.now, old.progress, old.log_bytes);
        for (ino, path) in new.paths() {
            let is_same = found.get(&path).is_some_and(|it| tree.get(&path) == Some(it));
            if let Some(former) = old.inodes.remove(&ino).filter(|_| is_same) {
                let inode = new.inode(ino)?;
                (inode.log, inode.last_sync) = (former.log, former.last_sync);
            }
        }
        Ok(new)
    }
}
