//! End of connections: `shutdown`, `close`, FINs and resets.

use nix::errno::Errno;

use super::{Attempt, Sender, Tcp, Timers};
use crate::ids::{SECOND, Time};
use crate::network::packet::Kind;
use crate::network::socket::CHANGED;
use crate::network::{Effects, Network, Protocol, Shutdown, Socket, SocketId, State};

/// Time that a closed socket stays in `TimeWait` or `FinWait2`.
const AFTERLIFE: Time = 60 * SECOND;

impl Network {
    /// Ends directions of a socket of either protocol.
    pub(crate) fn shutdown(&mut self, id: SocketId, how: Shutdown) -> Result<(), Errno> {
        let socket = self.socket_mut(id);
        let state = socket.state;
        if socket.tcp.attempt == Attempt::Pending {
            let has_failed = state == State::Closed;
            socket.tcp.attempt = if has_failed { Attempt::Abandoned } else { Attempt::Succeeded };
        }
        match state {
            State::Listen if !how.read => {}
            State::Listen | State::SynSent => self.disconnect(id),
            _ => self.act(id, |socket, effects| {
                socket.shutdown.read |= how.read;
                socket.shutdown.write |= how.write;
                if how.write && socket.protocol == Protocol::Tcp {
                    socket.send_fin(effects);
                }
            }),
        }
        self.effects.changes.push((id, CHANGED));
        if state == State::Closed { Err(Errno::ENOTCONN) } else { Ok(()) }
    }

    /// Makes a TCP socket ready for another `connect` or `listen`.
    pub(crate) fn disconnect(&mut self, id: SocketId) {
        self.stop_listening(id);
        self.act(id, |socket, effects| {
            if !matches!(socket.state, State::Closed | State::Listen) {
                socket.abort(effects, Errno::ECONNRESET);
            }
            (socket.state, socket.shutdown) = (State::Closed, Shutdown::default());
            socket.tcp = Tcp::default();
            socket.forget_peer();
            socket.wake(effects, libc::POLLERR);
        });
    }

    /// Resets the connections that nobody has accepted, if the socket listens.
    pub(in crate::network) fn stop_listening(&mut self, id: SocketId) {
        self.set_listening(id, false);
        for waiting in std::mem::take(&mut self.socket_mut(id).tcp.accepted) {
            self.step(waiting, |socket, effects| {
                socket.is_orphan = true;
                socket.abort(effects, Errno::ECONNRESET);
            });
        }
    }

    /// Closes the program's socket. Another one keeps the port, and answers repeated FINs.
    pub(in crate::network) fn leave_time_wait_to_orphan(&mut self, id: SocketId) {
        let socket = self.socket(id);
        let (local, peer) = (socket.local, socket.peer);
        let Tcp { connection, is_dialler, .. } = socket.tcp;
        let receiver = socket.tcp.receiver.without_data();
        self.step(id, |socket, effects| socket.finish(effects, None));
        if let Some(orphan) = peer.and_then(|peer| self.open_orphan(id, local, peer)) {
            self.step(orphan, |socket, effects| {
                socket.tcp = Tcp { connection, is_dialler, receiver, ..Tcp::default() };
                socket.enter(effects, State::TimeWait);
            });
        }
    }
}

impl Socket {
    pub(in crate::network) fn close(&mut self, effects: &mut Effects) {
        (self.is_orphan, self.shutdown) = (true, Shutdown::BOTH);
        let is_abrupt = self.options.lingers && self.options.linger_seconds == 0;
        match self.state {
            _ if self.protocol == Protocol::Udp => self.finish(effects, None),
            State::Closed | State::Listen | State::SynSent => self.finish(effects, None),
            _ if is_abrupt || self.unread() > 0 => self.abort(effects, Errno::ECONNRESET),
            State::FinWait2 => self.enter(effects, State::FinWait2),
            _ => self.send_fin(effects),
        }
    }

    pub(super) fn send_fin(&mut self, effects: &mut Effects) {
        self.state = match self.state {
            State::Established => State::FinWait1,
            State::CloseWait => State::LastAck,
            _ => return,
        };
        self.tcp.sender.end_stream();
        self.transmit(effects);
    }

    pub(super) fn on_fin(&mut self, effects: &mut Effects) {
        self.shutdown.read = true;
        match self.state {
            State::Established => self.enter(effects, State::CloseWait),
            State::FinWait1 => self.enter(effects, State::Closing),
            State::FinWait2 => self.enter(effects, State::TimeWait),
            _ => {}
        }
    }

    pub(super) fn on_fin_acknowledged(&mut self, effects: &mut Effects) {
        match self.state {
            State::FinWait1 => self.enter(effects, State::FinWait2),
            State::Closing => self.enter(effects, State::TimeWait),
            State::LastAck => self.finish(effects, None),
            _ => {}
        }
    }

    fn enter(&mut self, effects: &mut Effects, state: State) {
        self.state = state;
        if self.is_orphan && matches!(state, State::FinWait2 | State::TimeWait) {
            self.tcp.timers.end_at = Some(effects.now + AFTERLIFE);
            self.tcp.receiver = self.tcp.receiver.without_data();
        }
        self.wake(effects, CHANGED);
    }

    /// Ends the connection, and tells the peer.
    pub(in crate::network) fn abort(&mut self, effects: &mut Effects, error: Errno) {
        if !matches!(self.state, State::Closed | State::SynSent) {
            self.signal(effects, Kind::Reset, None);
        }
        self.finish(effects, Some(error));
    }

    /// Ends the connection without a packet. Data that has arrived stays readable.
    pub(in crate::network) fn finish(&mut self, effects: &mut Effects, error: Option<Errno>) {
        (self.state, self.shutdown) = (State::Closed, Shutdown::BOTH);
        self.error = error.or(self.error);
        (self.tcp.sender, self.tcp.timers) = (Sender::default(), Timers::default());
        self.wake(effects, CHANGED);
    }
}
