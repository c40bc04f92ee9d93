//! Removal of operations from a history that is still being read.

use super::{ByProcess, History, ProcessState};
use crate::{Event, EventKind, Function};

impl History {
    /// Returns the history without the operations whose invocations `is_dropped` marks, and without
    /// the values that only they had. Also returns the old position of each event. An outstanding
    /// operation always stays. O(events and their values).
    pub(crate) fn without(&self, is_dropped: &[bool]) -> (History, Vec<u32>) {
        let mut rest = History { clock: self.clock, test: self.test.clone(), ..History::default() };
        let (mut positions, mut is_kept) = (Vec::new(), ByProcess::default());
        for (position, event) in (0..).zip(&self.events) {
            if event.kind == EventKind::Invoke {
                let is_outstanding = || self.outstanding(event.process) == Some(position);
                let stays = is_dropped.get(position as usize) != Some(&true) || is_outstanding();
                is_kept.insert(event.process, stays);
            }
            if !is_kept[&event.process] {
                continue;
            }
            let mut copy = |id| rest.values.intern(&self.values.get(id));
            let function = match event.function {
                Function::Other(name) => Function::Other(copy(name)),
                known => known,
            };
            let (key, value, error) = (copy(event.key), copy(event.value), copy(event.error));
            let error_text = copy(self.error_text(position));
            let mark = self.consumer_mark(position).map(|mark| mark.with_values(&mut copy));
            let pushed = rest.push(Event { function, key, value, error, ..*event });
            let now = pushed.expect("invariant: whole operations of a history are a history");
            rest.add_remark(error_text, self.answered_by(position));
            rest.consumer_marks.extend(mark.map(|mark| (now, mark)));
            rest.finals.extend(self.is_marked_final(position).then_some(now));
            positions.push(position);
        }
        let retired = self.processes.iter().filter(|(_, state)| **state == ProcessState::Retired);
        rest.processes.extend(retired);
        (rest, positions)
    }
}
