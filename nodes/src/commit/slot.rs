//! A slot: the participant of transactions, with values, locks, outcomes and sessions.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tribunal_history::{NodeId, Object, Value};

use super::TransactionId;
use super::bugs::Planted;
use super::command::Action;
use super::placement::{SLOTS, SlotId};
use super::transaction::{Standing, Status, Step, Veto};
use crate::machine::with_element;

/// Everything that a shard knows about the keys of one slot. It moves as a whole.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Slot {
    /// Number of moves so far.
    pub(super) moves: u64,
    values: BTreeMap<Value, Value>,
    pub(super) prepared: BTreeMap<TransactionId, Prepared>,
    /// Commits that not all participants have confirmed, with these participants.
    pub(super) committed: BTreeMap<TransactionId, Vec<SlotId>>,
    /// Newest transaction of each coordinator that has ended here. Neither it nor an older one can
    /// be prepared any more, so *no record* stays true without a record of each abort.
    ended: BTreeMap<NodeId, TransactionId>,
    /// Last committed sequence number of each session.
    sessions: BTreeMap<u64, u64>,
    opened: u64,
}

/// Transaction that has voted *yes*. It holds locks on the keys that it reads and writes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Prepared {
    pub(super) participants: Vec<SlotId>,
    pub(super) standing: Standing,
    pub(super) is_overdue: bool,
    reads: BTreeSet<Value>,
    writes: BTreeMap<Value, Value>,
    results: Vec<Value>,
    /// Session and sequence number.
    sequence: Option<(u64, u64)>,
}

impl Slot {
    /// Opens a session whose id names this slot. The oldest one beyond `limit` is dropped.
    pub(super) fn open_session(&mut self, slot: SlotId, limit: u32) -> u64 {
        if self.sessions.len() >= limit as usize {
            self.sessions.pop_first();
        }
        self.opened += 1;
        let session = self.opened * u64::from(SLOTS) + u64::from(slot);
        self.sessions.insert(session, 0);
        session
    }

    /// Votes. A transaction never waits for a lock, so there are no deadlocks.
    pub(super) fn prepare(
        &mut self,
        (id, participants): (TransactionId, &[SlotId]),
        steps: &[Step],
        planted: Planted,
    ) -> Result<Vec<Value>, Veto> {
        if let Some(prepared) = self.prepared.get(&id) {
            return Ok(prepared.results.clone());
        }
        if self.ended.get(&id.coordinator).is_some_and(|ended| id <= *ended) {
            return Err(Veto::Conflict);
        }
        let mut new = Prepared {
            participants: participants.to_vec(),
            standing: Standing::of(Status::Prepared),
            is_overdue: false,
            reads: BTreeSet::new(),
            writes: BTreeMap::new(),
            results: Vec::new(),
            sequence: None,
        };
        for step in steps {
            // The planted bug `2pc.reads_pass_prepared`.
            if !(planted.reads_pass_prepared && matches!(step, Step::Read(_))) {
                self.require_unlocked(step)?;
            }
            self.execute(step, &mut new)?;
        }
        let results = new.results.clone();
        self.prepared.insert(id, new);
        Ok(results)
    }

    fn require_unlocked(&self, step: &Step) -> Result<(), Veto> {
        let conflicts = |other: &&Prepared| match step {
            Step::Read(key) => other.writes.contains_key(key),
            Step::Write(key, _) | Step::Append(key, _) | Step::Add(key, _) => {
                other.writes.contains_key(key) || other.reads.contains(key)
            }
            Step::Sequence { session, .. } => other.sequence.is_some_and(|it| it.0 == *session),
        };
        // Non-blocking means that participants which stay up never wait (Skeen 1981).
        let blocks = |other: &Prepared| other.is_overdue && !other.standing.was_down;
        match self.prepared.values().filter(conflicts).map(blocks).max() {
            None => Ok(()),
            Some(false) => Err(Veto::Conflict),
            Some(true) => Err(Veto::Blocked),
        }
    }

    fn execute(&self, step: &Step, new: &mut Prepared) -> Result<(), Veto> {
        let current = |key| new.writes.get(key).or(self.values.get(key)).cloned();
        let (key, value) = match step {
            Step::Read(key) => {
                new.results.push(current(key).unwrap_or_default());
                new.reads.insert(key.clone());
                return Ok(());
            }
            Step::Sequence { session, sequence } => {
                new.sequence = Some((*session, *sequence));
                return match self.sessions.get(session) {
                    None => Err(Veto::UnknownSession),
                    Some(last) if last == sequence => Err(Veto::Repeated),
                    Some(last) if last > sequence => Err(Veto::StaleSequence),
                    Some(_) => Ok(()),
                };
            }
            Step::Write(key, value) => (key, Some(value.clone())),
            Step::Append(key, it) => (key, with_element(&current(key).unwrap_or_default(), it)),
            Step::Add(key, amount) => {
                let sum = balance(&current(key).unwrap_or_default()).checked_add(*amount);
                (key, sum.filter(|sum| *sum >= 0).map(Value::Int))
            }
        };
        new.writes.insert(key.clone(), value.ok_or(Veto::Rejected)?);
        Ok(())
    }

    /// Performs an action. Returns the transaction's state after it, and whether the action
    /// committed (true) or discarded writes.
    pub(super) fn act(
        &mut self,
        id: TransactionId,
        action: Action,
        planted: Planted,
    ) -> (Standing, Option<bool>) {
        let Some(prepared) = self.prepared.get_mut(&id) else {
            self.refuse_up_to(id);
            if action == Action::Forget {
                self.committed.remove(&id);
            }
            let is_committed = self.committed.contains_key(&id);
            let status = if is_committed { Status::Committed } else { Status::Absent };
            return (Standing::of(status), None);
        };
        let standing = &mut prepared.standing;
        // The planted bug `3pc.ignores_epoch`.
        let obeys = |epoch| epoch >= standing.promised || planted.ignores_epoch;
        match action {
            Action::Ask if planted.recovery_races_prepare => {
                return (Standing::of(Status::Absent), None);
            }
            Action::TakeOver(_) if planted.rolls_back_prepared && prepared.writes.is_empty() => {
                return (Standing::of(Status::Absent), None);
            }
            Action::Ask | Action::Abort => return self.end(id, Status::Absent, false),
            Action::Commit { remember } => return self.end(id, Status::Committed, remember),
            Action::TakeOver(epoch) => standing.promised = standing.promised.max(epoch),
            Action::PreCommit(epoch) if obeys(epoch) => {
                (standing.status, standing.promised) = (Status::PreCommitted(epoch), epoch);
            }
            Action::PreAbort(epoch) if obeys(epoch) => {
                (standing.status, standing.promised) = (Status::PreAborted(epoch), epoch);
            }
            Action::Overdue => prepared.is_overdue = true,
            Action::PreCommit(_) | Action::PreAbort(_) | Action::Forget => {}
        }
        (prepared.standing, None)
    }

    fn end(&mut self, id: TransactionId, end: Status, remember: bool) -> (Standing, Option<bool>) {
        self.refuse_up_to(id);
        let prepared = self.prepared.remove(&id).expect("invariant: the caller has seen it");
        let commits = end == Status::Committed;
        let ended = (!prepared.writes.is_empty()).then_some(commits);
        if commits {
            self.values.extend(prepared.writes);
            if let Some((session, sequence)) = prepared.sequence {
                self.sessions.entry(session).and_modify(|last| *last = sequence);
            }
        }
        if remember {
            self.committed.insert(id, prepared.participants);
        }
        (Standing::of(end), ended)
    }

    fn refuse_up_to(&mut self, id: TransactionId) {
        let ended = self.ended.entry(id.coordinator).or_insert(id);
        *ended = id.max(*ended);
    }
}

/// Balance of an account with this value. An account that was never written has the first balance.
pub(super) const fn balance(value: &Value) -> i64 {
    match value {
        Value::Int(balance) => *balance,
        Value::Nil | Value::Text(_) | Value::List(_) => Object::BANK_BALANCE,
    }
}
