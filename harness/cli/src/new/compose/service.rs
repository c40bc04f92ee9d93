//! Translates one service into a group.

use serde_json::Value;
use tribunal_cluster::container::{ParseLimit, is_host_name, parse_cpus, parse_memory, parse_pids};

use super::config::{Config, entries, items, scalar};
use super::group::{Group, key, list, quoted};
use super::text::Text;
use super::variables::Variables;

/// Ports that Tribunal uses in every container.
const TAKEN_PORTS: [u16; 2] = [7_002, 7_003];

/// Results of the translation beside the groups.
pub(super) struct Found {
    pub(super) variables: Variables,
    /// Keys that cannot be honoured, each with its line.
    pub(super) refusals: Vec<String>,
    /// Differences from Compose, each with the services that it concerns.
    pub(super) notes: Vec<(String, Vec<String>)>,
}

impl Found {
    pub(super) fn note(&mut self, subject: &str, note: &str) {
        match self.notes.iter_mut().find(|it| it.0 == note) {
            Some((_, subjects)) => subjects.push(subject.into()),
            None => self.notes.push((note.into(), vec![subject.into()])),
        }
    }
}

/// A service during its translation.
pub(super) struct Service<'a> {
    pub(super) config: &'a Config,
    /// All services that become nodes.
    pub(super) services: &'a [(&'a str, &'a Value)],
    pub(super) name: &'a str,
    /// This service in [`Config::resolved`], and in [`Config::written`].
    pub(super) keys: &'a Value,
    pub(super) written: &'a Value,
    pub(super) found: &'a mut Found,
    pub(super) group: Group,
}

impl Service<'_> {
    pub(super) fn translate(mut self) -> Group {
        let keys = self.keys;
        self.check_keys(&[], keys);
        self.group.services.push(self.name.into());
        self.group.nodes = replicas(keys);
        let built = || format!("{}-{}", scalar(&self.config.resolved["name"]), self.name);
        self.group.image = keys["image"].as_str().map_or_else(built, String::from);
        self.dependencies();
        self.port();
        self.names();
        self.limits();
        self.mounts();
        self.process();
        self.group
    }

    pub(super) fn refuse(&mut self, path: &[&str], reason: &str) {
        let (place, name) = (self.config.place(self.name, path), self.name);
        self.found.refusals.push(format!("{place}: `{}` of {name}: {reason}", path.join(": ")));
    }

    pub(super) fn note(&mut self, note: &str) {
        self.found.note(self.name, note);
    }

    /// The text of the key at `path`, with placeholders.
    pub(super) fn template(&mut self, path: &[&str], text: Result<Text, &str>) -> String {
        let text = text.map_err(|reason| self.refuse(path, reason)).unwrap_or_default();
        let key = if let ["environment" | "configs", name] = *path { name } else { path[0] };
        self.found.variables.template(&text, key, &self.config.place(self.name, path))
    }

    fn dependencies(&mut self) {
        for (other, rule) in entries(&self.keys["depends_on"]) {
            if self.services.iter().all(|it| it.0 != other) {
                continue;
            }
            if rule["condition"] == "service_completed_successfully" {
                let reason =
                    "a node must keep running; leave that service out, and write a [[step]]";
                self.refuse(&["depends_on", other], reason);
            }
            self.group.after.push(other.into());
        }
    }

    /// Takes the first TCP port. The others need no name, because nodes reach all ports.
    fn port(&mut self) {
        let published = items(&self.keys["ports"]).iter().filter(|it| it["protocol"] != "udp");
        let exposed = items(&self.keys["expose"]).iter().map(|it| ("expose", it));
        for (key, port) in published.map(|it| ("ports", &it["target"])).chain(exposed) {
            let Ok(port) = scalar(port).trim_end_matches("/tcp").parse() else { continue };
            if TAKEN_PORTS.contains(&port) {
                self.refuse(&[key], &format!("Tribunal uses port {port} in containers"));
            }
            self.group.port.get_or_insert(port);
            self.group.is_published |= key == "ports";
        }
    }

    fn names(&mut self) {
        let networks = entries(&self.keys["networks"]);
        if networks.len() > 1 {
            self.note("all networks become one");
        }
        let aliases = networks.iter().flat_map(|(_, it)| items(&it["aliases"]));
        let aliases = aliases.chain([&self.keys["container_name"]]).filter_map(Value::as_str);
        let links = self.services.iter().flat_map(|(_, keys)| items(&keys["links"]));
        let links = links.filter_map(|it| it.as_str()?.strip_prefix(self.name)?.strip_prefix(':'));
        let mut hosts = vec![self.name.to_owned()];
        for name in aliases.chain(links) {
            if !hosts.iter().any(|it| it == name) {
                hosts.push(name.into());
            }
        }
        self.group.texts += &format!("hosts = {}\n", list(&hosts));
        if let Some(name) = self.keys["hostname"].as_str() {
            self.group.texts += &format!("hostname = {}\n", quoted(name));
            hosts.push(name.into());
        }
        if let Some(name) = hosts.iter().find(|it| !is_host_name(it)) {
            self.refuse(&["hostname"], &format!("'{name}' is no host name"));
        }
        for (from, to) in [("user", "user"), ("working_dir", "workdir")] {
            if let Some(text) = self.keys[from].as_str() {
                self.group.settings += &format!("{to} = {}\n", quoted(text));
            }
        }
    }

    fn limits(&mut self) {
        let limits: [(_, _, ParseLimit); 4] = [
            ("mem_limit", "memory", parse_memory),
            ("cpus", "cpus", parse_cpus),
            ("pids_limit", "pids", parse_pids),
            ("shm_size", "shm", parse_memory),
        ];
        for (short, name, parse) in limits {
            for path in [&[short][..], &["deploy", "resources", "limits", name]] {
                let value = scalar(path.iter().fold(self.keys, |keys, key| &keys[key]));
                match parse(&value) {
                    _ if value.is_empty() => continue,
                    Ok(bytes) if name != "cpus" && bytes % (1 << 20) == 0 => {
                        self.group.settings += &format!("{name} = \"{}MiB\"\n", bytes >> 20);
                    }
                    Ok(_) => self.group.settings += &format!("{name} = {}\n", quoted(&value)),
                    Err(reason) => self.refuse(path, reason),
                }
                break;
            }
        }
        for (name, limit) in entries(&self.keys["ulimits"]) {
            let [soft, hard] = ["soft", "hard"]
                .map(|it| limit.get(it).unwrap_or(limit).as_i64().unwrap_or_default());
            self.group.settings += &format!("ulimits.{} = [{soft}, {hard}]\n", key(name));
        }
    }
}

/// Number of containers of a service.
pub(super) fn replicas(keys: &Value) -> u64 {
    keys["deploy"]["replicas"].as_u64().or(keys["scale"].as_u64()).unwrap_or(1)
}
