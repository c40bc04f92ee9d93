//! Model of three nodes with a leader, in virtual time.

use tribunal_cluster::{Command, DriverEvent};
use tribunal_history::{
    ErrorClass, Fault, Injection, LinkEnd, Nanos, NodeId, NodeRole, Outcome, Role, Roles, Value,
};

use super::scripted_cluster::silent;

/// The model. By default no node takes over, and all nodes pass requests to the leader.
#[derive(Clone, Default)]
pub(super) struct Model {
    pub(super) failover: Option<Nanos>,
    /// Whether no node takes over before the first heal.
    pub(super) misses_first_failover: bool,
    /// Whether no node takes over from a leader that is only cut off.
    pub(super) ignores_cuts: bool,
    /// Time before which nobody is served.
    pub(super) start: Nanos,
    /// Time after a heal in which nobody is served.
    pub(super) recovery: Nanos,
    pub(super) hides_roles: bool,
    pub(super) followers_refuse: bool,
    /// Whether a lost leader goes on acknowledging for all clients.
    pub(super) acknowledges_alone: bool,
    pub(super) fails_under_faults: bool,
    /// Nodes that fail every operation after the first heal.
    pub(super) stuck: Vec<NodeId>,
    /// Number of the next faults that meet no traffic.
    pub(super) misses: u32,
    /// Whether all clients go to the leader, so that only a cut of its clients meets traffic.
    pub(super) clients_follow_leader: bool,
    pub(super) state: State,
}

#[derive(Clone, Default)]
pub(super) struct State {
    term: u16,
    fault: Option<(Nanos, Fault)>,
    healed: Option<Nanos>,
}

impl Model {
    fn leader(&self) -> NodeId {
        NodeId(self.state.term % 3 + 1)
    }

    fn lost_since(&self, node: NodeId) -> Option<Nanos> {
        let (since, fault) = self.state.fault.as_ref()?;
        let cut = fault.links.iter().filter(|link| link.from == LinkEnd::Node(node));
        (cut.count() == 2 || fault.nodes.contains(&node)).then_some(*since)
    }

    fn has_cut_leader(&self) -> bool {
        let mut links = self.state.fault.iter().flat_map(|(_, fault)| &fault.links);
        links.any(|link| link.touches(self.leader()))
    }

    fn serves(&self, now: Nanos, node: NodeId) -> bool {
        let is_lost = self.lost_since(node).or(self.lost_since(self.leader())).is_some();
        let is_back = |healed| now >= healed + self.recovery && !self.stuck.contains(&node);
        (!is_lost || self.acknowledges_alone)
            && now >= self.start
            && self.state.healed.is_none_or(is_back)
            && (!self.fails_under_faults || self.state.fault.is_none())
            && !(self.clients_follow_leader && self.has_cut_leader())
            && (!self.followers_refuse || node == self.leader())
    }

    pub(super) fn react(&mut self, now: Nanos, command: &Command) -> Option<(Nanos, DriverEvent)> {
        let elected = self.lost_since(self.leader()).zip(self.failover).map(|(at, time)| at + time);
        let is_ready = (!self.misses_first_failover || self.state.healed.is_some())
            && !(self.ignores_cuts && self.has_cut_leader());
        self.state.term += u16::from(is_ready && elected.is_some_and(|at| at <= now));
        let event = match command {
            Command::Invoke { id, node, .. } => {
                let outcome = match self.serves(now, *node) {
                    true => Outcome::Ok(Value::Nil),
                    false => Outcome::Fail(ErrorClass::Timeout),
                };
                DriverEvent::Completed { id: *id, outcome }
            }
            Command::Observe { .. } => {
                let told = |node| {
                    let role = if node == self.leader() { Role::Leader } else { Role::Follower };
                    let role = (!self.hides_roles).then_some(role);
                    NodeRole { node, role, term: self.state.term.into(), up: true }
                };
                DriverEvent::Roles(Roles { nodes: NodeId::all(3).map(told).collect() })
            }
            Command::Install { fault, .. } if self.misses == 0 => {
                self.state.fault = Some((now, fault.clone()));
                return silent(command);
            }
            Command::Heal { id, .. } => {
                let effective = Some(
                    self.misses == 0 && (!self.clients_follow_leader || self.has_cut_leader()),
                );
                self.misses = self.misses.saturating_sub(1);
                (self.state.fault, self.state.healed) = (None, Some(now));
                DriverEvent::Healed {
                    id: *id,
                    injection: Injection::Installed(String::new()),
                    effective,
                }
            }
            _ => return silent(command),
        };
        Some((Nanos::from_millis(2), event))
    }
}
