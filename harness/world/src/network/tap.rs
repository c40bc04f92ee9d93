//! Watchers of the network. They change nothing in it.

mod capture;
mod sends;

pub(crate) use capture::Capture;
pub(crate) use sends::Sends;

use super::Network;
use super::packet::Packet;
use crate::HostId;

#[derive(Default)]
pub(crate) struct Tap {
    pub(crate) capture: Option<Capture>,
    pub(crate) sends: Option<Sends>,
}

impl Network {
    /// Shows the watchers a packet that a socket has produced.
    pub(super) fn tap_departure(&mut self, packet: &Packet) {
        if self.tap.capture.is_none() && self.tap.sends.is_none() {
            return;
        }
        let Some(to) = self.host_at(packet.host, packet.to.ip()) else { return };
        if to != packet.host && self.is_silent(packet.host, packet.to.ip()) {
            return;
        }
        if let Some(capture) = &mut self.tap.capture {
            capture.add(self.effects.now, packet);
        }
        if let Some(sends) = &mut self.tap.sends {
            sends.note_acknowledgement(self.effects.now, packet, to);
        }
    }

    /// Shows them a packet that has reached its host.
    pub(super) fn tap_arrival(&mut self, packet: &Packet, at: HostId) {
        if let Some(sends) = &mut self.tap.sends {
            sends.note_datagram(self.effects.now, packet, at);
        }
    }
}
