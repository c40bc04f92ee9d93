//! A plan as Tribunal's own crates load, change and repeat it. `released/plan.rs` translates it.

use crate::{ClaimLevel, FaultId, FaultSpec, Group, OwnParts, Plan, Topology, WorldTiming};

/// All inputs of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunPlan {
    /// System, workload, numbers, seed and script. Its schedule stays empty.
    pub settings: Plan,
    /// The planned faults.
    pub faults: Vec<FaultSpec>,
    /// Groups of nodes; empty if the system names none.
    pub groups: Vec<Group>,
    /// Levels of the claim, each with the own faults under which it holds.
    pub claimed: Vec<(ClaimLevel, Vec<String>)>,
    /// Terms of the claim besides its levels.
    pub terms: crate::ClaimTerms,
    /// Parts of the workload that only its user has.
    pub own: OwnParts,
    /// Branches and holds of a virtual run.
    pub timing: WorldTiming,
}

impl RunPlan {
    /// Groups of the cluster.
    pub fn topology(&self) -> Topology {
        Topology::stated(&self.groups, self.settings.nodes)
    }

    /// The fault with this number.
    pub fn fault_mut(&mut self, id: FaultId) -> Option<&mut FaultSpec> {
        self.faults.iter_mut().find(|fault| fault.id == id)
    }
}
