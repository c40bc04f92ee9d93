//! Names and addresses of the containers of a run.

use std::collections::HashMap;
use std::net::Ipv4Addr;
use std::sync::Arc;

use bollard::models::{
    ContainerCreateBody, EndpointIpamConfig, EndpointSettings, NetworkingConfig,
};
use tribunal_cluster::container::{ContainerSettings, NodeContainer};
use tribunal_history::NodeId;

use crate::fixed_addresses::FixedAddresses;
use crate::network::Network;

/// Places of the nodes, and then of the jobs, in the run's network.
pub(crate) struct AddressBook {
    pub(crate) network: Network,
    pub(crate) fixed: Arc<FixedAddresses>,
    pub(crate) entries: Vec<Entry>,
}

/// Place of one container.
pub(crate) struct Entry {
    pub(crate) address: Ipv4Addr,
    /// At least one name; the first is the host name.
    names: Vec<String>,
    pub(crate) settings: ContainerSettings,
}

impl AddressBook {
    /// The first `nodes` of the containers are nodes.
    pub(crate) fn new(network: Network, containers: &[NodeContainer], nodes: u16) -> AddressBook {
        let entry = |(id, container): (NodeId, &NodeContainer)| {
            let settings = container.settings.clone().unwrap_or_default();
            let usual =
                if id.0 > nodes { format!("tribunal-job{}", id.0 - nodes) } else { id.to_string() };
            let usual = free_name(usual, &settings, containers);
            let mut names = Vec::new();
            for name in settings.hostname.iter().chain([&usual]).chain(&settings.hosts) {
                if !names.contains(name) {
                    names.push(name.clone());
                }
            }
            Entry { address: network.subnet.node(id), names, settings }
        };
        let entries: Vec<_> =
            NodeId::all(containers.len() as u16).zip(containers).map(entry).collect();
        let pair = |it: &Entry| Some((it.settings.address?.to_string(), it.address.to_string()));
        let fixed = Arc::new(FixedAddresses(entries.iter().filter_map(pair).collect()));
        AddressBook { network, fixed, entries }
    }

    /// All names with their addresses.
    pub(crate) fn names(&self) -> impl Iterator<Item = (&String, Ipv4Addr)> {
        self.entries.iter().flat_map(|it| it.names.iter().map(|name| (name, it.address)))
    }

    /// Gives a container the place at this position.
    pub(crate) fn connect(&self, slot: usize, body: &mut ContainerCreateBody) {
        let Entry { address, names, settings } = &self.entries[slot];
        let (own, extra) = (&names[0], &settings.extra_hosts);
        body.hostname = Some(own.clone());
        let host = body.host_config.get_or_insert_default();
        // The engine adds the host name.
        let others =
            self.names().filter(|it| it.0 != own && extra.iter().all(|(name, _)| name != it.0));
        let extra = extra.iter().map(|(name, it)| format!("{name}:{}", self.fixed.replace(it)));
        host.extra_hosts =
            Some(others.map(|(name, it)| format!("{name}:{it}")).chain(extra).collect());
        host.network_mode = Some(self.network.name.clone());
        for (name, value) in settings.sysctls.iter().cloned() {
            host.sysctls.get_or_insert_default().entry(name).or_insert(value);
        }
        let ipv4_address = Some(address.to_string());
        let endpoint = EndpointSettings {
            ipam_config: Some(EndpointIpamConfig { ipv4_address, ..Default::default() }),
            // Some programs, such as nginx, ask the engine's DNS and ignore the hosts file.
            aliases: Some(names.clone()),
            ..Default::default()
        };
        let endpoints_config = Some(HashMap::from([(self.network.name.clone(), endpoint)]));
        body.networking_config = Some(NetworkingConfig { endpoints_config });
    }
}

/// The usual name of a container, unless the system gives that name to another one.
fn free_name(usual: String, own: &ContainerSettings, all: &[NodeContainer]) -> String {
    let has_it =
        |it: &ContainerSettings| it.hostname.iter().chain(&it.hosts).any(|it| *it == usual);
    let is_taken = !has_it(own) && all.iter().flat_map(|it| &it.settings).any(has_it);
    if is_taken { format!("tribunal-{usual}") } else { usual }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_named_like_a_node_keeps_its_name_alone() {
        let (plain, mut named) = (ContainerSettings::default(), ContainerSettings::default());
        named.hosts.push("n1".into());
        let mut all = [NodeContainer::default()];
        all[0].settings = Some(named.clone());
        assert_eq!(free_name("n1".into(), &plain, &all), "tribunal-n1");
        assert_eq!(free_name("n1".into(), &named, &all), "n1");
        assert_eq!(free_name("n2".into(), &plain, &all), "n2");
    }
}
