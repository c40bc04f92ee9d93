//! Roles during a live run: samples, changes of leader, and followers that refuse.

use tribunal_cluster::Command;
use tribunal_history::{
    ErrorClass, Nanos, NodeEvent, NodeId, NodeState, Note, Outcome, Role, Roles, Topology,
};
use tribunal_systems::Failover;

use super::Run;
use super::healthy_roles::{Disagreement, HealthyRoles};

/// Time limit for a program of another project to tell its role.
const ANSWER_TIMEOUT: Nanos = Nanos::from_secs(1);
/// Largest age of the role in a sample.
pub(super) const ANSWER_AGE_MAX: Nanos = Nanos::from_secs(2);
/// Pause between two samples.
pub(super) const SAMPLE_PAUSE: Nanos = Nanos::from_millis(400);
/// The same while a fault waits for a change of roles.
const AWAITED_PAUSE: Nanos = Nanos::from_millis(25);
/// Limit of recorded changes of roles.
const CHANGES_MAX: usize = 20_000;

/// Roles over time. Samples are late and terms are optional, so no checker gets them.
pub(super) struct RoleWatch {
    pub(super) healthy: HealthyRoles,
    /// Time at which the last sample arrived.
    pub(super) sampled: Nanos,
    /// Time of the next sample; `None` if the nodes report roles by themselves, or have none.
    pub(super) sample_at: Option<Nanos>,
    /// Whether a fault waits for a change of roles.
    pub(super) is_awaited: bool,
    nodes: Vec<Watched>,
    /// Number of times that a node took the lead from another node after the load had begun.
    pub(super) failovers: u64,
    pub(super) had_leader: bool,
    /// Last time at which a node told another role or term.
    pub(super) changed: Nanos,
    /// Last time since the start of the load at which a node became leader.
    pub(super) lead_changed: Option<Nanos>,
    changes: Vec<NodeEvent>,
    /// Whether a node answered a read between two samples that both show it as a follower.
    followers_serve: bool,
}

#[derive(Clone, Default)]
struct Watched {
    /// Last role and term that the node told. They outlast a restart, which is no failover.
    told: Option<(Role, u64)>,
    /// Whether `changes` has them for the node's current process.
    is_recorded: bool,
    /// Last time at which the node was known to lead.
    led: Option<Nanos>,
    /// Whether the node refused a read as a follower after the last heal.
    has_refused: bool,
    /// First time at which it answered as a follower. It may have become leader just before.
    answered: Option<Nanos>,
}

impl RoleWatch {
    pub(super) fn new(topology: Topology) -> RoleWatch {
        RoleWatch {
            nodes: vec![Watched::default(); topology.nodes().into()],
            healthy: HealthyRoles::new(topology),
            sampled: Nanos::ZERO,
            sample_at: None,
            is_awaited: false,
            failovers: 0,
            had_leader: false,
            changed: Nanos::ZERO,
            lead_changed: None,
            changes: Vec::new(),
            followers_serve: false,
        }
    }

    pub(super) const fn is_sampling(&self) -> bool {
        self.sample_at.is_some()
    }

    /// Asks for the roles if that is due.
    pub(super) fn sample(&mut self, now: Nanos, out: &mut Vec<Command>) {
        if self.sample_at.is_some_and(|at| at <= now) {
            self.sample_at = Some(now + ANSWER_TIMEOUT + SAMPLE_PAUSE);
            out.push(Command::Observe { by: now + ANSWER_TIMEOUT });
        }
    }

    /// Takes the roles that are known now.
    pub(super) fn update(
        &mut self,
        now: Nanos,
        roles: &Roles,
        states: &[NodeState],
        has_load: bool,
    ) {
        let pause = if self.is_awaited { AWAITED_PAUSE } else { SAMPLE_PAUSE };
        self.sample_at = self.sample_at.map(|at| at.min(now + pause));
        let mut new_leaders = Vec::new();
        for ((watched, known), state) in self.nodes.iter_mut().zip(&roles.nodes).zip(states) {
            watched.is_recorded &= *state != NodeState::Down;
            let Some(role) = known.role.filter(|_| *state == NodeState::Running) else { continue };
            let before = watched.told.replace((role, known.term));
            if before != watched.told {
                (self.changed, watched.is_recorded) = (now, false);
                watched.answered = None;
                if has_load && role == Role::Leader && before.is_some_and(|it| it.0 != role) {
                    new_leaders.push(known.node);
                    self.lead_changed = Some(now);
                }
            }
            self.followers_serve |= watched.answered.is_some_and(|at| now > at + ANSWER_AGE_MAX);
            if self.sample_at.is_some() && !watched.is_recorded && self.changes.len() < CHANGES_MAX
            {
                watched.is_recorded = true;
                let note = Note::Role { role, term: known.term };
                self.changes.push(NodeEvent::Note { time: now, node: known.node, note });
            }
        }
        for set in self.healthy.topology.replica_sets() {
            let led = |node: &NodeId| self.nodes[node.slot()].led;
            // A leader that is elected again has replaced nobody.
            let has_replaced = |new: &NodeId| {
                set.nodes.contains(new)
                    && set
                        .nodes
                        .iter()
                        .any(|old| old != new && led(old).is_some() && led(old) >= led(new))
            };
            self.failovers += u64::from(new_leaders.iter().any(has_replaced));
        }
        for leader in roles.nodes.iter().filter(|it| has_role(roles, it.node, Role::Leader)) {
            (self.had_leader, self.nodes[leader.node.slot()].led) = (true, Some(now));
        }
    }

    /// Whether this node may be a leader that another node can replace. If samples have shown only
    /// followers, any of them may be.
    pub(super) fn may_be_replaced(&self, node: NodeId) -> bool {
        let has_led = self.nodes[node.slot()].led.is_some();
        match self.is_sampling() {
            true => (has_led || !self.had_leader) && self.healthy.has_standby(node),
            false => has_led,
        }
    }

    /// Takes the outcome of a read on a follower. It says nothing if a role changed meanwhile.
    pub(super) fn read(
        &mut self,
        node: NodeId,
        (invoked, now): (Nanos, Nanos),
        outcome: &Outcome,
        after_heal: bool,
    ) {
        let watched = &mut self.nodes[node.slot()];
        match outcome {
            _ if invoked < self.changed => {}
            Outcome::Ok(_) => watched.answered = watched.answered.or(Some(now)),
            // A test command that finds its node unavailable may have had an effect.
            Outcome::Fail(_) | Outcome::Info(ErrorClass::Rejected) => {
                watched.has_refused |= after_heal;
            }
            Outcome::Info(_) => {}
        }
    }

    /// Whether this node is a follower that refuses, in a run in which no follower ever served.
    pub(super) fn refuses(&self, node: NodeId, roles: &Roles) -> bool {
        !self.followers_serve
            && self.nodes.iter().all(|it| it.answered.is_none())
            && self.nodes[node.slot()].has_refused
            && has_role(roles, node, Role::Follower)
            && roles.leader().is_some()
    }
}

/// Whether a running node has this role.
pub(super) fn has_role(roles: &Roles, node: NodeId, role: Role) -> bool {
    roles.nodes.get(node.slot()).is_some_and(|it| it.up && it.role == Some(role))
}

impl Run {
    /// Whether each group with roles has a leader, and its other running nodes lead or follow.
    pub(crate) fn is_settled(&self, roles: &Roles) -> bool {
        self.topology().groups().iter().filter(|group| group.has_roles).all(|group| {
            let mut running = group.roles(roles).filter(|node| node.up);
            group.leader(roles).is_some()
                && running.all(|node| matches!(node.role, Some(Role::Leader | Role::Follower)))
        })
    }

    /// Whether groups share a leader, and the roles agree.
    pub(crate) fn is_settled_across_groups(&self) -> bool {
        let topology = self.live.as_ref().map(|live| &live.roles.healthy.topology);
        topology.is_some_and(|it| it.replica_sets().len() < it.groups().len())
            && self.disagreements().is_empty()
    }

    /// Disagreements among the known roles.
    pub(super) fn disagreements(&self) -> Vec<Disagreement> {
        let Some(live) = &self.live else { return Vec::new() };
        live.roles.healthy.disagreements(self.roles(), &self.faults.departed())
    }

    /// Learns from the sample that has just arrived which groups share a leader.
    pub(super) fn learn_roles(&mut self, now: Nanos) {
        let Some(live) = self.live.as_mut().filter(|it| !it.fitting.is_own_system) else { return };
        let mut records = self.faults.entries().iter().map(|entry| &entry.record);
        let has_faults = records.any(|it| it.begun.is_some() && it.resolved.is_some());
        live.roles.sampled = now;
        live.roles.healthy.learn(self.roles.roles(), has_faults);
        // Replicas that never take over do not make up for their primary.
        if live.fitting.times.failover != Failover::Never {
            self.faults.topology.clone_from(&live.roles.healthy.topology);
        }
    }

    /// The leader, unless several replica sets have roles. Their terms cannot be compared.
    pub(crate) fn only_leader(&self) -> Option<NodeId> {
        let sets = self.topology().replica_sets().iter().filter(|set| set.has_roles).count();
        self.roles().leader().filter(|_| sets == 1)
    }

    /// Makes a live run ask for the roles regularly, from the start of the load.
    pub(crate) fn sample_roles(&mut self) {
        if let Some(live) = &mut self.live {
            live.roles.sample_at.get_or_insert_default();
            self.faults.roles_timeout = ANSWER_TIMEOUT;
        }
    }

    /// Changes of roles that the samples showed.
    pub(crate) fn sampled_roles(&self) -> &[NodeEvent] {
        self.live.as_ref().map_or(&[], |live| &live.roles.changes)
    }

    /// See [`RoleWatch::refuses`].
    pub(super) fn refuses(&self, node: NodeId) -> bool {
        self.live.as_ref().is_some_and(|live| live.roles.refuses(node, self.roles.roles()))
    }
}
