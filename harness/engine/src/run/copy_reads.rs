//! Last final reads, which ask every serving node.
//!
//! One read of a key cannot tell a lost write from a stale copy. A copy may also be only late, so
//! keys whose copies differ are read again until the recovery limit.

use std::collections::BTreeMap;

use tribunal_cluster::Command;
use tribunal_history::{Nanos, NodeId, Object, Operation, Outcome, Value};
use tribunal_workloads::Generator;

use super::Run;
use super::last_answers::comparable;
use super::phases::FINAL_READ_TIME;

/// Number of keys that every node is asked for, unless the verdict depends on each. A longer run
/// takes its last ones.
const KEYS_MAX: usize = 1_000;
/// Number of failures in a row after which a node is not asked again.
const FAILURES_MAX: u32 = 5;
/// Pause before the second round. It doubles with each round.
const PAUSE_MIN: Nanos = Nanos::from_millis(100);
const PAUSE_MAX: Nanos = Nanos::from_secs(2);

/// Rounds in which each node reads the keys that are still open, one at a time.
pub(super) struct CopyReads {
    object: Object,
    /// Reads of this round.
    reads: Vec<Operation>,
    readers: BTreeMap<NodeId, Reader>,
    round_at: Nanos,
    pause: Nanos,
    /// Whether one node reads at a time. Without a leader, reads of one key can abort each other.
    takes_turns: bool,
}

/// Progress of one node.
#[derive(Default)]
struct Reader {
    /// Results of this round so far; `None` for a read that failed.
    answers: Vec<Option<Value>>,
    /// Thread of the read in progress.
    thread: Option<u32>,
    failures: u32,
}

impl CopyReads {
    /// Takes the outcome of any operation.
    pub(super) fn completed(&mut self, node: NodeId, thread: u32, outcome: &Outcome) {
        let Some(reader) = self.readers.get_mut(&node) else { return };
        if reader.thread.take_if(|it| *it == thread).is_none() {
            return;
        }
        let answer = if let Outcome::Ok(value) = outcome {
            Some(comparable(self.object, value))
        } else {
            None
        };
        reader.failures = if answer.is_some() { 0 } else { reader.failures + 1 };
        reader.answers.push(answer);
        if reader.failures >= FAILURES_MAX {
            self.readers.remove(&node);
        }
    }

    /// Keeps the keys whose answers differ, are missing, or lack an awaited write.
    fn end_round(&mut self, now: Nanos, generator: &dyn Generator) {
        let is_open = |index: &usize| {
            let mut answers = self.readers.values().map(|reader| &reader.answers[*index]);
            answers.next().is_some_and(|first| {
                first.is_none()
                    || answers.any(|it| it != first)
                    || generator.awaits_write(&self.reads[*index]) == Some(true)
            })
        };
        self.reads =
            (0..self.reads.len()).filter(is_open).map(|at| self.reads[at].clone()).collect();
        self.takes_turns = self.readers.values().any(|reader| reader.answers.contains(&None));
        self.readers.values_mut().for_each(|reader| reader.answers.clear());
        (self.round_at, self.pause) = (now + self.pause, self.pause.times(2).min(PAUSE_MAX));
    }
}

impl Run {
    /// Starts the reads that are due. Returns the time of the next call, unless an operation ends
    /// earlier; `None` if nothing is left to read.
    pub(super) fn read_copies(&mut self, now: Nanos, out: &mut Vec<Command>) -> Option<Nanos> {
        if self.phases.copies.is_none() {
            let copies = self.plan_copy_reads(now)?;
            let time = FINAL_READ_TIME.times(copies.reads.len() as u64);
            (self.phases.deadline, self.phases.copies) =
                (self.phases.deadline + time, Some(copies));
        }
        let copies = self.phases.copies.as_mut()?;
        if copies.readers.values().all(|reader| reader.answers.len() == copies.reads.len()) {
            copies.end_round(now, &*self.generator);
            // Where the verdict depends on the wait, only a second interrupt ends it.
            let may_end = self.interrupted && self.generator.awaits_write(&self.probe).is_none();
            if copies.reads.is_empty() || may_end {
                return None;
            }
        }
        if now < copies.round_at {
            return Some(copies.round_at);
        }
        let mut is_busy = copies.readers.values().any(|reader| reader.thread.is_some());
        for (node, reader) in copies.readers.iter_mut().filter(|(_, it)| it.thread.is_none()) {
            if let Some(read) = copies.reads.get(reader.answers.len())
                && !(is_busy && copies.takes_turns)
                && let Some(thread) = self.threads.free_on(*node)
            {
                is_busy = true;
                reader.thread = Some(thread);
                self.threads.invoke(now, thread, read.clone(), out);
            }
        }
        Some(Nanos::MAX)
    }

    fn plan_copy_reads(&self, now: Nanos) -> Option<CopyReads> {
        let applies = self.has_foreign_nodes()
            && (matches!(self.object, Object::Register | Object::Map)
                || self.generator.awaits_write(&self.probe).is_some())
            && !self.generator.limits_final_reads();
        let mut reads = applies.then(|| self.generator.final_reads())?;
        reads.retain(|read| read.function.is_read());
        if self.generator.awaits_write(&self.probe).is_none() {
            reads.drain(..reads.len().saturating_sub(KEYS_MAX));
        }
        let readers = self.phases.recovered.keys().map(|node| (*node, Reader::default())).collect();
        Some(CopyReads {
            object: self.object,
            reads,
            readers,
            round_at: now,
            pause: PAUSE_MIN,
            takes_turns: false,
        })
    }
}
