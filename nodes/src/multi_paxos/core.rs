//! State of a multi-Paxos node, and the dispatch of events.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tribunal_history::{CoverageMark, Nanos, NodeId, Note, Role};

use super::bugs::Planted;
use super::candidate::Candidacy;
use super::leadership::Leadership;
use super::{Ballot, Message, Record, Vote, ballot};
use crate::digest::chain;
use crate::machine::Machine;
use crate::relay::{RELAY, Relay, Relayed, Relays};
use crate::snapshot_transfer::{IncomingSnapshot, Snapshot};
use crate::{
    Config, Core, Effects, Event, EventContext, Recovered, Refused, ReplicatedLog, TimerId, WriteId,
};

/// Election timeout: no leader was heard, or too few promises arrived in time.
pub(super) const ELECTION: TimerId = TimerId::ELECTION;
/// Heartbeat timer: a leader's next heartbeat is due, or a candidate asks again.
pub(super) const HEARTBEAT: TimerId = TimerId::HEARTBEAT;

/// Role of a node, with the data that only this role needs.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum RoleState {
    /// Accepts and applies values.
    Follower,
    /// Asks the other nodes whether they would promise this node's next ballot; behaves as a
    /// follower otherwise.
    PreCandidate {
        /// Nodes that would promise the ballot, including this one.
        granted: BTreeSet<NodeId>,
    },
    /// Phase 1: collects promises.
    Candidate(Candidacy),
    /// Phase 2: leads its ballot.
    Leader(Box<Leadership>),
}

impl RoleState {
    fn role(&self) -> Role {
        match self {
            RoleState::Follower | RoleState::PreCandidate { .. } => Role::Follower,
            RoleState::Candidate(_) => Role::Candidate,
            RoleState::Leader(_) => Role::Leader,
        }
    }
}

/// Node of multi-Paxos: acceptor, learner and possibly leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct MultiPaxos {
    pub(super) config: Arc<Config>,
    pub(super) planted: Planted,
    pub(super) me: NodeId,
    /// Highest ballot that this node has promised.
    pub(super) promised: Ballot,
    /// Newest vote for each slot above `compacted`.
    pub(super) votes: BTreeMap<u64, Vote>,
    /// Votes up to this slot are removed; the snapshot contains their effects.
    pub(super) compacted: u64,
    /// State machine. Every applied slot is chosen.
    pub(super) machine: Machine,
    /// Newest snapshot that this node made or received.
    pub(super) saved: Option<Snapshot>,
    pub(super) role: RoleState,
    /// Ballot in the last note about the node's role.
    pub(super) noted_ballot: Ballot,
    /// Time of the last message from the leader of the promised ballot; `None` if there was none.
    pub(super) last_contact: Option<Nanos>,
    /// Snapshot that is partly received.
    pub(super) incoming: Option<IncomingSnapshot>,
    /// Last applied slot at the previous heartbeat; `None` if no chosen value was missing then.
    pub(super) lagged_at: Option<u64>,
    /// Requests forwarded to the leader.
    pub(super) relay: Relay,
    /// Whether recovery removed a torn tail that no note has reported yet.
    pub(super) repaired: bool,
}

impl Core for MultiPaxos {
    type Message = Message;
    type Record = Record;

    fn recover(
        config: &Config,
        me: NodeId,
        disk: Recovered<Record>,
    ) -> Result<MultiPaxos, Refused> {
        super::recover::recover(config, me, disk)
    }

    fn describe_message(message: &Message) -> (String, Option<u64>) {
        super::message_text::describe(message)
    }

    fn handle(&mut self, at: EventContext, event: Event<Message>, out: &mut Effects<MultiPaxos>) {
        match event {
            Event::Started => self.started(at, out),
            Event::Request { client, request } => self.on_request(at, client, request, out),
            Event::Durable(write) => self.on_durable(at, write, out),
            Event::Timer(ELECTION) => self.on_election_timeout(at, out),
            Event::Timer(HEARTBEAT) => self.on_heartbeat_due(at, out),
            Event::Timer(RELAY) => self.relay.expire(at.monotonic, out),
            Event::Timer(_) | Event::Admin(_) => {}
            Event::Message { from, message } => {
                if from != self.me && self.config.nodes.contains(&from) {
                    self.on_message(at, from, message, out);
                }
            }
        }
    }

    fn as_log(&self) -> Option<&dyn ReplicatedLog> {
        Some(self)
    }

    fn count_writes_behind(&mut self, durable: WriteId) -> bool {
        match &mut self.role {
            RoleState::Candidate(candidacy) => candidacy.count_writes_behind(durable),
            RoleState::Leader(leadership) => leadership.durability.renumber_writes(durable),
            RoleState::Follower | RoleState::PreCandidate { .. } => {}
        }
        true
    }
}

impl Relays for MultiPaxos {
    fn relayed(relayed: Relayed) -> Message {
        Message::Relayed(relayed)
    }
}

impl ReplicatedLog for MultiPaxos {
    fn term(&self) -> u64 {
        self.promised.0
    }

    fn leads(&self) -> bool {
        matches!(self.role, RoleState::Leader(_))
    }

    fn committed(&self) -> u64 {
        self.machine.applied()
    }

    fn applied(&self) -> u64 {
        self.machine.applied()
    }

    fn compacted(&self) -> u64 {
        self.compacted
    }

    fn last_index(&self) -> u64 {
        self.votes.last_key_value().map_or(self.compacted, |(slot, _vote)| *slot)
    }

    /// Digest of the value without its ballot, because a later ballot may choose the same value
    /// again.
    fn entry(&self, slot: u64) -> Option<(u64, u64)> {
        self.votes.get(&slot).map(|vote| (0, chain(0, 0, &vote.value)))
    }

    fn is_chained(&self) -> bool {
        false
    }
}

impl MultiPaxos {
    /// State machine with all applied slots.
    pub fn machine(&self) -> &Machine {
        &self.machine
    }

    /// Highest ballot that this node has promised.
    pub fn promised(&self) -> Ballot {
        self.promised
    }

    fn started(&mut self, at: EventContext, out: &mut Effects<MultiPaxos>) {
        if std::mem::take(&mut self.repaired) {
            out.note(Note::Mark(CoverageMark::TornTailRepaired));
        }
        self.relay.start_incarnation(at.entropy);
        out.note(Note::Role { role: Role::Follower, term: self.promised.0 });
        self.reset_election_timer(at, out);
    }

    fn on_message(
        &mut self,
        at: EventContext,
        from: NodeId,
        message: Message,
        out: &mut Effects<MultiPaxos>,
    ) {
        match message {
            Message::PreVote { ballot, from: slot } => {
                self.on_pre_vote(at, from, ballot, slot, out);
            }
            Message::PreVoteReply { ballot, granted, promised } => {
                self.on_pre_vote_reply(at, from, (ballot, granted, promised), out);
            }
            Message::Prepare { ballot, from: slot } => {
                self.on_prepare(at, from, ballot, slot, out);
            }
            Message::Promise { ballot, from: slot, votes, next } => {
                self.on_promise(at, from, ballot, (slot, votes, next), out);
            }
            Message::Refuse { promised } if promised > self.promised => {
                self.follow(at, promised, out);
            }
            Message::Refuse { .. } => {}
            Message::Accept { ballot, values, chosen } => {
                self.on_accept(at, from, ballot, (values, chosen), out);
            }
            Message::Heartbeat { ballot, round, chosen } => {
                self.on_heartbeat(at, from, ballot, (round, chosen), out);
            }
            Message::Chosen { ballot, first, values } => {
                self.on_chosen(at, from, ballot, (first, values), out);
            }
            Message::Chunk { ballot, slot, offset, last, bytes } => {
                self.on_chunk(at, (from, ballot), slot, (offset, last, &bytes), out);
            }
            Message::Accepted { ballot, .. }
            | Message::HeartbeatReply { ballot, .. }
            | Message::CatchUp { ballot, .. } => {
                self.on_answer_to_leader(at, from, ballot, message, out);
            }
            Message::Relayed(Relayed::Ask { epoch, incarnation, token, body }) => {
                self.on_relayed_request(from, (epoch, incarnation, token), *body, out);
            }
            Message::Relayed(Relayed::Answer { incarnation, token, response }) => {
                self.relay.answered((incarnation, token), response, out);
            }
        }
    }

    fn on_durable(&mut self, at: EventContext, write: WriteId, out: &mut Effects<MultiPaxos>) {
        match &mut self.role {
            RoleState::Candidate(candidacy) if candidacy.own_promise_is_durable(write) => {
                self.count_promise(at, self.me, out);
            }
            RoleState::Leader(leadership) => {
                leadership.durability.synced(write);
                self.choose(out);
            }
            _ => {}
        }
    }

    /// Becomes a follower in `ballot`, which must not be lower than the promised one.
    pub(super) fn follow(
        &mut self,
        at: EventContext,
        ballot: Ballot,
        out: &mut Effects<MultiPaxos>,
    ) {
        if ballot > self.promised {
            self.promise(ballot, out);
        }
        match self.change_role(RoleState::Follower, out) {
            RoleState::Follower | RoleState::PreCandidate { .. } => {}
            RoleState::Candidate(_) => out.note(Note::Mark(CoverageMark::ElectionLost)),
            RoleState::Leader(leadership) => {
                leadership.abandon(out);
                out.clear_timer(HEARTBEAT);
                self.reset_election_timer(at, out);
            }
        }
    }

    /// Promises a higher ballot, and returns the write that makes the promise durable.
    pub(super) fn promise(&mut self, ballot: Ballot, out: &mut Effects<MultiPaxos>) -> WriteId {
        self.promised = ballot;
        self.last_contact = None;
        self.incoming = None;
        self.lagged_at = None;
        out.write(vec![crate::WriteOp::Record(Record::Promise(ballot))])
    }

    /// Changes the role and returns the previous one. Adds a note if role or ballot changed.
    pub(super) fn change_role(
        &mut self,
        role: RoleState,
        out: &mut Effects<MultiPaxos>,
    ) -> RoleState {
        let before = std::mem::replace(&mut self.role, role);
        let (role, ballot) = (self.role.role(), self.promised);
        if (before.role(), self.noted_ballot) != (role, ballot) {
            self.noted_ballot = ballot;
            out.note(Note::Role { role, term: ballot.0 });
        }
        before
    }

    /// Whether this node knows a working leader: itself, or one that it heard within the shortest
    /// election timeout.
    pub(super) fn has_leader(&self, at: EventContext) -> bool {
        let is_recent = |last_contact| at.monotonic.since(last_contact) < self.config.election_min;
        matches!(self.role, RoleState::Leader(_)) || self.last_contact.is_some_and(is_recent)
    }

    /// Restarts the election timer with a random timeout.
    pub(super) fn reset_election_timer(&self, at: EventContext, out: &mut Effects<MultiPaxos>) {
        out.set_timer(ELECTION, at.monotonic + self.config.election_timeout(at.entropy));
    }

    /// Other nodes of the cluster, in order.
    pub(super) fn others(&self) -> Vec<NodeId> {
        self.config.nodes.iter().copied().filter(|node| *node != self.me).collect()
    }

    /// Number of values that fit into one message; at least 1 if there is any.
    pub(super) fn batch_len<'a>(
        &self,
        values: impl Iterator<Item = &'a super::SlotValue>,
    ) -> usize {
        self.count_within_bytes(values.take(self.config.batch_entries.max(1) as usize))
    }

    /// Number of values within the size limit of a message; at least 1 if there is any.
    pub(super) fn count_within_bytes<'a>(
        &self,
        values: impl Iterator<Item = &'a super::SlotValue>,
    ) -> usize {
        let (mut count, mut total) = (0, 0);
        for value in values {
            total += ballot::bytes(value);
            if count > 0 && total > self.config.batch_bytes as usize {
                break;
            }
            count += 1;
        }
        count
    }
}
