//! Names, addresses and published ports of a service.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};

use tribunal_cluster::container::is_host_name;
use tribunal_history::NodeId;

use super::ports::{self, DOCKER_HOST};
use super::products::CONSUL;
use super::selection::Kind;
use super::service::Service;
use super::toml::{key, list, quoted};
use super::words::{has_word, is_listed, names_in, places_of};
use super::yaml::{entries, is_on, items, scalar};

impl Service<'_> {
    /// Lines of the container's table.
    pub(super) fn network(&mut self) -> String {
        let survey = self.member.survey;
        let mut text = format!("hosts = {}\n", list(&self.hosts()));
        if self.member.kind != Kind::Job {
            text += "client-hosts = true\n";
        }
        if let Some(name) = self.keys["hostname"].as_str().filter(|it| !it.is_empty()) {
            text += &format!("hostname = {}\n", quoted(name));
        }
        match survey.addresses[..] {
            [] => {}
            [address] if survey.replicas == 1 && address.parse::<Ipv4Addr>().is_ok() => {
                text += &format!("address = \"{address}\"\n");
                self.note("a run replaces the fixed address everywhere but inside images");
            }
            _ => self.refuse(&["networks"], "give one container one IPv4 address, or use names"),
        }
        for (name, address) in entries(&self.keys["extra_hosts"]) {
            match scalar(address) {
                address if name == DOCKER_HOST || self.is_of_service(address) => {}
                address if address.parse::<IpAddr>().is_ok() && is_host_name(name) => {
                    text += &format!("extra-hosts.{} = \"{address}\"\n", key(name));
                    self.note("`extra_hosts` lead outside the run, where no link is cut");
                }
                _ => self.note(&format!("the extra host {name} is unknown in a run")),
            }
        }
        if self.layout.announces_locally && self.member.kind != Kind::Job {
            let published: BTreeMap<_, _> = ports::published(survey).into_iter().collect();
            text.extend(published.iter().map(|it| format!("published.{} = {}\n", it.0, it.1)));
        }
        self.warn_of_outside_addresses();
        self.warn_of_reach();
        text
    }

    fn warn_of_reach(&mut self) {
        let survey = self.member.survey;
        let others = self.layout.members.iter().map(|it| it.survey);
        let apart: Vec<_> = others.filter(|it| !it.shares_network(survey)).collect();
        if !apart.is_empty() || survey.networks().len() > 1 {
            self.note("all networks become one");
        }
        for host in
            survey.hosts.iter().filter(|host| apart.iter().any(|it| it.hosts.contains(host)))
        {
            self.note(&format!("the name {host} now leads to all of them; change it in `hosts`"));
        }
        for network in survey.networks() {
            for (key, value) in entries(&self.config.resolved["networks"][network]) {
                if is_listed("driver driver_opts enable_ipv6 internal", key)
                    && !value.is_null()
                    && !is_listed("bridge overlay false", scalar(value))
                {
                    self.note(&format!("`{key}` of a network is ignored"));
                }
            }
        }
        let mut tasks = names_in(&survey.settings).filter_map(|it| it.strip_prefix("tasks."));
        if tasks.any(|it| !self.config.written["services"][it].is_null())
            || ["{{.Task", "{{.Node", "{{.Service"].iter().any(|it| survey.settings.contains(it))
        {
            self.note("the templates and `tasks.` names of Swarm mean nothing in a run");
        }
        let has_address = [&survey.settings, &survey.mounted].iter().any(|text| {
            names_in(text).any(|it| has_word(it, "client addresses") && !survey.hosts.contains(&it))
        });
        if survey.product == Some(CONSUL)
            && self.member.port == CONSUL.2
            && !survey.command.is_empty()
            && !has_address
        {
            self.note("Consul takes clients only from its own container; add `-client=0.0.0.0`");
        }
        if survey.hosts.iter().any(|it| it.parse::<NodeId>().is_ok()) {
            self.note("keeps its host name, but results count the nodes n1, n2, … by their order");
        }
    }

    fn is_of_service(&self, address: &str) -> bool {
        self.layout.members.iter().any(|it| it.survey.addresses.contains(&address))
    }

    /// Names that Docker resolves to its containers.
    fn hosts(&mut self) -> Vec<String> {
        let (survey, project, name) = (self.member.survey, &self.config.name, self.name);
        let mut hosts: Vec<_> = survey.hosts.iter().map(|it| it.to_string()).collect();
        for keys in self.layout.members.iter().map(|it| it.survey.keys) {
            let links = items(&keys["links"]).iter().filter_map(|it| scalar(it).split_once(':'));
            hosts.extend(links.filter(|it| it.0 == name).map(|it| it.1.into()));
            let extra = entries(&keys["extra_hosts"]).into_iter();
            hosts.extend(
                extra.filter(|it| survey.addresses.contains(&scalar(it.1))).map(|it| it.0.into()),
            );
        }
        let domain = self.keys["hostname"].as_str().zip(self.keys["domainname"].as_str());
        hosts.extend(domain.map(|(host, domain)| format!("{host}.{domain}")));
        if let Some(name) = hosts.iter().find(|it| !is_host_name(it)) {
            self.refuse(&["hostname"], &format!("'{name}' is no host name"));
        }
        let is_scaled = survey.replicas > 1 && self.member.kind != Kind::Job;
        let index = if is_scaled { "{group.index}" } else { "1" };
        if self.keys["container_name"].is_null() {
            hosts.extend(["-", "_"].map(|it| [project, name, index].join(it)));
        }
        let short = hosts.clone();
        for network in survey.networks() {
            let keys = &self.config.resolved["networks"][network];
            let named = keys["name"].as_str().or(keys["external"]["name"].as_str());
            let named = named.or(is_on(&keys["external"]).then_some(network));
            let network = named.map_or_else(|| format!("{project}_{network}"), String::from);
            let short = short.iter().filter(|_| is_host_name(&network));
            hosts.extend(short.map(|it| format!("{it}.{network}")));
        }
        let mut seen = BTreeSet::new();
        hosts.retain(|it| seen.insert(it.clone()));
        hosts
    }

    /// The text with direct addresses for those that lead through a published port, because only
    /// direct links can be cut.
    pub(super) fn without_detours(&mut self, mut text: String) -> String {
        for other in self.layout.members.iter().map(|it| it.survey) {
            for (outer, inner) in ports::published(other) {
                let detour = format!("{DOCKER_HOST}:{outer}");
                for at in places_of(&detour, &text).into_iter().rev() {
                    text.replace_range(at..at + detour.len(), &format!("{}:{inner}", other.name));
                    self.note(&format!("{DOCKER_HOST}:PORT became the service behind that port"));
                }
            }
        }
        text
    }

    fn warn_of_outside_addresses(&mut self) {
        let survey = self.member.survey;
        let text = self.without_detours(survey.settings.clone()) + "\n" + &survey.mounted;
        let is_outside = |name: &str| {
            let is_private = name.parse::<Ipv4Addr>().is_ok_and(|it| it.is_private());
            name == DOCKER_HOST || is_private && !self.is_of_service(name)
        };
        if names_in(&text).any(is_outside) {
            self.note(
                "names this machine, or an address or subnet of no service; use service names",
            );
        }
    }
}
