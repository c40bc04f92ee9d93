//! Guesses which services are members of one cluster. Majorities and leaders exist only within a
//! group, so a cluster that is split into several hides its failovers.

use std::collections::BTreeSet;

use super::products::{CONSUL, ETCD, Tier, short_name};
use super::survey::Survey;
use super::words::{is_listed, words_of};
use super::yaml::entries;

/// Roles that members take in turn. They may also end a word, as in `pgmaster`.
const ROLES: &str = "primary secondary master slave replica leader follower standby arbiter node";

/// Other words that tell members apart.
const MARKS: &str = "replicas slaves seed bootstrap join joiner member peer instance main source \
    witness active passive read write reader writer ro rw sync async one two three four five six \
    seven first second third east west north south central us eu dc az zone rack alpha beta \
    gamma delta readonly hot warm cold";

/// Words whose number names a cluster if the name goes on, as in `shard1-a`.
const SETS: &str = "shard shardsvr rs set group";

/// Words for services that have one image, but different work.
const TIERS: &str = "worker coordinator controller client agent router proxy gateway manager \
    config configsvr shard data monitor backup scheduler shell cli tools admin test api app \
    web frontend producer consumer standalone transit";

/// Endings of the flags and variables that name a cluster.
const IDENTITIES: [&str; 10] = [
    "repl set",
    "replica set name",
    "cluster name",
    "cluster token",
    "cluster id",
    "patroni scope",
    "citus group",
    "shard id",
    "raft group",
    "replication group name",
];

/// Positions of the members of each cluster, in the order of the services.
pub(super) fn clusters(services: &[&Survey<'_>]) -> Vec<Vec<usize>> {
    let traits: Vec<_> = services.iter().map(|it| Traits::of(it)).collect();
    let mut clusters: Vec<_> = (0..services.len()).map(|it| vec![it]).collect();
    for by_name in [true, false] {
        let belong = |first: &[usize], second: &[usize]| {
            let pairs =
                first.iter().flat_map(|a| second.iter().map(|b| (&traits[*a], &traits[*b])));
            let has_single = first.len().min(second.len()) == 1;
            !pairs.clone().any(|(a, b)| a.excludes(b))
                && pairs.clone().any(|(a, b)| match by_name {
                    true => a.is_named_like(b),
                    false => a.works_with(b, has_single),
                })
        };
        while let Some((first, second)) = (0..clusters.len())
            .flat_map(|second| (0..second).map(move |first| (first, second)))
            .find(|it| belong(&clusters[it.0], &clusters[it.1]))
        {
            let joined = clusters.remove(second);
            clusters[first].extend(joined);
            clusters[first].sort_unstable();
        }
    }
    clusters.into_iter().flat_map(|it| separate(it, services)).collect()
}

/// Splits services with similar names that have nothing to do with each other.
fn separate(cluster: Vec<usize>, services: &[&Survey<'_>]) -> Vec<Vec<usize>> {
    let named =
        |a: usize, b: usize| services[a].mentions(services[b]) || services[b].mentions(services[a]);
    let coordinates = |at: &usize| {
        let service = services[*at];
        !cluster.contains(at)
            && (service.tier() == Tier::Side || matches!(service.product, Some(ETCD | CONSUL)))
    };
    let coordinators: Vec<_> = (0..services.len()).filter(coordinates).collect();
    for beside in [&[][..], &coordinators] {
        let mut parts = connected(&[&cluster, beside].concat(), &named);
        parts.iter_mut().for_each(|part| part.retain(|it| cluster.contains(it)));
        parts.retain(|it| !it.is_empty());
        // A member that names nobody may be joined to any part by a command.
        if parts.len() > 1 && parts.iter().all(|it| it.len() > 1 || services[it[0]].replicas > 1) {
            return parts;
        }
    }
    connected(&cluster, &|a, b| named(a, b) || services[a].shares_network(services[b]))
}

/// Parts between which no link exists, in order.
fn connected(all: &[usize], is_linked: &dyn Fn(usize, usize) -> bool) -> Vec<Vec<usize>> {
    let mut parts: Vec<Vec<usize>> = Vec::new();
    for &next in all {
        let linked = parts.extract_if(.., |part| part.iter().any(|it| is_linked(*it, next)));
        let mut joined: Vec<_> = linked.flatten().chain([next]).collect();
        joined.sort_unstable();
        parts.push(joined);
    }
    parts.sort();
    parts
}

/// Whether there are several containers of its kind.
pub(super) fn has_siblings(service: &Survey<'_>, all: &[Survey<'_>]) -> bool {
    let own = stem(service.name);
    let is_alike = |it: &Survey<'_>| {
        stem(it.name) == own || it.is_known_server() && it.product == service.product
    };
    service.replicas > 1 || all.iter().any(|it| it.name != service.name && is_alike(it))
}

/// Name for the group of these members.
pub(super) fn common_name(members: &[&Survey<'_>]) -> String {
    let mut common = words_of(members[0].name);
    common.retain(|word| members.iter().all(|it| words_of(it.name).contains(word)));
    let mut seen = BTreeSet::new();
    common.retain(|it| seen.insert(it.clone()));
    let mut name = String::new();
    for word in common {
        name.extend((!name.is_empty() && !is_number(&word)).then_some('-'));
        name += &word;
    }
    let image = members[0].keys["image"].as_str().map_or("nodes", short_name);
    let shared = stem(members[0].name);
    let shared = members.iter().all(|it| stem(it.name) == shared).then_some(shared);
    [name].into_iter().chain(shared).find(|it| it.len() > 1).unwrap_or_else(|| image.into())
}

struct Traits<'a> {
    service: &'a Survey<'a>,
    stem: String,
    tiers: Vec<String>,
    identities: [Option<&'a str>; IDENTITIES.len()],
    /// Name of its cluster in its files.
    configured: Option<&'a str>,
    is_voter: Option<bool>,
}

impl<'a> Traits<'a> {
    fn of(service: &'a Survey<'a>) -> Traits<'a> {
        Traits {
            service,
            stem: stem(service.name),
            tiers: words_of(service.name).into_iter().filter(|it| is_listed(TIERS, it)).collect(),
            identities: IDENTITIES.map(|it| service.setting(it)),
            configured: match service.product {
                Some(CONSUL) => {
                    service.setting("datacenter").or_else(|| service.configured("datacenter"))
                }
                _ => {
                    service.configured("replSetName replSet scope cluster.name wsrep_cluster_name")
                }
            },
            is_voter: service.is_voter(),
        }
    }

    fn excludes(&self, other: &Traits<'_>) -> bool {
        let (a, b) = (self.service, other.service);
        differ(a.product, b.product)
            || a.product == b.product && (a.tier() == Tier::Router) != (b.tier() == Tier::Router)
            || differ(self.is_voter, other.is_voter)
            || differ(self.configured, other.configured)
            || self.identities.iter().zip(other.identities).any(|(a, b)| differ(*a, b))
            || !self.is_numbered_like(other) && differ(a.program.map(stem), b.program.map(stem))
    }

    fn is_numbered_like(&self, other: &Traits<'_>) -> bool {
        let [a, b] = [self, other].map(|it| it.service.name.replace(char::is_numeric, ""));
        a == b
    }

    fn has_image_of(&self, other: &Traits<'_>) -> bool {
        let (a, b) = (self.service, other.service);
        stem(short_name(&a.image)) == stem(short_name(&b.image))
            || !a.keys["build"].is_null() && a.keys["build"] == b.keys["build"]
            || a.is_known_server() && a.product == b.product
    }

    fn is_named_like(&self, other: &Traits<'_>) -> bool {
        let [a, b] =
            [self, other].map(|it| it.service.name.strip_suffix(|c| ('a'..='g').contains(&c)));
        (self.stem == other.stem || a.is_some() && a == b) && self.has_image_of(other)
    }

    /// Whether both name the same cluster, or one runs the same server and names the other.
    fn works_with(&self, other: &Traits<'_>, has_single: bool) -> bool {
        let (a, b) = (self.service, other.service);
        let runs_same = a.program == b.program && is_set_up_like(a, b)
            || a.is_known_server() && a.product == b.product;
        let is_declared = self.identities == other.identities
            && self.identities.iter().any(Option::is_some)
            || self.configured.is_some() && self.configured == other.configured;
        let replicate = [a, b].iter().all(|it| it.setting("replication mode").is_some());
        self.has_image_of(other)
            && runs_same
            && (self.tiers == other.tiers
                || replicate
                || self.is_voter.and(other.is_voter) == Some(true))
            && (is_declared || has_single && (a.mentions(b) || b.mentions(a)))
    }
}

/// Whether two services of one image do the same work. A user of a cluster also names its members.
fn is_set_up_like(a: &Survey<'_>, b: &Survey<'_>) -> bool {
    let [work, other_work] = [a, b].map(|service| {
        let words = service.work.iter().filter(|it| !it.contains(':'));
        words.map(|it| stem(&it.replace(service.name, ""))).collect::<String>()
    });
    let [own, other] = [a, b].map(|it| entries(&it.keys["environment"]));
    let common = own.iter().filter(|it| other.iter().any(|other| other.0 == it.0)).count();
    (work == other_work || a.mentions(b) && b.mentions(a))
        && 2 * common >= own.len().min(other.len())
}

/// Whether both are known, and not equal.
fn differ<T: PartialEq>(a: Option<T>, b: Option<T>) -> bool {
    a.zip(b).is_some_and(|(a, b)| a != b)
}

fn is_number(word: &str) -> bool {
    word.starts_with(|c: char| c.is_ascii_digit())
}

/// A name without the words that tell members apart.
pub(super) fn stem(name: &str) -> String {
    let (words, mut stem) = (words_of(name), String::new());
    for (at, word) in words.iter().enumerate() {
        let follows_set =
            at > 0 && is_listed(SETS, &words[at - 1]) || at == 1 && words[0] == "cluster";
        if follows_set && at + 1 < words.len() && !is_listed(ROLES, word) {
            stem += word;
        } else if word.len() > 1 && !is_number(word) && !is_listed(MARKS, word) {
            stem += ROLES.split(' ').find_map(|it| word.strip_suffix(it)).unwrap_or(word);
        }
    }
    stem
}
