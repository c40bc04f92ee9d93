//! Slot of each key, and shard of each slot.
//!
//! The ring only says where slots should be. A slot is served by the one shard that has it, so a
//! node with an old ring gets no answer instead of a wrong one.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tribunal_history::Value;

use crate::digest::chain;
use crate::{Config, HashRing};

/// Number of slots.
pub(super) const SLOTS: u8 = 64;

/// Number of a slot, below [`SLOTS`].
pub(super) type SlotId = u8;

/// Shard that decides on changes of the ring, also while it is no member.
pub(super) const RING_SHARD: u16 = 0;

/// Members of the hash ring. Every message contains the sender's, so a newer one spreads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Ring {
    /// Number of changes so far.
    pub(super) epoch: u64,
    /// One bit for each shard; never 0.
    pub(super) members: u16,
}

/// Ring, and the shard on which it places each slot.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Placement {
    pub(super) ring: Ring,
    shards: Arc<[u16]>,
}

/// Number of shards, including those that are not on the ring.
pub(super) fn shard_count(config: &Config) -> u16 {
    if config.commit.is_replicated { config.groups.max(1) } else { config.nodes.len() as u16 }
}

pub(super) fn slot_of(key: &Value) -> SlotId {
    // The high bits of the digest are the most even.
    (chain(0, 0, key) / (u64::MAX / u64::from(SLOTS) + 1)) as SlotId
}

impl Ring {
    /// Ring of a new cluster, with all shards.
    pub(super) fn first(config: &Config) -> Ring {
        Ring { epoch: 0, members: ((1_u32 << shard_count(config).min(16)) - 1) as u16 }
    }

    pub(super) fn shards(self) -> impl Iterator<Item = u16> {
        (0..16).filter(move |shard| self.members >> shard & 1 == 1)
    }

    /// Ring after a shard has joined or left. The last member cannot leave.
    pub(super) fn changed(self, shard: u16, joins: bool) -> Ring {
        let bit = 1_u16.checked_shl(shard.into()).unwrap_or(0);
        match if joins { self.members | bit } else { self.members & !bit } {
            members if members == 0 || members == self.members => self,
            members => Ring { epoch: self.epoch + 1, members },
        }
    }
}

impl Placement {
    pub(super) fn of(ring: Ring, config: &Config) -> Placement {
        let points = HashRing::new(ring.shards(), config.commit.virtual_nodes);
        let width = u64::MAX / u64::from(SLOTS);
        let shard = |slot| points.owner(u64::from(slot) * width).unwrap_or(RING_SHARD);
        Placement { ring, shards: (0..SLOTS).map(shard).collect() }
    }

    pub(super) fn shard(&self, slot: SlotId) -> u16 {
        self.shards[usize::from(slot % SLOTS)]
    }

    pub(super) fn slots(&self, shard: u16) -> impl Iterator<Item = SlotId> {
        (0..SLOTS).filter(move |slot| self.shard(*slot) == shard)
    }
}
