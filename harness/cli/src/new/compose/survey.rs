//! Facts about a service from which the import guesses.

use std::collections::BTreeSet;

use serde_json::Value;

use super::config::Config;
use super::inputs;
use super::products::{
    self, ARANGO, CONSUL, ELASTIC, KAFKA, MONGO, MONGOS, Product, SENTINEL, Tier,
};
use super::words::{base_name, has_word, is_listed, is_off, names_in, words_of};
use super::yaml::{entries, is_on, items, scalar};

/// Number of hosts that are taken from a range such as `db{1...4}`.
const RANGE_HOSTS_MAX: usize = 64;

/// Programs that only start another one.
const WRAPPERS: &str = "sh bash ash env exec tini dumb-init gosu";

/// Endings of variables that name no host.
const ACCOUNT_ENDINGS: &str = "USER USERNAME PASSWORD _DB DATABASE";

/// One service. Its texts hold secrets, so they are never printed or stored.
pub(super) struct Survey<'a> {
    pub(super) name: &'a str,
    /// The service in [`Config::resolved`].
    pub(super) keys: &'a Value,
    pub(super) image: String,
    pub(super) replicas: u64,
    /// Host names that the file gives it.
    pub(super) hosts: Vec<&'a str>,
    pub(super) addresses: Vec<&'a str>,
    /// Entry point and command.
    pub(super) command: String,
    /// First word of the command, unless that is a flag, a shell or a script.
    pub(super) program: Option<&'a str>,
    /// Program that its command or script runs last, with the next word unless that is a flag.
    pub(super) work: Vec<String>,
    pub(super) health_check: String,
    pub(super) product: Option<Product>,
    tier: Tier,
    pub(super) dockerfile: String,
    /// Command and variables, one in a line.
    pub(super) settings: String,
    /// Lines of its configuration files and scripts, without comments.
    pub(super) mounted: String,
    /// Names in the values of both.
    named: BTreeSet<String>,
}

impl<'a> Survey<'a> {
    pub(super) fn of(config: &'a Config, name: &'a str) -> Survey<'a> {
        let keys = &config.resolved["services"][name];
        let words = ["entrypoint", "command"].iter().flat_map(|it| items(&keys[it])).map(scalar);
        let words: Vec<_> = words.collect();
        let program = words.first().map(|it| base_name(it));
        let program =
            program.filter(|it| !is_listed(WRAPPERS, it) && !it.contains(['.', ' ', ':']));
        let (command, networks) = (words.join(" "), entries(&keys["networks"]));
        let variables = entries(&keys["environment"]).into_iter();
        let variables: String =
            variables.map(|it| format!("\n{}={}", it.0, scalar(it.1))).collect();
        let aliases = networks.iter().flat_map(|(_, it)| items(&it["aliases"]));
        let others = aliases.chain([&keys["container_name"], &keys["hostname"]]).map(scalar);
        let settings = format!("{command}{variables}");
        let dockerfile = inputs::dockerfile(config, &keys["build"]).unwrap_or_default();
        let mounted = inputs::text(config, keys, &settings, &dockerfile);
        let check = items(&keys["healthcheck"]["test"]).iter().map(scalar);
        let check: Vec<_> = check.filter(|_| !is_on(&keys["healthcheck"]["disable"])).collect();
        let arguments = words.iter().skip(usize::from(program.is_some())).copied();
        // A user or a database is often named like a service.
        let values = entries(&keys["environment"]).into_iter();
        let values = values.filter(|it| !ACCOUNT_ENDINGS.split(' ').any(|end| it.0.ends_with(end)));
        let texts = arguments.chain(values.map(|it| scalar(it.1))).chain([&*mounted]);
        let named = texts.chain(check.iter().copied()).flat_map(hosts_in);
        let replicas = keys["deploy"]["replicas"].as_str().or(keys["scale"].as_str());
        let image = keys["image"].as_str().filter(|it| !it.is_empty());
        let mut survey = Survey {
            name,
            keys,
            image: image.map_or_else(
                || format!("{}{}{name}", config.name, config.image_separator).to_lowercase(),
                Into::into,
            ),
            replicas: replicas.and_then(|it| it.parse().ok()).unwrap_or(1),
            hosts: [name].into_iter().chain(others).filter(|it| !it.is_empty()).collect(),
            addresses: networks
                .iter()
                .map(|it| scalar(&it.1["ipv4_address"]))
                .filter(|it| !it.is_empty())
                .collect(),
            program: program.filter(|_| !command.starts_with('-')),
            product: None,
            tier: Tier::Store,
            dockerfile,
            work: work(&command),
            health_check: check.join(" "),
            named: named.collect(),
            command,
            settings,
            mounted,
        };
        survey.product = survey.find_product();
        survey.tier = survey.find_tier();
        survey
    }

    fn find_product(&self) -> Option<Product> {
        let runs = |list| self.command.split_whitespace().any(|it| is_listed(list, base_name(it)));
        let images =
            [scalar(&self.keys["image"])].into_iter().chain(self.instructions("FROM").last());
        let mut run = self
            .work
            .iter()
            .rev()
            .filter(|it| !it.contains(['.', ':']))
            .filter_map(|it| products::named(it));
        let of_work = run.find(|it| it.1 != Tier::Addition);
        let of_image = self.program.into_iter().chain(images).find_map(products::named);
        let of_settings = self.keys["environment"].get("KAFKA_ADVERTISED_LISTENERS").map(|_| KAFKA);
        // The image of a store often also has its proxy and its coordinator.
        let of_name = products::named(self.name).filter(|named| {
            let is_changed = !self.command.is_empty() || !self.dockerfile.is_empty();
            !(*named == SENTINEL && has_word(self.name, "master slave primary replica"))
                && of_image.is_none_or(|it| {
                    is_changed && it != MONGO && it.1 == Tier::Store && named.1 != Tier::Store
                })
        });
        // All images or services of a project may begin with the name of its proxy.
        let named_proxy = products::proxy_in(self.name);
        let is_store = named_proxy.is_none()
            && products::named(self.name).is_some_and(|it| it.1 == Tier::Store);
        let proxy = products::proxy_in(scalar(&self.keys["image"])).filter(|_| !is_store);
        let product = of_image
            .filter(|it| it.1 == Tier::Router)
            .or(of_work)
            .or(proxy)
            .or(named_proxy.filter(|_| of_image.is_none()))
            .or(of_name)
            .or(of_image)
            .or(of_settings);
        if runs("--sentinel redis-sentinel valkey-sentinel")
            || product == Some(products::REDIS)
                && has_word(self.name, "sentinel")
                && !has_word(self.name, "master slave primary replica")
        {
            return Some(SENTINEL);
        }
        let is_router = runs("mongos")
            || has_word(self.name, "mongos router")
            || self.setting("sharding mode") == Some("mongos");
        if product == Some(MONGO) && is_router { Some(MONGOS) } else { product }
    }

    /// First argument of each such instruction of its Dockerfile.
    pub(super) fn instructions(&self, name: &str) -> impl Iterator<Item = &str> {
        let lines = self.dockerfile.lines().filter_map(move |it| it.trim().strip_prefix(name));
        lines.filter_map(|it| it.split_whitespace().find(|it| !it.starts_with("--")))
    }

    /// Whether its product is one server, and not a kind such as proxies.
    pub(super) fn is_known_server(&self) -> bool {
        self.product.is_some_and(|it| it.2.is_some())
    }

    pub(super) fn tier(&self) -> Tier {
        self.tier
    }

    fn find_tier(&self) -> Tier {
        if self.product == Some(CONSUL) && self.is_voter() == Some(false) {
            Tier::Addition
        } else if self.only_routes() {
            Tier::Router
        } else if self.setting("process roles") == Some("controller")
            || self.setting("node roles").is_some_and(|it| is_listed("master cluster_manager", it))
        {
            Tier::Side
        } else {
            self.product.map_or(Tier::Store, |it| it.1)
        }
    }

    /// Whether it runs a store in a role that has neither data nor a vote.
    fn only_routes(&self) -> bool {
        let is_named = has_word(self.name, "coordinator coordinating coordination coord");
        match self.product {
            Some(ARANGO) => {
                let role = self.setting("my role").or_else(|| self.configured("my-role"));
                role.map_or(is_named, |it| is_listed("coordinator", it))
            }
            Some(ELASTIC) => self.setting("node roles").map_or_else(
                || self.has_off("node.master") && self.has_off("node.data"),
                |it| names_in(it).all(|role| is_listed("ingest remote_cluster_client", role)),
            ),
            _ => false,
        }
    }

    /// Whether its settings say that it follows its cluster without a vote.
    pub(super) fn only_observes(&self) -> bool {
        self.has_off("node.master")
            || self.setting("node roles").is_some_and(|it| !has_word(it, "master manager"))
            || self.setting("peer type") == Some("observer")
            || self.settings.contains("non-voter") && !self.has_off("non-voter")
    }

    fn has_off(&self, name: &str) -> bool {
        self.setting(name).or_else(|| self.configured(name)).is_some_and(is_off)
    }

    /// Whether it takes part in elections, for servers whose settings say that.
    pub(super) fn is_voter(&self) -> Option<bool> {
        if self.product != Some(CONSUL) {
            return self.setting("process roles").map(|it| it.contains("controller"));
        }
        let words: Vec<_> = names_in(&self.settings).chain(names_in(&self.mounted)).collect();
        if words.windows(2).any(|it| it[0].trim_start_matches('-') == "server" && it[1] == "false")
        {
            return Some(false);
        }
        let mut on = words
            .iter()
            .enumerate()
            .filter(|(at, _)| !words.get(at + 1).is_some_and(|it| is_off(it)));
        let is_server = on
            .any(|(_, it)| is_listed("-server --server -dev", it) || it.contains("bootstrap"))
            || words.windows(2).any(|it| it == ["server", "true"])
            || has_word(self.name, "server");
        let joins = words.contains(&"agent") && words.iter().any(|it| it.ends_with("join"));
        (is_server || joins).then_some(is_server)
    }

    /// Flags and variables with their values.
    pub(super) fn pairs(&self) -> Vec<(&str, &str)> {
        let flags: Vec<_> =
            self.command.split([' ', '=', '\n']).filter(|it| !it.is_empty()).collect();
        let flags = flags.windows(2).filter(|it| it[0].starts_with('-'));
        let flags = flags.map(|it| (it[0], it[1].trim_matches(['"', '\'', ';'])));
        let variables = entries(&self.keys["environment"]).into_iter();
        flags.chain(variables.map(|it| (it.0, scalar(it.1).trim()))).collect()
    }

    /// Value of the first flag or variable whose name ends with these words.
    pub(super) fn setting(&self, ending: &str) -> Option<&str> {
        let ending = words_of(ending);
        self.pairs().into_iter().find(|it| words_of(it.0).ends_with(&ending)).map(|it| it.1)
    }

    /// Value that its files give one of these keys, if they agree on it.
    pub(super) fn configured(&self, keys: &str) -> Option<&str> {
        let mut values = self.mounted.lines().map(names_in).filter_map(|mut words| {
            words.next().filter(|it| is_listed(keys, it)).and_then(|_| words.next())
        });
        values.next().filter(|first| values.all(|it| it == *first))
    }

    /// Whether this host is the service itself, when the service names it.
    pub(super) fn is_at(&self, host: &str) -> bool {
        host.is_empty()
            || is_listed("0.0.0.0 localhost 127.0.0.1 [::] * +", host)
            || self.hosts.iter().chain(&self.addresses).any(|it| *it == host)
    }

    pub(super) fn networks(&self) -> Vec<&'a str> {
        let names: Vec<_> = entries(&self.keys["networks"]).iter().map(|it| it.0).collect();
        if names.is_empty() { vec!["default"] } else { names }
    }

    pub(super) fn shares_network(&self, other: &Survey<'_>) -> bool {
        self.networks().iter().any(|it| other.networks().contains(it))
    }

    pub(super) fn is_of_redis_cluster(&self) -> bool {
        let enabled =
            self.setting("cluster enabled").or_else(|| self.configured("cluster-enabled"));
        self.product == Some(products::REDIS)
            && (enabled == Some("yes")
                || [&self.settings, &self.mounted, &self.dockerfile]
                    .iter()
                    .any(|it| it.contains("cluster-enabled yes"))
                || self.settings.contains("_NODES="))
    }

    /// Whether its settings or files contain a name or address of another service.
    pub(super) fn mentions(&self, other: &Survey<'_>) -> bool {
        self.name != other.name
            && other.hosts.iter().chain(&other.addresses).any(|it| self.named.contains(*it))
    }

    pub(super) fn depends_on(&self, other: &Survey<'_>) -> bool {
        self.keys["depends_on"].get(other.name).is_some()
    }

    pub(super) fn waits_for(&self, other: &Survey<'_>, condition: &str) -> bool {
        self.keys["depends_on"][other.name]["condition"] == condition
    }

    pub(super) fn publishes(&self) -> bool {
        !items(&self.keys["ports"]).is_empty()
    }

    /// Its mount of this volume or folder.
    pub(super) fn mount_of(&self, source: &Value) -> Option<&Value> {
        let mounts = items(&self.keys["volumes"]);
        mounts.iter().find(|it| it["source"] == *source && !scalar(source).is_empty())
    }
}

fn work(command: &str) -> Vec<String> {
    let script = command.replace("\\\n", " ").replace(">&", ">");
    // A line that begins with a flag continues the one before.
    let mut lines = script.rsplit([';', '&', '\n']).map(str::trim);
    let last = lines.find(|it| !it.is_empty() && !it.starts_with('-')).unwrap_or_default();
    let words = last.split_whitespace().map(base_name);
    let words = words.skip_while(|it| is_listed(WRAPPERS, it) || is_listed("-c -ec --", it));
    words.take(2).take_while(|it| !it.starts_with('-')).map(String::from).collect()
}

/// Names in a text, and the hosts of MinIO's ranges.
fn hosts_in(text: &str) -> Vec<String> {
    let range = |part: &str| {
        let (name, rest) = part.split_once('{')?;
        let (first, last) = rest.split_once('}')?.0.split_once("...")?;
        let numbers = (first.parse::<u16>().ok()?..=last.parse().ok()?).take(RANGE_HOSTS_MAX);
        Some(
            numbers
                .map(|it| format!("{name}{it:0width$}", width = first.len()))
                .collect::<Vec<_>>(),
        )
    };
    names_in(text).map(String::from).chain(text.split('/').filter_map(range).flatten()).collect()
}
