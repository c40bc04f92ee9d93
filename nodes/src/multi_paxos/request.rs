//! Handling of clients' requests.

use std::sync::Arc;

use tribunal_history::NodeId;

use super::MultiPaxos;
use super::core::RoleState;
use crate::machine::Input;
use crate::relay::{Origin, not_leader_response, respond};
use crate::{ClientId, Effects, EventContext, Refusal, Request, RequestBody, Response};

impl MultiPaxos {
    pub(super) fn on_request(
        &mut self,
        at: EventContext,
        client: ClientId,
        request: Request,
        out: &mut Effects<MultiPaxos>,
    ) {
        let origin = Origin::Client { client, request: request.id };
        if let RoleState::Leader(_) = self.role {
            return self.accept(origin, request.body, out);
        }
        let refusal = match self.last_contact {
            None => Refusal::NoLeader,
            Some(_) if self.is_full() => Refusal::Overloaded,
            Some(_) => {
                let expires_at = at.monotonic + self.config.election_max.times(2);
                let leader = (self.promised.0, self.promised.node());
                return self.relay.forward(leader, (client, request), expires_at, out);
            }
        };
        respond(origin, Response::Refused(refusal), out);
    }

    /// Handles a request that another node forwarded to the leader of a ballot.
    pub(super) fn on_relayed_request(
        &mut self,
        node: NodeId,
        (ballot, incarnation, token): (u64, u64, u64),
        body: RequestBody,
        out: &mut Effects<MultiPaxos>,
    ) {
        let origin = Origin::Peer { node, incarnation, token };
        match &mut self.role {
            RoleState::Leader(leadership) if leadership.ballot.0 == ballot => {
                if leadership.seen_requests.is_new(node, incarnation, token, &body) {
                    self.accept(origin, body, out);
                }
            }
            _ => respond(origin, not_leader_response(&body), out),
        }
    }

    /// Accepts a request at the leader. A refused request is never proposed.
    fn accept(&mut self, origin: Origin, body: RequestBody, out: &mut Effects<MultiPaxos>) {
        if self.is_full() {
            return respond(origin, Response::Refused(Refusal::Overloaded), out);
        }
        let input = match body {
            RequestBody::Read(operation) => return self.read(origin, operation, out),
            body => Input::from_body(body),
        };
        match input {
            Err(refusal) => respond(origin, Response::Refused(refusal), out),
            Ok(input) => self.propose(vec![Arc::new(Some(input))], Some(origin), out),
        }
    }

    /// Whether the number of waiting requests has reached the limit `pending`.
    fn is_full(&self) -> bool {
        let here = match &self.role {
            RoleState::Leader(leadership) => leadership.proposals.len() + leadership.reads.len(),
            _ => 0,
        };
        here + self.relay.len() >= self.config.pending as usize
    }
}
