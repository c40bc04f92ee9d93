//! Shows the history so far to a [`PartJudge`], and drops the operations that it names.

use super::Assembler;
use crate::ProcessId;
use crate::reading::{AfterPart, Part, PartJudge};

impl Assembler {
    /// Whether the history has grown enough for the next look of the judge.
    #[inline]
    pub(in crate::reading) fn is_part_full(&self) -> bool {
        self.history.len() > self.part_end
    }

    /// Asks the judge if a part is full. Returns false if the reading ends here. No entry may be
    /// half read, because values get new ids.
    #[inline]
    pub(in crate::reading) fn goes_on(&mut self, judge: &mut Option<&mut dyn PartJudge>) -> bool {
        !self.is_part_full() || judge.as_mut().is_none_or(|judge| self.end_part(&mut **judge))
    }

    #[cold]
    fn end_part(&mut self, judge: &mut dyn PartJudge) -> bool {
        let part = Part { history: &self.history, notes: &self.notes, is_ours: self.is_ours };
        let AfterPart::Continue { is_dropped, opened, events } = judge.judge(part) else {
            return false;
        };
        if is_dropped.contains(&true) {
            let (rest, kept) = self.history.thinned(&is_dropped, &mut |position| {
                opened.binary_search(&position).ok()?;
                self.next_temporary = self.next_temporary.checked_add(1)?;
                Some(ProcessId(self.next_temporary - 1))
            });
            let moved = |position: usize| kept.partition_point(|it| (*it as usize) < position);
            self.notes.dropped += (self.history.len() - rest.len()) as u64 / 2;
            self.lines = kept.iter().map(|position| self.lines[*position as usize]).collect();
            self.times.move_events(&moved);
            self.nemesis.move_events(&moved);
            self.history = rest;
        }
        self.part_end = self.history.len().saturating_add(events);
        true
    }
}
