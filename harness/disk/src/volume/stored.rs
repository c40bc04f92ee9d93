//! A node's files between mounts: an ordinary tree, and metadata in memory.

use std::collections::{BTreeMap, VecDeque};
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use super::backing::{Backing, POOL, pool_name};
use super::inode::Metadata;
use super::names::{NAMES_MAX, too_many_names};
use super::{Access, Entry, Inode, ROOT, Volume};
use crate::DiskOptions;
use crate::failure::Result;

/// Metadata of a file, with the means to notice that others replaced it or changed its mode.
pub(super) struct StoredFile {
    pub(super) metadata: Metadata,
    host_ino: u64,
    host_mode: u32,
}

impl StoredFile {
    pub(super) fn is(&self, host: &fs::Metadata) -> bool {
        self.host_ino == host.ino() && self.metadata.access.kind() == host.mode() & libc::S_IFMT
    }
}

/// A node's files between mounts.
pub(crate) struct Stored {
    pub(super) path: PathBuf,
    pub(super) files: BTreeMap<PathBuf, StoredFile>,
    /// Number of flips and truncations since the last repair.
    pub(super) damages: usize,
}

impl Stored {
    pub(crate) fn new(path: &Path) -> Stored {
        Stored { path: path.to_owned(), files: BTreeMap::new(), damages: 0 }
    }

    /// Reads the tree, all of which is durable. The owner of `mount_point` stands for the owner of
    /// the backing directory, because the node's namespace may have other ids than the host.
    pub(crate) fn load(&self, options: DiskOptions, mount_point: Access) -> Result<Volume> {
        let mut volume = Volume::new(Backing::open(&self.path)?, options);
        let root = volume.backing.root.metadata()?;
        volume.add_inode(Inode { links: 1, ..self.inode(Path::new(""), &root, mount_point) });
        let mut by_host_ino = BTreeMap::new();
        // The order is that of `Volume::paths`, so both find the same name of a hard link first.
        let mut directories = VecDeque::from([ROOT]);
        while let Some(directory) = directories.pop_front() {
            let parent = volume.path(directory);
            let mut names = BTreeMap::new();
            for found in fs::read_dir(self.path.join(&parent))?.take(NAMES_MAX + 2) {
                names.insert(found?.file_name(), directory);
            }
            for name in names.into_keys().filter(|name| directory != ROOT || name != POOL) {
                if volume.names >= NAMES_MAX {
                    return Err(too_many_names());
                }
                let path = parent.join(&name);
                let host = fs::symlink_metadata(self.path.join(&path))?;
                let known = by_host_ino.get(&host.ino()).copied();
                let ino = known.unwrap_or_else(|| {
                    let own = Access { mode: host.mode(), ..mount_point };
                    let foreign = Access { uid: host.uid(), gid: host.gid(), ..own };
                    let access = if host.uid() == root.uid() { own } else { foreign };
                    volume.add_inode(self.inode(&path, &host, access))
                });
                if host.is_dir() {
                    directories.push_back(ino);
                } else if known.is_none() {
                    by_host_ino.insert(host.ino(), ino);
                    let pooled = self.path.join(POOL).join(pool_name(ino));
                    add_to_pool(&self.path.join(&path), &host, &pooled).map_err(|error| {
                        io::Error::other(format!("cannot link {}: {error}", path.display()))
                    })?;
                }
                volume.bind(&Entry { directory, name }, Some(ino))?;
            }
        }
        Ok(volume)
    }

    /// Builds the inode of a backing file. An unknown file gets `access`.
    fn inode(&self, path: &Path, host: &fs::Metadata, access: Access) -> Inode {
        let mut metadata = Metadata { access, ..Metadata::default() };
        if let Some(known) = self.files.get(path).filter(|known| known.is(host)) {
            metadata = known.metadata.clone();
            metadata.written.remove_within(host.len()..u64::MAX);
            if known.host_mode != host.mode() {
                metadata.access.mode = host.mode();
            }
        }
        Inode { metadata, size: host.len(), ..Inode::default() }
    }

    /// Ends a mount. Everything that the volume has is then durable.
    pub(crate) fn store(&mut self, mut volume: Volume) {
        self.files.clear();
        for (ino, path) in volume.paths() {
            // Others may have removed the file since the node ended.
            if let (Ok(host), Ok(inode)) = (volume.status(ino), volume.inode(ino)) {
                let metadata = std::mem::take(&mut inode.metadata);
                let file = StoredFile { metadata, host_ino: host.st_ino, host_mode: host.st_mode };
                self.files.insert(path, file);
            }
        }
    }
}

fn add_to_pool(path: &Path, host: &fs::Metadata, pooled: &Path) -> io::Result<()> {
    if !host.is_file() {
        return fs::hard_link(path, pooled);
    }
    let is_usable = host.mode() & 0o600 == 0o600;
    if is_usable && fs::hard_link(path, pooled).is_ok() {
        return Ok(());
    }
    // The controller cannot write a file that is read-only or another user's, but a copy.
    fs::copy(path, pooled)?;
    fs::set_permissions(pooled, Permissions::from_mode(host.mode() & 0o777 | 0o600))?;
    let spare = pooled.with_extension("copy");
    fs::hard_link(pooled, &spare)?;
    fs::rename(spare, path)
}
