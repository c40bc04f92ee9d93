//! Learner: decisions, and the answers to waiting requests.

use tribunal_history::{CoverageMark, Note, Value};

use super::instance::Instance;
use super::request::Waiting;
use super::{DECISION_LEARNED, Paxos, Proposal};
use crate::digest::chain;
use crate::multi_paxos::Ballot;
use crate::{Effects, Response, WriteId};

/// Number of keys whose decisions the invariants check: the integers from 0 on, which workloads
/// use. The limit bounds the memory of the invariants.
const WATCHED_KEYS: u64 = 1 << 20;

impl Paxos {
    /// Highest ballot that this node has promised for a key.
    pub(super) fn promised(&self, key: &Value) -> Ballot {
        match self.instances.get(key) {
            Some(Instance::Open { promised, .. }) => *promised,
            Some(Instance::Decided(_)) | None => Ballot::default(),
        }
    }

    /// Decision of a key; `None` if this node knows none.
    pub fn decision(&self, key: &Value) -> Option<&Proposal> {
        match self.instances.get(key) {
            Some(Instance::Decided(proposal)) => Some(proposal),
            Some(Instance::Open { .. }) | None => None,
        }
    }

    /// Learns a decision from another node.
    pub(super) fn on_decided(&mut self, key: Value, proposal: Proposal, out: &mut Effects<Paxos>) {
        if self.decision(&key).is_none() {
            out.note(Note::Mark(DECISION_LEARNED));
        }
        self.decide(&key, proposal, out);
    }

    /// Stores a decision, and answers all requests that wait for it.
    ///
    /// The decision is not written to disk: a majority has it, and this node's own promise and vote
    /// stay there until the next checkpoint.
    pub(super) fn decide(&mut self, key: &Value, proposal: Proposal, out: &mut Effects<Paxos>) {
        if self.decision(key).is_none() && self.has_room(key) {
            self.decisions += 1;
            if let Some(index) = invariant_index(key) {
                let digest = chain(0, 0, &proposal);
                out.note(Note::Appended { index, term: 0, digest });
            }
            self.instances.insert(key.clone(), Instance::Decided(proposal.clone()));
        }
        self.attempts.remove(key);
        let (done, waiting) =
            std::mem::take(&mut self.waiting).into_iter().partition(|waiting| waiting.key == *key);
        self.waiting = waiting;
        let done: Vec<Waiting> = done;
        for waiting in done {
            answer(&waiting, &proposal, out);
        }
        let of_key = |read: &super::reader::Read| read.key == *key;
        let reads: Vec<u64> =
            self.reads.iter().filter(|(_, read)| of_key(read)).map(|(number, _)| *number).collect();
        for read in reads.iter().filter_map(|number| self.reads.remove(number)) {
            let response = Response::Done(Some(proposal.value.clone()));
            // Waits for no write: a majority has the decision.
            out.reply_after(read.client, read.request, response, WriteId::NONE);
        }
    }
}

/// Answers a request with the decision: a read with its value, a proposal as a compare-and-set from
/// nil.
pub(super) fn answer(waiting: &Waiting, decided: &Proposal, out: &mut Effects<Paxos>) {
    let response = match &waiting.proposal {
        None => Response::Done(Some(decided.value.clone())),
        // `None` stands for the argument of the compare-and-set: the key was nil, as expected.
        Some(own) if own == decided => Response::Done(None),
        Some(own) => Response::Done(Some(Value::pair(decided.value.clone(), own.value.clone()))),
    };
    // Waits for no write: a majority has the decision.
    out.reply_after(waiting.client, waiting.request, response, WriteId::NONE);
}

/// Adds a coverage mark if a client repeated the proposal that is already decided.
pub(super) fn note_repeated(own: &Proposal, decided: &Proposal, out: &mut Effects<Paxos>) {
    if own == decided {
        out.note(Note::Mark(CoverageMark::DuplicateAnswered));
    }
}

/// Index at which the invariants store the decision of a key; `None` if they do not check the key.
fn invariant_index(key: &Value) -> Option<u64> {
    let Value::Int(number) = key else { return None };
    u64::try_from(*number).ok().filter(|number| *number < WATCHED_KEYS).map(|number| number + 1)
}
