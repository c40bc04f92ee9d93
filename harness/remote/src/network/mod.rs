//! The network between the sites of a run: its links, and the way of clients to the nodes.

mod admission;
mod line;
mod members;
mod proof;
pub(crate) mod question;
pub(crate) mod relay;
mod setup;

pub(crate) use setup::check_sites;

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use tribunal_cluster::{Addresses, BoxFuture, ClusterError, Links, SystemPorts, Unsupported};
use tribunal_history::{Fault, FaultKind, LinkEnd, NodeId, Seed};
use tribunal_netfault::protocol::Abilities;
use tribunal_netfault::{ClientProxy, check_agents};

use crate::{Session, Site};
use line::Line;
use members::{Members, Update, scope};
use question::{Question, Survey};

/// Time limit for installing all faults again.
const REPEAT_TIMEOUT: Duration = Duration::from_secs(15);

/// Options of a run's network.
pub struct NetworkOptions {
    /// Name of the run, for others that want the same machines.
    pub run_id: String,
    /// Ports that the system specifies, if any.
    pub ports: Option<SystemPorts>,
    /// Seed of the random draws on all links.
    pub seed: Seed,
    /// Whether any link may get a fault.
    pub link_faults: bool,
    /// Whether links of clients may get one.
    pub client_faults: bool,
    /// Client port of each node; empty if all have that of the system.
    pub client_ports: Vec<u16>,
    /// For each node, the addresses of Services that lead to it alone. May be empty.
    pub services: Vec<Vec<IpAddr>>,
}

impl NetworkOptions {
    /// All addresses of a node, without repetition and `main` first.
    fn addresses(&self, slot: usize, main: Ipv4Addr, survey: &Survey) -> Vec<IpAddr> {
        let mut all = vec![main.into()];
        for address in survey.addresses.iter().chain(self.services.get(slot).into_iter().flatten())
        {
            if !all.contains(address) {
                all.push(*address);
            }
        }
        all
    }
}

/// Handle to the network of a run. While one exists, `private_network::connect` reaches the nodes.
/// Its methods panic for a node that the run does not have.
#[derive(Clone)]
pub struct Network(Arc<Opened>);

struct Opened {
    options: NetworkOptions,
    members: Arc<Members>,
    abilities: Abilities,
    places: Vec<Place>,
    facts: Vec<(String, String)>,
}

/// Addresses of one node, which hold for the whole run.
struct Place {
    addresses: Addresses,
    endpoint: SocketAddr,
    admin: SocketAddr,
    _admin_proxy: ClientProxy,
}

type WithLinks = (Network, Box<dyn Links>);

impl Network {
    /// Locks the sites, finds the way of clients, and proves one cut if the run has link faults.
    /// Call it before starting nodes, whose ports it uses.
    ///
    /// # Errors
    /// If a site is unfit or in use, or cuts would miss.
    pub fn open(
        sites: &[Site],
        options: NetworkOptions,
    ) -> BoxFuture<'static, Result<WithLinks, ClusterError>> {
        let lines: Vec<_> = sites.iter().map(|it| Line::new(it.session.clone())).collect();
        let is_existing = sites.iter().any(|it| it.existing.is_some());
        let sites: Vec<_> = sites.iter().map(|it| (it.name.clone(), it.address)).collect();
        Box::pin(setup::open(sites, lines, is_existing, options))
    }

    /// Checks whether the links can have a fault.
    ///
    /// # Errors
    /// Returns the reason if they cannot.
    pub fn supports(&self, fault: &Fault) -> Result<(), Unsupported> {
        let of_clients = fault.links.iter().any(|it| [it.from, it.to].contains(&LinkEnd::Harness));
        let is_ready =
            if of_clients { self.0.options.client_faults } else { self.0.members.has_faults };
        if matches!(fault.kind, FaultKind::Link(_)) && !is_ready {
            return Err(Unsupported("the run was set up without faults on these links".into()));
        }
        check_agents(fault, &self.0.abilities, "a machine")
    }

    /// Addresses that a node binds and dials.
    pub fn addresses(&self, node: NodeId) -> Addresses {
        self.0.places[node.slot()].addresses.clone()
    }

    /// Address at which programs on this machine reach a node as clients.
    pub fn endpoint(&self, node: NodeId) -> SocketAddr {
        self.0.places[node.slot()].endpoint
    }

    /// Address at which the controller reaches a node's admin channel, under any fault.
    pub fn admin(&self, node: NodeId) -> SocketAddr {
        self.0.places[node.slot()].admin
    }

    /// Facts for reports.
    pub fn facts(&self) -> Vec<(String, String)> {
        self.0.facts.clone()
    }

    /// Gives up the site of a node. Until [`Network::replace`], connections to it are refused, and
    /// its faults are only noted. Idempotent.
    pub fn away(&self, node: NodeId) {
        self.0.members.lock()[node.slot()].leave();
    }

    /// Gives a node a new site, and installs all faults again with its addresses.
    ///
    /// # Errors
    /// Returns the reason if a fault may not be in force.
    pub async fn replace(
        &self,
        node: NodeId,
        session: Session,
        address: Ipv4Addr,
    ) -> Result<(), String> {
        self.away(node);
        let (Opened { options, members, places, .. }, slot) = (&*self.0, node.slot());
        let line = Line::new(session);
        let addresses = options.addresses(slot, address, &line.ask(Question::Survey).await?);
        line.ask::<()>(Question::Lock(options.run_id.clone())).await?;
        if members.has_faults {
            let scope = scope(&members.lock(), slot);
            // If it lacks an ability, the agent refuses the faults that need it.
            line.ask::<Abilities>(Question::Prepare(scope)).await?;
        }
        {
            let mut all = members.lock();
            for gone in all.iter_mut().filter(|it| it.line.is_none() || it.current == address) {
                gone.addresses.retain(|it| !addresses.contains(it));
            }
            let member = &mut all[slot];
            (member.current, member.addresses, member.line) = (address, addresses, Some(line));
        }
        let by = Instant::now() + REPEAT_TIMEOUT;
        let updates: Vec<_> =
            (0..places.len()).map(|it| members.update(it, Update::Repeat, by)).collect();
        for update in updates {
            update.await?;
        }
        Ok(())
    }
}

fn refusal(what: String, remedy: &str) -> ClusterError {
    ClusterError::Environment { what, remedy: remedy.into() }
}

fn lost(site: &str, why: &str) -> ClusterError {
    refusal(format!("cannot examine the network of {site}: {why}"), "check it, and run again")
}
