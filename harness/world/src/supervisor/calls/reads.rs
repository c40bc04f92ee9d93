//! Reads from all kinds of file.

use libc::{MSG_DONTWAIT, MSG_PEEK, MSG_WAITALL, POLLIN};
use nix::errno::Errno;
use nix::sys::socket::{SockType, getsockopt, sockopt};
use nix::unistd::{Whence, lseek};

use crate::supervisor::World;
use crate::supervisor::call::{Call, Handled, Outcome};
use crate::supervisor::files::{FileId, Kind};
use crate::supervisor::memory::Buffers;

/// Buffers of a call that reads or writes one message.
pub(super) fn buffers_of(call: &Call) -> Result<Buffers, Errno> {
    let [_, at, size, ..] = call.args;
    match call.number {
        libc::SYS_readv | libc::SYS_writev | libc::SYS_preadv | libc::SYS_preadv2 => {
            call.memory.buffers(at, size as usize)
        }
        libc::SYS_recvmsg | libc::SYS_sendmsg => {
            let [_, _, vectors, count] = call.memory.words(at)?;
            call.memory.buffers(vectors, count as usize)
        }
        _ => Ok(Buffers::one(at, size as usize)),
    }
}

/// Flags of a call that reads or writes; `None` unless it works only on sockets.
pub(super) fn flags_of(call: &Call) -> Option<i32> {
    match call.number {
        libc::SYS_read | libc::SYS_readv | libc::SYS_write | libc::SYS_writev => None,
        libc::SYS_recvmsg | libc::SYS_sendmsg => Some(call.int(2)),
        _ => Some(call.int(3)),
    }
}

/// Decision for `preadv2` or `pwritev2`, which may ask not to wait.
pub(super) fn unless_hurried(call: &Call, handled: Handled) -> Handled {
    let may_wait = call.int(5) & libc::RWF_NOWAIT == 0;
    if handled == Ok(Outcome::Wait) && !may_wait { Err(Errno::EAGAIN) } else { handled }
}

impl World {
    pub(super) fn read(&mut self, call: &Call) -> Handled {
        let file = self.file_of(call, call.int(0))?;
        match self.file(file).kind {
            Kind::Socket(socket) => self.socket_call(call, socket),
            Kind::Stream { is_socket: true } => self.read_real_socket(call, file),
            _ if flags_of(call).is_some() => Err(Errno::ENOTSOCK),
            Kind::Stream { .. } | Kind::Signals(_) => self.read_stream(call, file),
            Kind::Timer(timer) => self.read_timer(call, timer, &buffers_of(call)?),
            Kind::Random => self.fill_with_random(call, &buffers_of(call)?),
            Kind::Text { .. } => self.read_text(call, file),
            Kind::Plain | Kind::Regular { .. } | Kind::Epoll(_) => Ok(Outcome::Pass),
        }
    }

    pub(super) fn read_at(&mut self, call: &Call) -> Handled {
        if call.number == libc::SYS_preadv2 && call.args[3] == u64::MAX {
            let handled = self.read(&Call { number: libc::SYS_readv, ..*call });
            return unless_hurried(call, handled);
        }
        let file = self.file_of(call, call.int(0))?;
        match &self.file(file).kind {
            Kind::Random => self.fill_with_random(call, &buffers_of(call)?),
            Kind::Text { .. } => {
                let text = self.text_from(call, file, call.args[3] as usize)?;
                copy_text(call, text).map(Outcome::Return)
            }
            _ => Ok(Outcome::Pass),
        }
    }

    fn read_stream(&mut self, call: &Call, file: FileId) -> Handled {
        let flags = self.file_flags(file)?;
        let returns_at_once = flags & (libc::O_NONBLOCK | libc::O_WRONLY) != 0
            || call.args[2] == 0
            || self.readiness(file, call.thread) & (POLLIN | libc::POLLHUP | libc::POLLERR) != 0;
        match returns_at_once {
            true if self.is_displaced(call) => {
                self.execute_without_waiting(call, call.number, &call.args).map(Outcome::Return)
            }
            true => Ok(Outcome::Pass),
            false => self.wait_for(call, call.int(0), POLLIN),
        }
    }

    fn read_real_socket(&mut self, call: &Call, file: FileId) -> Handled {
        let flags = flags_of(call).unwrap_or(0);
        let may_wait =
            flags & MSG_DONTWAIT == 0 && (!call.is_first || self.is_blocking(call, call.int(0)));
        if !may_wait && self.files.in_transit.is_empty() {
            return Ok(Outcome::Pass);
        }
        let wants_all = may_wait
            && flags & (MSG_WAITALL | MSG_PEEK) == MSG_WAITALL
            && getsockopt(self.file(file).copy()?, sockopt::SockType) == Ok(SockType::Stream);
        let received = if wants_all {
            self.transfer_all(call, libc::SYS_recvfrom, POLLIN)
        } else {
            match self.execute_without_waiting(call, call.number, &call.args) {
                Err(Errno::EAGAIN) if may_wait => self.wait_for_stream(call, POLLIN),
                result => result.map(Outcome::Return),
            }
        };
        if let Ok(Outcome::Return(_)) = received {
            self.receive_rights(call);
        }
        received
    }

    /// The position stays in the real file, so that the program can seek.
    fn read_text(&mut self, call: &Call, file: FileId) -> Handled {
        let position = lseek(self.file(file).copy()?, 0, Whence::SeekCur)? as usize;
        let length = copy_text(call, self.text_from(call, file, position)?)?;
        lseek(self.file(file).copy()?, length, Whence::SeekCur)?;
        Ok(Outcome::Return(length))
    }
}

fn copy_text(call: &Call, text: &[u8]) -> Result<i64, Errno> {
    let buffers = buffers_of(call)?;
    let length = text.len().min(buffers.len());
    call.memory.scatter(&buffers, 0, &text[..length]).map(|()| length as i64)
}
