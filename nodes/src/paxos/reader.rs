//! Reads, which ask a majority for their votes.

use std::collections::BTreeMap;

use tribunal_history::{Nanos, NodeId, Note, Value};

use super::message::Body;
use super::request::Waiting;
use super::{Paxos, READ_COMPLETED, Vote};
use crate::multi_paxos::Ballot;
use crate::{ClientId, Effects, EventContext, Response, WriteId};

/// Client's read in progress. This node asks all acceptors which value they accepted last for the
/// key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Read {
    pub(super) key: Value,
    pub(super) client: ClientId,
    pub(super) request: u64,
    pub(super) expires_at: Nanos,
    /// Time at which the nodes without an answer are asked again.
    pub(super) retries_at: Nanos,
    tries: u32,
    votes: BTreeMap<NodeId, Option<Vote>>,
}

impl Paxos {
    /// Asks all nodes for their votes. `number` must be new, so that no answer to an earlier read
    /// counts.
    pub(super) fn ask(
        &mut self,
        at: EventContext,
        number: u64,
        (client, request): (ClientId, u64),
        (key, expires_at): (Value, Nanos),
        out: &mut Effects<Paxos>,
    ) {
        let retries_at = at.monotonic + self.answer_timeout(1);
        let votes = BTreeMap::new();
        let read =
            Read { key: key.clone(), client, request, expires_at, retries_at, tries: 1, votes };
        self.reads.insert(number, read);
        self.wake(retries_at, out);
        self.broadcast(&key, &Body::Ask { read: number }, out);
        self.on_ask(at, self.me, key, number, out);
    }

    /// Counts an answer to a read. When a majority has answered, the read ends or the node becomes
    /// a proposer.
    pub(super) fn on_voted(
        &mut self,
        at: EventContext,
        from: NodeId,
        (number, vote): (u64, Option<Vote>),
        out: &mut Effects<Paxos>,
    ) {
        let majority = self.config.majority();
        let Some(read) = self.reads.get_mut(&number) else { return };
        read.votes.insert(from, vote);
        if read.votes.len() < majority {
            return;
        }
        let key = read.key.clone();
        let votes: Vec<&Vote> = read.votes.values().flatten().collect();
        let count = |ballot: Ballot| votes.iter().filter(|vote| vote.ballot == ballot).count();
        let Some(newest) = votes.iter().max_by_key(|vote| vote.ballot).copied().cloned() else {
            // No node of this majority has voted, so no value was decided before the read arrived.
            let (client, request) = (read.client, read.request);
            self.reads.remove(&number);
            return out.reply_after(
                client,
                request,
                Response::Done(Some(Value::Nil)),
                WriteId::NONE,
            );
        };
        if count(newest.ballot) >= majority {
            return self.decide(&key, newest.proposal, out);
        }
        let Some(read) = self.reads.remove(&number) else { return };
        let Read { client, request, expires_at, .. } = read;
        out.note(Note::Mark(READ_COMPLETED));
        self.waiting.push(Waiting {
            key: key.clone(),
            client,
            request,
            proposal: None,
            expires_at,
        });
        self.propose(at, &key, newest.proposal, out);
    }

    /// Repeats the question of each read to the nodes that have not answered in time.
    pub(super) fn retry_reads(&mut self, at: EventContext, now: Nanos, out: &mut Effects<Paxos>) {
        let due = self.reads.iter().filter(|(_, read)| read.retries_at <= now);
        let due: Vec<u64> = due.map(|(number, _)| *number).collect();
        for number in due {
            let Some(tries) = self.reads.get(&number).map(|read| read.tries) else { continue };
            let answer_timeout = self.answer_timeout(tries.saturating_add(1));
            let Some(read) = self.reads.get_mut(&number) else { continue };
            read.tries = tries.saturating_add(1);
            read.retries_at = at.monotonic + answer_timeout;
            for node in self.config.nodes.iter().filter(|node| **node != self.me) {
                if !read.votes.contains_key(node) {
                    let body = Body::Ask { read: number };
                    out.send(*node, super::Message { key: read.key.clone(), body });
                }
            }
        }
    }
}
