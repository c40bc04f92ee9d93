//! Parts of a test, each given by its name or as a value.

use std::sync::Arc;

use tribunal_systems::System;

use crate::failure::{Failure, usage};
use crate::one_run::clusters;
use crate::one_run::clusters::ClusterKind;
use crate::one_run::context::OwnParts;
use crate::one_run::system::{Servers, SimulatedNodes, SystemUnderTest};
use crate::one_run::workload::OwnWorkload;

/// Largest number of characters of a name.
const NAME_MAX: usize = 60;

/// System of a [`Test`](crate::Test): a name, or a value.
pub struct SystemChoice {
    pub(super) name: String,
    pub(super) own: Option<Arc<dyn SystemUnderTest>>,
}

impl From<&str> for SystemChoice {
    fn from(name: &str) -> SystemChoice {
        SystemChoice { name: name.to_owned(), own: None }
    }
}

impl From<Servers> for SystemChoice {
    fn from(own: Servers) -> SystemChoice {
        SystemChoice { name: own.name().to_owned(), own: Some(Arc::new(own)) }
    }
}

impl From<SimulatedNodes> for SystemChoice {
    fn from(own: SimulatedNodes) -> SystemChoice {
        SystemChoice { name: own.name().to_owned(), own: Some(Arc::new(own)) }
    }
}

impl From<System> for SystemChoice {
    fn from(own: System) -> SystemChoice {
        SystemChoice { name: own.name().to_owned(), own: Some(Arc::new(own)) }
    }
}

/// Workload of a [`Test`](crate::Test): a name, or a value.
pub struct WorkloadChoice {
    pub(super) name: String,
    pub(super) own: Option<OwnWorkload>,
}

impl From<&str> for WorkloadChoice {
    fn from(name: &str) -> WorkloadChoice {
        WorkloadChoice { name: name.to_owned(), own: None }
    }
}

impl From<OwnWorkload> for WorkloadChoice {
    fn from(own: OwnWorkload) -> WorkloadChoice {
        WorkloadChoice { name: own.info.name.to_owned(), own: Some(own) }
    }
}

/// Cluster of a [`Test`](crate::Test): a name, or a value.
pub struct ClusterChoice {
    pub(super) name: String,
    pub(super) own: Option<ClusterKind>,
}

impl From<&str> for ClusterChoice {
    fn from(name: &str) -> ClusterChoice {
        ClusterChoice { name: name.to_owned(), own: None }
    }
}

impl From<ClusterKind> for ClusterChoice {
    fn from(own: ClusterKind) -> ClusterChoice {
        ClusterChoice { name: own.name.to_owned(), own: Some(own) }
    }
}

/// Checks the names of the parts that a caller brought. A stored plan has only their names, so it
/// must not be taken for the plan of a built-in part or a folder.
///
/// # Errors
/// If a name is taken, or is not plain.
pub(super) fn require_own_names(own: &OwnParts) -> Result<(), Failure> {
    let system = own.system.as_ref().map(|it| it.name());
    let workload = own.workload.as_ref().map(|it| it.info.name);
    let cluster = own.cluster.as_ref().map(|it| it.name);
    let parts = [
        system.map(|name| ("system", name, tribunal_systems::find(name).is_some())),
        workload.map(|name| ("workload", name, tribunal_workloads::find(name).is_some())),
        cluster.map(|name| ("cluster", name, clusters::find(name).is_some())),
    ];
    for (kind, name, is_taken) in parts.into_iter().flatten() {
        if is_taken {
            return Err(usage(
                format!("a built-in {kind} is named '{name}'"),
                "choose another name",
            ));
        }
        let is_plain = name.chars().all(|it| it.is_ascii_alphanumeric() || "-_".contains(it));
        if !is_plain || !(1..=NAME_MAX).contains(&name.len()) {
            let help = format!("use 1 to {NAME_MAX} letters, digits, '-' and '_'");
            return Err(usage(format!("{name:?} is no name of a {kind}"), help));
        }
    }
    Ok(())
}
