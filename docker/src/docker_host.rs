//! Host that runs nodes in containers.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::{Instant, sleep};
use tribunal_cluster::container::NodeContainer;
use tribunal_cluster::private_network::ClientView;
use tribunal_cluster::{
    BoxFuture, ClusterError, Host, HostSetup, Ledger, LedgerEntry, LiveCluster, LiveOptions, Logs,
    MachineOptions, NodePlacement, SystemImage, SystemPorts, Unsupported,
};
use tribunal_history::{Fault, Nanos, NodeId, Seed};
use tribunal_netfault::protocol::Abilities;
use tribunal_netfault::{
    AgentClient, AgentLinks, ClientProxy, LinkAddresses, NODES_MAX, addresses, check_agents,
    common_abilities, link_ports,
};

use crate::address_book::AddressBook;
use crate::client_view::{self, published_ports};
use crate::containers::{self, AgentPlace, ContainerMaker, Published};
use crate::engine::{Engine, cannot, error_text, status};
use crate::image::{DATA, Image, NodeImages, UserImage};
use crate::job::JobContainer;
use crate::limits::Limits;
use crate::network::Network;
use crate::process::ContainerLauncher;
use crate::shared_volumes::{self, SharedVolumes};
use crate::sweep;

/// Host of the agents, as the refusal of a fault names it.
const AGENT_HOST: &str = "the engine's kernel";

/// Port of the agents, unless the system names it. IANA has not assigned it to a protocol.
const AGENT_PORT: u16 = 4;

/// Time limit for an agent to answer after its start.
const AGENT_TIMEOUT: Duration = Duration::from_secs(15);

/// Time for the engine to finish pending requests after a failed set-up.
const PENDING_REQUESTS_TIME: Duration = Duration::from_secs(2);

/// Size of `/dev/shm` unless the system gives one, as in Docker.
const SHM_BYTES: i64 = 64 << 20;

/// Options of a Docker cluster.
#[derive(Clone, Debug)]
pub struct DockerOptions {
    /// Folder of the run. The logs of each node are written to a subfolder, such as `nodes/n1`.
    pub folder: PathBuf,
    /// Ledger of the run, which also contains the run's id.
    pub ledger: Arc<Ledger>,
    /// Token that the controller sends to nodes.
    pub token: String,
    /// Token that the controller sends to agents. Nodes must not know it.
    pub agent_token: String,
    /// Whether disks lose unsynced bytes at a kill. Set if the run has power faults.
    pub lossy: bool,
    /// Whether nodes send all notes, or only roles, terms and coverage marks.
    pub all_notes: bool,
    /// Start of the run. Times in commands count from here.
    pub origin: Instant,
    /// Program of this process. The agents run it too, so their image contains it.
    pub program: PathBuf,
    /// Resource limits of each node.
    pub limits: Limits,
    /// Seed of the random draws on all links, such as losses and jitter.
    pub seed: Seed,
    /// Ports that the system specifies, if any.
    pub ports: Option<SystemPorts>,
    /// Image that the system names for its nodes; `None` if images are made from the nodes'
    /// programs.
    pub image: Option<SystemImage>,
}

/// Cluster of nodes in containers of a Docker engine.
pub type DockerCluster = LiveCluster<DockerHost>;

/// Creates a cluster that is not set up yet.
pub fn docker_cluster(options: DockerOptions) -> DockerCluster {
    docker_cluster_of(options, Vec::new())
}

/// As [`docker_cluster`], with the container of each node instead of [`DockerOptions::image`].
pub fn docker_cluster_of(options: DockerOptions, containers: Vec<NodeContainer>) -> DockerCluster {
    let live = LiveOptions {
        folder: options.folder.clone(),
        run_id: options.ledger.mark().run_id.clone(),
        token: options.token.clone(),
        lossy: options.lossy,
        all_notes: options.all_notes,
        origin: options.origin,
    };
    let host = DockerHost {
        options,
        engine: None,
        containers,
        user_images: Vec::new(),
        jobs: Arc::default(),
        view: Ok(None),
        abilities: Abilities::default(),
        is_open: false,
        has_disks: false,
        setup_times: Vec::new(),
    };
    LiveCluster::on(host, live)
}

/// Host that runs nodes in containers of a Docker engine.
pub struct DockerHost {
    options: DockerOptions,
    /// Connection to the engine; `None` until `open` has connected.
    engine: Option<Engine>,
    containers: Vec<NodeContainer>,
    /// Image that the system names, for each node and job; empty until `open` has found them.
    user_images: Vec<Option<Arc<UserImage>>>,
    jobs: Arc<[JobContainer]>,
    /// View of the client programs, or the reason why they lack the names of the nodes.
    view: Result<Option<Arc<dyn ClientView>>, String>,
    /// Abilities that all agents have.
    abilities: Abilities,
    /// Whether `open` has succeeded.
    is_open: bool,
    has_disks: bool,
    setup_times: Vec<(String, Nanos)>,
}

/// Agent of one node, after it has answered.
pub(crate) struct Agent {
    pub(crate) node: NodeId,
    pub(crate) published: Published,
    client: AgentClient,
    abilities: Abilities,
    pub(crate) client_proxy: ClientProxy,
    pub(crate) endpoint: SocketAddr,
}

impl DockerHost {
    /// As [`Host::supports`], before there is a host, for an engine whose kernel lacks nothing.
    ///
    /// # Errors
    /// Returns the reason if no engine can install the fault.
    pub fn can_install(fault: &Fault) -> Result<(), Unsupported> {
        check_agents(fault, &Abilities::default(), AGENT_HOST)
    }

    async fn create_setup(&mut self, nodes: u16) -> Result<HostSetup, ClusterError> {
        if nodes == 0 || nodes > NODES_MAX {
            return Err(ClusterError::Environment {
                what: format!("a Docker cluster cannot have {nodes} nodes"),
                remedy: format!("give it 1 to {NODES_MAX}"),
            });
        }
        let began = Instant::now();
        let engine = Engine::connect().await?;
        let began = self.record_step("connect to the engine", began);
        self.engine = Some(engine.clone());
        self.find_images(&engine, nodes).await?;
        let image = Image::ensure(&engine, &self.options.program).await?;
        let how = if image.is_new { "make the image" } else { "find the image" };
        let began = self.record_step(how, began);
        let network = Network::create(&engine, &self.options.ledger).await?;
        let began = self.record_step("create the network", began);
        let book = Arc::new(AddressBook::new(network.clone(), &self.containers, nodes));
        let agents = NodeId::all(nodes).map(|node| self.agent(&engine, &image, &book, node));
        // Wait for all agents even if one fails, because the sweep cannot remove containers that
        // are still being created.
        let agents: Vec<_> = join_all(agents).await;
        let mut agents: Vec<Agent> = agents.into_iter().collect::<Result<Vec<_>, _>>()?;
        self.record_step("start the agents", began);
        self.complete_images(&engine, &book, nodes).await?;
        self.open_view(&book, &mut agents).await?;
        self.abilities = common_abilities(agents.iter().map(|agent| &agent.abilities));
        let ports = link_ports(self.options.ports.as_ref());
        let mut links = AgentLinks::new(ports, self.options.seed);
        let images = Arc::new(NodeImages::with(self.options.program.clone(), &image));
        let mut places = BTreeMap::new();
        for agent in agents {
            let place = self.place(&engine, &images, &network, (&agent, nodes))?;
            places.insert(agent.node, place);
            let mut ends = LinkAddresses::in_subnet(network.subnet, agent.node);
            // Clients in a network of their own pass the proxy, which cuts all their ports.
            ends.clients.take_if(|_| !published_ports(&book).is_empty());
            links.set_client_port(agent.node, self.published_port(agent.node));
            links.add(agent.node, ends, Arc::new(agent.client), agent.client_proxy);
        }
        self.is_open = true;
        Ok(HostSetup { places, links: Box::new(links) })
    }

    async fn find_images(&mut self, engine: &Engine, nodes: u16) -> Result<(), ClusterError> {
        let mut usual = NodeContainer::default();
        usual.image.clone_from(&self.options.image);
        self.containers.resize(self.containers.len().max(nodes.into()), usual);
        for container in &self.containers {
            let Some(image) = &container.image else {
                self.user_images.push(None);
                continue;
            };
            let first = self.containers.iter().position(|it| it.image == container.image);
            let found = match first.and_then(|slot| self.user_images.get(slot)) {
                Some(Some(found)) => UserImage::clone(found),
                _ => UserImage::find(engine, image).await?,
            };
            if container.settings.as_ref().is_some_and(|it| it.needs_health_check) {
                found.health_check()?;
            }
            self.user_images.push(Some(Arc::new(found)));
        }
        Ok(())
    }

    /// Gives each image the settings of its container, which need the network and the volumes.
    async fn complete_images(
        &mut self,
        engine: &Engine,
        book: &Arc<AddressBook>,
        nodes: u16,
    ) -> Result<(), ClusterError> {
        let shared = Arc::new(SharedVolumes::find(engine, self.options.ledger.mark()).await?);
        let mut jobs = Vec::new();
        for (slot, container) in self.containers.iter().enumerate() {
            let Some(image) = &mut self.user_images[slot] else { continue };
            let settings = container.settings.as_ref();
            *image =
                Arc::new(image.with(settings, Arc::clone(&book.fixed), Arc::clone(&shared))?);
            if slot >= nodes.into() {
                let (image, limits) = (Arc::clone(image), self.options.limits.with(settings));
                jobs.push(JobContainer {
                    image,
                    limits,
                    has_shared_folder: container.has_shared_folder,
                    book: Arc::clone(book),
                    slot,
                });
            }
        }
        self.jobs = jobs.into();
        Ok(())
    }

    async fn open_view(
        &mut self,
        book: &AddressBook,
        agents: &mut [Agent],
    ) -> Result<(), ClusterError> {
        let opened = client_view::open(self.options.program.clone(), book, agents).await;
        self.view = opened.map_err(|error| error.to_string());
        let Err(reason) = &self.view else { return Ok(()) };
        if published_ports(book).is_empty() {
            // Most clients need only their endpoints.
            tracing::warn!("client programs cannot find the nodes by name: {reason}");
            return Ok(());
        }
        Err(ClusterError::Environment {
            what: format!("client programs cannot get the `published` ports: {reason}"),
            remedy: "allow user namespaces (see `tribunal doctor`), or remove `published`".into(),
        })
    }

    fn agent_place<'a>(&self, book: &'a AddressBook, node: NodeId) -> AgentPlace<'a> {
        let named = || self.options.ports.iter().flat_map(|it| &it.numbers);
        let free = (AGENT_PORT..u16::MAX).find(|port| named().all(|it| it.1 != *port));
        let shm_size = book.entries[node.slot()].settings.shm.unwrap_or(SHM_BYTES);
        let volumes = SharedVolumes::paths(&self.containers).into_iter();
        AgentPlace {
            book,
            port: free.unwrap_or(AGENT_PORT),
            shm_size: self.has_disks.then_some(shm_size),
            volumes: volumes.filter(|_| node == shared_volumes::OWNER).collect(),
        }
    }

    fn published_port(&self, node: NodeId) -> u16 {
        self.containers[node.slot()].port.unwrap_or(link_ports(self.options.ports.as_ref()).client)
    }

    fn limits(&self, image: Option<&UserImage>) -> Limits {
        self.options.limits.with(image.and_then(|it| it.settings.as_ref()))
    }

    /// Records the duration of a set-up step and returns the current time.
    fn record_step(&mut self, what: &str, began: Instant) -> Instant {
        self.setup_times.push((format!("set up: {what}"), Nanos::from(began.elapsed())));
        Instant::now()
    }

    async fn agent(
        &self,
        engine: &Engine,
        image: &Image,
        book: &AddressBook,
        node: NodeId,
    ) -> Result<Agent, ClusterError> {
        let token = &self.options.agent_token;
        let failed = |reason: String| ClusterError::Start { node, reason };
        let client_port = self.published_port(node);
        let ledger = &self.options.ledger;
        let place = &self.agent_place(book, node);
        let maker = ContainerMaker {
            engine,
            ledger,
            image: &image.name,
            has_shared_folder: false,
            client_port,
            user_image: None,
        };
        let cannot_make = |error| cannot(&format!("make the agent of {node}"), &error);
        let mut made = maker.agent(node, place, token, true).await;
        if made.as_ref().is_err_and(|error| status(error) == Some(404)) {
            // The image was removed after `Image::ensure` had found it. Create it again.
            Image::ensure(engine, &self.options.program).await?;
            made = maker.agent(node, place, token, true).await;
        }
        let mut id = made.map_err(cannot_make)?;
        if let Err(error) = containers::start(engine, &id).await {
            if !containers::lacks_tun(&error) {
                return Err(cannot(&format!("start the agent of {node}"), &error));
            }
            containers::remove(engine, &id).await.map_err(failed)?;
            id = maker.agent(node, place, token, false).await.map_err(cannot_make)?;
            let started = containers::start(engine, &id).await;
            started.map_err(|error| failed(format!("its agent: {}", error_text(&error))))?;
        }
        let published = containers::published(engine, node, (&id, client_port, place.port)).await?;
        let by = Instant::now() + AGENT_TIMEOUT;
        let reached = AgentClient::connect(published.agent, token.clone(), by).await;
        let (client, abilities) = match reached {
            Ok(reached) => reached,
            Err(error) => {
                let lines = containers::last_lines(engine, &id).await;
                return Err(failed(format!("its agent: {error}{lines}")));
            }
        };
        let mut client_proxy = ClientProxy::new(self.options.seed, node);
        let mut endpoint = client_proxy.forward_loopback(published.client).await?;
        // Each attempt keeps its port, so the next gets another.
        while published_ports(book).contains(&endpoint.port()) {
            endpoint = client_proxy.forward_loopback(published.client).await?;
        }
        Ok(Agent { node, published, client, abilities, client_proxy, endpoint })
    }

    fn place(
        &self,
        engine: &Engine,
        images: &Arc<NodeImages>,
        network: &Network,
        (agent, nodes): (&Agent, u16),
    ) -> Result<NodePlacement, ClusterError> {
        let node = agent.node;
        let folder = self.options.folder.join("nodes").join(node.to_string());
        std::fs::create_dir_all(&folder).map_err(|source| ClusterError::File {
            action: "create",
            path: folder.clone(),
            source,
        })?;
        let user_image = &self.user_images[node.slot()];
        let launcher = ContainerLauncher {
            engine: engine.clone(),
            ledger: Arc::clone(&self.options.ledger),
            images: Arc::clone(images),
            user_image: user_image.clone(),
            jobs: Arc::clone(&self.jobs),
            assertions: None,
            has_shared_folder: self.containers[node.slot()].has_shared_folder,
            limits: self.limits(user_image.as_deref()),
            logs: Logs::with_times(&folder, self.options.origin)?,
            client: agent.published.client,
            client_port: self.published_port(node),
            container: None,
        };
        Ok(NodePlacement {
            data: user_image.as_deref().map_or(DATA, UserImage::data).into(),
            addresses: addresses(
                &|it| network.subnet.node(it),
                (node, nodes),
                self.options.ports.as_ref(),
            ),
            admin: agent.published.admin,
            endpoint: agent.endpoint,
            parent: None,
            launcher: Box::new(launcher),
        })
    }
}

impl Host for DockerHost {
    fn open(&mut self, nodes: u16) -> BoxFuture<'_, Result<HostSetup, ClusterError>> {
        Box::pin(self.create_setup(nodes))
    }

    fn supports(&self, fault: &Fault) -> Result<(), Unsupported> {
        check_agents(fault, &self.abilities, AGENT_HOST)
    }

    fn bypasses(&self) -> Vec<tribunal_cluster::Bypass> {
        tribunal_cluster::Bypass::in_shared_folder(&self.options.ledger)
    }

    fn sweep(&mut self) -> BoxFuture<'_, Vec<String>> {
        Box::pin(async move {
            let Some(engine) = &self.engine else { return Vec::new() };
            self.view.iter_mut().for_each(|view| *view = None);
            let mark = self.options.ledger.mark();
            let mut left = sweep::remove_run(engine, mark).await;
            if !self.is_open {
                // The set-up failed. The engine may still create containers for requests whose
                // caller has stopped waiting, so sweep again later.
                sleep(PENDING_REQUESTS_TIME).await;
                left = sweep::remove_run(engine, mark).await;
            }
            // Without this entry, `clean` searches the engine for objects that no longer exist.
            if left.is_empty()
                && let Err(error) = self.options.ledger.enter(&LedgerEntry::ObjectsGone)
            {
                tracing::warn!("{error}");
            }
            left
        })
    }

    fn facts(&self) -> Vec<(String, String)> {
        let Some(engine) = &self.engine else { return Vec::new() };
        let limits = self.user_images.iter().map(|it| self.limits(it.as_deref()).describe());
        let images = self.user_images.iter().flatten().map(|it| it.describe());
        let facts = [
            ("docker engine", format!("{}, API {}", engine.version, engine.api)),
            ("clients lack host names", self.view.as_ref().err().cloned().unwrap_or_default()),
            ("container kernel", engine.kernel.clone()),
            ("container limits", without_repeats(limits.collect::<Vec<_>>())),
            ("container image", without_repeats(images.collect::<Vec<_>>())),
        ];
        facts.into_iter().filter(|it| !it.1.is_empty()).map(|it| (it.0.into(), it.1)).collect()
    }

    fn equip(&mut self, options: &MachineOptions) -> bool {
        self.has_disks = options.has_disk();
        false
    }

    fn timings(&self) -> Vec<(String, Nanos)> {
        self.setup_times.clone()
    }
}

/// Joins the facts of the nodes. Neighbours with the same fact appear once.
fn without_repeats(mut facts: Vec<String>) -> String {
    facts.dedup();
    facts.join("; ")
}
