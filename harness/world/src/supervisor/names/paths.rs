//! Paths in the arguments of calls, and what the calls do with them.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Component, Path, PathBuf};

use libc::{AT_FDCWD, O_ACCMODE, O_CREAT, O_DIRECTORY, O_EXCL, O_PATH, O_TRUNC};

use crate::supervisor::call::Call;

/// First bytes of a `sockaddr_un`.
const UNIX: [u8; 2] = (libc::AF_UNIX as u16).to_ne_bytes();

/// Use of a path.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Use {
    /// The call asks about the file or the folder, but not for its contents.
    Look,
    /// The call opens a folder.
    List,
    Read,
    /// The call changes what is there, or creates the file if there is none.
    Change,
    /// Nothing that is there matters to the call, or outlasts it.
    Replace,
}

impl Use {
    pub(super) fn changes(self) -> bool {
        matches!(self, Use::Change | Use::Replace)
    }

    fn of_open(flags: i32) -> Use {
        match flags {
            _ if flags & O_PATH != 0 => Use::Look,
            _ if flags & O_DIRECTORY != 0 => Use::List,
            _ if flags & (O_TRUNC | O_EXCL) == O_TRUNC => Use::Replace,
            _ if flags & (O_ACCMODE | O_CREAT) != 0 => Use::Change,
            _ => Use::Read,
        }
    }
}

/// Name of a Unix socket.
pub(super) enum SocketName {
    /// Bytes after the first, which is 0.
    Abstract(Vec<u8>),
    Path(PathBuf),
}

/// Absolute paths that a call names.
pub(super) fn of(call: &Call) -> [Option<(PathBuf, Use)>; 2] {
    use Use::{Change, Look, Read, Replace};
    // Each is the position of the path, and whether the descriptor of a folder comes before it.
    let (here, at) =
        (|index, usage| Some((index, false, usage)), |index, usage| Some((index, true, usage)));
    let places = match call.number {
        libc::SYS_open => [here(0, Use::of_open(call.int(1))), None],
        libc::SYS_openat => [at(1, Use::of_open(call.int(2))), None],
        libc::SYS_openat2 => {
            [call.memory.int(call.args[2]).ok().and_then(|it| at(1, Use::of_open(it))), None]
        }
        libc::SYS_execve => [here(0, Read), None],
        libc::SYS_stat
        | libc::SYS_lstat
        | libc::SYS_access
        | libc::SYS_readlink
        | libc::SYS_chdir => [here(0, Look), None],
        // With this flag, the path is usually empty.
        libc::SYS_newfstatat if call.int(3) & libc::AT_EMPTY_PATH != 0 => [None; 2],
        libc::SYS_newfstatat
        | libc::SYS_statx
        | libc::SYS_faccessat
        | libc::SYS_faccessat2
        | libc::SYS_readlinkat => [at(1, Look), None],
        libc::SYS_mkdir | libc::SYS_rmdir | libc::SYS_truncate => [here(0, Change), None],
        libc::SYS_mkdirat | libc::SYS_utimensat => [at(1, Change), None],
        libc::SYS_creat | libc::SYS_unlink => [here(0, Replace), None],
        libc::SYS_unlinkat => [at(1, Replace), None],
        libc::SYS_rename => [here(0, Change), here(1, Replace)],
        libc::SYS_renameat | libc::SYS_renameat2 => [at(1, Change), at(3, Replace)],
        libc::SYS_link => [here(0, Look), here(1, Change)],
        libc::SYS_linkat => [at(1, Look), at(3, Change)],
        libc::SYS_symlink => [here(1, Change), None],
        libc::SYS_symlinkat => [at(2, Change), None],
        _ => return [None, None],
    };
    places.map(|place| {
        let (index, has_folder, usage): (usize, _, _) = place?;
        let path = call.memory.path(call.args[index]).ok()?;
        let folder = if has_folder { call.int(index - 1) } else { AT_FDCWD };
        Some((absolute(call, folder, &path)?, usage))
    })
}

/// Unix socket that a call binds, connects to or sends to.
pub(super) fn socket_name(call: &Call) -> Option<SocketName> {
    let [at, length] = match call.number {
        _ if !call.is_first => return None,
        libc::SYS_bind | libc::SYS_connect => [call.args[1], call.args[2]],
        libc::SYS_sendto => [call.args[4], call.args[5]],
        // A `msghdr` begins with the address and its length.
        libc::SYS_sendmsg | libc::SYS_sendmmsg => call.memory.words(call.args[1]).ok()?,
        _ => return None,
    };
    let length = (length as u32 as usize).min(size_of::<libc::sockaddr_un>());
    let address = (at != 0).then(|| call.memory.bytes(at, length).ok())??;
    match address.strip_prefix(&UNIX)? {
        [0, name @ ..] => Some(SocketName::Abstract(name.to_vec())),
        name => {
            let path = Path::new(OsStr::from_bytes(name.split(|byte| *byte == 0).next()?));
            absolute(call, AT_FDCWD, path).map(SocketName::Path)
        }
    }
}

/// Resolves `.` and `..`, but no links. `None` for an empty path.
fn absolute(call: &Call, folder: i32, path: &Path) -> Option<PathBuf> {
    let mut whole = match (path.components().next()?, folder) {
        (Component::RootDir, _) => PathBuf::with_capacity(path.as_os_str().len()),
        (_, AT_FDCWD) => std::fs::read_link(format!("/proc/{}/cwd", call.thread)).ok()?,
        _ => std::fs::read_link(format!("/proc/{}/fd/{folder}", call.thread)).ok()?,
    };
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir => _ = whole.pop(),
            part => whole.push(part),
        }
    }
    Some(whole)
}
