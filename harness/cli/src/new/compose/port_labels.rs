//! Purposes of a service's ports, as the names of its settings and sections show them.

use super::products::Tier;
use super::survey::Survey;
use super::words::{has_word, is_listed, names_in, port_number, words_of};

const CLIENT_WORDS: &str = "client api sql resp bolt write writer rw primary master leader";
const WEB_WORDS: &str = "http haddr rest web";
const OTHER_WORDS: &str = "raft raddr peer peers gossip serf cluster metrics admin jmx debug pprof \
    internal console stats stat status prometheus replication transport discovery dashboard ui \
    health monitor monitoring management mgmt read reader reads readonly ro replica replicas \
    standby standbys slave slaves";

/// Words of the settings that hold an address of the service itself.
const ADDRESS_WORDS: &str = "port addr address haddr raddr listen bind http grpc api raft";

/// Use of a port. Clients prefer the earlier ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Purpose {
    Clients,
    Web,
    Unknown,
    /// Peers, operators, or only reads.
    Other,
}

/// Ports at which the service says that it listens.
pub(super) fn labelled(service: &Survey<'_>) -> Vec<(Purpose, u16)> {
    let pairs = service.pairs();
    // `DB_PORT` beside `DB_HOST=db` belongs to another service.
    let is_foreign = |name: &str| {
        let host = name.strip_suffix("PORT").map(|it| format!("{it}HOST"));
        has_word(name, "master primary leader db database backend")
            || pairs.iter().any(|it| Some(it.0) == host.as_deref() && !service.is_at(it.1))
    };
    let own = pairs.iter().filter_map(|(name, value)| {
        let address = value.rsplit("://").next()?;
        let (host, port) = address.rsplit_once(':').unwrap_or(("", address));
        let port = port_number(port).filter(|it| *it >= 80 && service.is_at(host))?;
        let is_address = address.contains(':') || is_listed(ADDRESS_WORDS, words_of(name).last()?);
        (is_address && !is_foreign(name)).then(|| (purpose(name), port))
    });
    let sections = (service.tier() == Tier::Router).then(|| of_sections(&service.mounted));
    sections.into_iter().flatten().chain(own).collect()
}

/// The last telling word decides, as in `RAFT_HTTP_PORT`.
fn purpose(label: &str) -> Purpose {
    if has_word(label, "metrics stats admin console") {
        return Purpose::Other;
    }
    let lists = [
        (CLIENT_WORDS, Purpose::Clients),
        (WEB_WORDS, Purpose::Web),
        (OTHER_WORDS, Purpose::Other),
    ];
    let of_word = |word: &String| lists.iter().find(|it| is_listed(it.0, word)).map(|it| it.1);
    words_of(label).iter().rev().find_map(of_word).unwrap_or(Purpose::Unknown)
}

/// Ports in the configuration of a proxy such as HAProxy or nginx.
fn of_sections(text: &str) -> Vec<(Purpose, u16)> {
    let (mut ports, mut section) = (Vec::new(), Purpose::Unknown);
    let mut is_backend = false;
    for line in text.lines() {
        let mut words = names_in(line);
        let key = words.next().unwrap_or_default();
        is_backend = key == "backend" || is_backend && key != "listen";
        if is_listed("listen frontend", key) {
            // A section is often named after the cluster, and its web port is a console.
            let label = names_in(line).nth(1).unwrap_or_default().replace("cluster", "");
            section =
                Some(purpose(&label)).filter(|it| *it != Purpose::Web).unwrap_or(Purpose::Unknown);
        }
        if is_listed("listen frontend bind listen_port listen_addr interfaces", key) {
            ports.extend(words.find_map(port_number).map(|it| (section, it)));
        }
        if line.contains("httpchk") && has_word(line, "replica") && !is_backend {
            ports.last_mut().into_iter().for_each(|it| it.0 = Purpose::Other);
        }
    }
    ports
}
