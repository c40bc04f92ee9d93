//! Socket addresses in a program's memory.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use nix::errno::Errno;

use super::field;
use crate::network::{Protocol, Socket};
use crate::supervisor::call::Call;

/// Size of `sockaddr_in6` without the scope, which Linux does not require.
const V6_SIZE_MIN: usize = 24;

/// Address as a program has passed it.
pub(super) struct RawAddress {
    family: i32,
    bytes: Vec<u8>,
}

impl RawAddress {
    pub(super) fn read(call: &Call, at: u64, length: i32) -> Result<RawAddress, Errno> {
        if !(0..=size_of::<libc::sockaddr_storage>() as i32).contains(&length) {
            return Err(Errno::EINVAL);
        }
        let bytes = call.memory.bytes(at, length as usize)?;
        Ok(RawAddress { family: u16::from_ne_bytes(field(&bytes, 0)?).into(), bytes })
    }

    pub(super) fn is_unspecified(&self) -> bool {
        self.family == libc::AF_UNSPEC
    }

    pub(super) fn parse(&self, is_v6: bool) -> Result<SocketAddr, Errno> {
        if self.bytes.len() < if is_v6 { V6_SIZE_MIN } else { size_of::<libc::sockaddr_in>() } {
            return Err(Errno::EINVAL);
        }
        let ip = match (self.family, is_v6) {
            (libc::AF_INET6, true) => IpAddr::from(field::<16>(&self.bytes, 8)?).to_canonical(),
            (libc::AF_INET | libc::AF_UNSPEC, false) => field::<4>(&self.bytes, 4)?.into(),
            _ => return Err(Errno::EAFNOSUPPORT),
        };
        Ok(SocketAddr::new(ip, u16::from_be_bytes(field(&self.bytes, 2)?)))
    }

    /// Parses a destination. A UDP socket of IPv6 also takes a plain IPv4 address.
    pub(super) fn parse_peer(&self, socket: &Socket) -> Result<SocketAddr, Errno> {
        let is_plain = socket.protocol == Protocol::Udp && self.family == libc::AF_INET;
        self.parse(socket.is_v6 && !is_plain)
    }
}

pub(super) fn as_v6(address: IpAddr) -> Ipv6Addr {
    match address {
        IpAddr::V4(address) => address.to_ipv6_mapped(),
        IpAddr::V6(address) => address,
    }
}

pub(super) fn encode(address: SocketAddr, is_v6: bool) -> Vec<u8> {
    let family = (if is_v6 { libc::AF_INET6 } else { libc::AF_INET } as u16).to_ne_bytes();
    let port = address.port().to_be_bytes();
    match address.ip() {
        IpAddr::V4(ip) if !is_v6 => [&family[..], &port, &ip.octets(), &[0; 8]].concat(),
        ip => [&family[..], &port, &[0; 4], &as_v6(ip).octets(), &[0; 4]].concat(),
    }
}

/// Writes the part of an address that fits, and its whole length.
pub(super) fn write(call: &Call, at: u64, length_at: u64, address: &[u8]) -> Result<(), Errno> {
    let room = usize::try_from(call.memory.int(length_at)?).map_err(|_| Errno::EINVAL)?;
    call.memory.write_bytes(at, &address[..room.min(address.len())])?;
    call.memory.write_int(length_at, address.len() as i32)
}
