//! Words for the features that programs ask for by number, and that a world lacks.

use libc::{SOL_IP, SOL_IPV6, SOL_SOCKET, SOL_TCP, SOL_UDP};

use crate::network::Name;

/// Pairs each constant of libc with its name.
macro_rules! named {
    ($($name:ident)+) => { &[$((libc::$name, stringify!($name)),)+] };
}

type Names = &'static [(i32, &'static str)];

const FAMILIES: Names = named![AF_PACKET AF_KEY AF_RDS AF_CAN AF_TIPC AF_BLUETOOTH AF_ALG AF_VSOCK
    AF_XDP AF_IB AF_UNSPEC AF_IPX AF_APPLETALK AF_X25 AF_LLC];
const PROTOCOLS: Names = &[
    (libc::IPPROTO_MPTCP, "MPTCP"),
    (libc::IPPROTO_SCTP, "SCTP"),
    (libc::IPPROTO_DCCP, "DCCP"),
    (libc::IPPROTO_ICMP, "ICMP"),
    (libc::IPPROTO_ICMPV6, "ICMPv6"),
    (libc::IPPROTO_UDPLITE, "UDP-Lite"),
];
const OPTIONS: [(i32, &str, Names); 5] = [
    (
        SOL_SOCKET,
        "the socket",
        named![SO_BINDTODEVICE SO_ZEROCOPY SO_BUSY_POLL SO_ATTACH_FILTER
        SO_DETACH_FILTER SO_LOCK_FILTER SO_ATTACH_BPF SO_ATTACH_REUSEPORT_CBPF
        SO_ATTACH_REUSEPORT_EBPF SO_TIMESTAMP SO_TIMESTAMPNS SO_TIMESTAMPING SO_MARK SO_PEEK_OFF
        SO_RXQ_OVFL SO_INCOMING_CPU SO_INCOMING_NAPI_ID SO_MAX_PACING_RATE SO_MEMINFO SO_COOKIE
        SO_PASSCRED SO_PASSSEC SO_PEERSEC SO_SNDBUFFORCE SO_RCVBUFFORCE SO_NO_CHECK SO_TXTIME
        SO_BINDTOIFINDEX SO_SNDLOWAT],
    ),
    (
        SOL_IP,
        "IP",
        named![IP_ADD_MEMBERSHIP IP_DROP_MEMBERSHIP IP_MULTICAST_IF IP_MULTICAST_TTL
        IP_MULTICAST_LOOP IP_MULTICAST_ALL IP_ADD_SOURCE_MEMBERSHIP MCAST_JOIN_GROUP
        MCAST_LEAVE_GROUP IP_OPTIONS IP_HDRINCL IP_RECVTOS IP_RECVTTL IP_RECVOPTS IP_RECVERR IP_MTU
        IP_FREEBIND IP_TRANSPARENT IP_RECVORIGDSTADDR IP_MINTTL SO_ORIGINAL_DST],
    ),
    (
        SOL_IPV6,
        "IPv6",
        named![IPV6_ADD_MEMBERSHIP IPV6_DROP_MEMBERSHIP IPV6_MULTICAST_IF
        IPV6_MULTICAST_HOPS IPV6_MULTICAST_LOOP IPV6_RECVTCLASS IPV6_RECVHOPLIMIT IPV6_RECVERR
        IPV6_MTU IPV6_DONTFRAG IPV6_TRANSPARENT IPV6_FREEBIND IPV6_ADDRFORM IPV6_FLOWINFO_SEND],
    ),
    (
        SOL_TCP,
        "TCP",
        named![TCP_INQ TCP_FASTOPEN TCP_FASTOPEN_CONNECT TCP_ULP TCP_MD5SIG TCP_REPAIR
        TCP_THIN_LINEAR_TIMEOUTS TCP_NOTSENT_LOWAT TCP_CC_INFO TCP_SAVE_SYN TCP_SAVED_SYN
        TCP_ZEROCOPY_RECEIVE TCP_WINDOW_CLAMP TCP_LINGER2],
    ),
    (SOL_UDP, "UDP", named![UDP_SEGMENT UDP_GRO UDP_CORK UDP_ENCAP]),
];
const NAMESPACES: Names = named![CLONE_NEWPID CLONE_NEWUSER CLONE_NEWNET CLONE_NEWNS];

fn find(names: Names, number: i32) -> Option<&'static str> {
    names.iter().find(|it| it.0 == number).map(|it| it.1)
}

pub(super) fn family(number: i32) -> String {
    let name = find(FAMILIES, number).map_or_else(|| format!("number {number}"), String::from);
    format!("a socket of the family {name}")
}

/// Internet socket that is neither TCP nor UDP.
pub(super) fn protocol(kind: i32, number: i32) -> String {
    match (kind, find(PROTOCOLS, number)) {
        (libc::SOCK_RAW, _) => "a raw socket".to_owned(),
        (_, Some(name)) => name.to_owned(),
        (libc::SOCK_SEQPACKET, None) if number == 0 => "SCTP".to_owned(),
        _ => format!("an unusual Internet socket (type {kind}, protocol {number})"),
    }
}

pub(super) fn option((level, number): Name) -> String {
    let (_, owner, names) = OPTIONS.into_iter().find(|it| it.0 == level).unwrap_or((0, "no", &[]));
    match find(names, number) {
        Some(name) => format!("the socket option {name}"),
        None => format!("an unusual option of {owner} (number {number})"),
    }
}

/// Request on a socket that is not about its queues or about a device.
pub(super) fn ioctl(request: u32) -> &'static str {
    match request {
        0x8906 | 0x8907 => "the time of the last packet (SIOCGSTAMP)",
        0x890b..=0x890d => "a change of routes",
        _ => "a signal for each event (FIOASYNC, SIOCSPGRP)",
    }
}

/// `clone` with flags that would hide the child or its descriptors from the supervisor.
pub(super) fn clone(flags: i32) -> String {
    match NAMESPACES.iter().find(|it| flags & it.0 != 0) {
        Some((_, name)) => format!("a new namespace ({name})"),
        None if flags & libc::CLONE_UNTRACED != 0 => {
            "a tracer of the program's own threads, as in LeakSanitizer".to_owned()
        }
        None if flags & libc::CLONE_THREAD != 0 => "a thread with its own descriptors".to_owned(),
        None => "a process that shares the descriptors of its parent".to_owned(),
    }
}
