//! Recorded operations of a scripted run. Such a run has no random operations and no phases after
//! the heal.

use std::collections::{BTreeMap, VecDeque};

use tribunal_history::{Nanos, NodeId, Operation, ProcessId, Record, Script, ScriptedOperation};

/// Remaining operations of a process: time, position in the script and operation.
type OperationQueue = VecDeque<(Nanos, u32, Operation)>;

/// Remaining operations of a script, with one thread per process.
#[derive(Clone, Debug)]
pub(super) struct RecordedOperations {
    threads: Vec<(ProcessId, NodeId, OperationQueue)>,
}

impl RecordedOperations {
    /// Distributes the operations of a script over threads, in order of the processes.
    pub(super) fn new(script: &Script) -> RecordedOperations {
        let mut processes: BTreeMap<ProcessId, (NodeId, OperationQueue)> = BTreeMap::new();
        for (position, scripted) in (0..).zip(&script.operations) {
            let ScriptedOperation { at, process, node, operation } = scripted;
            let (_, queue) = processes.entry(*process).or_insert((*node, OperationQueue::new()));
            queue.push_back((*at, position, operation.clone()));
        }
        let threads = processes.into_iter().map(|(process, (node, queue))| (process, node, queue));
        RecordedOperations { threads: threads.collect() }
    }

    /// Process and node of each thread.
    pub(super) fn assignments(&self) -> impl Iterator<Item = (ProcessId, NodeId)> {
        self.threads.iter().map(|(process, node, _)| (*process, *node))
    }

    /// Time of the thread's next operation, measured from the start of the load.
    pub(super) fn due(&self, thread: u32) -> Option<Nanos> {
        let (.., queue) = self.threads.get(thread as usize)?;
        queue.front().map(|(at, ..)| *at)
    }

    /// Position of the thread's next operation in the script. Operations with equal times start in
    /// this order.
    pub(super) fn script_position(&self, thread: u32) -> Option<u32> {
        let (.., queue) = self.threads.get(thread as usize)?;
        queue.front().map(|(_, position, _)| *position)
    }

    /// Removes and returns the thread's next operation.
    pub(super) fn take(&mut self, thread: u32) -> Option<Operation> {
        let (.., queue) = self.threads.get_mut(thread as usize)?;
        queue.pop_front().map(|(.., operation)| operation)
    }

    /// Drops the remaining operations of a thread whose process was retired.
    pub(super) fn end(&mut self, thread: u32) {
        if let Some((.., queue)) = self.threads.get_mut(thread as usize) {
            queue.clear();
        }
    }
}

/// Lists all operations of a recorded run, including those after the load.
pub fn scripted(record: &Record, load_began: Nanos) -> Vec<ScriptedOperation> {
    let history = &record.history;
    let calls = history.calls().into_iter().filter_map(|call| {
        Some(ScriptedOperation {
            at: call.invoked_at.since(load_began),
            process: call.process,
            node: call.node?,
            operation: Operation {
                function: call.function,
                key: history.values().get(call.key),
                value: history.values().get(call.argument),
            },
        })
    });
    calls.collect()
}
