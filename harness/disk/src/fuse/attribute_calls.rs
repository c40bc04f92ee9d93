//! Requests that read or change attributes.

use nix::errno::Errno;

use super::session::Session;
use super::wire::{CACHE_SECONDS, Reply, Request};
use crate::control::lock;
use crate::failure::{Result, refuse};
use crate::volume::Ino;

const SET_MODE: u32 = 1 << 0;
const SET_UID: u32 = 1 << 1;
const SET_GID: u32 = 1 << 2;
const SET_SIZE: u32 = 1 << 3;
const SET_ATIME: u32 = 1 << 4;
const SET_MTIME: u32 = 1 << 5;
const ATIME_NOW: u32 = 1 << 7;
const MTIME_NOW: u32 = 1 << 8;
const KILL_SUIDGID: u32 = 1 << 11;

const BLOCK_BYTES: u32 = 4096;

impl Session {
    /// Appends `fuse_attr`.
    pub(super) fn attributes(&mut self, reply: Reply, ino: Ino) -> Result<Reply> {
        let host = self.volume.status(ino)?;
        let inode = self.volume.inode(ino)?;
        let (access, device, flags) = (inode.metadata.access, inode.metadata.device, 0);
        let size = if access.kind() == libc::S_IFREG { inode.size } else { host.st_size as u64 };
        let times = inode.metadata.times;
        let times = [times.read, times.written, times.changed];
        Ok(reply
            .u64s(&[ino, size, host.st_blocks as u64])
            .u64s(&times.map(|(seconds, _)| seconds as u64))
            .u32s(&times.map(|(_, nanos)| nanos))
            .u32s(&[access.mode, inode.link_count(), access.uid, access.gid])
            .u32s(&[device, BLOCK_BYTES, flags]))
    }

    pub(super) fn get_attributes(&mut self, ino: Ino) -> Result<Reply> {
        self.attributes(Reply::default().u64s(&[CACHE_SECONDS]).u32s(&[0, 0]), ino)
    }

    pub(super) fn set_attributes(&mut self, request: &mut Request) -> Result<Reply> {
        let (valid, _padding, _handle) = (request.u32(), request.u32(), request.u64());
        let (size, _lock_owner) = (request.u64(), request.u64());
        let (atime, mtime, _ctime) = (request.u64(), request.u64(), request.u64());
        let (atime_ns, mtime_ns, _ctime_ns) = (request.u32(), request.u32(), request.u32());
        let (mode, _unused, uid, gid) =
            (request.u32(), request.u32(), request.u32(), request.u32());
        let (ino, has) = (request.ino, |flags| valid & flags != 0);
        if has(SET_SIZE) {
            self.volume.resize(ino, size)?;
            lock(&self.control).totals.changes += 1;
        }
        if has(KILL_SUIDGID) {
            self.drop_privileges(ino)?;
        }
        let mut access = self.volume.inode(ino)?.metadata.access;
        access.mode = if has(SET_MODE) { access.kind() | mode & 0o7777 } else { access.mode };
        access.uid = if has(SET_UID) { uid } else { access.uid };
        access.gid = if has(SET_GID) { gid } else { access.gid };
        self.volume.set_access(ino, access)?;
        self.volume.touch_status(ino)?;
        if has(SET_ATIME | SET_MTIME) {
            let (now, old) = (self.volume.wall_time, self.volume.inode(ino)?.metadata.times);
            let time = |set, set_now, given, old| match (has(set_now), has(set)) {
                (true, _) => now,
                (false, true) => given,
                (false, false) => old,
            };
            let read = time(SET_ATIME, ATIME_NOW, (atime as i64, atime_ns), old.read);
            let written = time(SET_MTIME, MTIME_NOW, (mtime as i64, mtime_ns), old.written);
            self.volume.set_times(ino, read, written)?;
        }
        self.get_attributes(ino)
    }

    /// Clears the setuid and setgid bits, as a write or a change of the owner does.
    pub(super) fn drop_privileges(&mut self, ino: Ino) -> Result<()> {
        let mode = &mut self.volume.inode(ino)?.metadata.access.mode;
        *mode &= !(libc::S_ISUID | if *mode & libc::S_IXGRP != 0 { libc::S_ISGID } else { 0 });
        Ok(())
    }

    /// Builds `fuse_kstatfs` with the host's space, so that programs size themselves as in a plain
    /// run. Faults do not show here, because a stop for that reason would have no evidence.
    pub(super) fn space(&self) -> Result<Reply> {
        let host = self.volume.host_space()?;
        Ok(Reply::default()
            .u64s(&[host.blocks(), host.blocks_free(), host.blocks_available()])
            .u64s(&[host.files(), host.files_free()])
            .u32s(&[BLOCK_BYTES, host.name_max() as u32, host.fragment_size() as u32])
            .u32s(&[0; 7]))
    }

    pub(super) fn get_xattr(&mut self, request: &mut Request) -> Result<Reply> {
        let (size, _padding, name) = (request.u32(), request.u32(), request.name());
        match self.volume.inode(request.ino)?.metadata.xattrs.iter().find(|(it, _)| it == name) {
            Some((_, value)) => fitted(Reply(value.clone()), size),
            None => refuse(Errno::ENODATA),
        }
    }

    pub(super) fn list_xattrs(&mut self, request: &mut Request) -> Result<Reply> {
        let mut names = Reply::default();
        for (name, _) in &self.volume.inode(request.ino)?.metadata.xattrs {
            names = names.bytes(name.as_encoded_bytes()).bytes(&[0]);
        }
        fitted(names, request.u32())
    }

    pub(super) fn set_xattr(&mut self, request: &mut Request) -> Result<()> {
        let (size, flags, name) = (request.u32(), request.u32(), request.name());
        self.volume.set_xattr(request.ino, name, Some(request.bytes(size as usize)), flags as i32)
    }
}

/// Fits a value to the caller's buffer. Size 0 asks for the length.
fn fitted(value: Reply, size: u32) -> Result<Reply> {
    match value.0.len() as u32 {
        length if size == 0 => Ok(Reply::default().u32s(&[length, 0])),
        length if length > size => refuse(Errno::ERANGE),
        _ => Ok(value),
    }
}
