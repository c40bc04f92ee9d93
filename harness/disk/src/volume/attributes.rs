//! Modes, owners, times and extended attributes. Their changes are durable at once.

use std::ffi::{OsStr, OsString};

use nix::errno::Errno;
use nix::fcntl::{AtFlags, readlinkat};
use nix::sys::stat::{FileStat, UtimensatFlags, fchmod, fstat, fstatat, futimens, utimensat};
use nix::sys::statvfs::{Statvfs, fstatvfs};
use nix::sys::time::TimeSpec;

use super::backing::pool_name;
use super::{Access, Ino, Volume};
use crate::failure::{Failure, Result, refuse};

/// Space for the extended attributes of one inode, as on ext4.
const XATTR_BYTES_MAX: usize = 4096;

impl Volume {
    /// Reads the status of the backing file, which has the times and the number of blocks.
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

    pub(crate) fn set_times(&mut self, ino: Ino, read: TimeSpec, written: TimeSpec) -> Result<()> {
        let inode = self.inode(ino)?;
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
        Ok(())
    }
}
