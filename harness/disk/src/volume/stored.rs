//! A node's files between mounts: an ordinary tree, and metadata in memory.

use std::collections::{BTreeMap, VecDeque};
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use super::backing::{Backing, Directory, POOL, pool_name};
use super::file_log::FileLog;
use super::inode::{Metadata, Times};
use super::names::{NAMES_MAX, too_many_names};
use super::{Access, Entry, Ino, Inode, ROOT, Volume};
use crate::DiskOptions;
use crate::failure::Result;

/// Metadata of a file, with the means to notice that others replaced or changed it.
pub(super) struct StoredFile {
    pub(super) metadata: Metadata,
    ino: Ino,
    host_written: (i64, i64),
    host_ino: u64,
    host_mode: u32,
}

impl StoredFile {
    pub(super) fn is(&self, host: &fs::Metadata) -> bool {
        self.host_ino == host.ino()
            && self.metadata.access.kind_on_host() == host.mode() & libc::S_IFMT
    }
}

/// A node's files between mounts.
pub(crate) struct Stored {
    pub(super) path: PathBuf,
    pub(super) files: BTreeMap<PathBuf, StoredFile>,
    /// Number of flips and truncations since the last repair.
    pub(super) damages: usize,
    last_ino: Ino,
    /// Time for the files that others have changed; `None` takes the host's times.
    pub(crate) found_at: Option<super::Time>,
}

impl Stored {
    pub(crate) fn new(path: &Path) -> Stored {
        Stored {
            path: path.to_owned(),
            files: BTreeMap::new(),
            damages: 0,
            last_ino: ROOT,
            found_at: None,
        }
    }

    /// Reads the tree, all of which is durable. The owner of `mount_point` stands for the owner of
    /// the backing directory, because the node's namespace may have other ids than the host.
    pub(crate) fn load(&self, options: DiskOptions, mount_point: Access) -> Result<Volume> {
        let mut volume = Volume::new(Backing::open(&self.path)?, options, mount_point);
        let root = volume.backing.root.metadata()?;
        volume.last_ino = self.last_ino;
        let (_, inode) = self.inode(Path::new(""), &root, mount_point);
        volume.add_inode(Some(ROOT), Inode { links: 1, ..inode });
        let mut by_host_ino = BTreeMap::new();
        // The order is that of `Volume::paths`, so both find the same name of a hard link first.
        let mut directories = VecDeque::from([ROOT]);
        while let Some(directory) = directories.pop_front() {
            let parent = volume.path(directory);
            let opened = Directory::open(&volume.backing.root, &parent)?;
            let entries = opened.list()?.into_iter();
            for (name, host) in entries.filter(|(name, _)| directory != ROOT || name != POOL) {
                if volume.names >= NAMES_MAX {
                    return Err(too_many_names());
                }
                let path = parent.join(&name);
                let known = by_host_ino.get(&host.ino()).copied();
                let ino = known.unwrap_or_else(|| {
                    let own = Access { mode: host.mode(), ..mount_point };
                    let foreign = Access { uid: host.uid(), gid: host.gid(), ..own };
                    let access = if host.uid() == root.uid() { own } else { foreign };
                    let (former, inode) = self.inode(&path, &host, access);
                    volume.add_inode(former, inode)
                });
                if host.is_dir() {
                    directories.push_back(ino);
                } else if known.is_none() {
                    by_host_ino.insert(host.ino(), ino);
                    let pooled = self.path.join(POOL).join(pool_name(ino));
                    add_to_pool(&opened.path().join(&name), &host, &pooled).map_err(|error| {
                        io::Error::other(format!("cannot link {}: {error}", path.display()))
                    })?;
                }
                volume.bind(&Entry { directory, name }, Some(ino))?;
            }
        }
        Ok(volume)
    }

    /// Builds the inode of a backing file, with its former number. An unknown file gets `access`.
    fn inode(&self, path: &Path, host: &fs::Metadata, access: Access) -> (Option<Ino>, Inode) {
        let time = |seconds, nanos: i64| self.found_at.unwrap_or((seconds, nanos as u32));
        let times = Times {
            read: time(host.atime(), host.atime_nsec()),
            written: time(host.mtime(), host.mtime_nsec()),
            changed: time(host.ctime(), host.ctime_nsec()),
        };
        let mut metadata = Metadata { access, times, ..Metadata::default() };
        let known = self.files.get(path).filter(|known| known.is(host));
        if let Some(known) = known {
            metadata = known.metadata.clone();
            metadata.written.remove_within(host.len()..u64::MAX);
            if known.host_mode != host.mode() {
                metadata.access.mode = host.mode();
            }
            // The pool changes the time of the root on the host.
            if known.host_written != (host.mtime(), host.mtime_nsec()) && known.ino != ROOT {
                metadata.times = times;
            }
        }
        let log = FileLog::new(host.len(), metadata.written.clone());
        (known.map(|it| it.ino), Inode { metadata, size: host.len(), log, ..Inode::default() })
    }

    /// Takes over the metadata of a volume whose mount has ended.
    pub(crate) fn store(&mut self, volume: &mut Volume) {
        self.files.clear();
        self.last_ino = volume.last_ino;
        for (ino, path) in volume.paths() {
            // Others may have removed the file since the node ended.
            if let (Ok(host), Ok(inode)) = (volume.status(ino), volume.inode(ino)) {
                let file = StoredFile {
                    metadata: inode.metadata.clone(),
                    ino,
                    host_written: (host.st_mtime, host.st_mtime_nsec),
                    host_ino: host.st_ino,
                    host_mode: host.st_mode,
                };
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
