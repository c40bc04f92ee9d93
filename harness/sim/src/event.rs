//! Events of a simulated run.

use bytes::Bytes;
use tribunal_history::{Digest, FaultId};
use tribunal_nodes::LogFigures;

use crate::sim_link::SimLink;

/// Event of a node, a client or the run.
#[derive(Debug)]
// A tag of 8 bytes aligns the fields, so an event is copied faster.
#[repr(u64)]
pub(crate) enum SimEvent<M> {
    /// A packet reaches the end of its link.
    Arrive {
        link: u32,
        /// Epoch of the link when the packet was sent. A stream drops packets of an earlier epoch.
        epoch: u32,
        packet: Packet<M>,
    },
    /// The bandwidth-limited link has transmitted the first packet of its send queue.
    Transmitted { link: u32, epoch: u32 },
    /// A timer of the node may be due.
    Timer { slot: u16 },
    /// A sync of the node's disk ends.
    Synced { slot: u16, incarnation: u32 },
    /// The node has finished its start.
    Ready { slot: u16, incarnation: u32 },
    /// The client's wake-up time may have come.
    ClientWake { client: u32 },
    /// Removes an abandoned client.
    ClientGone { client: u32 },
    /// The wall clocks of a strobe fault jump.
    Strobe { id: FaultId },
    /// All nodes report their roles.
    Observe,
}

/// Packet on a link.
#[derive(Clone, Debug)]
pub(crate) enum Packet<M> {
    /// Message between nodes.
    Peer(M),
    /// Frame between nodes with flipped bits.
    Damaged(Bytes),
    /// Packet from a client to a node.
    Up { client: u32, connection: u64, content: Up },
    /// Packet from a node to a client.
    Down { client: u32, connection: u64, content: Down },
}

/// Content of a packet from a client to a node.
#[derive(Clone, Debug)]
pub(crate) enum Up {
    Open,
    Frame(Bytes),
    /// Frame with flipped bits.
    Damaged(Bytes),
    Close,
}

/// Content of a packet from a node to a client.
#[derive(Clone, Debug)]
pub(crate) enum Down {
    Opened,
    Refused,
    Frame(Bytes),
    /// Frame with flipped bits.
    Damaged(Bytes),
    Closed,
}

impl<M> Packet<M> {
    /// Frame with flipped bits, if the packet contains one.
    pub(crate) const fn damage(&self) -> Option<&Bytes> {
        match self {
            Packet::Damaged(frame)
            | Packet::Up { content: Up::Damaged(frame), .. }
            | Packet::Down { content: Down::Damaged(frame), .. } => Some(frame),
            _ => None,
        }
    }
}

impl<M> SimEvent<M> {
    /// Slot of the node that handles the event; `None` if a pause of the node does not delay the
    /// event.
    pub(crate) fn pausable_slot(&self, links: &[SimLink<M>]) -> Option<usize> {
        match self {
            SimEvent::Arrive {
                link,
                packet: Packet::Peer(_) | Packet::Damaged(_) | Packet::Up { .. },
                ..
            } => Some(usize::from(links[*link as usize].ends.1) - 1),
            SimEvent::Timer { slot } | SimEvent::Synced { slot, .. } => Some(usize::from(*slot)),
            _ => None,
        }
    }

    /// Connection or device that the event comes from. A resumed node handles the events of one
    /// source in their order.
    pub(crate) fn source(&self) -> u64 {
        match self {
            SimEvent::Timer { .. } => 0,
            SimEvent::Synced { .. } => 1,
            SimEvent::Arrive { packet: Packet::Up { connection, .. }, .. } => {
                (1 << 32) | *connection
            }
            SimEvent::Arrive { link, .. } => 2 + u64::from(*link),
            _ => u64::MAX,
        }
    }

    /// Kind, place and content of the event, for the trace. Messages between nodes contribute only
    /// their link: their content follows from earlier events, which the trace contains.
    pub(crate) fn trace_words(&self) -> [u64; 2] {
        let at = |kind: u64, place: u64| place << 8 | kind;
        match self {
            SimEvent::Arrive { link, epoch, packet } => {
                let place = u64::from(*link) | u64::from(*epoch) << 24;
                let (kind, content_digest) = match packet {
                    Packet::Peer(_) => (1, 0),
                    Packet::Damaged(frame) => (2, Digest::of(frame).0),
                    Packet::Up { client, connection, content } => {
                        (3, content.digest() ^ connection_digest(*client, *connection))
                    }
                    Packet::Down { client, connection, content } => {
                        (4, content.digest() ^ connection_digest(*client, *connection))
                    }
                };
                [at(kind, place), content_digest]
            }
            SimEvent::Transmitted { link, epoch } => [at(5, u64::from(*link)), u64::from(*epoch)],
            SimEvent::Timer { slot } => [at(6, u64::from(*slot)), 0],
            SimEvent::Synced { slot, incarnation } => {
                [at(7, u64::from(*slot)), u64::from(*incarnation)]
            }
            SimEvent::Ready { slot, incarnation } => {
                [at(8, u64::from(*slot)), u64::from(*incarnation)]
            }
            SimEvent::ClientWake { client } => [at(9, u64::from(*client)), 0],
            SimEvent::ClientGone { client } => [at(10, u64::from(*client)), 0],
            SimEvent::Strobe { id } => [at(11, u64::from(id.0)), 0],
            SimEvent::Observe => [at(12, 0), 0],
        }
    }
}

impl Up {
    fn digest(&self) -> u64 {
        match self {
            Up::Open => 1,
            Up::Close => 2,
            Up::Frame(frame) | Up::Damaged(frame) => Digest::of(frame).0,
        }
    }
}

impl Down {
    fn digest(&self) -> u64 {
        match self {
            Down::Opened => 1,
            Down::Refused => 2,
            Down::Closed => 3,
            Down::Frame(frame) | Down::Damaged(frame) => Digest::of(frame).0,
        }
    }
}

const fn connection_digest(client: u32, connection: u64) -> u64 {
    (client as u64).rotate_left(48) ^ connection.rotate_left(32)
}

/// Digest of a replicated log; the trace includes it after every event of the node.
pub(crate) const fn log_digest(log: &LogFigures) -> u64 {
    log.term.rotate_left(40) ^ log.last_index.rotate_left(20) ^ log.committed
}
