//! Writes to all kinds of file.

use libc::POLLOUT;
use nix::errno::Errno;

use super::reads::{buffers_of, flags_of, unless_hurried};
use crate::supervisor::World;
use crate::supervisor::call::{Call, Handled, Outcome};
use crate::supervisor::files::Kind;
use crate::supervisor::waiting::OnSignal;

impl World {
    pub(super) fn write(&mut self, call: &Call) -> Handled {
        let file = self.file_of(call, call.int(0))?;
        match self.file(file).kind {
            Kind::Socket(socket) => self.socket_call(call, socket),
            Kind::Stream { is_socket } => self.write_stream(call, is_socket),
            _ => self.write_at(call),
        }
    }

    pub(super) fn write_at(&mut self, call: &Call) -> Handled {
        let file = self.file_of(call, call.int(0))?;
        let Kind::Regular { device, inode } = self.file(file).kind else {
            if call.number == libc::SYS_pwritev2 && call.args[3] == u64::MAX {
                let handled = self.write(&Call { number: libc::SYS_writev, ..*call });
                return match (unless_hurried(call, handled), *self.progress(call)) {
                    (Err(Errno::EAGAIN), done @ 1..) => Ok(Outcome::Return(done as i64)),
                    (handled, _) => handled,
                };
            }
            return Ok(Outcome::Pass);
        };
        self.note_write(call.host, device, inode);
        self.change_file(call)
    }

    fn write_stream(&mut self, call: &Call, is_socket: bool) -> Handled {
        // This may replace the file.
        self.use_socket_name(call);
        let file = self.file_of(call, call.int(0))?;
        // A SIGPIPE stays pending if it is blocked.
        let is_broken = |events: i16| events & (libc::POLLERR | libc::POLLHUP) != 0;
        let may_wait = flags_of(call).unwrap_or(0) & libc::MSG_DONTWAIT == 0
            && (!call.is_first || self.is_blocking(call, call.int(0)));
        if !may_wait && call.number != libc::SYS_sendmsg {
            return Ok(Outcome::Pass);
        }
        let written = if may_wait {
            let events = self.readiness(file, call.thread);
            self.thread(call.thread).may_have_signal |= is_broken(events);
            if call.is_first && !is_socket {
                // Logs and the answers of clients take this way, and often show a divergence first.
                let start = call.memory.gather(&buffers_of(call)?, 0, libc::PIPE_BUF)?;
                if !self.thread(call.thread).is_controller {
                    self.trace.add_data(&start);
                }
                if events & POLLOUT != 0 && start.len() < libc::PIPE_BUF {
                    return Ok(Outcome::Pass);
                }
            }
            self.transfer_all(
                call,
                if is_socket { libc::SYS_sendto } else { libc::SYS_write },
                POLLOUT,
            )
        } else {
            self.execute_unchanged(call).map(Outcome::Return)
        };
        if let Ok(Outcome::Return(_)) = written {
            self.send_rights(call);
        }
        written
    }

    /// Moves all bytes of a blocking call on a real file: first by the call itself, and the rest by
    /// calls with this number.
    pub(super) fn transfer_all(&mut self, call: &Call, number: i64, events: i16) -> Handled {
        let (buffers, flags) = (buffers_of(call)?, flags_of(call).unwrap_or(0) as u64);
        let counts_messages = matches!(call.number, libc::SYS_sendmmsg | libc::SYS_recvmmsg);
        loop {
            let done = *self.progress(call);
            let moved = match buffers.parts(done, usize::MAX).first() {
                _ if done == 0 => self.execute_without_waiting(call, call.number, &call.args),
                Some(part) if !counts_messages => {
                    let args = [call.args[0], part.base as u64, part.len as u64, flags, 0, 0];
                    self.execute_without_waiting(call, number, &args)
                }
                _ => Ok(0),
            };
            let ended = match moved {
                Ok(0) => Ok(Outcome::Return(done as i64)),
                Ok(more) => {
                    *self.progress(call) += more as usize;
                    if events == POLLOUT {
                        // A Unix socket has its whole timeout for each part that it sends.
                        self.thread(call.thread).wait.deadline = None;
                    }
                    continue;
                }
                Err(Errno::EAGAIN) => self.wait_for_transfer(call, events),
                Err(errno) => Err(errno),
            };
            return if done > 0 { ended.or(Ok(Outcome::Return(done as i64))) } else { ended };
        }
    }

    fn wait_for_transfer(&mut self, call: &Call, events: i16) -> Handled {
        let file = self.file_of(call, call.int(0))?;
        // An unconnected Unix socket counts as writable even if its receiver is full.
        let has_no_event = self.readiness(file, call.thread) & events != 0;
        match self.wait_for_stream(call, events) {
            Ok(Outcome::Wait) if has_no_event => self.try_later(call, OnSignal::Restart),
            waited => waited,
        }
    }
}
