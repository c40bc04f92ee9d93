//! A shard: the state machine that has some of the slots.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::bugs::Planted;
use super::command::{Action, Applied, Command, Reply};
use super::placement::{Placement, Ring, SlotId};
use super::slot::Slot;
use crate::Config;

/// State of one shard. Deterministic: equal commands give equal states and replies.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Shard {
    /// Newest ring that this shard has made, or has exported slots for.
    pub(super) ring: Ring,
    pub(super) slots: BTreeMap<SlotId, Slot>,
    /// Slots that are no longer served, each with the shard that has yet to confirm its copy.
    pub(super) leaving: BTreeMap<SlotId, (u16, Slot)>,
    /// Number of the last move of each slot that came or left. Copies up to it are old.
    moves: BTreeMap<SlotId, u64>,
    /// Maximum number of sessions in a slot.
    sessions_max: u32,
    planted: Planted,
}

impl Shard {
    /// Creates the shard with this number in a new cluster.
    pub(crate) fn new(config: &Config, number: u16) -> Shard {
        let placement = Placement::of(Ring::first(config), config);
        Shard {
            ring: placement.ring,
            slots: placement.slots(number).map(|slot| (slot, Slot::default())).collect(),
            leaving: BTreeMap::new(),
            moves: BTreeMap::new(),
            sessions_max: config.sessions,
            planted: Planted::of(&config.bugs),
        }
    }

    pub(crate) fn apply(&mut self, command: &Command) -> Applied {
        let (planted, sessions_max) = (self.planted, self.sessions_max);
        match *command {
            Command::Prepare { slot, id, ref participants, ref steps } => {
                self.in_slot(slot, |content| {
                    let vote = content.prepare((id, participants), steps, planted);
                    Reply::Vote { slot, id, vote }.into()
                })
            }
            Command::Act { slot, id, action } => self.in_slot(slot, |content| {
                let (standing, ended) = content.act(id, action, planted);
                // With presumed abort nobody waits for these.
                let is_awaited =
                    !matches!(action, Action::Abort | Action::Forget | Action::Overdue);
                let reply = is_awaited.then_some(Reply::Acted { slot, id, action, standing });
                Applied { reply, ended: ended.map(|commits| (id, commits)) }
            }),
            Command::OpenSession { slot, id } => self.in_slot(slot, |content| {
                Reply::Session { id, session: content.open_session(slot, sessions_max) }.into()
            }),
            Command::ChangeRing { id, shard, joins } => {
                self.ring = self.ring.changed(shard, joins);
                Reply::Ring { id, ring: self.ring }.into()
            }
            Command::Export { ring, ref slots } => {
                self.export(ring, slots);
                Applied::default()
            }
            Command::Import { slot, ref content } => {
                self.import(slot, content);
                Reply::Imported { slot, moves: content.moves }.into()
            }
            Command::Drop { slot, moves } => {
                self.leaving.retain(|it, (_, content)| (*it, content.moves) != (slot, moves));
                Applied::default()
            }
            Command::Restarted => {
                self.restarted();
                Applied::default()
            }
            Command::Ping => Reply::Pong.into(),
        }
    }

    fn in_slot(&mut self, slot: SlotId, apply: impl FnOnce(&mut Slot) -> Applied) -> Applied {
        if self.planted.ring_first && !self.moves.contains_key(&slot) {
            self.slots.entry(slot).or_default();
        }
        let copied = self.leaving.get_mut(&slot).filter(|_| self.planted.copy_first);
        let served = self.slots.get_mut(&slot).or(copied.map(|(_, content)| content));
        served.map_or_else(|| Reply::NotHere.into(), apply)
    }

    fn export(&mut self, ring: Ring, slots: &[(SlotId, u16)]) {
        if ring.epoch < self.ring.epoch {
            return;
        }
        self.ring = ring;
        for &(slot, to) in slots {
            let Some(mut content) = self.slots.remove(&slot) else { continue };
            content.moves += 1;
            if self.planted.drops_prepared {
                content.prepared.clear();
            }
            self.moves.insert(slot, content.moves);
            // An earlier copy is replaced. It must have arrived, because the slot has come back.
            self.leaving.insert(slot, (to, content));
        }
    }

    fn import(&mut self, slot: SlotId, content: &Slot) {
        let last = self.moves.entry(slot).or_default();
        if content.moves > *last || self.planted.no_epoch {
            *last = content.moves;
            let mut content = content.clone();
            // Nobody answered for the slot on its way, so a backup may have decided without it.
            content.prepared.values_mut().for_each(|prepared| prepared.standing.was_down = true);
            self.slots.insert(slot, content);
        }
    }

    fn restarted(&mut self) {
        let leaving = self.leaving.values_mut().map(|(_, content)| content);
        for content in self.slots.values_mut().chain(leaving) {
            if self.planted.prepare_in_memory {
                content.prepared.clear();
            }
            for prepared in content.prepared.values_mut() {
                prepared.standing.was_down = !self.planted.returns_as_if_never_away;
            }
        }
    }
}
