//! Calls that name sockets, and begin or end connections.

use nix::errno::Errno;

use super::address::{self, RawAddress};
use super::{DESCRIPTOR_FLAGS, DONE};
use crate::network::{Protocol, Shutdown, SocketId};
use crate::supervisor::World;
use crate::supervisor::call::{Call, Handled, Outcome};

impl World {
    pub(super) fn socket_bind(&mut self, call: &Call, id: SocketId) -> Handled {
        let raw = RawAddress::read(call, call.args[1], call.int(2))?;
        self.network.bind(id, raw.parse(self.network.socket(id).is_v6)?).and(DONE)
    }

    pub(super) fn socket_connect(&mut self, call: &Call, id: SocketId) -> Handled {
        if call.is_first {
            match self.begin_connect(call, id) {
                Err(Errno::EINPROGRESS | Errno::EALREADY)
                    if self.is_blocking(call, call.int(0)) => {}
                result => return result.and(DONE),
            }
        }
        match self.network.finish_connect(id) {
            Err(Errno::EALREADY) => match self.await_socket(call, id, libc::POLLOUT, 0) {
                Err(Errno::EAGAIN) => Err(Errno::EINPROGRESS),
                waited => waited,
            },
            result => result.and(DONE),
        }
    }

    fn begin_connect(&mut self, call: &Call, id: SocketId) -> Result<(), Errno> {
        let raw = RawAddress::read(call, call.args[1], call.int(2))?;
        let socket = self.network.socket(id);
        if raw.is_unspecified() {
            match socket.protocol {
                Protocol::Tcp => self.network.disconnect(id),
                Protocol::Udp => self.network.dissociate(id),
            }
            return Ok(());
        }
        let to = raw.parse_peer(socket)?;
        let result = match socket.protocol {
            Protocol::Tcp => self.network.connect(id, to),
            Protocol::Udp => self.network.associate(id, to),
        };
        result.inspect_err(|error| self.note_unreachable(call, to, *error))
    }

    pub(super) fn socket_accept(&mut self, call: &Call, id: SocketId, flags: i32) -> Handled {
        if flags & !DESCRIPTOR_FLAGS != 0 {
            return Err(Errno::EINVAL);
        }
        let (accepted, peer) = match self.network.accept(id) {
            Err(Errno::EAGAIN) => return self.await_socket(call, id, libc::POLLIN, 0),
            result => result?,
        };
        if call.args[1] != 0 {
            let peer = address::encode(peer, self.network.socket(id).is_v6);
            address::write(call, call.args[1], call.args[2], &peer)
                .inspect_err(|_| self.network.close(self.now, accepted))?;
        }
        self.after_accept(call, self.network.host_at(call.host, peer.ip()));
        Ok(Outcome::Return(self.open_socket(call, accepted, flags)?.into()))
    }

    pub(super) fn socket_shutdown(&mut self, call: &Call, id: SocketId) -> Handled {
        let how = match call.int(1) {
            libc::SHUT_RD => Shutdown { read: true, write: false },
            libc::SHUT_WR => Shutdown { read: false, write: true },
            libc::SHUT_RDWR => Shutdown::BOTH,
            _ => return Err(Errno::EINVAL),
        };
        self.network.shutdown(id, how).and(DONE)
    }

    pub(super) fn socket_name(&self, call: &Call, id: SocketId) -> Handled {
        let socket = self.network.socket(id);
        let name = match call.number {
            libc::SYS_getsockname => socket.local,
            _ => socket.connected_peer().filter(|it| it.port() != 0).ok_or(Errno::ENOTCONN)?,
        };
        let name = address::encode(name, socket.is_v6);
        address::write(call, call.args[1], call.args[2], &name).and(DONE)
    }
}
