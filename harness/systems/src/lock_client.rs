//! Client library of the lock service.
//!
//! The library keeps the session, the tokens of its locks, and the last value of each file, so the
//! operations of a history need none of them as arguments. It notices the end of its lease only in
//! a `poll`, which is its keep-alive. So a client that sleeps goes on as if it still held its locks.

use std::collections::BTreeMap;

use tribunal_history::{ErrorClass, Function, Nanos, Operation, Outcome, Value};
use tribunal_nodes::lock_service::{LockCall, LockReply};

use crate::SessionClient;
use crate::client::{Client, ClientEffect, ClientEvent};

/// Number of keep-alives that can time out within one lease.
const KEEP_ALIVES_PER_LEASE: u64 = 3;
/// Number of leases for which a session may be in jeopardy before the library gives it up.
const GRACE_LEASES: u64 = 4;

/// Client of one process.
#[derive(Debug, Default)]
pub(crate) struct LockClient {
    inner: SessionClient,
    session: Option<Session>,
    holds: BTreeMap<Value, Hold>,
    call: Option<Call>,
}

#[derive(Clone, Copy, Debug)]
struct Session {
    id: u64,
    lease: Nanos,
    /// End of the lease, counted from when the last answered renewal was asked for.
    until: Nanos,
}

#[derive(Clone, Copy, Debug)]
struct Hold {
    token: u64,
    is_shared: bool,
    /// Content of the file at the last access with this token.
    seen: Option<i64>,
}

/// Call in progress.
#[derive(Debug)]
struct Call {
    call: LockCall,
    key: Value,
    asked: Nanos,
    /// Time at which a keep-alive ends without an answer.
    gives_up: Option<Nanos>,
}

impl LockClient {
    /// Call for an operation. `None` if the client lacks what it needs: a lock for a read, and an
    /// exclusive lock and a read for a write, which adds one to the file.
    fn call_for(&mut self, operation: &Operation) -> Option<LockCall> {
        let session = self.session.map_or(0, |session| session.id);
        let hold = self.holds.get(&operation.key).copied();
        Some(match operation.function {
            Function::Poll => LockCall::KeepAlive { session },
            Function::Acquire => {
                let is_shared = operation.value == Value::text("shared");
                self.holds.remove(&operation.key);
                LockCall::Acquire { session, is_shared }
            }
            Function::Release => {
                self.holds.remove(&operation.key);
                LockCall::Release { session }
            }
            Function::Read => LockCall::Read { token: hold?.token },
            Function::Write => {
                let hold = hold.filter(|hold| !hold.is_shared)?;
                LockCall::Write { token: hold.token, value: hold.seen?.checked_add(1)? }
            }
            _ => return None,
        })
    }

    fn completed(&mut self, now: Nanos, outcome: Outcome) -> Outcome {
        let Some(Call { call, key, asked, gives_up }) = self.call.take() else { return outcome };
        let result = match (&outcome, self.session) {
            (Outcome::Ok(result), _) => result,
            (_, Some(session)) if gives_up.is_some() => {
                return self.unanswered(now, session, outcome);
            }
            _ => return outcome,
        };
        if let Some(LockReply { session, lease, detail, .. }) = LockReply::of(result) {
            self.session = Some(Session { id: session, lease, until: asked + lease });
            if let (LockCall::Acquire { is_shared, .. }, Value::Int(token)) = (call, detail) {
                self.holds.insert(key, Hold { token: token as u64, is_shared, seen: None });
            }
        } else if *result == LockReply::expired() {
            self.end_session();
        } else if let (Value::Int(content), Some(hold)) = (result, self.holds.get_mut(&key)) {
            hold.seen = Some(*content);
        }
        outcome
    }

    /// Outcome of a keep-alive that the service has not confirmed. It is never `info`, because the
    /// process must go on with its session, and a renewal that happens later does no harm.
    fn unanswered(&mut self, now: Nanos, session: Session, outcome: Outcome) -> Outcome {
        if now >= session.until + session.lease.times(GRACE_LEASES) {
            self.end_session();
            return Outcome::Ok(LockReply::expired());
        }
        match outcome {
            _ if now >= session.until => Outcome::Ok(Value::text("jeopardy")),
            Outcome::Info(_) => Outcome::Ok(Value::text("unanswered")),
            certain => certain,
        }
    }

    fn end_session(&mut self) {
        self.session = None;
        self.holds.clear();
    }
}

impl Client for LockClient {
    fn handle(&mut self, now: Nanos, event: ClientEvent, out: &mut Vec<ClientEffect>) {
        let (mut effects, mut wake) = (Vec::new(), None);
        match event {
            ClientEvent::Invoke { operation, by } => {
                let Some(call) = self.call_for(&operation) else {
                    return out.push(ClientEffect::Complete(Outcome::Fail(ErrorClass::Rejected)));
                };
                let renewed = self.session.filter(|_| operation.function == Function::Poll);
                let timeout =
                    |it: Session| (it.lease.0 / KEEP_ALIVES_PER_LEASE).min(by.since(now).0 / 2);
                let gives_up = renewed.map(|session| now + Nanos(timeout(session)));
                self.call = Some(Call { call, key: operation.key.clone(), asked: now, gives_up });
                let operation = call.on(operation.key);
                self.inner.handle(now, ClientEvent::Invoke { operation, by }, &mut effects);
                wake = gives_up;
            }
            ClientEvent::Woke if self.gives_up().is_some_and(|at| at <= now) => {
                self.inner.give_up(&mut effects);
                effects.push(ClientEffect::Complete(Outcome::Info(ErrorClass::Timeout)));
            }
            ClientEvent::Woke => {
                self.inner.handle(now, event, &mut effects);
                wake = self.gives_up();
            }
            _ => self.inner.handle(now, event, &mut effects),
        }
        // A later request of the inner client replaces this one.
        out.extend(wake.map(ClientEffect::WakeAt));
        for effect in effects {
            out.push(match effect {
                ClientEffect::WakeAt(at) => {
                    ClientEffect::WakeAt(self.gives_up().map_or(at, |it| it.min(at)))
                }
                ClientEffect::Complete(outcome) => {
                    ClientEffect::Complete(self.completed(now, outcome))
                }
                other => other,
            });
        }
    }
}

impl LockClient {
    fn gives_up(&self) -> Option<Nanos> {
        self.call.as_ref()?.gives_up
    }
}

#[cfg(test)]
mod tests;
