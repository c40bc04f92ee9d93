//! Calls that send.

use std::fs::File;
use std::io::{self, Seek, SeekFrom};
use std::os::unix::fs::FileExt;

use libc::POLLOUT;
use nix::errno::Errno;

use super::message::{Message, VECTOR_MAX, write_length};
use super::{DONE, counted, unless_partial};
use crate::network::{Protocol, SocketId};
use crate::supervisor::World;
use crate::supervisor::call::{Call, Handled};

/// More bytes than any datagram has.
const OVERSIZE: usize = 1 << 16;
/// Bytes that `sendfile` reads at a time.
const FILE_CHUNK: usize = 256 << 10;

impl World {
    pub(super) fn socket_send(&mut self, call: &Call, id: SocketId) -> Handled {
        let message = Message::of(call)?;
        if message.is_void(call) {
            return DONE;
        }
        if self.network.socket(id).protocol == Protocol::Udp {
            return self.send_datagram(call, id, &message).map(counted);
        }
        if message.has(libc::MSG_OOB | libc::MSG_FASTOPEN) {
            return Err(self.lack_on_socket(call, "MSG_OOB or MSG_FASTOPEN"));
        }
        let gather = |skip, most| call.memory.gather(&message.buffers, skip, most);
        self.send_stream(call, id, message.buffers.len(), message.flags, gather)
    }

    pub(super) fn socket_send_many(&mut self, call: &Call, id: SocketId) -> Handled {
        if self.network.socket(id).protocol == Protocol::Tcp {
            return Err(self.lack_on_socket(call, "sendmmsg with TCP"));
        }
        let count = (call.args[2] as u32 as usize).min(VECTOR_MAX);
        for index in 0..count {
            let sent = Message::of_many(call, index)
                .and_then(|message| self.send_datagram(call, id, &message))
                .and_then(|length| write_length(call, index, length));
            if let Err(error) = sent {
                return unless_partial(index, Err(error));
            }
        }
        Ok(counted(count))
    }

    pub(super) fn socket_send_file(&mut self, call: &Call, id: SocketId) -> Handled {
        if self.network.socket(id).protocol == Protocol::Udp {
            return Err(self.lack_on_socket(call, "sendfile with UDP"));
        }
        let [_, _, offset_at, length, ..] = call.args;
        let mut file = File::from(self.copy_descriptor(call, call.int(1))?);
        let errno = |error: io::Error| Errno::try_from(error).unwrap_or(Errno::EIO);
        let mut offset = match offset_at {
            0 => file.stream_position().map_err(|_| Errno::EINVAL)?,
            _ => call.memory.words::<1>(offset_at)?[0],
        };
        // At the end of the file, Linux does not look at the socket.
        if file.read_at(&mut [0], offset).map_err(errno)? == 0 {
            return Ok(counted(*self.progress(call)));
        }
        let result = self.send_stream(call, id, length as usize, 0, |_, most| {
            let mut data = vec![0; most.min(FILE_CHUNK)];
            let count = file.read_at(&mut data, offset).map_err(errno)?;
            data.truncate(count);
            offset += count as u64;
            Ok(data)
        });
        match offset_at {
            0 => file.seek(SeekFrom::Start(offset)).map_err(errno).and(result),
            _ => call.memory.write_words(offset_at, &[offset]).and(result),
        }
    }

    /// Sends up to `length` bytes. `source` gets the number of those sent and the most to return.
    fn send_stream(
        &mut self,
        call: &Call,
        id: SocketId,
        length: usize,
        flags: i32,
        mut source: impl FnMut(usize, usize) -> Result<Vec<u8>, Errno>,
    ) -> Handled {
        // Each round but the last sends at least one byte.
        loop {
            let done = *self.progress(call);
            let socket = self.network.socket(id);
            // An error after the first byte stays for the next call.
            if done > 0 && (done >= length || socket.error.is_some()) {
                return Ok(counted(done));
            }
            let to =
                socket.connected_peer().and_then(|it| self.network.host_at(call.host, it.ip()));
            match self.network.send_room(id).and_then(|room| source(done, room.min(length - done)))
            {
                Ok(data) if data.is_empty() => return Ok(counted(done)),
                Ok(data) => {
                    self.network.send(id, &data);
                    *self.progress(call) += data.len();
                    self.trace.add_data(&data);
                    self.after_send(call, to, &data);
                }
                Err(Errno::EAGAIN) if length == 0 && to.is_some() => return DONE,
                Err(Errno::EAGAIN) => {
                    return unless_partial(done, self.await_socket(call, id, POLLOUT, flags));
                }
                Err(error) => {
                    if error == Errno::EPIPE && done == 0 && flags & libc::MSG_NOSIGNAL == 0 {
                        self.raise(call, libc::SIGPIPE);
                    }
                    return unless_partial(done, Err(error));
                }
            }
        }
    }

    fn send_datagram(
        &mut self,
        call: &Call,
        id: SocketId,
        message: &Message,
    ) -> Result<usize, Errno> {
        if message.has(libc::MSG_OOB) {
            return Err(Errno::EOPNOTSUPP);
        }
        if message.has(libc::MSG_MORE) {
            return Err(self.lack_on_socket(call, "MSG_MORE with UDP"));
        }
        let socket = self.network.socket(id);
        let to = message.destination(call)?.map(|it| it.parse_peer(socket)).transpose()?;
        let source = match message.source(call) {
            Err(Errno::EOPNOTSUPP) => Err(self.lack_on_socket(call, "a rare control message")),
            source => source,
        }?;
        let data = call.memory.gather(&message.buffers, 0, OVERSIZE)?;
        let sent = self.network.send_datagram(id, source, to, &data);
        if let (Some(to), Err(error)) = (to, sent) {
            self.note_unreachable(call, to, error);
        }
        let receiver = sent?;
        self.trace.add_data(&data);
        self.after_send(call, receiver, &data);
        Ok(data.len())
    }
}
