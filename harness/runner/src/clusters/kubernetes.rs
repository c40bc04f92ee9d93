//! The cluster `kubernetes`, from the settings that name its pods.

use std::sync::Arc;

use tribunal_cluster::{Cluster, ClusterError};
use tribunal_history::{Object, Status};
use tribunal_remote::Provider;
use tribunal_remote::kubernetes::{ExistingPods, Kubectl, NewPods, Selection};
use tribunal_systems::{FolderSystem, Foreign, System};

use super::LiveParts;
use crate::failure::{Failure, usage};
use crate::plan::PreparedTest;
use crate::settings::SiteSettings;
use crate::system::SystemUnderTest;

const HELP: &str = "see `tribunal help kubernetes`";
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

impl PreparedTest {
    /// Checks the settings of a run on Kubernetes.
    pub(crate) fn check_pods(&self) -> Result<(), Failure> {
        if !self.cluster.has_pods() {
            return Ok(());
        }
        let SiteSettings { selector, container, agent_image, image, .. } = &self.sites;
        self.sites.kubectl()?;
        let has_image = match self.system.folder() {
            Some(folder) => folder.containers(&self.plan).iter().all(|it| it.image.is_some()),
            None => self.system.programs().is_none_or(|it| Foreign::image(it).is_some()),
        };
        let message = match (selector, image) {
            _ if agent_image.as_ref().is_none_or(String::is_empty) => {
                "cluster 'kubernetes' needs --agent-image, an image with this version of tribunal"
            }
            (Some(_), Some(_)) => "--selector and --image exclude each other",
            (None, _) if container.is_some() => "--container needs --selector",
            (None, None) if !has_image => {
                "the system needs --image with its programs, or --selector for pods that run already"
            }
            _ => return Ok(()),
        };
        Err(usage(message, HELP))
    }

    /// Lines about the pods that the run would harm or create; none in other clusters.
    ///
    /// # Errors
    /// If a guard would refuse the run, or the cluster does not answer.
    pub async fn pods(&self) -> Result<Vec<String>, Failure> {
        if !self.cluster.has_pods() {
            return Ok(Vec::new());
        }
        let (kubectl, nodes) = (self.sites.kubectl()?, self.plan.nodes);
        let lines = match self.sites.selection()? {
            Some(selection) => selection.lines(&kubectl, Some(nodes)).await,
            None => kubectl.require_label().await.map(|()| vec![format!("{nodes} new pods")]),
        };
        lines.map_err(kubernetes_failure)
    }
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
