//! Parts of a claim that a hunt has not tested.

use serde::{Deserialize, Serialize};

use crate::text::clean;

/// Claimed faults and workloads that no conclusive run of a hunt had.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NotReached {
    /// Families and own faults that the hunt can inject.
    pub faults: Vec<String>,
    /// Workloads.
    pub workloads: Vec<String>,
    /// Families and own faults that the cluster or the fixed settings rule out.
    pub excluded_faults: Vec<String>,
}

impl NotReached {
    /// Removes what another shard has reached.
    pub(super) fn intersect(&mut self, other: &NotReached) {
        let lacks = |it: &String| other.faults.contains(it) || other.excluded_faults.contains(it);
        self.faults.retain(lacks);
        self.excluded_faults.retain(lacks);
        self.workloads.retain(|it| other.workloads.contains(it));
    }

    /// One sentence, without full stop, for each list that is not empty.
    pub(super) fn sentences(&self) -> Vec<String> {
        let lists = [
            ("claimed faults not reached", &self.faults),
            ("workloads not reached", &self.workloads),
            ("claimed faults that this cluster or these settings rule out", &self.excluded_faults),
        ];
        let lists = lists.into_iter().filter(|(_, names)| !names.is_empty());
        lists
            .map(|(label, names)| format!("{label}: {}", clean(&names.join(", "), 1_000)))
            .collect()
    }
}
