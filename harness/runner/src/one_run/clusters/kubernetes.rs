//! The cluster `kubernetes`, from the settings that name its pods.

use std::sync::Arc;

use tribunal_cluster::{Cluster, ClusterError};
use tribunal_history::{Object, Status};
use tribunal_remote::Provider;
use tribunal_remote::kubernetes::{ExistingPods, Kubectl, NewPods, Selection};
use tribunal_systems::{FolderSystem, System};

use super::LiveParts;
use crate::failure::{Failure, usage};
use crate::one_run::settings::SiteSettings;
use crate::one_run::system::SystemUnderTest;

pub(crate) const HELP: &str = "see `tribunal help kubernetes`";
const CHECKED: &str = "invariant: preparing the test read these settings";

impl SiteSettings {
    /// The program `kubectl` for the named context and namespace.
    ///
    /// # Errors
    /// If one of them is missing or malformed.
    pub fn kubectl(&self) -> Result<Kubectl, Failure> {
        Kubectl::new(self.context.as_deref(), self.namespace.as_deref())
            .map_err(|it| usage(it, HELP))
    }

    /// The pods that run already; `None` if the run creates its pods.
    ///
    /// # Errors
    /// If the selector may match any pod.
    pub fn selection(&self) -> Result<Option<Selection>, Failure> {
        let read = |selector: &str| Selection::new(selector, self.container.as_deref());
        let help = "name the pods of one system, as --selector app=etcd";
        self.selector.as_deref().map(read).transpose().map_err(|it| usage(it, help))
    }
}

/// The system as it is in the pods that `--selector` names; unchanged without that flag.
pub(crate) fn system_in_pods(
    system: Arc<dyn SystemUnderTest>,
    sites: &SiteSettings,
    object: Object,
) -> Result<Arc<dyn SystemUnderTest>, Failure> {
    let name = system.name();
    if sites.selection()?.is_none() {
        if system.folder().is_some_and(FolderSystem::needs_existing_pods) {
            let help = "name its pods with --cluster kubernetes --selector LABEL=VALUE";
            return Err(usage(format!("system '{name}' has no [[process]]"), help));
        }
        return Ok(system);
    }
    let refuse = |[reason, help]: [&str; 2]| {
        usage(format!("system '{name}' cannot be tested with --selector: {reason}"), help)
    };
    let (folder, usual) = system.folder().zip(system.registered()).ok_or_else(|| {
        refuse(["Tribunal must start its nodes", "name the system in the pods with --system"])
    })?;
    // As a folder that is read, it is never freed.
    let folder = Box::leak(Box::new(folder.in_existing_pods(object).map_err(refuse)?));
    Ok(Arc::new(System::foreign((name, usual.about), usual.nodes, usual.objects, folder)))
}

/// Failure of a command that has asked the cluster.
pub fn kubernetes_failure(error: ClusterError) -> Failure {
    match error {
        ClusterError::Environment { what, remedy } => {
            Failure::new(Status::Environment, what, remedy)
        }
        other => Failure::new(Status::Environment, other.to_string(), HELP),
    }
}

pub(super) fn pods(parts: LiveParts<'_>) -> Box<dyn Cluster> {
    let (sites, ledger) = (parts.sites, Arc::clone(&parts.ledger));
    let (kubectl, agent) = (
        sites.kubectl().expect(CHECKED).of_run(ledger.mark()),
        sites.agent_image.clone().expect(CHECKED),
    );
    let provider: Box<dyn Provider> = match sites.selection().expect(CHECKED) {
        Some(selection) => {
            let run = (parts.folder.clone(), parts.origin.into());
            Box::new(ExistingPods::new(kubectl, ledger, agent, selection, run, parts.deletes_pods))
        }
        None => {
            let image = |slot: usize| {
                let own = parts.containers.get(slot).map_or(&parts.image, |it| &it.image);
                sites.image.as_ref().or(own.as_ref().map(|it| &it.name)).unwrap_or(&agent).clone()
            };
            let images: Vec<_> = (0..parts.plan.nodes.into()).map(image).collect();
            Box::new(NewPods::new(kubectl, ledger.mark().clone(), agent, images))
        }
    };
    super::remote::remote(parts, provider)
}
