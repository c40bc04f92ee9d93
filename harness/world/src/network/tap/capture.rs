//! Packets of the model as a pcap file of raw IPv4, each as it leaves its sender.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::net::{IpAddr, SocketAddr, SocketAddrV4};

use tribunal_history::Nanos;

use crate::ids::{Origin, Time};
use crate::network::address_of;
use crate::network::addresses::is_loopback;
use crate::network::packet::{Body, Kind, Packet, Segment};
use crate::trace::mix;

/// Size after which a file takes no more packets.
const FILE_BYTES_MAX: u64 = 1 << 30;
/// Magic number for nanoseconds, version 2.4, two unused words, largest packet, and raw IP.
const FILE_HEADER: [u32; 6] = [0xa1b2_3c4d, 0x0004_0002, 0, 0, 65_535, 101];
/// Largest datagram of IPv4. One of IPv6 can have 20 bytes more.
const DATAGRAM_MAX: usize = 65_507;
const WINDOW_SHIFT: u8 = 8;

const ICMP: u8 = 1;
const TCP: u8 = 6;
const UDP: u8 = 17;

const FIN: u8 = 1;
const SYN: u8 = 2;
const RST: u8 = 4;
const PSH: u8 = 8;
const ACK: u8 = 16;

/// Sender and receiver.
type Ends = [SocketAddrV4; 2];

pub(crate) struct Capture {
    output: io::Result<BufWriter<File>>,
    origin: Origin,
    from: Nanos,
    /// Latest connection between two ports, and the position after all that it has sent. The model
    /// gives no position to a segment without data.
    sent: BTreeMap<Ends, (u64, u64)>,
    bytes: u64,
    packets: u64,
    left_out: u64,
}

impl Capture {
    pub(crate) fn new(file: File, origin: Origin, from: Nanos) -> Capture {
        let mut output = BufWriter::new(file);
        let begun = output.write_all(FILE_HEADER.map(u32::to_le_bytes).as_flattened());
        let (sent, bytes, packets, left_out) = Default::default();
        Capture { output: begun.map(|()| output), origin, from, sent, bytes, packets, left_out }
    }

    /// Returns the numbers of packets that were written and left out.
    pub(crate) fn finish(self) -> io::Result<(u64, u64)> {
        self.output?.flush().map(|()| (self.packets, self.left_out))
    }

    pub(super) fn add(&mut self, now: Time, packet: &Packet) {
        if self.bytes >= FILE_BYTES_MAX {
            self.left_out += 1;
            return;
        }
        // Every host has the loopback addresses, so in one file their connections would mix.
        let ends = [packet.from, packet.to].map(|it: SocketAddr| match it.ip() {
            IpAddr::V4(ip) if !is_loopback(it.ip()) => SocketAddrV4::new(ip, it.port()),
            _ => SocketAddrV4::new(address_of(packet.host), it.port()),
        });
        let bytes = match &packet.body {
            Body::Tcp(segment) => self.segment(ends, segment),
            Body::Udp(data) => datagram(ends, &data[..data.len().min(DATAGRAM_MAX)]),
            Body::PortUnreachable => {
                let body = [&[3, 3, 0, 0, 0, 0, 0, 0], &datagram([ends[1], ends[0]], &[])[..]];
                ip_packet(ends, ICMP, &with_checksum(&[], body.concat(), 2))
            }
        };
        let time = self.origin.history_time(now);
        if time >= self.from
            && let Ok(output) = &mut self.output
        {
            let (time, length) = (time.to_duration(), bytes.len() as u32);
            let header = [time.as_secs() as u32, time.subsec_nanos(), length, length];
            let record = [header.map(u32::to_le_bytes).as_flattened(), &bytes].concat();
            (self.bytes, self.packets) = (self.bytes + record.len() as u64, self.packets + 1);
            if let Err(error) = output.write_all(&record) {
                self.output = Err(error);
            }
        }
    }

    fn segment(&mut self, ends: Ends, segment: &Segment) -> Vec<u8> {
        let (connection, positions) = (segment.connection.dialler, segment.positions());
        let sent = self.sent.entry(ends).or_default();
        *sent = (*sent).max((connection, positions.end));
        // The SYN has the number before position 0.
        let (flags, offset) = match segment.kind {
            Kind::Syn => (SYN, 0),
            Kind::SynAck => (SYN | ACK, 0),
            Kind::Probe => (ACK, sent.1),
            Kind::Reset => (RST, sent.1 + 1),
            Kind::Ack if positions.is_empty() => (ACK, sent.1 + 1),
            Kind::Ack => (ACK | PSH, positions.start + 1),
            Kind::Fin => (ACK | FIN, positions.start + 1),
        };
        let number = |of: SocketAddrV4, offset: u64| {
            (mix(mix(0, connection), of.port().into()).wrapping_add(offset) as u32).to_be_bytes()
        };
        let awaited = number(ends[1], segment.window.start + 1);
        let room = segment.window.end.saturating_sub(segment.window.start);
        let (room, options): (_, &[u8]) = match flags & SYN {
            0 => (room.div_ceil(1 << WINDOW_SHIFT), &[]),
            // The largest segment, a filler, and the scale of windows.
            _ => (room, &[2, 4, 0xff, 0xd7, 1, 3, 3, WINDOW_SHIFT]),
        };
        let fields: [&[u8]; 7] = [
            &number(ends[0], offset),
            &if flags & ACK == 0 { [0; 4] } else { awaited },
            &[(5 + options.len() as u8 / 4) << 4, flags],
            &u16::try_from(room).unwrap_or(u16::MAX).to_be_bytes(),
            &[0; 4],
            options,
            &segment.data,
        ];
        between_ports(ends, TCP, &fields.concat(), 16)
    }
}

fn datagram(ends: Ends, data: &[u8]) -> Vec<u8> {
    let length = (8 + data.len() as u16).to_be_bytes();
    between_ports(ends, UDP, &[&length, &[0; 2], data].concat(), 6)
}

/// Packet of TCP or UDP. `rest` follows the ports.
fn between_ports(ends: Ends, protocol: u8, rest: &[u8], checksum_at: usize) -> Vec<u8> {
    let body = [ends.map(|it| it.port().to_be_bytes()).as_flattened(), rest].concat();
    let ([from, to], [high, low]) =
        (ends.map(|it| it.ip().octets()), (body.len() as u16).to_be_bytes());
    let covered = [from, to, [0, protocol, high, low]];
    ip_packet(ends, protocol, &with_checksum(covered.as_flattened(), body, checksum_at))
}

fn ip_packet(ends: Ends, protocol: u8, body: &[u8]) -> Vec<u8> {
    let ([from, to], [high, low]) =
        (ends.map(|it| it.ip().octets()), (20 + body.len() as u16).to_be_bytes());
    let header = [[0x45, 0, high, low], [0, 0, 0x40, 0], [64, protocol, 0, 0], from, to];
    [&with_checksum(&[], header.concat(), 10), body].concat()
}

/// Puts the checksum of RFC 1071 over `before` and `bytes` into `bytes`.
fn with_checksum(before: &[u8], mut bytes: Vec<u8>, at: usize) -> Vec<u8> {
    let word = |pair: &[u8]| u64::from(pair[0]) << 8 | u64::from(*pair.get(1).unwrap_or(&0));
    let mut sum: u64 = before.chunks(2).chain(bytes.chunks(2)).map(word).sum();
    while sum > 0xffff {
        sum = (sum & 0xffff) + (sum >> 16);
    }
    bytes[at..at + 2].copy_from_slice(&(!(sum as u16)).to_be_bytes());
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_checksum_is_that_of_the_example_in_its_rfc() {
        let bytes = with_checksum(&[0, 1, 0xf2, 3], vec![0, 0, 0xf4, 0xf5, 0xf6, 0xf7], 0);
        assert_eq!(bytes[..2], (!0xddf2_u16).to_be_bytes());
    }
}
