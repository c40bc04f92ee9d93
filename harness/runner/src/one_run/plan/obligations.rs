//! Checks that a run of a plan must pass.

use tribunal_engine::Obligations;
use tribunal_history::{Claim, FaultProfile, Plan};
use tribunal_workloads::Workload;

use super::consistency_model::with_levels;
use super::failure_detectors::detector_checker;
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
