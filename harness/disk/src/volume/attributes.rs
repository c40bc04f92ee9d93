//! Modes, owners, times and extended attributes. Their changes are durable at once.

use std::ffi::{OsStr, OsString};

use nix::errno::Errno;
use nix::fcntl::{AtFlags, readlinkat};
use nix::sys::stat::{FileStat, UtimensatFlags, fchmod, fstat, fstatat, futimens, utimensat};
use nix::sys::statvfs::{Statvfs, fstatvfs};
use nix::sys::time::TimeSpec;

use super::backing::pool_name;
use super::{Access, Ino, Stamp, Time, Volume};
use crate::failure::{Failure, Result, refuse};

/// Space for the extended attributes of one inode, as on ext4.
const XATTR_BYTES_MAX: usize = 4096;

impl Volume {
    /// Reads the status of the backing file, which has the number of blocks.
    pub(crate) fn status(&mut self, ino: Ino) -> Result<FileStat> {
        let inode = self.inode(ino)?;
        Ok(match (inode.is_directory(), inode.links) {
            // A removed directory has no backing directory.
            (true, 0) => fstat(&self.backing.pool)?,
            (true, _) => fstat(&self.open_directory(ino)?)?,
            _ => fstatat(&self.backing.pool, &*pool_name(ino), AtFlags::AT_SYMLINK_NOFOLLOW)?,
        })
    }

    pub(crate) fn host_space(&self) -> Result<Statvfs> {
        Ok(fstatvfs(&self.backing.root)?)
    }

    pub(crate) fn read_link(&self, ino: Ino) -> Result<OsString> {
        Ok(readlinkat(&self.backing.pool, &*pool_name(ino))?)
    }

    pub(crate) fn set_access(&mut self, ino: Ino, access: Access) -> Result<()> {
        let inode = self.inode(ino)?;
        if std::mem::replace(&mut inode.metadata.access, access).mode != access.mode {
            // Only readers on the host see these modes, so an error does not concern the node.
            let _ = match access.kind() {
                libc::S_IFREG => fchmod(self.backing.file(ino)?, access.on_host()),
                libc::S_IFDIR if inode.links > 0 => {
                    fchmod(&self.open_directory(ino)?, access.on_host())
                }
                _ => Ok(()),
            };
        }
        Ok(())
    }

    /// Notes a change of an inode's content. Returns the stamp of that change.
    pub(super) fn touch(&mut self, ino: Ino) -> Result<Stamp> {
        self.inode(ino)?.metadata.times.written = self.wall_time;
        self.touch_status(ino)
    }

    /// Notes a change of an inode's attributes or names.
    pub(crate) fn touch_status(&mut self, ino: Ino) -> Result<Stamp> {
        let (stamp, time) = (self.stamp(), self.wall_time);
        let inode = self.inode(ino)?;
        (inode.log.changed, inode.metadata.times.changed) = (stamp, time);
        Ok(stamp)
    }

    /// Sets times, also for readers on the host.
    pub(crate) fn set_times(&mut self, ino: Ino, read: Time, written: Time) -> Result<()> {
        let inode = self.inode(ino)?;
        (inode.metadata.times.read, inode.metadata.times.written) = (read, written);
        let [read, written] = [read, written].map(|it| TimeSpec::new(it.0, it.1.into()));
        if !inode.is_directory() {
            let flags = UtimensatFlags::NoFollowSymlink;
            utimensat(&self.backing.pool, &*pool_name(ino), &read, &written, flags)?;
        } else if inode.links > 0 {
            futimens(&self.open_directory(ino)?, &read, &written)?;
        }
        Ok(())
    }

    /// Sets or removes an extended attribute, with the flags of `setxattr`.
    pub(crate) fn set_xattr(
        &mut self,
        ino: Ino,
        name: &OsStr,
        value: Option<&[u8]>,
        flags: i32,
    ) -> Result<()> {
        if value.is_some() && name.as_encoded_bytes().starts_with(b"system.") {
            return Err(Failure::Unsupported(Errno::EOPNOTSUPP, "access control lists".into()));
        }
        let xattrs = &mut self.inode(ino)?.metadata.xattrs;
        match xattrs.iter().any(|(it, _)| it == name) {
            true if flags & libc::XATTR_CREATE != 0 => return refuse(Errno::EEXIST),
            false if flags & libc::XATTR_REPLACE != 0 => return refuse(Errno::ENODATA),
            _ => {}
        }
        let others = xattrs.iter().filter(|(it, _)| it != name);
        let used: usize = others.map(|(name, value)| name.len() + value.len()).sum();
        if used + name.len() + value.map_or(0, <[u8]>::len) > XATTR_BYTES_MAX {
            let what = format!("extended attributes of a file exceed {XATTR_BYTES_MAX} bytes");
            return Err(Failure::Limit(what));
        }
        xattrs.retain(|(it, _)| it != name);
        xattrs.extend(value.map(|value| (name.to_owned(), value.to_vec())));
        self.touch_status(ino).map(drop)
    }
}
