//! Guesses which group takes the clients, and which groups hold no state.

use super::layout::{Group, Layout};
use super::products::{CONSUL, ETCD, Tier};
use super::selection::Kind;
use super::survey::Survey;
use super::words::{base_name, has_word};
use super::yaml::{items, scalar};

/// Words in the names of services that take their work from others.
const WORKER_WORDS: &str = "worker agent client taskmanager consumer";

/// Words in the names of applications.
const APPLICATION_WORDS: &str = "app application api backend web server service";

/// Words in the names of members that refuse writes.
pub(super) const REPLICA_WORDS: &str =
    "replica replicas slave slaves standby secondary follower arbiter";

/// Whether a service is a proxy. Without a configuration of its own, nginx only serves pages.
fn may_forward(service: &Survey<'_>) -> bool {
    let mut mounts = items(&service.keys["volumes"]).iter();
    let only_serves = base_name(&service.image) == "nginx"
        && ["build", "configs", "command"].iter().all(|key| service.keys[key].is_null())
        && !mounts.any(|it| scalar(&it["target"]).starts_with("/etc"));
    service.tier() == Tier::Router && !only_serves
}

impl Layout<'_> {
    /// Position of the group to which clients connect.
    pub(super) fn front(&self) -> Option<usize> {
        let rank = |at: &usize| {
            let group = &self.groups[*at];
            let (members, first) = (self.members_of(group), self.first_of(group));
            let users = self.others(group).filter(|it| {
                let is_peer = first.is_known_server() && self.first_of(it).product == first.product;
                !is_peer && self.uses(it, group) && self.has_port(it) && self.may_lead(it)
            });
            let users = users.map(|it| it.nodes).max().unwrap_or(0);
            let has_back = self.others(group).any(|it| self.uses(group, it));
            // A single service that uses no other one is beside the cluster, not in front of it.
            let is_involved = group.nodes > 1 || has_back || may_forward(first);
            let is_node = members[0].kind == Kind::Node;
            let only_follows = members.iter().all(|it| has_word(it.survey.name, REPLICA_WORDS))
                && self.others(group).any(|it| has_word(&it.name, "primary master leader"));
            let leads = self.may_lead(group) && !only_follows;
            let can_serve = (is_node, self.has_port(group), leads, is_involved);
            let only_coordinates = self.may_coordinate(group) && users > 1;
            let publishes = members.iter().any(|it| it.survey.publishes());
            (
                can_serve,
                first.tier(),
                !only_coordinates,
                publishes,
                users == 0,
                group.nodes,
                has_back,
            )
        };
        (0..self.groups.len()).rev().max_by_key(rank)
    }

    /// Whether one node of the group is enough.
    pub(super) fn is_stateless(&self, group: &Group) -> bool {
        let first = self.first_of(group);
        if self.members_of(group)[0].kind == Kind::Bystander {
            return true;
        }
        if first.product.is_some() {
            return matches!(first.tier(), Tier::Router | Tier::Addition);
        }
        let mut mounts = items(&first.keys["volumes"]).iter();
        let stores = mounts.any(|it| has_word(scalar(&it["target"]), "data lib storage store db"));
        let is_named = [WORKER_WORDS, "app api web"].iter().any(|it| has_word(first.name, it));
        let mut used = self.others(group).filter(|it| self.uses(group, it));
        !self.uses(group, group)
            && (is_named || !stores)
            && used.any(|it| {
                let is_front = group.serves && self.first_of(it).product.is_none();
                is_named || is_front || group.nodes == 1 || self.is_database(it)
            })
    }

    fn others(&self, group: &Group) -> impl Iterator<Item = &Group> {
        self.groups.iter().filter(|it| it.name != group.name)
    }

    fn uses(&self, user: &Group, used: &Group) -> bool {
        self.members_of(user).iter().filter(|it| it.kind == Kind::Node).any(|user| {
            let mut used = self.members_of(used).into_iter().filter(|it| it.kind == Kind::Node);
            used.any(|it| user.survey.mentions(it.survey) || user.survey.depends_on(it.survey))
        })
    }

    fn has_port(&self, group: &Group) -> bool {
        self.members_of(group).iter().any(|it| it.port.is_some())
    }

    fn may_coordinate(&self, group: &Group) -> bool {
        matches!(self.first_of(group).product, Some(ETCD | CONSUL))
    }

    fn is_database(&self, group: &Group) -> bool {
        let first = self.first_of(group);
        first.is_known_server() && first.tier() >= Tier::Store && !self.may_coordinate(group)
    }

    fn may_lead(&self, group: &Group) -> bool {
        let first = self.first_of(group);
        // One container of an unknown image beside a well-known cluster is often a console.
        let is_console = group.nodes == 1
            && first.product.is_none()
            && first.keys["build"].is_null()
            && !has_word(first.name, APPLICATION_WORDS)
            && self.others(group).any(|it| it.nodes > 1 && self.first_of(it).is_known_server());
        first.tier() >= Tier::Store && !has_word(first.name, WORKER_WORDS) && !is_console
    }
}
