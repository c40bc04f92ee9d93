//! Acceptor: promises and votes (*Paxos Made Simple*, §2.2 and §2.5).

use tribunal_history::NodeId;

use super::{Ballot, Message, MultiPaxos, Record, SlotValue, Vote};
use crate::{Effects, EventContext, WriteId, WriteOp};

/// Lowest limit for the votes in one part of a promise. Each part costs a round trip without a
/// leader, and after a crash of all nodes the candidate needs every vote since its snapshot.
const PROMISE_BATCH_MIN: u32 = 64;

impl MultiPaxos {
    /// Phase 1b: promises a ballot for all slots at once, and sends the votes from slot `first` on.
    pub(super) fn on_prepare(
        &mut self,
        at: EventContext,
        from: NodeId,
        ballot: Ballot,
        first: u64,
        out: &mut Effects<MultiPaxos>,
    ) {
        if ballot < self.promised {
            return out.send(from, Message::Refuse { promised: self.promised });
        }
        // This node cannot send votes that it has compacted. A candidate that needs them is too far
        // behind to lead; the node with the most applied slots can lead.
        if !self.has_votes_from(first) {
            return;
        }
        if ballot > self.promised {
            // A candidate that was cut off must not depose a working leader.
            if self.has_leader(at) {
                return;
            }
            self.follow(at, ballot, out);
        }
        // Also for each further part of the promise, which may take longer than the timeout.
        self.reset_election_timer(at, out);
        let most = self.config.batch_entries.max(PROMISE_BATCH_MIN) as usize;
        let values = self.votes.range(first..).map(|(_slot, vote)| &vote.value);
        let count = self.count_within_bytes(values.take(most));
        let mut votes = self.votes.range(first..).map(|(slot, vote)| (*slot, vote.clone()));
        let listed: Vec<(u64, Vote)> = votes.by_ref().take(count).collect();
        let next = votes.next().map(|(slot, _vote)| slot);
        out.send(from, Message::Promise { ballot, from: first, votes: listed, next });
    }

    /// Whether this node still has all its votes from slot `first` on.
    pub(super) fn has_votes_from(&self, first: u64) -> bool {
        // The planted bug `paxos.promises_compacted`: compacted slots count as empty.
        first > self.compacted || self.planted.promises_compacted
    }

    /// Phase 2b: votes for the leader's values.
    pub(super) fn on_accept(
        &mut self,
        at: EventContext,
        from: NodeId,
        ballot: Ballot,
        (values, chosen): (Vec<(u64, SlotValue)>, u64),
        out: &mut Effects<MultiPaxos>,
    ) {
        if !self.accept_leader(at, from, ballot, out) {
            return;
        }
        let slots: Vec<_> = values.iter().map(|(slot, _value)| *slot).collect();
        self.vote(ballot, values, out);
        self.learn(ballot, chosen, out);
        out.send(from, Message::Accepted { ballot, slots });
    }

    /// Whether a message comes from the leader of the highest ballot that this node knows. If so,
    /// the node follows that ballot; if the ballot is lower, the node sends a refusal.
    pub(super) fn accept_leader(
        &mut self,
        at: EventContext,
        from: NodeId,
        ballot: Ballot,
        out: &mut Effects<MultiPaxos>,
    ) -> bool {
        if ballot < self.promised {
            out.send(from, Message::Refuse { promised: self.promised });
            return false;
        }
        self.follow(at, ballot, out);
        self.last_contact = Some(at.monotonic);
        self.reset_election_timer(at, out);
        true
    }

    /// Votes for values, and returns the write after which the votes are durable. Ignores slots
    /// that are already applied.
    pub(super) fn vote(
        &mut self,
        ballot: Ballot,
        values: Vec<(u64, SlotValue)>,
        out: &mut Effects<MultiPaxos>,
    ) -> WriteId {
        let mut ops = Vec::new();
        for (slot, value) in values {
            let vote = Vote { ballot, value };
            if slot > self.machine.applied() && self.votes.get(&slot) != Some(&vote) {
                self.votes.insert(slot, vote.clone());
                ops.push(WriteOp::Record(Record::Vote { slot, vote }));
            }
        }
        if ops.is_empty() { out.last_write() } else { out.write(ops) }
    }
}
