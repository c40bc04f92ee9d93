//! Raft's part of forwarding clients' requests to the leader ([`crate::relay`]).

use tribunal_history::NodeId;

use super::role_state::RoleState;
use super::{Message, Raft};
use crate::relay::{Origin, Relayed, Relays, not_leader_response, respond};
use crate::{Effects, EventContext, RequestBody};

impl Relays for Raft {
    fn relayed(relayed: Relayed) -> Message {
        match relayed {
            Relayed::Ask { epoch: term, incarnation, token, body } => {
                Message::Forward { term, incarnation, token, body }
            }
            Relayed::Answer { incarnation, token, response } => {
                Message::Forwarded { incarnation, token, response }
            }
        }
    }
}

impl Raft {
    /// Handles a request that another node forwarded to the leader of `term`.
    pub(super) fn on_forward(
        &mut self,
        at: EventContext,
        node: NodeId,
        (term, incarnation, token): (u64, u64, u64),
        body: RequestBody,
        out: &mut Effects<Raft>,
    ) {
        let origin = Origin::Peer { node, incarnation, token };
        match &mut self.role_state {
            RoleState::Leader(leadership) if term == self.term => {
                if leadership.seen_requests.is_new(node, incarnation, token, &body) {
                    self.accept(at, origin, body, out);
                }
            }
            _ => respond(origin, not_leader_response(&body), out),
        }
    }
}
