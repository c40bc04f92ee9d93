//! The "Raft" of an introductory article.
//!
//! - A node votes for a candidate if it has not voted, or if the candidate has a larger id than the
//!   node it last voted for. So it votes several times in one term.
//! - Candidates send their terms, but no node compares them. So no leader ever steps down.
//! - A leader appends to its own log and answers at once. The other nodes never get the entry.
//!
//! Every node answers reads from its own state.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tribunal_history::{NodeId, Note, Object, Role};

use super::{NODES, Nothing, apply, require_member};
use crate::machine::Machine;
use crate::{
    Config, Core, CoreInfo, Effects, Event, EventContext, Explored, Recovered, Refusal, Refused,
    ReplicatedLog, RequestBody, Response, TimerId, info,
};

/// Entry of this protocol in the registry.
pub const INFO: CoreInfo = CoreInfo {
    name: "as-printed/raft-a",
    about: "faulty by design, as printed in introductory articles: Raft without terms and replication",
    nodes: NODES,
    objects: &[Object::Register, Object::Map],
    bugs: &[],
    marks: &[],
    options: &[],
    claim: info::linearizable,
};

/// Message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Message {
    /// Asks for a vote in this term.
    RequestVote(u64),
    /// Votes for the receiver.
    Vote,
}

/// Node of the printed Raft.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct RaftA {
    config: Arc<Config>,
    me: NodeId,
    term: u64,
    voted_for: Option<NodeId>,
    /// Nodes that voted for this node.
    votes: BTreeSet<NodeId>,
    leads: bool,
    /// State after the commands in the node's own log.
    machine: Machine,
}

impl Core for RaftA {
    type Message = Message;
    type Record = Nothing;

    fn recover(config: &Config, me: NodeId, _: Recovered<Nothing>) -> Result<RaftA, Refused> {
        require_member(config, me)?;
        Ok(RaftA {
            config: Arc::new(config.clone()),
            me,
            term: 0,
            voted_for: None,
            votes: BTreeSet::new(),
            leads: false,
            machine: Machine::new(config),
        })
    }

    fn handle(&mut self, at: EventContext, event: Event<Message>, out: &mut Effects<RaftA>) {
        match event {
            Event::Started => {
                out.note(Note::Role { role: Role::Follower, term: self.term });
                self.reset_election_timer(at, out);
            }
            Event::Timer(TimerId::ELECTION) if !self.leads => self.start_election(at, out),
            Event::Message { from, message: Message::RequestVote(_) } => self.vote(from, out),
            Event::Message { from, message: Message::Vote } => self.count_vote(from, out),
            Event::Request { client, request } => {
                let response = match request.body {
                    RequestBody::Read(_) => apply(&mut self.machine, request.body),
                    _ if self.leads => apply(&mut self.machine, request.body),
                    _ => Response::Refused(Refusal::NoLeader),
                };
                out.reply(client, request.id, response);
            }
            Event::Timer(_) | Event::Admin(_) | Event::Durable(_) => {}
        }
    }

    fn describe_message(message: &Message) -> (String, Option<u64>) {
        match message {
            Message::RequestVote(term) => ("request vote".to_owned(), Some(*term)),
            Message::Vote => ("vote".to_owned(), None),
        }
    }

    fn as_log(&self) -> Option<&dyn ReplicatedLog> {
        Some(self)
    }
}

impl RaftA {
    fn reset_election_timer(&self, at: EventContext, out: &mut Effects<RaftA>) {
        let timeout = self.config.election_timeout(at.entropy);
        out.set_timer(TimerId::ELECTION, at.monotonic + timeout);
    }

    fn start_election(&mut self, at: EventContext, out: &mut Effects<RaftA>) {
        self.term += 1;
        self.voted_for = Some(self.me);
        self.votes = BTreeSet::from([self.me]);
        out.note(Note::Role { role: Role::Candidate, term: self.term });
        for node in self.config.nodes.iter().filter(|node| **node != self.me) {
            out.send(*node, Message::RequestVote(self.term));
        }
        self.reset_election_timer(at, out);
    }

    fn vote(&mut self, candidate: NodeId, out: &mut Effects<RaftA>) {
        if self.voted_for.is_none_or(|other| candidate > other) {
            self.voted_for = Some(candidate);
            out.send(candidate, Message::Vote);
        }
    }

    fn count_vote(&mut self, voter: NodeId, out: &mut Effects<RaftA>) {
        self.votes.insert(voter);
        if !self.leads && self.votes.len() >= self.config.majority() {
            self.leads = true;
            out.note(Note::Role { role: Role::Leader, term: self.term });
        }
    }
}

/// [`Invariants`](crate::Invariants) checks only that no term has two leaders. The log is reported
/// as empty, because the program does not distinguish committed entries.
impl ReplicatedLog for RaftA {
    fn term(&self) -> u64 {
        self.term
    }

    fn leads(&self) -> bool {
        self.leads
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

impl Explored for RaftA {}
