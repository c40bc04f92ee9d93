//! State machine of the lock service: sessions, locks with their queues, and the files.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde::{Deserialize, Serialize};
use tribunal_history::{Operation, Value};

use super::bugs::{DEL_NO_OWNER, NO_RECHECK, UNFENCED_READS};
use super::files::Files;
use super::{CheckedTokens, LockCall, LockConfig, LockReply};
use crate::machine::{Answer, truth_value};
use crate::service::Lease;
use crate::{Config, Refusal};

/// Sessions, locks and files. Ids of sessions and tokens are positions in the log.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LockTable {
    config: LockConfig,
    sessions_max: u32,
    /// Position of each session's last call, which is the version of its lease.
    sessions: BTreeMap<u64, u64>,
    /// Locks that are held, wanted or delayed.
    locks: BTreeMap<Value, Lock>,
    files: Files,
    /// The planted bug `lock.del_no_owner`.
    frees_others: bool,
    /// Sessions that ended in a queue, with the planted bug `lock.no_recheck`.
    ended_waiters: Option<BTreeSet<u64>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Lock {
    holders: BTreeSet<u64>,
    is_shared: bool,
    /// Position at which the lock was last taken while it was free.
    token: u64,
    /// Waiting sessions, each with whether it wants to share.
    queue: VecDeque<(u64, bool)>,
    /// Position at which the lock delay began.
    delayed: Option<u64>,
}

/// Command of the leader: the time of this version of a session's lease, or of a delay, is over.
pub(super) type Expiry = (u64, u64);

impl Lock {
    /// Gives the lock to the first waiters, as far as their modes allow. Later ones never overtake.
    fn grant(&mut self, position: u64) {
        while let Some(&(session, is_shared)) = self.queue.front()
            && self.delayed.is_none()
            && (self.holders.is_empty() || self.is_shared && is_shared)
        {
            if self.holders.is_empty() {
                (self.token, self.is_shared) = (position, is_shared);
            }
            self.holders.insert(session);
            self.queue.pop_front();
        }
    }

    fn is_waiting(&self, session: u64) -> bool {
        self.queue.iter().any(|(waiter, _)| *waiter == session)
    }

    /// Removes a session. Returns true if it held the lock.
    fn remove(&mut self, session: u64) -> bool {
        self.queue.retain(|(waiter, _)| *waiter != session);
        self.holders.remove(&session)
    }
}

impl LockTable {
    pub(crate) fn new(config: &Config) -> LockTable {
        let has = |name| config.bugs.has(name);
        let tokens =
            if has(UNFENCED_READS.name) { CheckedTokens::Writes } else { config.locks.tokens };
        LockTable {
            config: config.locks,
            sessions_max: config.sessions,
            sessions: BTreeMap::new(),
            locks: BTreeMap::new(),
            files: Files::new(tokens),
            frees_others: has(DEL_NO_OWNER.name),
            ended_waiters: has(NO_RECHECK.name).then(BTreeSet::new),
        }
    }

    /// Executes a [`LockCall`]. O(locks in use).
    pub(crate) fn apply(&mut self, position: u64, operation: &Operation) -> Answer {
        let key = &operation.key;
        let result = match LockCall::of(operation).ok_or(Refusal::Rejected)? {
            LockCall::KeepAlive { session } => {
                self.renew(session, position)?.and_then(|session| self.status(session))
            }
            LockCall::Acquire { session, is_shared } => match self.renew(session, position)? {
                Some(session) => Some(self.acquire(key, (session, is_shared), position)),
                None => self.grant_to_ended_waiter(key, session, position),
            },
            LockCall::Release { session } => Some(self.release(key, session, position)),
            LockCall::Read { token } => Some(self.files.access(key, token, None)),
            LockCall::Write { token, value } => Some(self.files.access(key, token, Some(value))),
        };
        Ok(Some(result.unwrap_or_else(LockReply::expired)))
    }

    /// Renews or opens a session, and returns its id; `None` if it has ended.
    fn renew(&mut self, session: u64, position: u64) -> Result<Option<u64>, Refusal> {
        let session = match session {
            0 if self.sessions.len() >= self.sessions_max as usize => {
                return Err(Refusal::Overloaded);
            }
            0 => position,
            _ if self.sessions.contains_key(&session) => session,
            _ => return Ok(None),
        };
        self.sessions.insert(session, position);
        Ok(Some(session))
    }

    /// Reply to a keep-alive; `None` if the session has ended. Events describe the current state,
    /// so a lost reply loses none: the session holds a lock, and others wait for it.
    pub(super) fn status(&self, session: u64) -> Option<Value> {
        let mut events = Vec::new();
        for (key, lock) in self.locks.iter().filter(|(_, lock)| lock.holders.contains(&session)) {
            events.push(Value::pair(Value::text("held"), key.clone()));
            if !lock.queue.is_empty() {
                events.push(Value::pair(Value::text("wanted"), key.clone()));
            }
        }
        let events = Value::List(events.into());
        self.sessions.contains_key(&session).then(|| self.reply("safe", session, events))
    }

    fn reply(&self, state: &str, session: u64, detail: Value) -> Value {
        LockReply { state: Value::text(state), session, lease: self.config.lease, detail }
            .to_value()
    }

    fn acquire(&mut self, key: &Value, (session, is_shared): (u64, bool), position: u64) -> Value {
        let lock = self.locks.entry(key.clone()).or_default();
        // A session that asks for another mode gives up its hold and its place first.
        if lock.holders.contains(&session) && lock.is_shared != is_shared
            || lock.queue.contains(&(session, !is_shared))
        {
            lock.remove(session);
        }
        if !lock.holders.contains(&session) && !lock.is_waiting(session) {
            lock.queue.push_back((session, is_shared));
        }
        lock.grant(position);
        match lock.holders.contains(&session).then_some(lock.token) {
            Some(token) => self.reply("granted", session, Value::Int(token as i64)),
            None => self.reply("waiting", session, Value::Nil),
        }
    }

    /// The planted bug `lock.no_recheck`.
    fn grant_to_ended_waiter(&self, key: &Value, session: u64, position: u64) -> Option<Value> {
        self.ended_waiters.as_ref().filter(|ended| ended.contains(&session))?;
        let is_free = self.locks.get(key).is_none_or(|lock| lock.holders.is_empty());
        Some(match is_free {
            true => self.reply("granted", session, Value::Int(position as i64)),
            false => self.reply("waiting", session, Value::Nil),
        })
    }

    fn release(&mut self, key: &Value, session: u64, position: u64) -> Value {
        let Some(lock) = self.locks.get_mut(key) else { return truth_value(false) };
        let has_held = lock.remove(session);
        if self.frees_others && !has_held {
            lock.holders.clear();
        }
        self.grant_all(position);
        truth_value(has_held)
    }

    fn grant_all(&mut self, position: u64) {
        self.locks.retain(|_, lock| {
            lock.grant(position);
            !lock.holders.is_empty() || lock.delayed.is_some()
        });
    }

    /// Leases of the sessions, and the lock delays.
    pub(super) fn leases(&self) -> Vec<Lease> {
        let LockConfig { lease, delay, .. } = self.config;
        let sessions =
            self.sessions.iter().map(|(&id, &version)| Lease { id, version, lasts: lease });
        let delays = self.locks.values().filter_map(|lock| lock.delayed);
        sessions.chain(delays.map(|id| Lease { id, version: id, lasts: delay })).collect()
    }

    /// Ends a session unless it was renewed since, or ends a lock delay.
    pub(crate) fn expire(&mut self, position: u64, (id, version): Expiry) {
        let ends_session = self.sessions.get(&id) == Some(&version);
        if ends_session {
            self.sessions.remove(&id);
        }
        for lock in self.locks.values_mut() {
            lock.delayed.take_if(|began| *began == id);
            if let Some(ended) = &mut self.ended_waiters
                && ends_session
                && lock.is_waiting(id)
            {
                ended.insert(id);
            }
            if ends_session && lock.remove(id) {
                lock.delayed = Some(position);
            }
        }
        self.grant_all(position);
    }
}
