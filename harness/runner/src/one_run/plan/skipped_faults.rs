//! Faults that a run will skip, as far as that is known without a cluster.

use std::collections::BTreeMap;

use tribunal_cluster::{ExistingHost, ProcessHost, live_clusters_support};
use tribunal_docker::DockerHost;
use tribunal_engine::refused_faults;
use tribunal_history::{DiskFault, Fault, FaultId, FaultKind};
use tribunal_namespace::NamespaceHost;
use tribunal_remote::RemoteHost;
use tribunal_systems::Foreign;
use tribunal_world::VirtualHost;

use crate::one_run::clusters::Driver;
use crate::one_run::plan::PreparedTest;

impl PreparedTest {
    /// Planned faults that the system or the kind of cluster cannot take, with the reasons.
    pub fn skipped_faults(&self) -> BTreeMap<FaultId, String> {
        let programs = self.system.programs();
        let existing = programs.and_then(Foreign::existing);
        let has_messages = programs.and_then(Foreign::messages).is_some();
        let machines = self.machines().ok().flatten();
        let supports = |fault: &Fault| {
            if machines.as_ref().is_some_and(|it| it.covers(fault.kind))
                || self.test().aim(fault.id).own.is_some()
                || programs.is_some() && fault.kind == FaultKind::Disk(DiskFault::Wipe)
            {
                return Ok(());
            }
            let on_host = match (&self.cluster.driver, &existing) {
                (Driver::Simulator | Driver::Own(_), _) => return Ok(()),
                (Driver::Namespaces, _) => NamespaceHost::can_install(fault),
                (Driver::World, _) => VirtualHost::can_install(fault, has_messages),
                (Driver::Containers, _) => DockerHost::can_install(fault),
                (Driver::Hosts, Some(nodes)) if fault.links.is_empty() => {
                    ExistingHost::can_install(fault, nodes)
                }
                (Driver::Hosts | Driver::Pods, _) => RemoteHost::can_install(fault),
                (Driver::Processes, Some(nodes)) => ExistingHost::can_install(fault, nodes),
                (Driver::Processes, None) => ProcessHost::can_install(fault, has_messages),
            };
            // A plan with power faults always gets lossy disks.
            live_clusters_support(fault, Some(self.plan.nodes), true).and(on_host)
        };
        let mut reasons = refused_faults(&self.plan, &supports);
        reasons.extend(self.refused());
        reasons
    }
}
