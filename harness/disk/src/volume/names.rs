//! Changes of names, and their reversal.
//!
//! The kernel has checked permissions and types, and that no directory moves below itself.

use std::ffi::OsStr;

use nix::errno::Errno;
use nix::fcntl::{AtFlags, renameat};
use nix::sys::stat::{SFlag, mkdirat, mknodat};
use nix::unistd::{UnlinkatFlags, linkat, symlinkat, unlinkat};

use super::backing::{POOL, pool_name};
use super::{Access, Entry, Ino, Inode, ROOT, Volume};
use crate::SYNC_NAME;
use crate::failure::{Failure, Result, refuse};

/// Largest number of names in a volume.
pub(super) const NAMES_MAX: usize = 200_000;
const NAME_BYTES_MAX: usize = 255;
/// Longest path of a new name: four times what one call can pass.
const PATH_BYTES_MAX: usize = 16_384;

/// Record of the journal. It holds a reference to a removed or replaced inode.
pub(super) enum Change {
    Added(Entry),
    Removed(Entry, Ino),
    Moved { from: Entry, to: Entry, replaced: Option<Ino> },
    Exchanged(Entry, Entry),
}

impl Volume {
    pub(crate) fn find(&mut self, entry: &Entry) -> Result<Option<Ino>> {
        if entry.name.len() > NAME_BYTES_MAX {
            return refuse(Errno::ENAMETOOLONG);
        }
        Ok(self.inode(entry.directory)?.children.get(&entry.name).copied())
    }

    fn existing(&mut self, entry: &Entry) -> Result<Ino> {
        self.find(entry)?.ok_or(Failure::Ordinary(Errno::ENOENT))
    }

    fn check_new(&mut self, entry: &Entry) -> Result<()> {
        if self.find(entry)?.is_some() {
            refuse(Errno::EEXIST)
        } else if entry.directory == ROOT && (entry.name == POOL || entry.name == SYNC_NAME) {
            Err(Failure::Unsupported(Errno::EPERM, format!("the name {}", entry.name.display())))
        } else if self.names >= NAMES_MAX {
            Err(too_many_names())
        } else if self.path(entry.directory).as_os_str().len() + entry.name.len() > PATH_BYTES_MAX {
            let what = format!("a path in the data directory exceeds {PATH_BYTES_MAX} bytes");
            Err(Failure::Limit(what))
        } else {
            Ok(())
        }
    }

    /// Creates an inode; without a name if that of `entry` is empty. Only a link uses `target`.
    pub(crate) fn create(
        &mut self,
        entry: Entry,
        mut access: Access,
        target: &OsStr,
    ) -> Result<Ino> {
        let parent = self.inode(entry.directory)?.metadata.access;
        if parent.mode & libc::S_ISGID != 0 {
            access.gid = parent.gid;
            access.mode |= if access.is_directory() { libc::S_ISGID } else { 0 };
        }
        let (pool, name) = (&self.backing.pool, pool_name(self.last_ino + 1));
        match access.kind_on_host() {
            libc::S_IFDIR => {}
            libc::S_IFLNK => symlinkat(target, pool, &*name)?,
            kind => {
                mknodat(pool, &*name, SFlag::from_bits_truncate(kind), access.on_host(), 0)?;
            }
        }
        let mut inode = Inode::default();
        inode.metadata.access = access;
        inode.metadata.times.read = self.wall_time;
        let ino = self.add_inode(None, inode);
        self.inode(ino)?.log.reshaped = self.touch(ino)?;
        if !entry.name.is_empty() {
            self.link(entry, ino).inspect_err(|_| self.forget(ino, 0))?;
        }
        Ok(ino)
    }

    pub(crate) fn link(&mut self, entry: Entry, ino: Ino) -> Result<()> {
        self.check_new(&entry)?;
        self.attach(&entry, ino)?;
        self.touch_name(&entry, ino)?;
        self.record(Change::Added(entry));
        Ok(())
    }

    pub(crate) fn remove(&mut self, entry: Entry) -> Result<()> {
        let ino = self.existing(&entry)?;
        if !self.inode(ino)?.children.is_empty() {
            return refuse(Errno::ENOTEMPTY);
        }
        self.detach(&entry, ino)?;
        self.inode(ino)?.references += 1;
        self.touch_name(&entry, ino)?;
        self.record(Change::Removed(entry, ino));
        Ok(())
    }

    pub(crate) fn rename(&mut self, from: Entry, to: Entry) -> Result<()> {
        let (ino, replaced) = (self.existing(&from)?, self.find(&to)?);
        match replaced {
            None => self.check_new(&to)?,
            Some(old) if old == ino => return Ok(()),
            Some(old) if !self.inode(old)?.children.is_empty() => return refuse(Errno::ENOTEMPTY),
            Some(_) => self.send_replacement(ino)?,
        }
        self.shift(&from, &to)?;
        if let Some(old) = replaced {
            self.inode(old)?.references += 1;
            self.touch_status(old)?;
        }
        self.touch_name(&from, ino)?;
        self.touch_name(&to, ino)?;
        self.record(Change::Moved { from, to, replaced });
        Ok(())
    }

    pub(crate) fn exchange(&mut self, first: Entry, second: Entry) -> Result<()> {
        if self.existing(&first)? != self.existing(&second)? {
            self.swap(&first, &second)?;
            for entry in [&first, &second] {
                let ino = self.existing(entry)?;
                self.touch_name(entry, ino)?;
            }
            self.record(Change::Exchanged(first, second));
        }
        Ok(())
    }

    fn touch_name(&mut self, entry: &Entry, ino: Ino) -> Result<()> {
        self.touch(entry.directory)?;
        self.touch_status(ino).map(drop)
    }

    /// Reverses a change. Returns the inodes that it concerned, each with a description.
    pub(super) fn revert(&mut self, change: Change) -> Result<Vec<(Ino, String)>> {
        Ok(match change {
            Change::Added(entry) => {
                let ino = self.existing(&entry)?;
                let mut undone = vec![(ino, "creation".to_owned())];
                // Under `posix`, a lost directory may have durable entries.
                for (entry, ino) in self.walk(ino).into_iter().rev() {
                    self.detach(&entry, ino)?;
                    undone.push((ino, "creation of its directory".to_owned()));
                }
                self.detach(&entry, ino)?;
                undone
            }
            Change::Removed(entry, ino) => {
                self.attach(&entry, ino)?;
                vec![(ino, "removal".to_owned())]
            }
            Change::Moved { from, to, replaced } => {
                let ino = self.shift(&to, &from)?;
                let mut undone = vec![(ino, format!("rename from {}", self.describe(ino)))];
                if let Some(old) = replaced {
                    self.attach(&to, old)?;
                    undone.push((old, "replacement".to_owned()));
                }
                undone
            }
            Change::Exchanged(first, second) => {
                let ino = self.swap(&first, &second)?;
                vec![(ino, format!("exchange with {}", self.describe(ino)))]
            }
        })
    }

    fn attach(&mut self, entry: &Entry, ino: Ino) -> Result<()> {
        let (parent, name) = (self.open_directory(entry.directory)?, entry.name.as_os_str());
        let access = self.inode(ino)?.metadata.access;
        if access.is_directory() {
            mkdirat(&parent, name, access.on_host())?;
        } else {
            linkat(&self.backing.pool, &*pool_name(ino), &parent, name, AtFlags::empty())?;
        }
        self.bind(entry, Some(ino))
    }

    fn detach(&mut self, entry: &Entry, ino: Ino) -> Result<()> {
        let flags = match self.inode(ino)?.is_directory() {
            true => UnlinkatFlags::RemoveDir,
            false => UnlinkatFlags::NoRemoveDir,
        };
        unlinkat(&self.open_directory(entry.directory)?, &*entry.name, flags)?;
        self.bind(entry, None)
    }

    fn shift(&mut self, from: &Entry, to: &Entry) -> Result<Ino> {
        let ino = self.existing(from)?;
        let source = self.open_directory(from.directory)?;
        renameat(&source, &*from.name, &self.open_directory(to.directory)?, &*to.name)?;
        self.bind(from, None)?;
        self.bind(to, Some(ino))?;
        Ok(ino)
    }

    /// Exchanges two names by three renames, which every backing file system supports.
    fn swap(&mut self, first: &Entry, second: &Entry) -> Result<Ino> {
        let (ino, spare) = (self.existing(first)?, OsStr::new("exchanged"));
        renameat(&self.open_directory(first.directory)?, &*first.name, &self.backing.pool, spare)?;
        self.shift(second, first)?;
        let parent = self.open_directory(second.directory)?;
        renameat(&self.backing.pool, spare, &parent, &*second.name)?;
        self.bind(second, Some(ino))?;
        Ok(ino)
    }

    /// Sets or removes a name in memory.
    pub(super) fn bind(&mut self, entry: &Entry, ino: Option<Ino>) -> Result<()> {
        if let Some(old) = self.inode(entry.directory)?.children.remove(&entry.name) {
            let old = self.inode(old)?;
            old.links -= 1;
            let subdirectories = u32::from(old.is_directory());
            self.inode(entry.directory)?.subdirectories -= subdirectories;
            self.names -= 1;
        }
        if let Some(ino) = ino {
            let new = self.inode(ino)?;
            new.links += 1;
            new.entry = entry.clone();
            let subdirectories = u32::from(new.is_directory());
            let parent = self.inode(entry.directory)?;
            parent.subdirectories += subdirectories;
            parent.children.insert(entry.name.clone(), ino);
            self.names += 1;
        }
        Ok(())
    }
}

pub(super) fn too_many_names() -> Failure {
    Failure::Limit(format!("the data directory reached its limit of {NAMES_MAX} files"))
}
