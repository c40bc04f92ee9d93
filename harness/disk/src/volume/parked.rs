//! A volume whose node is down while its machine runs: what was unsynced stays so.

use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::backing::{self, POOL};
use super::{Change, Volume};

/// Name, inode, mode, and for a file its size and time of change, as the host has them.
type Status = (OsString, u64, u32, Option<(u64, i64, i64)>);

/// Volume between two mounts.
pub(crate) struct Parked {
    volume: Volume,
    tree: Vec<Status>,
}

impl Volume {
    /// Ends a mount. The pool moves to `folder`, so that others find an ordinary tree.
    pub(crate) fn park(mut self, folder: &Path) -> io::Result<Parked> {
        self.backing.move_pool(folder.join(POOL))?;
        Ok(Parked { tree: self.host_tree()?, volume: self })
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

    fn host_tree(&self) -> io::Result<Vec<Status>> {
        let status = |(name, it): (OsString, std::fs::Metadata)| {
            let content = (!it.is_dir()).then(|| (it.len(), it.ctime(), it.ctime_nsec()));
            (name, it.ino(), it.mode(), content)
        };
        let root = File::open(&self.backing.path)?;
        let mut tree = vec![status((OsString::new(), root.metadata()?))];
        for (_, path) in self.paths().iter().filter(|(ino, _)| self.inodes[*ino].is_directory()) {
            tree.extend(backing::Directory::open(&root, path)?.list()?.into_iter().map(status));
        }
        Ok(tree)
    }
}

impl Parked {
    /// Returns the volume; `None` if others have changed the tree, which its logs would not fit.
    pub(crate) fn resume(self) -> Option<Volume> {
        let Parked { mut volume, tree } = self;
        volume.host_tree().ok().filter(|found| *found == tree)?;
        volume.backing.move_pool(volume.backing.path.join(POOL)).ok()?;
        Some(volume)
    }
}
