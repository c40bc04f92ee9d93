//! Requests to the supervisor of a node, and their results.

use tokio::sync::oneshot;
use tokio::time::Instant;
use tribunal_history::{FaultId, FaultKind, Injection, NodeReading, NodeState};

use super::node_supervisor::{OwnStep, ProgramFault};
use crate::{Cause, ClockOffset, NodeOutage};

/// One request. The supervisor answers each request once. If the answer channel closes without an
/// answer, the supervisor has ended.
pub(super) struct NodeRequest {
    pub(super) kind: RequestKind,
    /// Time at which the supervisor gives up.
    pub(super) by: Instant,
    pub(super) answer: oneshot::Sender<NodeOutcome>,
}

/// Kind of a request, with its parameters.
#[derive(Clone, Debug)]
pub(super) enum RequestKind {
    /// Run the steps before the start.
    Prepare,
    /// Start the node and wait until it is ready.
    Start,
    /// Stop the node permanently.
    Stop,
    /// Change the outage of the node; `Free` lets it run.
    Outage(NodeOutage),
    /// Install a clock fault. The list contains all clock errors now in force.
    ClockFault(FaultKind, Vec<ClockOffset>),
    /// Heal a clock fault. The list contains the clock errors still in force.
    ClockHeal(Vec<ClockOffset>),
    /// Install a fault of the node's machine.
    MachineFault(FaultId, FaultKind),
    /// Heal a fault of the node's machine.
    MachineHeal(FaultId),
    /// Tell the node to join the cluster's members (true) or to leave them (false).
    Member(bool),
    /// Tell the node to pass the leadership to another member.
    HandOver,
    /// Kill or pause one program of the node.
    ProgramFault(ProgramFault),
    /// Heal such a fault.
    ProgramHeal(FaultId),
    /// Let the node run for only this percentage of the time.
    Slow(FaultId, u8),
    /// Heal such a fault.
    SlowHeal(FaultId),
    /// Kill the node, and delete its data.
    Wipe,
    /// Stop taking the wipe for the reason of an end, because the node serves again.
    ForgetWipe,
    /// Take a step of an own fault.
    Own(OwnStep),
    /// Heal everything. A node that is down stays down, unless it ran before the test.
    Release,
}

/// Result of a request: one node's part of a [`crate::DriverEvent`].
#[derive(Clone, Debug)]
pub(super) struct NodeOutcome {
    /// Whether the request was carried out, was skipped, or has an unknown outcome.
    pub(super) injection: Injection,
    /// Clock readings of the node.
    pub(super) readings: Vec<NodeReading>,
    /// Whether the node was already in the requested state, so that nothing was done.
    pub(super) is_unchanged: bool,
    /// New state of the node, for requests that are answered with a [`crate::DriverEvent::Node`].
    pub(super) change: Option<(NodeState, Cause, String)>,
}

impl NodeOutcome {
    pub(super) fn done(evidence: impl Into<String>) -> NodeOutcome {
        NodeOutcome::of(Injection::Installed(evidence.into()))
    }

    pub(super) fn skipped(reason: impl Into<String>) -> NodeOutcome {
        NodeOutcome::of(Injection::Skipped(reason.into()))
    }

    pub(super) fn unsure(reason: impl Into<String>) -> NodeOutcome {
        NodeOutcome::of(Injection::Indeterminate(reason.into()))
    }

    pub(super) fn with_change(self, state: NodeState, cause: Cause, detail: String) -> NodeOutcome {
        NodeOutcome { change: Some((state, cause, detail)), ..self }
    }

    /// Result of a request for a state that the node was already in.
    pub(super) fn unchanged(why: impl Into<String>) -> NodeOutcome {
        NodeOutcome { is_unchanged: true, ..NodeOutcome::done(why) }
    }

    /// Whether nothing was done: the node was already in the requested state, or the request was
    /// skipped.
    pub(super) fn has_no_effect(&self) -> bool {
        self.is_unchanged || matches!(self.injection, Injection::Skipped(_))
    }

    /// Result of this step and the next one together.
    pub(super) fn and(self, next: NodeOutcome) -> NodeOutcome {
        NodeOutcome::of(merge(vec![self, next]).0)
    }

    fn of(injection: Injection) -> NodeOutcome {
        NodeOutcome { injection, readings: Vec::new(), is_unchanged: false, change: None }
    }
}

/// Combines the results of all nodes: indeterminate if any result is, else installed if any is,
/// else skipped.
pub(super) fn merge(parts: Vec<NodeOutcome>) -> (Injection, Vec<NodeReading>) {
    let readings: Vec<_> = parts.iter().flat_map(|part| part.readings.iter().copied()).collect();
    let text = parts.iter().map(|part| part.injection.text()).collect::<Vec<_>>().join("; ");
    let any = |matches: fn(&Injection) -> bool| parts.iter().any(|part| matches(&part.injection));
    let injection = if any(|injection| matches!(injection, Injection::Indeterminate(_))) {
        Injection::Indeterminate(text)
    } else if any(Injection::is_installed) {
        Injection::Installed(text)
    } else {
        Injection::Skipped(text)
    };
    (injection, readings)
}

/// Whether the fault changes a clock in a way that live clusters support.
pub(super) const fn is_clock(kind: FaultKind) -> bool {
    matches!(kind, FaultKind::ClockJump { .. } | FaultKind::ClockDrift { .. })
}
