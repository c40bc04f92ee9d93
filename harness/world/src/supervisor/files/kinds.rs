//! Kinds of open file.

use std::os::fd::{AsRawFd, OwnedFd};

use nix::errno::Errno;
use nix::sys::stat::{fstat, major, minor};

use super::FileId;
use crate::GapKind;
use crate::network::SocketId;
use crate::supervisor::World;
use crate::supervisor::call::Call;
use crate::supervisor::epoll::Epoll;
use crate::supervisor::exec::with_own_vdso;
use crate::supervisor::timers::TimerId;

pub(in crate::supervisor) enum Kind {
    /// File that is always ready, such as `/dev/null`.
    Plain,
    Regular {
        device: u64,
        inode: u64,
    },
    /// `/dev/random` or `/dev/urandom`.
    Random,
    /// File of `/proc` or `/sys` that shows this text instead of the real machine's state.
    Text {
        text: Vec<u8>,
        was_read: bool,
    },
    /// Real file that can make a thread wait: a pipe, a Unix socket, an eventfd.
    Stream {
        is_socket: bool,
    },
    Socket(SocketId),
    Timer(TimerId),
    /// Real signalfd for this set. The kernel would report the supervisor's signals on its copy.
    Signals(u64),
    Epoll(Epoll),
}

impl Kind {
    /// Whether the supervisor, and not the kernel, knows when the file is ready.
    pub(in crate::supervisor) fn is_emulated(&self) -> bool {
        matches!(self, Kind::Socket(_) | Kind::Timer(_) | Kind::Signals(_) | Kind::Epoll(_))
    }
}

impl World {
    /// Finds the kind of a real file.
    pub(super) fn examine(&mut self, call: &Call, copy: &OwnedFd) -> Result<Kind, Errno> {
        // A failing disk is the program's business.
        let Ok(status) = fstat(copy) else { return Ok(Kind::Plain) };
        let regular = Kind::Regular { device: status.st_dev, inode: status.st_ino };
        Ok(match status.st_mode & libc::S_IFMT {
            libc::S_IFCHR => match (major(status.st_rdev), minor(status.st_rdev)) {
                (1, 8 | 9) => Kind::Random,
                (5 | 136..=143, _) => {
                    self.gap(call.host, GapKind::Unrepeatable, "a terminal");
                    Kind::Stream { is_socket: false }
                }
                _ => Kind::Plain,
            },
            // The kernel's own files take no space.
            libc::S_IFREG if status.st_blocks == 0 => match &*path_of(copy)? {
                path if !path.starts_with('/') => Kind::Stream { is_socket: false },
                path => match self.text_of(call, path) {
                    Some(text) => Kind::Text { text, was_read: false },
                    None => regular,
                },
            },
            libc::S_IFREG => regular,
            libc::S_IFDIR | libc::S_IFBLK | libc::S_IFLNK => Kind::Plain,
            format => Kind::Stream { is_socket: format == libc::S_IFSOCK },
        })
    }

    /// Text of such a file for a read from this position. As on Linux, each read from the start
    /// makes it again.
    pub(in crate::supervisor) fn text_from(
        &mut self,
        call: &Call,
        file: FileId,
        position: usize,
    ) -> Result<&[u8], Errno> {
        if position == 0 && matches!(self.file(file).kind, Kind::Text { was_read: true, .. }) {
            let path = path_of(self.file(file).copy()?)?;
            // The file of a process may outlive it.
            let text = self.text_of(call, &path).ok_or(Errno::ESRCH)?;
            self.file(file).kind = Kind::Text { text, was_read: false };
        }
        let Kind::Text { text, was_read } = &mut self.file(file).kind else {
            return Err(Errno::EINVAL);
        };
        *was_read = true;
        Ok(text.get(position..).unwrap_or_default())
    }

    fn text_of(&mut self, call: &Call, path: &str) -> Option<Vec<u8>> {
        if path.starts_with("/proc/") && path.ends_with("/auxv") {
            return std::fs::read(path).ok().map(with_own_vdso);
        }
        self.machine_file(call, path).map(String::into_bytes)
    }
}

fn path_of(copy: &OwnedFd) -> Result<String, Errno> {
    let path = nix::fcntl::readlink(&*format!("/proc/self/fd/{}", copy.as_raw_fd()))?;
    Ok(path.to_string_lossy().into_owned())
}
