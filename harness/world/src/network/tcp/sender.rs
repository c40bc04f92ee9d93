//! Sending half of a connection: the buffer, flow control, and repair of losses.
//!
//! A segment counts as lost when a clearly later one has arrived (RACK, RFC 8985, section 6).

use std::collections::VecDeque;
use std::ops::Range;

use nix::errno::Errno;
use tribunal_history::PacketFault;

use super::{WIRE_SEGMENT, copy};
use crate::ids::{MILLISECOND, SECOND, Time};
use crate::network::packet::{Echo, Kind, Segment};
use crate::network::socket::WRITABLE;
use crate::network::{Effects, Network, Socket, SocketId, State};

/// Bytes of data in a packet on a link without packet faults, as with segmentation offload.
const OFFLOADED_SEGMENT: usize = 45 * WIRE_SEGMENT;
/// Maximum number of unacknowledged segments.
const FLIGHT_MAX: usize = 1_024;
/// Queue that one connection builds in front of a limited bandwidth.
const QUEUE_TARGET: Time = 100 * MILLISECOND;

// Linux's send buffers: at first between hosts, at first on loopback, and at most.
const BUFFER_REMOTE: usize = 87_040;
const BUFFER_LOCAL: usize = 2_626_560;
const BUFFER_MAX: usize = 4 << 20;
/// Linux's first congestion window. The buffer of a sender that fills it grows in proportion.
const FIRST_WINDOW: usize = 10 * WIRE_SEGMENT;
/// Bytes that a buffer takes while it has any room, because Linux fills a packet that it has begun.
const WRITE_MIN: usize = 32 << 10;

struct Sent {
    positions: Range<u64>,
    at: Time,
    has_arrived: bool,
}

#[derive(Default)]
pub(in crate::network) struct Sender {
    /// Unacknowledged data, from the start of the window on.
    bytes: VecDeque<u8>,
    /// Positions that the peer awaits.
    window: Range<u64>,
    /// Next position to send.
    next: u64,
    /// Position after all that the program has written, including the FIN.
    end: u64,
    has_ended: bool,
    flight: VecDeque<Sent>,
    segment_size: u64,
    /// Maximum of unacknowledged bytes. It stands for congestion control.
    flight_bytes_max: u64,
    is_local: bool,
    /// Whether the buffer has been too full for `poll`, so that room is worth a wake-up.
    was_full: bool,
}

impl Sender {
    pub(super) fn new(is_local: bool, fault: PacketFault) -> Sender {
        let mut sender = Sender { is_local, ..Sender::default() };
        sender.fit_to(fault);
        sender
    }

    /// Adapts at once to the link, where Linux would need some round trips.
    pub(in crate::network) fn fit_to(&mut self, fault: PacketFault) {
        self.segment_size = if fault.is_clear() { OFFLOADED_SEGMENT } else { WIRE_SEGMENT } as u64;
        let span = 2 * fault.delay.0 + QUEUE_TARGET as u64;
        self.flight_bytes_max = match fault.bandwidth {
            0 => u64::MAX,
            rate => (rate.saturating_mul(span) / SECOND as u64).max(2 * self.segment_size),
        };
    }

    pub(super) fn end_stream(&mut self) {
        self.has_ended = true;
        self.end += 1;
    }

    pub(in crate::network) const fn written(&self) -> u64 {
        self.end
    }

    pub(super) fn unacknowledged(&self) -> usize {
        (self.end - self.window.start) as usize
    }

    pub(super) fn unsent(&self) -> usize {
        (self.end - self.next) as usize
    }

    pub(super) fn segments_in_flight(&self) -> usize {
        self.flight.len()
    }

    /// Regards all segments in flight as lost.
    pub(super) fn rewind(&mut self) {
        self.flight.clear();
        self.next = self.window.start;
    }

    /// Adds a segment to the flight, if there is data and room.
    fn extend_flight(&mut self, most: usize) -> Option<usize> {
        let end = self.end.min(self.window.end).min(self.next + self.segment_size);
        let has_room =
            self.flight.len() < most && self.next - self.window.start < self.flight_bytes_max;
        (has_room && end > self.next).then(|| {
            self.flight.push_back(Sent { positions: self.next..end, at: 0, has_arrived: false });
            self.next = end;
            self.flight.len() - 1
        })
    }

    /// Returns the number of newly acknowledged positions.
    fn acknowledge(&mut self, window: &Range<u64>) -> usize {
        let count = window.start.saturating_sub(self.window.start) as usize;
        self.window = self.window.start.max(window.start)..self.window.end.max(window.end);
        self.next = self.next.max(window.start);
        self.bytes.drain(..count.min(self.bytes.len()));
        let complete = self.flight.partition_point(|it| it.positions.end <= window.start);
        self.flight.drain(..complete);
        count
    }
}

impl Network {
    /// Bytes that the socket takes now, at least one. Reports a pending error only once.
    pub(crate) fn send_room(&mut self, id: SocketId) -> Result<usize, Errno> {
        let socket = self.socket_mut(id);
        socket.report_error()?;
        match socket.state {
            State::SynSent => Err(Errno::EAGAIN),
            State::Established | State::CloseWait if !socket.shutdown.write => {
                let room = socket.send_room();
                socket.tcp.sender.was_full |= room == 0;
                if room == 0 { Err(Errno::EAGAIN) } else { Ok(room.max(WRITE_MIN)) }
            }
            _ => Err(Errno::EPIPE),
        }
    }

    /// Sends bytes for which [`Network::send_room`] has found room.
    pub(crate) fn send(&mut self, id: SocketId, data: &[u8]) {
        self.act(id, |socket, effects| {
            socket.tcp.sender.bytes.extend(data);
            socket.tcp.sender.end += data.len() as u64;
            socket.tcp.sender.was_full |= !socket.is_writable();
            socket.transmit(effects);
        });
    }
}

impl Socket {
    pub(super) fn send_room(&self) -> usize {
        self.options.send_buffer.size.saturating_sub(self.tcp.sender.bytes.len())
    }

    pub(in crate::network) fn is_writable(&self) -> bool {
        self.send_room() >= self.tcp.sender.bytes.len() / 2
    }

    pub(in crate::network) fn wake_writers(&mut self, effects: &mut Effects) {
        let is_full = !self.is_writable();
        if std::mem::replace(&mut self.tcp.sender.was_full, is_full) && !is_full {
            self.wake(effects, WRITABLE);
        }
    }

    pub(super) fn size_send_buffer(&mut self) {
        let size = if self.tcp.sender.is_local { BUFFER_LOCAL } else { BUFFER_REMOTE };
        self.options.send_buffer.grow_to(size);
    }

    /// Sends what the window allows. After a timeout, that is one segment until it is acknowledged.
    pub(super) fn transmit(&mut self, effects: &mut Effects) {
        let most = if self.tcp.timers.retries > 0 { 1 } else { FLIGHT_MAX };
        while let Some(index) = self.tcp.sender.extend_flight(most) {
            self.send_from_flight(effects, index);
        }
        self.await_acknowledgement(effects.now);
    }

    fn send_from_flight(&mut self, effects: &mut Effects, index: usize) {
        let sender = &mut self.tcp.sender;
        let (sent, base) = (&mut sender.flight[index], sender.window.start);
        sent.at = effects.now;
        let (start, end) = (sent.positions.start.max(base), sent.positions.end);
        let data = copy(&sender.bytes, (start - base) as usize..(end - base) as usize);
        let kind = if sender.has_ended && end == sender.end { Kind::Fin } else { Kind::Ack };
        self.emit(effects, Segment { kind, start, data, ..Segment::default() });
    }

    /// Repeats the last missing segment, whose acknowledgement reveals earlier losses.
    pub(super) fn probe_tail(&mut self, effects: &mut Effects) {
        if let Some(index) = self.tcp.sender.flight.iter().rposition(|it| !it.has_arrived) {
            self.send_from_flight(effects, index);
        }
    }

    pub(super) fn on_acknowledgement(&mut self, effects: &mut Effects, segment: &Segment) {
        let (sender, timers) = (&mut self.tcp.sender, &mut self.tcp.timers);
        let is_bulk = sender.bytes.len() >= FIRST_WINDOW;
        let reopens = sender.flight.is_empty() && segment.window.end > sender.window.end;
        let count = sender.acknowledge(&segment.window);
        timers.note_segment(effects.now, segment.echo.as_ref());
        if count > 0 || reopens {
            timers.note_progress();
        }
        if is_bulk {
            let buffer = &mut self.options.send_buffer;
            buffer.grow_to((buffer.size + count * BUFFER_REMOTE / FIRST_WINDOW).min(BUFFER_MAX));
        }
        if count > 0 && sender.has_ended && sender.unacknowledged() == 0 {
            sender.bytes.shrink_to_fit();
            return self.on_fin_acknowledged(effects);
        }
        if let Some(echo) = &segment.echo {
            self.repair(effects, echo);
        }
        self.transmit(effects);
        self.wake_writers(effects);
    }

    fn repair(&mut self, effects: &mut Effects, echo: &Echo) {
        let lost_before = echo.sent_at - self.tcp.timers.round_trip / 4;
        for index in 0..self.tcp.sender.flight.len() {
            let sent = &mut self.tcp.sender.flight[index];
            let Range { start, end } = sent.positions;
            sent.has_arrived |= echo.positions.start <= start && end <= echo.positions.end;
            if !sent.has_arrived && sent.at < lost_before {
                self.send_from_flight(effects, index);
            }
        }
    }
}
