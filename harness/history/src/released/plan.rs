//! A [`RunPlan`] as a [`Plan`] with its [`TestFile`].

use crate::{FaultAim, FaultSpec, Plan, PlannedFault, RunPlan, TestFile};

impl TestFile {
    /// A fault of the run's plan or record, with its aim.
    #[doc(hidden)]
    pub fn spec(&self, fault: &PlannedFault) -> FaultSpec {
        FaultSpec::from_released(fault, self.aim(fault.id))
    }

    /// Appends a fault to the run's plan, and keeps its aim.
    #[doc(hidden)]
    pub fn add_fault(&mut self, plan: &mut Plan, fault: &FaultSpec) {
        for (fault, aim) in fault.to_released() {
            if aim != *FaultAim::NONE {
                self.faults.insert(fault.id, aim);
            }
            plan.schedule.faults.push(fault);
        }
    }
}

impl RunPlan {
    /// Joins the contents of `plan.json` and `test.json`.
    pub fn from_released(mut plan: Plan, test: TestFile) -> RunPlan {
        let faults = plan.schedule.faults.drain(..).map(|fault| test.spec(&fault)).collect();
        let TestFile { groups, claimed, terms, own, timing, faults: _, chosen: _ } = test;
        RunPlan { settings: plan, faults, groups, claimed, terms, own, timing }
    }

    /// Splits the plan into these contents.
    pub fn to_released(&self) -> (Plan, TestFile) {
        let (groups, claimed) = (self.groups.clone(), self.claimed.clone());
        let mut test = TestFile { groups, claimed, own: self.own, ..TestFile::default() };
        (test.terms, test.timing) = (self.terms, self.timing.clone());
        let mut plan = self.settings.clone();
        self.faults.iter().for_each(|fault| test.add_fault(&mut plan, fault));
        (plan, test)
    }
}
