//! Reads a long run of `list-append` in parts, and judges each part with the final reads.

use std::collections::BTreeSet;

use tribunal_checkers::{Budget, Isolation};
use tribunal_history::{Event, History, Nanos};

use super::{Judging, Read};
use crate::judge::window::{FinalReads, Window, remove_keys, steps};
use crate::store::RunFolder;

impl RunFolder {
    /// Record that has the level exactly if the run has it. `load` is the planned length of the
    /// load, and `until` its end.
    pub(super) fn judged_lists(
        &self,
        mut window: Window,
        (load, until): (Nanos, Nanos),
        budget: &Budget<'_>,
    ) -> Read {
        let (ending, _) = self.record_with(load, u64::MAX, &|_, _, event| event.time >= until)?;
        if let Some(lists) = window.lists() {
            lists.set_finals(FinalReads::of(ending.history, until));
        }
        let record = self.record_of_faults()?;
        let mut judging = Judging { window, record, until, budget, is_full: false };
        let (mut record, warnings) = self.record_in_parts(Some(&mut judging))?;
        let Judging { mut window, record: last_part, is_full, .. } = judging;
        drop(last_part);
        if !is_full && window.lists().is_some_and(|lists| !lists.is_regular(&record.history)) {
            return self.record_with(load, budget.bytes, &|_, _, _| true);
        }
        window.remove_closed_keys(&mut record);
        let needed = Isolation::least_bytes(record.history.events(), record.history.values());
        if !is_full && needed <= budget.bytes {
            record.history.set_dropped(window.dropped().clone());
            return Ok((record, warnings));
        }
        // Some keys can refute the run, but not prove it. Take those at which the dropping ended.
        let first = record.history.events().iter().take(2 * window.first_length());
        let keys: BTreeSet<u32> = first.flat_map(|it| keys_of(&record.history, it)).collect();
        drop(record);
        let (mut record, warnings) = self.record_with(load, u64::MAX, &|history, _, event| {
            event.time >= until || keys_of(history, event).any(|key| keys.contains(&key))
        })?;
        remove_keys(&mut record, &|key| !keys.contains(&key));
        match window.is_refuted(&record, budget) {
            true => Ok((record, warnings)),
            false => Err(self.lack_of_memory(budget.bytes)),
        }
    }
}

fn keys_of(history: &History, event: &Event) -> impl Iterator<Item = u32> {
    steps(event.value, history.values()).map(|(key, _)| key)
}

#[cfg(test)]
mod tests;
