//! Model of TCP and UDP between the hosts of a world. It does no I/O, and follows Linux.
//!
//! Sockets exchange packets, so a fault of a link has the same consequences as between kernels.
//! Data that is written at the start of a cut of 4 s is sent again after 0.2, 0.4, 0.8, 1.6 and 3.2
//! s, and arrives only after 6.4 s. Within a host, a packet arrives during the call that sends it.
//!
//! Each directed link has its own random numbers, so its latencies do not depend on other links.
//! Without faults it keeps the order of its packets.
//!
//! `docs/design/virtual-world.md` has the known differences from Linux. The programs in
//! `harness/cli/tests/black_box/kernel_oracle` must print the same on the kernel and in a world;
//! add a case there for each new call.

mod addresses;
mod delivery;
mod faults;
mod link;
mod options;
mod packet;
mod ports;
mod socket;
mod tap;
mod tcp;
#[cfg(test)]
mod tests;
mod udp;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{IpAddr, SocketAddr};

use nix::errno::Errno;
use tribunal_history::Seed;

use crate::ids::{HostId, Time};
pub(crate) use addresses::{CONTROLLER_ADDRESS, address_of, is_loopback};
pub(crate) use link::LinkCounters;
use link::Links;
pub(crate) use options::{Name, Options};
use packet::Packet;
use ports::Ports;
pub(crate) use socket::{Protocol, Shutdown, Socket, SocketId, State};
#[cfg(target_arch = "x86_64")]
pub(crate) use tap::{Capture, Sends};
pub(crate) use udp::Datagram;

/// Maximum number of sockets in a world, including closed ones whose connection lingers.
const SOCKETS_MAX: usize = 500_000;

/// All sockets and links of a world.
pub(crate) struct Network {
    nodes: u16,
    sockets: BTreeMap<SocketId, Box<Socket>>,
    /// Last number given to a socket or a connection.
    serial: u64,
    ports: Ports,
    /// TCP sockets by host, own address and peer's address.
    connections: BTreeMap<(HostId, SocketAddr, SocketAddr), SocketId>,
    links: Links,
    /// Hosts without power.
    silent: BTreeSet<HostId>,
    agenda: Agenda,
    effects: Effects,
    pub(crate) tap: tap::Tap,
}

/// Present time, and the results of a socket's step that concern others.
#[derive(Default)]
struct Effects {
    now: Time,
    packets: VecDeque<Packet>,
    changes: Vec<(SocketId, i16)>,
}

enum Event {
    Arrival(Packet),
    Timer(SocketId),
}

/// Time of an event, and a number that orders events of equal time.
type Slot = (Time, u64);

/// Future events.
#[derive(Default)]
struct Agenda {
    events: BTreeMap<Slot, Event>,
    count: u64,
}

impl Agenda {
    fn add(&mut self, at: Time, event: Event) -> Slot {
        self.count += 1;
        self.events.insert((at, self.count), event);
        (at, self.count)
    }

    fn cancel(&mut self, slot: Option<Slot>) {
        if let Some(slot) = slot {
            self.events.remove(&slot);
        }
    }
}

impl Network {
    pub(crate) fn new(seed: Seed) -> Network {
        Network {
            nodes: 0,
            sockets: BTreeMap::new(),
            serial: 0,
            ports: Ports::new(seed.child("ports")),
            connections: BTreeMap::new(),
            links: Links::new(seed.child("links")),
            silent: BTreeSet::new(),
            agenda: Agenda::default(),
            effects: Effects::default(),
            tap: tap::Tap::default(),
        }
    }

    /// Lets another seed decide the latencies and fates of later packets.
    pub(crate) fn reseed(&mut self, seed: Seed) {
        self.links.reseed(seed.child("links"));
    }

    /// Sets the number of hosts beside the controller's.
    pub(crate) fn set_hosts(&mut self, nodes: u16) {
        self.nodes = nodes;
    }

    pub(crate) fn next_event(&self) -> Option<Time> {
        self.agenda.events.first_key_value().map(|(slot, _)| slot.0)
    }

    /// Executes all events up to `now`, at which the following operations then happen.
    pub(crate) fn advance(&mut self, now: Time) {
        while let Some(entry) = self.agenda.events.first_entry().filter(|it| it.key().0 <= now) {
            let ((at, _), event) = entry.remove_entry();
            self.effects.now = self.effects.now.max(at);
            match event {
                Event::Arrival(packet) => self.arrive(packet),
                Event::Timer(id) => self.step(id, Socket::on_timer),
            }
            self.flush();
        }
        self.effects.now = self.effects.now.max(now);
    }

    /// Bits that `poll` reports.
    pub(crate) fn readiness(&self, id: SocketId) -> i16 {
        self.sockets.get(&id).map_or(libc::POLLNVAL, |socket| socket.readiness())
    }

    /// Wake-ups since the last call, each with the bits whose waiters it wakes.
    pub(crate) fn take_changes(&mut self) -> Vec<(SocketId, i16)> {
        std::mem::take(&mut self.effects.changes)
    }

    pub(crate) fn open(
        &mut self,
        host: HostId,
        protocol: Protocol,
        is_v6: bool,
    ) -> Result<SocketId, Errno> {
        if self.sockets.len() >= SOCKETS_MAX {
            return Err(Errno::ENOBUFS);
        }
        self.serial += 1;
        let id = SocketId(self.serial);
        self.sockets.insert(id, Box::new(Socket::new(id, host, protocol, is_v6)));
        Ok(id)
    }

    /// Closes the last descriptor of a socket. Its connection may linger.
    pub(crate) fn close(&mut self, now: Time, id: SocketId) {
        self.advance(now);
        self.stop_listening(id);
        self.act(id, Socket::close);
    }

    pub(crate) fn socket(&self, id: SocketId) -> &Socket {
        self.sockets.get(&id).expect("invariant: a socket outlives all references to it")
    }

    /// Sockets that Linux lists: those of TCP that listen or connect, and those of UDP with a port.
    pub(crate) fn listed_sockets(
        &self,
        host: HostId,
        protocol: Protocol,
        is_v6: bool,
    ) -> impl Iterator<Item = &Socket> {
        self.sockets.values().map(|it| &**it).filter(move |it| {
            (it.host, it.protocol, it.is_v6) == (host, protocol, is_v6)
                && (it.state != State::Closed || protocol == Protocol::Udp && it.holds_port)
        })
    }

    fn socket_mut(&mut self, id: SocketId) -> &mut Socket {
        self.sockets.get_mut(&id).expect("invariant: a socket outlives all references to it")
    }

    /// Removes the pending error, as `SO_ERROR` does.
    pub(crate) fn take_error(&mut self, id: SocketId) -> Option<Errno> {
        self.socket_mut(id).error.take()
    }

    /// Host that has `address`, as seen from the host `from`.
    pub(crate) fn host_at(&self, from: HostId, address: IpAddr) -> Option<HostId> {
        addresses::host_at(from, address, self.nodes)
    }

    /// Changes a socket, and sends the packets that result.
    fn act<T>(&mut self, id: SocketId, change: impl FnOnce(&mut Socket, &mut Effects) -> T) -> T {
        let result = self.step(id, change);
        self.flush();
        result
    }

    /// Changes a socket, and makes its timer and the tables agree with its new state.
    fn step<T>(&mut self, id: SocketId, change: impl FnOnce(&mut Socket, &mut Effects) -> T) -> T {
        let socket = self.sockets.get_mut(&id).expect("invariant: the tables name only sockets");
        let (before, key) = (socket.state, socket.connection_key());
        let result = change(socket, &mut self.effects);
        // Most packets postpone the deadline. A timer that fires early is cheaper than moving it.
        if let Some(at) = socket.deadline()
            && socket.timer.is_none_or(|slot| at < slot.0)
        {
            self.agenda.cancel(socket.timer);
            socket.timer = Some(self.agenda.add(at.max(self.effects.now), Event::Timer(id)));
        }
        if socket.state == State::TimeWait && !socket.is_orphan {
            self.leave_time_wait_to_orphan(id);
        } else if socket.state == State::Closed && (before != State::Closed || socket.is_orphan) {
            if let Some(key) = key {
                self.connections.remove(&key);
            }
            self.retire(id);
        }
        result
    }

    /// Frees what a socket without a connection no longer needs.
    fn retire(&mut self, id: SocketId) {
        let socket = self.socket_mut(id);
        let (timer, is_orphan) = (socket.timer.take(), socket.is_orphan);
        if is_orphan || !socket.has_chosen_port {
            self.release_port(id);
        }
        self.agenda.cancel(timer);
        if is_orphan {
            self.sockets.remove(&id);
        }
    }
}
