//! State of a gossiping node, and the dispatch of events.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tribunal_history::{
    CoverageMark, Function, Nanos, NodeId, Note, Object, Operation, Seed, Value,
};

use super::bugs::{REUSE_REPLICA_ID, SENDS_BEFORE_DURABLE};
use super::crdt::Update;
use super::replica::{Delta, Replica, Versions};
use super::swim::{News, Output, Probe, Swim};
use crate::machine::{Input, decode, encode};
use crate::{
    Config, Core, Effects, Event, EventContext, Explored, Recovered, Refusal, Refused, Response,
    TimerId, WriteId, WriteOp,
};

const PERIOD: TimerId = TimerId::HEARTBEAT;
/// Timer after a third of a period, at which others are asked to ping a silent member.
const PING_TIMEOUT: TimerId = TimerId::ELECTION;
/// Maximum size of a key or an element in bytes, so that a message of updates fits into a frame.
const UPDATE_BYTES_MAX: usize = 1_024;
/// Maximum number of updates of one replica in a message.
const DELTA_UPDATES_MAX: usize = 256;
/// Sessions are numbered within a range of this size that depends on the replica's name.
const SESSION_RANGE: u64 = 1 << 32;

/// Message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Message {
    /// Ping or its answer, with the sender's list of members.
    Probe(Probe, News),
    /// Versions that the sender has.
    Digest(Versions),
    /// Updates that the receiver lacked, and the sender's versions if it lacks some itself.
    Deltas(Vec<Delta>, Option<Versions>),
}

/// Durable record. New variants may be added only at the end, because the stored format contains
/// their position.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Record {
    /// The node's copy has this name.
    Name(u64),
    /// The session with this id was opened.
    Session(u64),
    /// A client's update, with its session and sequence number.
    Own(Delta, u64, u64),
    /// Updates from another node.
    Merged(Vec<Delta>),
}

/// Part of a node that is on its disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Stored {
    replica: Replica,
    /// Last sequence number of each session of this node's clients.
    sessions: BTreeMap<u64, u64>,
}

/// Node of a cluster without a leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Gossip {
    config: Arc<Config>,
    me: NodeId,
    swim: Swim,
    stored: Stored,
    /// Number of records since the last checkpoint.
    records: u64,
}

impl Stored {
    fn apply(&mut self, record: &Record, sessions_max: u32) {
        match record {
            Record::Name(name) => self.replica.name = Some(*name),
            Record::Session(session) => {
                if self.sessions.len() >= sessions_max as usize {
                    self.sessions.pop_first();
                }
                self.sessions.insert(*session, 0);
            }
            Record::Own(delta, session, sequence) => {
                self.replica.merge(delta);
                self.sessions.insert(*session, *sequence);
            }
            Record::Merged(deltas) => deltas.iter().for_each(|delta| self.replica.merge(delta)),
        }
    }
}

impl Core for Gossip {
    type Message = Message;
    type Record = Record;

    fn recover(config: &Config, me: NodeId, disk: Recovered<Record>) -> Result<Gossip, Refused> {
        let mut stored = match disk.snapshot {
            None => Stored { replica: Replica::new(config), sessions: BTreeMap::new() },
            Some(bytes) => decode(&bytes).map_err(|it| Refused { reason: it.to_string() })?,
        };
        disk.records.iter().for_each(|record| stored.apply(record, config.sessions));
        let (swim, records) = (Swim::new(config, me), disk.records.len() as u64);
        Ok(Gossip { config: Arc::new(config.clone()), me, swim, stored, records })
    }

    fn handle(&mut self, at: EventContext, event: Event<Message>, out: &mut Effects<Gossip>) {
        let (mut swim, mut random) = (Output::default(), Seed(at.entropy).random());
        let period = self.config.gossip.period;
        match event {
            Event::Started => {
                if self.stored.replica.name.is_none() {
                    let reuses = self.config.bugs.has(REUSE_REPLICA_ID.name);
                    self.store(
                        Record::Name(if reuses { self.me.0.into() } else { at.entropy }),
                        out,
                    );
                }
                self.swim.start(&mut swim);
                out.set_timer(PERIOD, at.monotonic + Nanos(period.0 + random.below(period.0)));
            }
            Event::Timer(PERIOD) => {
                if let Some(partner) = self.swim.next_period(&mut random, &mut swim) {
                    out.send(partner, Message::Digest(self.stored.replica.versions.clone()));
                }
                out.set_timer(PING_TIMEOUT, at.monotonic + Nanos(period.0 / 3));
                out.set_timer(PERIOD, at.monotonic + period);
            }
            Event::Timer(_) => self.swim.ask_helpers(&mut random, &mut swim),
            Event::Message { from, message } => self.on_message(from, message, &mut swim, out),
            Event::Request { client, request } => {
                let answer = Input::from_body(request.body).and_then(|it| self.answer(at, it, out));
                out.reply(client, request.id, answer.unwrap_or_else(Response::Refused));
            }
            Event::Admin(_) | Event::Durable(_) => {}
        }
        out.notes.append(&mut swim.notes);
        for (to, probe) in swim.probes {
            // Waits for no write: the list of members is not on the disk.
            out.send_after(to, Message::Probe(probe, self.swim.news.clone()), WriteId::NONE);
        }
    }

    fn describe_message(message: &Message) -> (String, Option<u64>) {
        let label = match message {
            Message::Probe(Probe { is_ack: false, .. }, _) => "ping",
            Message::Probe(..) => "ack",
            Message::Digest(_) => "digest",
            Message::Deltas(..) => "updates",
        };
        (label.to_owned(), None)
    }
}

impl Explored for Gossip {}

impl Gossip {
    fn store(&mut self, record: Record, out: &mut Effects<Gossip>) {
        self.stored.apply(&record, self.config.sessions);
        out.write(vec![WriteOp::Record(record)]);
        self.records += 1;
        if self.records >= self.config.compact_entries {
            self.records = 0;
            let snapshot = encode(&self.stored).into();
            out.write(vec![WriteOp::Checkpoint { snapshot, tail: Vec::new() }]);
            out.note(Note::Mark(CoverageMark::Compacted));
        }
    }

    fn on_message(
        &mut self,
        from: NodeId,
        message: Message,
        swim: &mut Output,
        out: &mut Effects<Self>,
    ) {
        let (versions, may_ask) = match message {
            Message::Probe(probe, news) => return self.swim.on_probe(from, probe, &news, swim),
            Message::Digest(versions) => (versions, true),
            Message::Deltas(deltas, versions) => {
                if !deltas.is_empty() {
                    self.store(Record::Merged(deltas), out);
                }
                let Some(versions) = versions else { return };
                (versions, false)
            }
        };
        let replica = &self.stored.replica;
        let deltas = replica.deltas_for(&versions, DELTA_UPDATES_MAX);
        let own = (may_ask && replica.is_behind(&versions)).then(|| replica.versions.clone());
        if !deltas.is_empty() || own.is_some() {
            // The planted bug `crdt.sends_before_durable`: the updates wait for no write.
            if self.config.bugs.has(SENDS_BEFORE_DURABLE.name) {
                return out.send_after(from, Message::Deltas(deltas, own), WriteId::NONE);
            }
            // Waits for all writes, so that no number of an update is used again after a crash.
            out.send(from, Message::Deltas(deltas, own));
        }
    }

    fn answer(
        &mut self,
        at: EventContext,
        input: Input,
        out: &mut Effects<Self>,
    ) -> Result<Response, Refusal> {
        let is_too_large = input.bytes() > UPDATE_BYTES_MAX;
        let name = self.stored.replica.name.unwrap_or_default();
        match input {
            Input::OpenSession => {
                let last = self.stored.sessions.last_key_value().map(|(session, _)| *session);
                let session = last.unwrap_or(u64::from(name as u16) * SESSION_RANGE) + 1;
                self.store(Record::Session(session), out);
                Ok(Response::Session(session))
            }
            Input::Read(Operation { function: Function::Read, key, .. }) => {
                Ok(Response::Done(Some(self.read(&key))))
            }
            Input::Command { session, sequence, operation } if !is_too_large => {
                let last = *self.stored.sessions.get(&session).ok_or(Refusal::UnknownSession)?;
                if sequence > last {
                    let update = self.update(at, &operation).ok_or(Refusal::Rejected)?;
                    let delta = self.stored.replica.next_delta(operation.key, update);
                    self.store(Record::Own(delta, session, sequence), out);
                } else if sequence == last {
                    out.note(Note::Mark(CoverageMark::DuplicateAnswered));
                } else {
                    return Err(Refusal::StaleSequence);
                }
                Ok(Response::Done(None))
            }
            Input::Read(_) | Input::Command { .. } | Input::Internal(_) => Err(Refusal::Rejected),
        }
    }

    fn read(&self, key: &Value) -> Value {
        let objects = &self.stored.replica.objects;
        match self.config.object {
            Object::PnCounter => objects.count(key),
            Object::OrSet => objects.elements(key),
            Object::Members => {
                Value::List(self.swim.members().map(|it| Value::Int(it.0.into())).collect())
            }
            _ => objects.register(key),
        }
    }

    fn update(&self, at: EventContext, operation: &Operation) -> Option<Update> {
        let (Operation { key, value, .. }, replica) = (operation, &self.stored.replica);
        Some(match (self.config.object, operation.function, value) {
            (Object::PnCounter, Function::Add, Value::Int(amount)) => {
                Update::Count(replica.objects.own_sum(key, replica.name?).checked_add(*amount)?)
            }
            (Object::OrSet, Function::Add, _) => Update::Add(value.clone()),
            (Object::OrSet, Function::Remove, _) => {
                Update::Remove(value.clone(), replica.objects.additions(key, value))
            }
            (Object::LwwRegister, Function::Write, _) => Update::Write(at.wall, value.clone()),
            _ => return None,
        })
    }
}
