//! Wait between the last heal and the final reads of another project's system.
//!
//! A replaced primary may serve for seconds after the heal, and only then drop its writes. So the
//! final reads wait until the roles agree, and use new connections.

use std::collections::BTreeMap;

use tribunal_cluster::Command;
use tribunal_history::{Nanos, NodeId, Object};

use super::Run;
use super::healthy_roles::Disagreement;
use super::role_watch::ANSWER_AGE_MAX;
use super::threads::OldClient;

/// Time since the last heal and the last change of leader after which roles count. An earlier
/// sample may be older than the heal, or miss a promotion that is under way.
const STABLE_TIME: Nanos = ANSWER_AGE_MAX;
/// Time that the final reads get even if the wait has used up the recovery limit.
const READING_TIME_MIN: Nanos = Nanos::from_secs(5);

/// State of the wait for the roles.
pub(super) enum Settling {
    /// The run has not healed yet, or knows no leader from samples.
    Skipped,
    Waiting,
    Ended {
        at: Nanos,
        /// Empty if the roles agreed.
        disagreements: Vec<Disagreement>,
        /// Time of each node's first `ok` during the wait.
        answered: BTreeMap<NodeId, Nanos>,
    },
}

impl Settling {
    pub(super) const fn is_waiting(&self) -> bool {
        matches!(self, Settling::Waiting)
    }

    /// Whether an operation that began at this time after the heal can be a final read.
    pub(super) fn was_over(&self, invoked: Nanos) -> bool {
        match self {
            Settling::Skipped => true,
            Settling::Waiting => false,
            Settling::Ended { at, .. } => invoked >= *at,
        }
    }

    /// Time of a node's first `ok` during a wait that has ended.
    pub(super) fn answer_of(&self, node: NodeId) -> Option<Nanos> {
        let Settling::Ended { answered, .. } = self else { return None };
        answered.get(&node).copied()
    }
}

impl Run {
    /// Whether this is a live run on nodes of another project.
    pub(super) const fn has_foreign_nodes(&self) -> bool {
        self.faults.has_programs && self.start_nodes
    }

    /// Whether the object is a lock, or one of the user that may be one.
    pub(super) fn may_hold_locks(&self) -> bool {
        matches!(self.object, Object::Lock | Object::LeasedLock)
            || self.fitting().is_some_and(|fitting| fitting.test.own.object)
    }

    /// Begins the wait, if the system has shown a leader.
    pub(super) fn begin_settling(&mut self, now: Nanos) {
        match self.live.as_mut().filter(|it| it.roles.is_sampling() && it.roles.had_leader) {
            Some(live) => {
                live.roles.sample_at = Some(now);
                self.phases.settling = Settling::Waiting;
            }
            None => self.renew_clients(),
        }
    }

    /// Ends the wait if the roles agree, at the recovery limit, after an interrupt, or if no node
    /// is left.
    pub(super) fn settle(&mut self, now: Nanos, out: &mut Vec<Command>) {
        let disagreements = self.disagreements();
        let has_settled = disagreements.is_empty() && self.has_stable_roles();
        let may_wait = now < self.phases.deadline && !self.interrupted && !self.have_all_ended();
        if !has_settled && may_wait {
            // Probes measure the time to recover. A rival's answer would show data that is doomed.
            let has_rivals = disagreements.iter().any(Disagreement::is_of_rivals);
            let nodes = self.silent_nodes().filter(|_| !has_rivals).collect();
            return self.probe_nodes(now, nodes, out);
        }
        let phases = &mut self.phases;
        let answered = std::mem::take(&mut phases.recovered).into_iter().collect();
        phases.settling = Settling::Ended { at: now, disagreements, answered };
        phases.deadline = phases.deadline.max(now + READING_TIME_MIN.min(self.plan.recovery_limit));
        self.renew_clients();
    }

    /// Whether the last sample came after the load, and long enough after the last disturbance.
    fn has_stable_roles(&self) -> bool {
        let Some(live) = &self.live else { return true };
        let heals = self.faults.entries().iter().filter_map(|entry| entry.record.healed);
        let disturbed = heals.chain(live.roles.lead_changed).max();
        Some(live.roles.sampled) > self.phases.healed_at
            && disturbed.is_none_or(|at| live.roles.sampled >= at + STABLE_TIME)
    }

    /// Gives each thread a new client, because its connection may lead to a former leader.
    fn renew_clients(&mut self) {
        let Some(live) = self.live.as_ref().filter(|_| self.has_foreign_nodes()) else { return };
        // The end of a session may release a lock, and the history would not show that.
        if !self.may_hold_locks() {
            self.threads.renew(OldClient::Closes);
        } else if live.roles.failovers > 0 {
            // Not always, because further client programs take time to start.
            self.threads.renew(OldClient::Stays);
        }
    }
}
