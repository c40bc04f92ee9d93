//! Acceptor: promises and votes (*Paxos Made Simple*, §2.2).

use std::collections::BTreeMap;

use tribunal_history::{CoverageMark, Nanos, NodeId, Note, Value};

use super::instance::Instance;
use super::message::Body;
use super::{Paxos, Record, Vote};
use crate::machine::encode;
use crate::multi_paxos::Ballot;
use crate::{Effects, EventContext, WriteOp};

/// Time without a change after which the planted bug `paxos.forgets_state` deletes the state of a
/// key.
const EXPIRY: Nanos = Nanos::from_secs(2);

impl Paxos {
    /// Phase 1b: promises a ballot. Repeats the promise if the ballot is already promised, because
    /// the network may have lost the first answer.
    pub(super) fn on_prepare(
        &mut self,
        at: EventContext,
        from: NodeId,
        key: Value,
        ballot: Ballot,
        out: &mut Effects<Paxos>,
    ) {
        let Some((promised, vote)) = self.open_instance(at, from, &key, out) else { return };
        if ballot < promised {
            return self.answer(from, key, Body::Refuse { ballot, promised }, out);
        }
        if ballot > promised {
            self.instances
                .insert(key.clone(), Instance::Open { promised: ballot, vote: vote.clone() });
            // The planted bug `paxos.no_persist_promise`: a promise to another node is not written.
            if self.planted.no_persist_promise && from != self.me {
                self.highest = self.highest.max(ballot);
            } else {
                self.persist(at, Record::Promise { key: key.clone(), ballot }, ballot, out);
            }
        }
        // Leave out a vote in the same ballot: its proposer already has all promises that it needs,
        // and ignores this one.
        let vote = vote.filter(|vote| vote.ballot < ballot);
        self.answer(from, key, Body::Promise { ballot, vote }, out);
    }

    /// Phase 2b: votes for a proposal, unless a higher ballot is promised.
    pub(super) fn on_accept(
        &mut self,
        at: EventContext,
        from: NodeId,
        key: Value,
        vote: Vote,
        out: &mut Effects<Paxos>,
    ) {
        let Some((promised, known)) = self.open_instance(at, from, &key, out) else { return };
        let ballot = vote.ballot;
        // The planted bug `paxos.accept_lower`: the promise is not kept.
        if ballot < promised && !self.planted.accept_lower {
            return self.answer(from, key, Body::Refuse { ballot, promised }, out);
        }
        if known.as_ref() != Some(&vote) {
            // A vote is also a promise.
            let open = Instance::Open { promised: ballot.max(promised), vote: Some(vote.clone()) };
            self.instances.insert(key.clone(), open);
            // Recovery refuses a vote below a promise, which only a planted bug casts.
            if ballot >= promised && !self.planted.no_persist_vote {
                self.persist(at, Record::Vote { key: key.clone(), vote }, ballot, out);
            }
        }
        self.answer(from, key, Body::Accepted { ballot }, out);
    }

    /// Answers a read with this node's newest vote.
    pub(super) fn on_ask(
        &mut self,
        at: EventContext,
        from: NodeId,
        key: Value,
        read: u64,
        out: &mut Effects<Paxos>,
    ) {
        if let Some((_, vote)) = self.open_instance(at, from, &key, out) {
            self.answer(from, key, Body::Voted { read, vote }, out);
        }
    }

    /// Promised ballot and vote of this node for a key. `None` if the node takes no part in the
    /// decision: it has no room for the key, or it knows the decision, which it then sends to
    /// `from`.
    fn open_instance(
        &mut self,
        at: EventContext,
        from: NodeId,
        key: &Value,
        out: &mut Effects<Paxos>,
    ) -> Option<(Ballot, Option<Vote>)> {
        if self.planted.forgets_state {
            self.forget(at, key);
        }
        match self.instances.get(key) {
            Some(Instance::Open { promised, vote }) => Some((*promised, vote.clone())),
            Some(Instance::Decided(proposal)) => {
                let decided = Body::Decided(proposal.clone());
                self.answer(from, key.clone(), decided, out);
                None
            }
            None => self.has_room(key).then(Default::default),
        }
    }

    /// Whether the node stores the key or has room for it.
    pub(super) fn has_room(&self, key: &Value) -> bool {
        self.instances.len() < self.keys_max || self.instances.contains_key(key)
    }

    fn persist(
        &mut self,
        at: EventContext,
        record: Record,
        ballot: Ballot,
        out: &mut Effects<Paxos>,
    ) {
        self.highest = self.highest.max(ballot);
        if self.planted.forgets_state {
            self.changed.insert(record.key().clone(), at.monotonic);
        }
        out.write(vec![WriteOp::Record(record)]);
        // Without compaction the number of records stays 0, so that the explorer merges equal
        // states.
        self.records += u64::from(self.config.compact_entries < u64::MAX);
    }

    /// The planted bug `paxos.forgets_state`: deletes the state of a key that has not changed for
    /// [`EXPIRY`].
    fn forget(&mut self, at: EventContext, key: &Value) {
        let changed = self.changed.get(key).copied().unwrap_or_default();
        if at.monotonic.since(changed) > EXPIRY {
            self.changed.remove(key);
            self.instances.remove(key);
        }
    }

    /// Replaces the records by a checkpoint if there are enough. Waits for at least as many records
    /// as there are keys, so that the cost of a record does not grow with the number of keys.
    pub(super) fn compact(&mut self, out: &mut Effects<Paxos>) {
        let wanted = self.config.compact_entries.max(self.instances.len() as u64).max(1);
        if self.records < wanted {
            return;
        }
        self.records = 0;
        // The snapshot includes promises and votes whose records are not durable yet. The
        // checkpoint is durable only after these records, so nothing becomes visible too early.
        let snapshot = match self.planted.no_persist_vote {
            true => encode(&self.without_votes()),
            false => encode(&self.instances),
        };
        out.write(vec![WriteOp::Checkpoint { snapshot: snapshot.into(), tail: Vec::new() }]);
        out.note(Note::Mark(CoverageMark::Compacted));
    }

    /// The planted bug `paxos.no_persist_vote`: a checkpoint contains promises, but no votes.
    fn without_votes(&self) -> BTreeMap<Value, Instance> {
        let mut instances = self.instances.clone();
        for instance in instances.values_mut() {
            if let Instance::Open { vote, .. } = instance {
                *vote = None;
            }
        }
        instances
    }
}
