//! Lists of a host's sockets in `/proc/net`. Scripts ask them, through `ss`, `netstat` or `lsof`,
//! whether a server listens.

use std::fmt::Write;
use std::net::{IpAddr, SocketAddr};

use nix::sys::stat::fstat;

use crate::HostId;
use crate::network::{Protocol, State};
use crate::supervisor::World;

impl World {
    /// Rows of the list with this name, such as `tcp6`; `None` if it has no emulated sockets.
    pub(super) fn socket_rows(&mut self, host: HostId, name: &str) -> Option<String> {
        let (protocol, is_v6) = match name {
            "tcp" | "tcp6" => (Protocol::Tcp, name == "tcp6"),
            "udp" | "udp6" => (Protocol::Udp, name == "udp6"),
            _ => return None,
        };
        let mut rows = String::new();
        for (row, socket) in self.network.listed_sockets(host, protocol, is_v6).enumerate() {
            let status = self.files.placeholder(socket.id).and_then(|it| fstat(it).ok());
            let (user, inode) = status
                .map_or((0, 0), |it| (it.st_uid, self.file_status.shown_inode(host, it.st_ino)));
            let peer = socket.peer.filter(|_| socket.state != State::Listen);
            let [local, peer] = [Some(socket.local), peer].map(|it| address_text(it, is_v6));
            let (state, unread) = (socket.state as u8, socket.unread());
            let unsent = socket.statistics().unacknowledged;
            let _ = writeln!(
                rows,
                "{row:4}: {local} {peer} {state:02X} {unsent:08X}:{unread:08X} 00:00000000 \
                 00000000 {user:5}        0 {inode} 1 0000000000000000 0"
            );
        }
        Some(rows)
    }
}

/// The kernel prints each four bytes of an address as a number.
fn address_text(address: Option<SocketAddr>, is_v6: bool) -> String {
    let bytes = match address.map(|it| it.ip()) {
        None => vec![0; if is_v6 { 16 } else { 4 }],
        Some(IpAddr::V4(ip)) if is_v6 => ip.to_ipv6_mapped().octets().into(),
        Some(IpAddr::V4(ip)) => ip.octets().into(),
        Some(IpAddr::V6(ip)) => ip.octets().into(),
    };
    let words = bytes.as_chunks().0.iter().map(|it| format!("{:08X}", u32::from_ne_bytes(*it)));
    format!("{}:{:04X}", Vec::from_iter(words).concat(), address.map_or(0, |it| it.port()))
}
