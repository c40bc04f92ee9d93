//! Violations that the holds of a virtual run can have caused. A program may have a watchdog for a
//! stuck thread, so a node may crash, fail an assertion or hang after a long hold of its own.

use std::collections::BTreeSet;

use tribunal_history::anomalies::FAILED_ASSERTION;
use tribunal_history::properties::RECOVERY;
use tribunal_history::{Finding, Nanos, NodeEvent, NodeId, NodeState, Promise};

use super::excuse::{Excuse, ExcuseCause, Incident, ViolationClass};
use super::standing::{Excuses, unasked_exit};

impl Excuses<'_> {
    /// Whether a hold may have caused a violation that stands for these incidents.
    pub(super) fn follows_from_hold(
        &self,
        (promise, violation): (Option<Promise>, &Finding),
        incidents: &[Incident],
    ) -> bool {
        let mut excuses = self.circumstances.disturbances.excuses();
        excuses.retain(|excuse| excuse.cause == ExcuseCause::Hold);
        let is_assertion = violation.anomaly == FAILED_ASSERTION;
        let held = excuses.iter().filter_map(|excuse| excuse.node);
        let asserting = held.filter(|node| is_assertion && node.to_string() == violation.subject);
        let as_crashes: Vec<_> = asserting.map(|it| Incident::crash(it, violation.at)).collect();
        let is_explained =
            |incident: &Incident| excuses.iter().any(|it| self.hold_explains(it, incident));
        // A change stays on its way only if a held node hangs or gives up, and that would show.
        let is_loss = promise == Some(Promise::NothingLost);
        incidents.iter().chain(&as_crashes).any(is_explained)
            && !(is_loss && self.held_nodes_serve())
            && !(violation.checker == RECOVERY && self.hangs_elsewhere())
    }

    /// Whether the excuse of a hold explains an incident. It covers no crash of a later process.
    pub(super) fn hold_explains(&self, excuse: &Excuse, incident: &Incident) -> bool {
        let is_of_later_process = || match excuse.until {
            Some(_) => self.last_kill_before(incident) >= Some(excuse.from),
            None => self.was_killed_after_holds(incident),
        };
        excuse.explains(incident)
            && !(incident.class == ViolationClass::Crash && is_of_later_process())
    }

    /// Nodes that have answered an operation from this time on.
    fn serving_since(&self, time: Option<Nanos>) -> BTreeSet<NodeId> {
        let calls = self.record.history.calls().into_iter();
        let late = calls.filter(|call| time.is_some_and(|time| call.invoked_at >= time));
        late.filter(|call| call.result().is_some()).filter_map(|call| call.node).collect()
    }

    fn has_crash(&self) -> bool {
        self.record.node_events.iter().any(|it| unasked_exit(it).is_some())
            || !self.record.log_matches.is_empty()
    }

    /// Whether no node has crashed, and each node with a long hold has answered a final read.
    fn held_nodes_serve(&self) -> bool {
        let Some(final_reads) = self.circumstances.final_reads else { return false };
        let serving = self.serving_since(Some(final_reads));
        let stuck = self.circumstances.disturbances.stuck_nodes();
        !self.has_crash() && stuck.keys().all(|it| it.is_some_and(|node| serving.contains(&node)))
    }

    /// Whether no process that had a long hold is what does not recover: each was killed later, or
    /// serves while another node has stopped serving.
    fn hangs_elsewhere(&self) -> bool {
        let serving = self.serving_since(self.circumstances.healed);
        let has_silent_node = self.serving_since(Some(Nanos::ZERO)) != serving;
        let is_cleared = |node: NodeId| {
            has_silent_node && serving.contains(&node)
                || self.was_killed_after_holds(&Incident::crash(node, Some(Nanos::MAX)))
        };
        let stuck = self.circumstances.disturbances.stuck_nodes();
        !self.has_crash() && stuck.keys().all(|node| node.is_some_and(is_cleared))
    }

    /// Whether a kill lies between this crash and each long hold of its node. The process that
    /// crashed then never saw a stuck thread.
    fn was_killed_after_holds(&self, crash: &Incident) -> bool {
        let Some((node, killed)) = crash.node.zip(self.last_kill_before(crash)) else {
            return false;
        };
        !self.circumstances.disturbances.may_be_stuck(node, killed..=*crash.during.start())
    }

    fn last_kill_before(&self, crash: &Incident) -> Option<Nanos> {
        let (node, crashed) = (crash.node?, *crash.during.start());
        let kills = self.record.node_events.iter().filter_map(|event| match event {
            NodeEvent::State {
                time, node: killed, state: NodeState::Down, asked: true, ..
            } => (*killed == node && *time < crashed).then_some(*time),
            _ => None,
        });
        kills.max()
    }
}
