//! Asks the kernel for a single TCP socket (`man 7 sock_diag`).
//!
//! A server that opens a connection for each request leaves thousands of them in the kernel's
//! tables. Reading the tables for every new connection would take most of the processor's time.

pub(super) mod lists;

use std::io::{self, ErrorKind};
use std::net::SocketAddrV4;
use std::os::fd::{AsRawFd, OwnedFd};

use nix::libc;
use nix::sys::socket::{
    AddressFamily, MsgFlags, NetlinkAddr, SockFlag, SockProtocol, SockType, recv, sendto, socket,
};

/// Message type of `linux/sock_diag.h`.
const SOCK_DIAG_BY_FAMILY: u16 = 20;

/// Size of the header of a netlink message.
const HEADER_BYTES: usize = 16;
/// Size of the question after the header.
const QUESTION_BYTES: usize = 56;
/// Size of the answer after the header, without attributes.
const ANSWER_BYTES: usize = 72;

/// Inode of the socket at `local` that is connected to `remote`; `None` if there is no such socket,
/// or no process has it open. A socket must listen at `remote`.
///
/// # Errors
/// If the kernel has no socket diagnosis.
pub(super) fn inode(local: SocketAddrV4, remote: SocketAddrV4) -> io::Result<Option<u64>> {
    inode_by(ask, local, remote)
}

/// As [`inode`], with `ask` for the kernel's answer about a socket and its remote address.
fn inode_by(
    ask: impl Fn(SocketAddrV4, SocketAddrV4) -> io::Result<Vec<u8>>,
    local: SocketAddrV4,
    remote: SocketAddrV4,
) -> io::Result<Option<u64>> {
    match read(&ask(local, remote)?, remote) {
        // A kernel without `inet_diag` or `tcp_diag` gives this answer for every socket. So believe
        // it only if the kernel finds the other side, where at least the listener exists.
        Err(error) if error.kind() == ErrorKind::NotFound => {
            read(&ask(remote, local)?, local).map(|_| None)
        }
        found => found,
    }
}

fn ask(local: SocketAddrV4, remote: SocketAddrV4) -> io::Result<Vec<u8>> {
    let diagnosis = send(&message(libc::NLM_F_REQUEST, &question(local, remote)))?;
    let mut answer = [0; 512];
    let length = recv(diagnosis.as_raw_fd(), &mut answer, MsgFlags::empty())?;
    Ok(answer[..length].to_vec())
}

/// Sends a message to the kernel. Returns the socket on which it answers.
fn send(message: &[u8]) -> io::Result<OwnedFd> {
    let diagnosis = socket(
        AddressFamily::Netlink,
        SockType::Datagram,
        SockFlag::SOCK_CLOEXEC,
        SockProtocol::NetlinkSockDiag,
    )?;
    sendto(diagnosis.as_raw_fd(), message, &NetlinkAddr::new(0, 0), MsgFlags::empty())?;
    Ok(diagnosis)
}

/// A question with its header.
fn message(flags: i32, question: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(HEADER_BYTES + question.len());
    bytes.extend(((HEADER_BYTES + question.len()) as u32).to_ne_bytes());
    bytes.extend(SOCK_DIAG_BY_FAMILY.to_ne_bytes());
    bytes.extend((flags as u16).to_ne_bytes());
    // Sequence number and sender, which a single question does not need.
    bytes.extend([0; 8]);
    bytes.extend(question);
    bytes
}

/// Request for the socket between these addresses: `inet_diag_req_v2` of `linux/inet_diag.h`.
fn question(local: SocketAddrV4, remote: SocketAddrV4) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(QUESTION_BYTES);
    bytes.extend([libc::AF_INET as u8, libc::IPPROTO_TCP as u8, 0, 0]);
    // Sockets in every state.
    bytes.extend(u32::MAX.to_ne_bytes());
    bytes.extend(local.port().to_be_bytes());
    bytes.extend(remote.port().to_be_bytes());
    for address in [local.ip(), remote.ip()] {
        bytes.extend(address.octets());
        bytes.extend([0; 12]);
    }
    // Any interface, and no cookie.
    bytes.extend([0; 4]);
    bytes.extend([u8::MAX; 8]);
    bytes
}

/// Inode in an answer: `inet_diag_msg` of `linux/inet_diag.h`.
fn read(answer: &[u8], remote: SocketAddrV4) -> io::Result<Option<u64>> {
    let number = |at: usize| {
        let bytes = answer.get(at..at + 4).and_then(|bytes| bytes.try_into().ok());
        bytes.map(u32::from_ne_bytes).ok_or_else(|| io::Error::from(ErrorKind::UnexpectedEof))
    };
    let kind = answer.get(4..6).and_then(|bytes| bytes.try_into().ok()).map(u16::from_ne_bytes);
    if kind == Some(libc::NLMSG_ERROR as u16) {
        return Err(io::Error::from_raw_os_error(-(number(HEADER_BYTES)? as i32)));
    }
    // If there is no such connection, the kernel describes a socket that listens at the local
    // address. Its remote port differs.
    let is_connection =
        answer.get(HEADER_BYTES + 6..HEADER_BYTES + 8) == Some(&remote.port().to_be_bytes());
    let inode = u64::from(number(HEADER_BYTES + ANSWER_BYTES - 4)?);
    Ok((is_connection && inode != 0).then_some(inode))
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    #[test]
    fn a_kernel_without_diagnosis_differs_from_a_closed_socket() {
        let [caller, called] = [40_000, 7_000].map(|it| SocketAddrV4::new(Ipv4Addr::LOCALHOST, it));
        let mut not_found = vec![0; HEADER_BYTES];
        not_found[4..6].copy_from_slice(&(libc::NLMSG_ERROR as u16).to_ne_bytes());
        not_found.extend((-libc::ENOENT).to_ne_bytes());
        assert!(inode_by(|_, _| Ok(not_found.clone()), caller, called).is_err());
        let listener = vec![0; HEADER_BYTES + ANSWER_BYTES];
        let kernel = |local, _| Ok(if local == called { &listener } else { &not_found }.clone());
        assert_eq!(inode_by(kernel, caller, called).unwrap(), None);
    }
}
