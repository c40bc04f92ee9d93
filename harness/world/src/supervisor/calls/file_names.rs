//! Calls that look up, create, touch or remove a file. The kernel executes them. They stop so that
//! time passes in a loop that polls a file, and so that a change gets its virtual time.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use libc::{AT_FDCWD, O_CREAT, O_TRUNC};
use nix::sys::stat::{lstat, stat};
use tribunal_cluster::assertions::is_assertion_file;

use crate::HostId;
use crate::supervisor::World;
use crate::supervisor::call::{Call, Handled, Outcome};
use crate::supervisor::files::Kind;
use crate::supervisor::proc_files::path_at;

/// Largest number of bytes for which `fallocate` takes memory at once.
const ALLOCATED_MAX: i64 = 1 << 20;

/// File that the running thread's latest call may have changed. It may not exist before the call.
pub(super) struct Touch {
    host: HostId,
    path: PathBuf,
    /// `O_CREAT` if its name may come or go, and `O_TRUNC` if it gets a new time even if it exists.
    effects: i32,
}

impl World {
    /// Handles `fchmod` with the mode that the Antithesis SDK for C++ gives its file. That SDK
    /// reports nothing if the call fails, as it would for a node that has changed its user.
    pub(super) fn set_mode_of_sdk(&mut self, call: &Call) -> Handled {
        let file = PathBuf::from(format!("/proc/{}/fd/{}", call.thread, call.int(0)));
        let is_of_assertions = std::fs::read_link(&file).is_ok_and(|it| is_assertion_file(&it));
        // The change shows the reader that this SDK is in use. Other users can still write.
        let mode = Permissions::from_mode(0o646);
        match is_of_assertions && std::fs::set_permissions(file, mode).is_ok() {
            true => Ok(Outcome::Return(0)),
            false => Ok(Outcome::Pass),
        }
    }

    pub(super) fn use_file(&mut self, call: &Call) -> Handled {
        let ([first, second, _, fourth, ..], fd) = (call.args, call.int(0));
        let (folder, name, effects) = match call.number {
            libc::SYS_open => (AT_FDCWD, first, call.int(1)),
            libc::SYS_openat => (fd, second, call.int(2)),
            libc::SYS_creat => (AT_FDCWD, first, O_CREAT | O_TRUNC),
            libc::SYS_mkdir | libc::SYS_rmdir | libc::SYS_unlink => (AT_FDCWD, first, O_CREAT),
            libc::SYS_mkdirat | libc::SYS_unlinkat => (fd, second, O_CREAT),
            libc::SYS_rename | libc::SYS_link | libc::SYS_symlink => (AT_FDCWD, second, O_CREAT),
            libc::SYS_renameat | libc::SYS_renameat2 | libc::SYS_linkat => {
                (call.int(2), fourth, O_CREAT)
            }
            libc::SYS_symlinkat => (call.int(1), call.args[2], O_CREAT),
            libc::SYS_truncate | libc::SYS_utime | libc::SYS_utimes => (AT_FDCWD, first, O_TRUNC),
            libc::SYS_utimensat | libc::SYS_futimesat => (fd, second, O_TRUNC),
            libc::SYS_ftruncate | libc::SYS_fallocate => (fd, 0, O_TRUNC),
            _ => (fd, 0, 0),
        };
        if effects & (O_CREAT | O_TRUNC) != 0
            && let Ok(path) = path_at(call.thread, folder, name)
        {
            if let Some(handled) = self.keep_assertions(call, &path) {
                return handled;
            }
            self.file_status.touch = Some(Touch { host: call.host, path, effects });
        }
        if let Some(handled) = self.ask_for_direct_io(call) {
            return handled;
        }
        match call.number {
            libc::SYS_rename | libc::SYS_renameat | libc::SYS_renameat2 => self.change_file(call),
            libc::SYS_open
            | libc::SYS_openat
            | libc::SYS_openat2
            | libc::SYS_creat
            | libc::SYS_unlink
            | libc::SYS_unlinkat
            | libc::SYS_ftruncate
            | libc::SYS_fadvise64 => self.watch_file(call),
            libc::SYS_fallocate => self.allocate(call),
            _ => Ok(Outcome::Pass),
        }
    }

    /// Lets a program append to a file of assertions that it would empty, as some SDKs do at their
    /// start. No virtual time need pass before that, in which the controller could read the file.
    fn keep_assertions(&mut self, call: &Call, path: &Path) -> Option<Handled> {
        if call.process == self.first {
            return None;
        }
        let flags_at = match call.number {
            libc::SYS_open => 1,
            libc::SYS_openat => 2,
            libc::SYS_ftruncate => {
                let file = std::fs::read_link(path).ok()?;
                return is_assertion_file(&file).then_some(Ok(Outcome::Return(0)));
            }
            _ => return None,
        };
        let flags = call.int(flags_at) & !O_TRUNC | libc::O_APPEND;
        let args = call.args_with(flags_at, flags as u64);
        is_assertion_file(path).then(|| self.execute(call, call.number, &args).map(Outcome::Return))
    }

    /// Allocates only the last byte of a large range in a file system in memory. Servers reserve
    /// logs of many megabytes, which the kernel would have to fill with zeros.
    fn allocate(&mut self, call: &Call) -> Handled {
        let [fd, mode, start, length, ..] = call.args;
        let file = self.file_of(call, call.int(0))?;
        let Kind::Regular { device, .. } = self.file(file).kind else { return Ok(Outcome::Pass) };
        let only_reserves = call.int(1) & !libc::FALLOC_FL_KEEP_SIZE == 0;
        let is_large = start as i64 >= 0 && length as i64 > ALLOCATED_MAX;
        if !(only_reserves && is_large && self.file_status.is_own(device)) {
            return Ok(Outcome::Pass);
        }
        self.execute(call, call.number, &[fd, mode, start + length - 1, 1]).map(Outcome::Return)
    }

    /// Notes the time of the change that the kernel has made since the last stop.
    pub(in crate::supervisor) fn note_touch(&mut self) {
        let Some(Touch { host, path, effects }) = self.file_status.touch.take() else { return };
        let link = lstat(&path)
            .ok()
            .filter(|it| it.st_mode & libc::S_IFMT == libc::S_IFLNK && effects == O_CREAT);
        let file = link.or_else(|| stat(&path).ok()).filter(|it| {
            effects & O_TRUNC != 0 || !self.file_status.knows_write(it.st_dev, it.st_ino)
        });
        let folder = path.parent().filter(|_| effects & O_CREAT != 0).and_then(|it| stat(it).ok());
        for status in file.into_iter().chain(folder) {
            self.note_write(host, status.st_dev, status.st_ino);
        }
    }
}
