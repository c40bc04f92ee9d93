//! Division of a live run between threads: driver and clients on one, the cluster on others.
//!
//! Each operation goes from the driver to its client and back. On one thread these steps wake no
//! other thread. Proxies and supervisors stay apart, so that a slow monitor delays no message
//! between nodes.

use std::future::poll_fn;
use std::net::SocketAddr;
use std::path::Path;

use tokio::runtime::{Builder, Handle};
use tribunal_cluster::assertions::Assertions;
use tribunal_cluster::commands::StepRunner;
use tribunal_cluster::launching::Loss;
use tribunal_cluster::observations::Observations;
use tribunal_cluster::{
    BoxFuture, Cluster, ClusterError, Command, DriverEvents, HostState, SpecFn, Unsupported,
};
use tribunal_history::{Check, Fault, FaultAim, FaultId, Nanos, NodeId};

use super::{ClusterWithSpec, LiveOptions, MemoryLimits, RunOutput, drive_with};
use crate::{Fitting, Stall};

/// As [`crate::drive_on_this_thread`], for a run that fits its faults and its length to the system,
/// and limits its memory. Also returns the stalls of the machine.
///
/// # Errors
/// The same.
pub fn drive_fitted(
    mut options: LiveOptions,
    fitting: Fitting,
    limits: MemoryLimits,
    background: &Handle,
) -> Result<(RunOutput, Option<Stall>), ClusterError> {
    let runtime = Builder::new_current_thread().enable_all().build().map_err(|error| {
        let what = format!("cannot start the runtime: {error}");
        ClusterError::Environment { what, remedy: "see `tribunal doctor`".into() }
    })?;
    options.cluster = options.cluster.map(|ClusterWithSpec { cluster, spec }| {
        let cluster = Box::new(Background { cluster, runtime: background.clone() });
        ClusterWithSpec { cluster, spec }
    });
    let output = runtime.block_on(drive_with(options, fitting, limits));
    // Do not wait for clients whose connections are still open.
    runtime.shutdown_background();
    output
}

/// Cluster whose tasks, sockets and timers belong to another runtime than its caller's.
struct Background {
    cluster: Box<dyn Cluster>,
    runtime: Handle,
}

/// Makes and polls a future in the context of `runtime`.
fn within<'a, T: 'a>(
    runtime: &'a Handle,
    make: impl FnOnce() -> BoxFuture<'a, T>,
) -> BoxFuture<'a, T> {
    let _entered = runtime.enter();
    let mut future = make();
    Box::pin(poll_fn(move |context| {
        let _entered = runtime.enter();
        future.as_mut().poll(context)
    }))
}

impl Cluster for Background {
    fn keep_log_lines_with(&mut self, texts: Vec<String>) {
        self.cluster.keep_log_lines_with(texts);
    }

    fn aim(&mut self, id: FaultId, aim: &FaultAim) {
        self.cluster.aim(id, aim);
    }

    fn set_up<'a>(
        &'a mut self,
        nodes: u16,
        spec: Box<SpecFn>,
        driver_events: DriverEvents,
    ) -> BoxFuture<'a, Result<(), ClusterError>> {
        within(&self.runtime, || self.cluster.set_up(nodes, spec, driver_events))
    }

    fn report_actions(&self, to: &Observations) {
        self.cluster.report_actions(to);
    }

    fn assertions(&self) -> Option<&Assertions> {
        self.cluster.assertions()
    }

    fn step_runner(&self) -> Option<StepRunner> {
        let _entered = self.runtime.enter();
        self.cluster.step_runner()
    }

    fn sync_disks(&self) {
        self.cluster.sync_disks();
    }

    fn forget_wipe(&self, node: NodeId) {
        let _entered = self.runtime.enter();
        self.cluster.forget_wipe(node);
    }

    fn supports(&self, fault: &Fault) -> Result<(), Unsupported> {
        self.cluster.supports(fault)
    }

    fn start(&mut self, command: Command) {
        let _entered = self.runtime.enter();
        self.cluster.start(command);
    }

    fn endpoint(&self, node: NodeId) -> SocketAddr {
        self.cluster.endpoint(node)
    }

    fn has_role_source(&self) -> bool {
        self.cluster.has_role_source()
    }

    fn has_idle_links(&self) -> bool {
        self.cluster.has_idle_links()
    }

    fn losses(&self) -> BoxFuture<'_, Vec<Loss>> {
        within(&self.runtime, || self.cluster.losses())
    }

    fn failed_gates(&self) -> BoxFuture<'_, Vec<Check>> {
        within(&self.runtime, || self.cluster.failed_gates())
    }

    fn facts(&self) -> Vec<(String, String)> {
        self.cluster.facts()
    }

    fn gaps(&self) -> Vec<tribunal_cluster::Gap> {
        self.cluster.gaps()
    }

    fn disk_uses(&self) -> Vec<tribunal_cluster::DiskUse> {
        self.cluster.disk_uses()
    }

    fn obstacles(&self) -> Vec<Check> {
        self.cluster.obstacles()
    }

    fn bypasses(&self) -> Vec<tribunal_cluster::Bypass> {
        self.cluster.bypasses()
    }

    fn chosen_arguments(&self) -> std::collections::BTreeMap<FaultId, String> {
        self.cluster.chosen_arguments()
    }

    fn timings(&self) -> Vec<(String, Nanos)> {
        self.cluster.timings()
    }

    fn heal_all(&mut self) -> BoxFuture<'_, Result<HostState, ClusterError>> {
        within(&self.runtime, || self.cluster.heal_all())
    }

    fn collect<'a>(&'a mut self, into: &'a Path) -> BoxFuture<'a, Result<(), ClusterError>> {
        within(&self.runtime, || self.cluster.collect(into))
    }

    fn tear_down(&mut self) -> BoxFuture<'_, Result<(), ClusterError>> {
        within(&self.runtime, || self.cluster.tear_down())
    }
}
