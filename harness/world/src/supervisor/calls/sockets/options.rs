//! `getsockopt` and `setsockopt`. The model has the options that are plain numbers.

use std::mem::offset_of;

use libc::{SOL_IP, SOL_IPV6, SOL_SOCKET, SOL_TCP, SOL_UDP, tcp_info};
use nix::errno::Errno;

use super::{DONE, field};
use crate::ending::GapKind;
use crate::ids::{MICROSECOND, MILLISECOND, SECOND, Time};
use crate::network::{Name, Protocol, Socket, SocketId};
use crate::supervisor::World;
use crate::supervisor::call::{Call, Handled};
use crate::supervisor::refusals::Refusal;

const LINGER: Name = (SOL_SOCKET, libc::SO_LINGER);
const SEND_TIMEOUT: Name = (SOL_SOCKET, libc::SO_SNDTIMEO);
const RECEIVE_TIMEOUT: Name = (SOL_SOCKET, libc::SO_RCVTIMEO);
const CONGESTION: Name = (SOL_TCP, libc::TCP_CONGESTION);

/// Option for which gRPC asks on every connection.
const ROUTINE: Name = (SOL_TCP, libc::TCP_INQ);
/// Other options that older kernels lack too, so that programs expect a refusal.
const OPTIONAL: &[Name] = &[
    (SOL_SOCKET, libc::SO_ZEROCOPY),
    (SOL_SOCKET, libc::SO_BUSY_POLL),
    (SOL_TCP, libc::TCP_FASTOPEN_CONNECT),
    (SOL_TCP, libc::TCP_ULP),
    (SOL_UDP, libc::UDP_SEGMENT),
    (SOL_UDP, libc::UDP_GRO),
];

/// Size of the largest value that a program can set.
const VALUE_MAX: usize = size_of::<libc::timeval>();
/// Size of `tcp_info` up to `tcpi_total_retrans`, which every kernel has.
const INFO_SIZE: usize = 104;
const CONGESTION_WINDOW: i64 = 10;

impl World {
    pub(super) fn get_socket_option(&mut self, call: &Call, id: SocketId) -> Handled {
        let (name, socket) = ((call.int(1), call.int(2)), self.network.socket(id));
        if !has_level(socket, name) {
            return Err(if socket.is_v6 { Errno::ENOPROTOOPT } else { Errno::EOPNOTSUPP });
        }
        let room = usize::try_from(call.memory.int(call.args[4])?).map_err(|_| Errno::EINVAL)?;
        let mut value = match name {
            (SOL_SOCKET, libc::SO_ERROR) => {
                ints(&[self.network.take_error(id).map_or(0, |error| error as i32)])
            }
            LINGER => ints(&[socket.options.lingers.into(), socket.options.linger_seconds]),
            SEND_TIMEOUT => encode_timeout(socket.options.send_timeout),
            RECEIVE_TIMEOUT => encode_timeout(socket.options.receive_timeout),
            (SOL_SOCKET, libc::SO_PEERCRED) => ints(&[0, -1, -1]),
            (SOL_SOCKET, libc::SO_BINDTODEVICE) | (SOL_IP, libc::IP_OPTIONS) => Vec::new(),
            CONGESTION => format!("{:\0<16}", "cubic").into_bytes(),
            (SOL_TCP, libc::TCP_INFO) => encode_info(socket, self.now),
            _ => ints(&[socket.option(name).ok_or_else(|| self.lack_option(call, name))?]),
        };
        value.truncate(room);
        call.memory.write_bytes(call.args[3], &value)?;
        call.memory.write_int(call.args[4], value.len() as i32).and(DONE)
    }

    pub(super) fn set_socket_option(&mut self, call: &Call, id: SocketId) -> Handled {
        let name = (call.int(1), call.int(2));
        let length = usize::try_from(call.int(4)).map_err(|_| Errno::EINVAL)?;
        if !has_level(self.network.socket(id), name) {
            return Err(Errno::ENOPROTOOPT);
        }
        let value = call.memory.bytes(call.args[3], length.min(VALUE_MAX))?;
        let int = |at| field(&value, at).map(i32::from_ne_bytes);
        let options = self.network.options_mut(id);
        match name {
            LINGER => match (int(0)?, int(4)?) {
                (0, _) => options.lingers = false,
                (_, seconds) => (options.lingers, options.linger_seconds) = (true, seconds),
            },
            SEND_TIMEOUT => options.send_timeout = parse_timeout(&value)?,
            RECEIVE_TIMEOUT => options.receive_timeout = parse_timeout(&value)?,
            CONGESTION => {}
            (SOL_SOCKET, libc::SO_BINDTODEVICE) => return Err(self.lack_option(call, name)),
            (level, _) => {
                let number = match int(0) {
                    Err(_) if level == SOL_IP => value.first().map_or(0, |byte| (*byte).into()),
                    number => number?,
                };
                match self.network.set_option(id, name, number) {
                    Err(Errno::ENOPROTOOPT) => return Err(self.lack_option(call, name)),
                    result => result?,
                }
            }
        }
        DONE
    }

    fn lack_option(&mut self, call: &Call, name: Name) -> Errno {
        let what = super::gap_names::option(name);
        match name {
            ROUTINE => self.note_refusal(call.host, Refusal::Routine, what),
            _ if OPTIONAL.contains(&name) => self.note_refusal(call.host, Refusal::Final, what),
            _ => self.gap(call.host, GapKind::Inexact, what),
        }
        Errno::ENOPROTOOPT
    }
}

fn has_level(socket: &Socket, (level, _): Name) -> bool {
    match level {
        SOL_SOCKET | SOL_IP => true,
        SOL_IPV6 => socket.is_v6,
        SOL_TCP => socket.protocol == Protocol::Tcp,
        SOL_UDP => socket.protocol == Protocol::Udp,
        _ => false,
    }
}

fn ints(values: &[i32]) -> Vec<u8> {
    values.iter().flat_map(|it| it.to_ne_bytes()).collect()
}

fn parse_timeout(value: &[u8]) -> Result<Option<Time>, Errno> {
    let [seconds, micros] = [field(value, 0)?, field(value, 8)?].map(i64::from_ne_bytes);
    if !(0..SECOND / MICROSECOND).contains(&micros) {
        return Err(Errno::EDOM);
    }
    let timeout = seconds.clamp(-1, i32::MAX.into()) * SECOND + micros * MICROSECOND;
    Ok((timeout != 0).then_some(timeout.max(0)))
}

fn encode_timeout(timeout: Option<Time>) -> Vec<u8> {
    let timeout = timeout.unwrap_or(0);
    [timeout / SECOND, timeout % SECOND / MICROSECOND].map(i64::to_ne_bytes).concat()
}

fn encode_info(socket: &Socket, now: Time) -> Vec<u8> {
    let figures = socket.statistics();
    let in_flight = (figures.unacknowledged - figures.unsent).div_ceil(figures.segment_size);
    let mut info = vec![0; INFO_SIZE];
    info[offset_of!(tcp_info, tcpi_state)] = socket.state as u8;
    info[offset_of!(tcp_info, tcpi_retransmits)] = figures.retries as u8;
    info[offset_of!(tcp_info, tcpi_backoff)] = figures.retries as u8;
    for (at, value) in [
        (offset_of!(tcp_info, tcpi_rto), figures.timeout / MICROSECOND),
        (offset_of!(tcp_info, tcpi_snd_mss), figures.segment_size as i64),
        (offset_of!(tcp_info, tcpi_rcv_mss), figures.segment_size as i64),
        (offset_of!(tcp_info, tcpi_unacked), in_flight as i64),
        (offset_of!(tcp_info, tcpi_last_ack_recv), (now - figures.heard_at) / MILLISECOND),
        (offset_of!(tcp_info, tcpi_rtt), figures.round_trip / MICROSECOND),
        (offset_of!(tcp_info, tcpi_snd_cwnd), CONGESTION_WINDOW),
    ] {
        info[at..][..size_of::<u32>()].copy_from_slice(&(value as u32).to_ne_bytes());
    }
    info
}
