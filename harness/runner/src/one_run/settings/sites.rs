//! Settings that name other machines. Only the user gives them: they never come from a stored plan
//! or a system's folder.

use crate::text::quoted;

/// Name of the cluster whose nodes are on hosts that `ssh` reaches.
pub(crate) const SSH: &str = "ssh";
/// Name of the cluster whose nodes are pods.
pub(crate) const KUBERNETES: &str = "kubernetes";

/// Settings of the clusters `ssh` and `kubernetes`.
#[derive(Clone, Debug, Default)]
pub struct SiteSettings {
    /// Hosts of --cluster ssh, one for each node, as a,user@b,c=10.0.0.5 (its address for peers).
    pub hosts: Option<String>,
    /// File with one such host on each line.
    pub hosts_file: Option<String>,
    /// Configuration of `ssh`.
    pub ssh_config: Option<String>,
    /// Build of tribunal for hosts with another processor.
    pub agent: Option<String>,
    /// Context of `kubectl` for --cluster kubernetes; the current one is never used.
    pub context: Option<String>,
    /// Kubernetes namespace, which must have the label that allows faults.
    pub namespace: Option<String>,
    /// Labels of pods that run already, as app=etcd.
    pub selector: Option<String>,
    /// Container of the system in these pods.
    pub container: Option<String>,
    /// Image with this version of tribunal.
    pub agent_image: Option<String>,
    /// Image with the system's programs, for pods that the run creates.
    pub image: Option<String>,
}

impl SiteSettings {
    /// Each key, with its cluster and its value.
    pub(crate) fn entries(&mut self) -> [(&'static str, &'static str, &mut Option<String>); 10] {
        [
            ("hosts", SSH, &mut self.hosts),
            ("hosts-file", SSH, &mut self.hosts_file),
            ("ssh-config", SSH, &mut self.ssh_config),
            ("agent", SSH, &mut self.agent),
            ("context", KUBERNETES, &mut self.context),
            ("namespace", KUBERNETES, &mut self.namespace),
            ("selector", KUBERNETES, &mut self.selector),
            ("container", KUBERNETES, &mut self.container),
            ("agent-image", KUBERNETES, &mut self.agent_image),
            ("image", KUBERNETES, &mut self.image),
        ]
    }

    /// Cluster of a key; `None` for all other settings.
    pub(crate) fn cluster_of(key: &str) -> Option<&'static str> {
        SiteSettings::default().entries().iter().find(|it| it.0 == key).map(|it| it.1)
    }

    /// Whether a setting of this cluster has a value.
    pub fn has_any(&self, cluster: &str) -> bool {
        self.clone().entries().iter().any(|it| it.1 == cluster && it.2.is_some())
    }

    /// The settings as flags, each with a leading blank.
    pub(crate) fn flags(&self) -> String {
        let mut flags = String::new();
        for (key, _, value) in self.clone().entries() {
            flags.extend(value.as_ref().map(|value| format!(" --{key} {}", quoted(value))));
        }
        flags
    }
}
