//! Changes of the cluster's members (thesis, chapter 4).
//!
//! A node that is to join or to leave asks all others until a leader confirms it. The leader makes
//! one change at a time, each as an entry of the log:
//!
//! 1. A new node becomes a learner: it receives the log but has no vote.
//! 2. A learner that has caught up becomes a voter. Voters that asked to leave are removed.
//!
//! The option `membership` selects how voters change. With `single` each entry adds or removes one
//! voter, so that every majority before the change shares a node with every majority after it. With
//! `joint` any number of voters changes at once; in between, decisions need a majority of the old
//! and of the new voters.
//!
//! A leader changes the members only after it has committed an entry of its own term. Without this
//! rule two leaders can lose a committed entry, which the bug `members.before_noop` shows.

use tribunal_history::NodeId;

use super::leadership::Leadership;
use super::members::Members;
use super::role_state::RoleState;
use super::{Entry, Message, Payload, Raft};
use crate::{Effects, EventContext, Membership, NodeOption, TimerId, WriteId};

/// Timer of a node that waits for the confirmation that it has joined or left.
pub(super) const MEMBERSHIP: TimerId = TimerId(4);

/// Option that selects how members change.
pub(super) const OPTION: NodeOption = NodeOption::words(
    "membership",
    "how the members change: never, one at a time, or by joint consensus",
    &["fixed", "single", "joint"],
    |config, word| {
        config.membership =
            [Membership::Fixed, Membership::Single, Membership::Joint][word as usize];
    },
);

/// Option for the number of nodes that join after the start.
pub(super) const JOINERS: NodeOption = NodeOption::new(
    "joiners",
    "with membership=single or joint: the last N nodes join after the start",
    (0, 8),
    |config, count| config.joiners = count as u16,
);

/// Request of this node to join or to leave the members, and whether a leader has confirmed it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct MembershipRequest {
    /// True to join or stay, false to leave.
    joins: bool,
    /// Number that a confirmation must repeat, so that the answer to an earlier request
    /// has no effect.
    token: u64,
    is_confirmed: bool,
}

impl MembershipRequest {
    pub(super) const fn new(joins: bool, token: u64) -> MembershipRequest {
        MembershipRequest { joins, token, is_confirmed: false }
    }

    /// Whether a leader has confirmed that this node is no longer a member.
    pub(super) const fn has_left(self) -> bool {
        self.is_confirmed && !self.joins
    }
}

impl Raft {
    /// Makes the node ask to become a member if no leader contacts it as a voter.
    pub(super) fn start_membership_request(&mut self, at: EventContext, out: &mut Effects<Raft>) {
        if self.config.membership != Membership::Fixed {
            self.own_request = MembershipRequest::new(true, at.entropy);
            out.set_timer(MEMBERSHIP, at.monotonic + self.config.election_min);
        }
    }

    /// Asks the cluster to add or to remove this node, and repeats this until a leader confirms it.
    pub(super) fn request_membership(
        &mut self,
        at: EventContext,
        joins: bool,
        out: &mut Effects<Raft>,
    ) {
        if self.config.membership != Membership::Fixed {
            self.own_request = MembershipRequest::new(joins, at.entropy);
            self.send_membership_request(at, out);
        }
    }

    /// Asks again if the members are not as this node requested: it wants to be one but hears no
    /// leader (`hears_leader` is false), or it left but a leader sends it messages again. Other
    /// nodes may have acted on an earlier request.
    pub(super) fn renew_membership_request(
        &mut self,
        at: EventContext,
        hears_leader: bool,
        out: &mut Effects<Raft>,
    ) {
        if self.own_request.is_confirmed && self.own_request.joins != hears_leader {
            self.own_request.is_confirmed = false;
            out.set_timer(MEMBERSHIP, at.monotonic);
        }
    }

    pub(super) fn repeat_membership_request(&mut self, at: EventContext, out: &mut Effects<Raft>) {
        // A leader sends messages to members only.
        let has_joined = self.has_leader(at) && self.members.current().voters.contains(&self.me);
        self.own_request.is_confirmed |= self.own_request.joins && has_joined && !self.is_leader();
        if !self.own_request.is_confirmed {
            self.send_membership_request(at, out);
        }
    }

    fn send_membership_request(&mut self, at: EventContext, out: &mut Effects<Raft>) {
        let MembershipRequest { joins, token, .. } = self.own_request;
        out.set_timer(MEMBERSHIP, at.monotonic + self.config.election_min);
        let leads = self.is_leader();
        self.on_membership_request(at, self.me, (joins, token), out);
        if leads {
            return;
        }
        for to in self.nodes.iter().filter(|node| **node != self.me) {
            // Waits for no write: the request depends on no stored data.
            out.send_after(*to, Message::MembershipRequest { joins, token }, WriteId::NONE);
        }
    }

    /// Handles the request of a node to join or to leave. Only leaders answer.
    pub(super) fn on_membership_request(
        &mut self,
        at: EventContext,
        from: NodeId,
        (joins, token): (bool, u64),
        out: &mut Effects<Raft>,
    ) {
        self.membership_requests.insert(from, joins);
        if !self.is_leader() {
            return;
        }
        let members = self.members.committed();
        let is_done = if joins { members.voters.contains(&from) } else { !members.contains(from) };
        if self.members.is_changing() || !is_done {
            // With joint consensus, the nodes that ask until the next heartbeat change together.
            return match self.config.membership {
                Membership::Joint => {}
                Membership::Single | Membership::Fixed => self.change_members(at, out),
            };
        }
        self.membership_requests.remove(&from);
        if from == self.me {
            return self.on_membership_confirmed(token);
        }
        out.send(from, Message::MembershipConfirmed { token });
    }

    pub(super) fn on_membership_confirmed(&mut self, token: u64) {
        self.own_request.is_confirmed |= token == self.own_request.token;
    }

    /// Makes the next change of members on the leader, if there is one and the last one is
    /// committed.
    pub(super) fn change_members(&mut self, at: EventContext, out: &mut Effects<Raft>) {
        let RoleState::Leader(leadership) = &self.role_state else { return };
        if self.config.membership == Membership::Fixed {
            return;
        }
        // Without an entry of the leader's own term, an earlier leader may still commit a change
        // that this one does not know (Ongaro's correction of 2015). The planted bug
        // `members.before_noop` omits this check.
        let has_own_entry = self.committed() >= leadership.first || self.planted.early_change;
        if self.members.is_changing() || !has_own_entry || leadership.handover.is_some() {
            return;
        }
        let next = self.next_members(leadership);
        let is_recent = |node| {
            let contact = leadership.peers.get(&node).map(|peer| peer.last_contact);
            let is_recent = |contact| at.monotonic.since(contact) < self.config.election_min;
            u64::from(node == self.me || contact.is_some_and(is_recent))
        };
        // A change that no majority of the new voters can commit would block all later entries.
        if next != *self.members.current() && next.reached_by_majority(is_recent) == 1 {
            self.append_own(Payload::Members(next), out);
        }
    }

    /// Members after the next change; equal to the current ones if nothing is to change.
    fn next_members(&self, leadership: &Leadership) -> Members {
        let mut next = self.members.current().clone();
        if next.is_joint() {
            next.outgoing.clear();
            return next;
        }
        let leaves = |node: &NodeId| self.membership_requests.get(node) == Some(&false);
        next.learners.retain(|node| !leaves(node));
        let newcomers =
            self.membership_requests.iter().filter(|(_, joins)| **joins).map(|(node, _)| *node);
        let newcomers: Vec<NodeId> = newcomers.filter(|node| !next.contains(*node)).collect();
        next.learners.extend(newcomers);
        next.learners.sort_unstable();
        if next != *self.members.current() {
            return next;
        }
        let has_caught_up = |node: &NodeId| {
            let matched = leadership.peers.get(node).map(|peer| peer.matched);
            matched.is_some_and(|matched| matched >= leadership.committed_before)
        };
        let ready: Vec<NodeId> = next.learners.iter().copied().filter(has_caught_up).collect();
        let mut leaving: Vec<NodeId> = next.voters.iter().copied().filter(leaves).collect();
        // The leader removes itself last.
        leaving.sort_by_key(|node| *node == self.me);
        let (ready, leaving) = match self.config.membership {
            Membership::Joint => (&ready[..], &leaving[..]),
            // New voters come first, so that a replacement never leaves fewer voters.
            _ if !ready.is_empty() => (&ready[..1], &[][..]),
            _ => (&[][..], &leaving[..leaving.len().min(1)]),
        };
        let before = next.voters.clone();
        next.learners.retain(|node| !ready.contains(node));
        next.voters.extend(ready);
        next.voters.retain(|node| !leaving.contains(node));
        next.voters.sort_unstable();
        if next.voters.is_empty() {
            return self.members.current().clone();
        }
        // The planted bug `members.one_majority`: a majority of the new voters is enough.
        if self.config.membership == Membership::Joint
            && next.voters != before
            && !self.planted.one_majority
        {
            next.outgoing = before;
        }
        next
    }

    /// Puts the members of an appended entry into force, if it has any.
    pub(super) fn adopt_members(&mut self, index: u64, entry: &Entry) {
        let Payload::Members(members) = &*entry.payload else { return };
        self.members.append(index, members.clone());
        let others = self.others();
        if let RoleState::Leader(leadership) = &mut self.role_state {
            leadership.set_peers(&others, index);
        }
    }

    /// Whether this node may become leader. A node whose removal may be uncommitted may do so,
    /// because the others may need its vote and its log (thesis §4.2.2).
    pub(super) fn may_campaign(&self) -> bool {
        self.members_in_force().is_voter(self.me) || self.members.previous().is_voter(self.me)
    }
}
