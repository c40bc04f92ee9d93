//! Results in real time of a finding that a virtual world has shown.

use serde::{Deserialize, Serialize};

use crate::text::counted;

/// Live runs with the plan of a virtual finding.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LiveTries {
    /// Name of the cluster.
    pub cluster: String,
    /// Number of runs in which the finding's checker found a violation.
    pub same: u64,
    /// Number of runs in which only other checkers did.
    pub other: u64,
    /// Number of runs that passed.
    pub passed: u64,
    /// Number of runs without a verdict.
    pub undecided: u64,
    /// Ids of the failed runs whose folders are kept.
    pub kept: Vec<String>,
    /// Reason why runs are missing or broke.
    pub remark: String,
}

impl LiveTries {
    pub(super) fn words(&self) -> String {
        let LiveTries { cluster, same, other, passed, undecided, kept, remark } = self;
        let all = [same, other, passed, undecided].into_iter().copied();
        let mut parts = vec![match all.fold(0, u64::saturating_add) {
            0 => format!("not tried on {cluster}"),
            all => format!("{same} of {} on {cluster} failed so too", counted(all, "run", "runs")),
        }];
        parts.extend((*other > 0).then(|| format!("{other} failed in another way")));
        parts.extend((*undecided > 0).then(|| format!("{undecided} had no verdict")));
        parts.extend((!remark.is_empty()).then(|| remark.clone()));
        parts.extend((!kept.is_empty()).then(|| format!("see {}", kept.join(" and "))));
        parts.extend((*same == 0).then(|| "the finding still counts".to_owned()));
        parts.join("; ")
    }
}
