//! Several groups of one protocol on the same nodes, each responsible for a part of the keys.
//!
//! Each group has its own core, with its own leader, log and sessions. The groups of a node share
//! its process, its disk and its connections to peers. A checkpoint replaces the whole content of
//! the disk, so the checkpoint of one group also contains the state of all others.

use std::collections::VecDeque;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tribunal_history::{NodeId, Note, Seed, Value};

use crate::digest::chain;
use crate::machine::{decode, encode};
use crate::{
    Config, Core, Effect, Effects, Event, EventContext, Explored, Recovered, Refusal, Refused,
    ReplicatedLog, Response, TimerId, WriteId, WriteOp,
};

/// Maximum number of groups on a node.
pub const GROUPS_MAX: u32 = 16;
/// Number of timer ids reserved for each group.
const TIMERS_PER_GROUP: u8 = u8::MAX / GROUPS_MAX as u8;

/// Planted bug: a checkpoint contains only the records of the group that makes it.
pub(crate) const DROPS_OTHERS: &str = "groups.checkpoint_drops_others";

/// Group that a key belongs to, from 0.
pub fn group_of(key: &Value, groups: u16) -> u16 {
    (chain(0, 0, key) % u64::from(groups.max(1))) as u16
}

/// Message or record of one group.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct OfGroup<T> {
    /// Number of the group, from 0.
    pub group: u16,
    /// Message or record of the group's core.
    pub inner: T,
}

/// Core of a node that belongs to several groups.
///
/// Notes on roles and entries are passed on from the first group only, because a node may lead one
/// group and follow in another.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Groups<C: Core> {
    groups: Vec<Group<C>>,
    drops_others: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Group<C: Core> {
    core: C,
    /// Effects of the core; empty between two events.
    out: Effects<C>,
    /// Writes of the group that are not durable yet: the number within the group and the number on
    /// the node.
    writes: VecDeque<(WriteId, WriteId)>,
    /// Copy of the group's part of the disk.
    disk: Recovered<C::Record>,
}

impl<C: Core> Core for Groups<C> {
    type Message = OfGroup<C::Message>;
    type Record = OfGroup<C::Record>;

    fn recover(
        config: &Config,
        me: NodeId,
        disk: Recovered<OfGroup<C::Record>>,
    ) -> Result<Groups<C>, Refused> {
        let recover = |(disk, group): (Recovered<C::Record>, u16)| {
            // If the groups are shards, each state machine needs its number.
            let mut config = config.clone();
            config.commit.shard = config.commit.shard.and(Some(group));
            let core = C::recover(&config, me, disk.clone())?;
            Ok(Group { core, out: Effects::new(), writes: VecDeque::new(), disk })
        };
        let disks = split_by_group(disk, usize::from(Self::groups(config)))?;
        let groups = disks.into_iter().zip(0..).map(recover).collect::<Result<Vec<_>, _>>()?;
        Ok(Groups { groups, drops_others: config.bugs.has(DROPS_OTHERS) })
    }

    fn handle(&mut self, at: EventContext, event: Event<Self::Message>, out: &mut Effects<Self>) {
        match event {
            Event::Started => {
                (0..self.groups.len()).for_each(|group| self.step(at, group, Event::Started, out));
            }
            Event::Admin(request) => {
                for group in 0..self.groups.len() {
                    self.step(at, group, Event::Admin(request), out);
                }
            }
            Event::Message { from, message: OfGroup { group, inner } } => {
                self.step(at, group.into(), Event::Message { from, message: inner }, out);
            }
            Event::Request { client, request } => match usize::from(request.group) {
                group if group < self.groups.len() => {
                    self.step(at, group, Event::Request { client, request }, out);
                }
                // Waits for no write: a refused request changed no state.
                _ => {
                    let response = Response::Refused(Refusal::Rejected);
                    out.reply_after(client, request.id, response, WriteId::NONE);
                }
            },
            Event::Timer(TimerId(timer)) => {
                let event = Event::Timer(TimerId(timer % TIMERS_PER_GROUP));
                self.step(at, usize::from(timer / TIMERS_PER_GROUP), event, out);
            }
            Event::Durable(write) => {
                for group in 0..self.groups.len() {
                    if let Some(own) = self.groups[group].durable(write) {
                        self.step(at, group, Event::Durable(own), out);
                    }
                }
            }
        }
    }

    fn as_log(&self) -> Option<&dyn ReplicatedLog> {
        self.groups.first()?.core.as_log()
    }

    fn describe_message(message: &Self::Message) -> (String, Option<u64>) {
        let (label, term) = C::describe_message(&message.inner);
        (format!("{label} (group {})", message.group), term)
    }

    fn groups(config: &Config) -> u16 {
        config.groups.max(1)
    }
}

impl<C: Explored> Explored for Groups<C> {}

impl<C: Core> Groups<C> {
    /// Cores of the groups, in order.
    pub(crate) fn cores(&self) -> impl Iterator<Item = &C> {
        self.groups.iter().map(|group| &group.core)
    }

    /// Passes an event to one group and forwards the group's effects.
    fn step(
        &mut self,
        at: EventContext,
        index: usize,
        event: Event<C::Message>,
        out: &mut Effects<Groups<C>>,
    ) {
        let Some(group) = self.groups.get_mut(index) else { return };
        // Each group gets its own randomness; otherwise one node would win the elections of all
        // groups.
        let entropy = Seed(at.entropy).child_at("group", index as u64).0;
        group.core.handle(EventContext { entropy, ..at }, event, &mut group.out);
        let notes = std::mem::take(&mut group.out.notes);
        for effect in std::mem::take(&mut group.out.effects) {
            self.forward_effect(index, effect, out);
        }
        out.notes.extend(notes.into_iter().filter(|it| index == 0 || matches!(it, Note::Mark(_))));
    }

    fn forward_effect(&mut self, index: usize, effect: Effect<C>, out: &mut Effects<Groups<C>>) {
        let group = index as u16;
        match effect {
            Effect::Write { id, ops } => {
                let ops: Vec<_> =
                    ops.into_iter().map(|op| self.convert_operation(index, op)).collect();
                self.groups[index].writes.push_back((id, out.write(ops)));
            }
            Effect::Send { to, message, after } => {
                let after = self.groups[index].node_write(after);
                out.send_after(to, OfGroup { group, inner: message }, after);
            }
            Effect::Reply { client, request, response, after } => {
                out.reply_after(client, request, response, self.groups[index].node_write(after));
            }
            Effect::Timer { id, at } => {
                let id = TimerId(index as u8 * TIMERS_PER_GROUP + id.0);
                out.effects.push(Effect::Timer { id, at });
            }
        }
    }

    /// Converts an operation that a group writes into one that the node writes, and updates the
    /// copy of the group's part of the disk.
    fn convert_operation(
        &mut self,
        index: usize,
        op: WriteOp<C::Record>,
    ) -> WriteOp<OfGroup<C::Record>> {
        let disk = &mut self.groups[index].disk;
        match op {
            WriteOp::Record(record) => {
                disk.records.push(record.clone());
                WriteOp::Record(OfGroup { group: index as u16, inner: record })
            }
            WriteOp::Checkpoint { snapshot, tail } => {
                (disk.snapshot, disk.records) = (Some(snapshot), tail);
                self.checkpoint(index)
            }
        }
    }

    /// Creates the node's checkpoint from the state of every group, because a checkpoint replaces
    /// the whole content of the disk.
    fn checkpoint(&self, by: usize) -> WriteOp<OfGroup<C::Record>> {
        let snapshots: Vec<Option<&[u8]>> =
            self.groups.iter().map(|group| group.disk.snapshot.as_deref()).collect();
        let of_group = |(index, group): (usize, &Group<C>)| {
            let records = group.disk.records.clone().into_iter();
            records.map(move |inner| OfGroup { group: index as u16, inner })
        };
        let kept = self.groups.iter().enumerate().filter(|(it, _)| !self.drops_others || *it == by);
        WriteOp::Checkpoint {
            snapshot: encode(&snapshots).into(),
            tail: kept.flat_map(of_group).collect(),
        }
    }
}

impl<C: Core> Group<C> {
    /// Node-wide number of one of the group's writes; [`WriteId::NONE`] if the write is already
    /// durable.
    fn node_write(&self, own: WriteId) -> WriteId {
        let found = self.writes.iter().rev().find(|(id, _)| *id == own);
        found.map_or(WriteId::NONE, |(_, write)| *write)
    }

    /// Removes the writes that are durable now. Returns the last of them, by its number within the
    /// group; `None` if no write was removed.
    fn durable(&mut self, write: WriteId) -> Option<WriteId> {
        let count = self.writes.iter().take_while(|(_, it)| *it <= write).count();
        self.writes.drain(..count).next_back().map(|(own, _)| own)
    }
}

/// Splits the content of a disk by group.
fn split_by_group<R: Clone>(
    disk: Recovered<OfGroup<R>>,
    groups: usize,
) -> Result<Vec<Recovered<R>>, Refused> {
    let refused = |reason: String| Refused { reason };
    let snapshots: Vec<Option<Vec<u8>>> = match &disk.snapshot {
        None => vec![None; groups],
        Some(bytes) => decode(bytes).map_err(|error| refused(error.to_string()))?,
    };
    if snapshots.len() != groups {
        let found = snapshots.len();
        return Err(refused(format!("the disk holds {found} groups, and the node has {groups}")));
    }
    let alone = |snapshot: Option<Vec<u8>>| {
        let snapshot: Option<Arc<[u8]>> = snapshot.map(Into::into);
        Recovered { snapshot, records: Vec::new(), repaired: disk.repaired }
    };
    let mut disks: Vec<Recovered<R>> = snapshots.into_iter().map(alone).collect();
    for OfGroup { group, inner } in disk.records {
        let Some(disk) = disks.get_mut(usize::from(group)) else {
            return Err(refused(format!("the disk holds a record of group {group}")));
        };
        disk.records.push(inner);
    }
    Ok(disks)
}

#[cfg(test)]
mod tests;
