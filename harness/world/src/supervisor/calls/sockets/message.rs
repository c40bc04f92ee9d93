//! Arguments of all calls that send or receive, in one form, and control messages.

use std::mem::offset_of;
use std::net::IpAddr;

use libc::{cmsghdr, mmsghdr, msghdr};
use nix::errno::Errno;
use tribunal_namespace::isolating::ETHERNET;

use super::address::{self, RawAddress};
use super::field;
use crate::network::{Datagram, Name, Socket, is_loopback};
use crate::supervisor::call::Call;
use crate::supervisor::calls::reads::{buffers_of, flags_of};
use crate::supervisor::memory::Buffers;

/// Maximum number of buffers in a message, and of messages in a call.
pub(super) const VECTOR_MAX: usize = libc::UIO_MAXIOV as usize;
/// Linux's default `optmem_max`.
const CONTROL_MAX: usize = 128 << 10;
const CONTROL_HEADER: usize = size_of::<cmsghdr>();
const INFO_V4: Name = (libc::SOL_IP, libc::IP_PKTINFO);
const INFO_V6: Name = (libc::SOL_IPV6, libc::IPV6_PKTINFO);
/// Index of the loopback device.
const LOOPBACK: u32 = 1;

pub(super) struct Message {
    pub(super) buffers: Buffers,
    pub(super) flags: i32,
    /// Place of the peer's address, or 0.
    name_at: u64,
    form: Form,
}

enum Form {
    /// `read`, `write` and their vector forms.
    File,
    /// `sendto` and `recvfrom`.
    Arguments,
    /// Calls with a `msghdr`.
    Header { at: u64, name_length: i32, control_at: u64, control_length: usize },
}

impl Message {
    pub(super) fn of(call: &Call) -> Result<Message, Errno> {
        let (flags, name_at, form) = match (call.number, flags_of(call)) {
            (_, None) => (0, 0, Form::File),
            (libc::SYS_recvfrom | libc::SYS_sendto, Some(flags)) => {
                (flags, call.args[4], Form::Arguments)
            }
            (_, Some(flags)) => return Message::at(call, call.args[1], flags),
        };
        Ok(Message { buffers: buffers_of(call)?, flags, name_at, form })
    }

    /// One of the messages of `sendmmsg` or `recvmmsg`.
    pub(super) fn of_many(call: &Call, index: usize) -> Result<Message, Errno> {
        Message::at(call, place_in_many(call, index, 0), call.int(3))
    }

    fn at(call: &Call, at: u64, flags: i32) -> Result<Message, Errno> {
        let [name_at, name_length, vector, count, control_at, control_length] =
            call.memory.words(at)?;
        if count > VECTOR_MAX as u64 {
            return Err(Errno::EMSGSIZE);
        }
        let (name_length, control_length) = (name_length as i32, control_length as usize);
        let form = Form::Header { at, name_length, control_at, control_length };
        Ok(Message { buffers: call.memory.buffers(vector, count as usize)?, flags, name_at, form })
    }

    pub(super) fn has(&self, flag: i32) -> bool {
        self.flags & flag != 0
    }

    /// Whether Linux answers with 0 before it looks at the socket.
    pub(super) fn is_void(&self, call: &Call) -> bool {
        matches!(self.form, Form::File) && call.number != libc::SYS_write && self.buffers.len() == 0
    }

    pub(super) fn destination(&self, call: &Call) -> Result<Option<RawAddress>, Errno> {
        let length = match self.form {
            _ if self.name_at == 0 => return Ok(None),
            Form::Header { name_length: 0, .. } => return Ok(None),
            Form::Header { name_length, .. } => name_length,
            _ => call.int(5),
        };
        RawAddress::read(call, self.name_at, length).map(Some)
    }

    /// Source that the control messages ask for; `EOPNOTSUPP` if they ask for more than the model
    /// has.
    pub(super) fn source(&self, call: &Call) -> Result<Option<IpAddr>, Errno> {
        let Form::Header { control_at, control_length: length @ 1.., .. } = self.form else {
            return Ok(None);
        };
        if length > CONTROL_MAX {
            return Err(Errno::ENOBUFS);
        }
        let control = call.memory.bytes(control_at, length)?;
        let (mut rest, mut source) = (&control[..], None);
        while rest.len() >= CONTROL_HEADER {
            let length = usize::from_ne_bytes(field(rest, 0)?);
            let data = rest.get(CONTROL_HEADER..length).ok_or(Errno::EINVAL)?;
            let int = |at| field(rest, at).map(i32::from_ne_bytes);
            match (int(offset_of!(cmsghdr, cmsg_level))?, int(offset_of!(cmsghdr, cmsg_type))?) {
                INFO_V4 => source = Some(IpAddr::from(field::<4>(data, 4)?)),
                INFO_V6 => source = Some(IpAddr::from(field::<16>(data, 0)?).to_canonical()),
                // Only routers read these.
                (libc::SOL_IP, libc::IP_TOS | libc::IP_TTL)
                | (libc::SOL_IPV6, libc::IPV6_TCLASS | libc::IPV6_HOPLIMIT) => {}
                _ => return Err(Errno::EOPNOTSUPP),
            }
            rest = rest.get(length.next_multiple_of(size_of::<usize>())..).unwrap_or_default();
        }
        Ok(source.filter(|it| !it.is_unspecified()))
    }

    /// Writes sender, control messages and flags of a datagram, or their absence on a stream.
    pub(super) fn describe(
        &self,
        call: &Call,
        socket: &Socket,
        datagram: Option<&Datagram>,
    ) -> Result<(), Errno> {
        if self.name_at != 0 {
            let length_at = match self.form {
                Form::Header { at, .. } => at + offset_of!(msghdr, msg_namelen) as u64,
                _ => call.args[5],
            };
            let name = datagram.map(|it| address::encode(it.from, socket.is_v6));
            address::write(call, self.name_at, length_at, &name.unwrap_or_default())?;
        }
        let Form::Header { at, control_at, control_length, .. } = self.form else { return Ok(()) };
        let (mut control, mut flags) = (Vec::new(), self.flags & libc::MSG_CMSG_CLOEXEC);
        if datagram.is_some_and(|it| it.data.len() > self.buffers.len()) {
            flags |= libc::MSG_TRUNC;
        }
        for ((level, kind), data) in datagram.iter().flat_map(|it| packet_info(socket, it.to.ip()))
        {
            let (whole, room) = (CONTROL_HEADER + data.len(), control_length - control.len());
            if room < whole {
                flags |= libc::MSG_CTRUNC;
            }
            if room >= CONTROL_HEADER {
                control.extend(whole.min(room).to_ne_bytes());
                control.extend([level, kind].into_iter().flat_map(i32::to_ne_bytes).chain(data));
                let padded = control.len().next_multiple_of(size_of::<usize>());
                control.resize(padded.min(control_length), 0);
            }
        }
        call.memory.write_bytes(control_at, &control)?;
        // The flags follow the length.
        let tail = [&control.len().to_ne_bytes()[..], &flags.to_ne_bytes()].concat();
        call.memory.write_bytes(at + offset_of!(msghdr, msg_controllen) as u64, &tail)
    }
}

/// Control messages with a datagram's destination, as far as the socket has asked for them.
fn packet_info(socket: &Socket, to: IpAddr) -> Vec<(Name, Vec<u8>)> {
    let mut messages = Vec::new();
    let device = if is_loopback(to) { LOOPBACK } else { ETHERNET }.to_ne_bytes();
    if socket.options.is_on((libc::SOL_IPV6, libc::IPV6_RECVPKTINFO)) {
        messages.push((INFO_V6, [&address::as_v6(to).octets()[..], &device].concat()));
    }
    if let IpAddr::V4(to) = to
        && socket.options.is_on(INFO_V4)
    {
        messages.push((INFO_V4, [device, to.octets(), to.octets()].concat()));
    }
    messages
}

fn place_in_many(call: &Call, index: usize, offset: usize) -> u64 {
    call.args[1].wrapping_add((index * size_of::<mmsghdr>() + offset) as u64)
}

/// Reports the bytes that `sendmmsg` or `recvmmsg` has transferred for one message.
pub(super) fn write_length(call: &Call, index: usize, length: usize) -> Result<(), Errno> {
    call.memory.write_int(place_in_many(call, index, offset_of!(mmsghdr, msg_len)), length as i32)
}
