//! Options of a socket, with Linux's defaults and limits.

use std::collections::BTreeMap;

use libc::{SOL_IP, SOL_IPV6, SOL_SOCKET, SOL_TCP};
use nix::errno::Errno;

use super::socket::READABLE;
use super::{Network, Protocol, Socket, SocketId, State};
use crate::ids::Time;

/// Level and number of an option.
pub(crate) type Name = (i32, i32);

pub(super) const REUSE_ADDRESS: Name = (SOL_SOCKET, libc::SO_REUSEADDR);
pub(super) const REUSE_PORT: Name = (SOL_SOCKET, libc::SO_REUSEPORT);
pub(super) const KEEP_ALIVE: Name = (SOL_SOCKET, libc::SO_KEEPALIVE);
pub(super) const KEEP_IDLE: Name = (SOL_TCP, libc::TCP_KEEPIDLE);
pub(super) const KEEP_INTERVAL: Name = (SOL_TCP, libc::TCP_KEEPINTVL);
pub(super) const KEEP_COUNT: Name = (SOL_TCP, libc::TCP_KEEPCNT);
pub(super) const USER_TIMEOUT: Name = (SOL_TCP, libc::TCP_USER_TIMEOUT);
pub(super) const SYN_COUNT: Name = (SOL_TCP, libc::TCP_SYNCNT);
pub(super) const FREE_BIND: Name = (SOL_IP, libc::IP_FREEBIND);
const LOW_WATER: Name = (SOL_SOCKET, libc::SO_RCVLOWAT);
const V6_ONLY: Name = (SOL_IPV6, libc::IPV6_V6ONLY);
const ERRORS_V4: Name = (SOL_IP, libc::IP_RECVERR);
const ERRORS_V6: Name = (SOL_IPV6, libc::IPV6_RECVERR);

/// Largest buffer that a program can ask for: `wmem_max` and `rmem_max`.
const REQUEST_MAX: usize = 4 << 20;
const SEND_BUFFER_MIN: usize = 4_608;
const RECEIVE_BUFFER_MIN: usize = 2_304;

/// Values that an option accepts.
enum Values {
    Flag,
    Any,
    /// Inclusive range, in which -1 stands for the default.
    Between(i32, i32),
    /// Only 0, because the model lacks the feature.
    Off,
}

/// Default and values of each option that is a stored number.
fn rule(name: Name) -> Option<(i32, Values)> {
    use Values::{Any, Between, Flag, Off};
    Some(match name {
        REUSE_ADDRESS | REUSE_PORT | KEEP_ALIVE | V6_ONLY | ERRORS_V4 | ERRORS_V6 => (0, Flag),
        FREE_BIND | (SOL_IP, libc::IP_PKTINFO) | (SOL_IPV6, libc::IPV6_RECVPKTINFO) => (0, Flag),
        KEEP_IDLE => (7_200, Between(1, 32_767)),
        KEEP_INTERVAL => (75, Between(1, 32_767)),
        KEEP_COUNT => (9, Between(1, 127)),
        SYN_COUNT => (6, Between(1, 127)),
        USER_TIMEOUT => (0, Between(0, i32::MAX)),
        LOW_WATER => (1, Any),
        // These have no effect: they tune speed, or concern routers and multicast.
        (SOL_SOCKET, libc::SO_BROADCAST | libc::SO_OOBINLINE | libc::SO_DONTROUTE)
        | (SOL_TCP, libc::TCP_NODELAY | libc::TCP_CORK)
        | (SOL_IP, libc::IP_BIND_ADDRESS_NO_PORT) => (0, Flag),
        (SOL_TCP, libc::TCP_QUICKACK)
        | (SOL_IP, libc::IP_MULTICAST_LOOP | libc::IP_MULTICAST_ALL)
        | (SOL_IPV6, libc::IPV6_MULTICAST_LOOP | libc::IPV6_MULTICAST_ALL) => (1, Flag),
        (SOL_SOCKET, libc::SO_PRIORITY | libc::SO_MARK)
        | (SOL_TCP, libc::TCP_DEFER_ACCEPT | libc::TCP_FASTOPEN | libc::TCP_NOTSENT_LOWAT)
        | (SOL_IP, libc::IP_TOS) => (0, Any),
        (SOL_IPV6, libc::IPV6_TCLASS) => (0, Between(-1, 255)),
        (SOL_IP, libc::IP_TTL) | (SOL_IPV6, libc::IPV6_UNICAST_HOPS) => (64, Between(-1, 255)),
        (SOL_IP, libc::IP_MULTICAST_TTL) | (SOL_IPV6, libc::IPV6_MULTICAST_HOPS) => {
            (1, Between(-1, 255))
        }
        (SOL_IP, libc::IP_MTU_DISCOVER) | (SOL_IPV6, libc::IPV6_MTU_DISCOVER) => (1, Between(0, 5)),
        (SOL_SOCKET, libc::SO_DEBUG | libc::SO_TIMESTAMP)
        | (SOL_IP, libc::IP_MULTICAST_IF)
        | (SOL_IPV6, libc::IPV6_MULTICAST_IF)
        | (SOL_IP, libc::IP_RECVTOS | libc::IP_RECVTTL)
        | (SOL_IPV6, libc::IPV6_RECVTCLASS | libc::IPV6_RECVHOPLIMIT) => (0, Off),
        _ => return None,
    })
}

/// Capacity of a buffer, in bytes.
#[derive(Clone, Copy)]
pub(super) struct Capacity {
    pub(super) size: usize,
    /// Whether the program has set the size, which then no longer grows.
    is_fixed: bool,
}

impl Capacity {
    fn requested(value: i32, least: usize) -> Capacity {
        let size = 2 * (value.cast_unsigned() as usize).min(REQUEST_MAX);
        Capacity { size: size.max(least), is_fixed: true }
    }

    pub(super) fn grow_to(&mut self, size: usize) {
        if !self.is_fixed {
            self.size = self.size.max(size);
        }
    }
}

/// Settings that an accepted socket inherits from its listener.
#[derive(Clone)]
pub(crate) struct Options {
    numbers: BTreeMap<Name, i32>,
    pub(super) send_buffer: Capacity,
    pub(super) receive_buffer: Capacity,
    pub(crate) send_timeout: Option<Time>,
    pub(crate) receive_timeout: Option<Time>,
    pub(crate) lingers: bool,
    pub(crate) linger_seconds: i32,
}

impl Options {
    pub(super) fn new(protocol: Protocol) -> Options {
        let sizes = if protocol == Protocol::Tcp { [16_384, 131_072] } else { [212_992; 2] };
        let [send_buffer, receive_buffer] = sizes.map(|size| Capacity { size, is_fixed: false });
        Options {
            numbers: BTreeMap::new(),
            send_buffer,
            receive_buffer,
            send_timeout: None,
            receive_timeout: None,
            lingers: false,
            linger_seconds: 0,
        }
    }

    fn stored(&self, name: Name) -> Option<i32> {
        self.numbers.get(&name).copied().or_else(|| Some(rule(name)?.0))
    }

    pub(super) fn number(&self, name: Name) -> i64 {
        self.stored(name).unwrap_or(0).into()
    }

    pub(crate) fn is_on(&self, name: Name) -> bool {
        self.number(name) != 0
    }

    pub(super) fn is_v6_only(&self) -> bool {
        self.is_on(V6_ONLY)
    }

    pub(super) fn set_v6_only(&mut self) {
        self.numbers.insert(V6_ONLY, 1);
    }

    pub(crate) fn wants_errors(&self) -> bool {
        self.is_on(ERRORS_V4) || self.is_on(ERRORS_V6)
    }

    /// Bytes for which a read waits.
    pub(crate) fn low_water(&self) -> usize {
        (self.number(LOW_WATER) as usize).clamp(1, self.receive_buffer.size / 2)
    }
}

impl Socket {
    /// Value of an option that is a number; `None` if the model lacks it.
    pub(crate) fn option(&self, name: Name) -> Option<i32> {
        let is_tcp = self.protocol == Protocol::Tcp;
        Some(match name {
            (SOL_SOCKET, libc::SO_TYPE) if is_tcp => libc::SOCK_STREAM,
            (SOL_SOCKET, libc::SO_TYPE) => libc::SOCK_DGRAM,
            (SOL_SOCKET, libc::SO_PROTOCOL) if is_tcp => libc::IPPROTO_TCP,
            (SOL_SOCKET, libc::SO_PROTOCOL) => libc::IPPROTO_UDP,
            (SOL_SOCKET, libc::SO_DOMAIN) if self.is_v6 => libc::AF_INET6,
            (SOL_SOCKET, libc::SO_DOMAIN) => libc::AF_INET,
            (SOL_SOCKET, libc::SO_ACCEPTCONN) => (self.state == State::Listen).into(),
            (SOL_SOCKET, libc::SO_SNDBUF) => self.options.send_buffer.size as i32,
            (SOL_SOCKET, libc::SO_RCVBUF) => self.options.receive_buffer.size as i32,
            (SOL_SOCKET, libc::SO_SNDLOWAT) => 1,
            (SOL_SOCKET, libc::SO_INCOMING_CPU | libc::SO_INCOMING_NAPI_ID) => 0,
            (SOL_TCP, libc::TCP_MAXSEG) => self.statistics().segment_size as i32,
            _ => return self.options.stored(name),
        })
    }

    fn set_option(&mut self, name: Name, value: i32) -> Result<(), Errno> {
        let options = &mut self.options;
        match name {
            (SOL_SOCKET, libc::SO_SNDBUF | libc::SO_SNDBUFFORCE) => {
                options.send_buffer = Capacity::requested(value, SEND_BUFFER_MIN);
            }
            (SOL_SOCKET, libc::SO_RCVBUF | libc::SO_RCVBUFFORCE) => {
                options.receive_buffer = Capacity::requested(value, RECEIVE_BUFFER_MIN);
            }
            V6_ONLY if self.holds_port => return Err(Errno::EINVAL),
            _ => {
                let value = match rule(name).ok_or(Errno::ENOPROTOOPT)? {
                    (_, Values::Flag) => (value != 0).into(),
                    (_, Values::Off) if value != 0 => return Err(Errno::ENOPROTOOPT),
                    (_, Values::Between(least, most)) if !(least..=most).contains(&value) => {
                        return Err(Errno::EINVAL);
                    }
                    (default, Values::Between(..)) if value == -1 => default,
                    _ if name == LOW_WATER && value == 0 => 1,
                    _ => value,
                };
                options.numbers.insert(name, value);
            }
        }
        Ok(())
    }
}

impl Network {
    /// Sets an option that is a number. `ENOPROTOOPT` means that the model lacks it.
    pub(crate) fn set_option(&mut self, id: SocketId, name: Name, value: i32) -> Result<(), Errno> {
        self.act(id, |socket, effects| {
            socket.set_option(name, value)?;
            if name == LOW_WATER && socket.is_readable() {
                socket.wake(effects, READABLE);
            }
            socket.wake_writers(effects);
            Ok(())
        })
    }

    pub(crate) fn options_mut(&mut self, id: SocketId) -> &mut Options {
        &mut self.socket_mut(id).options
    }
}
