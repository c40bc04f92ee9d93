//! Times at which faults are due, and the faults that can become due.

use tribunal_history::{At, Nanos};

use super::{FaultEntry, FaultTracker, Stage};

impl FaultTracker {
    pub(super) fn find_open(&mut self) {
        self.open.clear();
        for (index, entry) in self.entries.iter().enumerate() {
            let is_open = match (entry.stage, entry.record.planned.at) {
                (Stage::Done, _) => false,
                (Stage::Waiting, At::After { fault, .. }) => {
                    self.entry(fault).is_some_and(|earlier| earlier.record.installed.is_some())
                }
                _ => true,
            };
            if is_open {
                self.open.push(index);
            }
        }
    }

    pub(super) fn open_entries(&self) -> impl Iterator<Item = &FaultEntry> {
        self.open.iter().map(|index| &self.entries[*index])
    }

    /// Returns true if no start, heal or timeout is due.
    pub(super) fn is_idle(&self, now: Nanos) -> bool {
        self.idle_until.is_some_and(|until| now < until)
    }

    /// Start time of a waiting fault, if it is known.
    pub(super) fn begins(&self, entry: &FaultEntry, load: Nanos) -> Option<Nanos> {
        match &entry.start {
            Some(wait) if !self.unsupported.contains_key(&entry.record.planned.id) => {
                wait.event.map(|event| event.due)
            }
            _ => self.earliest(entry, load),
        }
    }

    /// Planned time of a waiting fault, if it is known. Its event may come later.
    pub(super) fn earliest(&self, entry: &FaultEntry, load: Nanos) -> Option<Nanos> {
        // Its place is known only when the earlier fault has its nodes.
        if let Some(earlier) = entry.aim.place.and_then(|place| self.entry(place.earlier()?))
            && matches!(earlier.stage, Stage::Waiting | Stage::Observing)
        {
            return None;
        }
        match entry.record.planned.at {
            At::Time(offset) => Some(load + offset),
            At::After { fault, delay } => Some(self.entry(fault)?.record.installed? + delay),
            At::Mark { mark } => *self.marks.get(&mark)?,
        }
    }

    /// Time of the next start, heal or timeout in the schedule.
    pub(in crate::run) fn next_due(&self, load: Nanos) -> Option<Nanos> {
        if let Some(until) = self.idle_until {
            return (until < Nanos::MAX).then_some(until);
        }
        let times = self.open_entries().filter_map(|entry| match entry.stage {
            Stage::Waiting => self.begins(entry, load).filter(|_| !self.must_wait(entry)),
            Stage::Active(heal_at) => heal_at,
            Stage::Observing | Stage::Installing | Stage::Healing | Stage::Done => None,
        });
        times.chain(self.observing_until).min()
    }

    /// Start time of the next waiting fault, if it is known.
    pub(in crate::run) fn next_begin(&self, load: Nanos) -> Option<Nanos> {
        let waiting = self.entries.iter().filter(|entry| entry.stage == Stage::Waiting);
        waiting.filter_map(|entry| self.begins(entry, load)).min()
    }
}
