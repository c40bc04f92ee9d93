//! The directory on the host that holds a volume's files.
//!
//! During a mount, each inode but a directory has an additional hard link in the *pool*, named by
//! its number. So a removed file needs no open descriptor, and its removal can be undone.

use std::fs::{self, File};
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::fcntl::{FallocateFlags, OFlag, fallocate, openat};
use nix::sys::stat::{Mode, mkdirat};

use super::Ino;

/// Name of the pool in the backing directory. The node does not see it.
pub(super) const POOL: &str = ".tribunal-inodes";

/// Largest number of backing files that are open at a time.
const OPEN_FILES_MAX: usize = 16;

/// Opens `path` below `root` without following any symbolic link.
pub(super) fn open_below(root: &File, path: &Path, access: OFlag) -> io::Result<File> {
    let open = |parent: &File, name: &Path, flags| {
        let flags = flags | OFlag::O_NOFOLLOW | OFlag::O_CLOEXEC | OFlag::O_NONBLOCK;
        openat(parent, name, flags, Mode::empty()).map(|fd: OwnedFd| File::from(fd))
    };
    let mut parent = None;
    for name in path.parent().unwrap_or(Path::new("")) {
        parent = Some(open(parent.as_ref().unwrap_or(root), name.as_ref(), OFlag::O_DIRECTORY)?);
    }
    let name = path.file_name().map_or(Path::new("."), Path::new);
    Ok(open(parent.as_ref().unwrap_or(root), name, access)?)
}

/// Reads the bytes from `start` to `end`; none if `end` is not larger.
pub(super) fn read(file: &File, start: u64, end: u64) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; end.saturating_sub(start) as usize];
    file.read_exact_at(&mut bytes, start)?;
    Ok(bytes)
}

pub(super) fn punch_hole(file: &File, start: u64, end: u64) -> Result<(), Errno> {
    let flags = FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_KEEP_SIZE;
    fallocate(file, flags, start as i64, (end - start) as i64)
}

/// Backing directory with its pool.
pub(super) struct Backing {
    pub(super) path: PathBuf,
    pub(super) root: File,
    pub(super) pool: File,
    /// Open files, the most recently used first.
    open: Vec<(Ino, File)>,
}

impl Backing {
    pub(super) fn open(path: &Path) -> io::Result<Backing> {
        let root = File::open(path)?;
        // A killed controller leaves its pool. If it cannot be removed, creating it fails.
        let _ = fs::remove_dir_all(path.join(POOL));
        mkdirat(&root, POOL, Mode::S_IRWXU)?;
        let pool = open_below(&root, Path::new(POOL), OFlag::O_DIRECTORY)?;
        Ok(Backing { path: path.to_owned(), root, pool, open: Vec::new() })
    }

    pub(super) fn file(&mut self, ino: Ino) -> io::Result<&File> {
        if let Some(index) = self.open.iter().position(|(it, _)| *it == ino) {
            self.open[..=index].rotate_right(1);
        } else {
            self.open.truncate(OPEN_FILES_MAX - 1);
            let file = open_below(&self.pool, &pool_name(ino), OFlag::O_RDWR)?;
            self.open.insert(0, (ino, file));
        }
        Ok(&self.open[0].1)
    }

    pub(super) fn free(&mut self, ino: Ino) {
        self.open.retain(|(it, _)| *it != ino);
        // After an error the link goes with the pool.
        let flags = nix::unistd::UnlinkatFlags::NoRemoveDir;
        let _ = nix::unistd::unlinkat(&self.pool, &*pool_name(ino), flags);
    }
}

impl Drop for Backing {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(self.path.join(POOL));
    }
}

pub(super) fn pool_name(ino: Ino) -> PathBuf {
    ino.to_string().into()
}
