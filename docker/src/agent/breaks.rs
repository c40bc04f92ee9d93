//! Breaks established TCP connections by asking the kernel to destroy their sockets.

use std::net::{Ipv4Addr, Ipv6Addr, TcpListener, TcpStream};

use netlink_bindings::inet_diag::{Msg, ReqV2, Request, Sockid};
use netlink_bindings::traits::{NetlinkRequest, Protocol};
use netlink_socket2::{NetlinkSocket, ReplyError};
use tribunal_history::sorted::SortedSet;

use super::netlink;
use crate::protocol::Path;

/// Maximum number of paths whose connections one request can break.
pub(super) const BREAKS_MAX: usize = 128;

/// Maximum number of connections of one address family that a request can break. A request that
/// matches more fails.
const CONNECTIONS_MAX: usize = 65_536;

/// `SOCK_DESTROY` of `linux/sock_diag.h`.
const SOCK_DESTROY: u16 = 21;

/// TCP states, one bit each, in which the other end can notice a break: all states up to
/// NEW_SYN_RECV (12), except TIME_WAIT (6), CLOSE (7) and LISTEN (10).
const STATES: u32 = 0x1ffe & !(1 << 6 | 1 << 7 | 1 << 10);

/// Netlink socket that breaks connections in the network namespace in which it was opened.
pub(super) struct Breaks {
    socket: NetlinkSocket,
    /// Whether this kernel has already destroyed an established connection.
    can_destroy: bool,
}

impl Breaks {
    /// Opens a netlink socket and tests it: destroys a new connection on 127.0.0.1, because the
    /// kernel checks the permissions of the process only when there is a connection to destroy.
    ///
    /// # Errors
    /// Returns the reason if the kernel or the permissions of this process do not allow breaking
    /// connections.
    pub(super) fn open() -> Result<Breaks, String> {
        let mut breaks = Breaks { socket: NetlinkSocket::new(), can_destroy: false };
        let own = |error| format!("SOCK_DESTROY: no connection on 127.0.0.1 to try it on: {error}");
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).map_err(own)?;
        let address = listener.local_addr().map_err(own)?;
        let _trial = TcpStream::connect(address).map_err(own)?;
        let ends = SortedSet::from([(Ipv4Addr::LOCALHOST, address.port())]);
        match breaks.destroy_all(&ends) {
            Ok(0) => Err("SOCK_DESTROY: the kernel does not list connections".to_owned()),
            Ok(_) => Ok(Breaks { can_destroy: true, ..breaks }),
            Err(error) => Err(match netlink::code(&error) {
                Some(libc::EPERM) => "SOCK_DESTROY: the process lacks CAP_NET_ADMIN".to_owned(),
                Some(libc::EOPNOTSUPP) => {
                    "SOCK_DESTROY: the kernel was built without CONFIG_INET_DIAG_DESTROY".to_owned()
                }
                Some(libc::ENOENT) => "SOCK_DESTROY: the kernel lacks tcp_diag".to_owned(),
                _ => format!("SOCK_DESTROY: {}", netlink::describe(error)),
            }),
        }
    }

    /// Breaks all connections between the local port and the peer of each path, in both directions,
    /// and returns their number. The kernel sends a reset to the other end.
    ///
    /// # Errors
    /// Returns the kernel's error. Some connections may already be broken.
    pub(super) fn apply(&mut self, paths: &[Path]) -> Result<u64, String> {
        let ends: SortedSet<_> = paths.iter().map(|path| (path.peer, path.port)).collect();
        if ends.is_empty() {
            return Ok(0);
        }
        let what =
            |error| format!("breaking connections: {}", netlink::describe::<ReplyError>(error));
        self.destroy_all(&ends).map_err(what)
    }

    fn destroy_all(&mut self, ends: &SortedSet<(Ipv4Addr, u16)>) -> Result<u64, ReplyError> {
        let mut destroyed = 0;
        // The kernel lists IPv4 connections of IPv6 sockets under IPv6.
        for family in [libc::AF_INET as u8, libc::AF_INET6 as u8] {
            for connection in self.find(family, ends)? {
                destroyed += u64::from(self.destroy(family, connection)?);
            }
        }
        Ok(destroyed)
    }

    fn find(
        &mut self,
        family: u8,
        ends: &SortedSet<(Ipv4Addr, u16)>,
    ) -> Result<Vec<Sockid>, ReplyError> {
        let protocol = libc::IPPROTO_TCP as u8;
        let header = ReqV2 { family, protocol, states: STATES, ..ReqV2::default() };
        let request = Request::new().op_tcp_diag_dump(&header);
        let mut reply = self.socket.request(&request)?;
        let mut found = Vec::new();
        while let Some(connection) = reply.recv() {
            let (message, _) = connection?;
            let Some(peer) = peer_address(family, &message) else { continue };
            let is_meant = |port| ends.contains(&(peer, port));
            if is_meant(message.sockid.sport()) || is_meant(Path::ALL_PORTS) {
                if found.len() == CONNECTIONS_MAX {
                    let text = format!("more than {CONNECTIONS_MAX} connections to break");
                    return Err(std::io::Error::other(text).into());
                }
                found.push(message.sockid);
            }
        }
        Ok(found)
    }

    /// Destroys a connection; returns false if it had already ended.
    fn destroy(&mut self, family: u8, connection: Sockid) -> Result<bool, ReplyError> {
        let protocol = libc::IPPROTO_TCP as u8;
        let header =
            ReqV2 { family, protocol, states: STATES, sockid: connection, ..ReqV2::default() };
        match self.socket.request(&Destroy(header))?.recv_ack() {
            Ok(()) => Ok(true),
            Err(error) if has_ended(netlink::code(&error), self.can_destroy) => Ok(false),
            Err(error) => Err(error),
        }
    }
}

/// Whether the kernel's error means that the connection had already ended: its socket no longer
/// exists, or it has entered TIME_WAIT since it was listed. For TIME_WAIT, Linux before 6.0 returns
/// the same error as a kernel that cannot destroy sockets, so this error means an ended connection
/// only if `can_destroy`.
const fn has_ended(code: Option<i32>, can_destroy: bool) -> bool {
    match code {
        Some(libc::ENOENT | libc::ESTALE) => true,
        Some(libc::EOPNOTSUPP) => can_destroy,
        _ => false,
    }
}

/// IPv4 address of the connection's other end; `None` if this is an IPv6 address.
fn peer_address(family: u8, message: &Msg) -> Option<Ipv4Addr> {
    let octets = message.sockid.dst;
    if i32::from(family) == libc::AF_INET {
        return Some(Ipv4Addr::new(octets[0], octets[1], octets[2], octets[3]));
    }
    Ipv6Addr::from(octets).to_ipv4_mapped()
}

/// Request to destroy a socket. The netlink library lacks this request.
struct Destroy(ReqV2);

impl NetlinkRequest for Destroy {
    fn protocol(&self) -> Protocol {
        Protocol::Raw { protonum: libc::NETLINK_SOCK_DIAG as u16, request_type: SOCK_DESTROY }
    }

    fn flags(&self) -> u16 {
        0
    }

    fn payload(&self) -> &[u8] {
        self.0.as_slice()
    }

    type ReplyType<'a> = ();

    fn decode_reply(_: &[u8]) -> Self::ReplyType<'_> {}
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_wait_counts_as_ended_only_after_a_successful_trial() {
        assert!(has_ended(Some(libc::EOPNOTSUPP), true), "TIME_WAIT before Linux 6.0");
        assert!(!has_ended(Some(libc::EOPNOTSUPP), false), "no CONFIG_INET_DIAG_DESTROY");
        assert!(has_ended(Some(libc::ENOENT), false) && has_ended(Some(libc::ESTALE), true));
        assert!(!has_ended(Some(libc::EPERM), true) && !has_ended(None, true));
    }
}
