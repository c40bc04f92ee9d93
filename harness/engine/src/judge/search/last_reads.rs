//! Judges the last reads of a run apart from all earlier reads.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use tribunal_history::{Amendment, Call, Verdict};

use super::Search;
use super::excerpt::{Excerpt, only_reads};

impl Search<'_> {
    /// *Invalid* if the changes of some key have a legal order, but none with the reads at these
    /// positions.
    pub(in crate::judge) fn judge_reads(&self, reads: &BTreeSet<u32>) -> Verdict {
        let verdict = |part: &Excerpt| self.checker.verdict(&part.record, self.budget);
        let mut worst = Verdict::Valid;
        let _ = Excerpt::of(self.excuses.record, |_| true).each_key(&mut |key| {
            let history = &key.record.history;
            let is_last = |call: &Call| reads.contains(&key.position(call));
            if !history.calls().iter().any(is_last) || verdict(key) == Verdict::Valid {
                return ControlFlow::Continue(());
            }
            let with_reads = verdict(&key.amended(|call| {
                let is_earlier = only_reads(call, history.values()) && !is_last(call);
                if is_earlier { Amendment::Drop } else { Amendment::Keep }
            }));
            if with_reads != Verdict::Valid && verdict(&key.changes_and(None)) != Verdict::Invalid {
                worst = worst.max(with_reads);
            }
            match worst {
                Verdict::Invalid => ControlFlow::Break(()),
                _ => ControlFlow::Continue(()),
            }
        });
        worst
    }
}
