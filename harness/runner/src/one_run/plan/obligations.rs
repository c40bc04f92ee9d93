//! Checks that a run of a plan must pass.

use tribunal_engine::Obligations;
use tribunal_history::{Claim, FaultProfile, Function, Object, Plan, TestFile};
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
        (plan, test): (&Plan, &TestFile),
        claim: Claim,
        workload: &Workload,
        faults: FaultProfile,
    ) -> Obligations {
        let workload = self.workload(workload);
        let claimed = Obligations::new(claim, &workload, faults, report_delay(&plan.cluster));
        let claimed = if test.terms.is_strict { claimed.strict(workload.object) } else { claimed };
        let built_in = with_levels(claimed, plan, workload.object)
            .planted(!plan.bugs.is_empty())
            .with_checkers(detector_checker(plan));
        self.added_to(built_in)
    }
}

impl PreparedTest {
    /// Refuses a promise of strict linearizability that no checker could judge.
    pub(super) fn refuse_unjudged_strictness(&self) -> Result<(), Failure> {
        let is_judged = self.workload.object.can_be_strict()
            && !self.judges().workload(&self.workload).has_own_model();
        if is_judged || !self.test().terms.is_strict {
            return Ok(());
        }
        Err(usage(
            format!(
                "workload '{}' cannot be judged as strictly-linearizable: that needs the usual \
                 model of registers, maps, sets or counters",
                self.workload.name
            ),
            "name other `workloads` in that [[claim]], and promise linearizable for this one",
        ))
    }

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
