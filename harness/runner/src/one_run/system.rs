//! Systems as a run sees them: registered ones, a caller's servers, and a caller's simulated nodes.

mod client;
mod node;
mod node_client;
mod node_host;
mod registered;
mod servers;
mod simulated_nodes;

pub use client::{Client, ClientError};
pub use node::{Io, Node};
pub use servers::Servers;
pub use simulated_nodes::SimulatedNodes;

use std::collections::BTreeMap;
use std::path::Path;

use tribunal_cluster::SpecFn;
use tribunal_history::{
    BugInfo, Claim, CoverageMark, FaultFamily, FaultId, FaultNames, Function, Object, Plan, Promise,
};
use tribunal_nodes::erased::Protocol;
use tribunal_nodes::{Config, CoreInfo, NodeCount, NodeOption};
use tribunal_systems::{Authority, Clients, FolderSystem, Foreign, System, TlsError};

/// Numbers of nodes of a system that a caller brings. A process cluster has addresses for no more.
const OWN_NODES: NodeCount = NodeCount { min: 1, max: 64, default: 3 };

/// Claim of a system whose caller states none. No protocol survives disks that lose synced data.
fn usual_claim() -> Claim {
    let faults = FaultFamily::ALL.iter().copied().filter(|it| *it != FaultFamily::DiskLoss);
    Claim::one(faults.collect::<Vec<_>>(), Promise::Linearizable)
}

/// System under test. The methods mean the same as those of [`System`].
pub(crate) trait SystemUnderTest: Send + Sync {
    fn name(&self) -> &'static str;

    fn nodes(&self) -> NodeCount {
        OWN_NODES
    }

    fn serves(&self, object: Object, functions: &[Function]) -> bool {
        functions.iter().all(|function| object.functions().contains(function))
    }

    fn claim_about(&self, workload: &str) -> Claim;

    fn claim_of(&self, plan: &Plan) -> Claim {
        self.claim_about(&plan.workload)
    }

    fn clients(&self, plan: &Plan, object: Object) -> Clients;

    fn refused(&self, plan: &Plan) -> BTreeMap<FaultId, String>;

    /// Programs of the nodes, unless Tribunal itself runs them.
    fn programs(&self) -> Option<&dyn Foreign> {
        None
    }

    /// Nodes for the simulator.
    fn protocol(&self) -> Option<Protocol> {
        None
    }

    /// Entry that has planted bugs, options and the other parts of our own nodes.
    fn registered(&self) -> Option<&System> {
        None
    }
}

impl dyn SystemUnderTest + '_ {
    /// Further parts of a system that a `system.toml` describes.
    pub(crate) fn folder(&self) -> Option<&FolderSystem> {
        self.programs()?.folder()
    }

    /// Names of the system that the faults of this plan may use.
    pub(crate) fn fault_names(&self, plan: &Plan) -> FaultNames {
        self.folder().map(|folder| folder.fault_names(plan)).unwrap_or_default()
    }

    pub(crate) fn is_only_simulated(&self) -> bool {
        self.registered().is_none() && self.programs().is_none()
    }

    pub(crate) fn is_in_process(&self) -> bool {
        self.registered().is_some_and(System::is_in_process)
    }

    pub(crate) fn core(&self) -> Option<&'static CoreInfo> {
        self.registered()?.core()
    }

    pub(crate) fn config(&self, plan: &Plan, object: Object) -> Option<Config> {
        self.registered()?.config(plan, object)
    }

    pub(crate) fn uses_tls(&self, plan: &Plan) -> bool {
        self.registered().is_some_and(|system| system.uses_tls(plan))
    }

    pub(crate) fn first_members(&self, plan: &Plan) -> Option<u16> {
        self.registered()?.first_members(plan)
    }

    pub(crate) fn bugs(&self) -> &'static [BugInfo] {
        self.registered().map_or(&[], System::bugs)
    }

    pub(crate) fn marks(&self) -> &'static [CoverageMark] {
        self.registered().map_or(&[], System::marks)
    }

    pub(crate) fn option(&self, name: &str) -> Option<&'static NodeOption> {
        self.registered()?.options().find(|option| option.name == name)
    }

    pub(crate) fn spec(
        &self,
        plan: &Plan,
        object: Object,
        program: &Path,
        authority: Option<&Authority>,
    ) -> Result<Option<Box<SpecFn>>, TlsError> {
        match self.registered() {
            Some(system) => system.spec(plan, object, program, authority),
            None => Ok(self.programs().map(|programs| programs.spec(plan))),
        }
    }
}
