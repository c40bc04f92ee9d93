//! A caller's protocol as a system for the simulator.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use tribunal_history::{Claim, FaultFamily, FaultId, Nanos, NodeId, Object, Plan};
use tribunal_nodes::erased::{AnyCore, Protocol};
use tribunal_systems::Clients;

use super::node::{Io, Node};
use super::node_client::NodeClient;
use super::node_host::{NodeHost, Start};
use super::usual_claim;
use crate::one_run::system::SystemUnderTest;

/// Shortest time between two ticks. Without one, virtual time could stand still.
const TICK_MIN: Nanos = Nanos::from_millis(1);

type Host = dyn Fn(Vec<Vec<u8>>, (NodeId, u16), Nanos) -> Box<dyn AnyCore> + Send + Sync;

/// System whose nodes are [`Node`]s in the simulator. It has three nodes and claims
/// linearizability, unless the test says otherwise.
#[derive(Clone)]
#[must_use]
pub struct SimulatedNodes {
    name: &'static str,
    host: Arc<Host>,
    claim: Claim,
    tick: Nanos,
}

impl SimulatedNodes {
    /// Nodes that `start` makes, at first and after each crash, of the records that the node has
    /// [written](Io::write) so far. Simulations run in parallel, so nodes must share no state.
    pub fn new<N: Node>(
        name: &'static str,
        start: impl Fn(Vec<Vec<u8>>, &mut Io<N::Message>) -> N + Send + Sync + 'static,
    ) -> SimulatedNodes {
        let start: Arc<Start<N>> = Arc::new(start);
        let host: Arc<Host> = Arc::new(move |records, place, tick| {
            Box::new(NodeHost::new(Arc::clone(&start), records, place, tick))
        });
        SimulatedNodes { name, host, claim: usual_claim(), tick: Nanos::from_millis(10) }
    }

    /// Sets what the nodes promise, and under which faults.
    pub fn claim(self, claim: Claim) -> SimulatedNodes {
        SimulatedNodes { claim, ..self }
    }

    /// Sets the time between two calls of [`Node::tick`]; less than 1 ms counts as 1 ms.
    pub fn tick(self, interval: Duration) -> SimulatedNodes {
        SimulatedNodes { tick: Nanos::from(interval).max(TICK_MIN), ..self }
    }
}

impl fmt::Debug for SimulatedNodes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SimulatedNodes").field("name", &self.name).finish_non_exhaustive()
    }
}

impl SystemUnderTest for SimulatedNodes {
    fn name(&self) -> &'static str {
        self.name
    }

    fn claim_about(&self, _workload: &str) -> Claim {
        self.claim.clone()
    }

    fn clients(&self, _plan: &Plan, _object: Object) -> Clients {
        Clients::Frames(|| Box::<NodeClient>::default())
    }

    fn refused(&self, plan: &Plan) -> BTreeMap<FaultId, String> {
        let mut all = BTreeMap::new();
        for fault in plan.schedule.faults.iter().filter(|it| it.family == FaultFamily::Membership) {
            all.insert(fault.id, "its list of nodes does not change".to_owned());
        }
        all
    }

    fn protocol(&self) -> Option<Protocol> {
        let (host, tick) = (Arc::clone(&self.host), self.tick);
        Some(Protocol::of_bytes(move |config, me, records| {
            host(records, (me, config.nodes.len() as u16), tick)
        }))
    }
}
