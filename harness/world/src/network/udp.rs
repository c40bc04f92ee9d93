//! Sockets of UDP.

use std::collections::VecDeque;
use std::net::{IpAddr, SocketAddr};

use nix::errno::Errno;

use super::packet::{Body, Packet};
use super::socket::{READABLE, WRITABLE};
use super::{Network, Protocol, SocketId, State};
use crate::ids::HostId;

const PAYLOAD_MAX_V4: usize = 65_507;
const PAYLOAD_MAX_V6: usize = 65_527;
/// Bytes of the receive buffer that Linux needs for a datagram beside its data, roughly.
const OVERHEAD: usize = 768;

#[derive(Clone)]
pub(crate) struct Datagram {
    pub(crate) from: SocketAddr,
    pub(crate) to: SocketAddr,
    pub(crate) data: Vec<u8>,
}

/// Datagrams that wait to be read.
#[derive(Default)]
pub(super) struct Inbox {
    pub(super) datagrams: VecDeque<Datagram>,
    size: usize,
}

impl Network {
    /// Sets the only peer of a UDP socket.
    pub(crate) fn associate(&mut self, id: SocketId, to: SocketAddr) -> Result<(), Errno> {
        self.ensure_port(id).map_err(|_| Errno::EAGAIN)?;
        let (source, to) = self.route(self.socket(id), to)?;
        let socket = self.socket_mut(id);
        socket.local.set_ip(source);
        (socket.peer, socket.state) = (Some(to), State::Established);
        Ok(())
    }

    pub(crate) fn dissociate(&mut self, id: SocketId) {
        self.retire(id);
        let socket = self.socket_mut(id);
        socket.state = State::Closed;
        socket.forget_peer();
        if !socket.holds_port {
            socket.local.set_port(0);
        }
    }

    /// Sends a datagram, by default to the socket's peer. Returns the receiving host.
    pub(crate) fn send_datagram(
        &mut self,
        id: SocketId,
        source: Option<IpAddr>,
        to: Option<SocketAddr>,
        data: &[u8],
    ) -> Result<Option<HostId>, Errno> {
        self.ensure_port(id).map_err(|_| Errno::EAGAIN)?;
        let socket = self.socket(id);
        let host = socket.host;
        if to.is_some_and(|it| it.port() == 0) {
            return Err(Errno::EINVAL);
        }
        let (usual, to) = self.route(socket, to.or(socket.peer).ok_or(Errno::EDESTADDRREQ)?)?;
        let from = SocketAddr::new(source.unwrap_or(usual), socket.local.port());
        let receiver = self.host_at(host, to.ip());
        let owner = receiver.and_then(|receiver| self.host_at(receiver, from.ip()));
        if owner != Some(host) || from.is_ipv4() != to.is_ipv4() {
            return Err(Errno::EINVAL);
        }
        if data.len() > if to.is_ipv4() { PAYLOAD_MAX_V4 } else { PAYLOAD_MAX_V6 } {
            return Err(Errno::EMSGSIZE);
        }
        self.act(id, |socket, effects| {
            socket.report_error()?;
            if socket.shutdown.write {
                return Err(Errno::EPIPE);
            }
            effects.packets.push_back(Packet { host, from, to, body: Body::Udp(data.to_vec()) });
            socket.wake(effects, WRITABLE);
            Ok(receiver)
        })
    }

    pub(crate) fn receive_datagram(
        &mut self,
        id: SocketId,
        is_peek: bool,
    ) -> Result<Datagram, Errno> {
        let socket = self.socket_mut(id);
        socket.report_error()?;
        let Inbox { datagrams, size } = &mut socket.inbox;
        let next = match is_peek {
            true => datagrams.front().cloned(),
            false => datagrams.pop_front().inspect(|it| *size -= it.data.len() + OVERHEAD),
        };
        next.ok_or(Errno::EAGAIN)
    }

    /// Returns whether the port is open. A full buffer drops the datagram without an answer.
    pub(super) fn on_datagram(&mut self, host: HostId, datagram: Datagram) -> bool {
        let Some(id) = self.receiver(host, Protocol::Udp, datagram.from, datagram.to) else {
            return false;
        };
        self.step(id, |socket, effects| {
            if socket.inbox.size <= socket.options.receive_buffer.size {
                socket.inbox.size += datagram.data.len() + OVERHEAD;
                socket.inbox.datagrams.push_back(datagram);
                socket.wake(effects, READABLE);
            }
        });
        true
    }

    pub(super) fn on_port_unreachable(&mut self, host: HostId, from: SocketAddr, to: SocketAddr) {
        let Some(id) = self.receiver(host, Protocol::Udp, from, to) else { return };
        self.step(id, |socket, effects| {
            if socket.peer.is_some() || socket.options.wants_errors() {
                socket.error = Some(Errno::ECONNREFUSED);
                socket.wake(effects, libc::POLLERR);
            }
        });
    }
}
