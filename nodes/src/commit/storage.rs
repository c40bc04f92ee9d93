//! Storage of shards: the node's own disk, or one Raft group for each shard.

use std::collections::{BTreeMap, VecDeque};

use tribunal_history::{CoverageMark, NodeId, Note};

use super::bugs::CHECKPOINT_DROPS_COMMITS;
use super::command::{Applied, Command};
use super::placement::Ring;
use super::{Commit, Message, Record, Shard};
use crate::machine::{State, decode, encode};
use crate::multi_raft::MultiRaft;
use crate::nested::{Nesting, own_request};
use crate::raft::Raft;
use crate::{
    Config, Core, Effects, Event, EventContext, Recovered, Refused, ReplicatedLog, RequestBody,
    Response, WriteId, WriteOp,
};

/// Lowest id of the Raft groups' timers. The ones below belong to [`Commit`].
pub(super) const FIRST_GROUP_TIMER: u8 = 4;

type GroupEvent = Event<<MultiRaft as Core>::Message>;

/// Shards that a node stores.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Storage {
    Own(OwnShard),
    Replicated(MultiRaft),
}

/// The node's only shard. A command is applied at once and written to the disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct OwnShard {
    pub(super) number: u16,
    shard: Shard,
    /// Results that are not durable yet: the write, the node that asked, and the result.
    waiting: VecDeque<(WriteId, NodeId, Applied)>,
    is_synced: bool,
    /// Number of records since the last checkpoint.
    records: u64,
}

/// Durable result of a command.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Done {
    pub(super) shard: u16,
    pub(super) asker: NodeId,
    pub(super) applied: Applied,
}

impl Storage {
    /// Recovers from a disk without records of incarnations.
    pub(super) fn recover(
        config: &Config,
        me: NodeId,
        disk: Recovered<Record>,
    ) -> Result<Storage, Refused> {
        let Recovered { snapshot, records, repaired } = disk;
        let other_kind = || Refused { reason: "the disk holds another kind of shard".into() };
        if config.commit.is_replicated {
            let of_group = |record| match record {
                Record::Group(record) => Ok(record),
                Record::Incarnation(_) | Record::Command(_) => Err(other_kind()),
            };
            let records = records.into_iter().map(of_group).collect::<Result<Vec<_>, _>>()?;
            let mut config = config.clone();
            config.commit.shard = Some(0);
            let disk = Recovered { snapshot, records, repaired };
            return MultiRaft::recover(&config, me, disk).map(Storage::Replicated);
        }
        let number = me.slot() as u16;
        let mut shard = match snapshot {
            None => Shard::new(config, number),
            Some(bytes) => decode(&bytes).map_err(|it| Refused { reason: it.to_string() })?,
        };
        for record in &records {
            let Record::Command(command) = record else { return Err(other_kind()) };
            shard.apply(command);
        }
        let (waiting, records) = (VecDeque::new(), records.len() as u64);
        Ok(Storage::Own(OwnShard { number, shard, waiting, is_synced: true, records }))
    }

    /// Shards for whose overdue transactions and moves this node is responsible.
    pub(super) fn led(&self) -> BTreeMap<u16, &Shard> {
        self.shards(Raft::leads)
    }

    /// Newest ring in any shard or replica of this node.
    pub(super) fn newest_ring(&self) -> Option<Ring> {
        self.shards(|_| true).into_values().map(|shard| shard.ring).max_by_key(|ring| ring.epoch)
    }

    fn shards(&self, is_wanted: fn(&Raft) -> bool) -> BTreeMap<u16, &Shard> {
        match self {
            Storage::Own(own) => BTreeMap::from([(own.number, &own.shard)]),
            Storage::Replicated(groups) => {
                let wanted = (0..).zip(groups.cores()).filter(|(_, raft)| is_wanted(raft));
                let shards = wanted.filter_map(|(number, raft)| match raft.machine().state() {
                    State::Shard(shard) => Some((number, &**shard)),
                    _ => None,
                });
                shards.collect()
            }
        }
    }
}

impl Shard {
    /// The planted bug `2pc.checkpoint_drops_commits`: a copy without the records of commits.
    fn without_commits(&self) -> Shard {
        let mut shard = self.clone();
        for slot in shard.slots.values_mut() {
            slot.committed = BTreeMap::new();
        }
        shard
    }
}

impl OwnShard {
    pub(super) fn renumber_writes(&mut self, durable: WriteId) {
        for (write, ..) in &mut self.waiting {
            *write = write.behind(durable);
        }
    }
}

impl Commit {
    /// Gives a command to a shard that this node stores. Its result follows in [`Commit::done`].
    pub(super) fn store(
        &mut self,
        (shard, asker): (u16, NodeId),
        command: Command,
        out: &mut Effects<Commit>,
    ) {
        let Storage::Own(own) = &mut self.storage else {
            return self.batches.entry(shard).or_default().push(command);
        };
        let applied = own.shard.apply(&command);
        if command != Command::Ping {
            out.write(vec![WriteOp::Record(Record::Command(command))]);
            (own.is_synced, own.records) = (false, own.records + 1);
        }
        if own.records >= self.config.compact_entries {
            own.records = 0;
            let tail = vec![Record::Incarnation(self.incarnation)];
            let snapshot = match self.config.bugs.has(CHECKPOINT_DROPS_COMMITS.name) {
                true => encode(&own.shard.without_commits()),
                false => encode(&own.shard),
            };
            out.write(vec![WriteOp::Checkpoint { snapshot: snapshot.into(), tail }]);
            out.note(Note::Mark(CoverageMark::Compacted));
        }
        if own.is_synced {
            self.done.push_back(Done { shard, asker, applied });
        } else {
            own.waiting.push_back((out.last_write(), asker, applied));
            self.confirm_early(out);
        }
    }

    /// Gives each Raft group its next batch of commands.
    pub(super) fn send_batches(&mut self, at: EventContext, out: &mut Effects<Commit>) {
        let ready = self.batches.iter_mut().filter_map(|(shard, it)| Some((*shard, it.next()?)));
        for (shard, (number, bytes)) in ready.collect::<Vec<_>>() {
            // The answer has only this id, so its low bits name the shard.
            let id = u64::from(number) << u16::BITS | u64::from(shard);
            self.pass_to_groups(at, own_request(id, shard, RequestBody::Internal(bytes)), out);
        }
    }

    /// The planted bug `2pc.ack_before_durable`: confirms a commit before its write is durable.
    fn confirm_early(&mut self, out: &mut Effects<Commit>) {
        if self.planted.ack_before_durable
            && let Storage::Own(own) = &mut self.storage
            && let Some((_, asker, Applied { reply, ended: Some((_, true)) })) =
                own.waiting.back_mut().filter(|(_, asker, _)| *asker != self.me)
            && let Some(reply) = reply.take()
        {
            let message = Message::Reply { ring: self.placement.ring, reply };
            out.send_after(*asker, message, WriteId::NONE);
        }
    }

    pub(super) fn on_durable(&mut self, at: EventContext, write: WriteId, out: &mut Effects<Self>) {
        let Storage::Own(own) = &mut self.storage else {
            return self.pass_to_groups(at, Event::Durable(write), out);
        };
        own.is_synced = write >= out.last_write();
        let count = own.waiting.iter().take_while(|(it, ..)| *it <= write).count();
        let done = |(_, asker, applied)| Done { shard: own.number, asker, applied };
        self.done.extend(own.waiting.drain(..count).map(done));
    }

    /// Passes an event to the Raft groups, if there are any. A command that a group refuses or
    /// loses has no result, and its sender repeats it.
    pub(super) fn pass_to_groups(
        &mut self,
        at: EventContext,
        event: GroupEvent,
        out: &mut Effects<Commit>,
    ) {
        let Storage::Replicated(groups) = &mut self.storage else { return };
        let nesting = Nesting::<MultiRaft, Commit> {
            message: Message::Group,
            record: Record::Group,
            first_timer: FIRST_GROUP_TIMER,
            kept: Some(Record::Incarnation(self.incarnation)),
        };
        for (id, response) in nesting.handle(groups, (at, event), out) {
            let shard = id as u16;
            self.batches.entry(shard).or_default().answered((id >> u16::BITS) as u32);
            if let Response::Internal(bytes) = response
                && let Ok(results) = decode::<Vec<Applied>>(&bytes)
            {
                let done = |applied| Done { shard, asker: self.me, applied };
                self.done.extend(results.into_iter().map(done));
            }
        }
    }
}
