//! Set-up of a cluster, and the check for unsupported faults.

use std::collections::{BTreeMap, BTreeSet};

use tokio::sync::mpsc;
use tribunal_cluster::{Cluster, ClusterError, DriverEvents, Unsupported};
use tribunal_history::{Fault, FaultId, Link, NodeId, Plan, PlannedFault, PlannedKind};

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

/// Faults that the system does not support, or the cluster on no node, with the reasons.
///
/// # Errors
/// If none of the scheduled faults is supported, because the run would then test nothing.
fn unsupported(
    plan: &Plan,
    unsupported_by_system: &BTreeMap<FaultId, String>,
    cluster: &dyn Cluster,
) -> Result<BTreeMap<FaultId, String>, ClusterError> {
    let faults = &plan.schedule.faults;
    let mut reasons = refused_faults(plan, &|fault| cluster.supports(fault));
    // A cluster's reason may name another cluster, in which this system cannot run.
    reasons.extend(unsupported_by_system.clone());
    match reasons.first_key_value() {
        Some((_, reason)) if reasons.len() == faults.len() => Err(ClusterError::Environment {
            what: format!("none of the faults can be installed here: {reason}"),
            remedy: "choose another --nemesis or --cluster".into(),
        }),
        _ => Ok(reasons),
    }
}

/// Faults of a plan that `supports` accepts on no node, with the reasons.
pub fn refused_faults(
    plan: &Plan,
    supports: &dyn Fn(&Fault) -> Result<(), Unsupported>,
) -> BTreeMap<FaultId, String> {
    let mut reasons = BTreeMap::new();
    for planned in &plan.schedule.faults {
        let mut answers = NodeId::all(plan.nodes).map(|node| supports(&aimed_at(planned, node)));
        if let Some(Err(lack)) = answers.next()
            && answers.all(|answer| answer.is_err())
        {
            reasons.insert(planned.id, lack.to_string());
        }
    }
    reasons
}

/// For each fault, the nodes on which the cluster cannot install it.
pub(super) fn spared_nodes(
    plan: &Plan,
    cluster: &dyn Cluster,
) -> BTreeMap<FaultId, BTreeSet<NodeId>> {
    let spared = |planned: &PlannedFault| {
        let nodes =
            NodeId::all(plan.nodes).filter(|it| cluster.supports(&aimed_at(planned, *it)).is_err());
        (planned.id, nodes.collect())
    };
    plan.schedule.faults.iter().map(spared).collect()
}

/// Fault whose target is `node`. All links of one kind support the same faults, so any link will
/// do.
fn aimed_at(planned: &PlannedFault, node: NodeId) -> Fault {
    let (links, nodes) = match planned.kind {
        PlannedKind::Partition { .. } | PlannedKind::Packet { .. } => {
            (vec![Link::between(NodeId(1), NodeId(2))], vec![])
        }
        PlannedKind::ClientCut { .. } | PlannedKind::ClientPacket { .. } => {
            (vec![Link::requests(node)], vec![])
        }
        PlannedKind::LoseReply => (vec![Link::replies(node)], vec![]),
        _ => (vec![], vec![node]),
    };
    Fault { id: planned.id, kind: planned.kind.installed(), links, nodes }
}
