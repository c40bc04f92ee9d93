//! Choice of the handler for each request, and the negotiation of features.

use std::os::unix::ffi::OsStringExt;

use nix::errno::Errno;

use super::session::Session;
use super::wire::{DATA_BYTES_MAX, Reply, Request};
use crate::control::lock;
use crate::failure::{Failure, Result, refuse};

const LOOKUP: u32 = 1;
const FORGET: u32 = 2;
const GETATTR: u32 = 3;
const SETATTR: u32 = 4;
const READLINK: u32 = 5;
const SYMLINK: u32 = 6;
const MKNOD: u32 = 8;
const MKDIR: u32 = 9;
const UNLINK: u32 = 10;
const RMDIR: u32 = 11;
const RENAME: u32 = 12;
const LINK: u32 = 13;
const OPEN: u32 = 14;
const READ: u32 = 15;
const WRITE: u32 = 16;
const STATFS: u32 = 17;
const RELEASE: u32 = 18;
const FSYNC: u32 = 20;
const SETXATTR: u32 = 21;
const GETXATTR: u32 = 22;
const LISTXATTR: u32 = 23;
const REMOVEXATTR: u32 = 24;
const FLUSH: u32 = 25;
const INIT: u32 = 26;
const OPENDIR: u32 = 27;
const READDIR: u32 = 28;
const RELEASEDIR: u32 = 29;
const FSYNCDIR: u32 = 30;
const CREATE: u32 = 35;
const INTERRUPT: u32 = 36;
const DESTROY: u32 = 38;
const IOCTL: u32 = 39;
const POLL: u32 = 40;
const BATCH_FORGET: u32 = 42;
const FALLOCATE: u32 = 43;
const RENAME2: u32 = 45;
const LSEEK: u32 = 46;
const COPY_FILE_RANGE: u32 = 47;
const SYNCFS: u32 = 50;
const TMPFILE: u32 = 51;
const STATX: u32 = 52;
const COPY_FILE_RANGE_64: u32 = 53;

/// Major and minor version of the protocol.
const VERSION: [u32; 2] = [7, 37];

const ASYNC_READ: u32 = 1 << 0;
const BIG_WRITES: u32 = 1 << 5;
const PARALLEL_DIROPS: u32 = 1 << 18;
const MAX_PAGES: u32 = 1 << 22;
/// Saves a request for `security.capability` before each write.
const HANDLE_KILLPRIV_V2: u32 = 1 << 28;
/// Features in use. With `ASYNC_DIO`, asynchronous writes with `O_DSYNC` would never be synced;
/// with `WRITEBACK_CACHE`, writes would arrive late. The kernel handles locks.
const FEATURES: u32 = ASYNC_READ | BIG_WRITES | PARALLEL_DIROPS | MAX_PAGES | HANDLE_KILLPRIV_V2;

impl Session {
    /// Handles a request. Returns `None` if it needs no reply, or gets one later.
    pub(super) fn dispatch(&mut self, request: &mut Request) -> Result<Option<Reply>> {
        if is_change(request.opcode) || matches!(request.opcode, WRITE | SETATTR) {
            self.volume.wall_time = lock(&self.control).wall_time();
        }
        match request.opcode {
            WRITE => return self.write(request),
            FSYNC | FSYNCDIR => {
                let file = self.file_sync(request);
                self.begin_sync(request.id, Some(file));
            }
            SYNCFS => self.begin_sync(request.id, None),
            INTERRUPT => self.interrupt(request.u64()),
            FORGET => self.volume.forget(request.ino, request.u64()),
            BATCH_FORGET => {
                let (_count, _padding) = (request.u32(), request.u32());
                while !request.is_empty() {
                    self.volume.forget(request.u64(), request.u64());
                }
            }
            _ => {
                let reply = self.answer(request)?;
                lock(&self.control).totals.changes += u64::from(is_change(request.opcode));
                return Ok(Some(reply));
            }
        }
        Ok(None)
    }

    fn answer(&mut self, request: &mut Request) -> Result<Reply> {
        let (ino, empty) = (request.ino, |()| Reply::default());
        match request.opcode {
            // The kernel would read ahead while the supervisor's time goes on.
            INIT if self.is_supervised => Ok(init(request, FEATURES & !ASYNC_READ)),
            INIT => Ok(init(request, FEATURES)),
            DESTROY => Ok(Reply::default()),
            LOOKUP => self.lookup(&request.entry()),
            CREATE | TMPFILE => self.create(request, request.opcode == CREATE),
            MKNOD => self.make_node(request),
            MKDIR => self.make_directory(request),
            SYMLINK => self.make_symlink(request),
            LINK => self.link(request),
            UNLINK | RMDIR => self.volume.remove(request.entry()).map(empty),
            RENAME | RENAME2 => self.rename(request, request.opcode == RENAME2).map(empty),
            READLINK => Ok(Reply(self.volume.read_link(ino)?.into_vec())),
            // The id of the request is unique, and serves as the handle.
            OPENDIR => Ok(Reply::default().u64s(&[request.id]).u32s(&[0, 0])),
            READDIR => self.read_directory(request),
            RELEASEDIR => {
                self.listings.remove(&request.u64());
                Ok(Reply::default())
            }
            OPEN => Ok(self.opened(Reply::default(), ino, request.id)),
            READ => self.read(request),
            LSEEK => self.seek(request),
            FALLOCATE => self.allocate(request).map(empty),
            RELEASE => self.close(request).map(empty),
            GETATTR => self.get_attributes(ino),
            SETATTR => self.set_attributes(request),
            STATFS => self.space(),
            GETXATTR => self.get_xattr(request),
            LISTXATTR => self.list_xattrs(request),
            SETXATTR => self.set_xattr(request).map(empty),
            REMOVEXATTR => {
                self.volume.set_xattr(ino, request.name(), None, libc::XATTR_REPLACE).map(empty)
            }
            IOCTL => Err(refuse_ioctl(request)),
            // The kernel does not ask again, and does the work itself.
            FLUSH | POLL | COPY_FILE_RANGE | COPY_FILE_RANGE_64 | STATX => refuse(Errno::ENOSYS),
            other => Err(Failure::Unsupported(Errno::ENOSYS, format!("FUSE request {other}"))),
        }
    }
}

/// Whether a request changes names, space or extended attributes.
fn is_change(opcode: u32) -> bool {
    matches!(opcode, CREATE | TMPFILE | MKNOD | MKDIR | SYMLINK | LINK | UNLINK | RMDIR)
        || matches!(opcode, RENAME | RENAME2 | FALLOCATE | SETXATTR | REMOVEXATTR)
}

/// Whether no thread waits for a request, or the state of the kernel's caches decides on it.
pub(super) fn comes_at_any_time(opcode: u32) -> bool {
    matches!(opcode, INIT | RELEASE | RELEASEDIR | FORGET | BATCH_FORGET | INTERRUPT)
        || matches!(opcode, GETATTR | READ | DESTROY)
}

/// Builds `fuse_init_out`.
fn init(request: &mut Request, features: u32) -> Reply {
    let (_major, _minor) = (request.u32(), request.u32());
    let (readahead, offered) = (request.u32(), request.u32());
    let (background_max, congestion_threshold, time_granularity) = (64, 48, 1);
    Reply::default()
        .u32s(&VERSION)
        .u32s(&[readahead, offered & features])
        .u16s(&[background_max, congestion_threshold])
        .u32s(&[DATA_BYTES_MAX, time_granularity])
        .u16s(&[(DATA_BYTES_MAX / 4096) as u16, 0])
        .u32s(&[0; 8])
}

fn refuse_ioctl(request: &mut Request) -> Failure {
    let (_handle, _flags, command) = (request.u64(), request.u32(), request.u32());
    match (command >> 8) as u8 {
        // No file answers the commands for terminals.
        b'T' => Failure::Ordinary(Errno::ENOTTY),
        _ => Failure::Unsupported(Errno::ENOTTY, format!("ioctl {command:#x}")),
    }
}
