//! Ports of the hosts: rules of `bind`, free ports, and the socket that a new packet reaches.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr};

use nix::errno::Errno;
use tribunal_history::{Random, Seed};

use super::addresses::wildcard;
use super::options::{FREE_BIND, REUSE_ADDRESS, REUSE_PORT};
use super::{Network, Protocol, Socket, SocketId, State};
use crate::ids::HostId;

// Linux's default `ip_local_port_range`.
const EPHEMERAL_FIRST: u16 = 32_768;
const EPHEMERAL_COUNT: u16 = 28_232;

type Port = (HostId, Protocol, u16);

/// Sockets of each port, in the order of their creation.
#[derive(Default)]
pub(super) struct PortTable(BTreeSet<(Port, SocketId)>);

impl PortTable {
    pub(super) fn add(&mut self, socket: &Socket) {
        self.0.insert((port_of(socket), socket.id));
    }

    fn remove(&mut self, socket: &Socket) {
        self.0.remove(&(port_of(socket), socket.id));
    }

    fn at(&self, port: Port) -> impl Iterator<Item = SocketId> {
        self.0.range((port, SocketId(0))..=(port, SocketId(u64::MAX))).map(|(_, id)| *id)
    }
}

fn port_of(socket: &Socket) -> Port {
    (socket.host, socket.protocol, socket.local.port())
}

pub(super) struct Ports {
    seed: Seed,
    streams: BTreeMap<HostId, Random>,
    holders: PortTable,
    /// Kept apart, because all accepted connections hold their listener's port too.
    listeners: PortTable,
}

impl Ports {
    pub(super) fn new(seed: Seed) -> Ports {
        let (holders, listeners) = Default::default();
        Ports { seed, streams: BTreeMap::new(), holders, listeners }
    }

    /// All ephemeral ports from a random one on, first those of this parity. Linux prefers even
    /// ports for `connect` and odd ones for `bind`, so that they seldom compete.
    fn candidates(&mut self, host: HostId, parity: u16) -> impl Iterator<Item = u16> + use<> {
        let stream = || self.seed.child_at("host", host.0.into()).random();
        let pairs = EPHEMERAL_COUNT / 2;
        let start = self.streams.entry(host).or_insert_with(stream).below(pairs.into()) as u16;
        (0..EPHEMERAL_COUNT)
            .map(move |it| EPHEMERAL_FIRST + (start + it) % pairs * 2 + (parity + it / pairs) % 2)
    }
}

impl Network {
    pub(crate) fn bind(&mut self, id: SocketId, address: SocketAddr) -> Result<(), Errno> {
        let (socket, ip) = (self.socket(id), address.ip());
        let is_available = ip.is_unspecified()
            || socket.options.is_on(FREE_BIND)
            || ip.is_multicast()
            || ip == Ipv4Addr::BROADCAST
            || self.host_at(socket.host, ip) == Some(socket.host);
        let is_invalid = socket.holds_port
            || socket.state != State::Closed
            || (ip.is_ipv4() && socket.options.is_v6_only());
        // The two families check in a different order.
        if is_invalid && (is_available || socket.is_v6) {
            return Err(Errno::EINVAL);
        }
        if !is_available {
            return Err(Errno::EADDRNOTAVAIL);
        }
        let unbound = SocketAddr::new(wildcard(socket.is_v6), socket.local.port());
        self.socket_mut(id).local = address;
        let held = match address.port() {
            0 => self.ensure_port(id),
            port => self.check_port(id).map(|()| self.hold_port(id, port)),
        };
        let socket = self.socket_mut(id);
        held.inspect_err(|_| socket.local = unbound)?;
        socket.peer = None;
        socket.has_chosen_port = address.port() != 0;
        socket.has_chosen_address |= !ip.is_unspecified();
        if ip.is_ipv6() && !ip.is_unspecified() {
            socket.options.set_v6_only();
        }
        Ok(())
    }

    /// Checks that the socket may share its port with the other holders.
    pub(super) fn check_port(&self, id: SocketId) -> Result<(), Errno> {
        let socket = self.socket(id);
        let conflicts = |other: &Socket| {
            let both = |name| socket.options.is_on(name) && other.options.is_on(name);
            let shares = both(REUSE_PORT) || (both(REUSE_ADDRESS) && other.state != State::Listen);
            // To Linux, a connection over IPv6 has an IPv4 address too, unless it is only for IPv6.
            let overlaps = socket.covers(other.local.ip())
                || other.covers(socket.local.ip())
                || (socket.local.ip() == Ipv4Addr::UNSPECIFIED && !other.options.is_v6_only());
            overlaps && !shares
        };
        let mut others = self.ports.holders.at(port_of(socket)).filter(|other| *other != id);
        if others.any(|it| conflicts(self.socket(it))) { Err(Errno::EADDRINUSE) } else { Ok(()) }
    }

    /// Gives the socket an unused port, unless it has one.
    pub(super) fn ensure_port(&mut self, id: SocketId) -> Result<(), Errno> {
        let &Socket { host, protocol, holds_port, .. } = self.socket(id);
        if !holds_port {
            let mut ports = self.ports.candidates(host, 1);
            let free =
                ports.find(|it| self.ports.holders.at((host, protocol, *it)).next().is_none());
            self.hold_port(id, free.ok_or(Errno::EADDRINUSE)?);
        }
        Ok(())
    }

    /// Own address for a connection to `to`. Connections to different peers share ports, and a
    /// connection in `TimeWait` gives way.
    pub(super) fn claim_connection(
        &mut self,
        id: SocketId,
        mut from: SocketAddr,
        to: SocketAddr,
    ) -> Result<SocketAddr, Errno> {
        let &Socket { host, holds_port, .. } = self.socket(id);
        let candidates = self.ports.candidates(host, 0);
        let is_free = |from| {
            let other = self.connections.get(&(host, from, to));
            other.is_none_or(|it| self.socket(*it).state == State::TimeWait)
        };
        if !holds_port {
            let is_shared = |port| {
                let mut holders = self.ports.holders.at((host, Protocol::Tcp, port));
                holders.all(|it| self.socket(it).tcp.is_dialler && !self.socket(it).has_chosen_port)
            };
            let mut addresses = candidates.map(|port| SocketAddr::new(from.ip(), port));
            let found = addresses.find(|it| *it != to && is_shared(it.port()) && is_free(*it));
            from = found.ok_or(Errno::EADDRNOTAVAIL)?;
            self.hold_port(id, from.port());
        } else if !is_free(from) {
            return Err(Errno::EADDRNOTAVAIL);
        }
        if let Some(&old) = self.connections.get(&(host, from, to)) {
            self.step(old, |socket, effects| socket.finish(effects, None));
        }
        self.connections.insert((host, from, to), id);
        Ok(from)
    }

    pub(super) fn hold_port(&mut self, id: SocketId, port: u16) {
        let socket = self.socket_mut(id);
        socket.local.set_port(port);
        socket.holds_port = true;
        self.ports.holders.add(&self.sockets[&id]);
    }

    pub(super) fn release_port(&mut self, id: SocketId) {
        self.socket_mut(id).holds_port = false;
        self.ports.holders.remove(&self.sockets[&id]);
    }

    pub(super) fn set_listening(&mut self, id: SocketId, is_listening: bool) {
        match is_listening {
            true => self.ports.listeners.add(&self.sockets[&id]),
            false => self.ports.listeners.remove(&self.sockets[&id]),
        }
    }

    /// Listener or UDP socket that fits a packet best.
    pub(super) fn receiver(
        &self,
        host: HostId,
        protocol: Protocol,
        from: SocketAddr,
        to: SocketAddr,
    ) -> Option<SocketId> {
        let Ports { listeners, holders, seed, .. } = &self.ports;
        let table = if protocol == Protocol::Tcp { listeners } else { holders };
        let sockets = table.at((host, protocol, to.port())).map(|id| self.socket(id));
        let fitting =
            sockets.filter(|it| it.covers(to.ip()) && it.peer.is_none_or(|it| it == from));
        let best = fitting.max_by_key(|it| {
            // A group spreads its peers, and each peer keeps its socket.
            let draw = || seed.child_at("group", it.id.0 << 16 | u64::from(from.port()));
            let lot = it.options.is_on(REUSE_PORT).then(draw);
            (!it.local.ip().is_unspecified(), it.peer.is_some(), !it.is_v6, lot)
        });
        best.map(|it| it.id)
    }
}
