//! State of a node in a bully election, and the dispatch of events.

use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::sync::Arc;

use tribunal_history::{CoverageMark, Nanos, NodeId, Note, Role, Value};

use super::bugs::Planted;
use super::claim::Claim;
use super::{Epoch, Form, Message, Record, message};
use crate::{
    ClientId, Config, Core, Effects, Event, EventContext, Recovered, Refusal, Refused,
    ReplicatedLog, Request, RequestBody, Response, TimerId, WriteId, WriteOp,
};

/// Timer for the timeout of the current state: no leader was heard, or nodes did not answer in
/// time.
pub(super) const ELECTION: TimerId = TimerId::ELECTION;
/// Timer that repeats the messages of a candidate, and the heartbeats of a leader.
pub(super) const HEARTBEAT: TimerId = TimerId::HEARTBEAT;

/// Minimum time after which a node that does not answer counts as down. Peers need up to 500 ms to
/// connect to a restarted node.
const ANSWER_TIMEOUT_MIN: Nanos = Nanos::from_secs(1);

/// State of a node in the election.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum State {
    /// Follows this leader; `None` while the node waits for a leader.
    Follower(Option<NodeId>),
    /// Asks the nodes with higher ids whether one of them is running.
    Asking,
    /// Prepares to lead.
    Claiming(Claim),
    /// Leads. For each node that answered: the time at which the leader sent the last message that
    /// the node answered.
    Leader(BTreeMap<NodeId, Nanos>),
}

impl State {
    const fn role(&self) -> Role {
        match self {
            State::Follower(_) => Role::Follower,
            State::Asking | State::Claiming(_) => Role::Candidate,
            State::Leader(_) => Role::Leader,
        }
    }
}

/// Node of a bully election in one of its forms.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Elector<F> {
    pub(super) config: Arc<Config>,
    pub(super) planted: Planted,
    pub(super) me: NodeId,
    /// Highest epoch that the node has seen or used.
    pub(super) epoch: Epoch,
    /// Write that stores `epoch`, if the node chose the epoch for itself in this incarnation and
    /// has not yet led in it; [`WriteId::NONE`] once the epoch is durable.
    pub(super) own_epoch: Option<WriteId>,
    /// Number of records written since the last checkpoint.
    pub(super) records: u64,
    pub(super) state: State,
    /// Role and epoch that the node last reported in a note.
    noted: (Role, Epoch),
    /// Node that this node supports, and the time at which the support ends. Until then this node
    /// supports no other one. Used only if leaders need a majority.
    pub(super) support: (Option<NodeId>, Nanos),
    /// Whether recovery removed a torn tail that no note has reported yet.
    repaired: bool,
    form: PhantomData<F>,
}

impl<F: Form> Core for Elector<F> {
    type Message = Message;
    type Record = Record;

    fn recover(config: &Config, me: NodeId, disk: Recovered<Record>) -> Result<Self, Refused> {
        if !config.nodes.contains(&me) {
            return Err(Refused { reason: format!("{me} is not in the cluster") });
        }
        let mut epoch = Epoch::default();
        for Record::Epoch(next) in &disk.records {
            if *next < epoch {
                let reason = format!("epoch {} on disk after epoch {}", next.0, epoch.0);
                return Err(Refused { reason });
            }
            epoch = *next;
        }
        Ok(Elector {
            config: Arc::new(config.clone()),
            planted: Planted::of::<F>(config),
            me,
            epoch,
            own_epoch: None,
            records: disk.records.len() as u64,
            state: State::Follower(None),
            noted: (Role::Follower, epoch),
            support: (None, Nanos::ZERO),
            repaired: disk.repaired,
            form: PhantomData,
        })
    }

    fn describe_message(message: &Message) -> (String, Option<u64>) {
        message::describe(message)
    }

    fn handle(&mut self, at: EventContext, event: Event<Message>, out: &mut Effects<Self>) {
        match event {
            Event::Started => self.started(at, out),
            Event::Request { client, request } => self.on_request(client, &request, out),
            Event::Durable(write) => self.on_durable(at, write, out),
            Event::Timer(ELECTION) => self.on_timeout(at, out),
            Event::Timer(HEARTBEAT) => self.on_heartbeat_due(at, out),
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
        self.own_epoch = self.own_epoch.map(|write| write.behind(durable));
        true
    }
}

/// A bully election has no log. So [`Invariants`](crate::Invariants) checks only that no epoch has
/// two leaders, and that epochs never decrease.
impl<F: Form> ReplicatedLog for Elector<F> {
    fn term(&self) -> u64 {
        self.epoch.0
    }

    fn leads(&self) -> bool {
        matches!(self.state, State::Leader(_))
    }

    fn committed(&self) -> u64 {
        0
    }

    fn applied(&self) -> u64 {
        0
    }

    fn compacted(&self) -> u64 {
        0
    }

    fn last_index(&self) -> u64 {
        0
    }

    fn entry(&self, _index: u64) -> Option<(u64, u64)> {
        None
    }

    fn is_chained(&self) -> bool {
        false
    }
}

impl<F: Form> Elector<F> {
    fn started(&mut self, at: EventContext, out: &mut Effects<Self>) {
        if std::mem::take(&mut self.repaired) {
            out.note(Note::Mark(CoverageMark::TornTailRepaired));
        }
        out.note(Note::Role { role: Role::Follower, term: self.epoch.0 });
        // Support no node yet: before a restart, this node may have supported any other one.
        self.support = (None, at.monotonic + self.config.election_max);
        self.start_election(at, out);
    }

    fn on_message(
        &mut self,
        at: EventContext,
        from: NodeId,
        message: Message,
        out: &mut Effects<Self>,
    ) {
        match message {
            Message::Election => self.on_question(at, from, out),
            Message::Ok => self.on_ok(at, from, out),
            Message::Halt { epoch, sent } => self.on_halt(at, from, (epoch, sent), out),
            Message::Halted { epoch, sent } => self.on_halted(at, from, (epoch, sent), out),
            Message::Leader { epoch, sent } => self.on_leader(at, from, (epoch, sent), out),
            Message::Following { epoch, sent } => self.on_following(from, (epoch, sent)),
            Message::Outdated { epoch } => self.on_outdated(at, epoch, out),
        }
    }

    /// Answers with the leader that this node knows. Answers wait for the latest write, so no
    /// client ever sees an epoch that a crash erases.
    fn on_request(&self, client: ClientId, request: &Request, out: &mut Effects<Self>) {
        let leader = match &self.state {
            State::Leader(_) => Some(self.me),
            State::Follower(leader) => *leader,
            State::Asking | State::Claiming(_) => None,
        };
        let response = match (&request.body, leader) {
            (RequestBody::Read(_), Some(leader)) => {
                let epoch = Value::Int(self.epoch.0.try_into().unwrap_or(i64::MAX));
                Response::Done(Some(Value::pair(Value::text(leader.to_string()), epoch)))
            }
            (RequestBody::Read(_), None) => Response::Refused(Refusal::NoLeader),
            _ => Response::Refused(Refusal::Rejected),
        };
        out.reply(client, request.id, response);
    }

    /// Changes the state, and reports a new role or epoch. Returns the previous state.
    pub(super) fn change_state(&mut self, state: State, out: &mut Effects<Self>) -> State {
        let before = std::mem::replace(&mut self.state, state);
        let now = (self.state.role(), self.epoch);
        if self.noted != now {
            self.noted = now;
            out.note(Note::Role { role: now.0, term: now.1.0 });
        }
        before
    }

    /// Stores a higher epoch, and returns the write that makes it durable.
    pub(super) fn raise_epoch(&mut self, epoch: Epoch, out: &mut Effects<Self>) -> WriteId {
        self.epoch = epoch;
        self.own_epoch = None;
        if self.planted.epoch_in_memory {
            return WriteId::NONE;
        }
        self.records += 1;
        if self.records <= self.config.compact_entries {
            return out.write(vec![WriteOp::Record(Record::Epoch(epoch))]);
        }
        self.records = 1;
        out.note(Note::Mark(CoverageMark::Compacted));
        let tail = vec![Record::Epoch(epoch)];
        out.write(vec![WriteOp::Checkpoint { snapshot: Arc::new([]), tail }])
    }

    /// Time after which a node that does not answer counts as down.
    pub(super) fn answer_timeout(&self) -> Nanos {
        self.config.election_max.max(ANSWER_TIMEOUT_MIN)
    }

    /// Nodes with a higher id.
    pub(super) fn higher_nodes(&self) -> Vec<NodeId> {
        self.config.nodes.iter().copied().filter(|node| *node > self.me).collect()
    }

    /// Nodes with a lower id.
    pub(super) fn lower_nodes(&self) -> Vec<NodeId> {
        self.config.nodes.iter().copied().filter(|node| *node < self.me).collect()
    }
}
