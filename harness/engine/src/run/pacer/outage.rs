//! Reaction of the system to one fault, from the installation to the recovery.

use tribunal_history::{Group, Nanos, NodeId, Role, Roles, Topology};

use crate::run::faults::FaultEntry;
use crate::run::role_watch::has_role;

/// Number of changes that the other nodes must acknowledge before they count as serving.
const CHANGES_MIN: u64 = 10;

/// Reaction to one fault.
#[derive(Default)]
pub(super) struct Outage {
    /// Position of the fault.
    pub(super) index: usize,
    /// Whether the fault lasts until others serve.
    pub(super) is_held: bool,
    /// Whether a sequence is to be drawn when the fault is installed.
    pub(super) may_lead: bool,
    /// Positions of the faults that were added during it.
    pub(super) sequence: Vec<usize>,
    /// Nodes that the fault takes from the cluster; `None` before the installation.
    pub(super) lost: Option<Vec<NodeId>>,
    /// First time at which a node told another role or term.
    pub(super) noticed: Option<Nanos>,
    /// Time from which the remaining nodes lacked no leader.
    pub(super) led: Option<Nanos>,
    /// Time of the first change that they acknowledged since then.
    pub(super) first_change: Option<Nanos>,
    changes: u64,
    /// Time at which they had acknowledged [`CHANGES_MIN`] changes.
    pub(super) served: Option<Nanos>,
    /// Whether an operation that began after the heal has succeeded.
    pub(super) has_answered: bool,
    pub(super) recovered: Option<Nanos>,
}

impl Outage {
    pub(super) fn new(index: usize, is_held: bool, may_lead: bool) -> Outage {
        Outage { index, is_held, may_lead, ..Outage::default() }
    }

    /// Looks at the roles while the fault is in force. They last changed at `changed`.
    pub(super) fn observe(
        &mut self,
        now: Nanos,
        fault: &FaultEntry,
        (roles, topology): (&Roles, &Topology),
        changed: Nanos,
    ) {
        let Some(installed) = fault.record.installed else { return };
        let lost = self.lost.get_or_insert_with(|| fault.lost_nodes(topology));
        self.is_held &=
            (!lost.is_empty() || fault.aim.process.is_some()) && fault.record.survivable;
        let took_over = |node: NodeId| {
            has_role(roles, node, Role::Leader) && !fault.led_before(node) && !lost.contains(&node)
        };
        if !lost.iter().any(|node| fault.led_before(*node)) {
            self.led = Some(installed);
            return;
        }
        if changed > installed {
            self.noticed.get_or_insert(changed);
        }
        let has_lost_leader = |group: &&Group| {
            lost.iter().any(|node| group.nodes.contains(node) && fault.led_before(*node))
        };
        let mut leaderless = topology.replica_sets().iter().filter(has_lost_leader);
        if leaderless.all(|group| group.nodes.iter().copied().any(took_over)) {
            self.led.get_or_insert(now);
        }
    }

    /// Takes a change that a node acknowledged under the fault. A lost leader may go on
    /// acknowledging, also for clients of other nodes, so only those after the election count.
    pub(super) fn changed(&mut self, node: NodeId, invoked: Nanos, now: Nanos) {
        let remains = self.lost.as_ref().is_some_and(|lost| !lost.contains(&node));
        if remains && self.led.is_some_and(|led| invoked >= led) {
            self.first_change.get_or_insert(now);
            self.changes += 1;
            if self.changes == CHANGES_MIN {
                self.served = Some(now);
            }
        }
    }
}
