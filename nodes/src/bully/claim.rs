//! Claim of the leadership: a node chooses an epoch and, except in the textbook form, halts the
//! nodes with lower ids.

use std::collections::BTreeMap;

use tribunal_history::{CoverageMark, Nanos, NodeId, Note};

use super::core::HEARTBEAT;
use super::core::{ELECTION, State};
use super::{Elector, Epoch, Form, Message, OUTDATED};
use crate::{Effects, EventContext, WriteId};

/// State of a node that prepares to lead its epoch.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Claim {
    /// Halted nodes, each with the time of the last halt that it answered.
    pub(super) halted: BTreeMap<NodeId, Nanos>,
    /// Whether the time limit for answers to the halts has passed. Nodes that have not answered
    /// then count as down.
    pub(super) timed_out: bool,
}

impl<F: Form> Elector<F> {
    /// Claims the leadership in a new epoch. After a claim without success, the next one uses the
    /// same epoch, so that a node that is cut off does not raise epochs without limit.
    pub(super) fn claim(&mut self, at: EventContext, out: &mut Effects<Self>) {
        if self.own_epoch.is_none() {
            let write = self.raise_epoch(self.epoch.next(self.me), out);
            self.own_epoch = Some(write);
        }
        self.change_state(
            State::Claiming(Claim { halted: BTreeMap::new(), timed_out: false }),
            out,
        );
        let support = if F::MAJORITY { self.config.election_max.times(2) } else { Nanos::ZERO };
        out.set_timer(ELECTION, at.monotonic + self.answer_timeout() + support);
        self.halt_lower_nodes(at, out);
        self.lead_if_possible(at, out);
    }

    /// Sends a halt to all nodes with lower ids, and repeats it after each heartbeat interval.
    pub(super) fn halt_lower_nodes(&mut self, at: EventContext, out: &mut Effects<Self>) {
        if !self.halts() {
            return;
        }
        for node in self.lower_nodes() {
            out.send(node, Message::Halt { epoch: self.epoch, sent: at.monotonic });
        }
        out.set_timer(HEARTBEAT, at.monotonic + self.config.heartbeat);
        // This node cannot lead while it supports another node, and that support may have ended.
        if F::MAJORITY {
            self.lead_if_possible(at, out);
        }
    }

    fn halts(&self) -> bool {
        F::HALTS && !self.planted.no_halt
    }

    pub(super) fn on_halted(
        &mut self,
        at: EventContext,
        from: NodeId,
        (epoch, sent): (Epoch, Nanos),
        out: &mut Effects<Self>,
    ) {
        if let State::Claiming(claim) = &mut self.state
            && epoch == self.epoch
        {
            let last = claim.halted.entry(from).or_default();
            *last = sent.max(*last);
            self.lead_if_possible(at, out);
        }
    }

    pub(super) fn on_durable(&mut self, at: EventContext, write: WriteId, out: &mut Effects<Self>) {
        if self.own_epoch.is_some_and(|own| own <= write) {
            self.own_epoch = Some(WriteId::NONE);
            self.lead_if_possible(at, out);
        }
    }

    /// Becomes the leader if the node's epoch is durable, and all lower nodes are halted or count
    /// as down. If leaders need a majority, the node must also support no other node, and have the
    /// support of a majority. If it fails only in this after the time limit, it waits for another
    /// leader.
    pub(super) fn lead_if_possible(&mut self, at: EventContext, out: &mut Effects<Self>) {
        let State::Claiming(claim) = &self.state else { return };
        let are_halted = || self.lower_nodes().iter().all(|node| claim.halted.contains_key(node));
        let is_durable = self.own_epoch == Some(WriteId::NONE);
        if !is_durable || !(claim.timed_out || !self.halts() || are_halted()) {
            return;
        }
        if self.may_support(self.me, at) && self.has_majority(&claim.halted, at) {
            let halted = claim.halted.clone();
            out.note(Note::Mark(CoverageMark::ElectionWon));
            self.own_epoch = None;
            self.change_state(State::Leader(halted), out);
            out.clear_timer(ELECTION);
            self.send_heartbeats(at, out);
        } else if claim.timed_out {
            out.note(Note::Mark(CoverageMark::ElectionLost));
            self.wait_for_leader(at, out);
        }
    }

    /// Claims the leadership again in a higher epoch, because another node knows a higher epoch
    /// than this node. If that is the epoch of a node with a higher id, asks for that node first:
    /// over a slow link, the two could otherwise outbid each other forever.
    pub(super) fn on_outdated(&mut self, at: EventContext, epoch: Epoch, out: &mut Effects<Self>) {
        if epoch > self.epoch && matches!(self.state, State::Claiming(_) | State::Leader(_)) {
            out.note(Note::Mark(OUTDATED));
            if epoch.node() > self.me {
                self.raise_epoch(epoch, out);
                return self.start_election(at, out);
            }
            self.epoch = epoch;
            self.own_epoch = None;
            self.claim(at, out);
        }
    }
}
