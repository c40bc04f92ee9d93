//! The virtual run that a regression test repeats, and what that run depended on.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tribunal_engine::Fitting;
use tribunal_history::{Digest, Nanos, NodeId, RunPlan};
use tribunal_nemesis::NemesisInfo;

use crate::one_run::plan::PreparedTest;

/// Run that fails as long as nothing changes.
pub(crate) struct ExactRun {
    /// Plan with which it began.
    pub(crate) plan: RunPlan,
    pub(crate) facts: ExactFacts,
}

/// Fields of `exact` besides the plan.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ExactFacts {
    /// Digest of the test's own plan. After an edit of that, this run no longer belongs to it.
    pub(crate) belongs_to: Digest,
    pub(crate) stop_on_violation: bool,
    #[serde(default, skip_serializing_if = "Pacing::is_none")]
    pub(crate) pacing: Pacing,
    pub(crate) history: Digest,
    /// Digests by their names in a sentence. Paths and values do not belong in a repository.
    pub(crate) depends_on: BTreeMap<String, Digest>,
}

/// Freedom of a run to depart from its plan: the parts of a [`Fitting`] that no system states.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Pacing {
    nemeses: Vec<String>,
    has_fixed_lengths: bool,
    overlap: bool,
    draws_sequences: bool,
    is_open_ended: bool,
    leaders: Vec<(Nanos, NodeId)>,
}

impl Pacing {
    pub(crate) fn of(fitting: &Fitting, leaders: &[(Nanos, NodeId)]) -> Pacing {
        let Fitting { has_fixed_lengths, overlap, draws_sequences, is_open_ended, .. } = *fitting;
        let nemeses = fitting.nemeses.iter().map(|it| it.name.to_owned()).collect();
        let leaders = leaders.to_vec();
        Pacing { nemeses, has_fixed_lengths, overlap, draws_sequences, is_open_ended, leaders }
    }

    fn is_none(&self) -> bool {
        *self == Pacing::default()
    }

    /// Gives a test this freedom, unless it was meant for other faults.
    pub(crate) fn apply(&self, prepared: &mut PreparedTest) {
        let nemeses: Option<Vec<_>> =
            self.nemeses.iter().map(|name| NemesisInfo::of_drawn_fault(name)).collect();
        let (faults, fitting) = (prepared.plan.schedule.faults.len(), &mut prepared.fitting);
        let Some(nemeses) = nemeses.filter(|it| it.is_empty() || it.len() == faults) else {
            return;
        };
        fitting.nemeses = nemeses;
        fitting.has_fixed_lengths = self.has_fixed_lengths;
        fitting.overlap = self.overlap;
        fitting.draws_sequences = self.draws_sequences;
        fitting.is_open_ended = self.is_open_ended;
        prepared.leaders.clone_from(&self.leaders);
    }
}
