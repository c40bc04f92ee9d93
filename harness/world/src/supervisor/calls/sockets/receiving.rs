//! Calls that receive.

use libc::{MSG_DONTWAIT, MSG_PEEK, MSG_TRUNC, POLLIN};
use nix::errno::Errno;

use super::message::{Message, VECTOR_MAX, write_length};
use super::{DONE, counted, unless_partial};
use crate::network::{Protocol, SocketId, State};
use crate::supervisor::World;
use crate::supervisor::call::{Call, Handled, Outcome};

impl World {
    pub(super) fn socket_receive(&mut self, call: &Call, id: SocketId) -> Handled {
        let message = Message::of(call)?;
        if message.is_void(call) {
            return DONE;
        }
        self.refuse_error_queue(call, id, message.flags)?;
        if self.network.socket(id).protocol == Protocol::Udp {
            return match self.receive_datagram(call, id, &message) {
                Err(Errno::EAGAIN) => self.await_socket(call, id, POLLIN, message.flags),
                result => result.map(counted),
            };
        }
        let outcome = self.receive_stream(call, id, &message)?;
        // A signal may end the wait of a call that has data already.
        if matches!(outcome, Outcome::Return(_)) || *self.progress(call) > 0 {
            message.describe(call, self.network.socket(id), None)?;
        }
        Ok(outcome)
    }

    pub(super) fn socket_receive_many(&mut self, call: &Call, id: SocketId) -> Handled {
        let (count, mut flags) = ((call.args[2] as u32 as usize).min(VECTOR_MAX), call.int(3));
        self.refuse_error_queue(call, id, flags)?;
        if self.network.socket(id).protocol == Protocol::Tcp || call.args[4] != 0 {
            return Err(self.lack_on_socket(call, "recvmmsg with TCP or a timeout"));
        }
        for index in *self.progress(call)..count {
            if index > 0 && self.network.socket(id).error.is_some() {
                return Ok(counted(index));
            }
            let received = Message::of_many(call, index)
                .and_then(|message| self.receive_datagram(call, id, &message))
                .and_then(|length| write_length(call, index, length));
            match received {
                Ok(()) => *self.progress(call) += 1,
                Err(Errno::EAGAIN) => {
                    return unless_partial(index, self.await_socket(call, id, POLLIN, flags));
                }
                Err(error) => return unless_partial(index, Err(error)),
            }
            if flags & libc::MSG_WAITFORONE != 0 {
                flags |= MSG_DONTWAIT;
            }
        }
        Ok(counted(count))
    }

    /// Answers that the queue of errors is empty, which is exact unless a program has enabled it.
    fn refuse_error_queue(&mut self, call: &Call, id: SocketId, flags: i32) -> Result<(), Errno> {
        if flags & libc::MSG_ERRQUEUE == 0 {
            return Ok(());
        }
        if self.network.socket(id).options.wants_errors() {
            self.lack_on_socket(call, "MSG_ERRQUEUE");
        }
        Err(Errno::EAGAIN)
    }

    fn receive_datagram(
        &mut self,
        call: &Call,
        id: SocketId,
        message: &Message,
    ) -> Result<usize, Errno> {
        let is_shut = self.network.socket(id).shutdown.read && !message.has(MSG_DONTWAIT);
        let datagram = match self.network.receive_datagram(id, message.has(MSG_PEEK)) {
            Err(Errno::EAGAIN) if is_shut && self.is_blocking(call, call.int(0)) => None,
            result => Some(result?),
        };
        let data = datagram.as_ref().map_or(&[][..], |it| &it.data);
        let fitting = data.len().min(message.buffers.len());
        call.memory.scatter(&message.buffers, 0, &data[..fitting])?;
        message.describe(call, self.network.socket(id), datagram.as_ref())?;
        Ok(if message.has(MSG_TRUNC) { data.len() } else { fitting })
    }

    fn receive_stream(&mut self, call: &Call, id: SocketId, message: &Message) -> Handled {
        let (socket, length) = (self.network.socket(id), message.buffers.len());
        if message.has(libc::MSG_OOB) {
            let is_listening = socket.state == State::Listen;
            return Err(if is_listening { Errno::ENOTCONN } else { Errno::EINVAL });
        }
        let wanted =
            if message.has(libc::MSG_WAITALL) { length } else { socket.options.low_water() };
        let mut done = if message.has(MSG_PEEK) { 0 } else { *self.progress(call) };
        // Each round takes at least one byte. An error after the first stays for the next call.
        while done == 0 || (done < length && self.network.socket(id).unread() > 0) {
            let data = match self.network.peek(id, length.saturating_sub(done)) {
                Err(Errno::EAGAIN) => return self.await_socket(call, id, POLLIN, message.flags),
                Ok(data) if data.is_empty() => return DONE,
                result => result?,
            };
            if !message.has(MSG_TRUNC)
                && let Err(error) = call.memory.scatter(&message.buffers, done, &data)
            {
                return unless_partial(done, Err(error));
            }
            done += data.len();
            if message.has(MSG_PEEK) {
                break;
            }
            self.network.consume(id, data.len());
        }
        let socket = self.network.socket(id);
        if done >= wanted.min(length) || socket.shutdown.read || socket.state == State::Closed {
            return Ok(counted(done));
        }
        *self.progress(call) = done;
        unless_partial(done, self.await_socket(call, id, POLLIN, message.flags))
    }
}
