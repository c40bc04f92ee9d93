//! Packets between sockets.

use std::net::SocketAddr;
use std::ops::Range;

use crate::ids::{HostId, Time};

// Bytes of the IP header together with that of TCP, with timestamps, or of UDP.
const TCP_HEADERS: usize = 52;
const UDP_HEADERS: usize = 28;

#[derive(Clone)]
pub(super) struct Packet {
    /// Host that sent the packet.
    pub(super) host: HostId,
    pub(super) from: SocketAddr,
    pub(super) to: SocketAddr,
    pub(super) body: Body,
}

#[derive(Clone)]
pub(super) enum Body {
    Tcp(Segment),
    Udp(Vec<u8>),
    /// ICMP's answer to a datagram for a closed port.
    PortUnreachable,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Kind {
    Syn,
    SynAck,
    /// Acknowledgement, with or without data.
    #[default]
    Ack,
    /// Last segment of a stream. The end takes one position.
    Fin,
    /// Request for an acknowledgement, from keepalive or for a closed window.
    Probe,
    Reset,
}

/// Numbers that tell connections between the same ports apart, as initial sequence numbers do.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ConnectionId {
    pub(super) dialler: u64,
    /// Unknown to the dialler until the handshake ends. Without it, a late copy of a SYN could
    /// make a restarted server accept an old stream again.
    pub(super) acceptor: Option<u64>,
}

impl ConnectionId {
    pub(super) fn matches(self, other: ConnectionId) -> bool {
        let acceptors = self.acceptor.zip(other.acceptor);
        self.dialler == other.dialler && acceptors.is_none_or(|(one, other)| one == other)
    }
}

/// Packet of TCP. Positions count the bytes of a stream from 0.
#[derive(Clone, Default)]
pub(super) struct Segment {
    pub(super) kind: Kind,
    pub(super) connection: ConnectionId,
    pub(super) start: u64,
    pub(super) data: Vec<u8>,
    /// Positions that the segment's sender awaits. It has all earlier ones.
    pub(super) window: Range<u64>,
    pub(super) sent_at: Time,
    pub(super) echo: Option<Echo>,
}

/// Segment that caused an acknowledgement. It stands for TCP's timestamps and SACK.
#[derive(Clone)]
pub(super) struct Echo {
    pub(super) sent_at: Time,
    pub(super) positions: Range<u64>,
}

impl Segment {
    pub(super) fn positions(&self) -> Range<u64> {
        self.start..self.start + self.data.len() as u64 + u64::from(self.kind == Kind::Fin)
    }

    pub(super) fn to_echo(&self) -> Echo {
        Echo { sent_at: self.sent_at, positions: self.positions() }
    }
}

impl Packet {
    /// Bytes on the wire.
    pub(super) fn size(&self) -> u64 {
        let size = match &self.body {
            Body::Tcp(segment) => TCP_HEADERS + segment.data.len(),
            Body::Udp(data) => UDP_HEADERS + data.len(),
            Body::PortUnreachable => 2 * UDP_HEADERS,
        };
        size as u64
    }

    /// Answer of `host` if it has no socket for the packet. Refusals get no answer.
    pub(super) fn refusal(&self, host: HostId) -> Option<Packet> {
        let body = match self.body {
            Body::Tcp(Segment { kind: Kind::Reset, .. }) | Body::PortUnreachable => return None,
            Body::Tcp(Segment { connection, .. }) => {
                Body::Tcp(Segment { kind: Kind::Reset, connection, ..Segment::default() })
            }
            Body::Udp(_) => Body::PortUnreachable,
        };
        Some(Packet { host, from: self.to, to: self.from, body })
    }
}
