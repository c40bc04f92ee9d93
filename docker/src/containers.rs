//! Settings of containers, and functions to create and remove them.

use std::collections::{BTreeSet, HashMap};
use std::net::{Ipv4Addr, SocketAddr};

use bollard::models::{
    ContainerCreateBody, DeviceMapping, HealthConfig, HostConfig, HostConfigLogConfig, PortBinding,
    RestartPolicy, RestartPolicyNameEnum,
};
use bollard::query_parameters::{
    CreateContainerOptionsBuilder, LogsOptionsBuilder, RemoveContainerOptionsBuilder,
    StartContainerOptions,
};
use futures_util::StreamExt;
use tokio::time::{Duration, timeout};
use tribunal_cluster::assertions::NodeAssertions;
use tribunal_cluster::{ClusterError, Ledger, LedgerEntry, NodeSpec};
use tribunal_history::NodeId;
use tribunal_netfault::ADMIN_PORT;

use crate::address_book::AddressBook;
use crate::commands::share_folders;
use crate::engine::{Engine, error_text, status};
use crate::equipment::ContainerEquipment;
use crate::image::{DATA, NOBODY, PROGRAM, UserImage, library_path};
use crate::labels;
use crate::limits::Limits;
use crate::settings;
use crate::shared_volumes::shared_folder;

/// Settings of one agent's container.
pub(crate) struct AgentPlace<'a> {
    pub(crate) book: &'a AddressBook,
    /// Port on which the agent listens.
    pub(crate) port: u16,
    /// Bytes of `/dev/shm`, if the node shares it.
    pub(crate) shm_size: Option<i64>,
    /// Paths of the shared volumes that it owns.
    pub(crate) volumes: Vec<String>,
}

/// Environment variable with the run's token for an agent.
pub const TOKEN_VARIABLE: &str = "TRIBUNAL_TOKEN";

/// Device that an agent needs for packet faults.
pub(crate) const TUN: &str = "/dev/net/tun";

/// Memory limit of an agent's container, in bytes. Most of the memory is for packets in flight.
const AGENT_MEMORY: i64 = 256 << 20;

/// Number of bytes after which an error message shows no further lines of a container.
const LAST_LINES_BYTES_MAX: usize = 4 * 1024;
/// Time limit for the engine to send the next line that a container printed.
const LINE_TIMEOUT: Duration = Duration::from_secs(2);

/// Addresses of a node's published ports, as the controller sees them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Published {
    pub(crate) client: SocketAddr,
    pub(crate) admin: SocketAddr,
    pub(crate) agent: SocketAddr,
}

/// Creates the containers of a run.
pub(crate) struct ContainerMaker<'a> {
    pub(crate) engine: &'a Engine,
    pub(crate) ledger: &'a Ledger,
    pub(crate) image: &'a str,
    /// Port of every node for clients. The engine publishes it.
    pub(crate) client_port: u16,
    /// Details of `image` if the system names it. Otherwise it contains one program, at
    /// [`PROGRAM`].
    pub(crate) user_image: Option<&'a UserImage>,
    pub(crate) has_shared_folder: bool,
}

impl ContainerMaker<'_> {
    /// Creates the container of a node's agent, without starting it. If `with_tun`, the container
    /// gets the device [`TUN`].
    ///
    /// The node shares the agent's host name and hosts file, because it shares its network
    /// namespace. A node with a disk also shares its `/dev/shm`.
    ///
    /// # Errors
    /// If the engine refuses.
    pub(crate) async fn agent(
        &self,
        node: NodeId,
        place: &AgentPlace<'_>,
        token: &str,
        with_tun: bool,
    ) -> Result<String, bollard::errors::Error> {
        let &AgentPlace { port, shm_size, .. } = place;
        let ports = BTreeSet::from([self.client_port, ADMIN_PORT, port]);
        let mut labels = labels::of_node(self.ledger.mark(), node);
        labels.insert(labels::AGENT_LABEL.into(), "yes".into());
        if !place.volumes.is_empty() {
            labels.insert(labels::VOLUMES_LABEL.into(), "yes".into());
        }
        let mut body = ContainerCreateBody {
            image: Some(self.image.to_owned()),
            volumes: Some(place.volumes.clone()),
            entrypoint: Some(vec![PROGRAM.into()]),
            user: Some("0".into()),
            cmd: Some(vec!["agent".into(), "run".into(), format!("--listen=0.0.0.0:{port}")]),
            env: Some(vec![format!("{TOKEN_VARIABLE}={token}"), library_path()]),
            labels: Some(labels),
            exposed_ports: Some(ports.iter().copied().map(port_name).collect()),
            host_config: Some(HostConfig {
                ipc_mode: shm_size.map(|_| "shareable".into()),
                shm_size,
                ..Self::agent_host_config(ports, with_tun)
            }),
            ..Default::default()
        };
        place.book.connect(node.slot(), &mut body);
        create(self.engine, self.ledger, &labels::agent_name(self.ledger.mark(), node), body).await
    }

    /// Creates the container of a node in the namespaces of its agent, without starting it.
    ///
    /// # Errors
    /// If the engine refuses.
    pub(crate) async fn node(
        &self,
        node: NodeId,
        spec: &NodeSpec,
        limits: Limits,
        equipment: Option<&ContainerEquipment>,
        assertions: Option<&NodeAssertions>,
    ) -> Result<String, bollard::errors::Error> {
        let agent = format!("container:{}", labels::agent_name(self.ledger.mark(), node));
        let program = match self.user_image {
            Some(_) => spec.program.display().to_string(),
            None => PROGRAM.into(),
        };
        let mut env: Vec<_> =
            spec.env.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let lacks = |variable| !spec.env.iter().any(|(name, _)| name == variable);
        if self.user_image.is_none() && lacks("LD_LIBRARY_PATH") {
            env.push(library_path());
        }
        if self.user_image.is_none_or(|it| it.settings.is_none()) && lacks("HOME") {
            // In most images, the home directory of the node's user does not exist.
            env.push(format!("HOME={DATA}"));
        }
        let mut body = ContainerCreateBody {
            image: Some(self.image.to_owned()),
            user: Some(format!("{NOBODY}:{NOBODY}")),
            working_dir: Some(DATA.into()),
            entrypoint: Some(vec![program]),
            cmd: Some(spec.args.clone()),
            env: Some(env),
            healthcheck: Some(no_health_check()),
            labels: Some(labels::of_node(self.ledger.mark(), node)),
            host_config: Some(HostConfig {
                network_mode: Some(agent.clone()),
                // Docker shares the host name with the network.
                uts_mode: self.engine.is_podman.then(|| agent.clone()),
                // When the agent ends, the kernel ends all processes in its PID namespace. On
                // cgroup v1, a paused process ends only after it is continued.
                pid_mode: Some(agent),
                mounts: self.has_shared_folder.then(|| shared_folder(self.ledger)).transpose()?,
                ..limited(limits)
            }),
            ..Default::default()
        };
        let mut _turn = None;
        if let Some(image) = self.user_image {
            _turn = image.shared.turn().await;
            settings::apply(image, &mut body);
            share_folders(&mut body, image.data());
        }
        equipment.iter().for_each(|it| it.add_to(&mut body, self.user_image));
        let (run, name) = ((self.engine, self.ledger), labels::node_name(self.ledger.mark(), node));
        crate::assertions::create(run, &name, body, assertions, &spec.env).await
    }

    fn agent_host_config(ports: BTreeSet<u16>, with_tun: bool) -> HostConfig {
        let tun = DeviceMapping {
            path_on_host: Some(TUN.into()),
            path_in_container: Some(TUN.into()),
            cgroup_permissions: Some("rw".into()),
        };
        // Publish on the loopback address of the engine's machine, on ports that the engine
        // chooses.
        let loopback =
            PortBinding { host_ip: Some("127.0.0.1".into()), host_port: Some(String::new()) };
        let ports = ports.into_iter().map(|port| (port_name(port), Some(vec![loopback.clone()])));
        HostConfig {
            // As process 1, the agent is safe from the signals of its node.
            init: Some(false),
            port_bindings: Some(ports.collect()),
            cap_add: Some(["NET_ADMIN", "NET_RAW", "NET_BIND_SERVICE"].map(String::from).into()),
            devices: with_tun.then(|| vec![tun]),
            // Packets to a peer leave through the TUN device, but the peer's replies arrive on
            // another device. A strict reverse path filter would drop them.
            sysctls: Some(HashMap::from([("net.ipv4.conf.all.rp_filter".into(), "2".into())])),
            readonly_rootfs: Some(true),
            memory: Some(AGENT_MEMORY),
            memory_swap: Some(AGENT_MEMORY),
            pids_limit: Some(64),
            ..without_rights()
        }
    }
}

fn port_name(port: u16) -> String {
    format!("{port}/tcp")
}

/// Settings of all containers: no capabilities, a small log, and no automatic restart.
fn without_rights() -> HostConfig {
    HostConfig {
        cap_drop: Some(vec!["ALL".into()]),
        security_opt: Some(vec!["no-new-privileges".into()]),
        log_config: Some(HostConfigLogConfig {
            typ: Some("json-file".into()),
            config: Some(HashMap::from([("max-size".into(), "4m".into())])),
        }),
        restart_policy: Some(RestartPolicy {
            name: Some(RestartPolicyNameEnum::NO),
            ..Default::default()
        }),
        ..Default::default()
    }
}

/// Settings of the containers of nodes and jobs.
pub(crate) fn limited(limits: Limits) -> HostConfig {
    HostConfig {
        memory: Some(limits.memory),
        memory_swap: Some(limits.memory),
        nano_cpus: limits.nano_cpus,
        pids_limit: Some(limits.pids),
        ..without_rights()
    }
}

/// Disables the health check of an image. It would run beside the node, also during faults.
pub(crate) fn no_health_check() -> HealthConfig {
    HealthConfig { test: Some(vec!["NONE".into()]), ..Default::default() }
}

/// Whether the error says that the engine's machine lacks the TUN device.
pub(crate) fn lacks_tun(error: &bollard::errors::Error) -> bool {
    error_text(error).contains(TUN)
}

/// Enters a container in the ledger and creates it. Returns its id.
pub(crate) async fn create(
    engine: &Engine,
    ledger: &Ledger,
    name: &str,
    body: ContainerCreateBody,
) -> Result<String, bollard::errors::Error> {
    let entry = LedgerEntry::Object { kind: "container".into(), name: name.to_owned() };
    ledger.enter(&entry).map_err(|error| bollard::errors::Error::IOError {
        err: std::io::Error::other(error.to_string()),
    })?;
    let options = CreateContainerOptionsBuilder::default().name(name).build();
    let made = engine.docker().create_container(Some(options), body);
    Ok(engine.bounded(made).await?.id)
}

/// Starts a container. Succeeds if it is already running.
pub(crate) async fn start(engine: &Engine, id: &str) -> Result<(), bollard::errors::Error> {
    engine.bounded(engine.docker().start_container(id, None::<StartContainerOptions>)).await?;
    Ok(())
}

/// Addresses at which an agent's container publishes its ports.
pub(crate) async fn published(
    engine: &Engine,
    node: NodeId,
    (id, client_port, agent_port): (&str, u16, u16),
) -> Result<Published, ClusterError> {
    let failed = |reason: String| ClusterError::Start { node, reason };
    let answer = engine.container(id).await;
    let answer = answer
        .map_err(|error| failed(format!("its agent: {}", crate::engine::error_text(&error))))?;
    if let Some(state) = &answer.state
        && state.running == Some(false)
    {
        let code = state.exit_code.unwrap_or_default();
        let text = last_lines(engine, id).await;
        return Err(failed(format!("its agent ended at once with exit status {code}{text}")));
    }
    let ports = answer.network_settings.and_then(|network| network.ports).unwrap_or_default();
    let find = |port: u16| {
        let bound = ports.get(&port_name(port)).and_then(Option::as_ref);
        let bound = bound.and_then(|bound| {
            let port = bound.first()?.host_port.as_deref()?.parse().ok()?;
            Some(SocketAddr::from((Ipv4Addr::LOCALHOST, port)))
        });
        bound.ok_or_else(|| failed(format!("the engine published no port for {port}")))
    };
    Ok(Published { client: find(client_port)?, admin: find(ADMIN_PORT)?, agent: find(agent_port)? })
}

/// Last lines that a container printed, for an error message; empty if they cannot be read.
pub(crate) async fn last_lines(engine: &Engine, id: &str) -> String {
    let options = LogsOptionsBuilder::default().stdout(true).stderr(true).tail("10").build();
    let mut lines = engine.docker().logs(id, Some(options));
    let mut text = String::new();
    // Do not wait for an engine that does not finish its answer, because the lines are optional.
    while let Ok(Some(Ok(line))) = timeout(LINE_TIMEOUT, lines.next()).await {
        if text.len() < LAST_LINES_BYTES_MAX {
            text.push_str(&line.to_string());
        }
    }
    tribunal_history::ExitText::suffix(text.trim_end())
}

/// Removes a container, running or not. Succeeds if it is already removed or being removed.
pub(crate) async fn remove(engine: &Engine, id: &str) -> Result<(), String> {
    let options = RemoveContainerOptionsBuilder::default().force(true).v(true).build();
    match engine.bounded(engine.docker().remove_container(id, Some(options))).await {
        Ok(()) => Ok(()),
        Err(error) if matches!(status(&error), Some(404 | 409)) => Ok(()),
        Err(error) => Err(error_text(&error)),
    }
}
