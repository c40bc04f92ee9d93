//! State of a node, the dispatch of events, and the routing of commands.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tribunal_history::{CoverageMark, Nanos, NodeId, Note};

use super::TransactionId;
use super::batches::Batches;
use super::bugs::Planted;
use super::command::{Action, Command, Reply};
use super::coordinator::Coordination;
use super::placement::{Placement, Ring, SlotId};
use super::request::Errand;
use super::storage::{Done, FIRST_GROUP_TIMER, Storage};
use super::termination::Wait;
use crate::{
    Config, Core, Effects, Event, EventContext, OfGroup, Recovered, Refused, ReplicatedLog,
    TimerId, WriteId, WriteOp, raft,
};

/// The only timer. The explorer fires timers with this id at any time.
const TICK: TimerId = TimerId::ELECTION;

/// Message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Message {
    /// Command for the receiver's shard.
    Command {
        /// Newest ring that the sender knows.
        ring: Ring,
        /// Command to apply.
        command: Command,
    },
    /// Reply of the sender's shard.
    Reply {
        /// Newest ring that the sender knows.
        ring: Ring,
        /// Reply to a command of the receiver.
        reply: Reply,
    },
    /// Newest ring that the sender knows.
    Ring(Ring),
    /// Message of the Raft group of a shard.
    Group(OfGroup<raft::Message>),
}

/// Durable record. New variants may be added only at the end, because the stored format contains
/// their position.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Record {
    /// The node has started with this incarnation.
    Incarnation(u64),
    /// The node's shard has applied this command.
    Command(Command),
    /// Record of the Raft group of a shard.
    Group(OfGroup<raft::Record>),
}

/// Node that stores shards and coordinates transactions.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Commit {
    pub(super) config: Arc<Config>,
    pub(super) planted: Planted,
    pub(super) me: NodeId,
    pub(super) incarnation: u64,
    /// Number in the last id that this incarnation has used.
    last_id: u64,
    pub(super) storage: Storage,
    /// Results of the node's shards that are not handled yet; empty between two events.
    pub(super) done: VecDeque<Done>,
    /// Commands for each Raft group.
    pub(super) batches: BTreeMap<u16, Batches>,
    pub(super) placement: Placement,
    /// Whether the other nodes are told the ring at the next tick.
    pub(super) announces_ring: bool,
    /// Shards that did not vote in time and have not answered since. Transactions that need one are
    /// refused at once, so that they lock no keys of other shards while they wait.
    pub(super) silent: BTreeSet<u16>,
    pub(super) coordinations: BTreeMap<TransactionId, Coordination>,
    pub(super) errands: BTreeMap<TransactionId, Errand>,
    /// Transactions that the slots of this node wait for.
    pub(super) waits: BTreeMap<(TransactionId, SlotId), Wait>,
    repaired: bool,
}

impl Core for Commit {
    type Message = Message;
    type Record = Record;

    fn recover(config: &Config, me: NodeId, mut disk: Recovered<Record>) -> Result<Self, Refused> {
        let (mut incarnation, repaired) = (0, disk.repaired);
        disk.records.retain(|record| {
            let Record::Incarnation(number) = record else { return true };
            incarnation = *number;
            false
        });
        Ok(Commit {
            config: Arc::new(config.clone()),
            planted: Planted::of(&config.bugs),
            me,
            incarnation,
            last_id: 0,
            storage: Storage::recover(config, me, disk)?,
            done: VecDeque::new(),
            batches: BTreeMap::new(),
            placement: Placement::of(Ring::first(config), config),
            announces_ring: false,
            silent: BTreeSet::new(),
            coordinations: BTreeMap::new(),
            errands: BTreeMap::new(),
            waits: BTreeMap::new(),
            repaired,
        })
    }

    fn handle(&mut self, at: EventContext, event: Event<Message>, out: &mut Effects<Commit>) {
        match event {
            Event::Started => self.started(at, out),
            Event::Request { client, request } => self.on_request(at, client, request, out),
            Event::Message { from, message } => self.on_message(at, from, message, out),
            Event::Durable(write) => self.on_durable(at, write, out),
            Event::Timer(TICK) => self.tick(at, out),
            Event::Timer(TimerId(timer)) => {
                let timer = TimerId(timer.saturating_sub(FIRST_GROUP_TIMER));
                self.pass_to_groups(at, Event::Timer(timer), out);
            }
            Event::Admin(_) => {}
        }
        // This ends: a result leads to further commands only when a transaction enters a new phase.
        loop {
            while let Some(done) = self.done.pop_front() {
                self.on_done(done, out);
            }
            self.send_batches(at, out);
            if self.done.is_empty() {
                return;
            }
        }
    }

    fn as_log(&self) -> Option<&dyn ReplicatedLog> {
        match &self.storage {
            Storage::Own(_) => None,
            Storage::Replicated(groups) => groups.as_log(),
        }
    }

    fn describe_message(message: &Message) -> (String, Option<u64>) {
        let short = |text: String| (text.replace("transaction ", ""), None);
        match message {
            Message::Command { command, .. } => short(command.to_string()),
            Message::Reply { reply, .. } => short(reply.to_string()),
            Message::Ring(ring) => (format!("ring {}", ring.epoch), None),
            Message::Group(message) => crate::multi_raft::MultiRaft::describe_message(message),
        }
    }

    fn count_writes_behind(&mut self, durable: WriteId) -> bool {
        let Storage::Own(own) = &mut self.storage else { return false };
        own.renumber_writes(durable);
        true
    }
}

impl Commit {
    fn started(&mut self, at: EventContext, out: &mut Effects<Commit>) {
        let is_restart = self.incarnation > 0;
        // With the wall clock, ids usually grow even after the loss of the disk.
        self.incarnation = (self.incarnation + 1).max(at.wall.as_millis());
        // Messages wait for this write, so no id is used twice.
        out.write(vec![WriteOp::Record(Record::Incarnation(self.incarnation))]);
        match &self.storage {
            Storage::Replicated(_) => self.pass_to_groups(at, Event::Started, out),
            Storage::Own(own) => {
                if is_restart {
                    self.store((own.number, self.me), Command::Restarted, out);
                }
                if std::mem::take(&mut self.repaired) {
                    out.note(Note::Mark(CoverageMark::TornTailRepaired));
                }
            }
        }
        self.learn_stored_rings();
        self.set_tick(at, out);
    }

    fn tick(&mut self, at: EventContext, out: &mut Effects<Commit>) {
        self.batches.values_mut().for_each(Batches::tick);
        for shard in self.silent.clone() {
            self.submit(shard, Command::Ping, out);
        }
        self.age_coordinations(out);
        self.age_errands(out);
        self.age_waits(out);
        self.move_slots(out);
        self.set_tick(at, out);
    }

    fn set_tick(&self, at: EventContext, out: &mut Effects<Commit>) {
        let commit = self.config.commit;
        out.set_timer(
            TICK,
            at.monotonic + Nanos(commit.timeout.0 / u64::from(commit.ticks.max(1))),
        );
    }

    fn on_message(
        &mut self,
        at: EventContext,
        from: NodeId,
        message: Message,
        out: &mut Effects<Commit>,
    ) {
        match message {
            Message::Command { ring, command } => {
                self.learn_ring(ring);
                self.store((self.me.slot() as u16, from), command, out);
            }
            Message::Reply { ring, reply } => {
                self.learn_ring(ring);
                self.on_reply(from.slot() as u16, reply, out);
            }
            Message::Ring(ring) => self.learn_ring(ring),
            Message::Group(message) => {
                self.pass_to_groups(at, Event::Message { from, message }, out)
            }
        }
    }

    fn on_done(&mut self, done: Done, out: &mut Effects<Commit>) {
        out.ended.extend(done.applied.ended);
        let Some(reply) = done.applied.reply else { return };
        if done.asker == self.me {
            return self.on_reply(done.shard, reply, out);
        }
        // Waits for no write: the result is durable.
        let message = Message::Reply { ring: self.placement.ring, reply };
        out.send_after(done.asker, message, WriteId::NONE);
    }

    fn on_reply(&mut self, shard: u16, reply: Reply, out: &mut Effects<Commit>) {
        self.silent.remove(&shard);
        match reply {
            Reply::Vote { slot, id, vote } => self.on_vote((id, slot), vote, out),
            Reply::Acted { slot, id, action, standing } => {
                self.on_acted((id, slot), (action, standing), out);
            }
            Reply::Session { id, session } => self.on_session(id, session, out),
            Reply::Ring { id, ring } => self.on_ring_changed(id, ring, out),
            Reply::Imported { slot, moves } => self.on_imported(slot, moves, out),
            // The shard that has the slot may not know the ring yet.
            Reply::NotHere => self.announces_ring = true,
            Reply::Pong => {}
        }
    }

    /// Id that this node has never used.
    pub(super) fn next_id(&mut self) -> TransactionId {
        self.last_id += 1;
        TransactionId { coordinator: self.me, incarnation: self.incarnation, number: self.last_id }
    }

    /// Whether this node stores a shard, or a replica of it.
    pub(super) fn stores(&self, shard: u16) -> bool {
        self.config.commit.is_replicated || usize::from(shard) == self.me.slot()
    }

    /// Sends a command to a shard.
    pub(super) fn submit(&mut self, shard: u16, command: Command, out: &mut Effects<Commit>) {
        if self.stores(shard) {
            return self.store((shard, self.me), command, out);
        }
        let Some(node) = self.config.nodes.get(usize::from(shard)) else { return };
        out.send(*node, Message::Command { ring: self.placement.ring, command });
    }

    /// Sends commands to slots. Those of other nodes come first, so that their messages do not wait
    /// for the writes of this node's own slots.
    pub(super) fn submit_all(
        &mut self,
        mut commands: Vec<(SlotId, Command)>,
        out: &mut Effects<Commit>,
    ) {
        commands.sort_by_cached_key(|(slot, _)| self.stores(self.placement.shard(*slot)));
        for (slot, command) in commands {
            self.submit(self.placement.shard(slot), command, out);
        }
    }

    /// Sends the same action to slots.
    pub(super) fn tell(
        &mut self,
        (id, slots): (TransactionId, &[SlotId]),
        action: Action,
        out: &mut Effects<Commit>,
    ) {
        let command = |&slot: &SlotId| (slot, Command::Act { slot, id, action });
        self.submit_all(slots.iter().map(command).collect::<Vec<_>>(), out);
    }
}
