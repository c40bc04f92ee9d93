//! Replay of the levels below read committed, at which a read may return any write.

use std::collections::BTreeSet;

use tribunal_history::ValueId;

use super::Replay;
use crate::isolation::decide::Obstacle;
use crate::isolation::groups::NONE;
use crate::isolation::level::Base;
use crate::isolation::transactions::{Datatype, Ending};

impl Replay<'_> {
    /// Every value that was read from the key was written to it, and is in its list once. At read
    /// uncommitted the commits also agree with the committed elements of the lists, as far as these
    /// agree with each other.
    pub(super) fn check_dirty_reads(&self, key: u32) -> Result<(), Obstacle> {
        let all = self.all;
        let steps = || all.by_key.get(key).iter().map(|number| (*number, all.step(*number)));
        // Of the writes of one value, a committed one comes first.
        let mut writes: Vec<(ValueId, u32)> = steps()
            .filter(|(_, step)| step.is_write)
            .map(|(_, step)| (step.value, self.place(step.txn)))
            .collect();
        writes.sort_unstable();
        writes.dedup_by_key(|(value, _)| *value);
        let find = |value: &ValueId| writes.binary_search_by_key(value, |(it, _)| *it).ok();
        let mut listed_by = vec![NONE; writes.len()];
        // Committed elements with which no read disagrees, and whether two lists differ after them.
        let (mut agreed, mut is_forked) = (Vec::new(), false);
        let mut checked: &[ValueId] = &[];
        for (read, step) in steps().filter(|(_, it)| !it.is_write && it.ending == Ending::Ok) {
            if all.datatype == Datatype::Register {
                let is_written = step.value == all.initial || find(&step.value).is_some();
                self.require(is_written, step.txn, "reads a value that nobody wrote")?;
                continue;
            }
            let list = all.list(read);
            if checked.starts_with(list) {
                continue;
            }
            checked = all.list_of_others(read);
            let mut committed = Vec::new();
            for (position, place) in list.iter().map(find).enumerate() {
                let last = place.map(|it| std::mem::replace(&mut listed_by[it], read));
                let is_new = last.is_some_and(|last| last != read);
                self.require(is_new, step.txn, "reads an element more often than it was written")?;
                committed
                    .extend(place.filter(|it| position < checked.len() && writes[*it].1 != NONE));
            }
            let common = agreed.iter().zip(&committed).take_while(|(one, two)| one == two).count();
            if common < committed.len() {
                is_forked |= common < agreed.len();
                committed.truncate(if is_forked { common } else { usize::MAX });
                agreed = committed;
            }
        }
        if self.base == Base::NothingInvented {
            return Ok(());
        }
        let mut places: Vec<u32> = writes.iter().map(|(_, place)| *place).collect();
        let mut last = 0;
        // Values of failed appends, each with the end of its transaction.
        let failed = steps().filter(|(_, it)| it.is_write && it.ending == Ending::Fail);
        let failed: BTreeSet<_> =
            failed.map(|(_, it)| (it.value, all.call(it.txn).completed)).collect();
        for listed in agreed {
            let (value, place) = (writes[listed].0, std::mem::replace(&mut places[listed], NONE));
            let (next, txn) = (self.after(last, place)?, self.execution.commits[place as usize]);
            // The list may show a failed attempt instead of its retry, which then can be later.
            if failed.range((value, 0)..(value, all.call(txn).invoked)).next().is_none() {
                last = next;
            }
        }
        places.into_iter().try_for_each(|place| self.after(last, place).map(drop))
    }

    /// Requires that the commit at `place`, if it is one, is not before `last`. Returns the later.
    fn after(&self, last: u32, place: u32) -> Result<u32, Obstacle> {
        let Some(&txn) = self.execution.commits.get(place as usize) else { return Ok(last) };
        self.require(last <= place, txn, "appends earlier than the lists show")?;
        Ok(place)
    }
}
