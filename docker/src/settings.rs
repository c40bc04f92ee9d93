//! Containers that run an image as `docker run` would, with the settings of their system.

use bollard::models::{ContainerCreateBody, ResourcesUlimits};
use tribunal_cluster::NodeSpec;
use tribunal_cluster::container::{CAPABILITIES, ContainerSettings};
use tribunal_history::NodeId;
use tribunal_netfault::Subnet;

use crate::image::UserImage;

/// Changes the container of a node if its image has settings.
pub(crate) fn apply(image: &UserImage, spec: &NodeSpec, body: &mut ContainerCreateBody) {
    let Some(settings) = &image.settings else { return };
    if spec.program.as_os_str().is_empty() {
        // The whole command is spelt out, because a tracer may be put before it.
        let args = if spec.args.is_empty() { &image.command } else { &spec.args };
        (body.entrypoint, body.cmd) = (Some([&image.entry_point[..], args].concat()), None);
    }
    (body.user, body.working_dir) = (settings.user.clone(), settings.workdir.clone());
    // Volumes without a name are removed with their container.
    body.volumes = Some(settings.volumes.clone());
    let host = body.host_config.get_or_insert_default();
    host.cap_add = Some(CAPABILITIES.map(String::from).into());
    let in_memory = |path: &String| (path.clone(), "exec,mode=1777".to_owned());
    host.tmpfs = Some(settings.tmpfs.iter().map(in_memory).collect());
    host.shm_size = settings.shm;
    let limit = |(name, [soft, hard]): &(String, [i64; 2])| ResourcesUlimits {
        name: Some(name.clone()),
        soft: Some(*soft),
        hard: Some(*hard),
    };
    host.ulimits = Some(settings.ulimits.iter().map(limit).collect::<Vec<_>>());
}

/// Names of the nodes, as one of them sees them.
pub(crate) struct HostNames {
    pub(crate) own: String,
    /// Entries of the hosts file, as `NAME:ADDRESS`. The engine adds `own`.
    pub(crate) entries: Vec<String>,
}

impl HostNames {
    /// `settings` has an element for each node.
    pub(crate) fn of(
        node: NodeId,
        subnet: Subnet,
        settings: &[Option<&ContainerSettings>],
    ) -> HostNames {
        let own = settings[node.slot()].and_then(|it| it.hostname.clone());
        let own = own.unwrap_or_else(|| node.to_string());
        let mut entries = Vec::new();
        for (other, settings) in NodeId::all(settings.len() as u16).zip(settings) {
            let further = settings.iter().flat_map(|it| it.hostname.iter().chain(&it.hosts));
            for name in [&other.to_string()].into_iter().chain(further).filter(|it| **it != own) {
                entries.push(format!("{name}:{}", subnet.node(other)));
            }
        }
        HostNames { own, entries }
    }
}
