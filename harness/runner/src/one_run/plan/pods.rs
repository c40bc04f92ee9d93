//! Pods that a test on Kubernetes would harm or create.

use tribunal_systems::Foreign;

use super::PreparedTest;
use crate::failure::{Failure, usage};
use crate::one_run::clusters::kubernetes::{HELP, kubernetes_failure};
use crate::one_run::settings::SiteSettings;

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
