//! State of a Paxos node, and the dispatch of events.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use tribunal_history::{CoverageMark, Nanos, NodeId, Note, Value};

use super::bugs::Planted;
use super::instance::Instance;
use super::message::Body;
use super::proposer::Attempt;
use super::reader::Read;
use super::request::Waiting;
use super::{Message, Record};
use crate::multi_paxos::Ballot;
use crate::{
    Config, Core, Effects, Event, EventContext, Recovered, Refused, ReplicatedLog, TimerId, WriteId,
};

/// Timer for attempts and reads that lack answers. It has the id of the election timer, so that the
/// explorer fires it too.
pub(super) const RETRY: TimerId = TimerId::ELECTION;

/// Maximum number of keys that a node stores. A decision must never be forgotten, so a full node
/// takes no part in decisions on further keys.
pub(super) const KEYS_MAX: usize = 1_000_000;

/// Node of single-decree Paxos: acceptor, learner, and proposer for its clients.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Paxos {
    pub(super) config: Arc<Config>,
    pub(super) planted: Planted,
    pub(super) me: NodeId,
    /// State of the acceptor for each key.
    pub(super) instances: BTreeMap<Value, Instance>,
    /// Maximum number of `instances`.
    pub(super) keys_max: usize,
    /// Highest ballot that this node has promised for any key.
    pub(super) highest: Ballot,
    /// Number of decisions that this node knows.
    pub(super) decisions: u64,
    /// Number of records written since the last checkpoint. Stays 0 if compaction is off.
    pub(super) records: u64,
    /// Attempts of this node to decide a key. Each has at least one request in `waiting`.
    pub(super) attempts: BTreeMap<Value, Attempt>,
    /// Requests that wait for a decision.
    pub(super) waiting: Vec<Waiting>,
    /// Clients' reads in progress, by their random numbers.
    pub(super) reads: BTreeMap<u64, Read>,
    /// Answers of this node's acceptor to its own proposer, each with the write that must be
    /// durable first.
    own_answers: VecDeque<(WriteId, Message)>,
    /// Latest write known to be durable.
    durable: WriteId,
    /// Deadline of the timer [`RETRY`]; `None` if the timer is not set.
    pub(super) wakes_at: Option<Nanos>,
    /// Time of the last change of each key, only for the planted bug `paxos.forgets_state`.
    pub(super) changed: BTreeMap<Value, Nanos>,
    /// Whether recovery removed a torn tail that no note has reported yet.
    repaired: bool,
}

impl Core for Paxos {
    type Message = Message;
    type Record = Record;

    fn recover(config: &Config, me: NodeId, disk: Recovered<Record>) -> Result<Paxos, Refused> {
        super::recover::recover(config, me, disk)
    }

    fn describe_message(message: &Message) -> (String, Option<u64>) {
        message.describe()
    }

    fn handle(&mut self, at: EventContext, event: Event<Message>, out: &mut Effects<Paxos>) {
        match event {
            Event::Started => {
                if std::mem::take(&mut self.repaired) {
                    out.note(Note::Mark(CoverageMark::TornTailRepaired));
                }
            }
            Event::Request { client, request } => self.on_request(at, client, request, out),
            Event::Durable(write) => self.durable = self.durable.max(write),
            Event::Timer(RETRY) => self.on_retry_due(at, out),
            Event::Timer(_) | Event::Admin(_) => {}
            Event::Message { from, message } => {
                if from != self.me && self.config.nodes.contains(&from) {
                    self.on_message(at, from, message, out);
                }
            }
        }
        // Each answer advances an attempt or a read by one phase, so the loop ends.
        while self.own_answers.front().is_some_and(|(write, _)| *write <= self.durable) {
            let Some((_, message)) = self.own_answers.pop_front() else { break };
            self.on_message(at, self.me, message, out);
        }
        self.compact(out);
    }

    fn as_log(&self) -> Option<&dyn ReplicatedLog> {
        Some(self)
    }

    fn count_writes_behind(&mut self, durable: WriteId) -> bool {
        self.durable = self.durable.behind(durable);
        for (write, _) in &mut self.own_answers {
            *write = write.behind(durable);
        }
        true
    }
}

/// Decisions have no order that nodes share, so the log has no entries. The node reports each
/// decision as [`Note::Appended`] instead.
impl ReplicatedLog for Paxos {
    fn term(&self) -> u64 {
        self.highest.0
    }

    fn leads(&self) -> bool {
        false
    }

    fn committed(&self) -> u64 {
        self.decisions
    }

    fn applied(&self) -> u64 {
        self.decisions
    }

    fn compacted(&self) -> u64 {
        0
    }

    fn last_index(&self) -> u64 {
        self.decisions
    }

    fn entry(&self, _index: u64) -> Option<(u64, u64)> {
        None
    }

    fn is_chained(&self) -> bool {
        false
    }
}

impl Paxos {
    /// Creates a node from the state of its acceptor. Attempts and waiting requests do not survive
    /// a restart.
    pub(super) fn with(
        config: &Config,
        me: NodeId,
        instances: BTreeMap<Value, Instance>,
        repaired: bool,
    ) -> Paxos {
        let highest = instances.values().map(|instance| match instance {
            Instance::Open { promised, .. } => *promised,
            Instance::Decided(_) => Ballot::default(),
        });
        let is_decided = |instance: &&Instance| matches!(instance, Instance::Decided(_));
        Paxos {
            config: Arc::new(config.clone()),
            planted: Planted::of(config),
            me,
            highest: highest.max().unwrap_or_default(),
            decisions: instances.values().filter(is_decided).count() as u64,
            instances,
            keys_max: KEYS_MAX,
            records: 0,
            attempts: BTreeMap::new(),
            waiting: Vec::new(),
            reads: BTreeMap::new(),
            own_answers: VecDeque::new(),
            durable: WriteId::NONE,
            wakes_at: None,
            changed: BTreeMap::new(),
            repaired,
        }
    }

    fn on_message(
        &mut self,
        at: EventContext,
        from: NodeId,
        Message { key, body }: Message,
        out: &mut Effects<Paxos>,
    ) {
        match body {
            Body::Prepare { ballot } => self.on_prepare(at, from, key, ballot, out),
            Body::Accept(vote) => self.on_accept(at, from, key, vote, out),
            Body::Ask { read } => self.on_ask(at, from, key, read, out),
            Body::Promise { ballot, vote } => {
                self.on_promise(at, from, &key, (ballot, vote), out);
            }
            Body::Accepted { ballot } => self.on_accepted(from, &key, ballot, out),
            Body::Refuse { ballot, promised } => {
                self.on_refuse(at, &key, (ballot, promised), out);
            }
            Body::Voted { read, vote } => self.on_voted(at, from, (read, vote), out),
            Body::Decided(proposal) => self.on_decided(key, proposal, out),
        }
    }

    /// Sends an answer of this node's acceptor once all its writes are durable. An answer to this
    /// node's own proposer waits in the same way, because a vote counts only once it is durable.
    pub(super) fn answer(&mut self, to: NodeId, key: Value, body: Body, out: &mut Effects<Paxos>) {
        let message = Message { key, body };
        if to == self.me {
            self.own_answers.push_back((out.last_write(), message));
        } else {
            out.send(to, message);
        }
    }

    /// Sends a message to all other nodes once all writes issued so far are durable.
    pub(super) fn broadcast(&self, key: &Value, body: &Body, out: &mut Effects<Paxos>) {
        for node in self.config.nodes.iter().filter(|node| **node != self.me) {
            out.send(*node, Message { key: key.clone(), body: body.clone() });
        }
    }

    /// Makes sure that the timer fires at `deadline` or before.
    pub(super) fn wake(&mut self, deadline: Nanos, out: &mut Effects<Paxos>) {
        if self.wakes_at.is_none_or(|at| deadline < at) {
            self.wakes_at = Some(deadline);
            out.set_timer(RETRY, deadline);
        }
    }

    /// Handles the timer: answers requests that have waited too long, and repeats attempts and
    /// reads that lack answers.
    fn on_retry_due(&mut self, at: EventContext, out: &mut Effects<Paxos>) {
        // Treat the deadline as reached even if the clock shows an earlier time: the explorer fires
        // timers at any time.
        let now = at.monotonic.max(self.wakes_at.take().unwrap_or_default());
        self.expire(now, out);
        self.retry_attempts(at, now, out);
        self.retry_reads(at, now, out);
        let attempts = self.attempts.values().map(|attempt| attempt.retries_at);
        let next = attempts.chain(self.reads.values().map(|read| read.retries_at)).min();
        if let Some(next) = next {
            self.wake(next, out);
        }
    }

    /// Time to wait for answers in attempt number `tries`, counted from 1: the configured interval,
    /// doubled for each further attempt, up to eight times the interval.
    pub(super) fn answer_timeout(&self, tries: u32) -> Nanos {
        self.config.heartbeat.times(1 << tries.clamp(1, 4).saturating_sub(1))
    }
}
