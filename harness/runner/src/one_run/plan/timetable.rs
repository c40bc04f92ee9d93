//! Faults of an examination, and the times at which its load prepares for them.

use serde::{Deserialize, Serialize};
use tribunal_history::{
    At, FaultFamily, FaultId, Link, LinkHeal, Nanos, NodeId, PartitionShape, PlannedFault,
    PlannedKind, Schedule, Targets,
};

use crate::one_run::plan::PreparedTest;

/// Number of cuts of the replies. A retry must show in two of them.
const CUTS: usize = 3;
/// Length of such a cut. It leaves the client time for a retry.
const CUT: Nanos = Nanos::from_millis(600);
/// Time in which a cluster cuts links.
const INSTALL: Nanos = Nanos::from_millis(150);
/// Time in which it finds and stops all processes of some nodes.
const STOP: Nanos = Nanos::from_millis(700);
/// Time after a heal in which waiting requests take effect, and again for reading their keys.
pub(crate) const SETTLE: Nanos = Nanos::from_millis(250);
/// Time by which an answer may be late on a busy machine.
pub(crate) const LATE: Nanos = Nanos::from_secs(1);
/// Least time between two faults, and length of the partition.
const GAP_MIN: Nanos = Nanos::from_secs(1);

/// Plan of an examination. Its times count from the start of the load.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Timetable {
    /// Time limit that the clients get. The run waits longer, to see whether they keep it.
    pub(crate) client_timeout: Nanos,
    pub(crate) length: Nanos,
    pub(crate) rounds: Vec<Round>,
}

/// One fault, with the time before it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Round {
    /// From now on, clients keep back functions that nobody else has.
    pub(crate) choose: Nanos,
    /// From now on they keep back any, so that the fault finds them connected and idle.
    pub(crate) rest: Nanos,
    /// The fault is in force, and they send what they have kept.
    pub(crate) send: Nanos,
    pub(crate) end: Nanos,
    pub(crate) fault: PlannedFault,
}

impl Timetable {
    /// The faults from which a system recovers slowly come last.
    pub(crate) fn of(test: &PreparedTest) -> Timetable {
        let topology = test.test().topology(test.plan.nodes);
        let client_timeout = test.plan.operation_timeout;
        let mut table = Timetable { client_timeout, length: GAP_MIN, rounds: Vec::new() };
        let mut servers = topology.serving();
        servers.retain(|node| topology.is_harmed(*node));
        let (mut paused, mut killed) = (servers.clone(), servers.last().copied());
        let existing = test.system.programs().and_then(|it| it.existing());
        if let Some(existing) = &existing {
            // Others may use this cluster, so it loses one node at a time.
            let last = || servers.iter().copied().rev();
            paused = last()
                .filter(|it| existing[it.slot()].1.pause.is_some())
                .take(1)
                .collect::<Vec<_>>();
            killed = last().find(|it| existing[it.slot()].1.kill.is_some());
        } else if test.sites.selector.is_some() {
            paused = killed.into_iter().collect::<Vec<_>>();
        } else if !servers.is_empty() {
            // All nodes, here and in the pause, because a client may follow the leader.
            let replies =
                Targets::Links(servers.iter().copied().map(Link::replies).collect::<Vec<_>>());
            for _ in 0..CUTS {
                let kind = PlannedKind::ClientCut { at_heal: LinkHeal::Reset };
                table.add(FaultFamily::Client, kind, replies.clone(), CUT);
            }
        }
        let outage = table.patience() + STOP + INSTALL;
        if !paused.is_empty() {
            table.add(FaultFamily::Pause, PlannedKind::Pause, Targets::Nodes(paused), outage);
        }
        let only = |node: NodeId| Targets::Nodes(vec![node]);
        if let Some(node) = killed.filter(|_| existing.is_none() && test.plan.nodes > 1) {
            let (shape, at_heal) = (PartitionShape::One, LinkHeal::Deliver);
            let kind = PlannedKind::Partition { shape, at_heal };
            table.add(FaultFamily::Partition, kind, only(node), client_timeout.max(GAP_MIN));
        }
        if let Some(node) = killed {
            table.add(FaultFamily::Kill, PlannedKind::Kill, only(node), outage);
        }
        table
    }

    /// Time after which the run gives up an operation.
    pub(crate) fn patience(&self) -> Nanos {
        self.client_timeout + LATE
    }

    pub(crate) fn schedule(&self) -> Schedule {
        Schedule::new(self.rounds.iter().map(|round| round.fault.clone()).collect::<Vec<_>>())
    }

    fn add(&mut self, family: FaultFamily, kind: PlannedKind, targets: Targets, lasts: Nanos) {
        let (choose, gap) = (self.length, self.client_timeout.max(GAP_MIN));
        let (rest, begin) = (choose + Nanos(gap.0 / 4 * 3), choose + gap);
        let (id, at) = (FaultId(self.rounds.len() as u32 + 1), At::Time(begin));
        let fault = PlannedFault { id, family, kind, targets, at, lasts: Some(lasts) };
        let send = begin + if family == FaultFamily::Client { INSTALL } else { STOP };
        self.rounds.push(Round { choose, rest, send, end: begin + lasts, fault });
        self.length = begin + lasts + SETTLE.times(2);
    }
}
