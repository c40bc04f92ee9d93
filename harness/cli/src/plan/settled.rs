//! Plan that is ready to run, with its system and workload.

use tribunal_checkers::Monitor;
use tribunal_history::{Claim, FaultProfile, Nanos, NodeId, Plan, Setting};
use tribunal_nodes::Config;
use tribunal_systems::System;
use tribunal_workloads::Workload;

use crate::claims::obligations;
use crate::threshold::Threshold;

/// Plan that is ready to run.
#[derive(Clone, Debug)]
pub(crate) struct Settled {
    /// The plan.
    pub plan: Plan,
    /// All values with their origins.
    pub settings: Vec<Setting>,
    /// The system of the plan.
    pub system: &'static System,
    /// The workload of the plan.
    pub workload: &'static Workload,
    /// Whether the load ends at the first violation.
    pub stop_on_violation: bool,
    /// Whether to simulate the plan again and compare the runs.
    pub verify: bool,
    /// Leaders of the recorded run, each with the start of its leadership since the load began.
    /// Where the plan names the node that was leader at that time, the replay uses the current
    /// leader. Empty if the replay uses the named nodes.
    pub leaders: Vec<(Nanos, NodeId)>,
    /// Limits for the figures of the run.
    pub thresholds: Vec<Threshold>,
    /// Whether the run leaves to its batch the gates that only one run of a batch must pass.
    pub shares_gates: bool,
}

impl Settled {
    /// Configuration of the system's nodes; `None` unless they run a protocol of `tribunal-nodes`.
    pub(crate) fn config(&self) -> Option<Config> {
        self.system.config(&self.plan, self.workload.object)
    }

    /// Claim by which the run is judged.
    pub(crate) fn claim(&self) -> Claim {
        let claim = self.workload.judged_part(self.system.claim_of(&self.plan));
        if self.plan.strict_claim { claim.strict() } else { claim }
    }

    /// Monitors that check the history during the run.
    pub(crate) fn monitors(&self) -> Vec<Box<dyn Monitor>> {
        let planned = FaultProfile::planned(&self.plan.schedule.faults);
        obligations(&self.plan, self.claim(), self.workload, planned).monitors()
    }
}
