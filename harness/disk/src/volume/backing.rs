//! The directory on the host that holds a volume's files.
//!
//! During a mount, each inode but a directory has an additional hard link in the *pool*, named by
//! its number. So a removed file needs no open descriptor, and its removal can be undone.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::fcntl::{FallocateFlags, OFlag, fallocate, openat};
use nix::sys::stat::{Mode, mkdirat};
use nix::unistd::{Whence, lseek};

use super::Ino;
use super::names::NAMES_MAX;
use super::pages::{PAGE, touched};

/// Name of the pool in the backing directory. The node does not see it.
pub const POOL: &str = ".tribunal-inodes";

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

/// Lists up to `limit` of `pages` that are no holes.
pub(super) fn pages_with_data(
    file: &File,
    mut pages: Range<u64>,
    limit: usize,
) -> Result<Vec<u64>, Errno> {
    let mut found = Vec::new();
    while !pages.is_empty() && found.len() < limit {
        let start = match lseek(file, (pages.start * PAGE) as i64, Whence::SeekData) {
            Err(Errno::ENXIO) => break,
            start => start?,
        };
        let data = touched(&(start as u64..lseek(file, start, Whence::SeekHole)? as u64));
        found.extend((data.start..data.end.min(pages.end)).take(limit - found.len()));
        pages.start = data.end.max(pages.start + 1);
    }
    Ok(found)
}

/// Open directory, whose own path may be too long for a call.
pub(super) struct Directory(File);

impl Directory {
    pub(super) fn open(root: &File, path: &Path) -> io::Result<Directory> {
        open_below(root, path, OFlag::O_DIRECTORY).map(Directory)
    }

    /// Short path of the directory, while it is open.
    pub(super) fn path(&self) -> PathBuf {
        // Under a supervisor, the threads of the disks have descriptors of their own.
        format!("/proc/thread-self/fd/{}", self.0.as_raw_fd()).into()
    }

    /// Lists the entries, up to a few more than a volume may have.
    pub(super) fn list(&self) -> io::Result<BTreeMap<OsString, fs::Metadata>> {
        let entries = fs::read_dir(self.path())?.take(NAMES_MAX + 2);
        entries.map(|found| found.and_then(|it| Ok((it.file_name(), it.metadata()?)))).collect()
    }
}

/// Backing directory with its pool.
pub(super) struct Backing {
    pub(super) path: PathBuf,
    pub(super) root: File,
    pub(super) pool: File,
    pool_path: PathBuf,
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
        Ok(Backing {
            path: path.to_owned(),
            root,
            pool,
            pool_path: path.join(POOL),
            open: Vec::new(),
        })
    }

    pub(super) fn move_pool(&mut self, to: PathBuf) -> io::Result<()> {
        fs::rename(&self.pool_path, &to)?;
        self.pool_path = to;
        Ok(())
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
        let _ = fs::remove_dir_all(&self.pool_path);
    }
}

pub(super) fn pool_name(ino: Ino) -> PathBuf {
    ino.to_string().into()
}
