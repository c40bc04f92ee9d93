//! Everything that decides what the controller in a world does, apart from the system's files.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tribunal_engine::{Fitting, MemoryLimits};
use tribunal_history::{Nanos, NodeId, Plan, RunPlan};

use crate::failure::{Failure, usage};
use crate::one_run::clusters::VIRTUAL;
use crate::one_run::context::Context;
use crate::one_run::plan::timetable::Timetable;
use crate::one_run::plan::{PreparedTest, prepare_from};
use crate::one_run::run::{Patience, memory};
use crate::one_run::settings::Settings;

/// State of a [`PreparedTest`] before its run. `plan.json` cannot take its place, because a run
/// writes into it the faults that it has fitted or added.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Inputs {
    pub(super) plan: Plan,
    pub(super) fitting: Fitting,
    pub(super) patience: Patience,
    pub(super) leaders: Vec<(Nanos, NodeId)>,
    timetable: Option<Timetable>,
    pub(super) stop_on_violation: bool,
    compresses: bool,
    is_blind: bool,
    knows_stale_reads: bool,
    keeps_timeline: bool,
    /// Limits that the memory of the first run's machine gave.
    history_bytes_max: Option<u64>,
    check_bytes_max: Option<u64>,
    /// Date of the world, unless it is the usual one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) date: Option<u32>,
}

impl Inputs {
    pub(super) fn of(prepared: &PreparedTest, patience: Patience) -> Inputs {
        let MemoryLimits { history_bytes_max, check_bytes_max, .. } = memory::limits(prepared);
        Inputs {
            plan: prepared.plan.clone(),
            fitting: prepared.fitting.clone(),
            patience,
            leaders: prepared.leaders.clone(),
            timetable: prepared.timetable.clone(),
            stop_on_violation: prepared.stop_on_violation,
            compresses: prepared.compresses,
            is_blind: prepared.is_blind,
            knows_stale_reads: prepared.knows_stale_reads,
            keeps_timeline: prepared.fitting.timeline.is_some(),
            history_bytes_max,
            check_bytes_max,
            date: super::date::of(prepared),
        }
    }

    /// Rebuilds the test. `settings` name the folder or program of its system.
    ///
    /// # Errors
    /// If that cannot run the plan.
    pub(super) fn prepare(
        &self,
        settings: &Settings,
        context: &Context,
    ) -> Result<PreparedTest, Failure> {
        let plan = RunPlan::from_released(self.plan.clone(), self.fitting.test.clone());
        let prepared = prepare_from(settings, Some(plan), context)?;
        if prepared.plan.system != self.plan.system || self.plan.cluster != VIRTUAL {
            let message = format!("this is no virtual run of system '{}'", prepared.plan.system);
            return Err(usage(message, format!("it tested system '{}'", self.plan.system)));
        }
        let mut fitting = self.fitting.clone();
        fitting.timeline = self.keeps_timeline.then(Arc::default);
        Ok(PreparedTest {
            plan: self.plan.clone(),
            fitting,
            leaders: self.leaders.clone(),
            timetable: self.timetable.clone(),
            stop_on_violation: self.stop_on_violation,
            compresses: self.compresses,
            is_blind: self.is_blind,
            knows_stale_reads: self.knows_stale_reads,
            ..prepared
        })
    }

    pub(super) const fn memory_limits(&self) -> MemoryLimits {
        let Inputs { history_bytes_max, check_bytes_max, .. } = *self;
        MemoryLimits { window: None, history_bytes_max, check_bytes_max }
    }
}
