//! Replay of the levels at which a transaction sees the writers that it overwrites.

use std::collections::BTreeMap;

use super::Replay;
use super::visible::FLAW;
use crate::isolation::decide::{Meter, Obstacle};
use crate::isolation::groups::NONE;

impl Replay<'_> {
    /// A transaction that writes a key reads no version of it but the one that it overwrites.
    pub(super) fn check_cursors(&self) -> Result<(), Obstacle> {
        let all = self.all;
        for own in (0..all.keys.len() as u32).flat_map(|key| self.transactions_on(key)) {
            let Some(write) = own.iter().find(|step| all.step(**step).is_write) else { continue };
            let overwritten = self.length[*write as usize] as usize - 1;
            let mut seen = own.iter().filter_map(|step| self.seen(*step));
            self.require(seen.all(|seen| seen == overwritten), all.txn(*write), "loses an update")?;
        }
        Ok(())
    }

    /// A transaction sees the earlier writers of the keys that it writes. If `is_transitive`, it
    /// also sees those that it read from, and all that any of these see.
    pub(super) fn check_dependencies(
        &self,
        is_transitive: bool,
        has_process_order: bool,
        meter: &Meter<'_>,
    ) -> Result<(), Obstacle> {
        let all = self.all;
        let (mut before, mut last) = (vec![NONE; all.calls.len()], BTreeMap::new());
        let (mut seen_by, mut waiting) = (vec![NONE; all.calls.len()], Vec::new());
        for &txn in &self.execution.commits {
            if has_process_order {
                before[txn as usize] = last.insert(all.call(txn).process, txn).unwrap_or(NONE);
            }
            let since = self.first_missed(txn);
            if since >= self.place(txn) {
                continue;
            }
            waiting.push(txn);
            while let Some(viewer) = waiting.pop() {
                let mut see = |other: u32| {
                    let counts = other != NONE && other != txn && self.place(other) >= since;
                    if counts && std::mem::replace(&mut seen_by[other as usize], txn) != txn {
                        waiting.extend(is_transitive.then_some(other));
                    }
                };
                see(before[viewer as usize]);
                for step in all.steps_of(viewer) {
                    let log = self.log.get(all.step(step).key);
                    let shown = match self.length[step as usize] {
                        0 => self.seen(step).filter(|_| is_transitive).unwrap_or(0),
                        length => length as usize - 1,
                    };
                    // The last of them sees the others, if that is passed on.
                    let count = if is_transitive { 1 } else { shown };
                    let writers = log[..shown].iter().rev().take(count).map(|it| all.txn(*it));
                    for writer in writers.take_while(|writer| self.place(*writer) >= since) {
                        meter.pass(1)?;
                        see(writer);
                    }
                }
            }
            for (key, seen) in self.reads_of(txn) {
                let missed = self.log.get(key)[seen..].iter().map(|write| all.txn(*write));
                for writer in missed.take_while(|writer| self.place(*writer) < self.place(txn)) {
                    meter.pass(1)?;
                    self.require(seen_by[writer as usize] != txn, txn, FLAW)?;
                }
            }
        }
        Ok(())
    }
}
