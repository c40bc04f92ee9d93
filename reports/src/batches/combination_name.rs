//! Name of a campaign's combination.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::store_pages::Subject;

/// Parts of a name such as `raft: register × kill (sim), --nodes 3`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CombinationName {
    /// Settings that the combination tests.
    #[serde(flatten)]
    pub subject: Subject,
    /// Text after the cluster: planted bugs, and flags that tell equal subjects apart.
    pub suffix: String,
}

impl CombinationName {
    /// Creates a name without flags.
    pub fn new(subject: Subject) -> CombinationName {
        let bugs = subject.bugs.join(", ");
        let suffix = if bugs.is_empty() { bugs } else { format!(", planted: {bugs}") };
        CombinationName { subject, suffix }
    }

    /// The nemesis as the name shows it.
    pub(crate) fn nemesis(&self) -> &str {
        if self.subject.nemesis == "none" { "no faults" } else { &self.subject.nemesis }
    }
}

impl fmt::Display for CombinationName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Subject { system, workload, cluster, .. } = &self.subject;
        write!(f, "{system}: {workload} × {} ({cluster}){}", self.nemesis(), self.suffix)
    }
}
