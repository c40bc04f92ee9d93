//! Handling of clients' requests.

use tribunal_history::{Function, Nanos, Operation, Value};

use super::learner::{answer, note_repeated};
use super::{Paxos, Proposal};
use crate::machine::Input;
use crate::{ClientId, Effects, EventContext, Refusal, Request, Response, WriteId};

/// Number of session ids. The client library uses the higher bits of an id for itself.
const SESSION_ID_COUNT: u64 = 1 << 48;

/// Request that waits for the decision of a key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Waiting {
    pub(super) key: Value,
    pub(super) client: ClientId,
    pub(super) request: u64,
    /// Proposal of the client; `None` for a read.
    pub(super) proposal: Option<Proposal>,
    /// Time at which the outcome is reported as unknown.
    pub(super) expires_at: Nanos,
}

impl Paxos {
    pub(super) fn on_request(
        &mut self,
        at: EventContext,
        client: ClientId,
        Request { id, body, .. }: Request,
        out: &mut Effects<Paxos>,
    ) {
        let response = match Input::from_body(body) {
            Err(refusal) => Err(refusal),
            // A session only identifies proposals, so the nodes need not agree on it. With 2^48
            // ids, two of a million sessions are equal once in 500 clusters, and even then only
            // equal values for the same key are confused.
            Ok(Input::OpenSession) => Ok(Some(Response::Session(at.entropy % SESSION_ID_COUNT))),
            Ok(Input::Internal(_)) => Err(Refusal::Rejected),
            Ok(Input::Read(operation)) => self.read(at, (client, id), operation, out),
            Ok(Input::Command { session, sequence, operation }) => {
                proposal_of(session, sequence, operation)
                    .and_then(|(key, own)| self.command(at, (client, id), key, own, out))
            }
        };
        // Waits for no write: a decision is durable on a majority, and all other answers depend on
        // no durable state.
        match response {
            Ok(None) => {}
            Ok(Some(response)) => out.reply_after(client, id, response, WriteId::NONE),
            Err(refusal) => {
                out.reply_after(client, id, Response::Refused(refusal), WriteId::NONE);
            }
        }
    }

    fn read(
        &mut self,
        at: EventContext,
        from: (ClientId, u64),
        operation: Operation,
        out: &mut Effects<Paxos>,
    ) -> Result<Option<Response>, Refusal> {
        if operation.function != Function::Read {
            return Err(Refusal::Rejected);
        }
        if let Some(decided) = self.decision(&operation.key) {
            return Ok(Some(Response::Done(Some(decided.value.clone()))));
        }
        self.require_room(&operation.key)?;
        let expires_at = self.expiry(at);
        self.ask(at, at.entropy, from, (operation.key, expires_at), out);
        Ok(None)
    }

    fn command(
        &mut self,
        at: EventContext,
        (client, request): (ClientId, u64),
        key: Value,
        own: Proposal,
        out: &mut Effects<Paxos>,
    ) -> Result<Option<Response>, Refusal> {
        let expires_at = self.expiry(at);
        let proposal = Some(own.clone());
        let waiting = Waiting { key: key.clone(), client, request, proposal, expires_at };
        if let Some(decided) = self.decision(&key) {
            note_repeated(&own, decided, out);
            answer(&waiting, decided, out);
            return Ok(None);
        }
        self.require_room(&key)?;
        self.waiting.push(waiting);
        self.propose(at, &key, own, out);
        Ok(None)
    }

    fn expiry(&self, at: EventContext) -> Nanos {
        at.monotonic + self.config.election_max.times(2)
    }

    /// Refuses a request if too many wait, or if the node has no room for another key.
    fn require_room(&self, key: &Value) -> Result<(), Refusal> {
        let is_full = self.waiting.len() + self.reads.len() >= self.config.pending as usize;
        if is_full || !self.has_room(key) { Err(Refusal::Overloaded) } else { Ok(()) }
    }

    /// Answers requests that have waited too long with *unknown*: a proposal may still be decided.
    pub(super) fn expire(&mut self, now: Nanos, out: &mut Effects<Paxos>) {
        let mut expired = Vec::new();
        self.waiting.retain(|waiting| {
            let is_expired = waiting.expires_at <= now;
            if is_expired {
                expired.push((waiting.client, waiting.request));
            }
            !is_expired
        });
        self.reads.retain(|_, read| {
            let is_expired = read.expires_at <= now;
            if is_expired {
                expired.push((read.client, read.request));
            }
            !is_expired
        });
        for (client, request) in expired {
            // Reply without waiting for a sync, because *unknown* reveals no state of this node.
            out.reply_after(client, request, Response::Unknown, WriteId::NONE);
        }
    }
}

/// Key and proposal of a compare-and-set from nil, the only change that this object allows.
fn proposal_of(
    session: u64,
    sequence: u64,
    operation: Operation,
) -> Result<(Value, Proposal), Refusal> {
    let Operation { function, key, value } = operation;
    match value.as_pair() {
        Some((Value::Nil, new)) if function == Function::Cas && !new.is_nil() => {
            Ok((key, Proposal { session, sequence, value: new.clone() }))
        }
        _ => Err(Refusal::Rejected),
    }
}
