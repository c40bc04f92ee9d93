//! Search behind violations that the claim forbids, and that the user knows already.

use std::collections::BTreeSet;

use tribunal_checkers::Budget;
use tribunal_history::properties::LINEARIZABLE;
use tribunal_history::{Finding, Nanos, Record, Verdict};

use super::obligations::Obligations;
use super::sorted::make_unknown;
use super::standing::{Circumstances, Standing};

/// Violations of one checker that a search skips.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SetAside {
    /// Their class.
    pub anomaly: String,
    /// Time before which the search still reports them.
    pub since: Nanos,
}

/// Result of [`Obligations::behind`].
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct Behind {
    /// Further violations that prove a bug. They may hide yet others.
    pub proven: Vec<Finding>,
    /// Further violations that may have another cause, each also as an *unknown* finding.
    pub doubted: Vec<(Finding, Finding)>,
    /// False if the search reached a limit, or the checker allows none.
    pub is_complete: bool,
}

impl Circumstances {
    /// Whether an anomaly is set aside at this time; for `None`, at the end.
    pub(super) fn sets_aside(&self, anomaly: &str, time: Option<Nanos>) -> bool {
        let time = time.unwrap_or(Nanos::MAX);
        self.set_aside.iter().any(|it| it.anomaly == anomaly && it.since <= time)
    }
}

impl Obligations {
    /// Whether the reads at these positions fit the changes of their keys. Only the checker of
    /// linearizability judges that; for others the result is *valid*.
    #[doc(hidden)]
    pub fn judge_reads(
        &self,
        (checker, reads): (&str, &BTreeSet<u32>),
        record: &Record,
        circumstances: &Circumstances,
        budget: &Budget<'_>,
    ) -> Verdict {
        let mut searches = self.searches(self.excuses(record, circumstances), budget);
        let search = searches.find(|it| it.checker.name() == checker && it.is_ours());
        search
            .filter(|_| checker == LINEARIZABLE)
            .map_or(Verdict::Valid, |it| it.judge_reads(reads))
    }

    /// Violations that the checker of this name would report if the claim allowed `set_aside`.
    #[doc(hidden)]
    pub fn behind(
        &self,
        (checker, set_aside): (&str, &[SetAside]),
        record: &Record,
        circumstances: &Circumstances,
        budget: &Budget<'_>,
    ) -> Behind {
        let circumstances =
            Circumstances { set_aside: set_aside.to_vec(), ..circumstances.clone() };
        let searches = self.searches(self.excuses(record, &circumstances), budget);
        let searches: Vec<_> = searches.filter(|it| it.checker.name() == checker).collect();
        if searches.is_empty() || !searches.iter().all(|it| it.is_ours()) {
            return Behind::default();
        }
        let (mut behind, mut has_violation) =
            (Behind { is_complete: true, ..Behind::default() }, false);
        for search in searches {
            let (all, is_complete) = search.judge_fully(search.checker.check(record, budget));
            behind.is_complete &= is_complete;
            for (mut found, standing) in all {
                has_violation |= standing.is_some();
                // An invented value has one name, whichever checker has found it.
                checker.clone_into(&mut found.checker);
                // Such a violation is from a prefix, so it must not count as one at the end.
                if let Some(later) = set_aside.iter().find(|it| it.anomaly == found.anomaly) {
                    found.at.get_or_insert(later.since.since(Nanos(1)));
                }
                match standing {
                    Some(Standing::Proven) => behind.proven.push(found),
                    Some(Standing::Doubted(doubt)) => {
                        let mut unknown = found.clone();
                        make_unknown(&mut unknown, doubt.cause());
                        behind.doubted.push((found, unknown));
                    }
                    Some(Standing::Allowed(_)) | None => {}
                }
            }
        }
        // A checker that does not even find the first violation again has run out of time.
        behind.is_complete &= has_violation && !(budget.stop)();
        behind
    }
}
