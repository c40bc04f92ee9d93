//! Systems of `tribunal-systems`: built-in ones, folders, and programs for Maelstrom.

use std::collections::BTreeMap;

use tribunal_history::{Claim, FaultId, Function, Object, Plan};
use tribunal_nodes::NodeCount;
use tribunal_nodes::erased::Protocol;
use tribunal_systems::{Clients, Foreign, System};

use crate::one_run::system::SystemUnderTest;

impl SystemUnderTest for System {
    fn name(&self) -> &'static str {
        self.name
    }

    fn nodes(&self) -> NodeCount {
        self.nodes
    }

    fn serves(&self, object: Object, functions: &[Function]) -> bool {
        System::serves(self, object, functions)
    }

    fn claim_about(&self, workload: &str) -> Claim {
        System::claim_about(self, workload)
    }

    fn claim_of(&self, plan: &Plan) -> Claim {
        System::claim_of(self, plan)
    }

    fn clients(&self, plan: &Plan, object: Object) -> Clients {
        System::clients(self, plan, object)
    }

    fn refused(&self, plan: &Plan) -> BTreeMap<FaultId, String> {
        System::refused(self, plan)
    }

    fn programs(&self) -> Option<&dyn Foreign> {
        System::programs(self)
    }

    fn protocol(&self) -> Option<Protocol> {
        Protocol::named(self.core()?.name)
    }

    fn registered(&self) -> Option<&System> {
        Some(self)
    }
}
