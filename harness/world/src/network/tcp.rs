//! State machine of TCP (RFC 9293, section 3.10), with the errors and wake-ups of Linux.

mod closing;
mod opening;
mod receiver;
mod sender;
mod timers;

use std::collections::VecDeque;
use std::ops::Range;

use nix::errno::Errno;

use super::packet::{Body, ConnectionId, Echo, Kind, Packet, Segment};
use super::socket::CHANGED;
use super::{Effects, Network, Protocol, Shutdown, Socket, SocketId, State};
use crate::ids::{HostId, Time};
use receiver::Receiver;
use sender::Sender;
use timers::Timers;

/// Bytes of data in a packet of Ethernet.
const WIRE_SEGMENT: usize = 1_448;

/// Progress of `connect` as the program knows it, which lags behind the state of TCP.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Attempt {
    #[default]
    None,
    Pending,
    Succeeded,
    /// Shut down after a failure that `connect` has not reported.
    Abandoned,
}

/// Part of a socket that only TCP uses.
#[derive(Default)]
pub(super) struct Tcp {
    pub(super) connection: ConnectionId,
    attempt: Attempt,
    pub(super) is_dialler: bool,
    /// Whether a fault has discarded a reply, so that only a reset can follow.
    pub(super) has_lost_reply: bool,
    pub(super) sender: Sender,
    pub(super) receiver: Receiver,
    pub(super) timers: Timers,
    /// Connections that wait for `accept`: at most one more than `backlog`.
    pub(super) accepted: VecDeque<SocketId>,
    backlog: usize,
}

/// Figures of a connection, for `TCP_INFO` and `ioctl`.
pub(crate) struct Statistics {
    pub(crate) unacknowledged: usize,
    pub(crate) unsent: usize,
    pub(crate) segment_size: usize,
    pub(crate) retries: u32,
    pub(crate) round_trip: Time,
    pub(crate) timeout: Time,
    pub(crate) heard_at: Time,
}

/// Connection on which reads and writes have known results for as long as no time passes, and
/// nothing is sent within its host.
pub(crate) struct SteadyFlow<'a> {
    pub(crate) peer: HostId,
    pub(crate) unread: (&'a [u8], &'a [u8]),
    /// Number of bytes that it takes without waiting.
    pub(crate) room: usize,
}

impl Network {
    pub(crate) fn steady_flow(&self, id: SocketId) -> Option<SteadyFlow<'_>> {
        let socket = self.socket(id);
        let is_steady = (socket.protocol, socket.state) == (Protocol::Tcp, State::Established)
            && socket.error.is_none()
            && socket.shutdown == Shutdown::default()
            && socket.options.low_water() == 1;
        let peer = self.host_at(socket.host, socket.peer.filter(|_| is_steady)?.ip())?;
        // Within a host, a read that opens the window lets further bytes arrive at once.
        if peer == socket.host {
            let key = (peer, socket.peer?, socket.local);
            self.connections
                .get(&key)
                .filter(|it| self.socket(**it).statistics().unacknowledged == 0)?;
        }
        let (unread, room) = (socket.tcp.receiver.bytes.as_slices(), socket.send_room());
        Some(SteadyFlow { peer, unread, room })
    }
}

impl Socket {
    pub(crate) fn statistics(&self) -> Statistics {
        let Tcp { sender, timers, .. } = &self.tcp;
        Statistics {
            unacknowledged: sender.unacknowledged(),
            unsent: sender.unsent(),
            segment_size: WIRE_SEGMENT,
            retries: timers.retries,
            round_trip: timers.round_trip,
            timeout: timers.timeout(),
            heard_at: timers.heard_at,
        }
    }

    /// Handles a segment of this connection, or any SYN between its ports.
    pub(super) fn on_segment(&mut self, effects: &mut Effects, segment: Segment) {
        let echo = Some(segment.to_echo());
        match (self.state, segment.kind) {
            (State::SynSent, Kind::Reset) => self.finish(effects, Some(Errno::ECONNREFUSED)),
            (State::CloseWait, Kind::Reset) => self.finish(effects, Some(Errno::EPIPE)),
            (_, Kind::Reset) => self.finish(effects, Some(Errno::ECONNRESET)),
            _ if self.tcp.has_lost_reply => {}
            // Both ends have dialled, or the socket has dialled itself.
            (State::SynSent, Kind::Syn) => {
                self.tcp.connection = self.tcp.connection.max(segment.connection);
                self.signal(effects, Kind::SynAck, echo);
            }
            (State::SynSent, _) => {
                self.tcp.connection = segment.connection;
                self.establish(effects);
                self.on_acknowledgement(effects, &segment);
                self.signal(effects, Kind::Ack, echo);
            }
            (State::SynReceived, _) => self.signal(effects, Kind::SynAck, echo),
            // A peer that has forgotten the connection answers this with a reset.
            (_, Kind::Syn | Kind::SynAck) => self.signal(effects, Kind::Ack, None),
            (State::TimeWait, _) if segment.positions().is_empty() => {}
            (State::TimeWait, _) => self.signal(effects, Kind::Ack, echo),
            (_, kind) => {
                self.on_acknowledgement(effects, &segment);
                if self.state == State::Closed {
                    return;
                }
                if kind == Kind::Probe {
                    self.signal(effects, Kind::Ack, None);
                } else if !segment.positions().is_empty() {
                    self.on_data(effects, segment);
                }
            }
        }
    }

    fn establish(&mut self, effects: &mut Effects) {
        self.state = State::Established;
        self.tcp.timers.note_progress();
        self.size_send_buffer();
        self.wake(effects, CHANGED);
        // Linux honours a `shutdown` before the handshake only at an end that has got a SYN.
        let has_got_syn = !self.tcp.is_dialler || self.tcp.connection.acceptor.is_none();
        if self.shutdown.write && has_got_syn {
            self.send_fin(effects);
        }
    }

    /// Sends a segment without data.
    fn signal(&mut self, effects: &mut Effects, kind: Kind, echo: Option<Echo>) {
        self.emit(effects, Segment { kind, echo, ..Segment::default() });
    }

    fn emit(&mut self, effects: &mut Effects, segment: Segment) {
        let Some(to) = self.peer else { return };
        let (connection, window) = (self.tcp.connection, self.advertise());
        let body = Body::Tcp(Segment { connection, window, sent_at: effects.now, ..segment });
        effects.packets.push_back(Packet { host: self.host, from: self.local, to, body });
    }
}

/// Copies the part of `range` that `bytes` has.
fn copy(bytes: &VecDeque<u8>, range: Range<usize>) -> Vec<u8> {
    let (front, back) = bytes.as_slices();
    let in_front = |index: usize| index.min(front.len());
    let in_back = |index: usize| index.saturating_sub(front.len()).min(back.len());
    let Range { start, end } = range;
    [&front[in_front(start)..in_front(end)], &back[in_back(start)..in_back(end)]].concat()
}
