//! Receiving half of a connection: reassembly, the window, and reads.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use nix::errno::Errno;

use super::{WIRE_SEGMENT, copy};
use crate::network::packet::{Kind, Segment};
use crate::network::socket::READABLE;
use crate::network::{Effects, Network, Socket, SocketId, State};

/// Size up to which a receive buffer grows by itself.
const BUFFER_MAX: usize = 6 << 20;

#[derive(Default)]
pub(in crate::network) struct Receiver {
    /// Data that the program can read.
    pub(in crate::network) bytes: VecDeque<u8>,
    /// Positions that the peer may send. The end never moves back.
    window: Range<u64>,
    /// Segments behind a hole, by their start. All are within the window.
    early: BTreeMap<u64, Segment>,
    has_ended: bool,
}

impl Receiver {
    pub(super) fn without_data(&self) -> Receiver {
        Receiver { window: self.window.clone(), has_ended: self.has_ended, ..Receiver::default() }
    }

    /// Number of bytes that the program has read.
    pub(in crate::network) fn consumed(&self) -> u64 {
        self.window.start.saturating_sub(self.bytes.len() as u64 + u64::from(self.has_ended))
    }

    fn add(&mut self, segment: Segment) {
        let known = self.early.get(&segment.start);
        if known.is_none_or(|it| it.positions().end < segment.positions().end) {
            self.early.insert(segment.start, segment);
        }
        while let Some(next) = self.early.first_entry().filter(|it| *it.key() <= self.window.start)
        {
            let next = next.remove();
            if next.positions().end > self.window.start {
                self.bytes.extend(&next.data[(self.window.start - next.start) as usize..]);
                self.window.start = next.positions().end;
                self.has_ended = next.kind == Kind::Fin;
            }
        }
    }
}

impl Network {
    /// Copies up to `most` unread bytes. Without any, reports the end, an error or `EAGAIN`.
    pub(crate) fn peek(&mut self, id: SocketId, most: usize) -> Result<Vec<u8>, Errno> {
        let socket = self.socket_mut(id);
        let receiver = &socket.tcp.receiver;
        if !receiver.bytes.is_empty() || receiver.has_ended {
            return Ok(copy(&receiver.bytes, 0..most));
        }
        if socket.state == State::Listen {
            return Err(Errno::ENOTCONN);
        }
        socket.report_error()?;
        match socket.state {
            _ if socket.shutdown.read => Ok(Vec::new()),
            State::Closed => Err(Errno::ENOTCONN),
            _ => Err(Errno::EAGAIN),
        }
    }

    /// Removes `count` bytes that [`Network::peek`] has returned.
    pub(crate) fn consume(&mut self, id: SocketId, count: usize) {
        self.act(id, |socket, effects| {
            socket.tcp.receiver.bytes.drain(..count);
            // Linux enlarges the buffer of a program that reads in bulk.
            let buffer = &mut socket.options.receive_buffer;
            if count >= WIRE_SEGMENT {
                buffer.grow_to((buffer.size + count).min(BUFFER_MAX));
            }
            let Range { start, end } = socket.tcp.receiver.window;
            let is_worthwhile = socket.receive_room() > 2 * end.saturating_sub(start);
            if is_worthwhile && socket.state != State::Closed && !socket.tcp.receiver.has_ended {
                socket.signal(effects, Kind::Ack, None);
            }
        });
    }
}

impl Socket {
    pub(in crate::network) fn is_readable(&self) -> bool {
        self.tcp.receiver.bytes.len() >= self.options.low_water()
    }

    /// Free bytes of the buffer, or 0 if they are too few to be worth a packet.
    fn receive_room(&self) -> u64 {
        let size = self.options.receive_buffer.size;
        let room = size.saturating_sub(self.tcp.receiver.bytes.len());
        if room < size / 16 { 0 } else { room as u64 }
    }

    pub(super) fn advertise(&mut self) -> Range<u64> {
        let room = self.receive_room();
        let window = &mut self.tcp.receiver.window;
        window.end = window.end.max(window.start + room);
        window.clone()
    }

    pub(super) fn on_data(&mut self, effects: &mut Effects, segment: Segment) {
        let before = self.tcp.receiver.window.start;
        let is_new = segment.start + segment.data.len() as u64 > before;
        if is_new && self.shutdown.read && matches!(self.state, State::FinWait1 | State::FinWait2) {
            return self.abort(effects, Errno::ECONNRESET);
        }
        let echo = segment.to_echo();
        self.tcp.receiver.add(segment);
        self.signal(effects, Kind::Ack, Some(echo));
        if self.tcp.receiver.window.start == before {
            return;
        }
        if self.tcp.receiver.has_ended {
            self.on_fin(effects);
        } else if self.is_readable() {
            self.wake(effects, READABLE);
        }
    }
}
