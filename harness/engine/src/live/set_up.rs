//! Set-up of a cluster, and the check for unsupported faults.

use std::collections::BTreeMap;

use tokio::sync::mpsc;
use tribunal_cluster::{Cluster, ClusterError, DriverEvents};
use tribunal_history::{Fault, FaultId, Link, NodeId, Plan, PlannedKind};

use super::ClusterWithSpec;
use crate::run::RunOptions;

/// Sets up the cluster and determines unsupported faults. Removes the cluster again after an error
/// or an interrupt.
pub(super) async fn set_up(
    live: ClusterWithSpec,
    run: &mut RunOptions,
    driver_events: &DriverEvents,
    interrupts: &mut mpsc::UnboundedReceiver<()>,
) -> Result<Box<dyn Cluster>, ClusterError> {
    let ClusterWithSpec { mut cluster, spec } = live;
    let made = tokio::select! {
        biased;
        Some(()) = interrupts.recv() => Err(ClusterError::Interrupted),
        made = cluster.set_up(run.plan.nodes, spec, driver_events.clone()) => made,
    };
    // Some clusters know their capabilities only after the set-up.
    match made.and_then(|()| unsupported(&run.plan, &run.unsupported, cluster.as_ref())) {
        Ok(unsupported) => run.unsupported.extend(unsupported),
        Err(error) => {
            return Err(match cluster.tear_down().await {
                Ok(()) => error,
                Err(tear_down) => ClusterError::AndTearDown {
                    error: Box::new(error),
                    tear_down: Box::new(tear_down),
                },
            });
        }
    }
    Ok(cluster)
}

/// Faults that the system or the cluster does not support, with the reasons.
///
/// # Errors
/// If none of the scheduled faults is supported, because the run would then test nothing.
fn unsupported(
    plan: &Plan,
    unsupported_by_system: &BTreeMap<FaultId, String>,
    cluster: &dyn Cluster,
) -> Result<BTreeMap<FaultId, String>, ClusterError> {
    let faults = &plan.schedule.faults;
    let mut reasons = unsupported_by_system.clone();
    for planned in faults {
        // The targets are not known yet. Any target will do, because support depends only on the
        // kind of fault and its parameters.
        let (links, nodes) = match planned.kind {
            PlannedKind::Partition { .. } | PlannedKind::Packet { .. } => {
                (vec![Link::between(NodeId(1), NodeId(2))], vec![])
            }
            PlannedKind::ClientCut { .. } | PlannedKind::ClientPacket { .. } => {
                (vec![Link::requests(NodeId(1))], vec![])
            }
            PlannedKind::LoseReply => (vec![Link::replies(NodeId(1))], vec![]),
            _ => (vec![], vec![NodeId(1)]),
        };
        let kind = planned.kind.installed();
        if let Err(lack) = cluster.supports(&Fault { id: planned.id, kind, links, nodes }) {
            reasons.insert(planned.id, lack.to_string());
        }
    }
    match reasons.first_key_value() {
        Some((_, reason)) if reasons.len() == faults.len() => Err(ClusterError::Environment {
            what: format!("none of the faults can be installed here: {reason}"),
            remedy: "choose another --nemesis or --cluster".into(),
        }),
        _ => Ok(reasons),
    }
}
