//! Reads the record of a long run in parts, and keeps only the operations that are needed.

mod lists;

use std::io;

use tribunal_checkers::{Budget, Isolation};
use tribunal_history::reading::{AfterPart, Part, PartJudge};
use tribunal_history::{Dropped, Event, EventKind, GateKind, History, Nanos, Phase, Record, Trial};

use super::{RunFolder, StoreError};
use crate::judge::Window;

/// Number of events that are read at a time, and that a page has on each side of a violation.
const PART_EVENTS: u32 = 1 << 18;

/// Record, with warnings about missing parts.
type Read = Result<(Record, Vec<String>), StoreError>;

impl RunFolder {
    /// Notes in `run.json` that the run drops operations, so that it is read in parts even if it is
    /// killed.
    pub(crate) fn mark_as_long(&self) -> Result<(), StoreError> {
        let mut trial = self.trial()?;
        trial.health.push(GateKind::JudgedInParts.row("legal operations; the file has them"));
        self.replace_json("run.json", &trial)
    }

    /// As [`RunFolder::record`], for showing the run. If the run dropped operations from memory,
    /// the history has those of its first counterexample, those around it, and the last ones.
    ///
    /// # Errors
    /// As [`RunFolder::record`].
    pub fn shown_record(&self, trial: &Trial) -> Read {
        if trial.health_row(GateKind::JudgedInParts).is_none() {
            return self.record();
        }
        let witness = trial.violations().find_map(|finding| finding.witness.as_ref());
        let shown: Vec<u32> =
            witness.iter().flat_map(|it| &it.operations).map(|it| it.index).collect();
        let (middle, until) = (shown.last().copied(), end_of_load(trial));
        self.record_with(trial.plan.time_limit, u64::MAX, &|history, position, event| {
            let number = history.number_of(position);
            position + PART_EVENTS >= history.len() as u32
                || event.time >= until
                || middle.is_some_and(|middle| middle.abs_diff(number) < PART_EVENTS)
                || shown.contains(&number)
        })
    }

    /// As [`RunFolder::record`], without the operations that `window` drops, for judging the run.
    ///
    /// # Errors
    /// As [`RunFolder::record`].
    #[doc(hidden)]
    pub fn judged_record(&self, trial: &Trial, mut window: Window, budget: &Budget<'_>) -> Read {
        let until = end_of_load(trial);
        if window.lists().is_some() {
            return self.judged_lists(window, (trial.plan.time_limit, until), budget);
        }
        let record = self.record_of_faults()?;
        let mut judging = Judging { window, record, until, budget, is_full: false };
        let (mut record, warnings) = self.record_in_parts(Some(&mut judging))?;
        record.history.set_dropped(judging.window.dropped().clone());
        self.restore_doubted_keys(&mut record, trial.plan.time_limit, budget.bytes)?;
        Ok((record, warnings))
    }

    /// Gives a history that lacks operations all those of the keys on which a value was seen that
    /// it does not write. `load` is the planned length of the load.
    ///
    /// # Errors
    /// As [`RunFolder::record`], or if the operations take more than `bytes_max`.
    #[doc(hidden)]
    pub fn restore_doubted_keys(
        &self,
        record: &mut Record,
        load: Nanos,
        bytes_max: u64,
    ) -> Result<(), StoreError> {
        let kept = &record.history;
        let keys = kept.dropped().map(|_| Window::keys_in_doubt(kept)).unwrap_or_default();
        if !keys.is_empty() {
            let (restored, _) =
                self.record_with(load, bytes_max, &|history, position, event| {
                    kept.position_of(history.number_of(position)).is_some()
                        || keys.contains(&history.value(event.key))
                })?;
            record.history = restored.history;
        }
        Ok(())
    }

    /// Record with the operations whose invocations `keeps` accepts.
    fn record_with(&self, load: Nanos, bytes_max: u64, keeps: Keeps<'_>) -> Read {
        let (record, dropped) = (self.record_of_faults()?, Dropped::new(load));
        let mut choosing = Choosing { keeps, record, dropped, bytes_max, is_full: false };
        let (mut record, warnings) = self.record_in_parts(Some(&mut choosing))?;
        if choosing.is_full {
            return Err(self.lack_of_memory(bytes_max));
        }
        let is_dropped = choosing.marks(std::mem::take(&mut record.history));
        record.history = choosing.record.history.without(&is_dropped).0;
        record.history.set_dropped(choosing.dropped);
        Ok((record, warnings))
    }

    fn lack_of_memory(&self, bytes_max: u64) -> StoreError {
        let reason = format!("the operations in doubt need more than {} MiB", bytes_max >> 20);
        let error = io::Error::new(io::ErrorKind::OutOfMemory, reason);
        StoreError::read(&self.path.join(self.history_name()), error)
    }

    fn record_of_faults(&self) -> Result<Record, StoreError> {
        Ok(Record { faults: self.faults(&mut Vec::new())?, ..Record::default() })
    }
}

fn end_of_load(trial: &Trial) -> Nanos {
    let load = trial.phases.iter().find(|span| span.phase == Phase::Load);
    load.and_then(|span| span.ended).unwrap_or(Nanos::MAX)
}

/// Whether the operation stays that this event at this position of the history so far invokes.
type Keeps<'a> = &'a dyn Fn(&History, u32, &Event) -> bool;

/// Drops operations without judging them.
struct Choosing<'a> {
    keeps: Keeps<'a>,
    /// The faults, and the last part.
    record: Record,
    dropped: Dropped,
    /// Memory of a part beyond which the reading ends.
    bytes_max: u64,
    is_full: bool,
}

impl Choosing<'_> {
    /// Marks and counts the operations of a part that go.
    fn marks(&mut self, mut history: History) -> Vec<bool> {
        history.set_dropped(self.dropped.clone());
        let goes = |(position, event): (u32, &Event)| {
            event.kind == EventKind::Invoke && !(self.keeps)(&history, position, event)
        };
        let is_dropped: Vec<bool> = (0..).zip(history.events()).map(goes).collect();
        self.record.history = history;
        self.dropped.add(&self.record, &is_dropped);
        is_dropped
    }
}

impl PartJudge for Choosing<'_> {
    fn first_length(&self) -> usize {
        2 * PART_EVENTS as usize
    }

    fn judge(&mut self, part: Part<'_>) -> AfterPart {
        self.is_full = part.history().bytes() as u64 > self.bytes_max;
        if self.is_full {
            return AfterPart::Stop;
        }
        let is_dropped = self.marks(part.history().clone());
        let kept = is_dropped.len().saturating_sub(2 * is_dropped.iter().filter(|it| **it).count());
        AfterPart::Continue {
            is_dropped,
            opened: Vec::new(),
            events: kept.max(PART_EVENTS as usize),
        }
    }
}

/// Drops the operations that a window names.
struct Judging<'a> {
    window: Window,
    /// The faults, and the last part.
    record: Record,
    until: Nanos,
    budget: &'a Budget<'a>,
    /// Whether the reading ended because the transactions are too many for a check.
    is_full: bool,
}

impl PartJudge for Judging<'_> {
    fn first_length(&self) -> usize {
        self.window.first_length()
    }

    fn judge(&mut self, part: Part<'_>) -> AfterPart {
        let (events, values) = (part.history().events(), part.history().values());
        if self.window.lists().is_some() {
            // The final reads hold their keys, so nothing more can go.
            if events.last().is_some_and(|last| last.time >= self.until) {
                let (is_dropped, opened) = Default::default();
                return AfterPart::Continue { is_dropped, opened, events: usize::MAX };
            }
            self.is_full = Isolation::least_bytes(events, values) > self.budget.bytes;
            if self.is_full {
                return AfterPart::Stop;
            }
        }
        self.record.history = part.history().clone();
        let judged = self.window.judge(&self.record, self.until, self.budget);
        AfterPart::Continue {
            is_dropped: judged.is_dropped,
            opened: Vec::new(),
            events: judged.events,
        }
    }
}

#[cfg(test)]
mod tests;
