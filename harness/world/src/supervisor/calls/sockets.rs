//! System calls on Internet sockets. They translate between a program's memory and the model.

mod address;
mod connections;
mod ioctl;
mod message;
mod options;
mod receiving;
mod sending;

use std::net::SocketAddr;

use nix::errno::Errno;

use super::{gap_names, name_of};
use crate::ending::GapKind;
use crate::network::{Protocol, SocketId};
use crate::supervisor::World;
use crate::supervisor::call::{Call, Handled, Outcome};
use crate::supervisor::refusals::Refusal;

/// Flags that `socket` and `accept4` take for the new descriptor.
const DESCRIPTOR_FLAGS: i32 = libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC;
/// `SOCK_MAX` of `linux/net.h`.
const TYPE_COUNT: i32 = 11;

const DONE: Handled = Ok(Outcome::Return(0));

impl World {
    /// Handles `socket` for `AF_INET` and `AF_INET6`.
    pub(crate) fn create_socket(&mut self, call: &Call) -> Handled {
        let protocol = match (call.int(1) & !DESCRIPTOR_FLAGS, call.int(2)) {
            (libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => Protocol::Tcp,
            (libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => Protocol::Udp,
            (..=-1 | TYPE_COUNT.., _) | (_, ..=-1) => return Err(Errno::EINVAL),
            (kind, protocol) => {
                let what = gap_names::protocol(kind, protocol);
                // Go asks for Multipath TCP whenever it listens.
                let is_routine = protocol == libc::IPPROTO_MPTCP;
                let refusal = if is_routine { Refusal::Routine } else { Refusal::Final };
                self.note_refusal(call.host, refusal, what);
                return Err(match kind {
                    libc::SOCK_STREAM | libc::SOCK_DGRAM => Errno::EPROTONOSUPPORT,
                    libc::SOCK_RAW => Errno::EPERM,
                    _ => Errno::ESOCKTNOSUPPORT,
                });
            }
        };
        let opened = self.network.open(call.host, protocol, call.int(0) == libc::AF_INET6);
        let id = opened.inspect_err(|_| self.shared_gap(call.host, "too many sockets"))?;
        let fd = self.open_socket(call, id, call.int(1) & DESCRIPTOR_FLAGS)?;
        Ok(Outcome::Return(fd.into()))
    }

    /// Handles a call whose first argument is the socket `id`.
    pub(crate) fn socket_call(&mut self, call: &Call, id: SocketId) -> Handled {
        self.network.advance(self.now);
        match call.number {
            libc::SYS_read | libc::SYS_readv | libc::SYS_recvfrom | libc::SYS_recvmsg => {
                self.socket_receive(call, id)
            }
            libc::SYS_write | libc::SYS_writev | libc::SYS_sendto | libc::SYS_sendmsg => {
                self.socket_send(call, id)
            }
            libc::SYS_recvmmsg => self.socket_receive_many(call, id),
            libc::SYS_sendmmsg => self.socket_send_many(call, id),
            libc::SYS_sendfile => self.socket_send_file(call, id),
            libc::SYS_bind => self.socket_bind(call, id),
            libc::SYS_listen => self.network.listen(id, call.int(1)).and(DONE),
            libc::SYS_connect => self.socket_connect(call, id),
            libc::SYS_accept => self.socket_accept(call, id, 0),
            libc::SYS_accept4 => self.socket_accept(call, id, call.int(3)),
            libc::SYS_shutdown => self.socket_shutdown(call, id),
            libc::SYS_getsockname | libc::SYS_getpeername => self.socket_name(call, id),
            libc::SYS_getsockopt => self.get_socket_option(call, id),
            libc::SYS_setsockopt => self.set_socket_option(call, id),
            libc::SYS_ioctl => self.socket_ioctl(call, id),
            number => Err(self.lack_on_socket(call, &name_of(number))),
        }
    }

    /// Waits for `POLLIN` or `POLLOUT` within the socket's timeout; `EAGAIN` if the call may not.
    fn await_socket(&mut self, call: &Call, id: SocketId, event: i16, flags: i32) -> Handled {
        if flags & libc::MSG_DONTWAIT != 0 {
            return Err(Errno::EAGAIN);
        }
        let options = &self.network.socket(id).options;
        let is_read = event == libc::POLLIN;
        self.set_timeout(
            call,
            if is_read { options.receive_timeout } else { options.send_timeout },
        );
        self.wait_for(call, call.int(0), event)
    }

    /// Notes the use of a feature that Linux has and the model lacks, and returns the error.
    fn lack_on_socket(&mut self, call: &Call, feature: &str) -> Errno {
        self.gap(call.host, GapKind::Inexact, format!("{feature} on an Internet socket"));
        Errno::EOPNOTSUPP
    }

    /// Notes a gap if `error` means that no host has the address.
    fn note_unreachable(&mut self, call: &Call, to: SocketAddr, error: Errno) {
        if error == Errno::ENETUNREACH && self.network.host_at(call.host, to.ip()).is_none() {
            let what = format!("the address {}, which is outside the world", to.ip());
            self.note_refusal(call.host, Refusal::Passing, what);
        }
    }
}

fn counted(count: usize) -> Outcome {
    Outcome::Return(count as i64)
}

/// Result of a call that has transferred `done` units. An error counts only before the first.
fn unless_partial(done: usize, result: Handled) -> Handled {
    result.or_else(|error| if done > 0 { Ok(counted(done)) } else { Err(error) })
}

/// Field of a structure that a program has passed; `EINVAL` if the structure is too short.
fn field<const N: usize>(bytes: &[u8], at: usize) -> Result<[u8; N], Errno> {
    bytes.get(at..).and_then(<[u8]>::first_chunk).copied().ok_or(Errno::EINVAL)
}
