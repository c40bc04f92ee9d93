//! Client sessions, which ensure that a repeated command is applied only once.
//!
//! The design follows Ongaro's thesis (2014), §6.3. Only log entries open, use and drop sessions,
//! never a clock, so that every replica has the same table at the same position.

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};

use serde::{Deserialize, Serialize};
use tribunal_history::Operation;

use crate::{Refusal, Response};

/// State of one session.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Session {
    /// Position of the last log entry that used the session.
    used: u64,
    /// Sequence number of the last applied command; 0 before the first.
    sequence: u64,
    /// Answer to the last applied command; `None` before the first.
    reply: Option<Response>,
    #[serde(skip)]
    command: LastCommand,
}

/// Last command of a session; `None` after a snapshot was read.
///
/// A system that loses the end of its log can give one id to two clients. Their commands then tell
/// them apart, so that neither gets the other's answer. Comparisons and hashes ignore it, because
/// replicas with the same log may differ in it.
#[derive(Clone, Debug, Default)]
struct LastCommand(Option<Operation>);

impl PartialEq for LastCommand {
    fn eq(&self, _: &LastCommand) -> bool {
        true
    }
}

impl Eq for LastCommand {}

impl Hash for LastCommand {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

/// Decision whether a command is applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Admission {
    /// The command is new and must be applied.
    New,
    /// The command repeats the last one, which had this answer.
    Repeated(Response),
    /// The command must not be applied.
    Refused(Refusal),
}

/// Table of open sessions.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Sessions {
    open: BTreeMap<u64, Session>,
    /// Each session by one of its uses, to find the least recently used one. A command leaves its
    /// session's entry unchanged; only [`Sessions::drop_oldest`] moves it to the last use. Not
    /// stored in snapshots; rebuilt from `open`.
    #[serde(skip)]
    by_use: BTreeMap<u64, u64>,
    #[serde(skip)]
    limit: usize,
}

// Tables that differ only in `by_use` behave equally, so they are one state of a model checker.
impl PartialEq for Sessions {
    fn eq(&self, other: &Sessions) -> bool {
        (&self.open, self.limit) == (&other.open, other.limit)
    }
}

impl Eq for Sessions {}

impl Hash for Sessions {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (&self.open, self.limit).hash(state);
    }
}

impl Sessions {
    /// Creates an empty table for at most `limit` sessions. A limit of 0 counts as 1.
    pub fn new(limit: u32) -> Sessions {
        let limit = (limit as usize).max(1);
        Sessions { open: BTreeMap::new(), by_use: BTreeMap::new(), limit }
    }

    /// Number of open sessions.
    pub fn len(&self) -> usize {
        self.open.len()
    }

    /// Whether no session is open.
    pub fn is_empty(&self) -> bool {
        self.open.is_empty()
    }

    /// Opens the session with the id `index`. Returns true if the least recently used session was
    /// dropped to make room.
    pub(super) fn open(&mut self, index: u64) -> bool {
        let full = self.open.len() >= self.limit;
        if full {
            self.drop_oldest();
        }
        self.open.insert(
            index,
            Session { used: index, sequence: 0, reply: None, command: LastCommand(None) },
        );
        self.by_use.insert(index, index);
        full
    }

    /// Drops the least recently used session. Takes O(log n) time for each session that was used
    /// since its entry in `by_use` was made.
    fn drop_oldest(&mut self) {
        while let Some((noted, id)) = self.by_use.pop_first() {
            match self.open.get(&id) {
                Some(session) if session.used != noted => self.by_use.insert(session.used, id),
                _ => return drop(self.open.remove(&id)),
            };
        }
    }

    /// Decides whether a command is applied, and marks its session as used at `index`.
    pub(super) fn admit(
        &mut self,
        index: u64,
        (session, sequence): (u64, u64),
        operation: &Operation,
    ) -> Admission {
        let Some(found) = self.open.get_mut(&session) else {
            return Admission::Refused(Refusal::UnknownSession);
        };
        found.used = index;
        let is_other = || found.command.0.as_ref().is_some_and(|last| last != operation);
        match (sequence.cmp(&found.sequence), &found.reply) {
            (std::cmp::Ordering::Greater, _) => Admission::New,
            (std::cmp::Ordering::Equal, _) if is_other() => {
                Admission::Refused(Refusal::UnknownSession)
            }
            (std::cmp::Ordering::Equal, Some(reply)) => Admission::Repeated(reply.clone()),
            _ => Admission::Refused(Refusal::StaleSequence),
        }
    }

    /// Stores the answer to a session's newest command in place of the previous one.
    pub(super) fn keep(
        &mut self,
        (session, sequence): (u64, u64),
        operation: &Operation,
        reply: Response,
    ) {
        if let Some(found) = self.open.get_mut(&session) {
            found.sequence = sequence;
            found.reply = Some(reply);
            found.command = LastCommand(Some(operation.clone()));
        }
    }

    /// Makes every stored answer [`Response::Unknown`]. A repeated command is still not applied.
    pub(super) fn forget_answers(&mut self) {
        for reply in self.open.values_mut().filter_map(|session| session.reply.as_mut()) {
            *reply = Response::Unknown;
        }
    }

    /// Restores the parts of a decoded table that are not stored. Returns false if two sessions
    /// have the same last use.
    pub(super) fn complete(&mut self, limit: u32) -> bool {
        self.limit = (limit as usize).max(1);
        self.by_use = self.open.iter().map(|(id, session)| (session.used, *id)).collect();
        self.by_use.len() == self.open.len()
    }
}
