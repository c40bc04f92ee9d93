//! Calls that create, copy and close descriptors.

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::sys::socket::{getsockopt, sockopt};
use nix::sys::time::TimeValLike;
use nix::unistd::dup;

use super::gap_names;
use crate::GapKind;
use crate::supervisor::World;
use crate::supervisor::call::{Call, Handled, Outcome};
use crate::supervisor::files::Kind;
use crate::supervisor::refusals::Refusal;
use crate::supervisor::waiting::OnSignal;

/// Request of `asm-generic/ioctls.h`. Its type in libc varies.
const FIONBIO: u32 = 0x5421;

impl World {
    pub(super) fn close(&mut self, call: &Call) -> Handled {
        self.set_descriptor(call.process, call.int(0), None);
        self.wake_lock_waiters();
        Ok(Outcome::Pass)
    }

    pub(super) fn close_range(&mut self, call: &Call) -> Handled {
        let unshares = call.args[2] as u32 & libc::CLOSE_RANGE_UNSHARE != 0;
        if unshares && self.process(call.process).threads.len() > 1 {
            self.note_refusal(call.host, Refusal::Final, gap_names::clone(libc::CLONE_THREAD));
            return Err(Errno::ENOSYS);
        }
        self.wake_lock_waiters();
        if call.args[2] as u32 & !libc::CLOSE_RANGE_UNSHARE == 0 {
            let range = call.args[0] as u32..=call.args[1] as u32;
            let known = self.process(call.process).descriptors.keys().copied();
            for fd in known.filter(|it| range.contains(&(*it as u32))).collect::<Vec<_>>() {
                self.set_descriptor(call.process, fd, None);
            }
        }
        Ok(Outcome::Pass)
    }

    pub(super) fn dup(&mut self, call: &Call) -> Handled {
        let fd = self.execute_unchanged(call)?;
        self.set_descriptor(call.process, fd as i32, self.known_file(call, call.int(0)));
        Ok(Outcome::Return(fd))
    }

    pub(super) fn fcntl(&mut self, call: &Call) -> Handled {
        match call.int(1) {
            libc::F_DUPFD | libc::F_DUPFD_CLOEXEC => return self.dup(call),
            libc::F_SETLKW => return self.lock_with(call, libc::F_SETLK),
            libc::F_OFD_SETLKW => return self.lock_with(call, libc::F_OFD_SETLK),
            libc::F_SETLK | libc::F_OFD_SETLK => {
                self.wake_lock_waiters();
                return Ok(Outcome::Pass);
            }
            // The kernel would keep another process waiting in `open`.
            libc::F_SETLEASE => {
                self.note_refusal(call.host, Refusal::Final, "a lease on a file");
                return Err(Errno::EINVAL);
            }
            libc::F_SETFL => {}
            _ => return Ok(Outcome::Pass),
        }
        if call.int(2) & libc::O_ASYNC != 0 {
            self.gap(call.host, GapKind::Inexact, "O_ASYNC, whose signals end no wait");
        }
        let passed = self.pass_change_of_flags();
        self.ask_for_direct_io(call).unwrap_or(passed)
    }

    pub(super) fn new_socket(&mut self, call: &Call) -> Handled {
        match call.int(0) {
            libc::AF_INET | libc::AF_INET6 => self.create_socket(call),
            // The kernel knows none of our sockets. Programs then read the lists in `/proc/net`.
            libc::AF_NETLINK if call.int(2) == libc::NETLINK_SOCK_DIAG => {
                self.note_refusal(call.host, Refusal::Final, "a list of sockets through netlink");
                Err(Errno::EPROTONOSUPPORT)
            }
            libc::AF_UNIX | libc::AF_NETLINK => Ok(Outcome::Pass),
            family => {
                self.note_refusal(call.host, Refusal::Final, gap_names::family(family));
                Err(Errno::EAFNOSUPPORT)
            }
        }
    }

    /// Call whose first argument may be an emulated socket or a real file.
    pub(super) fn use_socket(&mut self, call: &Call) -> Handled {
        if call.number == libc::SYS_ioctl && call.args[1] as u32 == FIONBIO {
            return self.pass_change_of_flags();
        }
        if call.number == libc::SYS_sendfile && call.is_first {
            let source = self.file_of(call, call.int(1))?;
            // The kernel would copy from the real file.
            if matches!(self.file(source).kind, Kind::Socket(_) | Kind::Random | Kind::Text { .. })
            {
                let what = "sendfile from a socket, or from a file of the kernel";
                self.note_refusal(call.host, Refusal::Final, what);
                return Err(Errno::EINVAL);
            }
        }
        if let Some(socket) = self.socket_of(call, call.int(0)) {
            return self.socket_call(call, socket);
        }
        self.use_socket_name(call);
        let events = match call.number {
            libc::SYS_accept | libc::SYS_accept4 => Some(libc::POLLIN),
            libc::SYS_sendfile => Some(libc::POLLOUT),
            // No event tells that a listener has room again.
            libc::SYS_connect => None,
            _ => return Ok(Outcome::Pass),
        };
        if !self.is_blocking(call, call.int(0)) {
            return Ok(Outcome::Pass);
        }
        match (self.execute_without_waiting(call, call.number, &call.args), events) {
            (Err(Errno::EAGAIN), Some(events)) => self.wait_for_stream(call, events),
            (Err(Errno::EAGAIN), None) => self.try_later(call, OnSignal::Restart),
            (result, _) => result.map(Outcome::Return),
        }
    }

    /// Executes a call while its first argument is non-blocking. No other thread can see that.
    pub(super) fn execute_without_waiting(
        &mut self,
        call: &Call,
        number: i64,
        args: &[u64],
    ) -> Result<i64, Errno> {
        let file = self.file_of(call, call.int(0))?;
        let copy = dup(self.file(file).copy()?)?;
        let mut args = args.to_vec();
        let is_displaced = self.is_displaced(call);
        if is_displaced {
            args[0] = self.give_descriptor(call, &copy)?;
        }
        let flags = OFlag::from_bits_retain(fcntl(&copy, FcntlArg::F_GETFL)?);
        fcntl(&copy, FcntlArg::F_SETFL(flags | OFlag::O_NONBLOCK))?;
        let result = self.execute(call, number, &args);
        fcntl(&copy, FcntlArg::F_SETFL(flags))?;
        if is_displaced {
            self.execute(call, libc::SYS_close, &args[..1])?;
        }
        result
    }

    /// Whether another thread has closed or replaced the descriptor on which a call waits.
    pub(super) fn is_displaced(&self, call: &Call) -> bool {
        let descriptors = &self.processes[&call.process].descriptors;
        self.known_file(call, call.int(0)) != descriptors.get(&call.int(0)).copied()
    }

    /// Waits for the real file in the first argument, with its timeout if it is a socket.
    pub(super) fn wait_for_stream(&mut self, call: &Call, events: i16) -> Handled {
        let file = self.file_of(call, call.int(0))?;
        let is_unlimited = self.remaining(call).is_none();
        let file = self.file(file);
        if is_unlimited && matches!(file.kind, Kind::Stream { is_socket: true }) {
            let timeout = match events {
                libc::POLLIN => getsockopt(file.copy()?, sockopt::ReceiveTimeout)?,
                _ => getsockopt(file.copy()?, sockopt::SendTimeout)?,
            };
            let is_limited = (0..i64::from(i32::MAX)).contains(&timeout.tv_sec());
            self.set_timeout(
                &Call { is_first: true, ..*call },
                is_limited.then(|| timeout.num_nanoseconds()).filter(|it| *it > 0),
            );
        }
        self.wait_for(call, call.int(0), events)
    }
}
