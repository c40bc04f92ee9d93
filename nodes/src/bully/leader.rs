//! Heartbeats of a leader, and its majority.

use std::collections::BTreeMap;

use tribunal_history::{CoverageMark, Nanos, NodeId, Note};

use super::core::{HEARTBEAT, State};
use super::{Elector, Epoch, Form, Message};
use crate::{Effects, EventContext};

impl<F: Form> Elector<F> {
    /// Sends heartbeats to all other nodes, or steps down if the leader has lost its majority.
    /// Nodes with higher ids get heartbeats too: they may have been cut off.
    pub(super) fn send_heartbeats(&mut self, at: EventContext, out: &mut Effects<Self>) {
        let State::Leader(answered) = &self.state else { return };
        if !self.has_majority(answered, at) {
            out.note(Note::Mark(CoverageMark::QuorumLost));
            return self.wait_for_leader(at, out);
        }
        for node in self.lower_nodes().into_iter().chain(self.higher_nodes()) {
            out.send(node, self.heartbeat(at));
        }
        out.set_timer(HEARTBEAT, at.monotonic + self.config.heartbeat);
    }

    pub(super) fn heartbeat(&self, at: EventContext) -> Message {
        Message::Leader { epoch: self.epoch, sent: at.monotonic }
    }

    pub(super) fn on_following(&mut self, from: NodeId, (epoch, sent): (Epoch, Nanos)) {
        if let State::Leader(answered) = &mut self.state
            && epoch == self.epoch
        {
            let last = answered.entry(from).or_default();
            *last = sent.max(*last);
        }
    }

    /// Whether a majority, including this node, will support this node for two more heartbeat
    /// intervals: one until the next check, and one in reserve for a late timer. Always true if
    /// leaders need no majority.
    pub(super) fn has_majority(
        &self,
        answered: &BTreeMap<NodeId, Nanos>,
        at: EventContext,
    ) -> bool {
        if !F::MAJORITY || self.planted.no_quorum {
            return true;
        }
        let needed = at.monotonic + self.config.heartbeat.times(2);
        let supports = |sent: &&Nanos| **sent + self.config.election_max >= needed;
        answered.values().filter(supports).count() + 1 >= self.config.majority()
    }
}
