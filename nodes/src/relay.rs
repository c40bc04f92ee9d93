//! Forwarding of clients' requests to the leader, for every protocol with a leader. A request is
//! forwarded at most once.
//!
//! The network may lose, delay, duplicate and reorder messages. A client must never receive a
//! refusal of a command if a copy of the request may still be executed. So a forwarded request
//! names the epoch (term or ballot) of the addressed leader. Only the leader of that epoch accepts
//! the request, at most once, so its refusal is reliable. Any other node answers a command with
//! *unknown*.

use serde::{Deserialize, Serialize};
use tribunal_history::{CoverageMark, Nanos, NodeId, Note};

use crate::{
    ClientId, Core, Effects, Refusal, Request, RequestBody, Response, TimerId, VecMap, WriteId,
};

/// Timer for forwarded requests that got no answer in time.
pub(crate) const RELAY: TimerId = TimerId(3);

/// Maximum number of sender incarnations, over all nodes, that a leader tracks in one epoch.
const INCARNATIONS_MAX: usize = 4_096;

/// Source of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Origin {
    /// A client of this node.
    Client {
        /// Connection of the client.
        client: ClientId,
        /// Number of the request on the connection.
        request: u64,
    },
    /// A client of another node, which forwarded the request.
    Peer {
        /// Node that forwarded the request.
        node: NodeId,
        /// Incarnation of that node.
        incarnation: u64,
        /// Number that the node gave the request.
        token: u64,
    },
}

/// Message between nodes about a client's request.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Relayed {
    /// A client's request, forwarded to the leader.
    Ask {
        /// Epoch that the sender believes the receiver leads.
        epoch: u64,
        /// Incarnation of the sender.
        incarnation: u64,
        /// Number of the request within the sender's incarnation.
        token: u64,
        /// Body of the request. It is boxed, because it would double the size of every message.
        body: Box<RequestBody>,
    },
    /// Answer to a forwarded request.
    Answer {
        /// Incarnation that forwarded the request.
        incarnation: u64,
        /// Number of the request within that incarnation.
        token: u64,
        /// Answer of the leader.
        response: Response,
    },
}

/// Core whose messages can contain a [`Relayed`].
pub(crate) trait Relays: Core {
    /// Wraps `relayed` in a message of the core.
    fn relayed(relayed: Relayed) -> Self::Message;
}

/// Answers a request: directly to a client of this node, or through the node that forwarded it.
///
/// Waits for no write. An applied command is committed, so it is already durable on the nodes that
/// the protocol requires. A refusal or *unknown* does not depend on this node's disk.
pub(crate) fn respond<C: Relays>(origin: Origin, response: Response, out: &mut Effects<C>) {
    match origin {
        Origin::Client { client, request } => {
            out.reply_after(client, request, response, WriteId::NONE);
        }
        Origin::Peer { node, incarnation, token } => {
            let answer = Relayed::Answer { incarnation, token, response };
            out.send_after(node, C::relayed(answer), WriteId::NONE);
        }
    }
}

/// Answer of a node that does not lead the epoch of a forwarded request.
pub(crate) fn not_leader_response(body: &RequestBody) -> Response {
    match body {
        RequestBody::Read(_) => Response::Refused(Refusal::NoLeader),
        _ => Response::Unknown,
    }
}

/// Forwarded request without an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct PendingRequest {
    client: ClientId,
    request: u64,
    expires_at: Nanos,
}

/// Requests of this node's clients that were forwarded to a leader and have no answer yet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Relay {
    /// Random id that distinguishes the requests of this incarnation from earlier ones, which used
    /// the same numbers.
    incarnation: u64,
    last: u64,
    waiting: VecMap<u64, PendingRequest>,
}

impl Relay {
    /// Sets the id of the current incarnation.
    pub(crate) fn start_incarnation(&mut self, incarnation: u64) {
        self.incarnation = incarnation;
    }

    /// Id of the current incarnation.
    pub(crate) fn incarnation(&self) -> u64 {
        self.incarnation
    }

    /// Number of requests without an answer.
    pub(crate) fn len(&self) -> usize {
        self.waiting.len()
    }

    /// Forwards a client's request to the leader of an epoch. Without an answer until `expires_at`,
    /// the outcome is reported as unknown.
    pub(crate) fn forward<C: Relays>(
        &mut self,
        (epoch, leader): (u64, NodeId),
        (client, request): (ClientId, Request),
        expires_at: Nanos,
        out: &mut Effects<C>,
    ) {
        if self.waiting.is_empty() {
            out.set_timer(RELAY, expires_at);
        }
        self.last += 1;
        let (token, incarnation) = (self.last, self.incarnation);
        self.waiting.insert(token, PendingRequest { client, request: request.id, expires_at });
        let ask = Relayed::Ask { epoch, incarnation, token, body: Box::new(request.body) };
        // Waits for no write: the message does not depend on this node's durable state.
        out.send_after(leader, C::relayed(ask), WriteId::NONE);
        out.note(Note::Mark(CoverageMark::Forwarded));
    }

    /// Passes the leader's answer to the client. Answers to an earlier incarnation are ignored.
    pub(crate) fn answered<C: Relays>(
        &mut self,
        (incarnation, token): (u64, u64),
        response: Response,
        out: &mut Effects<C>,
    ) {
        if incarnation != self.incarnation {
            return;
        }
        if let Some(PendingRequest { client, request, .. }) = self.waiting.remove(&token) {
            respond(Origin::Client { client, request }, response, out);
        }
    }

    /// Answers requests that have expired with *unknown*: the leader may or may not have executed
    /// them.
    pub(crate) fn expire<C: Relays>(&mut self, now: Nanos, out: &mut Effects<C>) {
        while let Some((&token, &oldest)) = self.waiting.first() {
            let PendingRequest { client, request, expires_at } = oldest;
            if expires_at > now {
                return out.set_timer(RELAY, expires_at);
            }
            self.waiting.remove(&token);
            respond(Origin::Client { client, request }, Response::Unknown, out);
        }
    }
}

/// Requests that other nodes forwarded to this leader in its epoch.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct SeenRequests {
    /// Highest request number seen from each incarnation of a node. Those of services count apart:
    /// otherwise reads that overtake the renewals of a lease could end it without any fault.
    newest: VecMap<(NodeId, u64, bool), u64>,
}

impl SeenRequests {
    /// Whether a request is new in this epoch. Returns false for copies and overtaken requests, and
    /// for all requests of a further incarnation once [`INCARNATIONS_MAX`] incarnations are
    /// tracked.
    pub(crate) fn is_new(
        &mut self,
        node: NodeId,
        incarnation: u64,
        token: u64,
        body: &RequestBody,
    ) -> bool {
        let sender = (node, incarnation, matches!(body, RequestBody::Internal(_)));
        let is_full = self.newest.len() >= INCARNATIONS_MAX;
        // Earlier incarnations are kept, so that late copies of their requests are still
        // recognized.
        let is_new = match self.newest.get(&sender) {
            Some(newest) => token > *newest,
            None => !is_full,
        };
        if is_new {
            self.newest.insert(sender, token);
        }
        is_new
    }
}

#[cfg(test)]
mod tests {
    use tribunal_history::{Function, Operation, Value};

    use super::*;

    #[test]
    fn a_report_is_taken_once_although_a_read_overtook_it() {
        let read = RequestBody::Read(Operation::new(Function::Read, Value::Nil, Value::Nil));
        let report = RequestBody::Internal(crate::machine::encode(&7_u8));
        let mut seen = SeenRequests::default();
        let arrivals = [(2, &read), (1, &report), (1, &report), (2, &read)];
        let taken = arrivals.map(|(token, body)| seen.is_new(NodeId(1), 9, token, body));
        assert_eq!(taken, [true, true, false, false]);
    }
}
