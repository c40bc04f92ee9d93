//! Asks the kernel for all sockets of a kind. A kernel without that diagnosis seems to have none.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::os::fd::AsRawFd;

use nix::libc;
use nix::sys::socket::{MsgFlags, recv};

use super::{ANSWER_BYTES, HEADER_BYTES, QUESTION_BYTES, message, send};

/// States of `linux/tcp_states.h`, as bits. Closed connections are by far the most, and have no
/// owner.
const ESTABLISHED: u32 = 1 << 1;
const CLOSE_WAIT: u32 = 1 << 8;
const LISTEN: u32 = 1 << 10;
/// Attribute of `linux/inet_diag.h` with the memory of a socket.
const INET_DIAG_SKMEMINFO: u16 = 7;
/// Offsets in it of `SK_MEMINFO_RMEM_ALLOC` and `SK_MEMINFO_FWD_ALLOC`.
const RECEIVING_MEMORY: [usize; 2] = [0, 16];
/// Attributes of `linux/unix_diag.h`. The bit with the same number asks for each.
const UNIX_DIAG_NAME: u16 = 0;
const UNIX_DIAG_PEER: u16 = 2;
/// Size of `unix_diag_msg`.
const UNIX_ANSWER_BYTES: usize = 16;
/// Largest size of one part of a list.
const PART_BYTES: usize = 32 << 10;

/// Socket of TCP or UDP.
pub(in crate::process) struct InetSocket {
    pub(in crate::process) inode: u64,
    pub(in crate::process) local: SocketAddr,
    /// `None` if it is not connected.
    pub(in crate::process) remote: Option<SocketAddr>,
    /// For UDP, whether it has ever got a datagram. The kernel then keeps a page for the next one.
    pub(in crate::process) has_received: bool,
}

/// Connection to a Unix socket that has a name, with the inodes of its ends.
pub(in crate::process) struct UnixConnection {
    pub(in crate::process) name: String,
    pub(in crate::process) caller: u64,
    pub(in crate::process) called: u64,
}

/// Listeners and open connections.
pub(in crate::process) fn tcp() -> Vec<InetSocket> {
    inet(libc::IPPROTO_TCP, ESTABLISHED | CLOSE_WAIT | LISTEN, 0)
}

pub(in crate::process) fn udp() -> Vec<InetSocket> {
    inet(libc::IPPROTO_UDP, u32::MAX, 1 << (INET_DIAG_SKMEMINFO - 1))
}

pub(in crate::process) fn unix() -> Vec<UnixConnection> {
    // `unix_diag_req`: family, states, any inode, the wanted attributes, no cookie.
    let shown: u32 = 1 << UNIX_DIAG_NAME | 1 << UNIX_DIAG_PEER;
    let family = [libc::AF_UNIX as u8, 0, 0, 0];
    let question = [family, ESTABLISHED.to_ne_bytes(), [0; 4], shown.to_ne_bytes(), [0; 4], [0; 4]];
    let connection = |answer: &[u8]| {
        let attributes = answer.get(UNIX_ANSWER_BYTES..)?;
        let name = String::from_utf8_lossy(attribute(attributes, UNIX_DIAG_NAME)?);
        Some(UnixConnection {
            // An abstract name begins with a zero.
            name: name.trim_end_matches('\0').replace('\0', "@"),
            caller: number(attribute(attributes, UNIX_DIAG_PEER)?, 0)?.into(),
            called: number(answer, 4)?.into(),
        })
    };
    list(question.as_flattened(), connection).unwrap_or_default()
}

fn inet(protocol: i32, states: u32, attributes: u8) -> Vec<InetSocket> {
    let of_family = |family: i32| {
        let mut question = vec![family as u8, protocol as u8, attributes, 0];
        question.extend(states.to_ne_bytes());
        question.resize(QUESTION_BYTES, 0);
        list(&question, inet_socket).unwrap_or_default()
    };
    [libc::AF_INET, libc::AF_INET6].into_iter().flat_map(of_family).collect()
}

/// Reads an `inet_diag_msg`.
fn inet_socket(answer: &[u8]) -> Option<InetSocket> {
    let address = |port_at: usize, ip_at: usize| {
        let ip = match i32::from(*answer.first()?) {
            libc::AF_INET => IpAddr::from(*answer.get(ip_at..)?.first_chunk::<4>()?),
            _ => IpAddr::from(*answer.get(ip_at..)?.first_chunk::<16>()?).to_canonical(),
        };
        Some(SocketAddr::new(ip, u16::from_be_bytes(*answer.get(port_at..)?.first_chunk()?)))
    };
    let memory = attribute(answer.get(ANSWER_BYTES..)?, INET_DIAG_SKMEMINFO).unwrap_or_default();
    Some(InetSocket {
        inode: number(answer, ANSWER_BYTES - 4)?.into(),
        local: address(4, 8)?,
        remote: address(6, 24).filter(|it| it.port() != 0),
        has_received: RECEIVING_MEMORY.iter().any(|at| number(memory, *at) > Some(0)),
    })
}

/// Reads each answer to a question for a whole list.
fn list<T>(question: &[u8], read: impl Fn(&[u8]) -> Option<T>) -> io::Result<Vec<T>> {
    let diagnosis = send(&message(libc::NLM_F_REQUEST | libc::NLM_F_DUMP, question))?;
    let mut all = Vec::new();
    let mut buffer = vec![0; PART_BYTES];
    loop {
        let length = recv(diagnosis.as_raw_fd(), &mut buffer, MsgFlags::empty())?;
        let mut rest = &buffer[..length];
        while let Some(length) = number(rest, 0).map(|it| it as usize) {
            let is_end = matches!(
                half_number(rest, 4).map(i32::from),
                Some(libc::NLMSG_DONE | libc::NLMSG_ERROR)
            );
            let Some(answer) = rest.get(HEADER_BYTES..length).filter(|_| !is_end) else {
                return Ok(all);
            };
            all.extend(read(answer));
            rest = rest.get(length.next_multiple_of(4)..).unwrap_or_default();
        }
    }
}

/// Value of the attribute of this type. Each begins with its length and its type.
fn attribute(mut attributes: &[u8], wanted: u16) -> Option<&[u8]> {
    loop {
        let length = usize::from(half_number(attributes, 0)?);
        let value = attributes.get(4..length)?;
        if half_number(attributes, 2)? == wanted {
            return Some(value);
        }
        attributes = attributes.get(length.next_multiple_of(4)..)?;
    }
}

fn number(bytes: &[u8], at: usize) -> Option<u32> {
    bytes.get(at..)?.first_chunk().copied().map(u32::from_ne_bytes)
}

fn half_number(bytes: &[u8], at: usize) -> Option<u16> {
    bytes.get(at..)?.first_chunk().copied().map(u16::from_ne_bytes)
}
