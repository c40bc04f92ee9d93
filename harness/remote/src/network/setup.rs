//! Sets up the network of a run.

use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex};

use futures_util::future::join_all;
use tribunal_cluster::{Addresses, BoxFuture, ClusterError, Links, private_network};
use tribunal_history::{NodeId, Seed};
use tribunal_netfault::protocol::{Abilities, Path};
use tribunal_netfault::{AgentLinks, ClientProxy, LinkAddresses, addresses, link_ports};

use super::line::Line;
use super::members::{Faults, Member, MemberAgent, Members};
use super::proof::Target;
use super::question::Survey;
use super::{Network, NetworkOptions, Opened, Place, admission, refusal};
use crate::Site;

/// See [`Network::open`]. `sites` has the name and address of each.
pub(super) async fn open(
    sites: Vec<(String, Ipv4Addr)>,
    lines: Vec<Line>,
    is_existing: bool,
    options: NetworkOptions,
) -> Result<(Network, Box<dyn Links>), ClusterError> {
    let surveys = admission::admit(&sites, &lines, &options.run_id).await?;
    let (hosts, nodes): (Vec<_>, _) =
        (sites.iter().map(|it| it.1).collect::<Vec<_>>(), sites.len() as u16);
    let new = |(slot, site)| member(slot, site, &surveys[slot], &options);
    let all: Vec<_> = sites.into_iter().enumerate().map(new).collect();
    let mut ports = link_ports(options.ports.as_ref());
    if !options.client_ports.is_empty() {
        ports.peer = Path::ALL_PORTS;
    }
    let has_faults = options.link_faults || options.client_faults;
    let abilities =
        if has_faults { admission::prepare(&all, &lines).await? } else { Abilities::default() };
    let target = |slot| Target { members: &all, lines: &lines, slot, is_existing };
    let targets: Vec<_> = (0..all.len()).map(target).collect();
    let (clients, facts) = examine(&targets, has_faults.then_some(ports.peer)).await?;

    let members = Arc::new(Members { all: Mutex::default(), has_faults });
    let (mut links, mut places) = (AgentLinks::new(ports, options.seed), Vec::new());
    for ((node, mut member), line) in NodeId::all(nodes).zip(all).zip(lines) {
        let slot = node.slot();
        (member.is_direct, member.line) = (clients[slot].is_some(), Some(line));
        let addresses = addresses(&|it| hosts[it.slot()], (node, nodes), options.ports.as_ref());
        let (place, proxy) = place(node, &mut member, addresses, is_existing, &options).await?;
        places.push(place);
        members.lock().push(member);
        let agent = Arc::new(MemberAgent { members: Arc::clone(&members), slot });
        links.add(node, LinkAddresses { node: hosts[slot], clients: clients[slot] }, agent, proxy);
    }
    let gateway = Arc::downgrade(&members);
    private_network::add_gateway(gateway, &hosts).map_err(|address| {
        let what = format!("another run of this process also has a node at {address}");
        refusal(what, "start one run at a time")
    })?;
    let opened = Opened { options, members, abilities, places, facts };
    Ok((Network(Arc::new(opened)), Box::new(links)))
}

/// Checks that a run with cuts would accept these sites, without a cut.
pub(crate) fn check_sites(sites: &[Site]) -> BoxFuture<'static, Result<(), ClusterError>> {
    let lines: Vec<_> = sites.iter().map(|it| Line::new(it.session.clone())).collect();
    let sites: Vec<_> = sites.iter().map(|it| (it.name.clone(), it.address)).collect();
    let (ports, client_ports, services) = Default::default();
    let (run_id, seed, link_faults, client_faults) = ("doctor".into(), Seed(0), true, false);
    let options =
        NetworkOptions { run_id, ports, seed, link_faults, client_faults, client_ports, services };
    Box::pin(async move {
        let surveys = admission::admit(&sites, &lines, &options.run_id).await?;
        let new = |(slot, site)| member(slot, site, &surveys[slot], &options);
        let all: Vec<_> = sites.into_iter().enumerate().map(new).collect();
        admission::prepare(&all, &lines).await.map(drop)
    })
}

fn member(
    slot: usize,
    (name, address): (String, Ipv4Addr),
    survey: &Survey,
    options: &NetworkOptions,
) -> Member {
    let usual = link_ports(options.ports.as_ref()).client;
    let client = options.client_ports.get(slot).copied().unwrap_or(usual);
    let named = options.ports.iter().flat_map(|it| &it.numbers).map(|it| it.1);
    Member {
        name,
        first: address,
        current: address,
        addresses: options.addresses(slot, address, survey),
        client_ports: [client].into_iter().chain(named.filter(|it| *it != client)).collect(),
        is_direct: false,
        proxies: Vec::new(),
        line: None,
        faults: Faults::default(),
    }
}

/// Returns the address from which each site sees clients, and facts for reports. With the port of
/// links between nodes, also proves a cut.
async fn examine(
    targets: &[Target<'_>],
    peer_port: Option<u16>,
) -> Result<(Vec<Option<Ipv4Addr>>, Vec<(String, String)>), ClusterError> {
    let results = join_all(targets.iter().map(|target| async move {
        let clients = target.client_address().await?;
        let mut ports = target.members[target.slot].client_ports.clone();
        match peer_port {
            None => return Ok((clients, None)),
            // The client port is the least likely to be open to peers.
            Some(Path::ALL_PORTS) => ports.rotate_left(1),
            Some(port) => ports = vec![port],
        }
        target.check_peers(&ports).await.map(|example| (clients, example))
    }));
    let (mut clients, mut example) = (Vec::new(), None);
    for (target, result) in targets.iter().zip(results.await) {
        let (address, connected) = result?;
        clients.push(address);
        example = example.or(connected.map(|it| (target, it)));
    }
    let way = match clients.iter().flatten().count() {
        0 => "through the agents".into(),
        all if all == clients.len() => "direct".into(),
        some => format!("direct to {some} of {} nodes, else through the agents", clients.len()),
    };
    let mut facts = vec![("client connections".into(), way)];
    if let Some((target, (peer, port))) = example {
        facts.push(("proved cut".into(), target.prove_cut(peer, port).await?));
    }
    Ok((clients, facts))
}

/// Opens the proxies of a node. They dial its first address, which leads to its current site.
async fn place(
    node: NodeId,
    member: &mut Member,
    mut addresses: Addresses,
    may_move: bool,
    options: &NetworkOptions,
) -> Result<(Place, ClientProxy), ClusterError> {
    addresses.client.set_port(member.client_ports[0]);
    let [mut proxy, mut admin_proxy] = [(); 2].map(|()| ClientProxy::new(options.seed, node));
    let admin = admin_proxy.forward_loopback(addresses.admin).await?;
    if options.client_faults {
        for port in &member.client_ports {
            member
                .proxies
                .push((*port, proxy.forward_loopback((member.first, *port).into()).await?));
        }
    }
    let endpoint = match member.proxies.first() {
        Some((_, proxy)) => *proxy,
        None if member.is_direct && !may_move => addresses.client,
        None => proxy.forward_loopback(addresses.client).await?,
    };
    Ok((Place { addresses, endpoint, admin, _admin_proxy: admin_proxy }, proxy))
}
