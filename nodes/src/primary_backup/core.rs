//! State of a node of primary-backup replication, and the dispatch of events.

use std::marker::PhantomData;
use std::sync::Arc;

use tribunal_history::{CoverageMark, NodeId, Note, Role};

use super::bugs::Planted;
use super::election::Elector;
use super::leadership::Leadership;
use super::manager::Manager;
use super::message::{Message, describe};
use super::server::Following;
use super::{Copies, Form, Promotion, Record, View};
use crate::durability::Durability;
use crate::machine::Machine;
use crate::raft::log::Log;
use crate::relay::{RELAY, Relay, Relayed, Relays};
use crate::snapshot_transfer::Snapshot;
use crate::{
    Config, Core, Effects, Event, EventContext, Recovered, Refused, ReplicatedLog, TimerId, WriteId,
};

/// Timer for the heartbeats of servers to the manager and of the primary to its backups, and for
/// the manager's search for silent servers.
pub(super) const HEARTBEAT: TimerId = TimerId::HEARTBEAT;

/// Role of a node, with the data that only this role needs.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum RoleState {
    /// Forms the views and stores no copy of the log.
    Manager(Manager),
    /// Leads its view.
    Primary(Box<Leadership>),
    /// Keeps a copy of the primary's log, waits for a view that includes this server, or copies the
    /// newest log before this server leads.
    Backup(Following),
}

/// Node of primary-backup replication in one of its forms. If a manager forms the views, it is the
/// first node of the cluster, and the others are servers. Otherwise all nodes are servers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PrimaryBackup<F: Form> {
    pub(super) config: Arc<Config>,
    pub(super) planted: Planted,
    pub(super) me: NodeId,
    /// View that this node is in. The view is durable, except on the manager while the manager
    /// forms a new one.
    pub(super) view: View,
    /// Newer view, and the write that stores this view. The server enters the view once the write
    /// is durable.
    pub(super) next_view: Option<(WriteId, View)>,
    pub(super) log: Log,
    /// Durable part of the log.
    pub(super) durability: Durability,
    /// Last committed index that this server knows.
    pub(super) committed: u64,
    /// State machine. It contains only committed entries.
    pub(super) machine: Machine,
    /// Newest snapshot that this node made or received.
    pub(super) saved: Option<Snapshot>,
    pub(super) role: RoleState,
    /// This server's part in the election of the primary; `None` if a manager forms the views.
    pub(super) elector: Option<Elector>,
    /// Requests forwarded to the primary.
    pub(super) relay: Relay,
    /// Whether recovery removed a torn tail that no note has reported yet.
    pub(super) repaired: bool,
    pub(super) form: PhantomData<F>,
}

impl<F: Form> Core for PrimaryBackup<F> {
    type Message = Message;
    type Record = Record;

    fn recover(config: &Config, me: NodeId, disk: Recovered<Record>) -> Result<Self, Refused> {
        super::recover::recover(config, me, disk)
    }

    fn describe_message(message: &Message) -> (String, Option<u64>) {
        describe(message)
    }

    fn handle(&mut self, at: EventContext, event: Event<Message>, out: &mut Effects<Self>) {
        match event {
            Event::Started => {
                self.started(at, out);
                self.handle_election_event(at, Event::Started, out);
            }
            Event::Request { client, request } => self.on_request(at, client, request, out),
            Event::Durable(write) => {
                self.on_durable(at, write, out);
                self.handle_election_event(at, Event::Durable(write), out);
            }
            Event::Timer(HEARTBEAT) => {
                self.on_heartbeat_due(at, out);
                self.handle_election_event(at, Event::Timer(HEARTBEAT), out);
            }
            Event::Timer(RELAY) => self.relay.expire(at.monotonic, out),
            Event::Timer(timer) => self.handle_election_event(at, Event::Timer(timer), out),
            Event::Message { from, message } => {
                if from != self.me && self.config.nodes.contains(&from) {
                    self.on_message(at, from, message, out);
                }
            }
            Event::Admin(_) => {}
        }
    }

    fn as_log(&self) -> Option<&dyn ReplicatedLog> {
        Some(self)
    }

    fn count_writes_behind(&mut self, durable: WriteId) -> bool {
        if let Some((write, _view)) = &mut self.next_view {
            *write = write.behind(durable);
        }
        if let Some(elector) = &mut self.elector {
            elector.count_writes_behind(durable);
        }
        self.durability.renumber_writes(durable);
        true
    }
}

impl<F: Form> Relays for PrimaryBackup<F> {
    fn relayed(relayed: Relayed) -> Message {
        Message::Relayed(relayed)
    }
}

/// Some forms lose committed entries by design. Their logs therefore report none as committed, and
/// [`Invariants`](crate::Invariants) checks only that each view has one leader, that leaders only
/// append, and that logs match.
impl<F: Form> ReplicatedLog for PrimaryBackup<F> {
    fn term(&self) -> u64 {
        self.view.number
    }

    fn leads(&self) -> bool {
        matches!(self.role, RoleState::Primary(_))
    }

    fn committed(&self) -> u64 {
        if self.loses_changes() { 0 } else { self.committed }
    }

    fn applied(&self) -> u64 {
        if self.loses_changes() { 0 } else { self.machine.applied() }
    }

    fn compacted(&self) -> u64 {
        self.log.base().index
    }

    fn last_index(&self) -> u64 {
        self.log.last().index
    }

    fn entry(&self, index: u64) -> Option<(u64, u64)> {
        self.log.position(index).map(|position| (position.term, position.digest))
    }
}

impl<F: Form> PrimaryBackup<F> {
    /// State machine with all applied entries.
    pub fn machine(&self) -> &Machine {
        &self.machine
    }

    /// View that this node is in.
    pub fn view(&self) -> &View {
        &self.view
    }

    /// Whether the state can contain changes that the next primary lacks.
    pub(super) fn loses_changes(&self) -> bool {
        Self::form_loses_changes() || self.planted.shows_unreplicated
    }

    /// Whether that is so without a planted bug.
    pub(super) fn form_loses_changes() -> bool {
        F::COPIES == Copies::Primary || F::PROMOTION == Promotion::Highest
    }

    /// Node that forms the views.
    pub(super) fn manager(&self) -> NodeId {
        self.config.nodes[0]
    }

    fn started(&mut self, at: EventContext, out: &mut Effects<Self>) {
        if std::mem::take(&mut self.repaired) {
            out.note(Note::Mark(CoverageMark::TornTailRepaired));
        }
        self.relay.start_incarnation(at.entropy);
        out.note(Note::Role { role: Role::Follower, term: self.view.number });
        self.on_heartbeat_due(at, out);
    }

    fn on_message(
        &mut self,
        at: EventContext,
        from: NodeId,
        message: Message,
        out: &mut Effects<Self>,
    ) {
        match message {
            Message::Heartbeat { view, state } => {
                self.on_server_heartbeat(at, from, (view, state), out);
            }
            Message::View(view) => self.on_view(at, from, view, out),
            Message::Election(message) => {
                self.handle_election_event(at, Event::Message { from, message }, out);
            }
            Message::Relayed(Relayed::Ask { epoch, incarnation, token, body }) => {
                self.on_relayed_request(at, from, (epoch, incarnation, token), *body, out);
            }
            Message::Relayed(Relayed::Answer { incarnation, token, response }) => {
                self.relay.answered((incarnation, token), response, out);
            }
            // Ignore messages of other views. This rule makes wrong suspicions harmless.
            Message::Update { view, .. }
            | Message::Ack { view, .. }
            | Message::Join { view, .. }
            | Message::State { view, .. }
            | Message::Confirm { view, .. }
            | Message::Confirmed { view, .. }
                if view != self.view.number => {}
            Message::Update { after, entries, committed, start, .. } => {
                self.on_update(at, from, (after, entries), (committed, start), out);
            }
            Message::State { index, offset, last, bytes, .. } => {
                self.on_state(at, from, index, (offset, last, &bytes), out);
            }
            Message::Confirm { round, .. } => self.on_confirm(at, from, round, out),
            Message::Ack { index, .. } => self.on_ack(at, from, index, out),
            Message::Join { applied, received, last, .. } => match &self.role {
                RoleState::Primary(_) => self.on_join(at, from, applied, received, out),
                _ if from == self.view.primary => self.hand_over(from, applied, received, out),
                _ => self.on_log_end(at, from, last, out),
            },
            Message::Confirmed { round, .. } => self.on_confirmed(at, from, round, out),
        }
    }

    fn on_durable(&mut self, at: EventContext, write: WriteId, out: &mut Effects<Self>) {
        self.durability.synced(write);
        if let Some((_, view)) = self.next_view.take_if(|(entered, _)| *entered <= write) {
            self.enter(at, view, out);
        }
        self.commit(at, out);
    }

    fn on_heartbeat_due(&mut self, at: EventContext, out: &mut Effects<Self>) {
        match self.role {
            RoleState::Manager(_) => self.review(at, out),
            RoleState::Primary(_) => self.send_heartbeats(at, out),
            RoleState::Backup(_) => self.ask_if_stuck(at, out),
        }
        self.report(out);
        out.set_timer(HEARTBEAT, at.monotonic + self.config.heartbeat);
    }
}
