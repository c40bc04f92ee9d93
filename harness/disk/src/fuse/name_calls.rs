//! Requests that read or change directories.

use std::ffi::{OsStr, OsString};

use nix::errno::Errno;
use tribunal_history::Action;

use super::notices::Notice;
use super::session::Session;
use super::wire::{CACHE_SECONDS, Reply, Request};
use crate::failure::{Failure, Result, refuse};
use crate::volume::{Access, Entry, Ino, ROOT};

/// Size of `fuse_attr`.
const ATTRIBUTE_BYTES: usize = 88;
/// Size of `fuse_dirent` without the name.
const DIRENT_BYTES: usize = 24;

/// Names, inodes and types of a directory, copied so that changes do not move its offsets.
pub(super) type Listing = Vec<(OsString, Ino, u32)>;

/// Builds `fuse_entry_out` up to its attributes. Inode 0 says that the name does not exist.
fn entry_header(ino: Ino) -> Reply {
    let generation = 0;
    Reply::default().u64s(&[ino, generation, CACHE_SECONDS, CACHE_SECONDS]).u32s(&[0, 0])
}

impl Session {
    /// Builds `fuse_entry_out`, which gives the kernel a reference.
    fn found(&mut self, ino: Ino) -> Result<Reply> {
        let reply = self.attributes(entry_header(ino), ino)?;
        self.volume.inode(ino)?.references += 1;
        Ok(reply)
    }

    pub(super) fn lookup(&mut self, entry: &Entry) -> Result<Reply> {
        if let Some(notice) = Notice::parse(&entry.name).filter(|_| entry.directory == ROOT) {
            match notice {
                Notice::SyncAll if self.try_sync_all() => {}
                Notice::SyncAll => return refuse(Errno::EIO),
                // The file may be gone.
                Notice::Sent(ino, range) => _ = self.volume.send(ino, &range),
                Notice::Range(thread, ino, range) => self.sync_ranges.add(thread, ino, range),
                Notice::Whole(thread) => self.sync_ranges.remove(thread),
            }
            // The kernel does not cache a lookup that fails.
            return refuse(Errno::ENOENT);
        }
        match self.volume.find(entry)? {
            Some(ino) => self.found(ino),
            None => Ok(entry_header(0).bytes(&[0; ATTRIBUTE_BYTES])),
        }
    }

    fn make(&mut self, entry: Entry, mode: u32, target: &OsStr, by: &Request) -> Result<Reply> {
        let ino = self.volume.create(entry, Access { mode, uid: by.uid, gid: by.gid }, target)?;
        self.found(ino)
    }

    pub(super) fn create(&mut self, request: &mut Request, has_name: bool) -> Result<Reply> {
        let (_flags, mode) = (request.u32(), request.u32());
        let (_umask, _open_flags, mut entry) = (request.u32(), request.u32(), request.entry());
        if !has_name {
            entry.name.clear();
        }
        let access = Access { mode: mode | libc::S_IFREG, uid: request.uid, gid: request.gid };
        let ino = self.volume.create(entry, access, OsStr::new(""))?;
        let reply = self.found(ino)?;
        Ok(self.opened(reply, ino, request.id))
    }

    pub(super) fn make_node(&mut self, request: &mut Request) -> Result<Reply> {
        let (mode, device) = (request.u32(), request.u32());
        let (_umask, _padding) = (request.u32(), request.u32());
        let access = Access { mode, uid: request.uid, gid: request.gid };
        let ino = self.volume.create(request.entry(), access, OsStr::new(""))?;
        self.volume.inode(ino)?.metadata.device = device;
        self.found(ino)
    }

    pub(super) fn make_directory(&mut self, request: &mut Request) -> Result<Reply> {
        let (mode, _umask) = (request.u32(), request.u32());
        self.make(request.entry(), mode | libc::S_IFDIR, OsStr::new(""), request)
    }

    pub(super) fn make_symlink(&mut self, request: &mut Request) -> Result<Reply> {
        self.make(request.entry(), libc::S_IFLNK | 0o777, request.name(), request)
    }

    pub(super) fn link(&mut self, request: &mut Request) -> Result<Reply> {
        let ino = request.u64();
        self.volume.link(request.entry(), ino)?;
        self.found(ino)
    }

    pub(super) fn rename(&mut self, request: &mut Request, has_flags: bool) -> Result<()> {
        let directory = request.u64();
        let (flags, _padding) = if has_flags { (request.u32(), request.u32()) } else { (0, 0) };
        let (from, to) = (request.entry(), Entry { directory, ..request.entry() });
        let moved = self.volume.find(&from)?;
        let replaces = flags == 0 && self.volume.find(&to)?.is_some();
        match flags {
            // The kernel has refused `RENAME_NOREPLACE` if the name exists.
            0 | libc::RENAME_NOREPLACE => self.volume.rename(from, to),
            libc::RENAME_EXCHANGE => self.volume.exchange(from, to),
            _ => Err(Failure::Unsupported(Errno::EINVAL, "RENAME_WHITEOUT".into())),
        }?;
        if let Some(ino) = moved.filter(|ino| replaces && self.open_files.is_open(*ino)) {
            self.volume.expect_mapped_pages(ino)?;
        }
        moved.into_iter().for_each(|ino| self.tell_listener(Action::Renames, ino));
        Ok(())
    }

    pub(super) fn read_directory(&mut self, request: &mut Request) -> Result<Reply> {
        let (handle, offset, size) = (request.u64(), request.u64(), request.u32());
        let listing = self.listings.entry(handle).or_default();
        if offset == 0 || listing.is_empty() {
            let inode = self.volume.inode(request.ino)?;
            *listing = vec![
                (".".into(), request.ino, libc::S_IFDIR),
                ("..".into(), inode.entry.directory.max(ROOT), libc::S_IFDIR),
            ];
            for (name, ino) in inode.children.clone() {
                listing.push((name, ino, self.volume.inode(ino)?.metadata.access.kind()));
            }
            // ext4 lists names in the order of a hash with a seed of the file system.
            listing[2..].sort_by_cached_key(|it| self.seed.child(&it.0.to_string_lossy()).0);
        }
        let mut reply = Reply::default();
        for (index, (name, ino, kind)) in listing.iter().enumerate().skip(offset as usize) {
            let end = (reply.0.len() + DIRENT_BYTES + name.len()).next_multiple_of(8);
            if end > size as usize {
                break;
            }
            reply = reply.u64s(&[*ino, index as u64 + 1]).u32s(&[name.len() as u32, kind >> 12]);
            reply = reply.bytes(name.as_encoded_bytes());
            reply.0.resize(end, 0);
        }
        Ok(reply)
    }
}
