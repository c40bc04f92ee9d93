//! Checks that a run of a plan must pass.

use tribunal_engine::Obligations;
use tribunal_history::{Claim, FaultProfile, Function, Object, Plan};
use tribunal_workloads::Workload;

use super::PreparedTest;
use super::consistency_model::with_levels;
use super::failure_detectors::detector_checker;
use crate::failure::{Failure, usage};
use crate::one_run::clusters::report_delay;
use crate::one_run::workload::judges::Judges;

impl Judges {
    /// Obligations of a run of this plan under these faults.
    pub(crate) fn obligations(
        &self,
        plan: &Plan,
        claim: Claim,
        workload: &Workload,
        faults: FaultProfile,
    ) -> Obligations {
        let workload = self.workload(workload);
        let claimed = Obligations::new(claim, &workload, faults, report_delay(&plan.cluster));
        let built_in = with_levels(claimed, plan, workload.object)
            .planted(!plan.bugs.is_empty())
            .with_checkers(detector_checker(plan));
        self.added_to(built_in)
    }
}

impl PreparedTest {
    /// Refuses removals from a set whose claim has a checker that knows only adds, so that every
    /// run would end without a verdict.
    pub(super) fn refuse_unjudged_removals(&self) -> Result<(), Failure> {
        let Workload { name, object, functions, .. } = self.workload;
        if object != Object::Set
            || !functions.contains(&Function::Remove)
            || !Obligations::load(&self.claim(), &self.workload).has_one_key
        {
            return Ok(());
        }
        Err(usage(
            format!(
                "workload '{name}' removes elements, but nothing-lost and at-least-once judge only \
                 sets that grow"
            ),
            "leave remove out, or use the workload or-set with the promise convergent",
        ))
    }
}
