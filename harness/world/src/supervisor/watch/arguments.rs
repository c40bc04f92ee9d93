//! Arguments and results of system calls as text, in the manner of `strace -yy`.

use std::net::{IpAddr, SocketAddr};
use std::os::unix::ffi::OsStrExt;
use std::time::Duration;

use nix::errno::Errno;
use nix::fcntl::OFlag;
use nix::poll::PollFlags;
use nix::sys::signal::Signal;
use nix::unistd::Pid;
use tribunal_cluster::Secrets;

use super::signatures::{Shape, Type, signature};
use crate::layout::data_of;
use crate::network::Protocol;
use crate::payload::StreamMask;
use crate::supervisor::World;
use crate::supervisor::call::Call;
use crate::supervisor::memory::Buffers;

/// Numbers of bytes of a call that are shown, and searched for secrets.
const SHOWN_MAX: usize = 512;
const SEARCHED_MAX: usize = 1 << 20;
/// Number of entries of an array that are shown.
const ENTRIES_MAX: u64 = 8;

pub(super) struct Describer {
    /// Streams by process, descriptor, and whether the program writes.
    mask: StreamMask<(Pid, i32, bool)>,
}

impl Describer {
    pub(super) fn new(secrets: &Secrets) -> Describer {
        Describer { mask: StreamMask::new(secrets.clone()) }
    }

    /// Describes a call that begins. What cannot be read yet, or at all, appears as its address.
    pub(super) fn arguments(&mut self, world: &World, call: &Call) -> Vec<String> {
        let describe = |(index, kind): (usize, &Type)| {
            self.input(world, call, index, *kind).unwrap_or_else(|| hex(call.args[index]))
        };
        signature(call.number).0.iter().enumerate().map(describe).collect()
    }

    fn input(&mut self, world: &World, call: &Call, index: usize, kind: Type) -> Option<String> {
        let (value, int, memory) = (call.args[index], call.int(index), call.memory);
        Some(match kind {
            Type::Int => int.to_string(),
            Type::Long => (value as i64).to_string(),
            Type::Mode => format!("{:04o}", int & 0o7777),
            Type::Fd => self.descriptor(world, call, int),
            Type::Path => self.text(memory.path(value).ok()?.as_os_str().as_bytes()),
            Type::OpenFlags => open_flags(int),
            Type::Signal => name_of_signal(int),
            Type::FutexOperation => match int & libc::FUTEX_CMD_MASK {
                libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET => "FUTEX_WAIT".into(),
                libc::FUTEX_WAKE | libc::FUTEX_WAKE_BITSET => "FUTEX_WAKE".into(),
                _ => return None,
            },
            Type::Named(names) => (*names.get(int as usize)?).to_owned(),
            Type::Timespec => {
                format!("{:?}", Duration::from_nanos(memory.time(value, 1).ok()?.unsigned_abs()))
            }
            Type::Address => {
                let length = (call.int(index + 1) as usize).min(size_of::<libc::sockaddr_un>());
                self.address(world, call, &memory.bytes(value, length).ok()?)?
            }
            Type::Given(shape) => self.data(call, index, shape, None)?,
            Type::Polls => self.polls(world, call)?,
            Type::Hex | Type::Got(_) | Type::Events => return None,
        })
    }

    /// Replaces the arguments that a call has filled.
    pub(super) fn add_outputs(&mut self, call: &Call, result: i64, texts: &mut [String]) {
        let Ok(count) = u64::try_from(result) else { return };
        for (index, kind) in signature(call.number).0.iter().enumerate() {
            let text = match kind {
                Type::Got(shape) => self.data(call, index, *shape, Some(count as usize)),
                Type::Events => array(count, |entry| {
                    let at = call.args[index].wrapping_add(12 * entry);
                    let [data] = call.memory.words(at.wrapping_add(4)).ok()?;
                    Some(format!("{} {}", hex(data), events(call.memory.int(at).ok()? as i16)))
                }),
                _ => None,
            };
            if let Some(text) = text {
                texts[index] = text;
            }
        }
    }

    pub(super) fn result(&self, world: &World, call: &Call, result: i64) -> String {
        match (result, signature(call.number).1) {
            (-516..=-512, _) => "? (interrupted by a signal)".into(),
            (-4095..0, _) => {
                let errno = Errno::from_raw(-result as i32);
                format!("-1 {errno:?} ({})", errno.desc())
            }
            (_, Type::Fd) => self.descriptor(world, call, result as i32),
            (_, Type::Hex) => hex(result as u64),
            _ => result.to_string(),
        }
    }

    fn descriptor(&self, world: &World, call: &Call, fd: i32) -> String {
        match name_of_descriptor(world, call, fd) {
            Some(name) => format!("{fd}<{}>", self.mask.secrets.mask(&name).escape_debug()),
            None if fd == libc::AT_FDCWD => "AT_FDCWD".into(),
            None => fd.to_string(),
        }
    }

    fn text(&self, bytes: &[u8]) -> String {
        quoted(&self.mask.secrets.mask_bytes(bytes, true).0)
    }

    /// Bytes that the program gives, or the `got` bytes that it has got.
    fn data(&mut self, call: &Call, at: usize, shape: Shape, got: Option<usize>) -> Option<String> {
        let (memory, address, size) = (call.memory, call.args[at], call.args[at + 1] as usize);
        let buffers = match shape {
            Shape::Flat => Buffers::one(address, size),
            Shape::Vector => memory.buffers(address, size).ok()?,
            Shape::Message => {
                let [_, _, vectors, count] = memory.words(address).ok()?;
                memory.buffers(vectors, count as usize).ok()?
            }
        };
        let most = if self.mask.secrets.is_empty() { SHOWN_MAX + 1 } else { SEARCHED_MAX };
        let bytes = memory.gather(&buffers, 0, got.unwrap_or(most).min(most)).ok()?;
        Some(quoted(&self.mask.part((call.process, call.int(0), got.is_none()), &bytes)))
    }

    fn address(&self, world: &World, call: &Call, bytes: &[u8]) -> Option<String> {
        let (family, rest) = bytes.split_first_chunk()?;
        let ip = match i32::from(u16::from_ne_bytes(*family)) {
            libc::AF_INET => IpAddr::from(*rest.get(2..)?.first_chunk::<4>()?),
            libc::AF_INET6 => IpAddr::from(*rest.get(6..)?.first_chunk::<16>()?).to_canonical(),
            libc::AF_UNIX => {
                // An abstract name begins with a zero.
                let end = rest.iter().skip(1).position(|it| *it == 0);
                return Some(self.text(end.map_or(rest, |end| &rest[..=end])));
            }
            _ => return None,
        };
        let port = u16::from_be_bytes(*rest.first_chunk()?);
        Some(name_of_address(world, call, SocketAddr::new(ip, port)))
    }

    fn polls(&self, world: &World, call: &Call) -> Option<String> {
        array(call.args[1], |entry| {
            let [word] = call.memory.words(call.args[0].wrapping_add(8 * entry)).ok()?;
            let fd = self.descriptor(world, call, word as i32);
            Some(format!("{fd} {}", events((word >> 32) as i16)))
        })
    }
}

/// Path or connection of a descriptor. Reading the link sends no request to a disk.
pub(super) fn name_of_descriptor(world: &World, call: &Call, fd: i32) -> Option<String> {
    if let Some(socket) = world.socket_of(call, fd).map(|it| world.network.socket(it)) {
        let name = |address| name_of_address(world, call, address);
        let peer = socket.connected_peer().map(|it| format!("->{}", name(it))).unwrap_or_default();
        let protocol = if socket.protocol == Protocol::Tcp { "TCP" } else { "UDP" };
        return Some(format!("{protocol} {}{peer}", name(socket.local)));
    }
    let path = std::fs::read_link(format!("/proc/{}/fd/{fd}", call.thread)).ok()?;
    let text = path.to_string_lossy();
    Some(match path.strip_prefix(data_of(call.host.node()?)) {
        Ok(inner) => format!("{{data}}/{}", inner.display()),
        Err(_) if path.is_absolute() => text.into_owned(),
        // The kernel's numbers of pipes and sockets differ between runs.
        Err(_) => {
            let kind = text.trim_start_matches("anon_inode:").split(':').next()?;
            kind.trim_matches(['[', ']']).to_owned()
        }
    })
}

fn name_of_address(world: &World, call: &Call, address: SocketAddr) -> String {
    let host = world.network.host_at(call.host, address.ip());
    match host.filter(|it| address.ip() == crate::network::address_of(*it)).map(|it| it.node()) {
        Some(Some(node)) => format!("{node}:{}", address.port()),
        Some(None) => format!("clients:{}", address.port()),
        None => address.to_string(),
    }
}

pub(super) fn name_of_signal(number: i32) -> String {
    Signal::try_from(number).map_or_else(|_| number.to_string(), |it| it.to_string())
}

fn hex(value: u64) -> String {
    if value < 10 { value.to_string() } else { format!("{value:#x}") }
}

fn quoted(bytes: &[u8]) -> String {
    let more = if bytes.len() > SHOWN_MAX { "..." } else { "" };
    format!("\"{}\"{more}", bytes[..bytes.len().min(SHOWN_MAX)].escape_ascii())
}

fn array(count: u64, entry: impl Fn(u64) -> Option<String>) -> Option<String> {
    let entries = (0..count.min(ENTRIES_MAX)).map(entry).collect::<Option<Vec<_>>>()?;
    Some(format!("[{}{}]", entries.join(", "), if count > ENTRIES_MAX { ", ..." } else { "" }))
}

fn events(bits: i16) -> String {
    PollFlags::from_bits_truncate(bits).iter_names().map(|it| it.0).collect::<Vec<_>>().join("|")
}

fn open_flags(bits: i32) -> String {
    let access = ["O_RDONLY", "O_WRONLY", "O_RDWR", "O_ACCMODE"][(bits & 3) as usize];
    let others = OFlag::from_bits_truncate(bits & !3).iter_names().map(|it| it.0);
    [access].into_iter().chain(others).collect::<Vec<_>>().join("|")
}
