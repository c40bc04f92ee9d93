//! Client threads: free threads, due operations and deadlines.

use std::collections::{BTreeSet, VecDeque};

use tribunal_cluster::{Command, Entry};
use tribunal_history::{
    ErrorClass, Function, Nanos, NodeId, OpId, Operation, Outcome, Plan, ProcessId, RATE_MAX,
    Random, Value,
};

use super::Outstanding;
use super::node_mapping::NodeMapping;
use super::recorded_operations::RecordedOperations;

/// Maximum delay that a thread makes up for by shorter pauses. It covers late timers, which must
/// not reduce a high rate, but not the time spent waiting for a reply.
const CATCH_UP_MAX: Nanos = Nanos::from_millis(5);

/// Client threads of a run and their operations.
pub(super) struct Threads {
    pub(super) all: Vec<Thread>,
    /// Operations in progress, in order of their ids.
    outstanding: VecDeque<(OpId, Outstanding)>,
    /// Number of threads that work during the load. The others only probe nodes without a working
    /// thread.
    pub(super) working: u32,
    next_operation: u64,
    /// Mean time between two operations of a thread; zero for the maximum rate.
    interval: Nanos,
    operation_timeout: Nanos,
    /// Recorded operations of a scripted run.
    script: Option<RecordedOperations>,
    /// Start of the load.
    began: Nanos,
    /// Number of threads in a run without a script.
    thread_count: u32,
}

/// Client thread on one node. After an `info` outcome, the thread continues as a new process.
pub(super) struct Thread {
    pub(super) process: ProcessId,
    pub(super) node: NodeId,
    pub(super) busy: bool,
    /// Start time of the next operation.
    pub(super) due: Nanos,
    /// True after the first operation. The thread then stays on its node.
    is_settled: bool,
    /// Last operation of the current process.
    last_operation: Option<OpId>,
    /// Set if the next operation needs a new client.
    renewal: Option<OldClient>,
    random: Random,
}

/// Treatment of a client when its thread gets a new one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OldClient {
    Closes,
    /// It stays connected until the run ends.
    Stays,
}

impl Threads {
    pub(super) fn new(plan: &Plan, serving: &[NodeId]) -> Threads {
        // At least one for each serving node.
        let thread_count = plan.concurrency.max(serving.len() as u32);
        let script = plan.script.as_ref().map(RecordedOperations::new);
        let assignments: Vec<(ProcessId, NodeId)> = match &script {
            Some(script) => script.assignments().collect::<Vec<_>>(),
            None => (0..thread_count)
                .map(ProcessId)
                .zip(serving.iter().copied().cycle())
                .collect::<Vec<_>>(),
        };
        let all = (0..).zip(assignments).map(|(index, (process, node))| Thread {
            process,
            node,
            busy: false,
            due: Nanos::ZERO,
            is_settled: false,
            last_operation: None,
            renewal: None,
            random: plan.seed.child_at("pace", index).random(),
        });
        let all: Vec<Thread> = all.collect();
        let working = if script.is_some() { all.len() as u32 } else { plan.concurrency };
        let interval = match plan.rate {
            RATE_MAX => Nanos::ZERO,
            rate => Nanos(u64::from(plan.concurrency) * 1_000_000_000 / rate),
        };
        Threads {
            all,
            outstanding: VecDeque::new(),
            working,
            next_operation: 0,
            interval,
            operation_timeout: plan.operation_timeout,
            script,
            began: Nanos::ZERO,
            thread_count,
        }
    }

    /// Returns true for a scripted run.
    pub(super) const fn is_scripted(&self) -> bool {
        self.script.is_some()
    }

    /// Next recorded operation of a thread; `None` if none is left.
    pub(super) fn scripted(&mut self, index: u32) -> Option<Operation> {
        let operation = self.script.as_mut()?.take(index);
        if operation.is_none() {
            self.all[index as usize].due = Nanos::MAX;
        }
        operation
    }

    /// Schedules the first operation of each thread at a random time. Scripted operations keep
    /// their times.
    pub(super) fn begin(&mut self, now: Nanos) {
        self.began = now;
        if let Some(script) = &self.script {
            for (index, thread) in (0..).zip(&mut self.all) {
                thread.due = script.due(index).map_or(Nanos::MAX, |at| now + at);
            }
            return;
        }
        for thread in &mut self.all {
            thread.due = now + thread.pause(self.interval);
        }
    }

    /// Free working threads whose next operation is due, in the order of invocation.
    pub(super) fn due(&self, now: Nanos) -> Vec<u32> {
        if self.next_due().is_none_or(|next| next > now) {
            return Vec::new();
        }
        let mut due = Vec::new();
        for (index, thread) in self.all[..self.working as usize].iter().enumerate() {
            if !thread.busy && thread.due <= now && !self.must_wait_for_predecessor(thread, now) {
                due.push(index as u32);
            }
        }
        if let Some(script) = &self.script {
            due.sort_by_key(|index| script.script_position(*index));
        }
        due
    }

    /// Returns true if a scripted process must wait for its predecessor on the same thread. In the
    /// recorded run, the predecessor ended with `info` at the same time at which this process
    /// began, so the predecessor must end first.
    fn must_wait_for_predecessor(&self, thread: &Thread, now: Nanos) -> bool {
        let before = thread.process.0.checked_sub(self.thread_count).map(ProcessId);
        let Some(before) = before.filter(|_| self.script.is_some() && thread.due == now) else {
            return false;
        };
        let found = self.all.binary_search_by_key(&before, |thread| thread.process);
        found.is_ok_and(|index| self.all[index].busy && self.all[index].node == thread.node)
    }

    /// Start time of the next operation of a free working thread.
    pub(super) fn next_due(&self) -> Option<Nanos> {
        let working = &self.all[..self.working as usize];
        // Without a branch for each thread, because a processor cannot predict which ones are busy.
        let due = |thread: &Thread| thread.due.0 | u64::from(thread.busy).wrapping_neg();
        // Not `min`, for which this crate would call an unoptimised copy; see `Cargo.toml`.
        let mut earliest = u64::MAX;
        for thread in working {
            earliest = if due(thread) < earliest { due(thread) } else { earliest };
        }
        (earliest < u64::MAX).then_some(Nanos(earliest))
    }

    /// Earliest deadline of an operation in progress. Deadlines are in the order of invocation.
    pub(super) fn next_deadline(&self) -> Option<Nanos> {
        self.outstanding.front().map(|(_, operation)| operation.by)
    }

    /// Free thread on this node.
    pub(super) fn free_on(&self, node: NodeId) -> Option<u32> {
        let position = self.all.iter().position(|thread| thread.node == node && !thread.busy)?;
        Some(position as u32)
    }

    /// Free thread on a node that is not in `excluded`.
    pub(super) fn free(&self, excluded: &BTreeSet<NodeId>) -> Option<u32> {
        let is_free = |thread: &Thread| !thread.busy && !excluded.contains(&thread.node);
        self.all.iter().position(is_free).map(|index| index as u32)
    }

    /// Returns true if all threads on this node are free.
    pub(super) fn idle_on(&self, node: NodeId) -> bool {
        self.all.iter().all(|thread| thread.node != node || !thread.busy)
    }

    /// Moves a thread that has not invoked an operation yet to the node to which its node is
    /// mapped.
    pub(super) fn move_to_mapped_node(&mut self, index: u32, node_mapping: &NodeMapping) {
        let thread = &mut self.all[index as usize];
        if !thread.is_settled {
            thread.node = node_mapping.of(thread.node);
        }
    }

    /// Starts an operation on a free thread.
    pub(super) fn invoke(
        &mut self,
        now: Nanos,
        index: u32,
        operation: Operation,
        out: &mut Vec<Command>,
    ) {
        let thread = &mut self.all[index as usize];
        if let Some((old, last)) = thread.renewal.take().zip(thread.last_operation) {
            out.extend((old == OldClient::Closes).then_some(Command::Abandon(last)));
            self.retire(index);
        }
        let id = OpId(self.next_operation);
        self.next_operation += 1;
        let interval = self.interval;
        let by = now + self.operation_timeout;
        let thread = &mut self.all[index as usize];
        thread.busy = true;
        thread.last_operation = Some(id);
        thread.is_settled = true;
        thread.due = match &self.script {
            Some(script) => script.due(index).map_or(Nanos::MAX, |at| self.began + at),
            None => thread.due.max(now - CATCH_UP_MAX) + thread.pause(interval),
        };
        let (process, node) = (thread.process, thread.node);
        let entry = Entry::Invoke { time: now, process, node, operation: operation.clone() };
        out.push(Command::Record(entry));
        out.push(Command::Invoke { id, process, node, operation: operation.clone(), by });
        let begun = Outstanding { thread: index, operation, by, invoked: now };
        self.outstanding.push_back((id, begun));
    }

    /// Removes and returns an operation in progress.
    pub(super) fn take(&mut self, id: OpId) -> Option<Outstanding> {
        let position = self.outstanding.binary_search_by_key(&id, |(id, _)| *id).ok()?;
        self.outstanding.remove(position).map(|(_, operation)| operation)
    }

    /// Node of an operation in progress, and whether it certainly changes the data if it ends `ok`.
    pub(super) fn operation_of(&self, id: OpId) -> Option<(NodeId, bool)> {
        let position = self.outstanding.binary_search_by_key(&id, |(id, _)| *id).ok()?;
        let (_, outstanding) = &self.outstanding[position];
        Some((self.all[outstanding.thread as usize].node, is_change(&outstanding.operation)))
    }

    pub(super) fn in_progress(&self) -> impl Iterator<Item = &Outstanding> {
        self.outstanding.iter().map(|(_, it)| it)
    }

    /// Node of each operation in progress.
    pub(super) fn awaited_nodes(&self) -> impl Iterator<Item = NodeId> {
        self.outstanding.iter().map(|(_, it)| self.all[it.thread as usize].node)
    }

    /// Removes and returns the oldest operation, if its deadline has passed.
    pub(super) fn take_overdue(&mut self, now: Nanos) -> Option<(OpId, Outstanding)> {
        self.next_deadline().filter(|by| *by <= now)?;
        self.outstanding.pop_front()
    }

    /// Frees a thread after its operation.
    pub(super) fn free_again(&mut self, now: Nanos, index: u32) {
        let thread = &mut self.all[index as usize];
        thread.busy = false;
        thread.due = thread.due.max(now - CATCH_UP_MAX);
    }

    /// Gives the thread a new process. In a scripted run, ends the thread instead.
    pub(super) fn retire(&mut self, index: u32) {
        let count = self.all.len() as u32;
        let thread = &mut self.all[index as usize];
        if let Some(script) = &mut self.script {
            script.end(index);
            thread.due = Nanos::MAX;
            return;
        }
        thread.process = ProcessId(thread.process.0.saturating_add(count));
        thread.last_operation = None;
    }

    /// Makes each thread continue as a new process from its next operation. A new connection is a
    /// new session, so it cannot keep the old process.
    pub(super) fn renew(&mut self, old: OldClient) {
        self.all.iter_mut().for_each(|thread| thread.renewal = Some(old));
    }

    /// Ends the operations in progress at the end of the run.
    pub(super) fn close(&mut self, now: Nanos, out: &mut Vec<Command>) {
        for (id, operation) in std::mem::take(&mut self.outstanding) {
            let process = self.all[operation.thread as usize].process;
            let outcome = Outcome::Info(ErrorClass::RunEnded);
            out.push(Command::Abandon(id));
            out.push(Command::Record(Entry::Complete { time: now, process, outcome }));
        }
    }
}

impl Thread {
    /// Random time with mean `interval`.
    fn pause(&mut self, interval: Nanos) -> Nanos {
        Nanos(self.random.between(0, interval.0.saturating_mul(2)))
    }
}

/// A compare-and-set, a dequeue or a function of the user may turn out to be a read.
pub(super) fn is_change(operation: &Operation) -> bool {
    use Function::{Add, Append, Delete, Enqueue, FetchAdd, Generate, Push, Put, Send, Txn, Write};
    let writes = |step: &Value| {
        let kind = step.as_array().and_then(|parts| parts.first()?.as_text());
        matches!(kind, Some("w" | "append" | "insert" | "send"))
    };
    match operation.function {
        Add | Append | Delete | Enqueue | FetchAdd | Generate | Push | Put | Send | Write => true,
        Function::Transfer => true,
        Txn => operation.value.as_array().is_some_and(|steps| steps.iter().any(writes)),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_certain_change_counts_as_one() {
        let step = |kind| Value::List([Value::text(kind), Value::Int(1), Value::Int(2)].into());
        let txn = |kinds: [&'static str; 2]| Value::List(kinds.map(step).into());
        for (function, value, expected) in [
            (Function::Write, Value::Int(1), true),
            (Function::Contains, Value::Int(1), false),
            (Function::Poll, Value::Nil, false),
            (Function::Txn, txn(["r", "r"]), false),
            (Function::Txn, txn(["r", "append"]), true),
        ] {
            let operation = Operation::new(function, Value::Nil, value);
            assert_eq!(is_change(&operation), expected, "{operation:?}");
        }
    }
}
