//! Names and ports at which client programs find the nodes, beside their endpoints.

use std::collections::BTreeSet;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;

use tokio::net::TcpListener;
use tokio::task::spawn_blocking;
use tribunal_cluster::private_network::{ClientView, add_view};
use tribunal_namespace::{View, ViewPlan};

use crate::address_book::AddressBook;
use crate::docker_host::Agent;

/// Name of the engine's machine in Docker Desktop.
const MACHINE_NAME: &str = "host.docker.internal";

/// Ports of the clients' `localhost` that lead to nodes.
pub(crate) fn published_ports(book: &AddressBook) -> Vec<u16> {
    book.entries.iter().flat_map(|it| &it.settings.published).map(|it| it.0).collect()
}

/// Opens the view; `None` unless the system asks for it, because `sudo` does not work in it.
pub(crate) async fn open(
    program: PathBuf,
    book: &AddressBook,
    agents: &mut [Agent],
) -> io::Result<Option<Arc<dyn ClientView>>> {
    let (mut plan, mut routes) = (ViewPlan::default(), Vec::new());
    let mut settings = book.entries.iter().map(|it| &it.settings);
    if !published_ports(book).is_empty() {
        plan.network = Some(book.network.subnet.gateway());
        plan.names.push((MACHINE_NAME.into(), Ipv4Addr::LOCALHOST));
        routes = agents.iter().flat_map(|agent| routes_to(agent, book)).collect();
    } else if !settings.any(|it| it.client_hosts) {
        return Ok(None);
    }
    let names = book.names().filter(|it| it.0 != "localhost");
    plan.names.extend(names.map(|(name, address)| (name.clone(), address)));
    plan.listeners = routes.iter().map(|it| it.from).collect();
    let (view, listeners) = spawn_blocking(move || View::open(&program, &plan)).await??;
    for (route, listener) in routes.iter().zip(listeners) {
        listener.set_nonblocking(true)?;
        agents[route.slot].client_proxy.forward(TcpListener::from_std(listener)?, route.to)?;
    }
    let view: Arc<dyn ClientView> = Arc::new(view);
    agents.iter().for_each(|agent| add_view(agent.endpoint, &view));
    Ok(Some(view))
}

/// Way from an address in the clients' network to a node.
struct Route {
    slot: usize,
    from: SocketAddr,
    to: SocketAddr,
}

fn routes_to(agent: &Agent, book: &AddressBook) -> Vec<Route> {
    let slot = agent.node.slot();
    let settings = &book.entries[slot].settings;
    let at = |port: u16| SocketAddr::from((book.entries[slot].address, port));
    let inner = settings.published.iter().map(|it| &it.1);
    let direct = BTreeSet::from_iter(settings.ports.iter().chain(inner));
    let direct = direct.into_iter().map(|port| (at(*port), at(*port)));
    let published =
        settings.published.iter().map(|it| ((Ipv4Addr::LOCALHOST, it.0).into(), at(it.1)));
    let all = direct.chain(published).chain([(agent.endpoint, agent.published.client)]);
    all.map(|(from, to)| Route { slot, from, to }).collect()
}
