//! Spreading of the ring, and the moving of slots to the shards on which it places them.
//!
//! The old shard stops serving a slot, sends its copy until the new one confirms it, and then
//! forgets it. Meanwhile nobody serves the slot, and coordinators repeat their commands.

use tribunal_history::Note;

use super::command::Command;
use super::placement::{Placement, Ring, SlotId};
use super::{Commit, Message, PREPARED_MOVED, SLOT_MOVED, Shard};
use crate::Effects;

impl Commit {
    pub(super) fn learn_ring(&mut self, ring: Ring) {
        if ring.epoch > self.placement.ring.epoch {
            self.placement = Placement::of(ring, &self.config);
        }
    }

    /// Learns the rings of the shards that this node stores, and announces a new one.
    pub(super) fn learn_stored_rings(&mut self) {
        if let Some(ring) = self.storage.newest_ring() {
            self.announces_ring |= ring.epoch > self.placement.ring.epoch;
            self.learn_ring(ring);
        }
    }

    pub(super) fn move_slots(&mut self, out: &mut Effects<Commit>) {
        self.learn_stored_rings();
        let ring = self.placement.ring;
        if std::mem::take(&mut self.announces_ring) {
            for node in self.config.nodes.iter().filter(|node| **node != self.me) {
                out.send(*node, Message::Ring(ring));
            }
        }
        let mut exports = Vec::new();
        for (number, shard) in self.storage.led() {
            let places = shard.slots.keys().map(|slot| (*slot, self.placement.shard(*slot)));
            let slots: Vec<_> = places.filter(|(_, place)| *place != number).collect();
            if !slots.is_empty() {
                exports.push((number, Command::Export { ring, slots }));
            }
        }
        for (shard, command) in exports {
            self.submit(shard, command, out);
        }
        let mut imports = Vec::new();
        for (&slot, (to, content)) in self.storage.led().into_values().flat_map(|it| &it.leaving) {
            if !content.prepared.is_empty() {
                out.note(Note::Mark(PREPARED_MOVED));
            }
            imports.push((*to, Command::Import { slot, content: Box::new(content.clone()) }));
        }
        // These messages wait for the export's write, so two shards never serve one slot.
        for (shard, command) in imports {
            self.submit(shard, command, out);
        }
    }

    pub(super) fn on_imported(&mut self, slot: SlotId, moves: u64, out: &mut Effects<Commit>) {
        let has_sent = |it: &Shard| it.leaving.get(&slot).is_some_and(|it| it.1.moves == moves);
        let sender = self.storage.led().iter().find(|(_, it)| has_sent(it)).map(|it| *it.0);
        if let Some(shard) = sender {
            out.note(Note::Mark(SLOT_MOVED));
            self.submit(shard, Command::Drop { slot, moves }, out);
        }
    }
}
