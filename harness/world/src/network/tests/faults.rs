//! Faults of links, and silence.

use tribunal_history::{Nanos, PacketFault};

use super::*;
use crate::network::{CONTROLLER_ADDRESS, Shutdown};

const ROUGH: PacketFault = PacketFault {
    loss_ppm: 200_000,
    delay: Nanos::from_millis(20),
    jitter: Nanos::from_millis(15),
    duplicate_ppm: 200_000,
    reorder_ppm: 100_000,
    ..PacketFault::CLEAR
};

/// Sends a stream and its end with `fault` in both directions, and returns the time that it took.
fn transfer(seed: u64, fault: PacketFault, size: usize) -> Time {
    let mut rig = Rig::new(seed);
    let (client, server) = rig.pair(N1);
    rig.set(N1, N2, Some(LinkFault::Packet(fault)));
    rig.set(N2, N1, Some(LinkFault::Packet(fault)));
    let data: Vec<u8> = (0..size).map(|it| (it % 251) as u8).collect();
    data.chunks(5_000).for_each(|chunk| rig.network.send(client, chunk));
    rig.network.shutdown(client, Shutdown { read: false, write: true }).unwrap();
    let (mut received, mut time) = (Vec::new(), 0);
    loop {
        time += rig.time_until(server, libc::POLLIN);
        match rig.read(server).unwrap() {
            part if part.is_empty() => break,
            part => received.extend(part),
        }
    }
    assert!(received == data, "seed {seed}");
    time
}

#[test]
fn a_stream_survives_loss_duplicates_and_reordering() {
    for seed in 0..20 {
        assert!(transfer(seed, ROUGH, 200_000) < 10 * SECOND, "seed {seed}");
    }
}

#[test]
fn a_stream_uses_a_limited_bandwidth_fully() {
    for bandwidth in [4_000, 50_000] {
        let fault = PacketFault { bandwidth, ..PacketFault::CLEAR };
        let time = transfer(1, fault, 10 * bandwidth as usize);
        assert!((10 * SECOND..13 * SECOND).contains(&time), "{time}");
    }
}

#[test]
fn a_heal_releases_delayed_packets() {
    let mut rig = Rig::new(1);
    let (client, server) = rig.pair(N1);
    let fault = PacketFault { delay: Nanos::from_secs(5), ..PacketFault::CLEAR };
    rig.set(N1, N2, Some(LinkFault::Packet(fault)));
    rig.send(client, b"x");
    assert_eq!(rig.read(server), Err(Errno::EAGAIN));
    rig.set(N1, N2, None);
    assert_eq!(rig.time_until(server, libc::POLLIN), 0);
}

#[test]
fn a_heal_with_reset_never_delivers_the_held_data() {
    let mut rig = Rig::new(1);
    let (client, server) = rig.pair(N1);
    rig.set(N1, N2, Some(LinkFault::Hold { at_heal: LinkHeal::Reset }));
    rig.send(client, b"x");
    rig.set(N1, N2, None);
    rig.pass(SECOND);
    assert_eq!(rig.read(server), Err(Errno::ECONNABORTED));
    assert_eq!(rig.read(client), Err(Errno::ECONNRESET));
    assert_eq!(rig.counters(N1, N2).broken, 1);
}

#[test]
fn a_reset_reaches_the_receiver_only_on_links_of_clients() {
    for (host, at_server) in [(N1, Errno::EAGAIN), (CLIENTS, Errno::ECONNRESET)] {
        let mut rig = Rig::new(1);
        let (client, server) = rig.pair(host);
        rig.set(host, N2, Some(LinkFault::Reset));
        rig.send(client, b"x");
        assert_eq!((rig.read(client), rig.read(server)), (Err(Errno::ECONNRESET), Err(at_server)));
    }
}

#[test]
fn a_refusal_spares_open_connections() {
    let mut rig = Rig::new(1);
    let (client, server) = rig.pair(N1);
    rig.set(N1, N2, Some(LinkFault::Refuse));
    let late = rig.dial(N1);
    assert_eq!(rig.network.finish_connect(late), Err(Errno::ECONNREFUSED));
    rig.send(client, b"x");
    assert_eq!(rig.read(server).unwrap(), b"x");
}

#[test]
fn a_lost_reply_spares_the_greeting_and_the_request() {
    let mut rig = Rig::new(1);
    rig.set(N2, CLIENTS, Some(LinkFault::LoseReply));
    let (client, server) = rig.pair(CLIENTS);
    for (from, to) in [(server, client), (client, server)] {
        rig.send(from, b"x");
        assert_eq!(rig.read(to).unwrap(), b"x");
    }
    rig.send(server, b"reply");
    assert_eq!(rig.read(client), Err(Errno::ECONNRESET));
    assert_eq!(rig.counters(N2, CLIENTS).replies_lost, 1);
}

#[test]
fn a_peer_notices_a_power_cut_only_when_it_sends_afterwards() {
    let mut rig = Rig::new(1);
    let (peer, server) = rig.pair(N1);
    let (client, _) = rig.pair(CLIENTS);
    rig.network.set_silent(rig.now(), N2, true);
    rig.send(server, b"x");
    rig.close(server);
    assert_eq!(rig.read(client), Err(Errno::EAGAIN));
    rig.network.set_silent(rig.now(), N2, false);
    rig.pass(100 * SECOND);
    assert_eq!((rig.read(peer), rig.read(client)), (Err(Errno::EAGAIN), Err(Errno::ECONNRESET)));
    rig.send(peer, b"x");
    assert_eq!(rig.read(peer), Err(Errno::ECONNRESET));
}

#[test]
fn the_controller_passes_cuts_and_silence() {
    let mut rig = Rig::new(1);
    rig.set(CLIENTS, N2, Some(CUT));
    rig.network.set_silent(0, N2, true);
    let id = rig.open(CLIENTS);
    rig.network.bind(id, (CONTROLLER_ADDRESS, 0).into()).unwrap();
    assert_eq!(rig.network.connect(id, service()), Err(Errno::EINPROGRESS));
    rig.pass(MOMENT);
    assert_eq!(rig.network.finish_connect(id), Ok(()));
}

#[test]
fn datagrams_are_lost_and_duplicated_as_counted() {
    let mut rig = Rig::new(1);
    let [one, other] = [N1, N2].map(|host| rig.network.open(host, Protocol::Udp, false).unwrap());
    rig.network.bind(other, service()).unwrap();
    rig.set(N1, N2, Some(LinkFault::Packet(ROUGH)));
    for number in 0..100 {
        assert_eq!(rig.network.send_datagram(one, None, Some(service()), &[number]), Ok(Some(N2)));
    }
    rig.pass(SECOND);
    let next = || Some(rig.network.receive_datagram(other, false).ok()?.data);
    let received: Vec<_> = std::iter::from_fn(next).collect();
    let harmed = rig.counters(N1, N2).harmed;
    assert!(harmed.lost > 0 && harmed.duplicated > 0 && !received.is_sorted());
    assert_eq!(received.len() as u64, 100 - harmed.lost + harmed.duplicated);
}

#[test]
fn random_faults_and_closes_leave_no_socket_behind() {
    let breaking = LinkFault::Hold { at_heal: LinkHeal::Reset };
    let faults = [CUT, breaking, LinkFault::Reset, LinkFault::LoseReply, LinkFault::Packet(ROUGH)];
    for seed in 0..100 {
        let (mut rig, mut random, mut ids) = (Rig::new(seed), Seed(seed).random(), Vec::new());
        let host = if seed % 2 == 0 { N1 } else { CLIENTS };
        for _ in 0..200 {
            random.shuffle(&mut ids);
            let fault = faults.get(random.below(20) as usize).or(faults.last()).copied();
            match (random.below(12), ids.last().copied()) {
                (0, _) => rig.set(host, N2, fault),
                (1, _) => rig.set(N2, host, fault),
                (2, _) => rig.network.set_silent(rig.now(), N2, random.chance(1, 8)),
                (3 | 4, _) => ids.extend(rig.network.accept(rig.listener).map(|it| it.0)),
                (5, _) | (_, None) => ids.push(rig.dial(host)),
                (6, _) => rig.close(ids.pop().unwrap()),
                (7, Some(id)) => _ = rig.network.shutdown(id, Shutdown::BOTH),
                (8, Some(id)) => _ = rig.read(id),
                (_, Some(id)) if rig.network.send_room(id).is_ok() => rig.send(id, &[0; 3_000]),
                _ => rig.pass(SECOND),
            }
        }
        ids.into_iter().chain([rig.listener]).for_each(|id| rig.close(id));
        rig.pass(600 * SECOND);
        assert!(rig.network.sockets.is_empty() && rig.network.connections.is_empty(), "{seed}");
    }
}
