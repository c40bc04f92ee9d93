//! Features of a disk that tmpfs, which holds the nodes' data, has only since Linux 6.6.

use libc::{O_DIRECT, O_EXCL};
use nix::errno::Errno;
use nix::sys::stat::stat;

use crate::supervisor::World;
use crate::supervisor::call::{Call, Handled, Outcome};
use crate::supervisor::proc_files::path_at;
use crate::supervisor::refusals::Refusal;

impl World {
    /// Handles an `open` with `O_DIRECT`, or an `F_SETFL` with it; `None` for other calls, and if a
    /// disk is mounted. The flag makes no difference to a file in memory.
    pub(super) fn ask_for_direct_io(&mut self, call: &Call) -> Option<Handled> {
        let (folder, name, flags_at) = match call.number {
            libc::SYS_open => (libc::AT_FDCWD, call.args[0], 1),
            libc::SYS_openat => (call.int(0), call.args[1], 2),
            libc::SYS_fcntl => (call.int(0), 0, 2),
            _ => return None,
        };
        if call.int(flags_at) & O_DIRECT == 0 || self.has_disk(call.host) {
            return None;
        }
        let result = self.execute_unchanged(call);
        let file = path_at(call.thread, folder, name).and_then(|it| stat(&it));
        let is_in_memory = file.is_ok_and(|it| {
            it.st_mode & libc::S_IFMT == libc::S_IFREG && self.file_status.is_own(it.st_dev)
        });
        if result != Err(Errno::EINVAL) || !is_in_memory {
            return Some(result.map(Outcome::Return));
        }
        // The first try has created the file.
        let args = call.args_with(flags_at, (call.int(flags_at) & !(O_DIRECT | O_EXCL)) as u64);
        Some(self.execute(call, call.number, &args).map(Outcome::Return))
    }

    pub(super) fn set_attribute(&mut self, call: &Call) -> Handled {
        let result = self.execute_unchanged(call);
        let (folder, name) = match call.number {
            libc::SYS_fsetxattr => (call.int(0), 0),
            _ => (libc::AT_FDCWD, call.args[0]),
        };
        if result == Err(Errno::EOPNOTSUPP)
            && call.memory.path(call.args[1])?.to_string_lossy().starts_with("user.")
            && self.file_status.is_own(stat(&path_at(call.thread, folder, name)?)?.st_dev)
        {
            let what = "extended attributes, which a world has only since Linux 6.6";
            self.note_refusal(call.host, Refusal::Final, what);
        }
        result.map(Outcome::Return)
    }
}
