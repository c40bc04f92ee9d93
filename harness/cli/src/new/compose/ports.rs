//! Guesses the port at which a service takes clients.

use super::long_forms::port_range;
use super::port_labels::{Purpose, labelled};
use super::products::{
    CONSUL, MONGO, MONGOS, MYSQL, POSTGRES, PROTOCOL_PORTS, REDIS, SENTINEL, SIDE_PORTS, Tier,
};
use super::survey::Survey;
use super::words::{has_word, is_listed, names_in, port_number, ports_after, words_of};
use super::yaml::{entries, items, scalar};

/// Name by which a container of Docker Desktop reaches published ports.
pub(super) const DOCKER_HOST: &str = "host.docker.internal";

/// Flags whose value ends with the port for clients; the earlier ones win.
const PORT_FLAGS: &str = "--port -port --sql-addr --listen-client-urls -listen-client-urls";

/// Servers, each with a further flag that has this meaning only for it.
const OWN_FLAGS: [(&str, &str); 6] = [
    ("postgres", "-p"),
    ("postgres", "port"),
    ("nats", "-p"),
    ("minio", "--address"),
    ("cockroach", "--listen-addr"),
    ("tidb", "-P"),
];

/// Ports that servers of HTTP tend to have.
const WEB_PORTS: std::ops::Range<u16> = 8000..8100;

/// Usual ports of proxies whose configuration is not at hand.
const PROXY_PORTS: [(&str, u16); 5] = [
    ("pgpool", 5432),
    ("pgbouncer pgcat", 6432),
    ("router", 6446),
    ("maxscale", 4006),
    ("nginx traefik caddy", 80),
];

/// Words of a variable that names the port for clients, besides the name of its server.
const PORT_WORDS: &str = "port pgport number client tcp http listen urls zoo";

/// Ports of this machine, each with the port of the container behind it.
pub(super) fn published(service: &Survey<'_>) -> Vec<(u16, u16)> {
    let ports = items(&service.keys["ports"]).iter();
    ports.filter_map(|it| number(&it["published"]).zip(number(&it["target"]))).collect()
}

fn number(value: &serde_json::Value) -> Option<u16> {
    value.as_u64()?.try_into().ok()
}

/// Values of the settings by which a server tells others its address.
pub(super) fn announcements(service: &Survey<'_>) -> String {
    let lines = service.settings.lines().chain(service.mounted.lines());
    let parts = lines.flat_map(|it| it.split(" -")).map(str::to_ascii_lowercase);
    let parts = parts.filter(|it| it.contains("advertise") || it.contains("announce"));
    parts.collect::<Vec<_>>().join("\n")
}

/// Port of the container that the service announces as a published port of this machine.
pub(super) fn announced_locally(service: &Survey<'_>) -> Option<u16> {
    let (text, published) = (announcements(service), published(service));
    let hosts = ["localhost", "127.0.0.1", DOCKER_HOST];
    let is_local = names_in(&text).any(|it| hosts.contains(&it));
    let beside = hosts.iter().flat_map(|it| ports_after(it, &text));
    let mut ports = beside.chain(names_in(&text).filter_map(port_number).filter(|_| is_local));
    ports.find_map(|port| Some(published.iter().find(|it| it.0 == port)?.1))
}

/// Ports that a text names together with a host name of the service.
pub(super) fn named_in(text: &str, service: &Survey<'_>) -> Vec<u16> {
    service.hosts.iter().chain(&service.addresses).flat_map(|it| ports_after(it, text)).collect()
}

/// Port of a service, which has the other `members` in its group.
pub(super) fn main_port(
    service: &Survey<'_>,
    members: &[&Survey<'_>],
    all: &[Survey<'_>],
) -> Option<u16> {
    own_port(service, members, all).or_else(|| {
        let others: Vec<_> = members.iter().filter_map(|it| own_port(it, members, all)).collect();
        let common = others.first().filter(|first| others.iter().all(|it| it == *first));
        let (called, usual) = (named_by(all.iter(), service), usual_port(service));
        let shown = checked_port(service).into_iter().chain(called.iter().copied());
        // These servers have one port for clients and peers.
        let has_one = matches!(service.product, Some(REDIS | SENTINEL | MONGO | MONGOS | POSTGRES));
        let only = shown.clone().find(|it| has_one && !SIDE_PORTS.contains(it));
        let labels = labelled(service).into_iter().map(|it| it.1);
        let lines = service.dockerfile.lines().filter_map(|it| it.trim().strip_prefix("EXPOSE"));
        let exposed = lines.flat_map(names_in).filter_map(port_number);
        let rest =
            labels.chain(shown).chain(common.copied()).chain(exposed).chain(others.iter().copied());
        only.or(usual.and(common.copied()))
            .or(usual)
            .or_else(|| best(rest.collect(), service, members, all))
            .or_else(|| proxy_port(service))
    })
}

/// Whether the service sets this port, or has it from the unchanged image of a well-known server.
pub(super) fn is_sure(service: &Survey<'_>, port: u16) -> bool {
    let usual =
        usual_port(service).filter(|_| is_stock(service) || open_ports(service).contains(&port));
    service.is_known_server()
        && [stated_port(service), announced_locally(service), usual].contains(&Some(port))
}

/// Whether its image is an official one, which has no configuration of a third party.
fn is_stock(service: &Survey<'_>) -> bool {
    service.keys["build"].is_null() && !service.image.contains('/')
}

fn named_by<'a>(users: impl Iterator<Item = &'a Survey<'a>>, service: &Survey<'_>) -> Vec<u16> {
    let texts = users.filter(|it| it.mentions(service)).flat_map(|it| [&it.settings, &it.mounted]);
    texts.flat_map(|it| named_in(it, service)).collect()
}

/// Port that its health check calls.
fn checked_port(service: &Survey<'_>) -> Option<u16> {
    let words: Vec<_> = names_in(&service.health_check).collect();
    let mut pairs =
        words.windows(2).filter(|it| is_listed("-p --port", it[0]) || service.is_at(it[0]));
    pairs.find_map(|it| port_number(it[1]).filter(|it| *it >= 80))
}

fn proxy_port(service: &Survey<'_>) -> Option<u16> {
    let known = PROXY_PORTS.iter().find(|it| has_word(&service.image, it.0));
    known.filter(|_| service.tier() == Tier::Router).map(|it| it.1)
}

/// The first of the ports that look most like one for clients.
fn best(
    ports: Vec<u16>,
    service: &Survey<'_>,
    members: &[&Survey<'_>],
    all: &[Survey<'_>],
) -> Option<u16> {
    let (labels, stated) = (labelled(service), stated_port(service));
    let users = all.iter().filter(|it| members.iter().all(|own| own.name != it.name));
    let (of_users, of_peers) =
        (named_by(users, service), named_by(members.iter().copied(), service));
    let top = all.iter().map(Survey::tier).filter(|it| *it != Tier::Router).max();
    let behind = all.iter().filter(|it| service.tier() == Tier::Router && Some(it.tier()) >= top);
    let behind: Vec<_> = behind.filter_map(usual_port).collect();
    let outer: Vec<_> = published(service).iter().map(|it| it.1).collect();
    ports.into_iter().min_by_key(|port| {
        let purposes = labels.iter().filter(|it| it.1 == *port).map(|it| it.0);
        let purpose = purposes.min_by_key(|it| (*it == Purpose::Unknown, *it));
        let is_aside = purpose == Some(Purpose::Other) || SIDE_PORTS.contains(port);
        let signs = [
            !is_aside,
            outer.contains(port),
            purpose == Some(Purpose::Clients),
            behind.contains(port),
            of_users.contains(port),
            stated == Some(*port) && !of_peers.contains(port),
            purpose == Some(Purpose::Web),
            PROTOCOL_PORTS.contains(port),
            purpose.is_some() && !of_peers.contains(port),
            proxy_port(service) == Some(*port),
            !of_peers.is_empty()
                && !of_peers.contains(port)
                && (checked_port(service) == Some(*port) || WEB_PORTS.contains(port)),
        ];
        signs.map(|it| !it)
    })
}

fn open_ports(service: &Survey<'_>) -> Vec<u16> {
    let targets = items(&service.keys["ports"]).iter().filter_map(|it| number(&it["target"]));
    let exposed =
        items(&service.keys["expose"]).iter().map(|it| scalar(it).trim_end_matches("/tcp"));
    targets.chain(exposed.filter_map(port_range).flatten()).collect()
}

fn usual_port(service: &Survey<'_>) -> Option<u16> {
    match service.product? {
        MONGO if service.command.contains("--shardsvr") => Some(27018),
        MONGO if service.command.contains("--configsvr") => Some(27019),
        // An agent often takes clients only from its own container, but gossips with all.
        CONSUL if service.tier() == Tier::Addition => Some(8301),
        product => product.2,
    }
}

/// Port that the keys of the service itself show.
fn own_port(service: &Survey<'_>, members: &[&Survey<'_>], all: &[Survey<'_>]) -> Option<u16> {
    let (mut open, stated) = (open_ports(service), stated_port(service));
    let labels = labelled(service);
    let Some(usual) = usual_port(service) else {
        // A service may publish only the port of its statistics.
        open.extend(labels.iter().filter(|it| it.0 != Purpose::Other).map(|it| it.1).chain(stated));
        return announced_locally(service).or_else(|| best(open, service, members, all));
    };
    let may_move =
        !is_stock(service) || items(&service.keys["volumes"]).iter().any(|it| it["type"] == "bind");
    open.retain(|it| {
        let is_set = may_move
            || [&service.settings, &service.mounted]
                .iter()
                .any(|text| text.contains(&it.to_string()));
        let is_aside = SIDE_PORTS.contains(it) || *it == 8080 || Some(*it) == console(service);
        *it == usual || is_set && !is_aside
    });
    let listeners =
        service.setting("advertised listeners").or_else(|| service.setting("listeners"));
    let mut listeners: Vec<_> = listeners.unwrap_or_default().split(',').collect();
    listeners.retain(|it| service.tier() == Tier::Side || !it.contains("CONTROLLER"));
    // Clients cannot follow an announced address of the author's machine.
    let is_own = |it: &&str| it.contains("://:") || !named_in(it, service).is_empty();
    if listeners.iter().any(is_own) {
        listeners.retain(is_own);
    }
    let listeners: Vec<_> = listeners.into_iter().filter_map(last_port).collect();
    stated
        .or_else(|| announced_locally(service))
        .or_else(|| listeners.iter().find(|it| open.contains(it)).or(listeners.first()).copied())
        .or(open.contains(&usual).then_some(usual))
        .or_else(|| best(open, service, members, all))
}

fn console(service: &Survey<'_>) -> Option<u16> {
    last_port(service.setting("console address")?)
}

fn last_port(address: &str) -> Option<u16> {
    port_number(names_in(address.split(',').next()?).last()?)
}

/// Port that a flag, a variable or a configuration file sets.
fn stated_port(service: &Survey<'_>) -> Option<u16> {
    // In a script, a flag may belong to a client that calls another service.
    let script = service.command.replace("\\\n", " ");
    let last = script.trim().rsplit([';', '&', '\n']).next().unwrap_or_default();
    let words: Vec<_> = last.split([' ', '=']).collect();
    let after = |flag| words.windows(2).find(|it| it[0] == flag).map(|it| it[1]);
    let server = service.product.map_or("", |it| it.0);
    let is_port = |name: &str| {
        let words = words_of(name);
        let own = words.iter().position(|it| is_listed(server, it)).map_or(0, |it| it + 1);
        words[own..].iter().all(|it| is_listed(PORT_WORDS, it))
            && words.iter().any(|it| is_listed("port pgport urls", it))
            && (own < 2 || words[0] == "redis")
    };
    let variables = entries(&service.keys["environment"]).into_iter();
    let variables = variables.filter(|it| is_port(it.0)).map(|it| scalar(it.1));
    let echoed = service.command.split(['"', '\'', '\n']).map(str::trim);
    let echoed = echoed.filter_map(|it| it.strip_prefix("port "));
    let configured = service.configured(match service.product {
        Some(REDIS | SENTINEL | MONGO | MONGOS | POSTGRES | MYSQL) | None => "port",
        _ => "clientPort http.port",
    });
    let own = OWN_FLAGS.iter().filter(|it| is_listed(server, it.0)).map(|it| it.1);
    let flags = PORT_FLAGS.split(' ').chain(own).filter_map(after);
    // Variables of these databases often hold the published port, or that of another server.
    let (open, is_sql) = (open_ports(service), matches!(service.product, Some(POSTGRES | MYSQL)));
    let others = variables.chain(configured).chain(echoed).filter_map(last_port);
    let others = others.filter(|it| !is_sql || open.is_empty() || open.contains(it));
    flags.filter_map(last_port).chain(others).next()
}
