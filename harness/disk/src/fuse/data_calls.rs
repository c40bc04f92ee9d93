//! Requests that read or change the content of files, with their injected errors.

use nix::errno::Errno;
use nix::unistd::Whence;
use tribunal_history::CrashPoint;

use super::session::Session;
use super::waiting::FileSync;
use super::wire::{DATA_BYTES_MAX, Reply, Request};
use crate::control::lock;
use crate::failure::{Failure, Result, refuse};
use crate::volume::{Ino, SECTOR, SyncScope, Volume};

const OPEN_KEEP_CACHE: u32 = 1 << 1;
/// Flag of a write of mapped pages.
const WRITE_CACHE: u32 = 1 << 0;
const WRITE_KILL_SUIDGID: u32 = 1 << 2;
const FSYNC_DATA_ONLY: u32 = 1 << 0;

/// Refuses a direct transfer that does not consist of whole sectors.
fn check_alignment(open_flags: u32, offset: u64, size: u32) -> Result<()> {
    let is_aligned = (offset | u64::from(size)).is_multiple_of(SECTOR);
    if is_aligned || open_flags as i32 & libc::O_DIRECT == 0 {
        Ok(())
    } else {
        refuse(Errno::EINVAL)
    }
}

impl Session {
    /// Appends `fuse_open_out`.
    pub(super) fn opened(&mut self, reply: Reply, ino: Ino, handle: u64) -> Reply {
        self.open_files.open(ino, handle);
        // A read from the cache could not fail.
        let flags = if lock(&self.control).faults.has_read_error() { 0 } else { OPEN_KEEP_CACHE };
        reply.u64s(&[handle]).u32s(&[flags, 0])
    }

    pub(super) fn close(&mut self, request: &mut Request) -> Result<()> {
        let (handle, flags) = (request.u64(), request.u32() as i32);
        self.open_files.close(request.ino, handle);
        self.volume.close(request.ino, flags & libc::O_ACCMODE != libc::O_RDONLY)
    }

    pub(super) fn read(&mut self, request: &mut Request) -> Result<Reply> {
        let (_handle, offset, size) = (request.u64(), request.u64(), request.u32());
        let (_flags, _lock_owner, open_flags) = (request.u32(), request.u64(), request.u32());
        check_alignment(open_flags, offset, size)?;
        if lock(&self.control).faults.fail_read() {
            return refuse(Errno::EIO);
        }
        let range = offset..offset + u64::from(size);
        match open_flags as i32 & libc::O_DIRECT {
            0 => self.volume.note_cached(request.ino, &range)?,
            _ => self.volume.send(request.ino, &range)?,
        }
        self.volume.read(request.ino, offset, size.min(DATA_BYTES_MAX).into()).map(Reply)
    }

    /// Carries out `SEEK_DATA` or `SEEK_HOLE`.
    pub(super) fn seek(&mut self, request: &mut Request) -> Result<Reply> {
        let (_handle, offset, whence) = (request.u64(), request.u64(), request.u32() as i32);
        let whence = if whence == libc::SEEK_DATA { Whence::SeekData } else { Whence::SeekHole };
        Ok(Reply::default().u64s(&[self.volume.seek(request.ino, offset as i64, whence)?]))
    }

    pub(super) fn file_sync(&mut self, request: &mut Request) -> FileSync {
        let (handle, flags) = (request.u64(), request.u32());
        let range = self.sync_ranges.take(request.thread, request.ino);
        let is_data_only = flags & FSYNC_DATA_ONLY != 0;
        let scope = SyncScope { range: range.unwrap_or(SyncScope::ALL.range), is_data_only };
        FileSync { ino: request.ino, handle, scope }
    }

    /// Writes. Returns `None` if the reply is held.
    pub(super) fn write(&mut self, request: &mut Request) -> Result<Option<Reply>> {
        let (_handle, offset, size) = (request.u64(), request.u64(), request.u32());
        let (flags, _lock_owner) = (request.u32(), request.u64());
        let (open_flags, _padding) = (request.u32(), request.u32());
        let (ino, mut data) = (request.ino, request.bytes(size as usize));
        let is_direct = open_flags as i32 & libc::O_DIRECT != 0;
        // An error in a write of mapped pages could lose them without notice to the program.
        if flags & WRITE_CACHE == 0 {
            check_alignment(open_flags, offset, size)?;
            let inside =
                self.volume.inode(ino)?.space().saturating_sub(offset).min(data.len() as u64);
            let faults = &mut lock(&self.control).faults;
            if faults.fail_write() {
                return refuse(Errno::EIO);
            }
            let fitting = inside + faults.take_room(data.len() as u64 - inside, !is_direct);
            if fitting < data.len() as u64 && (fitting == 0 || is_direct) {
                return refuse(Errno::ENOSPC);
            }
            data = &data[..fitting as usize];
        }
        let range = offset..offset + data.len() as u64;
        if is_direct {
            self.volume.write_direct(ino, offset, data)?;
        } else {
            self.volume.write(ino, offset, data)?;
        }
        if flags & WRITE_CACHE != 0 {
            self.volume.note_mapped_pages(ino, &range)?;
        }
        // `O_SYNC` includes this flag. The kernel's sync follows, without its range.
        if open_flags as i32 & libc::O_DSYNC != 0 && flags & WRITE_CACHE == 0 {
            self.sync_ranges.add(request.thread, ino, range);
        }
        if flags & WRITE_KILL_SUIDGID != 0 {
            self.drop_privileges(ino)?;
        }
        let reply = Reply::default().u32s(&[data.len() as u32, 0]);
        let mut control = lock(&self.control);
        if let Some(supervised) = &mut control.supervised {
            supervised.has_mapped_writes |= flags & WRITE_CACHE != 0;
        }
        control.totals.writes += 1;
        control.totals.bytes_written += data.len() as u64;
        if !control.strikes(CrashPoint::Write, &|| self.volume.describe(ino)) {
            return Ok(Some(reply));
        }
        drop(control);
        self.hold_write(request.id, reply);
        Ok(None)
    }

    /// Carries out `fallocate`.
    pub(super) fn allocate(&mut self, request: &mut Request) -> Result<()> {
        let (_handle, offset, length) = (request.u64(), request.u64(), request.u64());
        let (ino, mode, end) = (request.ino, request.u32() as i32, offset + length);
        let change = match mode & !libc::FALLOC_FL_KEEP_SIZE {
            0 => Volume::allocate,
            libc::FALLOC_FL_ZERO_RANGE => Volume::zero,
            libc::FALLOC_FL_PUNCH_HOLE => return self.volume.punch_hole(ino, offset..end),
            _ => {
                let what = format!("mode {mode:#x} of fallocate");
                return Err(Failure::Unsupported(Errno::EOPNOTSUPP, what));
            }
        };
        let growth = end.saturating_sub(self.volume.inode(ino)?.space());
        if lock(&self.control).faults.take_room(growth, false) < growth {
            return refuse(Errno::ENOSPC);
        }
        change(&mut self.volume, ino, offset..end, mode & libc::FALLOC_FL_KEEP_SIZE != 0)
    }
}
