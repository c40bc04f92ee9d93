//! Shrinks a simulation as an explicit plan, with all operations and the targets of all faults.
//!
//! The explicit plan gives the same history, node events and faults as the original run, except for
//! a reply that a heal releases in the nanosecond in which the run ends. It has no recovery and no
//! final reads; the relevant ones are among its operations. Another seed changes only its random
//! delays. A violation of progress, or one that the explicit plan does not repeat, gets the steps
//! of `schedule` instead.
//!
//! Delta debugging (Zeller and Hildebrandt, IEEE TSE 2002) removes groups of faults, operations and
//! random delays. Single steps then simplify what remains. Each of these is also tried with other
//! seeds, as many as fit into a budget of simulated events.

mod ddmin;
mod passes;
mod plan_parts;
mod step;

use tribunal_history::{FaultSpec, Nanos, RunPlan, Span};

use super::oracle::Simulations;
use crate::one_run::plan::recorded::record_plan;
use crate::one_run::run::Repeated;

/// Shrinking of a script in progress.
pub(super) struct ScriptPasses<'a> {
    oracle: &'a mut Simulations,
    /// Smallest failing plan so far, with explicit operations and faults.
    pub(super) plan: RunPlan,
    /// Faults of the original plan, whose targets are not yet resolved to nodes.
    original_faults: Vec<FaultSpec>,
}

impl<'a> ScriptPasses<'a> {
    /// Records the `examined` run of the oracle's plan. `None` if the script does not fail.
    pub(super) fn new(
        oracle: &'a mut Simulations,
        examined: &Repeated,
    ) -> Option<ScriptPasses<'a>> {
        // A script has no recovery phase.
        if oracle.effort.target.kind().is_about_recovery() {
            return None;
        }
        let original = oracle.prepared.clone();
        let plan = record_plan(&original.run_plan(), &examined.record, &examined.trial.phases)?;
        // A recorded plan already ends where the run ended.
        oracle.prepared.stop_on_violation = false;
        if oracle.simulate(&plan).is_none() {
            oracle.prepared = original;
            return None;
        }
        Some(ScriptPasses { oracle, plan, original_faults: original.faults().collect() })
    }

    /// Accepts the candidate if it fails in the same way. Returns false without a test when the
    /// time is up.
    fn try_plan(&mut self, plan: RunPlan) -> bool {
        let is_accepted = !self.oracle.is_over() && self.oracle.simulate(&plan).is_some();
        if is_accepted {
            self.plan = plan;
        }
        self.show_progress();
        is_accepted
    }

    /// As [`Self::try_plan`], but `None` when the time is up.
    fn try_in_time(&mut self, plan: RunPlan) -> Option<bool> {
        (!self.oracle.is_over()).then(|| self.try_plan(plan))
    }

    fn show_progress(&self) {
        let operations =
            self.plan.settings.script.as_ref().map_or(0, |script| script.operations.len());
        self.oracle.show_progress(operations, &self.plan);
    }

    fn random_spans(&self) -> Option<&[Span]> {
        self.plan.settings.script.as_ref().and_then(|script| script.weather.as_deref())
    }
}

/// Longest duration of a run with this plan, including recovery.
fn longest_duration(plan: &RunPlan) -> Nanos {
    plan.settings.time_limit + Nanos::from_secs(30)
}
