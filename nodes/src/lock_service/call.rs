//! Calls of the lock service's client library, and their replies.

use tribunal_history::{Function, Nanos, Operation, Value};

/// Call about the lock and the file with one key. In a call, session 0 opens a new session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LockCall {
    /// Renews the session, and asks for its events.
    KeepAlive {
        /// Id of the session.
        session: u64,
    },
    /// Renews the session, and acquires the lock or waits for it in a queue.
    Acquire {
        /// Id of the session.
        session: u64,
        /// Whether other shared holders are allowed.
        is_shared: bool,
    },
    /// Releases the lock, or leaves its queue.
    Release {
        /// Id of the session.
        session: u64,
    },
    /// Reads the file.
    Read {
        /// Fencing token of the client's hold.
        token: u64,
    },
    /// Writes the file.
    Write {
        /// Fencing token of the client's hold.
        token: u64,
        /// New content.
        value: i64,
    },
}

/// Reply to a call that renews a session. Histories have it as `[state session lease-ms detail]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LockReply {
    /// `safe` after a keep-alive; `granted` or `waiting` after an acquire.
    pub state: Value,
    /// Id of the session.
    pub session: u64,
    /// Time for which the session lasts, from when the client asked.
    pub lease: Nanos,
    /// Events after a keep-alive; the token of a granted lock.
    pub detail: Value,
}

impl LockCall {
    /// Operation for the log. Every call is a command, because even a read leaves its token.
    pub fn on(self, key: Value) -> Operation {
        let (name, first, second) = match self {
            LockCall::KeepAlive { session } => ("keep-alive", session, 0),
            LockCall::Acquire { session, is_shared } => ("acquire", session, is_shared.into()),
            LockCall::Release { session } => ("release", session, 0),
            LockCall::Read { token } => ("read", token, 0),
            LockCall::Write { token, value } => ("write", token, value),
        };
        let parts = [Value::text(name), Value::Int(first as i64), Value::Int(second)];
        Operation::new(Function::Send, key, Value::List(parts.into()))
    }

    /// Call in an operation; `None` if there is none.
    pub fn of(operation: &Operation) -> Option<LockCall> {
        let (Function::Send, Value::List(parts)) = (operation.function, &operation.value) else {
            return None;
        };
        let [Value::Text(name), Value::Int(first), Value::Int(second)] = &parts[..] else {
            return None;
        };
        let first = u64::try_from(*first).ok()?;
        Some(match &**name {
            "keep-alive" => LockCall::KeepAlive { session: first },
            "acquire" => LockCall::Acquire { session: first, is_shared: *second != 0 },
            "release" => LockCall::Release { session: first },
            "read" => LockCall::Read { token: first },
            "write" => LockCall::Write { token: first, value: *second },
            _ => return None,
        })
    }
}

impl LockReply {
    /// Result of a call whose session has ended.
    pub fn expired() -> Value {
        Value::text("expired")
    }

    /// Result of an access that the store refuses because it has seen a higher token.
    pub fn stale_token() -> Value {
        Value::text("stale token")
    }

    /// Form in histories.
    pub fn to_value(&self) -> Value {
        let numbers = [self.session, self.lease.as_millis()].map(|it| Value::Int(it as i64));
        let [session, lease] = numbers;
        Value::List([self.state.clone(), session, lease, self.detail.clone()].into())
    }

    /// Reply in a result; `None` for any other result.
    pub fn of(result: &Value) -> Option<LockReply> {
        let Value::List(parts) = result else { return None };
        let [state, Value::Int(session), Value::Int(millis), detail] = &parts[..] else {
            return None;
        };
        let (session, millis) = (u64::try_from(*session).ok()?, u32::try_from(*millis).ok()?);
        let lease = Nanos::from_millis(millis.into());
        Some(LockReply { state: state.clone(), session, lease, detail: detail.clone() })
    }
}
