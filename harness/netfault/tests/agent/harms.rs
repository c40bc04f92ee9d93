//! Tests of packet faults. Run them with `--nocapture` to see the measured values.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::UdpSocket;
use std::time::{Duration, Instant};

use hdrhistogram::Histogram;
use nix::sys::socket::{setsockopt, sockopt};
use tribunal_history::{Nanos, PacketFault};
use tribunal_netfault::agent::fate;
use tribunal_netfault::protocol::{CutFate, Wanted, Way};

use crate::lab::{
    Agent, CUTS, Lab, NODE, PACKET_FAULTS, PEER, PORT, TEST_TIMEOUT, cuts, impairment, link,
};

/// Size of the receive buffer, large enough for all packets of a test.
const RECEIVE_BUFFER_BYTES: usize = 64 << 20;

/// Sockets for datagrams from the node to the peer.
struct Datagrams {
    node: UdpSocket,
    peer: UdpSocket,
    begin: Instant,
}

/// Number and travel time of a datagram that arrived.
type Arrival = (u64, Duration);

impl Datagrams {
    fn new(lab: &Lab) -> Datagrams {
        let node = lab.node.inside(|| UdpSocket::bind((NODE, 0))).expect("a socket");
        let peer = UdpSocket::bind((PEER, 0)).expect("a socket");
        node.connect(peer.local_addr().expect("an address")).expect("connected");
        peer.set_read_timeout(Some(TEST_TIMEOUT)).expect("a timeout");
        setsockopt(&peer, sockopt::RcvBufForce, &RECEIVE_BUFFER_BYTES).expect("root");
        Datagrams { node, peer, begin: Instant::now() }
    }

    /// Sends `count` datagrams of `bytes` bytes, numbered from 0.
    fn send(&self, count: u64, bytes: usize, pause: Duration) {
        let mut packet = vec![0; bytes];
        let mut next = Instant::now();
        for number in 0..count {
            // A busy loop is more precise than a sleep.
            while Instant::now() < next {
                std::hint::spin_loop();
            }
            next += pause;
            packet[..8].copy_from_slice(&number.to_be_bytes());
            let sent = self.begin.elapsed().as_nanos() as u64;
            packet[8..16].copy_from_slice(&sent.to_be_bytes());
            self.node.send(&packet).expect("room");
        }
    }

    /// Receives `count` datagrams and asserts that no other one is waiting.
    fn receive(&self, count: u64) -> Vec<Arrival> {
        let mut packet = [0; 2_048];
        let mut came = Vec::new();
        while (came.len() as u64) < count {
            let length = self.peer.recv(&mut packet).unwrap_or_else(|error| {
                panic!("{error} after {} of {count} datagrams", came.len());
            });
            assert!(length >= 16);
            let word = |at: usize| u64::from_be_bytes(packet[at..at + 8].try_into().expect("8"));
            let took = self.begin.elapsed().saturating_sub(Duration::from_nanos(word(8)));
            came.push((word(0), took));
        }
        self.peer.set_nonblocking(true).expect("a socket");
        let rest = self.peer.recv(&mut packet).map(|_| packet[7]);
        assert!(rest.is_err(), "more than {count} came: {rest:?}");
        self.peer.set_nonblocking(false).expect("a socket");
        came
    }
}

/// Number of times that each datagram arrived.
fn times(came: &[Arrival]) -> BTreeMap<u64, u64> {
    let mut times = BTreeMap::new();
    came.iter().for_each(|(number, _)| *times.entry(*number).or_default() += 1);
    times
}

#[test]
fn the_seed_determines_which_packets_are_lost() {
    const COUNT: u64 = 10_000;
    Lab::run(|lab| {
        let agent = Agent::start(lab);
        agent.needs(&[PACKET_FAULTS])?;
        let datagrams = Datagrams::new(lab);
        let fault = PacketFault { loss_ppm: 100_000, ..PacketFault::default() };
        agent.set(impairment(fault, 77), Vec::new());
        let expected: Vec<_> = (0..COUNT).filter(|at| !fate(&fault, 77, *at).lost).collect();
        datagrams.send(COUNT, 100, Duration::ZERO);
        let came = datagrams.receive(expected.len() as u64);
        let arrived: Vec<_> = came.iter().map(|(number, _)| *number).collect();
        let figures = agent.harmed(COUNT);
        let ratio = 100.0 * (COUNT - arrived.len() as u64) as f64 / COUNT as f64;
        println!("10 % loss: {COUNT} sent, {} arrived, {ratio:.2} % lost", arrived.len());
        println!("{figures:?}");
        assert_eq!(arrived, expected, "exactly these packets arrive, in order");
        // The number of packets that arrive has a standard deviation of 30. Allow five.
        assert!((arrived.len() as u64).abs_diff(9_000) < 150);
        assert_eq!((figures.seen, figures.lost), (COUNT, COUNT - expected.len() as u64));
        assert_eq!((figures.sent, figures.overflowed), (expected.len() as u64, 0));
        Ok(())
    });
}

#[test]
fn delays_match_the_fault() {
    const COUNT: u64 = 2_000;
    Lab::run(|lab| {
        let agent = Agent::start(lab);
        agent.needs(&[PACKET_FAULTS])?;
        let datagrams = Datagrams::new(lab);
        let (delay, jitter) = (Nanos::from_millis(50), Nanos::from_millis(10));
        let fault = PacketFault { delay, jitter, ..PacketFault::default() };
        agent.set(impairment(fault, 5), Vec::new());
        let came = std::thread::scope(|scope| {
            let receiver = scope.spawn(|| datagrams.receive(COUNT));
            datagrams.send(COUNT, 100, Duration::from_micros(250));
            receiver.join().expect("no panic")
        });
        let mut histogram = Histogram::<u64>::new(3)?;
        let mut lateness = Histogram::<u64>::new(3)?;
        for (number, took) in &came {
            let micros = took.as_micros() as u64;
            histogram.record(micros)?;
            let due = fate(&fault, 5, *number).delay.0 / 1_000;
            lateness.record(micros.saturating_sub(due))?;
            assert!((40_000..260_000).contains(&micros), "{micros} µs");
        }
        println!("50 ± 10 ms, {COUNT} datagrams, by 2 ms:");
        for bar in histogram.iter_linear(2_000).filter(|bar| bar.count_since_last_iteration() > 0) {
            let (end, count) = (bar.value_iterated_to() / 1_000, bar.count_since_last_iteration());
            println!("  to {end:3} ms {count:5} {}", "#".repeat(count as usize / 8));
        }
        let at = |quantile| lateness.value_at_quantile(quantile);
        println!("later than drawn: p50 {} µs, p99 {} µs, most {} µs", at(0.5), at(0.99), at(1.0));
        let figures = agent.figures(link(Way::Out)).harmed;
        println!("{figures:?}");
        assert_eq!((figures.delayed, figures.sent), (COUNT, COUNT));
        assert!(figures.reordered > 0, "jitter reorders");
        Ok(())
    });
}

#[test]
fn packets_are_duplicated_and_reordered() {
    const COUNT: u64 = 2_000;
    Lab::run(|lab| {
        let agent = Agent::start(lab);
        agent.needs(&[PACKET_FAULTS])?;
        let datagrams = Datagrams::new(lab);
        let fault = PacketFault { duplicate_ppm: 250_000, ..PacketFault::default() };
        agent.set(impairment(fault, 9), Vec::new());
        let doubled: Vec<_> =
            (0..COUNT).filter(|at| fate(&fault, 9, *at).double.is_some()).collect();
        datagrams.send(COUNT, 100, Duration::ZERO);
        let came = datagrams.receive(COUNT + doubled.len() as u64);
        let twice: Vec<_> =
            times(&came).into_iter().filter(|(_, times)| *times == 2).map(|(it, _)| it).collect();
        println!("25 % doubled: {COUNT} sent, {} arrived twice", twice.len());
        assert_eq!(twice, doubled);

        let delay = Nanos::from_millis(20);
        let fault = PacketFault { delay, reorder_ppm: 100_000, ..PacketFault::default() };
        agent.set(impairment(fault, 10), Vec::new());
        datagrams.send(COUNT, 100, Duration::ZERO);
        let came = datagrams.receive(COUNT);
        let undelayed: Vec<_> =
            (0..COUNT).filter(|at| fate(&fault, 10, *at).delay == Nanos::ZERO).collect();
        let early = came.iter().filter(|came| came.1 < Duration::from_millis(20));
        let early: Vec<_> = early.map(|(number, _)| *number).collect();
        let figures = agent.figures(link(Way::Out)).harmed;
        println!(
            "10 % reordered: {} came early, {} are due, {figures:?}",
            early.len(),
            undelayed.len()
        );
        // On a busy machine an undelayed packet may arrive late, but a delayed packet never arrives
        // early.
        assert!(early.iter().all(|number| undelayed.contains(number)));
        assert!(figures.reordered > 0 && times(&came).len() as u64 == COUNT);
        Ok(())
    });
}

#[test]
fn bandwidth_is_limited() {
    const COUNT: u64 = 400;
    Lab::run(|lab| {
        let agent = Agent::start(lab);
        agent.needs(&[PACKET_FAULTS])?;
        let datagrams = Datagrams::new(lab);
        // Each packet has 1,000 bytes with its UDP and IP headers: 400 kB in total, at 1 MB/s.
        let fault = PacketFault { bandwidth: 1_000_000, ..PacketFault::default() };
        agent.set(impairment(fault, 1), Vec::new());
        let begin = Instant::now();
        datagrams.send(COUNT, 972, Duration::ZERO);
        let came = datagrams.receive(COUNT);
        let took = begin.elapsed();
        let rate = COUNT as f64 * 1_000.0 / took.as_secs_f64();
        println!("1 MB/s: {COUNT} kB took {took:?}, {rate:.0} bytes a second");
        assert!(took >= Duration::from_millis(400) && took < TEST_TIMEOUT);
        assert!(came.is_sorted_by_key(|(number, _)| *number));
        // The link queues packets for one second. The packets for the other two seconds are lost
        // and counted.
        datagrams.send(3_000, 972, Duration::ZERO);
        let figures = agent.harmed(COUNT + 3_000);
        println!("3 MB at once: {figures:?}");
        assert!(figures.overflowed > 1_000, "{figures:?}");
        Ok(())
    });
}

#[test]
fn a_connection_loses_no_data_under_packet_faults() {
    const MEGABYTES: usize = 8;
    Lab::run(|lab| {
        let agent = Agent::start(lab);
        agent.needs(&[PACKET_FAULTS])?;
        let (mut outer, mut inner) = lab.connect(PORT)?;
        let payload: Vec<u8> = (0..MEGABYTES << 20).map(|at| (at % 251) as u8).collect();
        let fault = PacketFault {
            delay: Nanos::from_millis(2),
            jitter: Nanos::from_millis(1),
            loss_ppm: 1_000,
            ..PacketFault::default()
        };
        assert_eq!(lab.host_routes(), 0);
        std::thread::scope(|scope| {
            let sender = scope.spawn(|| inner.write_all(&payload));
            let mut got = vec![0; payload.len()];
            for (number, part) in got.chunks_mut(1 << 20).enumerate() {
                match number % 2 {
                    0 => drop(agent.set(impairment(fault, number as u64), Vec::new())),
                    _ => agent.heal(),
                }
                assert_eq!(lab.host_routes(), 1 - number % 2);
                outer.read_exact(part).expect("the rest");
            }
            sender.join().expect("no panic").expect("sent");
            assert!(got == payload, "every byte, in order");
        });
        println!("{MEGABYTES} MiB on one connection: {:?}", agent.figures(link(Way::Out)).harmed);
        assert_eq!(lab.host_routes(), 0);
        Ok(())
    });
}

/// A heal loses no packet, and sends all waiting packets immediately and in order.
#[test]
fn a_heal_sends_all_waiting_packets() {
    const COUNT: u64 = 1_000;
    Lab::run(|lab| {
        let agent = Agent::start(lab);
        agent.needs(&[PACKET_FAULTS])?;
        let datagrams = Datagrams::new(lab);
        let delay = Nanos::from_secs(3_600);
        agent.set(impairment(PacketFault { delay, ..PacketFault::default() }, 1), Vec::new());
        datagrams.send(COUNT, 100, Duration::ZERO);
        agent.heal();
        let came = datagrams.receive(COUNT);
        let numbers: Vec<_> = came.iter().map(|(number, _)| *number).collect();
        assert_eq!(numbers, (0..COUNT).collect::<Vec<_>>());
        // A heal also loses no packet while packets are being sent.
        for round in 0..20 {
            std::thread::scope(|scope| {
                let receiver = scope.spawn(|| datagrams.receive(COUNT));
                let sender = scope.spawn(|| datagrams.send(COUNT, 100, Duration::from_micros(10)));
                let fault = PacketFault { delay: Nanos::from_millis(1), ..PacketFault::default() };
                agent.set(impairment(fault, round), Vec::new());
                agent.heal();
                sender.join().expect("no panic");
                receiver.join().expect("no panic");
            });
        }
        println!("{:?}", agent.figures(link(Way::Out)).harmed);
        Ok(())
    });
}

/// A cut stops packets before they reach a packet fault on the same link, so only the cut counts
/// them.
#[test]
fn a_cut_and_a_packet_fault_combine() {
    Lab::run(|lab| {
        let agent = Agent::start(lab);
        agent.needs(&[CUTS, PACKET_FAULTS])?;
        let (mut outer, mut inner) = lab.connect(PORT)?;
        let fault = PacketFault { delay: Nanos::from_millis(5), ..PacketFault::default() };
        let wanted = Wanted {
            cuts: cuts(&[(Way::Out, CutFate::Drop)]).cuts,
            packets: impairment(fault, 1).packets,
        };
        agent.set(wanted.clone(), Vec::new());
        inner.write_all(b"held")?;
        outer.set_read_timeout(Some(Duration::from_millis(300)))?;
        outer.read_exact(&mut [0; 4]).expect_err("cut");
        let figures = agent.figures(link(Way::Out));
        assert!(figures.cut_packets > 0 && figures.harmed.seen == 0, "{figures:?}");
        agent.set(Wanted { cuts: Vec::new(), ..wanted }, Vec::new());
        outer.set_read_timeout(Some(TEST_TIMEOUT))?;
        outer.read_exact(&mut [0; 4])?;
        assert!(agent.figures(link(Way::Out)).harmed.sent > 0);
        Ok(())
    });
}

/// Prints measured durations, and asserts only results that do not depend on the machine.
#[test]
fn the_cost_of_packet_faults_is_printed() {
    Lab::run(|lab| {
        let agent = Agent::start(lab);
        agent.needs(&[PACKET_FAULTS])?;
        let datagrams = Datagrams::new(lab);
        let latency = || {
            let mut histogram = Histogram::<u64>::new(3).expect("a histogram");
            for _ in 0..2_000 {
                datagrams.send(1, 100, Duration::ZERO);
                let came = datagrams.receive(1);
                histogram.record(came[0].1.as_nanos() as u64).expect("in range");
            }
            (histogram.value_at_quantile(0.5), histogram.value_at_quantile(0.99))
        };
        let direct = latency();
        let begin = Instant::now();
        agent.set(impairment(PacketFault::default(), 1), Vec::new());
        println!("the first packet fault, which creates the device, takes {:?}", begin.elapsed());
        let detour = latency();
        println!(
            "one way, p50 and p99 in ns: directly {direct:?}, with an empty packet fault {detour:?}"
        );

        for pause in [20, 4] {
            let before = agent.figures(link(Way::Out)).harmed;
            let (count, begin, cpu) = (50_000, Instant::now(), agent.cpu_nanos());
            datagrams.send(count, 100, Duration::from_micros(pause));
            let after = agent.harmed(before.seen + count);
            let (took, cpu) = (begin.elapsed(), agent.cpu_nanos() - cpu);
            let (sent, lost) = (after.sent - before.sent, after.overflowed - before.overflowed);
            println!(
                "one each {pause} µs: {count} in {took:?}, {sent} sent on, {lost} over the limit, \
                 {} ns of the agent's CPU for each sent",
                cpu / sent.max(1)
            );
            // An overflowing device may also lose packets of the agent's own connection, which TCP
            // repeats.
            assert!((count..count + 100).contains(&(sent + lost)), "{after:?}");
        }

        let mut times = Histogram::<u64>::new(3)?;
        for round in 0..200_u64 {
            let wanted = if round % 2 == 0 { Wanted::default() } else { packet_loss(round) };
            let begin = Instant::now();
            agent.set(wanted, Vec::new());
            times.record(begin.elapsed().as_micros() as u64)?;
        }
        let at = |quantile| times.value_at_quantile(quantile);
        println!(
            "a request with or without a packet fault takes p50 {} µs, p99 {} µs",
            at(0.5),
            at(0.99)
        );
        Ok(())
    });
}

fn packet_loss(seed: u64) -> Wanted {
    impairment(PacketFault { loss_ppm: 1, ..PacketFault::default() }, seed)
}
