//! Tests of the model between hosts. The program's tests compare loopback with the kernel.

mod faults;
mod tap;
mod timing;

use std::net::SocketAddr;

use nix::errno::Errno;
use tribunal_cluster::LinkState;
use tribunal_history::{LinkFault, LinkHeal, Seed};

use super::{LinkCounters, Network, Protocol, SocketId, address_of};
use crate::ids::{HostId, MILLISECOND, SECOND, Time};

const CLIENTS: HostId = HostId::CONTROLLER;
const N1: HostId = HostId(1);
const N2: HostId = HostId(2);
const CUT: LinkFault = LinkFault::Hold { at_heal: LinkHeal::Deliver };
/// Longer than a handshake, and shorter than any timeout.
const MOMENT: Time = 50 * MILLISECOND;

fn service() -> SocketAddr {
    (address_of(N2), 80).into()
}

/// Network in which n2 listens.
struct Rig {
    network: Network,
    listener: SocketId,
}

impl Rig {
    fn new(seed: u64) -> Rig {
        let mut network = Network::new(Seed(seed));
        network.set_hosts(2);
        let listener = network.open(N2, Protocol::Tcp, false).unwrap();
        network.bind(listener, "0.0.0.0:80".parse().unwrap()).unwrap();
        network.listen(listener, 1).unwrap();
        Rig { network, listener }
    }

    fn now(&self) -> Time {
        self.network.effects.now
    }

    fn pass(&mut self, span: Time) {
        self.network.advance(self.now() + span);
    }

    /// Time until the socket has one of `bits`; at most an hour.
    fn time_until(&mut self, id: SocketId, bits: i16) -> Time {
        let start = self.now();
        while self.network.readiness(id) & bits == 0 {
            self.network.advance(self.network.next_event().expect("an event"));
            assert!(self.now() - start < 3_600 * SECOND);
        }
        self.now() - start
    }

    fn open(&mut self, host: HostId) -> SocketId {
        self.network.open(host, Protocol::Tcp, false).unwrap()
    }

    fn dial(&mut self, from: HostId) -> SocketId {
        let id = self.open(from);
        assert_eq!(self.network.connect(id, service()), Err(Errno::EINPROGRESS));
        self.pass(MOMENT);
        id
    }

    fn pair(&mut self, from: HostId) -> (SocketId, SocketId) {
        (self.dial(from), self.network.accept(self.listener).unwrap().0)
    }

    fn send(&mut self, id: SocketId, data: &[u8]) {
        assert!(self.network.send_room(id).unwrap() >= data.len());
        self.network.send(id, data);
        self.pass(MOMENT);
    }

    fn read(&mut self, id: SocketId) -> Result<Vec<u8>, Errno> {
        self.network.peek(id, usize::MAX).inspect(|data| self.network.consume(id, data.len()))
    }

    /// Sends until the buffers are full, and returns the number of bytes.
    fn fill(&mut self, id: SocketId) -> usize {
        let mut total = 0;
        while let Ok(room) = self.network.send_room(id) {
            self.send(id, &vec![0; room]);
            total += room;
            assert!(total < 4 << 20);
        }
        total
    }

    fn close(&mut self, id: SocketId) {
        self.network.close(self.now(), id);
        self.pass(MOMENT);
    }

    fn set(&mut self, from: HostId, to: HostId, fault: Option<LinkFault>) {
        let state = fault.map(LinkState::under).unwrap_or_default();
        self.network.set_link(self.now(), address_of(from), address_of(to), state);
    }

    fn counters(&self, from: HostId, to: HostId) -> LinkCounters {
        self.network.counters(address_of(from), address_of(to))
    }
}

#[test]
fn each_host_has_its_own_loopback_and_ports() {
    let mut rig = Rig::new(1);
    let loopback = "127.0.0.1:80".parse().unwrap();
    for (host, expected) in [(N1, Err(Errno::ECONNREFUSED)), (N2, Ok(()))] {
        let id = rig.open(host);
        assert_eq!(rig.network.connect(id, loopback), Err(Errno::EINPROGRESS));
        assert_eq!(rig.network.finish_connect(id), expected);
    }
    let id = rig.open(N1);
    assert_eq!(rig.network.bind(id, service()), Err(Errno::EADDRNOTAVAIL));
    assert_eq!(rig.network.bind(id, loopback), Ok(()));
}

#[test]
fn addresses_outside_the_world_are_unreachable() {
    let mut rig = Rig::new(1);
    let id = rig.open(N1);
    for address in [address_of(HostId(3)), [192, 0, 2, 1].into()] {
        assert_eq!(rig.network.connect(id, (address, 80).into()), Err(Errno::ENETUNREACH));
    }
}

#[test]
fn a_slow_reader_stops_the_writer_and_later_wakes_it() {
    let mut rig = Rig::new(1);
    let (client, server) = rig.pair(N1);
    let mut missing = rig.fill(client);
    rig.pass(3_600 * SECOND);
    assert_eq!(rig.network.readiness(client), 0);
    rig.network.take_changes();
    while missing > 0 {
        missing -= rig.read(server).unwrap().len();
        rig.pass(MOMENT);
    }
    assert!(rig.network.take_changes().contains(&(client, super::socket::WRITABLE)));
}

#[test]
fn closed_connections_keep_a_port_for_a_minute_then_vanish() {
    let mut rig = Rig::new(1);
    let (client, server) = rig.pair(N1);
    for id in [server, client, rig.listener] {
        rig.close(id);
    }
    let id = rig.open(N2);
    rig.pass(59 * SECOND);
    assert_eq!(rig.network.bind(id, service()), Err(Errno::EADDRINUSE));
    rig.pass(SECOND);
    assert_eq!(rig.network.bind(id, service()), Ok(()));
    rig.close(id);
    assert!(rig.network.sockets.is_empty() && rig.network.connections.is_empty());
    assert_eq!(rig.network.next_event(), None);
}
