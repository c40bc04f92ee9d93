//! Open files of the world's processes.
//!
//! The kernel keeps all descriptors, so their numbers and flags are real. An emulated file, such as
//! a TCP socket, has a *placeholder* there, through which no data passes.

mod kinds;
mod readiness;

use std::collections::BTreeMap;
use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, fcntl};
use nix::sys::epoll::{Epoll, EpollCreateFlags};
use nix::unistd::Pid;

pub(super) use kinds::Kind;

use super::World;
use super::call::{Call, Handled, Outcome};
use super::epoll::EpollKey;
use crate::network::SocketId;
use crate::sys::descriptors;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FileId(u64);

/// Open file, which several descriptors may share.
pub(super) struct OpenFile {
    pub(super) kind: Kind,
    /// Descriptor of the supervisor; `None` for a plain file.
    copy: Option<OwnedFd>,
    references: u32,
    /// Threads that wait for events of `poll`.
    waiters: Vec<(Pid, i16)>,
    /// Epolls that contain this emulated file.
    pub(super) epolls: Vec<(FileId, EpollKey)>,
    /// Events that the kernel reports to the supervisor.
    reported: i16,
    /// Flags of `F_GETFL`, with the number of changes in the world when they were read.
    flags: Option<(i32, u64)>,
}

impl OpenFile {
    pub(super) fn copy(&self) -> Result<&OwnedFd, Errno> {
        self.copy.as_ref().ok_or(Errno::EBADF)
    }
}

pub(super) struct Files {
    all: BTreeMap<FileId, OpenFile>,
    opened: u64,
    flag_changes: u64,
    sockets: BTreeMap<SocketId, FileId>,
    /// Sockets on their way through a Unix socket, with the inodes of their placeholders.
    pub(super) in_transit: Vec<(u64, FileId)>,
    /// Reports the changes of real files.
    kernel_events: Epoll,
}

impl Files {
    pub(super) fn new() -> Result<Files, Errno> {
        let (all, opened, sockets, in_transit) = Default::default();
        let kernel_events = Epoll::new(EpollCreateFlags::EPOLL_CLOEXEC)?;
        Ok(Files { all, opened, flag_changes: 0, sockets, in_transit, kernel_events })
    }

    /// Placeholder of a socket, while a process has it open.
    pub(super) fn placeholder(&self, socket: SocketId) -> Option<&OwnedFd> {
        self.all.get(self.sockets.get(&socket)?)?.copy.as_ref()
    }

    fn add(&mut self, kind: Kind, copy: Option<OwnedFd>) -> FileId {
        self.opened += 1;
        let id = FileId(self.opened);
        if let Kind::Socket(socket) = kind {
            self.sockets.insert(socket, id);
        }
        let (references, waiters, epolls, reported, flags) = Default::default();
        self.all.insert(id, OpenFile { kind, copy, references, waiters, epolls, reported, flags });
        id
    }
}

impl World {
    pub(super) fn file(&mut self, id: FileId) -> &mut OpenFile {
        self.files.all.get_mut(&id).expect("a file stays open while something refers to it")
    }

    /// File of a descriptor. The supervisor examines a real file at its first use.
    pub(super) fn file_of(&mut self, call: &Call, fd: i32) -> Result<FileId, Errno> {
        if let Some(file) = self.known_file(call, fd) {
            return Ok(file);
        }
        let copy = self.copy_descriptor(call, fd)?;
        let kind = self.examine(call, &copy)?;
        let copy = (!matches!(kind, Kind::Plain | Kind::Regular { .. })).then_some(copy);
        let file = self.files.add(kind, copy);
        self.set_descriptor(call.process, fd, Some(file));
        Ok(file)
    }

    /// File of a descriptor, if it was used before. Every emulated file is known.
    pub(super) fn known_file(&self, call: &Call, fd: i32) -> Option<FileId> {
        match self.threads[&call.thread].wait.kept {
            Some((kept, file)) if kept == fd => Some(file),
            _ => self.processes[&call.process].descriptors.get(&fd).copied(),
        }
    }

    pub(super) fn socket_of(&self, call: &Call, fd: i32) -> Option<SocketId> {
        match self.files.all[&self.known_file(call, fd)?].kind {
            Kind::Socket(socket) => Some(socket),
            _ => None,
        }
    }

    pub(super) fn copy_descriptor(&mut self, call: &Call, fd: i32) -> Result<OwnedFd, Errno> {
        let copy = descriptors::copy(&self.process(call.process).handle, fd);
        if let Err(errno @ (Errno::EMFILE | Errno::EPERM | Errno::ENOSYS)) = copy {
            self.fail(format!(
                "cannot follow the files of {}: {errno}",
                self.describe(call.thread)
            ));
        }
        copy
    }

    pub(super) fn is_blocking(&mut self, call: &Call, fd: i32) -> bool {
        self.file_of(call, fd).is_ok_and(|it| self.is_file_blocking(it))
    }

    pub(super) fn is_file_blocking(&mut self, id: FileId) -> bool {
        self.file_flags(id).is_ok_and(|it| it & libc::O_NONBLOCK == 0)
    }

    /// Flags of `F_GETFL`.
    pub(super) fn file_flags(&mut self, id: FileId) -> Result<i32, Errno> {
        let (changes, file) = (self.files.flag_changes, self.file(id));
        let flags = match file.flags {
            Some((flags, seen_at)) if seen_at == changes => flags,
            _ => fcntl(file.copy()?, FcntlArg::F_GETFL)?,
        };
        file.flags = Some((flags, changes));
        Ok(flags)
    }

    /// Lets the kernel change the flags of a file. Another [`OpenFile`] may stand for the same one.
    pub(super) fn pass_change_of_flags(&mut self) -> Handled {
        self.files.flag_changes += 1;
        self.shortcuts.must_wait = true;
        Ok(Outcome::Pass)
    }

    /// Makes a new descriptor of the caller the placeholder of an emulated file.
    pub(super) fn emulate_file(
        &mut self,
        call: &Call,
        fd: i64,
        kind: Kind,
    ) -> Result<FileId, Errno> {
        let copy = self.copy_descriptor(call, fd as i32)?;
        let file = self.files.add(kind, Some(copy));
        self.set_descriptor(call.process, fd as i32, Some(file));
        Ok(file)
    }

    /// Gives the caller a descriptor of a socket, or closes the socket.
    pub(super) fn open_socket(
        &mut self,
        call: &Call,
        socket: SocketId,
        flags: i32,
    ) -> Result<i32, Errno> {
        let kind = libc::SOCK_STREAM | (flags & (libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC));
        self.execute(call, libc::SYS_socket, &[libc::AF_UNIX as u64, kind as u64, 0])
            .and_then(|fd| self.emulate_file(call, fd, Kind::Socket(socket)).map(|_| fd as i32))
            .inspect_err(|_| self.network.close(self.now, socket))
    }

    /// Lets the world stand still while a call waits on the standard descriptors of a process.
    pub(super) fn add_outside_descriptors(&mut self, process: Pid) {
        let file = self.files.add(Kind::Plain, None);
        (0..3).for_each(|fd| self.set_descriptor(process, fd, Some(file)));
    }

    pub(super) fn set_descriptor(&mut self, process: Pid, fd: i32, file: Option<FileId>) {
        let old = match file {
            Some(file) => {
                self.retain_file(file);
                self.process(process).descriptors.insert(fd, file)
            }
            None => self.process(process).descriptors.remove(&fd),
        };
        if let Some(old) = old {
            self.release_file(old);
        }
    }

    /// Keeps the file of a descriptor open until the call ends.
    pub(super) fn keep_open(&mut self, call: &Call, fd: i32) -> Result<FileId, Errno> {
        let file = self.file_of(call, fd)?;
        let kept = &mut self.thread(call.thread).wait.kept;
        if kept.is_none() {
            *kept = Some((fd, file));
            self.retain_file(file);
        }
        Ok(file)
    }

    pub(super) fn retain_file(&mut self, id: FileId) {
        self.file(id).references += 1;
    }

    pub(super) fn release_file(&mut self, id: FileId) {
        self.file(id).references -= 1;
        if self.file(id).references > 0 {
            return;
        }
        self.leave_epolls(id);
        let Some(file) = self.files.all.remove(&id) else { return };
        if let Some(copy) = file.copy.filter(|_| file.reported != 0) {
            let _ = self.files.kernel_events.delete(copy);
        }
        match file.kind {
            Kind::Socket(socket) => {
                self.files.sockets.remove(&socket);
                self.network.close(self.now, socket);
            }
            Kind::Timer(timer) => self.remove_timer(timer),
            _ => {}
        }
    }
}
