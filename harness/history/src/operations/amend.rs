//! Copies of a history with some operations dropped or left without a known outcome.

use std::collections::{BTreeMap, BTreeSet};

use crate::{Event, EventKind, History, ProcessId};

/// Treatment of an operation in an amended copy of a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Amendment {
    /// The operation stays unchanged.
    Keep,
    /// The operation stays, but its outcome becomes unknown (`info`).
    Open,
    /// The operation is removed, with its completion.
    Drop,
}

impl History {
    /// Returns an amended copy of the history, and for each event of the copy its position in
    /// `self`. `fate` receives the position of an invocation and returns the treatment of that
    /// operation. If a process continues after an operation with [`Amendment::Open`], its later
    /// operations get a new process number, because a process never invokes after an `info`.
    /// O(events · log processes).
    pub fn amended(&self, fate: impl Fn(u32) -> Amendment) -> (History, Vec<u32>) {
        let last = self.events().iter().map(|event| event.process.0).max().unwrap_or(0);
        let mut copy = AmendedCopy {
            history: self.emptied(),
            positions: Vec::with_capacity(self.len()),
            renamed: BTreeMap::new(),
            next_process: last.saturating_add(1),
        };
        let mut fates: BTreeMap<ProcessId, Amendment> = BTreeMap::new();
        let mut open: BTreeSet<ProcessId> = BTreeSet::new();
        for (position, event) in self.events().iter().enumerate() {
            let position = position as u32;
            if event.kind == EventKind::Invoke {
                let fate = fate(position);
                fates.insert(event.process, fate);
                if fate != Amendment::Drop {
                    if open.remove(&event.process) {
                        copy.rename(event.process);
                    }
                    if self.is_marked_final(position) {
                        copy.history.mark_final(copy.positions.len() as u32);
                    }
                    if let Some(mark) = self.consumer_mark(position) {
                        copy.history.mark_consumer(copy.positions.len() as u32, mark);
                    }
                    copy.write(position, *event);
                }
                continue;
            }
            match fates.get(&event.process) {
                Some(Amendment::Open) => {
                    open.insert(event.process);
                    copy.write(position, Event { kind: EventKind::Info, ..*event });
                }
                Some(Amendment::Keep) => copy.write(position, *event),
                Some(Amendment::Drop) | None => continue,
            }
            copy.history.add_remark(self.error_text(position), self.answered_by(position));
        }
        (copy.history, copy.positions)
    }
}

/// A copy under construction.
struct AmendedCopy {
    history: History,
    /// For each event of the copy, its position in the original history.
    positions: Vec<u32>,
    /// New numbers of the processes that continue after an operation with [`Amendment::Open`].
    renamed: BTreeMap<ProcessId, ProcessId>,
    next_process: u32,
}

impl AmendedCopy {
    fn rename(&mut self, process: ProcessId) {
        self.renamed.insert(process, ProcessId(self.next_process));
        self.next_process = self.next_process.saturating_add(1);
    }

    fn write(&mut self, position: u32, event: Event) {
        let process = self.renamed.get(&event.process).copied().unwrap_or(event.process);
        let written = self.history.push(Event { process, ..event });
        written.expect("invariant: an amended copy of a well-formed history is well-formed");
        self.positions.push(position);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Completion, Function, Nanos, Operation, Outcome, Value};

    fn history() -> History {
        let mut history = History::new();
        for number in 0..3 {
            let value = Value::Int(number);
            let write = Operation { function: Function::Write, key: Value::Nil, value };
            history.invoke(Nanos(1), ProcessId(0), None, &write).unwrap();
            history.complete(Nanos(2), ProcessId(0), &Outcome::Ok(Value::Nil)).unwrap();
        }
        history
    }

    #[test]
    fn a_process_is_renumbered_after_an_open_operation() {
        let (amended, kept) =
            history().amended(|at| if at == 0 { Amendment::Open } else { Amendment::Keep });
        let calls = amended.calls();
        assert_eq!(kept, [0, 1, 2, 3, 4, 5]);
        assert_eq!(calls[0].completion, Completion::Info);
        assert!(matches!(calls[1].completion, Completion::Ok(_)));
        assert_eq!(calls.iter().map(|call| call.process.0).collect::<Vec<_>>(), [0, 1, 1]);
    }

    #[test]
    fn a_dropped_operation_loses_its_completion_too() {
        let (amended, kept) =
            history().amended(|at| if at == 2 { Amendment::Drop } else { Amendment::Keep });
        assert_eq!(kept, [0, 1, 4, 5]);
        assert_eq!(amended.calls().len(), 2);
        let same = history().amended(|_| Amendment::Keep).0;
        assert_eq!(same.events(), history().events());
    }
}
