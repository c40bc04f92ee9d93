//! The last sends between hosts in a span of time, with their outcomes.
//!
//! A send has arrived when the receiver can read its last byte. Otherwise it is held on a cut link,
//! has lost its connection, or is under way. Of equal datagrams, the latest counts as the one that
//! arrives.

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};

use tribunal_cluster::Secrets;
use tribunal_history::{Message, MessageFate, Messages};

use crate::ids::{HostId, Origin, Time};
use crate::network::packet::{Body, Packet};
use crate::network::{CONTROLLER_ADDRESS, Event, Network, Protocol, SocketId, State, address_of};
use crate::payload::{StreamMask, label};
use crate::sights::Reply;
use crate::trace::mix;

/// Number of sends that are kept.
const KEPT_MAX: usize = 2_000;

/// Sender, receiver, and the number of a connection or the digest of a datagram.
type Flow = (HostId, HostId, u64);

pub(crate) struct Sends {
    span: RangeInclusive<Time>,
    mask: StreamMask<SocketId>,
    count: u64,
    kept: BTreeMap<u64, Sent>,
    /// Numbers of the kept sends that have not arrived, by the position after their bytes.
    awaited: BTreeMap<(Flow, u64), u64>,
}

pub(crate) struct Sent {
    flow: Flow,
    socket: SocketId,
    /// Positions in the stream; empty for a datagram.
    positions: Range<u64>,
    length: usize,
    beginning: Vec<u8>,
    at: Time,
    arrived: Option<Time>,
    /// See [`Reply`].
    pub(crate) call: Option<u64>,
    pub(crate) reported: Option<Time>,
}

fn digest(data: &[u8]) -> u64 {
    data.iter().map(|it| u64::from(*it)).fold(0, mix)
}

impl Sends {
    pub(crate) fn new(span: RangeInclusive<Time>, secrets: Secrets) -> Sends {
        let (kept, awaited) = (BTreeMap::new(), BTreeMap::new());
        Sends { span, mask: StreamMask::new(secrets), count: 0, kept, awaited }
    }

    /// The model acknowledges bytes at the moment when a program can read them.
    pub(super) fn note_acknowledgement(&mut self, now: Time, packet: &Packet, to: HostId) {
        if let Body::Tcp(segment) = &packet.body {
            self.arrive(now, (to, packet.host, segment.connection.dialler), segment.window.start);
        }
    }

    /// Of equal datagrams, the latest counts as the one that arrives.
    pub(super) fn note_datagram(&mut self, now: Time, packet: &Packet, at: HostId) {
        if let Body::Udp(data) = &packet.body {
            self.arrive(now, (packet.host, at, digest(data)), 0);
        }
    }

    fn arrive(&mut self, now: Time, flow: Flow, end: u64) {
        let is_in_span = self.span.contains(&now);
        for (_, number) in self.awaited.extract_if((flow, 0)..=(flow, end), |_, _| is_in_span) {
            self.kept.entry(number).and_modify(|it| it.arrived = Some(now));
        }
    }
}

impl Network {
    /// Notes bytes that a socket has just taken, and returns the number of the send.
    pub(crate) fn tap_send(&mut self, id: SocketId, to: HostId, data: &[u8]) -> Option<u64> {
        let (sends, socket) = (self.tap.sends.as_mut()?, self.sockets.get(&id)?);
        let mut ends = socket.peer.iter().chain([&socket.local]);
        if to == socket.host || ends.any(|it| it.ip() == CONTROLLER_ADDRESS) {
            return None;
        }
        let (beginning, length) = (sends.mask.part(id, data), data.len());
        let at = Some(self.effects.now).filter(|now| sends.span.contains(now))?;
        let end = socket.tcp.sender.written();
        let (stream, positions) = match socket.protocol {
            Protocol::Tcp => {
                (socket.tcp.connection.dialler, end.saturating_sub(length as u64)..end)
            }
            Protocol::Udp => (digest(data), 0..0),
        };
        let flow = (socket.host, to, stream);
        sends.count += 1;
        sends.awaited.insert((flow, positions.end), sends.count);
        let (arrived, call, reported) = Default::default();
        let sent =
            Sent { flow, socket: id, positions, length, beginning, at, arrived, call, reported };
        sends.kept.insert(sends.count, sent);
        if sends.kept.len() > KEPT_MAX
            && let Some((number, old)) = sends.kept.pop_first()
            && sends.awaited.get(&(old.flow, old.positions.end)) == Some(&number)
        {
            sends.awaited.remove(&(old.flow, old.positions.end));
        }
        Some(sends.count)
    }

    pub(crate) fn tapped_send(&mut self, number: u64) -> Option<&mut Sent> {
        self.tap.sends.as_mut()?.kept.get_mut(&number)
    }

    /// Number of the send with the last byte that a program has read from a connection.
    pub(crate) fn last_read_send(&self, id: SocketId) -> Option<u64> {
        let socket = self.sockets.get(&id)?;
        let sender = self.host_at(socket.host, socket.peer?.ip())?;
        let flow = (sender, socket.host, socket.tcp.connection.dialler);
        let read = socket.tcp.receiver.consumed();
        let mut latest_first = self.tap.sends.as_ref()?.kept.iter().rev();
        latest_first.find(|(_, it)| it.flow == flow && it.positions.start < read).map(|it| *it.0)
    }

    /// Ends the record of sends.
    pub(crate) fn take_sends(&mut self, now: Time, origin: Origin) -> (Messages, Vec<Reply>) {
        let Some(Sends { span, count, kept, .. }) = self.tap.sends.take() else {
            return Default::default();
        };
        let time = |at| origin.history_time(at);
        let (mut messages, mut replies) = (Vec::new(), Vec::new());
        for it in kept.values() {
            let (from, to) = (it.flow.0.node(), it.flow.1.node());
            let label = label(&it.beginning, it.length);
            if let (Some(node), None, Some(call), Some(_)) = (from, to, it.call, it.arrived) {
                let reported = it.reported.map(time);
                replies.push(Reply { node, call, label: label.clone(), reported });
            }
            let (sent, ended, fate) = (time(it.at), it.arrived.map(time), self.fate_of(it));
            messages.push(Message { from, to, sent, ended, label, term: None, fate });
        }
        let (until, left_out) = (time(now.min(*span.end())), count - kept.len() as u64);
        (Messages { until, left_out, messages }, replies)
    }

    fn fate_of(&self, sent: &Sent) -> MessageFate {
        let (from, to, stream) = sent.flow;
        if sent.arrived.is_some() {
            return MessageFate::Came;
        }
        if sent.positions.is_empty() {
            let is_on_link = self.agenda.events.values().any(|event| match event {
                Event::Arrival(Packet { host, body: Body::Udp(data), to: address, .. }) => {
                    (*host, address.ip(), digest(data)) == (from, address_of(to).into(), stream)
                }
                _ => false,
            });
            return if is_on_link { MessageFate::UnderWay } else { MessageFate::Lost };
        }
        let link = self.links.get(address_of(from).into(), address_of(to).into());
        let ends = self.sockets.get(&sent.socket).and_then(|it| Some((it.local, it.peer?)));
        let faults = link.zip(ends).map(|(link, (from, to))| link.state_of(from, to));
        match self.sockets.get(&sent.socket).map(|it| it.state) {
            None | Some(State::Closed) => MessageFate::Cut,
            _ if self.silent.contains(&from) || self.silent.contains(&to) => MessageFate::Cut,
            _ if faults.is_some_and(|it| it.hold.is_some()) => MessageFate::Held,
            _ => MessageFate::UnderWay,
        }
    }
}
