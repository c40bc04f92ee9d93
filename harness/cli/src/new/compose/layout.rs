//! Arrangement of the services: their tables, groups and ports, and the group that serves.

use tribunal_history::NodeId;

use super::found::Found;
use super::front::REPLICA_WORDS;
use super::products::{ELECTING, ETCD, PROXY, REDIS, Tier};
use super::selection::Kind;
use super::survey::Survey;
use super::variables::free_name;
use super::words::has_word;
use super::{grouping, ports};

/// Number of characters of a service's name that the name of its table keeps.
const NAME_CHARS_MAX: usize = 36;

/// Port for clients if nothing names one.
const FALLBACK_PORT: u16 = 8080;

/// Service with its place in the system.
pub(super) struct Member<'a> {
    pub(super) survey: &'a Survey<'a>,
    pub(super) kind: Kind,
    /// Name of its `[[group]]` or `[[job]]`.
    pub(super) table: String,
    /// Name of the job that repeats the health check of this job, if a service waits for that.
    pub(super) health_job: Option<String>,
    pub(super) port: Option<u16>,
}

/// Nodes of one or several services.
pub(super) struct Group {
    pub(super) name: String,
    /// Positions in [`Layout::members`].
    pub(super) members: Vec<usize>,
    pub(super) nodes: u64,
    pub(super) votes: bool,
    pub(super) serves: bool,
}

pub(super) struct Layout<'a> {
    pub(super) members: Vec<Member<'a>>,
    pub(super) groups: Vec<Group>,
    /// Whether a serving node sends clients to a published port of this machine.
    pub(super) announces_locally: bool,
}

impl<'a> Layout<'a> {
    pub(super) fn of(all: &'a [Survey<'a>], kinds: &[Kind], found: &mut Found) -> Layout<'a> {
        let (mut taken, mut members, mut groups) = (Vec::new(), Vec::new(), Vec::new());
        for (survey, &kind) in all.iter().zip(kinds) {
            let table = take_name(survey.name, &mut taken);
            let is_awaited = all.iter().any(|it| it.waits_for(survey, "service_healthy"));
            let health_job = (kind == Kind::Job && is_awaited)
                .then(|| take_name(&format!("{table}-healthy"), &mut taken));
            members.push(Member { survey, kind, table, health_job, port: None });
        }
        for kind in [Kind::Node, Kind::Bystander] {
            let (places, services): (Vec<_>, Vec<_>) =
                all.iter().enumerate().filter(|it| kinds[it.0] == kind).unzip();
            for cluster in grouping::clusters(&services) {
                let (places, own): (Vec<_>, Vec<_>) =
                    cluster.iter().map(|it| (places[*it], services[*it])).unzip();
                for &at in places.iter().filter(|it| kind == Kind::Node || all[**it].publishes()) {
                    members[at].port = ports::main_port(&all[at], &own, all);
                }
                let name = match grouping::common_name(&own) {
                    _ if own.len() == 1 => members[places[0]].table.clone(),
                    name if places.iter().any(|it| members[*it].table == name) => name,
                    name => take_name(&name, &mut taken),
                };
                let nodes = own.iter().map(|it| it.replicas).sum();
                groups.push(Group { name, members: places, nodes, votes: true, serves: false });
            }
        }
        let mut layout = Layout { members, groups, announces_locally: false };
        layout.choose_serving(found);
        for at in 0..layout.groups.len() {
            let group = &layout.groups[at];
            let elects = layout.first_of(group).product.is_some_and(|it| ELECTING.contains(&it));
            // Two voters could lose neither, so other pairs are a primary and its replica.
            let is_pair = group.nodes == 2 && !elects;
            layout.groups[at].votes = !layout.is_stateless(group) && !is_pair;
        }
        layout.list_guesses(found);
        layout
    }

    pub(super) fn members_of(&self, group: &Group) -> Vec<&Member<'a>> {
        group.members.iter().map(|it| &self.members[*it]).collect()
    }

    /// Whether a service is a group of one node that shows no sign of being a server.
    pub(super) fn is_single_inner_node(&self, member: &Member<'_>) -> bool {
        let survey = member.survey;
        !survey.publishes()
            && self.groups.iter().any(|it| it.nodes == 1 && it.name == member.table)
            && !self
                .members
                .iter()
                .any(|it| it.survey.mentions(survey) || it.survey.depends_on(survey))
    }

    pub(super) fn first_of(&self, group: &Group) -> &Survey<'a> {
        self.members[group.members[0]].survey
    }

    /// Lets clients connect to the group at the front.
    fn choose_serving(&mut self, found: &mut Found) {
        let Some(at) = self.front() else { return };
        let known = self.members_of(&self.groups[at]).iter().find_map(|it| it.port);
        let front = &mut self.groups[at];
        front.serves = true;
        if known.is_none() {
            let guess = format!("no service has a port, so {FALLBACK_PORT} is a guess");
            found.guess(&front.name, &format!("{guess}; change it in `ports`"));
        }
        for &at in &front.members {
            self.members[at].port.get_or_insert(known.unwrap_or(FALLBACK_PORT));
            self.announces_locally |= ports::announced_locally(self.members[at].survey).is_some();
        }
    }

    fn list_guesses(&self, found: &mut Found) {
        for group in &self.groups {
            let first = self.first_of(group);
            let is_alike = |it: &&Group| {
                let other = self.first_of(it);
                if let Some((own, other)) = first.product.zip(other.product) {
                    return own == other;
                }
                other.image == first.image
                    || !first.keys["build"].is_null() && !other.keys["build"].is_null()
                    || group.nodes == 1 && it.nodes == 1
            };
            let members = self.members_of(group);
            let replicas = members.iter().filter(|it| has_word(it.survey.name, REPLICA_WORDS));
            let is_unsure =
                |it: &&Member<'_>| it.port.is_some_and(|port| !ports::is_sure(it.survey, port));
            let guesses = [
                (members.iter().any(is_unsure), "the port is a guess; else change it in `ports`"),
                (
                    group.serves && (1..members.len()).contains(&replicas.count()),
                    "clients also connect to the replicas, which may refuse writes",
                ),
                (group.members.len() > 1, "members of one cluster; else remove their `part-of`"),
                (
                    self.groups.iter().filter(is_alike).count() > 1,
                    "separate groups; if some take over from each other, give them one `part-of`",
                ),
                (group.nodes > 1 && group.votes, "needs a majority; else write `votes = false`"),
                (group.nodes > 1 && !group.votes, "one node is enough; else write `votes = true`"),
                (group.serves, "takes the clients; else give the name `client` to other `ports`"),
            ];
            guesses.iter().filter(|it| it.0).for_each(|it| found.guess(&group.name, it.1));
        }
    }

    /// Whether the built-in client can ask this group for its roles, and would not do so by itself.
    pub(super) fn needs_role_port(&self, group: &Group) -> bool {
        let is_asked = group.serves && group.votes;
        let has_server = |(_, server): (&str, &Member<'_>)| {
            server.survey.product == self.first_of(group).product
        };
        group.nodes > 1 && !is_asked && self.builtin_client().is_some_and(has_server)
    }

    /// Built-in client that fits the serving group, unless that needs TLS.
    pub(super) fn builtin_client(&self) -> Option<(&'static str, &Member<'a>)> {
        let mut member = self.members_of(self.groups.iter().find(|it| it.serves)?)[0];
        let is_proxied = member.survey.product == Some(PROXY);
        if is_proxied {
            // A proxy speaks the protocol of the only kind of server behind it.
            let mut stores = self
                .members
                .iter()
                .filter(|it| it.kind == Kind::Node && it.survey.tier() == Tier::Store);
            member = stores
                .next()
                .filter(|first| stores.all(|it| it.survey.product == first.survey.product))?;
        }
        let server = member.survey;
        let text = format!("{} {}\n{}", server.image, server.settings, server.mounted);
        let has = |parts: &[&str]| parts.iter().any(|it| text.contains(it));
        let is_cluster = server.is_of_redis_cluster()
            || self.members.iter().any(|it| it.survey.command.contains("--cluster create"));
        match server.product? {
            _ if has(&["tls-port", "https://"]) => None,
            REDIS if is_cluster => (!is_proxied).then_some(("redis-cluster", member)),
            REDIS => Some(("redis", member)),
            ETCD => Some(("etcd", member)),
            _ => None,
        }
    }
}

/// Name that `system.toml` accepts, and that is not yet taken.
fn take_name(name: &str, taken: &mut Vec<String>) -> String {
    let plain = |c: char| if c.is_ascii_alphanumeric() || c == '_' { c } else { '-' };
    let name: String = name.chars().take(NAME_CHARS_MAX).map(plain).collect();
    let name = free_name(&name, '-', &|name| {
        name.is_empty() || name.parse::<NodeId>().is_ok() || taken.iter().any(|it| it == name)
    });
    taken.push(name.clone());
    name
}
