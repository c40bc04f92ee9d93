//! State of one socket.

use std::net::{IpAddr, SocketAddr};

use libc::{POLLERR, POLLHUP, POLLIN, POLLOUT, POLLRDHUP, POLLRDNORM, POLLWRBAND, POLLWRNORM};
use nix::errno::Errno;

use super::addresses::wildcard;
use super::tcp::Tcp;
use super::udp::Inbox;
use super::{Effects, Options, Slot};
use crate::ids::HostId;

pub(super) const READABLE: i16 = POLLIN | POLLRDNORM;
pub(super) const WRITABLE: i16 = POLLOUT | POLLWRNORM;
/// Bits of a change of state, which wakes every waiter.
pub(super) const CHANGED: i16 = READABLE | WRITABLE | POLLRDHUP | POLLHUP | POLLERR;

/// Number of a socket. It is never used again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct SocketId(pub(super) u64);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Protocol {
    Tcp,
    Udp,
}

/// State of TCP, with Linux's numbers. A UDP socket is `Established` or `Closed`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    Established = 1,
    SynSent,
    SynReceived,
    FinWait1,
    FinWait2,
    TimeWait,
    Closed,
    CloseWait,
    LastAck,
    Listen,
    Closing,
}

/// Directions that have ended.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Shutdown {
    pub(crate) read: bool,
    pub(crate) write: bool,
}

impl Shutdown {
    pub(crate) const BOTH: Shutdown = Shutdown { read: true, write: true };
}

/// Socket of either protocol. The part of the other protocol stays empty.
pub(crate) struct Socket {
    pub(crate) id: SocketId,
    pub(super) host: HostId,
    pub(crate) protocol: Protocol,
    pub(crate) is_v6: bool,
    pub(crate) state: State,
    /// Own address. As on Linux, it may still name a port that the socket has released.
    pub(crate) local: SocketAddr,
    pub(crate) peer: Option<SocketAddr>,
    pub(super) holds_port: bool,
    /// Whether `bind` named the port, which then outlasts a connection.
    pub(super) has_chosen_port: bool,
    pub(super) has_chosen_address: bool,
    pub(crate) options: Options,
    /// Error that the next call reports.
    pub(crate) error: Option<Errno>,
    pub(crate) shutdown: Shutdown,
    /// Whether neither a descriptor nor a listener's queue refers to the socket.
    pub(super) is_orphan: bool,
    pub(super) timer: Option<Slot>,
    pub(super) tcp: Tcp,
    pub(super) inbox: Inbox,
}

impl Socket {
    pub(super) fn new(id: SocketId, host: HostId, protocol: Protocol, is_v6: bool) -> Socket {
        Socket {
            id,
            host,
            protocol,
            is_v6,
            state: State::Closed,
            local: SocketAddr::new(wildcard(is_v6), 0),
            peer: None,
            holds_port: false,
            has_chosen_port: false,
            has_chosen_address: false,
            options: Options::new(protocol),
            error: None,
            shutdown: Shutdown::default(),
            is_orphan: false,
            timer: None,
            tcp: Tcp::default(),
            inbox: Inbox::default(),
        }
    }

    /// Address that `getpeername` returns.
    pub(crate) fn connected_peer(&self) -> Option<SocketAddr> {
        self.peer.filter(|_| !matches!(self.state, State::Closed | State::SynSent))
    }

    /// Bytes that a single read can return.
    pub(crate) fn unread(&self) -> usize {
        match self.protocol {
            Protocol::Tcp => self.tcp.receiver.bytes.len(),
            Protocol::Udp => self.inbox.datagrams.front().map_or(0, |it| it.data.len()),
        }
    }

    pub(super) fn connection_key(&self) -> Option<(HostId, SocketAddr, SocketAddr)> {
        let is_listed = self.protocol == Protocol::Tcp && self.state != State::Closed;
        self.peer.filter(|_| is_listed).map(|peer| (self.host, self.local, peer))
    }

    /// Whether the socket's own address includes `address`.
    pub(super) fn covers(&self, address: IpAddr) -> bool {
        match self.local.ip() {
            own if !own.is_unspecified() => own == address,
            IpAddr::V4(_) => address.is_ipv4(),
            IpAddr::V6(_) => address.is_ipv6() || !self.options.is_v6_only(),
        }
    }

    pub(super) fn forget_peer(&mut self) {
        self.peer = None;
        if !self.has_chosen_address {
            self.local.set_ip(wildcard(self.is_v6));
        }
    }

    pub(super) fn report_error(&mut self) -> Result<(), Errno> {
        self.error.take().map_or(Ok(()), Err)
    }

    pub(super) fn wake(&self, effects: &mut Effects, bits: i16) {
        if !self.is_orphan {
            effects.changes.push((self.id, bits));
        }
    }

    pub(super) fn readiness(&self) -> i16 {
        let bits = |is_set: bool, bits: i16| if is_set { bits } else { 0 };
        let common = bits(self.error.is_some(), POLLERR)
            | bits(self.shutdown.read, READABLE | POLLRDHUP)
            | bits(self.shutdown == Shutdown::BOTH, POLLHUP);
        match (self.protocol, self.state) {
            (Protocol::Udp, _) => {
                common | WRITABLE | POLLWRBAND | bits(!self.inbox.datagrams.is_empty(), READABLE)
            }
            (_, State::Listen) => bits(!self.tcp.accepted.is_empty(), READABLE),
            (_, State::SynSent | State::SynReceived) => common,
            (_, state) => {
                common
                    | bits(state == State::Closed, POLLHUP)
                    | bits(self.is_readable(), READABLE)
                    | bits(self.shutdown.write || self.is_writable(), WRITABLE)
            }
        }
    }
}
