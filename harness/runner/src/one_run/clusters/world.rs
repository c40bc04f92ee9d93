//! Cluster of a virtual world, and the systems that cannot run there.

use std::time::Instant;

use tribunal_cluster::{Cluster, MessageLatency};
use tribunal_history::{Plan, WorldTiming};
use tribunal_systems::Foreign;
use tribunal_world::{VirtualOptions, virtual_cluster};

use crate::one_run::system::SystemUnderTest;

/// Reason why a system cannot run in a world, with advice.
pub(super) fn refuses(system: &dyn SystemUnderTest) -> Option<(String, &'static str)> {
    let programs = system.programs()?;
    let is_in_pods = programs.default_cluster() == Some(super::KUBERNETES);
    let help = if is_in_pods { "use --cluster kubernetes" } else { "use --cluster process" };
    programs.existing()?;
    let name = system.name();
    let reason = "somebody else started its nodes";
    Some((format!("system '{name}' cannot run in a virtual world: {reason}"), help))
}

/// Makes the cluster without starting it. Only the controller inside a world can use it.
pub(crate) fn cluster(
    plan: &Plan,
    timing: WorldTiming,
    system: &dyn SystemUnderTest,
    token: String,
    lossy: bool,
    origin: Instant,
) -> Box<dyn Cluster> {
    let messages = system.programs().and_then(Foreign::messages);
    Box::new(virtual_cluster(VirtualOptions {
        token,
        lossy,
        origin: origin.into(),
        seed: plan.seed,
        timing,
        ports: system.programs().and_then(Foreign::ports),
        messages: messages.map(|network| (network, MessageLatency::of(plan))),
    }))
}
