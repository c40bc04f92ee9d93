//! Handling of clients' requests.

use tribunal_history::NodeId;

use super::core::RoleState;
use super::{Form, PrimaryBackup};
use crate::machine::Input;
use crate::relay::{Origin, not_leader_response, respond};
use crate::{ClientId, Effects, EventContext, Refusal, Request, RequestBody, Response};

impl<F: Form> PrimaryBackup<F> {
    pub(super) fn on_request(
        &mut self,
        at: EventContext,
        client: ClientId,
        request: Request,
        out: &mut Effects<Self>,
    ) {
        let origin = Origin::Client { client, request: request.id };
        if let RoleState::Primary(_) = self.role {
            return self.accept(at, origin, request.body, out);
        }
        let refusal = if !self.hears_primary(at) {
            Refusal::NoLeader
        } else if self.is_full() {
            Refusal::Overloaded
        } else {
            let expires_at = at.monotonic + self.config.election_max.times(2);
            let primary = (self.view.number, self.view.primary);
            return self.relay.forward(primary, (client, request), expires_at, out);
        };
        respond(origin, Response::Refused(refusal), out);
    }

    /// Handles a request that another node forwarded to the primary of a view.
    pub(super) fn on_relayed_request(
        &mut self,
        at: EventContext,
        node: NodeId,
        (view, incarnation, token): (u64, u64, u64),
        body: RequestBody,
        out: &mut Effects<Self>,
    ) {
        let origin = Origin::Peer { node, incarnation, token };
        match &mut self.role {
            RoleState::Primary(leadership) if self.view.number == view => {
                if leadership.seen_requests.is_new(node, incarnation, token, &body) {
                    self.accept(at, origin, body, out);
                }
            }
            _ => respond(origin, not_leader_response(&body), out),
        }
    }

    /// Accepts a request at the primary. A refused request never enters the log.
    fn accept(
        &mut self,
        at: EventContext,
        origin: Origin,
        body: RequestBody,
        out: &mut Effects<Self>,
    ) {
        if self.is_full() {
            return respond(origin, Response::Refused(Refusal::Overloaded), out);
        }
        let input = match body {
            RequestBody::Read(operation) => return self.read(at, origin, operation, out),
            body => Input::from_body(body),
        };
        match input {
            Err(refusal) => respond(origin, Response::Refused(refusal), out),
            Ok(input) => self.append_command(origin, input, out),
        }
    }

    /// Whether this node recently heard from the primary of its view.
    fn hears_primary(&self, at: EventContext) -> bool {
        let now = at.monotonic;
        match &self.role {
            RoleState::Primary(_) => true,
            // This server is the primary of its view, but does not lead yet, or must not lead again
            // after a restart.
            _ if self.view.primary == self.me => false,
            RoleState::Manager(manager) => manager.trusts(self.view.primary, now),
            RoleState::Backup(following) => {
                let is_recent = |last| now.since(last) < self.config.election_min;
                following.last_contact.is_some_and(is_recent)
            }
        }
    }

    /// Whether the number of waiting requests has reached the limit `pending`.
    fn is_full(&self) -> bool {
        let here = match &self.role {
            RoleState::Primary(leadership) => leadership.len(),
            _ => 0,
        };
        here + self.relay.len() >= self.config.pending as usize
    }
}
