//! Replay of the promises about each key, and of the versions that the system reported.

use std::collections::BTreeMap;

use super::Replay;
use crate::isolation::decide::Obstacle;
use crate::isolation::inference::Inference;
use crate::isolation::level::Base;

impl Replay<'_> {
    pub(super) fn check_promises(&self, promises: Inference) -> Result<(), Obstacle> {
        if promises != Inference::NONE {
            (0..self.all.keys.len() as u32).try_for_each(|key| self.check_key(key, promises))?;
        }
        self.check_reported()
    }

    /// Versions are compared by the length of the log that ends with them.
    fn check_key(&self, key: u32, promises: Inference) -> Result<(), Obstacle> {
        let (all, mut of_process) = (self.all, BTreeMap::new());
        // Transactions with the newest version that may precede them, and completions with their
        // last version.
        let (mut begins, mut ends) = (Vec::new(), Vec::new());
        for own in self.transactions_on(key) {
            let (txn, call) = (all.txn(own[0]), all.call(all.txn(own[0])));
            let seen = own.iter().filter_map(|step| self.seen(*step));
            let write = own.iter().rfind(|step| all.step(**step).is_write);
            let written = write.map(|write| self.length[*write as usize] as usize);
            let follows = written.is_none_or(|written| seen.clone().all(|seen| seen < written));
            self.require(follows || !promises.writes_follow_reads, txn, "breaks wfr-keys")?;
            let first = seen.clone().next().or(written.map(|written| written - 1));
            let versions = seen.chain(written);
            let (Some(first), Some(last)) = (first, versions.clone().next_back()) else {
                continue;
            };
            let is_ordered = versions.is_sorted()
                && of_process.insert(call.process, last).is_none_or(|before| before <= first);
            self.require(is_ordered || !promises.needs_process_order(), txn, "goes back on a key")?;
            begins.push((txn, first));
            ends.push((call.completed, last));
        }
        if !promises.linearizable_keys {
            return Ok(());
        }
        ends.sort_unstable();
        let (mut ends, mut newest) = (ends.into_iter().peekable(), 0);
        for (txn, first) in begins {
            while let Some((_, last)) = ends.next_if(|(end, _)| *end < all.call(txn).invoked) {
                newest = newest.max(last);
            }
            self.require(newest <= first, txn, "breaks linearizable-keys")?;
        }
        Ok(())
    }

    /// The last writes of the transactions commit in the order of their reported versions. Read
    /// uncommitted allows equal versions, and says nothing about their writes.
    fn check_reported(&self) -> Result<(), Obstacle> {
        let all = self.all;
        let mut writes = Vec::new();
        for &(write, version) in &all.reported {
            let step = all.step(write);
            let next = self.log.get(step.key).get(self.length[write as usize] as usize);
            if next.is_none_or(|next| all.txn(*next) != step.txn) {
                writes.push((step.key, version, step.txn));
            }
        }
        writes.sort_unstable();
        let mut last = None;
        for same in writes.chunk_by(|one, other| (one.0, one.1) == (other.0, other.1)) {
            let (key, _, txn) = same[0];
            let is_ordered = match same.len() {
                1 => last.replace((key, self.place(txn))) < Some((key, self.place(txn))),
                _ => self.base == Base::ReadUncommitted,
            };
            self.require(is_ordered, txn, "contradicts the reported versions")?;
        }
        Ok(())
    }
}
