//! Removal of operations from a history that still grows, and the numbers of the events that remain.

use std::ops::Range;

use super::{ByProcess, History, ProcessState};
use crate::{Dropped, Event, EventKind, Function, Nanos, ProcessId};

impl History {
    /// Figures of the operations that a long run has dropped from memory; `None` if the history is
    /// whole.
    pub fn dropped(&self) -> Option<&Dropped> {
        self.dropped.as_deref()
    }

    /// Whether no operation was dropped or left unread.
    #[doc(hidden)]
    pub const fn is_whole(&self) -> bool {
        !self.is_part && self.dropped.is_none()
    }

    /// Records that later operations are missing, so that the history is not whole.
    #[doc(hidden)]
    pub const fn mark_as_part(&mut self) {
        self.is_part = true;
    }

    /// Number of operations, including [dropped](History::dropped) ones. O(processes).
    pub fn operations(&self) -> u64 {
        let open = self.processes.values().filter(|it| matches!(it, ProcessState::Outstanding(_)));
        (self.len() + open.count()) as u64 / 2 + self.dropped().map_or(0, Dropped::operations)
    }

    /// Says which operations the history lacks. [`Dropped::add`] must have counted all of them.
    #[doc(hidden)]
    pub fn set_dropped(&mut self, dropped: Dropped) {
        self.dropped = Some(dropped).filter(|it| it.operations() > 0).map(Box::new);
    }

    /// Number of the event at this position among all events of the run, as in its file. It differs
    /// from the position only if operations were [dropped](History::dropped).
    #[inline]
    pub fn number_of(&self, position: u32) -> u32 {
        self.dropped.as_ref().map_or(position, |dropped| dropped.number_of(position))
    }

    /// Position of the event with this number; `None` if the history lacks it.
    pub fn position_of(&self, number: u32) -> Option<u32> {
        let position = self.dropped.as_ref().map_or(Some(number), |it| it.position_of(number));
        position.filter(|position| (*position as usize) < self.len())
    }

    /// Event with this number; `None` if the history lacks it.
    pub fn numbered(&self, number: u32) -> Option<&Event> {
        self.events.get(self.position_of(number)? as usize)
    }

    /// Longest range of positions around this one in which no event was dropped. O(its length).
    pub fn unbroken_around(&self, position: u32) -> Range<u32> {
        let lacks = |position| self.number_of(position) - position;
        let is_apart = |other: &u32| lacks(*other) != lacks(position);
        let end = (position..self.len() as u32).find(is_apart).unwrap_or(self.len() as u32);
        (0..position).rfind(is_apart).map_or(0, |before| before + 1)..end
    }

    /// The events before this time, at the same positions. It has no figures of dropped operations.
    pub(crate) fn before(&self, end: Nanos) -> History {
        let mut prefix = self.emptied();
        for event in self.events.iter().take_while(|event| event.time < end) {
            let at = prefix.push(*event).expect("invariant: a prefix of a history is a history");
            prefix.add_remark(self.error_text(at), self.answered_by(at));
            prefix.consumer_marks.extend(self.consumer_mark(at).map(|mark| (at, mark)));
            prefix.finals.extend(self.is_marked_final(at).then_some(at));
        }
        prefix
    }

    /// Each event with its position, and whether it stays if the operations with these marks go.
    pub(crate) fn fates(&self, is_dropped: &[bool]) -> impl Iterator<Item = (u32, &Event, bool)> {
        let mut is_kept = ByProcess::default();
        (0..).zip(&self.events).map(move |(position, event)| {
            if event.kind == EventKind::Invoke {
                let is_outstanding = || self.outstanding(event.process) == Some(position);
                let stays = is_dropped.get(position as usize) != Some(&true) || is_outstanding();
                is_kept.insert(event.process, stays);
            }
            (position, event, is_kept[&event.process])
        })
    }

    /// Returns the history without the operations whose invocations `is_dropped` marks, and without
    /// the values that only they had. Also returns the old position of each event. An outstanding
    /// operation always stays. O(events and their values).
    #[doc(hidden)]
    pub fn without(&self, is_dropped: &[bool]) -> (History, Vec<u32>) {
        self.thinned(is_dropped, &mut |_| None)
    }

    /// As [`History::without`]. An operation for whose invocation `opened` returns an unused
    /// process becomes that of this process, and its outcome unknown.
    pub(crate) fn thinned(
        &self,
        is_dropped: &[bool],
        opened: &mut dyn FnMut(u32) -> Option<ProcessId>,
    ) -> (History, Vec<u32>) {
        let mut rest = History { clock: self.clock, test: self.test.clone(), ..History::default() };
        let (mut positions, mut moved) = (Vec::new(), ByProcess::default());
        for (position, event, _) in self.fates(is_dropped).filter(|(.., stays)| *stays) {
            let event = match event.kind {
                EventKind::Invoke => opened(position).map(|process| {
                    let alone = Event { process, ..*event };
                    moved.insert(event.process, alone);
                    alone
                }),
                _ => moved.remove(&event.process).map(|invocation| Event {
                    time: event.time,
                    kind: EventKind::Info,
                    ..invocation
                }),
            }
            .unwrap_or(*event);
            let mut copy = |id| rest.values.copy_from(&self.values, id);
            let function = match event.function {
                Function::Other(name) => Function::Other(copy(name)),
                known => known,
            };
            let (key, value, error) = (copy(event.key), copy(event.value), copy(event.error));
            let error_text = copy(self.error_text(position));
            let mark = self.consumer_mark(position).map(|mark| mark.with_values(&mut copy));
            let pushed = rest.push(Event { function, key, value, error, ..event });
            let now = pushed.expect("invariant: whole operations of a history are a history");
            rest.add_remark(error_text, self.answered_by(position));
            rest.consumer_marks.extend(mark.map(|mark| (now, mark)));
            rest.finals.extend(self.is_marked_final(position).then_some(now));
            positions.push(position);
        }
        let retired = self.processes.iter().filter(|(_, state)| **state == ProcessState::Retired);
        rest.processes.extend(retired);
        rest.is_part = self.is_part || rest.len() < self.len();
        rest.lacks_real_time = self.lacks_real_time;
        (rest, positions)
    }
}
