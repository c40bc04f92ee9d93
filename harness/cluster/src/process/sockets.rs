//! Sockets in the kernel's tables.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use super::socket_diagnosis;

/// Kernel's tables of TCP sockets. The second also contains IPv4 connections of IPv6 sockets.
const TABLES: [&str; 2] = ["/proc/net/tcp", "/proc/net/tcp6"];

/// Kernel's tables of UDP sockets.
const UDP_TABLES: [&str; 2] = ["/proc/net/udp", "/proc/net/udp6"];

/// Ports of the UDP sockets that are bound to this IPv4 address.
pub(super) fn udp_ports(ip: IpAddr) -> Vec<u16> {
    let IpAddr::V4(ip) = ip else { return Vec::new() };
    let wanted = format!("{:08X}", native(ip));
    let port = |line: &str| {
        let (host, port) = line.split_ascii_whitespace().nth(1)?.split_once(':')?;
        u16::from_str_radix(port, 16).ok().filter(|_| host.ends_with(&wanted))
    };
    let tables = UDP_TABLES.map(|table| std::fs::read_to_string(table).unwrap_or_default());
    tables.iter().flat_map(|table| table.lines()).filter_map(port).collect()
}

/// Inode of the socket at `local` that is connected to `remote`; `None` if there is no such socket.
/// Only IPv4 addresses are found.
pub(super) fn inode(local: SocketAddr, remote: SocketAddr) -> Option<u64> {
    if let (SocketAddr::V4(local), SocketAddr::V4(remote)) = (local, remote)
        && let Ok(found) = socket_diagnosis::inode(local, remote)
    {
        return found;
    }
    inode_in_tables(local, remote)
}

/// As [`inode`], for kernels without socket diagnosis. O(connections on the machine).
fn inode_in_tables(local: SocketAddr, remote: SocketAddr) -> Option<u64> {
    let (local, remote) = (table_address(local)?, table_address(remote)?);
    TABLES.iter().find_map(|table| {
        let text = std::fs::read_to_string(table).ok()?;
        text.lines().skip(1).find_map(|line| inode_in(line, &local, &remote))
    })
}

/// Inode in a line of a table, if it describes this connection.
fn inode_in(line: &str, local: &str, remote: &str) -> Option<u64> {
    let mut fields = line.split_ascii_whitespace().skip(1);
    let is_connection = fields.next()?.ends_with(local) && fields.next()?.ends_with(remote);
    // A socket that no process has open has inode 0.
    is_connection.then(|| fields.nth(6)?.parse().ok()).flatten().filter(|inode| *inode != 0)
}

/// Address as in the tables: the bytes of the address in the machine's order, then the port.
fn table_address(address: SocketAddr) -> Option<String> {
    let IpAddr::V4(ip) = address.ip() else { return None };
    Some(format!("{:08X}:{:04X}", native(ip), address.port()))
}

const fn native(ip: Ipv4Addr) -> u32 {
    u32::from_ne_bytes(ip.octets())
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};
    use std::os::fd::AsRawFd;

    use super::*;

    #[test]
    fn the_inode_of_a_connection_is_that_of_its_file_descriptor() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let remote = listener.local_addr().unwrap();
        let stream = TcpStream::connect(remote).unwrap();
        let found = inode(stream.local_addr().unwrap(), remote).unwrap();
        let link = std::fs::read_link(format!("/proc/self/fd/{}", stream.as_raw_fd())).unwrap();
        assert_eq!(link.to_str().unwrap(), format!("socket:[{found}]"));
        assert_eq!(inode_in_tables(stream.local_addr().unwrap(), remote), Some(found));
        assert_eq!(inode(remote, remote), None);
    }

    #[test]
    fn a_mapped_address_of_an_ipv6_socket_is_found() {
        let line = "  12: 0000000000000000FFFF00000100007F:9C40 \
                    0000000000000000FFFF00000200007F:0CEA 01 00000000:00000000 00:00000000 \
                    00000000  1000        0 424242 1 0000000000000000 20 4 30 10 -1";
        assert_eq!(inode_in(line, "0100007F:9C40", "0200007F:0CEA"), Some(424_242));
        assert_eq!(inode_in(line, "0100007F:9C41", "0200007F:0CEA"), None);
        assert_eq!(inode_in("", "0100007F:9C40", "0200007F:0CEA"), None);
    }
}
