//! Combined effect of all active faults on one link.

use serde::{Deserialize, Serialize};
use tribunal_history::{LinkFault, LinkHeal, PacketFault};

/// Combined effect of all active faults on one link. The default is a link without faults.
///
/// [`LinkState::merge`] is commutative, associative and idempotent, so the order of faults does not
/// matter: an effect is in force while any active fault has it, a hold that resets at its heal
/// overrides one that delivers, and each packet effect takes its stronger value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LinkState {
    /// Set while bytes are held back; decides whether the heal delivers them or resets the
    /// connections.
    pub hold: Option<LinkHeal>,
    /// An open connection is reset when data would pass on it, and a new connection is reset at
    /// once. Overrides `hold`.
    pub reset: bool,
    /// New connections are refused.
    pub refuse: bool,
    /// A node's reply to a request is discarded, and the connection is reset.
    pub lose_reply: bool,
    /// Delay, loss and other effects on packets.
    pub packet: PacketFault,
}

impl LinkState {
    /// Link state that `fault` alone causes.
    pub const fn under(fault: LinkFault) -> LinkState {
        let mut state = LinkState {
            hold: None,
            reset: false,
            refuse: false,
            lose_reply: false,
            packet: PacketFault::CLEAR,
        };
        match fault {
            LinkFault::Hold { at_heal } => state.hold = Some(at_heal),
            LinkFault::Reset => state.reset = true,
            LinkFault::Refuse => state.refuse = true,
            LinkFault::Packet(packet) => state.packet = packet,
            LinkFault::LoseReply => state.lose_reply = true,
        }
        state
    }

    /// Link state that the faults of `self` and `other` cause together.
    #[must_use]
    pub fn merge(self, other: LinkState) -> LinkState {
        LinkState {
            hold: self.hold.max(other.hold),
            reset: self.reset || other.reset,
            refuse: self.refuse || other.refuse,
            lose_reply: self.lose_reply || other.lose_reply,
            packet: self.packet.merge(other.packet),
        }
    }

    /// Whether the link has no fault.
    pub fn is_clear(self) -> bool {
        self == LinkState::default()
    }

    /// Whether messages are stopped until a heal.
    pub const fn is_cut(self) -> bool {
        self.hold.is_some() || self.reset
    }
}
