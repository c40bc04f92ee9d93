//! Load that sends each function of a workload into each fault, on a connection that is open.
//!
//! It only delays the operations of the workload and adds reads, so it needs to know no function.

use std::collections::BTreeMap;

use tribunal_history::{FaultFamily, Nanos, NodeId, Operation, Outcome, Value};
use tribunal_workloads::Generator;

use super::timetable::{Round, SETTLE, Timetable};

/// Generator that follows a [`Timetable`].
pub(crate) struct AimedLoad {
    workload: Box<dyn Generator>,
    rounds: Vec<Round>,
    /// False for a user's generator, which takes the question for final reads as its end.
    adds_reads: bool,
    began: Option<Nanos>,
    /// Time since the load began.
    now: Nanos,
    /// Operation that each thread keeps back for the next fault.
    kept: BTreeMap<u32, Operation>,
    /// Whether the last operation of each thread shows that it is connected.
    is_connected: BTreeMap<u32, bool>,
    /// Keys that operations under a fault may have changed.
    unread: Vec<Value>,
}

impl AimedLoad {
    pub(crate) fn new(
        workload: Box<dyn Generator>,
        timetable: &Timetable,
        adds_reads: bool,
    ) -> AimedLoad {
        AimedLoad {
            workload,
            rounds: timetable.rounds.clone(),
            adds_reads,
            began: None,
            now: Nanos::ZERO,
            kept: BTreeMap::new(),
            is_connected: BTreeMap::new(),
            unread: Vec::new(),
        }
    }

    /// Draws an operation before a fault, and returns it unless the thread keeps it back.
    fn choose(&mut self, thread: u32, node: NodeId, takes_any: bool) -> Option<Operation> {
        if self.kept.contains_key(&thread) {
            return None;
        }
        let operation = self.workload.next(thread, node)?;
        let is_new = self.kept.values().all(|kept| kept.function != operation.function);
        if takes_any || is_new && self.is_connected.get(&thread) == Some(&true) {
            self.kept.insert(thread, operation);
            return None;
        }
        Some(operation)
    }

    /// Read that shows the effect of an operation before another one overwrites it.
    fn look(&mut self) -> Option<Operation> {
        let key = self.unread.pop().filter(|_| self.adds_reads)?;
        self.workload.final_reads().into_iter().find(|it| it.key == key && it.function.is_read())
    }
}

impl Generator for AimedLoad {
    fn advance(&mut self, now: Nanos) {
        self.now = now.since(*self.began.get_or_insert(now));
        self.workload.advance(now);
    }

    fn next(&mut self, thread: u32, node: NodeId) -> Option<Operation> {
        let now = self.now;
        let round = self.rounds.iter().rfind(|round| round.choose <= now);
        let Some(round) = round.filter(|it| it.fault.family != FaultFamily::Partition) else {
            return self.kept.remove(&thread).or_else(|| self.workload.next(thread, node));
        };
        if now < round.send {
            self.choose(thread, node, now >= round.rest)
        } else if round.fault.family == FaultFamily::Kill {
            // A dead node refuses at once, so its few clients have time for all functions.
            self.kept.remove(&thread).or_else(|| self.workload.next(thread, node))
        } else if now < round.end {
            self.kept.remove(&thread).inspect(|it| self.unread.push(it.key.clone()))
        } else if now >= round.end + SETTLE && !self.kept.contains_key(&thread) {
            self.look()
        } else {
            None
        }
    }

    fn completed(&mut self, thread: u32, operation: &Operation, outcome: &Outcome) {
        self.is_connected.insert(thread, matches!(outcome, Outcome::Ok(_)));
        self.workload.completed(thread, operation, outcome);
    }

    fn final_reads(&self) -> Vec<Operation> {
        self.workload.final_reads()
    }

    fn next_part(&self, read: &Operation, result: &Value) -> Option<Operation> {
        self.workload.next_part(read, result)
    }

    fn after_failure(&self, read: &Operation) -> Operation {
        self.workload.after_failure(read)
    }

    fn read_again(&self, earlier: &Operation) -> Option<Operation> {
        self.workload.read_again(earlier)
    }

    fn change_again(&mut self, thread: u32, earlier: &Operation) -> Option<Operation> {
        self.workload.change_again(thread, earlier)
    }

    fn probe(&self) -> Operation {
        self.workload.probe()
    }

    fn failure(&self) -> Option<String> {
        self.workload.failure()
    }
}
